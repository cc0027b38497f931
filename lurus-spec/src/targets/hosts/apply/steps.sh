
fail() { printf '%s\n' "$*" >&2; exit 1; }

changed() {
    if [ -n "$is_preview" ]; then echo "would change: $*"; else echo "changed: $*" && note_entry; fi
}

# The playbook brings its entry for the history. Any other has no commit, so that no later rollout takes an older one for the deployed one.
note_entry() {
    [ ! -e "$state/lock/entry" ] || return 0
    if [ -e "$source/entry.txt" ]; then
        cat "$source/entry.txt"
    else
        printf '%s\trollout\t%s\t%s\t{"changes":["apply.sh %s"]}\n' "$(od -An -N8 -tx1 /dev/urandom | tr -d ' ')" \
            "$(date -u '+%F %T')" "${SUDO_USER:-root} on $host" "$steps"
    fi > "$state/lock/entry"
}

# A host on which nothing changes runs the playbook's commit too.
note_commit() {
    commit=$(grep -s -o -m 1 '[0-9a-f]\{40,\}' "$source/entry.txt" | head -n 1)
    [ -z "$commit" ] || awk -F '\t' '$3 == "rollout" { last = $0 } END { print last }' "$state/history" | grep -q "^done.*$commit" || note_entry
}

# The lock of `cargo xtask`. The kernel's lock tells whether an earlier run of this script still has it.
lock() {
    holder="apply.sh on $host"
    exec 9> "/run/$project.apply.lock"
    flock --nonblock 9 || fail "another apply.sh runs on $host"
    install -d -m 700 "$state"
    touch "$state/history"
    if grep -qsxF "$holder" "$state/lock/by"; then unlock interrupted; fi
    install -d -m 700 "$state/lock"
    (set -C && echo "$holder" > "$state/lock/by") 2> /dev/null ||
        fail "$host is locked by $(cat "$state/lock/by"); if that has ended, run \`cargo xtask rollout $cluster --unlock\`"
    trap 'clean_up $?' EXIT
    trap 'exit 1' HUP INT PIPE TERM
}

# unlock RESULT: the steps of a play share one entry.
unlock() {
    if [ -s "$state/lock/entry" ]; then
        sed -i "/^[a-z]*.$(cut -f 1 "$state/lock/entry")/d" "$state/history"
        printf '%s\t%s\n' "$1" "$(cat "$state/lock/entry")" >> "$state/history"
    fi
    rm -r "$state/lock"
}

clean_up() {
    [ -z "$is_staged" ] || rm -rf "$next"
    result='done'
    # The playbook marks its entry as done once all hosts are.
    [ ! -e "$source/entry.txt" ] || result=interrupted
    case $1 in 0 | 75) unlock "$result" ;; *) unlock failed ;; esac
}

# Puts the files where a rollout would send them, whatever owners and modes the copy has.
stage() {
    [ -z "$is_staged" ] || return 0
    lock
    verify
    is_staged=yes
    rm -rf "$next"
    mkdir "$next"
    tar --exclude='._*' --exclude=./names.txt --exclude=./entry.txt -cf "$next/files.tar" .
    tar --no-same-owner -C "$next" -xf "$next/files.tar"
    rm "$next/files.tar"
    cp "$settings" "$next"
    cd "$next"
    chmod -R a=r,u+w,a+X .
    [ ! -e .env ] || chmod 600 .env
}

is_installed() {
    [ ! -e "$state/before" ] && [ ! -e "$state/first" ] && [ ! -e "$state/timers" ] &&
        diff -r --exclude=.env --exclude=provided . "$state/applied" > /dev/null 2>&1 &&
        find . -type f -exec sha256sum {} + | (cd "$home" && sha256sum --check --status 2> /dev/null)
}

set_up() {
    if [ -e "/run/$project.trial" ] && sh rollout.sh reached; then changed "the new firewall rules are confirmed"; fi
    # `done` starts the timers, and `take` restores missing files.
    drift=$(sh rollout.sh drift 2> /dev/null | grep -v -e '^the timers ' -e ' is missing$' || true)
    for names in "$source/names.txt" "$source/../names.txt"; do [ ! -e "$names" ] || sh rollout.sh names < "$names"; done
    [ -n "$drift" ] || ! cmp -s rollout.sh "$home/rollout.sh" || return 0
    closed=$(sh rollout.sh survey | awk -v open=" $open_ports " '$1 == "port" && !index(open, " " $2 " ") { printf " %s (%s)", $2, $3 }')
    [ -z "$closed" ] || fail "the firewall would close$closed: set \`ssh_port\` or \`open_ports\` under [hosts.$host] in spec/"
    changed "the system of $host is set up"
    sh rollout.sh set-up 9>&-
    if [ -e "/run/$project.trial" ]; then
        echo "$host has new firewall rules: run this again within a minute, through a new connection, or they are rolled back" >&2
        exit 75
    fi
    sh rollout.sh reached
}

install_files() {
    if is_installed; then return; fi
    changed "the files of $host are installed"
    each_member hold_timer
    sh rollout.sh take
}

await_existing() { ! has_container || await_member; }

check() {
    gates_of=$1
    look
    if [ "$1" = check ]; then each_member await_existing stores; else each_member await_member; fi
    gates
}

run_step() {
    case $1 in
        system) set_up ;;
        images)
            [ ! -e docker-compose.yml ] || sh rollout.sh judge
            look
            each_member prepare_member
            ;;
        stores)
            install_files
            update update_member stores
            ;;
        primaries)
            install_files
            update restart_primary stores
            ;;
        migrations) migrations ;;
        setup)
            migrations
            install_files
            # A new member may need the port of an old one, which serves until `services`.
            [ -n "$(orphans)" ] || update start_before_edges
            ;;
        services)
            # Once this step is done, the migrations count as run.
            migrations
            install_files
            update restart_primary stores
            each_member finish_member stores
            # First, because a new member may need the port of an old one.
            remove_orphans
            # A first start does not wait for the applications that a migration needs.
            each_member setup stores
            update update_member services
            is_installed || sh rollout.sh 'done'
            note_commit
            ;;
    esac
}

main() {
    newline='
'
    source=$PWD next=$state/next is_staged='' is_preview='' is_first_start='' has_all_hosts='' is_unchecked='' passwords=''
    while :; do
        case ${1:-} in
            --first-start) is_first_start=yes ;;
            --all-hosts) has_all_hosts=yes ;;
            --unchecked) is_unchecked=yes ;;
            *) break ;;
        esac
        shift
    done
    steps=${*:-system images stores primaries migrations services}
    case $steps in *images*) [ -t 0 ] || ! grep -q '^log_in()' rollout.sh || passwords=$(cat) ;; esac
    exec < /dev/null
    for step in $steps; do
        cd "$source"
        case $step in
            fixed) fixed_values ;;
            verify | preview) "$step" ;;
            check | check-all) check "$step" ;;
            system | images | stores | primaries | migrations | setup | services)
                stage
                cd "$next"
                run_step "$step"
                ;;
            *) sed -n '/^# shellcheck/q; 3,$s/^# \?//p' "$source/apply.sh" >&2 && exit 2 ;;
        esac
    done
    [ "$steps" = fixed ] || echo "done on $host: $steps"
}
