# shards.sh check|move [WORKERS [BLOCK]]: spreads the shards over the first WORKERS worker groups, or over all, and takes the other groups
# out of use. With BLOCK, writes to a shard wait while it moves. Run it on the coordinator's primary; it is safe to repeat.
set -eu
here=${0%/*}
. "$here/member.sh"
. "$here/groups.sh"
verb=$1 kept=${2:-$workers} mode=${3:+block_writes}
# A failover must not undo a change of the catalog.
unseen='-c client_min_messages=warning -c statement_timeout=0'

refuse() {
  echo "$1" >&2
  exit 1
}

ask() {
  citus --set=kept="$kept" --set=workers="$workers" --set=mode="${mode:-auto}"
}

list() {
  ask <<'SQL'
SELECT format('Worker group %s has %s shards%s.', groupid, count(shardid), CASE WHEN NOT isactive THEN ', and is out of use' END)
FROM pg_dist_node LEFT JOIN (
  pg_dist_placement JOIN pg_dist_shard USING (shardid) JOIN (SELECT * FROM pg_dist_partition WHERE repmodel <> 't') AS distributed USING (logicalrelid)
) USING (groupid)
WHERE noderole = 'primary' AND groupid BETWEEN 1 AND :workers GROUP BY groupid, isactive ORDER BY groupid
SQL
}

check() {
  seq "$workers" | grep -qxF -- "$kept" || refuse "$component has $workers worker groups: set workers to the number of those that stay, at least 1."
  is_primary || refuse "Run this on the coordinator's primary."
  sh "$here/citus-probe.sh" || refuse "Shards move only while every group takes writes: first fix what \`status\` reports."
  missing=$(echo "SELECT min(id) FROM generate_series(1, :workers) AS id WHERE id NOT IN (SELECT groupid FROM pg_dist_node)" | ask)
  [ -z "$missing" ] || refuse "The coordinator has not registered worker group $missing yet: wait until it has a primary."
  [ ! -e /etc/pgbackrest/sharded.py ] || python3 /etc/pgbackrest/sharded.py has-backups "$kept"
  keyless=$(ask <<'SQL'
SELECT string_agg(logicalrelid::text, ', ' ORDER BY logicalrelid::text) FROM pg_dist_partition JOIN pg_class ON oid = logicalrelid
WHERE :'mode' = 'auto' AND colocationid > 0 AND relkind = 'r' AND pg_get_replica_identity_index(logicalrelid) IS NULL
SQL
  )
  [ -z "$keyless" ] || refuse "These tables need a primary key to move while clients write: $keyless. Or add \`--set block-writes=yes\`."
}

# Citus moves shards in the background, and retries a failed move for hours.
await_moves() {
  while :; do
    state=$(ask <<'SQL'
SELECT coalesce(max(message) FILTER (WHERE retry_count > 2 AND status <> 'done'), 'moving')
FROM pg_dist_background_job JOIN pg_dist_background_task USING (job_id)
WHERE job_type = 'rebalance' AND state IN ('scheduled', 'running', 'cancelling', 'failing') HAVING count(*) > 0
SQL
    )
    [ -n "$state" ] || return 0
    if [ "$state" != moving ]; then
      echo 'SELECT citus_rebalance_stop()' | ask >/dev/null
      refuse "A move keeps failing, so the others are cancelled. Fix the cause, and run the command again: $state"
    fi
    sleep 2
  done
}

move() {
  await_moves
  job=$(ask <<'SQL'
\o /dev/null
SELECT format('SELECT citus_activate_node(%L, %s)', nodename, nodeport)
FROM pg_dist_node WHERE noderole = 'primary' AND groupid BETWEEN 1 AND :kept AND NOT isactive \gexec
SELECT format('SELECT citus_set_node_property(%L, %s, %L, %L)', nodename, nodeport, 'shouldhaveshards', groupid <= :kept)
FROM pg_dist_node WHERE noderole = 'primary' AND groupid > 0 AND isactive AND shouldhaveshards <> (groupid <= :kept) \gexec
\o
SELECT citus_rebalance_start(drain_only => :kept < :workers, shard_transfer_mode => :'mode');
SQL
  )
  await_moves
  state=$(echo "SELECT state FROM pg_dist_background_job WHERE job_id = ${job:-0} AND state <> 'finished'" | ask)
  [ -z "$state" ] || refuse "The moves have ended as \"$state\": run the command again."
  # Citus refuses to disable a group with shards. Only a removal makes it forget the group's copies of reference tables, and the
  # inactive row keeps Patroni from registering the group again.
  ask >/dev/null <<'SQL'
CALL citus_cleanup_orphaned_resources();
SELECT recover_prepared_transactions();
SELECT format('SELECT citus_disable_node(%L, %s, synchronous => true)', nodename, nodeport)
FROM pg_dist_node WHERE noderole = 'primary' AND groupid > :kept AND isactive \gexec
SELECT format('SELECT citus_remove_node(%1$L, %2$s); SELECT citus_add_inactive_node(%1$L, %2$s, %3$s)', nodename, nodeport, groupid)
FROM pg_dist_node WHERE noderole = 'primary' AND groupid > :kept AND groupid IN (SELECT groupid FROM pg_dist_placement) \gexec
SQL
}

check
[ "$verb" = check ] || move
list
