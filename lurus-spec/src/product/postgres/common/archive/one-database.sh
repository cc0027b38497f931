# one-database.sh DATABASE MOMENT: a database comes back as it was at MOMENT (a time, or a position from dropped.sh), under the name
# DATABASE_restored. Everything else runs on, the real database too. Run it on the primary.
# one-database.sh DATABASE --use: clients get DATABASE_restored from now on. What they had is kept under the name DATABASE_before.
set -eu
[ $# = 2 ] || { echo "usage: one-database.sh DATABASE MOMENT, and then one-database.sh DATABASE --use" >&2; exit 2; }
database=$1
PGPORT=$(sed -n 's/^pg1-port=//p' /etc/pgbackrest/pgbackrest.conf)
export PGPORT
data=$(sed -n 's/^pg1-path=//p' /etc/pgbackrest/pgbackrest.conf)
side=${data%/*}/side
restored=${database}_restored before=${database}_before
. /etc/pgbackrest/databases.sh
sql() { within postgres -v old="$database" -v new="$restored" -v incoming="$incoming" "$@"; }
# The same lock as that of one-table.sh, which uses the same folder.
exec 9>/tmp/one-table.lock
flock -n 9 || { echo "Another restore runs on this member: wait until it has ended." >&2; exit 1; }
replica=$(sql -c 'SELECT pg_is_in_recovery()')
[ "$replica" = f ] || { echo "This member is a replica: run one-database.sh on the primary." >&2; exit 1; }

if [ "$2" = --use ]; then
  has_database "$restored" || { echo "There is no database $restored: bring it back first." >&2; exit 1; }
  number=1
  while has_database "$before"; do
    number=$((number + 1))
    before=${database}_before_$number
  done
  swap_database "$database" "$restored" "$before"
  echo 'ALTER DATABASE :"old" RESET restore.target' | sql
  within "$database" <<'SQL' || echo "The jobs of pg_cron are not back: they are in the table jobs_of_pg_cron." >&2
SELECT to_regclass('public.jobs_of_pg_cron') IS NOT NULL AS wait \gset
\if :wait
CREATE EXTENSION IF NOT EXISTS pg_cron;
INSERT INTO cron.job SELECT * FROM public.jobs_of_pg_cron;
SELECT setval('cron.jobid_seq', max(jobid)) AS last FROM cron.job \gset
SELECT DISTINCT format('GRANT USAGE ON SCHEMA cron TO %I', username) FROM cron.job \gexec
DROP TABLE public.jobs_of_pg_cron;
\endif
SQL
  missing=$(within "$database" -c "SELECT string_agg(quote_ident(subname), ', ') FROM pg_subscription
    JOIN pg_database ON pg_database.oid = subdbid WHERE datname = current_database() AND NOT subenabled")
  [ -z "$missing" ] || echo "These subscriptions of it are off, because they lack what came since then: $missing. Drop them and create them again."
  slots=$(echo "SELECT string_agg(slot_name, ', ') FROM pg_replication_slots WHERE database = :'before'" | sql -v before="$before")
  [ -z "$slots" ] || echo "These replication slots stay with $before: $slots. Drop them, and let their readers take a new snapshot."
  kept=
  ! has_database "$before" || kept=" $before has what they had, and lets nobody in."
  echo "Clients get the restored $database from now on.$kept"
  exit
fi

! has_database "$restored" || { echo "There is a database $restored already: rename or drop it first." >&2; exit 1; }
clean() {
  drop_database "$incoming" || true
  pg_ctl -D "$side/data" -s -m immediate stop 2>/dev/null || true
  rm -rf "$side"
}
trap clean EXIT
trap 'exit 1' HUP INT TERM PIPE
PATH=/usr/lib/postgresql/$(cat "$data/PG_VERSION")/bin:$PATH
clean
# A full disk would stop the real server. All databases come back, and then this one is there once more.
need=$(($(du -sk "$data" | cut -f1) * 5 / 2)) free=$(df -Pk "${data%/*}" | awk 'NR == 2 { print $4 }')
if [ "$free" -le "$need" ]; then
  echo "Two more copies of the data need $((need / 1024)) MiB here, and $((free / 1024)) MiB are free." >&2
  exit 1
fi
# The last minute may be on its way to the archive, and a moment is found by what was written after it.
sql -c 'SELECT pg_current_xact_id()' >/dev/null
pgbackrest check || echo "The archive lacks the last minutes, so only an earlier moment can come back." >&2
# Without archive-mode=off, the copy would write into the archive of the real database.
SKIP_CORRUPT_PAGES=yes sh /etc/pgbackrest/recover.sh "$side/data" "$side/run" "$2" --archive-mode=off 9>&-
copy() { sql -h "$side/run" -p 5432; }
was=$(echo "SELECT 1 FROM pg_database WHERE datname = :'old'" | copy)
[ -n "$was" ] || { echo "There was no database $database then." >&2; exit 1; }
# Its owner, rights, settings and sort order belong to it too, and come only with its name.
echo 'DROP DATABASE IF EXISTS :"incoming"; ALTER DATABASE :"old" RENAME TO :"incoming"' | copy
# The server lets only the database of the old name have pg_cron. Until this one has it, a table keeps the jobs.
psql -h "$side/run" -p 5432 -qXd "$incoming" -v ON_ERROR_STOP=1 <<'SQL'
SELECT count(*) > 0 AS plans FROM pg_extension WHERE extname = 'pg_cron' \gset
\if :plans
CREATE TABLE public.jobs_of_pg_cron AS TABLE cron.job;
DROP EXTENSION pg_cron;
\endif
SQL
(export PGHOST="$side/run" PGPORT=5432 && dump_database "$incoming" --create) | load_database postgres
within "$incoming" -c ANALYZE
sql -v target="${2:-the end of the archive}" <<'SQL'
ALTER DATABASE :"incoming" SET restore.target = :'target';
SQL
swap_database "$restored" "$incoming" ''
echo "$database is back under the name $restored."
