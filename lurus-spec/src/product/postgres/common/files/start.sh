# start.sh COMMAND…: runs a member, and keep.sh beside it. Patroni gets no passwords: it uses the socket here, and /tmp/pgpass for the
# others, which keep.sh can change while it runs.
set -eu
here=${0%/*}
. "$here/member.sh"
umask 077
members >/tmp/members
cp "$volume/members" /tmp/pgpass 2>/dev/null || cp /tmp/members /tmp/pgpass
# Whatever ends it, it begins again.
(while :; do sh "$here/keep.sh" || :; sleep 1 || :; done &)
[ ! -e "$here/watchdog.sh" ] || (while :; do flock /tmp/watchdog sh "$here/watchdog.sh" || :; sleep 1 || :; done &)
unset PATRONI_SUPERUSER_PASSWORD PATRONI_REPLICATION_PASSWORD PATRONI_REWIND_PASSWORD
export PGPASSFILE=/tmp/pgpass
exec "$@"
