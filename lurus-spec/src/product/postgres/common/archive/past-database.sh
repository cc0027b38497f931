# past-database.sh DATABASE TARGET SOCKETS: loads a database of the recovered server, which SOCKETS reaches, as DATABASE_restored.
set -eu
database=$1 target=$2 sockets=$3
. "${0%/*}/databases.sh"
in_past() (
  export PGHOST="$sockets" PGPORT=5432
  "$@"
)
trap 'drop_database "$incoming"' EXIT
trap 'exit 1' HUP INT TERM PIPE
drop_database "$incoming"

definition=$(in_past database_definition "$database") properties=$(in_past database_properties "$database")
printf '%s\n' "$definition" | within postgres
in_past dump_database "$database" | load_database "$incoming"
# The server lets only the database of the old name have pg_cron. Until this one has that name, a table keeps the jobs.
jobs=$(in_past within "$database" <<'SQL'
SELECT count(*) > 0 AS has_cron FROM pg_extension WHERE extname = 'pg_cron' \gset
\if :has_cron
SELECT format('CREATE TABLE public.jobs_of_pg_cron AS SELECT * FROM json_to_recordset(%L) AS it (%s);', (SELECT coalesce(json_agg(job), '[]') FROM cron.job),
  string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum))
FROM pg_attribute WHERE attrelid = 'cron.job'::regclass AND attnum > 0 AND NOT attisdropped;
\endif
SQL
)
extensions=$(in_past within "$database" -c "SELECT coalesce(json_object_agg(extname, pg_get_userbyid(extowner)), '{}') FROM pg_extension")
printf '%s\n' "$jobs" | within "$incoming"
own_extensions "$extensions"
printf '%s\n' "$properties" | within postgres
within postgres -v name="$incoming" -v target="$target" <<'SQL'
ALTER DATABASE :"name" SET restore.target = :'target';
SQL
swap_database "${database}_restored" "$incoming" ''
