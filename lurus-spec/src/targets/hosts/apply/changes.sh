
# Sets `base` to the files that the members have loaded.
find_base() {
    base=$state/before
    [ -d "$base" ] || base=$state/applied
}

# versions FILE: the other versions of a file that a member may have loaded. A missing one counts, and so does one beside a file that
# is gone.
versions() {
    loaded=$base
    [ -d "$loaded" ] || loaded=$home
    case $1 in provided/*)
        [ -e "$1" ] || return 0
        [ -d "$state/before" ] || loaded=$home ;;
    esac
    cmp -s "$1" "$loaded/$1" || echo "$loaded/$1"
    for copy in "$home/$1" "$state/attempted/$1"; do [ ! -e "$copy" ] || cmp -s "$1" "$copy" || echo "$copy"; done
    case $1 in config/*)
        for other in "$loaded/${1%/*}"/*; do [ -e "${other#"$loaded"/}" ] || echo "$loaded/$1"; done ;;
    esac
}

# Prints each value of generated YAML or JSON after its dotted key and a tab. A list is one value.
flatten() {
    awk '
        /^ *(#|[]{}],?$|$)/ { next }
        { sub(/,$/, ""); match($0, /^ */); indent = RLENGTH; line = substr($0, indent + 1) }
        { while (depth && indent <= indents[depth]) depth-- }
        depth && (is_value[depth] || line ~ /^- /) { is_value[depth] = 1; print keys[depth] "\t" ++items " " line; next }
        {
            match(line, /^("[^"]*"|[^:]*):/); name = substr(line, 1, RLENGTH - 1); value = substr(line, RLENGTH + 2)
            gsub(/"/, "", name)
            depth++; indents[depth] = indent; items = 0
            keys[depth] = depth > 1 ? keys[depth - 1] "." name : name
            is_value[depth] = value !~ /^([{][}]?)?$/
            if (is_value[depth]) print keys[depth] "\t" value
        }' "$1"
}

# is_changed FILE: also sets `keys` to the keys that differ, or to `-` if none can be named.
is_changed() {
    changed_file=$1 older=$(versions "$1")
    [ -n "$older" ] || return 1
    keys=$(printf '%s\n' "$older" | sort -u | while IFS= read -r copy; do
        [ ! -e "$copy" ] || { flatten "$copy" && flatten "$1"; } | sort | uniq -u | cut -f 1
    done)
    keys=${keys:--}
}

# takes_key KEY: whether it or a key below it differs. Those are then struck off, so longer keys are asked for first.
takes_key() {
    case $keys in *"$1"*) ;; *) return 1 ;; esac
    left=$(printf '%s\n' "$keys" | KEY=$1 awk 'index($0 ".", ENVIRON["KEY"] ".") != 1')
    [ "$left" != "$keys" ] && keys=$left
}
has_other_keys() { [ -n "$keys" ]; }

# run_costs PHASE: runs the commands that the member's changed files have for a phase, each once.
run_costs() {
    phase=$1 done_commands=''
    costs
}

# at PHASE COMMAND…
at() {
    [ "$1" = "$phase" ] || return 0
    shift
    case $done_commands in *"<$*>"*) return ;; esac
    done_commands="$done_commands<$*>"
    case $phase in
        reload) changed "$member reloads its configuration" ;;
        first | last) changed "$member applies a shared setting" ;;
    esac
    case $is_preview:$phase in yes:first | yes:reload | yes:last) ;; *) "$@" ;; esac
}

# service_lines FOLDER MEMBER
service_lines() {
    [ ! -e "$1/docker-compose.yml" ] ||
        awk -v service="$2:" '/^ ? ?[^ ]/ { gsub(/"/, ""); is_own = /^ / && $1 == service } is_own' "$1/docker-compose.yml"
}
is_redefined() { [ "$(service_lines "$base" "$1")" != "$(service_lines . "$1")" ]; }

refuse() { refusals="$refusals$newline  $*"; }
is_manual() { [ ! -e "$base/$changed_file" ] || cmp -s "$changed_file" "$base/$changed_file" || refuse "the change of $changed_file has manual steps"; }

