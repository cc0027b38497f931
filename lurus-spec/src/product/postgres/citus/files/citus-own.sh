# citus-own.sh: the part of own.sh for the primary of a Citus group. Alerts match these texts.
set -eu
here=${0%/*}
. "$here/member.sh"
. "$here/groups.sh"
is_primary || exit 0
citus --set=group="$group" <<'SQL'
SELECT DISTINCT format('group %s has a stuck prepared transaction: follow "A prepared transaction is stuck" in the runbook', :group)
FROM pg_prepared_xacts WHERE prepared < now() - interval '5 minutes';
SQL
[ "$group" = 0 ] || exit 0
if [ -n "$(find /tmp/restore-point -mmin +5 2>/dev/null)" ]; then
  echo 'there is no recent restore point: follow "There is no recent restore point" in the runbook'
fi
citus --set=workers="$workers" --set=rebalance="cargo xtask run $cluster rebalance $component" <<'SQL'
SET statement_timeout = '10s';
SELECT format(said, groupid, :'rebalance')
FROM generate_series(1, :workers) AS groupid FULL JOIN (SELECT * FROM pg_dist_node WHERE noderole = 'primary' AND groupid > 0) AS node USING (groupid),
LATERAL (SELECT CASE
  WHEN groupid > :workers AND isactive
    THEN 'worker group %1$s is in use, but not described: keep its volumes and backups, deploy `.workers(%1$s)` again, and drain it'
  WHEN groupid > :workers THEN NULL
  WHEN nodeid IS NULL THEN 'the coordinator has not registered worker group %s: read the logs of both'
  WHEN NOT isactive THEN 'worker group %s is drained: lower `.workers(…)`, or use it again with `%s`'
  WHEN NOT shouldhaveshards THEN 'worker group %s is partly drained: finish the drain, or undo it with `%s`'
END) AS it (said)
WHERE said IS NOT NULL ORDER BY groupid;
SQL
why=$(sh "$here/citus-probe.sh" 2>&1) || echo "distributed queries of role $application fail: $(echo "${why:-no answer}" | head -n 1)"
