# shellcheck shell=sh
# What breaks a part of a host, and what repairs it. The test appends a call.
set -eu

processes() { docker top "$1" -o pid,ppid,comm | tail -n +2; }

# signal STOP|CONT CONTAINER
signal() { processes "$2" | while read -r pid _; do kill "-$1" "$pid" || true; done; }

freeze_postmaster() {
    kill -STOP "$(processes "$1" | awk '$3 == "postgres" { parent[$1] = $2 } END { for (pid in parent) if (!(parent[pid] in parent)) print pid }')"
}

# It runs for a tenth of each second.
slow_down() {
    touch /run/slow
    pids=$(processes "$1" | awk '{ print $1 }')
    # shellcheck disable=SC2086
    while [ -e /run/slow ]; do kill -STOP $pids && sleep 0.9 && kill -CONT $pids && sleep 0.1; done </dev/null >/dev/null 2>&1 &
}

# drop PERCENT ADDRESSES
drop() {
    chance="numgen random mod 100 <= $(($1 - 1))"
    nft -f - <<END
table inet failure {
    chain incoming { type filter hook input priority -50; ip saddr { $2 } $chance drop; }
}
END
}

fill() { fallocate --length $(($(df --output=avail /volumes | tail -n 1) - 2048))KiB /volumes/filler; }

# These hosts have no timers.
run_checks() {
    [ -e "$1" ] || return 0
    setsid flock --nonblock /run/checks sh -c 'while :; do sh "$0" & sleep 30; done' "$1" </dev/null >/dev/null 2>&1 &
}
