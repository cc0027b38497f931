# citus-probe.sh: logs in to the coordinator as the application does, and commits a write in every group that leaves nothing behind.
set -eu
here=${0%/*}
. "$here/member.sh"
. "$here/groups.sh"
PGPASSWORD=$(password ROLE_APP_PASSWORD)
export PGPASSWORD PGUSER="$application" PGDATABASE="$database" PGAPPNAME=probe
# On SIGINT, psql cancels the query.
failures=$(timeout --signal=INT --kill-after=1 7 psql -XqAtw --set=ON_ERROR_STOP=1 \
  "postgresql://$coordinator?target_session_attrs=primary&connect_timeout=3" <<'SQL'
SET citus.node_connection_timeout = '4s';
SELECT string_agg(format('group %s: %s', groupid, result), '; ' ORDER BY groupid)
FROM run_command_on_all_nodes('SELECT lo_unlink(lo_create(0))') JOIN pg_dist_node USING (nodeid) WHERE NOT success;
SQL
)
[ -z "$failures" ] || { echo "$failures" >&2; exit 1; }