verify_member() {
    if has_container; then
        run_costs verify
    elif [ -n "$has_peers" ] && [ -z "$is_first_start" ]; then
        refuse "$member has to join its peers; if no host runs the cluster yet, add --first-start"
    elif [ -n "$has_data" ] && [ -z "$containers$is_first_start" ]; then
        refuse "$member would start empty; if the cluster has never run, add --first-start"
    fi
}

# fixed WHAT VALUE: something that hosts cannot change one at a time.
fixed() { printf '%s\t%s\n' "$1" "$2"; }

# is_renewal LINE: whether a line of `.env` renews a third party's secret. A value that the host had before comes from an old clone.
is_renewal() {
    case " $renewable " in *" ${1%%=*} "*) ;; *) return 1 ;; esac
    ! grep -qsxF "$(printf '%s\n' "$1" | sha256sum)" "$state/replaced-secrets"
}

verify_change() {
    [ "$(grep -s '^compiler ' "$base/settings.txt" || grep '^compiler ' "$settings")" = "$(grep '^compiler ' "$settings")" ] ||
        refuse "another version of the compiler has generated these files"
    now=$(fixed_values)
    # An unfinished rollout may have installed other files than the members have loaded.
    others=$(for copy in "$base" "$home"; do [ ! -e "$copy/apply.sh" ] || sh "$copy/apply.sh" fixed; done)
    others=$(printf '%s\n' "$others" | grep -vxF -- "$now" | cut -f 1 | sort -u | paste -s -d , - | sed 's/,/, /g')
    [ -z "$others" ] || refuse "this changes $others"
    if [ -s "$home/.env" ] && [ -e .env ]; then
        others=$(awk -F = '!/^[A-Z0-9_]+=./ { next } NR == FNR { old[$1] = $0; next } $1 in old && old[$1] != $0' "$home/.env" .env |
            while IFS= read -r line; do is_renewal "$line" || printf ' %s' "${line%%=*}"; done)
        [ -z "$others" ] || refuse "$host has other values of$others: \`cargo xtask status $cluster --on hosts\` says what to do"
    fi
    for file in provided/tls.d/*/ca.crt; do
        [ ! -e "$file" ] || [ ! -e "$home/$file" ] || cmp -s "$file" "$home/$file" || { refuse "$host trusts another CA" && break; }
    done
}

# held PATTERN WHAT ADVICE: fails if the host has such a mark.
held() {
    for mark in "$state"/$1; do
        [ ! -e "$mark" ] || fail "nothing was changed on $host, because $2: $3." \
            "If \`cargo xtask status $cluster --on hosts\` names nothing of the kind, $host was down when it ended: delete $mark"
    done
}

verify() {
    [ "$PWD" != "$home" ] && [ "$PWD" != "$next" ] ||
        fail "the members read $home, so copy new files to another folder, and run its apply.sh"
    settings=settings.txt
    [ -e $settings ] || settings=../../settings.txt
    [ -e $settings ] || fail "$PWD lacks generated/$cluster/settings.txt: copy it there too"
    [ -e .env ] || ! grep -qs '[^$][$][{][A-Z0-9_]*:?' docker-compose.yml ||
        fail "$PWD has no secrets: run \`cargo xtask secrets $cluster\`, and copy the folder again"
    for address in $addresses; do
        case " $(hostname -I) " in *" $address "*) ;; *) fail "these are the files of $host, and this machine lacks its address $address" ;; esac
    done
    holds
    refusals=''
    look
    if [ -n "$containers" ] && [ ! -e "$base/apply.sh" ] && [ ! -e "$state/first" ]; then
        refuse "$host has no record of what its members have loaded"
    elif [ -n "$containers" ] && [ ! -e "$home/docker-compose.yml" ]; then
        refuse "the members of $host have to move to $home"
    else
        [ -z "$containers" ] || verify_change
        each_member verify_member
    fi
    [ -z "$refusals" ] || fail "nothing was changed, because this needs \`cargo xtask rollout $cluster\`:$refusals"
}
