#!/bin/sh
# Runs beside Nginx. Takes a server out of its upstreams when it has failed two readiness checks in a row, and puts it back when it passes
# again. Each line of checks.tsv has a server, its address, the path, and headers.
# shellcheck disable=SC2016,SC2086
set -uf
failing=/tmp/failing counts=/tmp/checks
mkdir -p $failing $counts
# A reload starts a successor.
echo $$ > /tmp/eject.pid
IFS=$(printf '\t')

# Only 5xx and silence count: during a release, new instances may not have the former path.
request='printf "%s\r\n" "GET $0 HTTP/1.1" "$@" "Connection: close" ""
read -r -t 3 _ status _ || exit 1
lines=0
while read -r -t 1 _ && [ $((lines += 1)) -lt 50 ]; do :; done
case $status in [1-4]*) ;; *) exit 4 ;; esac'

check() {
    server=$1 address=$2 failures=0 passes=0 needed=1
    shift 2
    [ ! -s "$counts/$server" ] || read -r failures passes needed < "$counts/$server"
    read -r began < /proc/uptime
    if [ -e "/tmp/drained/$server" ]; then
        failures=0 needed=1
    elif nc -w 3 "${address%:*}" "${address##*:}" -e sh -c "$request" "$@"; then
        failures=0 passes=$((passes + 1))
        [ $passes -lt 100 ] || needed=1
        if [ -e "$failing/$server" ] && [ $passes -ge "$needed" ]; then
            echo "$server passes its readiness check again"
            rm "$failing/$server" && touch /tmp/eject.due
        fi
    else
        code=$? how=failing
        read -r now < /proc/uptime
        # With a full accept queue, already the connection times out. The exit code of nc does not tell that from a refusal.
        if [ $code != 4 ] && [ $((${now%%.*} - ${began%%.*})) -ge 2 ]; then how=silent; fi
        failures=$((failures + 1)) passes=0
        if [ ! -e "$failing/$server" ] && [ $failures -ge 2 ]; then
            # Each change is a reload, so a server that flaps stays out for longer each time.
            [ "$needed" -ge 16 ] || needed=$((needed * 2))
        fi
        if [ $failures -ge 2 ] && ! grep -qsx $how "$failing/$server"; then
            echo "$server is $how at its readiness check, and is ejected if others can take its requests"
            echo $how > "$failing/$server" && touch /tmp/eject.due
        fi
    fi
    printf '%s\t%s\t%s\n' $failures $passes "$needed" > "$counts/$server"
}

while read -r owner < /tmp/eject.pid && [ "$owner" = $$ ] && [ -e /tmp/checks.tsv ]; do
    sleep 3 &
    # Limits the number of processes.
    running=0
    while read -r line; do
        case $line in '#'* | '') continue ;; esac
        check $line &
        [ $(((running += 1) % 100)) != 0 ] || wait
    done < /tmp/checks.tsv
    wait
    if [ -e /tmp/eject.due ] && sh /tmp/nginx.sh apply; then rm /tmp/eject.due; fi
done
exit 0
