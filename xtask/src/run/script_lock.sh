# lock_hosts CLUSTER STATE HOST:SEEN…: takes the lock for a script, and releases it however that ends. Reads `lock_holder`, `lock_entry` and `lock_holds`.
lock_hosts() {
    lock_cluster=$1 lock_state=$2 locked='' lock_result=unused
    shift 2
    trap '[ $? != 0 ] || lock_result="done"; for host in $locked; do unlock "$lock_state" "$host" "$lock_result" "$lock_holder" || true; done' EXIT
    trap '[ "$lock_result" = unused ] || lock_result=interrupted; exit 1' HUP INT TERM
    for planned; do
        host=${planned%%:*}
        locked="$locked $host"
        lock "$lock_state" "$host" "$lock_holder" "$lock_entry" "${planned#*:}" "$lock_holds" || {
            echo "nothing was changed: $host cannot be locked; if a command that has ended holds the lock, run: cargo xtask rollout $lock_cluster --unlock" >&2
            exit 1
        }
    done
    lock_result=failed
}
