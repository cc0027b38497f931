# Both ends of `cargo xtask copy`, each on its primary.
#   copy.sh inspect DATABASE [TABLES]      refuses, or prints its size and name for the other end
#   copy.sh send DATABASE [TABLES]         writes a dump without passwords, subscriptions, scheduled jobs and the rows of TABLES
#   copy.sh send-schema DATABASE           the same without any rows
#   copy.sh check DATABASE BYTES [SCRUB]   refuses, or says what `receive` would do
#   copy.sh rehearse DATABASE SCRUB        reads a dump without rows, and refuses SQL that does not fit it
#   copy.sh load DATABASE [SCRUB]          reads a dump, runs the SQL text SCRUB on it, and prints the COPY for `swap`
#   copy.sh swap DATABASE COPY             puts that in the place of DATABASE
#   copy.sh receive DATABASE [SCRUB]       both
# An empty DATABASE is the only one that is described. TABLES has a name on each line.
set -eu
here=${0%/*}
. "$here/member.sh"
. "$here/databases.sh"
. "$here/scrub.sh"
refuse() { printf '%s\n' "$1" >&2; exit 1; }
[ $# -ge 2 ] || refuse "usage: copy.sh inspect|send|send-schema|check|rehearse|load|swap|receive DATABASE …"
PATH=/usr/lib/postgresql/$(cat "$data/PG_VERSION")/bin:$PATH

export here
described=$(within postgres <<'SQL'
\set described `cat "$here/contents.json"`
SELECT name FROM jsonb_to_recordset(:'described'::jsonb -> 'databases') AS it (name text) ORDER BY 1
SQL
)
database=${2:-$described}
if [ "$database" = postgres ] || ! has_database "$database"; then
  refuse "${2:+There is no database $2 to copy here. }Give --database one of these: $(echo "$described" | paste -s -d ' ' -)"
fi
before=$(printf '%.51s_before_copy' "$database")

# left_out DATABASE TABLES: runs the query of its input. There, `left_out` has the tables that restores have left behind, and those
# whose rows are not wanted. Release 0.4.0 gave no comment to the rows that a swap had replaced.
left_out() {
  {
    cat <<'SQL'
SET search_path = '';
WITH RECURSIVE own AS (
  SELECT pg_class.oid AS id, nspname, relname, relhasindex FROM pg_class JOIN pg_namespace AS space ON space.oid = relnamespace
  WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
), named AS (
  SELECT name, id FROM string_to_table(:'names', E'\n') AS name LEFT JOIN own ON name IN (relname, nspname || '.' || relname)
), emptied AS (
  SELECT id FROM named UNION SELECT inhrelid FROM pg_inherits JOIN emptied ON inhparent = id
), left_out AS (
  SELECT * FROM (
    SELECT own.*, id IN (TABLE emptied) AS is_emptied, obj_description(id, 'pg_class') ~ '^(Restored|Replaced) rows of '
      OR obj_description(id, 'pg_class') IS NULL AND NOT relhasindex AND relname ~ '_before(_\d+)?$' AND EXISTS (
        SELECT FROM own AS live WHERE live.nspname = own.nspname AND live.id <> own.id
          AND regexp_replace(own.relname, '_before(_\d+)?$', '') IN (live.relname, CASE WHEN octet_length(own.relname) > 59
            THEN left(live.relname, length(regexp_replace(own.relname, '_before(_\d+)?$', ''))) END)
      ) AS is_leftover
    FROM own
  ) AS it WHERE is_emptied OR is_leftover
)
SQL
    cat
  } | within "$1" -v names="$2"
}

# send DATABASE TABLES OPTION…: roles differ between clusters, and the copy must reach nothing that the original does.
send() {
  sent=$1
  options=$(left_out "$1" "$2" <<'SQL'
SELECT format('--exclude-table%s="%s"."%s"', CASE WHEN is_leftover IS NOT TRUE THEN '-data' END, replace(nspname, '"', '""'), replace(relname, '"', '""'))
FROM left_out
SQL
  )
  shift 2
  while IFS= read -r option; do set -- "$@" ${option:+"$option"}; done <<END
$options
END
  # pg_dump has no option for these.
  DUMP_EDITS='/^CREATE USER MAPPING .* OPTIONS \($/,/^\);$/d
/^CREATE USER MAPPING /d'
  dump_database "$sent" "$@" --no-owner --no-privileges --no-subscriptions --no-publications --no-tablespaces --exclude-schema=pooler
}

inspect() {
  mistakes=$(left_out "$database" "$1" <<'SQL'
SELECT format('There is no table %s in %s.', name, current_database()) FROM named WHERE id IS NULL
UNION ALL
SELECT format('%s refers to the rows of %s: leave out both, or delete the rows in the scrubbing SQL.', conrelid::regclass, confrelid::regclass)
FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 AND confrelid IN (TABLE emptied) AND conrelid NOT IN (SELECT id FROM emptied WHERE id IS NOT NULL)
SQL
  )
  [ -z "$mistakes" ] || refuse "$mistakes"
  left_out "$database" "$1" <<'SQL'
SELECT 'These tables are left over from restores, and are not copied: ' || string_agg(id::regclass::text, ', ' ORDER BY relname) FROM left_out WHERE is_leftover HAVING count(*) > 0
UNION ALL
SELECT 'These are copied without rows: ' || string_agg(id::regclass::text, ', ' ORDER BY relname) FROM left_out WHERE is_emptied HAVING count(*) > 0
UNION ALL
SELECT 'set size=' || pg_database_size(current_database()) - coalesce(sum(pg_total_relation_size(id)), 0) FROM left_out
SQL
}

# Gives the copy to the owner of the live database, with the settings and the privileges of that database.
adopt() {
  within "$incoming" -v live="$database" <<'SQL'
SET search_path = '';
SELECT datdba::regrole AS owner FROM pg_database WHERE datname = :'live' \gset
SELECT format('ALTER %s %s OWNER TO %s', CASE type WHEN 'composite type' THEN 'type' WHEN 'statistics object' THEN 'statistics' ELSE type END, identity, :'owner')
FROM (
  SELECT tableoid, oid FROM pg_namespace WHERE nspname !~ '^pg_'
  UNION ALL SELECT tableoid, oid FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f')
    -- A column's sequence follows its table.
    OR relkind = 'S' AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (pg_class.tableoid, oid, 'a'))
  UNION ALL SELECT tableoid, oid FROM pg_type
  UNION ALL SELECT tableoid, oid FROM pg_proc
  UNION ALL SELECT tableoid, oid FROM pg_operator
  UNION ALL SELECT tableoid, oid FROM pg_collation
  UNION ALL SELECT tableoid, oid FROM pg_statistic_ext
  UNION ALL SELECT tableoid, oid FROM pg_ts_config
  UNION ALL SELECT tableoid, oid FROM pg_ts_dict
) AS it (catalog, id), pg_identify_object(catalog, id, 0)
WHERE id >= 16384 AND coalesce(schema, '') !~ '^_timescaledb_'
  AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, objsubid) = (catalog, id, 0) AND deptype IN ('e', 'i')) \gexec
SELECT format('ALTER LARGE OBJECT %s OWNER TO %s', oid, :'owner') FROM pg_largeobject_metadata \gexec
SQL
  # The extensions that the application can have created itself.
  extensions=$(within "$incoming" -v live="$database" <<'SQL'
\set described `cat "$here/contents.json"`
SELECT coalesce(json_object_agg(extname, pg_get_userbyid(datdba)), '{}')
FROM pg_database, pg_extension JOIN pg_available_extension_versions ON (name, version) = (extname, extversion)
WHERE datname = :'live' AND pg_extension.oid >= 16384 AND (trusted OR NOT superuser) AND NOT EXISTS (
  SELECT FROM jsonb_to_recordset(:'described'::jsonb -> 'databases') AS it (name text, extensions text[]) WHERE it.name = :'live' AND extname = ANY (extensions)
)
SQL
  )
  own_extensions "$extensions"
  properties=$(database_properties "$database")
  printf '%s\n' "$properties" | within postgres
}

id_of() { echo "SELECT oid FROM pg_database WHERE datname = :'name'" | within postgres -v name="$1"; }

# Restores use the same name for what they load.
begin() {
  exec 9>/tmp/one-table.lock
  flock 9
  trap 'remove_scratch; drop_database "$incoming"' EXIT
  trap 'exit 1' HUP INT TERM PIPE
  remove_scratch
  drop_database "$incoming"
}

load() {
  begin
  [ -z "$1" ] || scrub "$1"
  database_definition "$database" | within postgres
  if [ -n "$1" ]; then in_scratch send "$incoming" '' | load_database "$incoming"; else load_database "$incoming"; fi ||
    refuse "The dump did not load. $database is unchanged."
  adopt
  trap remove_scratch EXIT
  copy=$(id_of "$incoming")
}

swap() {
  if [ "$(id_of "$database")" != "$1" ]; then
    [ "$(id_of "$incoming")" = "$1" ] || refuse "The loaded copy is gone, and $database is unchanged: copy it again."
    drop_database "$before"
    swap_database "$database" "$incoming" "$before"
  fi
  # The described privileges and extensions, and what poolers need.
  sh "$here/post_bootstrap.sh"
  echo "$database is the copy now. $before has what it had, and accepts no connections."
}

case $1 in
  inspect)
    inspect "${3:-}"
    [ -n "$2" ] || echo "set database=$database"
    ;;
  send) send "$database" "${3:-}" ;;
  send-schema) send "$database" '' --exclude-table-data='*.*' -B ;;
  check)
    # The copy, and its WAL until a checkpoint. The scratch server has each row before and after the scrubbing.
    size=$(($3 / 1048576)) passes=1
    [ -z "${4:-}" ] || passes=3
    wal=$(within postgres -c "SELECT setting FROM pg_settings WHERE name = 'max_wal_size'")
    need=$((size * passes + (size < wal ? size : wal) + 256)) free=$(df -Pk "$volume" | awk 'NR == 2 { print int($4 / 1024) }')
    [ "$free" -ge "$need" ] || refuse "The copy needs $need MiB on the destination's disk, which has $free MiB: free some space, or enlarge it."
    echo "A copy of $size MiB replaces $database, in about $((10 + size * passes / 20)) seconds on a fast network. The current data is kept as $before."
    ! has_database "$before" || echo "The $before of the previous copy is dropped."
    ;;
  rehearse)
    begin
    rehearse "$3"
    ;;
  load)
    load "${3:-}"
    echo "set copy=$copy"
    ;;
  swap) swap "$3" ;;
  receive)
    load "${3:-}"
    swap "$copy"
    ;;
  *) refuse "copy.sh cannot $1" ;;
esac
