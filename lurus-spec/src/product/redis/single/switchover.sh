#!/bin/sh
# Usage: switchover.sh ADDRESS PORT SENTINEL_PORT GROUP CA_FILE CLIENT...
# If this server is the master, has Sentinel promote a replica, and follows that one.
set -eu
address=$1 port=$2 sentinel_port=$3 group=$4 ca=$5
shift 5
client=$*
# shellcheck disable=SC2086
server() { timeout 5 $client -e -h "$address" -p "$port" "$@" </dev/null; }
role=$(server role)
case $role in master*) ;; *) exit 0 ;; esac
# As in forget.sh. Redis itself waits for its replicas when it stops.
if grep -q -e -server /proc/1/comm; then
  echo 'this server has no Sentinel yet, so it restarts as the master'
  exit 0
fi

# Sentinel uses TLS exactly when replication does.
tls=
if server config get tls-replication | grep -qx yes; then tls="--tls --cacert $ca"; fi
# shellcheck disable=SC2086
sentinel() { timeout 5 redis-cli $tls -e -h "$address" -p "$sentinel_port" --user admin sentinel "$1" "$group" </dev/null; }
master() { sentinel get-master-addr-by-name | xargs; }
replication() { server info replication | tr -d '\r'; }
# waits SECONDS REASON COMMAND...
waits() {
  end=$(($(date +%s) + $1)) reason=$2
  shift 2
  until "$@"; do
    [ "$(date +%s)" -lt "$end" ] || { echo "no replica has taken over: $reason" >&2; exit 1; }
    sleep 0.1
  done
}
has_replica() { replication | grep -q '^slave[0-9].*state=online'; }
# A dead replica keeps its last link status, but has further flags.
is_known() { sentinel replicas | awk 'key == "flags" { up = $0 == "slave" } up && key == "master-link-status" && $0 == "ok" { found = 1 } { key = $0 } END { exit !found }'; }
caught_up() { replication | awk -F ,offset= -v offset="$offset" '/^slave[0-9].*state=online/ && $2 + 0 < offset { exit 1 }'; }
is_accepted() { sentinel failover 2>&1 | grep -qE '^OK|INPROG'; }
has_moved() { new=$(master) && [ -n "$new" ] && [ "$new" != "$old" ]; }

waits 30 'none is online' has_replica
old=$(master)
[ -n "$old" ] || { echo 'no replica has taken over: Sentinel does not answer' >&2; exit 1; }
# Sentinel looks for new replicas only every 10 s.
waits 30 'Sentinel knows none' is_known
# Writes that this server acknowledged after the promotion would be lost.
trap 'server client unpause >/dev/null' EXIT
server client pause 60000 write >/dev/null
offset=$(replication | sed -n 's/^master_repl_offset://p')
waits 3 'one lags behind' caught_up
waits 3 'Sentinel finds none that it can promote' is_accepted
waits 40 'Sentinel has not finished the failover' has_moved
server replicaof "${new% *}" "${new#* }" >/dev/null
echo "${new% *} is the master now"
