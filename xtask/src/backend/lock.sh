
# lock STATE HOST HOLDER ENTRY SEEN HOLDS: keeps others from changing the cluster on a host; prints the holder if there is another one. ENTRY is
# for the host's history. Fails if the last entry there is neither SEEN nor ENTRY itself, unless SEEN is `any`. May be repeated.
# While the host has one of the marks HOLDS, it also fails with the first line of that, unless `resumes_procedure` is set.
# Its status is 10 for another holder, and 11 for the other two refusals.
lock() {
    # shellcheck disable=SC2016
    on_host='read -r holder; read -r entry; read -r seen; read -r holds; read -r resumes
        install -d -m 700 "$1" "$1/lock"
        cd "$1"
        (set -C; printf "%s\n" "$holder" >lock/by) 2>/dev/null || [ "$(cat lock/by)" = "$holder" ] || { cat lock/by >&2; exit 10; }
        for hold in $holds; do
            if [ -e "$hold" ] && [ -z "$resumes" ]; then rm -r lock; head -n 1 "$hold" >&2; exit 11; fi
        done
        touch history
        last() { awk -F "\t" "NF > 5 { last = \$$1 } END { print last }" history; }
        id=$(last 2)
        if [ "$seen" != any ] && [ "$seen" != "${id:-none}" ] && [ "$id" != "${entry%%[!0-9a-f]*}" ]; then
            rm -r lock
            echo "the plan is out of date${id:+, because $(last 5) ran $(last 3) at $(last 4) UTC}: make it again" >&2
            exit 11
        fi
        printf "%s\n" "$entry" >lock/entry'
    printf '%s\n' "$3" "$4" "$5" "$6" "${resumes_procedure:-}" | ssh "$2" "sudo sh -ec '$on_host' lock $1"
}

# unlock STATE HOST RESULT [HOLDER]: removes the lock, unless it has another holder. Its entry goes into the history, unless RESULT is `unused`.
unlock() {
    # shellcheck disable=SC2016
    on_host='read -r holder
        [ -z "$holder" ] || [ "$(cat "$1/lock/by" 2>/dev/null)" = "$holder" ] || exit 0
        [ "$2" = unused ] || [ ! -s "$1/lock/entry" ] || printf "%s\t%s\n" "$2" "$(cat "$1/lock/entry")" >>"$1/history"
        rm -rf "$1/lock"'
    printf '%s\n' "${4:-}" | ssh "$2" "sudo sh -ec '$on_host' unlock $1 $3"
}

# read_history HOST QUERY
read_history() { ssh "$1" "$2"; }
