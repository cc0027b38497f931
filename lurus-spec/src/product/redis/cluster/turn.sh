# Switches the links between all members to TLS (`yes`) or plaintext (`no`). The other arguments are HOST:PORT of each.
# All change at once: two members that differ cannot connect, and confuse each other's TLS and plaintext ports.
set -eu
tls=$1
shift
ask() {
  at=$1
  shift
  timeout 10 redis-cli -e -h "${at%:*}" -p "${at##*:}" "$@"
}
for member; do
  ask "$member" ping >/dev/null || { echo "$member does not answer, so nothing was changed" >&2; exit 1; }
done
turning=
for member; do
  ask "$member" config set tls-cluster "$tls" tls-replication "$tls" >/dev/null &
  turning="$turning $!"
done
for one in $turning; do wait "$one"; done
# A replica remembers the port of its master, and would reconnect with the wrong protocol.
for member; do
  master=$(ask "$member" cluster nodes | awk '$3 ~ /myself,slave/ { print $4 }')
  [ -z "$master" ] || ask "$member" cluster replicate "$master" >/dev/null
done
