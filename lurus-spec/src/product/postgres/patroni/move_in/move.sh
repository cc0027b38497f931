# move.sh 'DATABASE…' COMMAND…: runs a member, and `move.py sync` beside it. On a replica, that only prepares the login for a failover.
set -eu
for database in $1; do
  (while sleep 10; do python3 "${0%/*}/move.py" sync "$database" || :; done &)
done
shift
exec "$@"
