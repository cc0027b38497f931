# Runs in a proxy, with a list of addresses and seconds: waits so long for its requests to them. It closes an idle connection after 1 s.
# shellcheck shell=sh
end=$(($(date +%s) + $2))
# As in /proc/net/tcp. Of a host's name, only the port is compared.
to=$(echo "$1" | tr ' ' '\n' | awk -F '[.:]' '{ if (/^[0-9.:]+$/) printf "%02X%02X%02X%02X", $4, $3, $2, $1; printf ":%04X|", $NF }')
# While connections come and go, one reading may miss some.
count() { cat /proc/net/tcp* /proc/net/tcp* | awk -v to="(${to%?})\$" -v user="$(id -u)" '$3 ~ to && $4 == "01" && $8 == user && !seen[$10]++ { n++ } END { print n + 0 }'; }
while running=$(count) || exit; [ "$running" != 0 ] && [ "$(date +%s)" -le $end ]; do sleep 0.25; done
[ "$running" = 0 ] || echo "requests that outlast the drain time of $1: $running"
