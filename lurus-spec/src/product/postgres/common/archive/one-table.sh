# one-table.sh DATABASE TABLE MOMENT: a dropped table comes back as it was at MOMENT (a position from dropped.sh, or a time), with its
# partitions and the tables that inherit from it, while everything else runs on. Run it on the primary.
set -eu
[ $# = 3 ] || { echo "usage: one-table.sh DATABASE TABLE MOMENT" >&2; exit 2; }
database=$1 table=$2 moment=$3
PGPORT=$(sed -n 's/^pg1-port=//p' /etc/pgbackrest/pgbackrest.conf)
export PGPORT PGDATABASE="$database"
data=$(sed -n 's/^pg1-path=//p' /etc/pgbackrest/pgbackrest.conf)
side=${data%/*}/side
sql() { psql -qAtX -v ON_ERROR_STOP=1 -v table="$table" "$@"; }
# Runs the statements of its input. There, `:family` begins a query about the table and all that belongs to it.
about() {
  {
    cat <<'SQL'
SELECT coalesce(to_regclass(:'table')::oid, 0) AS root \gset
SET search_path = '';
\set family 'WITH RECURSIVE family AS (SELECT oid FROM pg_class WHERE oid = ' :root
\set family :family ' UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = oid)'
SQL
    cat
  } | sql "$@"
}
exec 9>/tmp/one-table.lock
flock -n 9 || { echo "Another one-table.sh runs on this member: wait until it has ended." >&2; exit 1; }
replica=$(sql -c 'SELECT pg_is_in_recovery()')
[ "$replica" = f ] || { echo "This member is a replica: run one-table.sh on the primary." >&2; exit 1; }
there=$(echo ":family SELECT string_agg(format('ALTER TABLE %s SET SCHEMA before;', oid::regclass), ' ') FROM family" | about)
if [ -n "$there" ]; then
  echo "$database has a table $table. Move it away with all that belongs to it: CREATE SCHEMA before; $there" >&2
  exit 1
fi
clean() {
  pg_ctl -D "$side/data" -s -m immediate stop 2>/dev/null || true
  rm -rf "$side"
}
trap clean EXIT
trap 'exit 1' HUP INT TERM
clean
# A full disk would stop the real server.
need=$(($(du -sk "$data" | cut -f1) * 3 / 2)) free=$(df -Pk "${data%/*}" | awk 'NR == 2 { print $4 }')
if [ "$free" -le "$need" ]; then
  echo "A second copy of the data needs $((need / 1024)) MiB here, and $((free / 1024)) MiB are free." >&2
  exit 1
fi
# The last minute may be on its way to the archive, and a moment is found by what was written after it.
sql -c 'SELECT pg_current_xact_id()' >/dev/null
pgbackrest check || echo "The archive lacks the last minutes, so only an earlier moment can come back." >&2
# Without archive-mode=off, the copy would write into the archive of the real database.
SKIP_CORRUPT_PAGES=yes sh /etc/pgbackrest/recover.sh "$side/data" "$side/run" "$moment" --archive-mode=off 9>&-

copy() { about -h "$side/run" -p 5432 "$@"; }
PATH=/usr/lib/postgresql/$(cat "$side/data/PG_VERSION")/bin:$PATH
copy >"$side/names" <<'SQL'
:family SELECT format('%I.%I', nspname, relname) FROM family JOIN pg_class USING (oid) JOIN pg_namespace AS space ON space.oid = relnamespace
ORDER BY pg_class.oid <> :root;
SQL
[ -s "$side/names" ] || { echo "$database had no table $table then. Nothing was changed." >&2; exit 1; }
# Its rows are in tables that only TimescaleDB can make.
hypertable=$(copy <<'SQL'
SELECT to_regclass('_timescaledb_catalog.hypertable') IS NOT NULL AS known \gset
\if :known
SELECT 1 FROM _timescaledb_catalog.hypertable WHERE to_regclass(format('%I.%I', schema_name, table_name)) = :root;
\endif
SQL
)
if [ -n "$hypertable" ]; then
  echo "$table is a hypertable, which comes back only with its database: run one-database.sh $database '$moment'" >&2
  exit 1
fi
rows=$(echo "SELECT format('SELECT count(*) FROM %s', oid::regclass) FROM pg_class WHERE oid = :root AND relkind IN ('r', 'p') \\gexec" | copy)
set --
while IFS= read -r name; do set -- "$@" -t "$name"; done <"$side/names"
pg_dump -h "$side/run" -p 5432 -Fc -f "$side/table" "$@"
name=$2
pg_restore -l "$side/table" >"$side/list"
key='^[0-9]+; [0-9]+ [0-9]+ FK CONSTRAINT '

# part FILE: the statements for what is left of the list on the input.
part() { cat >"$side/part" && pg_restore -L "$side/part" -f "$1" "$side/table"; }
# A partition joins a table that is there when it has everything: it would get a second primary key from that table. Its indexes follow.
joins=" TABLE ATTACH $(echo "SELECT nspname, relname FROM pg_class JOIN pg_namespace AS space ON space.oid = relnamespace WHERE pg_class.oid = :root" | copy -F ' ') "
{
  grep -vE "$key" "$side/list" | grep -vF -e "$joins" -e ' INDEX ATTACH '
  grep -F "$joins" "$side/list" || true
  grep -F ' INDEX ATTACH ' "$side/list" || true
} | part "$side/table.sql"
if [ -n "$rows" ]; then
  cat >>"$side/table.sql" <<SQL
DO \$do\$ BEGIN
  IF (SELECT count(*) FROM $name) <> $rows THEN RAISE 'not all of its $rows rows came back'; END IF;
END \$do\$;
SQL
fi
if ! sql --single-transaction -f "$side/table.sql" >/dev/null; then
  echo "Nothing was changed. If the table needs what is gone too, such as a type, look at the whole database: one-database.sh $database '$moment'" >&2
  exit 1
fi
echo "$name is back${rows:+ with $rows rows}."
# Rows to which it refers may be gone since. Each foreign key is tried on its own, so that the table is back without them.
grep -E "$key" "$side/list" | while IFS= read -r line; do
  echo "$line" | part "$side/key.sql"
  sql -f "$side/key.sql" >/dev/null 2>"$side/why" && continue
  sed -nE 's/.*(ERROR|DETAIL): +//p' "$side/why" | tail -n 1
  echo "So it lacks this foreign key. Mend that, and add it: $(sed -n '/^ALTER TABLE/,/;$/p' "$side/key.sql" | tr -s '\n ' ' ')"
done
others=$(copy <<'SQL'
:family SELECT format('  ALTER TABLE %s DROP CONSTRAINT IF EXISTS %I, ADD CONSTRAINT %2$I %s;', conrelid::regclass, conname, pg_get_constraintdef(oid))
FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 AND confrelid IN (SELECT oid FROM family) AND conrelid NOT IN (SELECT oid FROM family);
SQL
)
[ -z "$others" ] || printf 'Other tables referred to it. Add their foreign keys again:\n%s\n' "$others"
