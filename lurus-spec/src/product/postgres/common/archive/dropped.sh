# dropped.sh [HOURS]: the moments of the last HOURS (24) at which tables were dropped or emptied, newest first. Run it on the primary,
# and end it with Ctrl-C when it has shown enough. The third word of a line is the position that one-table.sh and restore.sh take.
# Nothing has to be logged beforehand: the log names the files that were removed.
set -eu
export TZ=UTC
PGPORT=$(sed -n 's/^pg1-port=//p' /etc/pgbackrest/pgbackrest.conf)
export PGPORT
since=$(date -d "-${1:-24} hours" '+%F %T')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
sql() { psql -qAtXd postgres -F ' ' -c "$1"; }
[ "$(sql 'SELECT pg_is_in_recovery()')" = f ] || { echo "This member is a replica: run dropped.sh on the primary." >&2; exit 1; }
PATH=/usr/lib/postgresql/$(sql "SELECT current_setting('server_version_num')::int / 10000")/bin:$PATH
sql 'SELECT oid, datname FROM pg_database' >"$work/databases"
last=$(sql 'SELECT pg_walfile_name(pg_switch_wal())')
timeline=$((0x$(echo "$last" | cut -c1-8)))
number=$((0x$(echo "$last" | cut -c9-16) * 256 + 0x$(echo "$last" | cut -c17-24)))
tries=0
while [ "$number" -gt 0 ]; do
  # Before a fail-over, segments carry the number of an older timeline.
  older=$timeline
  while [ "$older" -gt 0 ]; do
    segment=$(printf '%08X%08X%08X' "$older" $((number / 256)) $((number % 256)))
    pgbackrest --log-level-console=off archive-get "$segment" "$work/$segment" 2>/dev/null && break
    older=$((older - 1))
  done
  if [ "$older" = 0 ]; then
    # The last segment takes a moment to arrive.
    [ "$tries" -lt 10 ] && tries=$((tries + 1)) && sleep 1 && continue
    echo "The archive has nothing older." >&2
    break
  fi
  timeline=$older tries=10
  pg_waldump --rmgr=Transaction "$work/$segment" 2>/dev/null >"$work/log" || true
  rm "$work/$segment"
  tac "$work/log" | sed -nE 's/.* lsn: ([^,]+),.*COMMIT ([^ ]+ [^ .]+)[^;]*;.* rels: ([^;]+);(.*)/\2|\1|\3|\4/p' |
    while IFS='|' read -r time position files rest; do
      set -- $files
      oid=${1#*/} oid=${oid%%/*}
      case $rest in *'dropped stats'*) what=dropped ;; *) what='emptied or rewritten' ;; esac
      echo "$time  $position  $(sed -n "s/^$oid //p" "$work/databases")  $# files $what"
    done
  first=$(sed -nE '/COMMIT/{s/.*COMMIT ([^ ]+ [^ .]+).*/\1/p;q}' "$work/log")
  [ -z "$first" ] || [ "$(printf '%s\n%s\n' "$first" "$since" | sort | head -n 1)" = "$since" ] || break
  number=$((number - 1))
done
