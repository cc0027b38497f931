# one-database.sh DATABASE MOMENT: a database comes back as it was at MOMENT (a time, or a position from dropped.sh), under the name
# DATABASE_restored. Everything else runs on, the real database too. Run it on the primary.
# one-database.sh DATABASE --use: clients get DATABASE_restored from now on. What they had is kept under the name DATABASE_before.
set -eu
[ $# = 2 ] || { echo "usage: one-database.sh DATABASE MOMENT, and then one-database.sh DATABASE --use" >&2; exit 2; }
[ "$2" = --use ] || exec python3 /etc/pgbackrest/restore.py database "$@"
database=$1
PGPORT=${PGPORT:-$(sed -n 's/^pg1-port=//p' /etc/pgbackrest/pgbackrest.conf)}
export PGPORT
restored=${database}_restored before=${database}_before
. /etc/pgbackrest/databases.sh
sql() { within postgres -v old="$database" "$@"; }
replica=$(sql -c 'SELECT pg_is_in_recovery()')
[ "$replica" = f ] || { echo "This member is a replica: run one-database.sh on the primary." >&2; exit 1; }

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
