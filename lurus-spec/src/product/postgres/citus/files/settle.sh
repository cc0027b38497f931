# settle.sh: completes or rolls back the distributed transactions that a restore has cut in two. Run it on the coordinator's primary.
set -eu
here=${0%/*}
. "$here/member.sh"
. "$here/groups.sh"
sh "$here/citus-probe.sh"
left=$(citus <<'SQL'
SET statement_timeout = '60s';
SELECT format('Node %s cannot recover its transactions: %s', nodeid, result)
FROM run_command_on_all_nodes('SELECT recover_prepared_transactions()', parallel => false) WHERE NOT success;
SELECT format('Node %s still has prepared transactions: %s', nodeid, result)
FROM run_command_on_all_nodes($$SELECT count(*) FROM pg_prepared_xacts WHERE gid LIKE 'citus\_%' AND prepared < pg_postmaster_start_time()$$)
WHERE result <> '0';
SELECT format('Node %s does not know the current primaries yet.', nodeid)
FROM pg_dist_node WHERE groupid > 0 AND isactive AND hasmetadata AND NOT metadatasynced;
SQL
)
[ -z "$left" ] || { echo "$left" >&2; exit 1; }
