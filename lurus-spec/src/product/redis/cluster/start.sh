#!/bin/sh
# The password reaches the server through standard input: it is in no file and in no argument list.
set -eu
known=$(grep -c '@' /data/nodes.conf 2>/dev/null || true)
copying=
if [ "${known:-0}" -le 1 ]; then
  # No cluster is known here: a first start, or a lost volume. In the latter case the replica of the lost master
  # still copies from this address, and would copy the emptiness. So nobody may, until the forming task allows it.
  copying="-sync -psync"
elif [ ! -d /data/appendonlydir ]; then
  # This start would be an empty master under its old name, and its replica would copy that.
  echo "refused: /data/nodes.conf is of a cluster, but /data/appendonlydir is gone; restore it, or remove nodes.conf to rejoin blank" >&2
  exit 1
fi
# While the password changes, more than the own one is accepted (`password.sh`).
others=$(cat /data/passwords 2>/dev/null || true)
user=
if [ -n "$others$copying" ]; then
  user="user default on \">${REDIS_PASSWORD:?}\" $others ~* &* +@all $copying"
fi

# A master that just stops leaves its slots without an answer until the others have noticed, which takes seconds: a replica takes
# over before. Where none can, it stops as it is.
port=$(sed -n 's/^port //p' /etc/redis/redis.conf)
ask() { timeout 2 redis-cli -e -p "$port" "$@" 2>/dev/null; }
hand_over() {
  # No `read`: in BusyBox 1.38, it never ends once a signal has come.
  for replica in $(ask cluster replicas "$(ask cluster myid)" \
    | awk '$3 !~ /fail|noaddr/ && $8 == "connected" { sub(/@.*/, "", $2); print $2 }'); do
    timeout 2 redis-cli -e -h "${replica%:*}" -p "${replica##*:}" cluster failover >/dev/null 2>&1 </dev/null || continue
    tries=25
    while [ "$tries" -gt 0 ]; do
      if ask role | head -n 1 | grep -q slave; then return 0; fi
      tries=$((tries - 1))
      sleep 0.2
    done
  done
}
server= signalled=
trap 'signalled=yes; hand_over || true; kill "$server"' TERM INT
redis-server /etc/redis/redis.conf - <<EOF &
requirepass "${REDIS_PASSWORD:?}"
masterauth "${REDIS_PASSWORD:?}"
$user
EOF
server=$!
code=0
wait "$server" || code=$?
# A signal interrupts `wait`, which then has not reported the server's exit status.
while [ -n "$signalled" ]; do
  signalled= code=0
  wait "$server" || code=$?
done
exit "$code"
