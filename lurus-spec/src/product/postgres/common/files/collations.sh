# collations.sh list: names the databases in which glibc or ICU decides the order of text.
# collations.sh reindex: rebuilds their indexes, and then records the versions of this image's libraries. A standby does neither.
set -eu
. "${0%/*}/member.sh"
case ${1:-} in
  list | reindex) ;;
  *) echo 'usage: collations.sh list|reindex' >&2 && exit 2 ;;
esac
# Each group of Citus rebuilds its own shards.
export PGOPTIONS="$unseen -c statement_timeout=0 -c citus.enable_ddl_propagation=off"
databases=$(sql --command='SELECT oid FROM pg_database WHERE datallowconn AND NOT pg_is_in_recovery() ORDER BY datname')
failed=''
for id in $databases; do
  name=$(sql --command="SELECT datname FROM pg_database WHERE oid = $id")
  PGDATABASE=$name psql -qAtXw --set=ON_ERROR_STOP=1 --set=verb="$1" <<'SQL' || failed="$failed $name"
-- By their names, because musl gives its collations no version.
SELECT :'verb' = 'list' AS only_lists, datlocprovider = 'i' OR datlocprovider = 'c' AND datcollate !~ '^(C|POSIX)(\.|$)' OR EXISTS (
  SELECT FROM pg_collation
  WHERE (collprovider = 'i' OR collprovider = 'c' AND collcollate !~ '^(C|POSIX)(\.|$)')
    AND oid IN (SELECT attcollation FROM pg_attribute UNION SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass)
) AS is_affected
FROM pg_database WHERE datname = current_database() \gset
\if :only_lists
  SELECT format('%s: %s', current_database(), pg_size_pretty(pg_database_size(current_database()))) WHERE :'is_affected';
  \quit
\endif
SET client_min_messages = error;
\if :is_affected
  REINDEX DATABASE :"DBNAME";
  \echo :DBNAME is reindexed
\endif
SELECT format('ALTER COLLATION %s.%I REFRESH VERSION', collnamespace::regnamespace, collname) FROM pg_collation
WHERE (pg_collation_is_visible(oid) OR oid >= 16384) AND collversion <> pg_collation_actual_version(oid) \gexec
SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION', datname) FROM pg_database
WHERE datname = current_database() AND datcollversion <> pg_database_collation_actual_version(oid) \gexec
SQL
done
[ -z "$failed" ] || { echo "failed in:$failed" >&2 && exit 1; }
