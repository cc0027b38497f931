# shellcheck shell=sh

# on_host HOST SECONDS CHANGE… -- WAIT…: runs lines that call only this host on the host itself, in one call, until one fails.
# After a lost connection the waits are repeated, for up to so many seconds, but only if all changes are known to be done.
on_host() (
    set +e
    host=$1 patience=$2 changes='' end=''
    shift 2
    while [ "$1" != -- ]; do
        # If the caller has gone, `echo` ends the shell before its next change.
        changes="$changes( $1 ) || exit; echo @next >&3; "
        shift
    done
    shift
    said=$(mktemp) || exit 75
    trap 'rm -f "$said"' EXIT
    while true; do
        {
            host_functions
            # The shell reads the whole block before it runs any of it.
            printf '%s\n' "host_script=${host_script:-}" '{' "${changes}echo @changed >&3"
            printf '( %s ) || exit\n' "$@"
            printf '%s\n' 'echo @done >&3' '} 3>&1 >&2 </dev/null'
        } | ssh "$host" sudo sh -s on-host >"$said"
        status=$?
        if grep -qx @changed "$said"; then changes=''; fi
        if [ $status != 255 ] || [ -n "$changes" ]; then break; fi
        [ "$(date +%s)" -lt "${end:=$(($(date +%s) + patience))}" ] || break
        echo "the connection to $host was lost: trying again for at most $patience s" >&2
        sleep 2
    done
    [ $status = 0 ] || exit $status
    grep -qx @done "$said" || { cat "$said" && echo "$host has not run the commands" && exit 75; } >&2
    sed -n 's/^@restarts \([A-Za-z0-9_.-]* [0-9]*\)$/\1/p' "$said" | while read -r name count; do save_restarts "$name" "$count" || exit; done
)

