#!/bin/sh
# Runs beside Nginx, and keeps it within its memory and the space for its buffers.
set -u
# A reload starts a successor.
echo $$ > /tmp/watch.pid
if [ -e /sys/fs/cgroup/memory.max ]; then
    group=/sys/fs/cgroup limit_file=memory.max usage_file=memory.current
else
    group=/sys/fs/cgroup/memory limit_file=memory.limit_in_bytes usage_file=memory.usage_in_bytes
fi

# Whether 80 % of the limit is taken by what the kernel cannot reclaim.
is_short_of_memory() {
    { read -r limit < $group/$limit_file && read -r usage < $group/$usage_file; } 2> /dev/null && [ "$limit" != max ] || return 1
    while read -r kind bytes; do
        case $kind in active_file | inactive_file | slab_reclaimable) usage=$((usage - bytes)) ;; esac
    done < $group/memory.stat
    [ $((usage / 80)) -gt $((limit / 100)) ]
}

# Each reload leaves workers that still have streams. The OOM killer would take any worker, and with it the requests of today.
end_oldest_workers() {
    count=$(awk '$1 == "worker_processes" { print $2 + 0; exit }' /tmp/nginx.conf)
    oldest=$(grep -ls 'shutting dow[n]' /proc/[0-9]*/cmdline | sed 's/cmdline$/stat/' | xargs -r cat 2> /dev/null |
        sort -n -k 22 | awk -v count="$count" 'NR <= count { print $1 }')
    [ -n "$oldest" ] || return 1
    echo "memory is short: the workers of the oldest reload end now, and their streams with them"
    # shellcheck disable=SC2086
    kill $oldest 2> /dev/null
    sleep 0.2
}

# A response that does not fit would be cut off, and a full disk would stop the host's stores.
check_buffers() {
    if [ -d /var/tmp/proxy ]; then folder=/var/tmp high=90 low=85; else folder=/tmp high=50 low=25; fi
    # shellcheck disable=SC2046
    set -- $(stat -f -c '%b %a %S' $folder)
    [ "${1:-0}" -gt 0 ] || return 0
    used=$((100 - $2 * 100 / $1)) free_gib=$(($2 * $3 / 1073741824))
    if [ $used -ge $high ] && [ $free_gib -lt 10 ]; then
        [ -e /tmp/crowded ] || { echo "$folder is $used % full: slow clients are not buffered until it has space again" && is_due=yes; }
        : > /tmp/crowded
    # Each change is a reload, which ends streams after their grace period. So it waits for an hour of calm.
    elif { [ $used -le $low ] || [ $free_gib -ge 15 ]; } && [ -e /tmp/crowded ] && [ -n "$(find /tmp/crowded -mmin +60)" ]; then
        echo "$folder has space again: slow clients are buffered"
        rm /tmp/crowded && is_due=yes
    fi
    if [ -n "$is_due" ] && sh /tmp/nginx.sh apply; then is_due=; fi
}

is_due=
while sleep 1 && read -r owner < /tmp/watch.pid && [ "$owner" = $$ ]; do
    while is_short_of_memory && end_oldest_workers; do :; done
    check_buffers
done
exit 0
