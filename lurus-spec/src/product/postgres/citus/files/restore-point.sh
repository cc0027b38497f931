# restore-point.sh: writes one restore point into the WAL of all groups, and prints its name. points.py reads such names.
# The age of /tmp/restore-point tells how long this has been failing.
set -eu
here=${0%/*}
. "$here/member.sh"
. "$here/groups.sh"
name="to_char(statement_timestamp() AT TIME ZONE 'UTC', '\"point_\"YYYYMMDD\"T\"HH24MISS.MS\"Z_\"')"
# Distributed commits queue behind its locks, so it gives up early. points.py relies on the statement timeout.
if ! is_primary || citus --set=name="$name" <<'SQL'
SET lock_timeout = '200ms';
SET statement_timeout = '5s';
BEGIN;
LOCK pg_dist_node IN SHARE MODE;
SELECT name FROM (SELECT :name || to_hex(bit_or(1::bigint << groupid) | 1) FROM pg_dist_node WHERE isactive AND noderole = 'primary') AS point (name),
  citus_create_restore_point(name);
COMMIT;
SQL
then
  touch /tmp/restore-point
else
  # By a point without groups, a restore tells this WAL from that of a release which made no restore points.
  sql --output=/dev/null --command="SELECT pg_create_restore_point($name || '0')"
  exit 1
fi
