# Both ends of `cargo xtask copy`, each on its primary.
#   copy.sh size DATABASE                 prints its size and name, for the other end
#   copy.sh send DATABASE                 writes a dump without passwords, subscriptions and scheduled jobs
#   copy.sh check DATABASE BYTES [SCRUB]  refuses, or says what `receive` would do
#   copy.sh receive DATABASE [SCRUB]      reads a dump, runs the SQL text SCRUB on it, and puts it in the place of DATABASE
# An empty DATABASE is the only one that is described.
set -eu
here=${0%/*}
. "$here/member.sh"
. "$here/databases.sh"
refuse() { printf '%s\n' "$1" >&2; exit 1; }
[ $# -ge 2 ] || refuse "usage: copy.sh size|send|check|receive DATABASE …"
PATH=/usr/lib/postgresql/$(cat "$data/PG_VERSION")/bin:$PATH
scratch=$volume/scrub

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

# Roles differ between clusters, and the copy must reach nothing that the original does.
send() {
  set -- "$1" --no-owner --no-privileges --no-subscriptions --no-publications --no-tablespaces --exclude-schema=pooler
  has_cron=$(within "$1" -c "SELECT 1 FROM pg_extension WHERE extname = 'pg_cron'")
  mappings=$(within "$1" -c 'SELECT 1 FROM pg_user_mapping')
  if [ -z "$has_cron$mappings" ]; then
    dump_database "$@"
  else
    # pg_dump has no option for these.
    dump_database "$@" ${has_cron:+--exclude-schema=cron} | LC_ALL=C sed -E '/^COPY .* FROM stdin;$/,/^\\\.$/b
/^CREATE USER MAPPING .* OPTIONS \($/,/^\);$/d
/^CREATE USER MAPPING /d
/^(CREATE EXTENSION IF NOT EXISTS|COMMENT ON EXTENSION) pg_cron /d'
  fi
}

# The statements for an empty database with the owner and the locale of the live one, which only superusers can enter.
definition() {
  within postgres -v live="$database" -v new="$incoming" <<'SQL'
SELECT format('CREATE DATABASE %I TEMPLATE template0 CONNECTION LIMIT 0 OWNER %s ENCODING %L LC_COLLATE %L LC_CTYPE %L %s;',
  :'new', datdba::regrole, pg_encoding_to_char(encoding), datcollate, datctype,
  CASE datlocprovider WHEN 'i' THEN 'LOCALE_PROVIDER icu ICU_LOCALE ' WHEN 'b' THEN 'LOCALE_PROVIDER builtin BUILTIN_LOCALE ' END
    || quote_literal(coalesce(to_jsonb(it) ->> 'datlocale', to_jsonb(it) ->> 'daticulocale')))
FROM pg_database AS it WHERE datname = :'live'
SQL
}

in_scratch() (
  export PGHOST="$scratch" PGPORT=5432
  "$@"
)

clean() {
  # After a restart of the container, the number in that file may be the live server's.
  if [ "$(readlink "/proc/$(head -n 1 "$scratch/postmaster.pid" 2>/dev/null)/cwd")" = "$scratch" ]; then
    pg_ctl -D "$scratch" -s -m immediate stop
  fi
  rm -rf "$scratch"
  drop_database "$incoming"
}

# In the live server, the original rows would stay in dead tuples, statistics, materialized views, replicas and the WAL archive.
scrub() {
  initdb --no-sync --auth=trust --username=postgres "$scratch" >/dev/null
  within postgres >>"$scratch/postgresql.conf" <<'SQL'
SELECT format('%s = %L', name, setting) FROM pg_settings WHERE name IN ('max_locks_per_transaction', 'max_connections', 'TimeZone');
SELECT 'shared_preload_libraries = timescaledb' WHERE current_setting('shared_preload_libraries') ~ 'timescaledb';
SQL
  printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$scratch'" port=5432 shared_buffers=32MB fsync=off full_page_writes=off \
    wal_level=minimal max_wal_senders=0 max_wal_size=128MB max_worker_processes=0 autovacuum=off >>"$scratch/postgresql.conf"
  pg_ctl -D "$scratch" -l "$scratch/log" -s -t 600 start 9>&- || refuse "$(tail -n 5 "$scratch/log")"
  # Policies name roles.
  { within postgres -c "SELECT format('CREATE ROLE %I;', rolname) FROM pg_roles WHERE oid >= 16384" && definition; } | in_scratch within postgres
  in_scratch load_database "$incoming" || refuse "The dump did not load. $database is unchanged."
  # psql would roll back an open transaction in silence, and exits with 0 at `\quit`.
  printf '%s\n;\n%s\n' "$1" 'CREATE DATABASE the_scrub_has_committed;' >"$scratch/scrub.sql"
  (cd "$scratch" && in_scratch within "$incoming" -v VERBOSITY=terse -c ANALYZE -f scrub.sql >/dev/null) &&
    in_scratch has_database the_scrub_has_committed || refuse "The scrubbing SQL failed, or did not commit. $database is unchanged."
  echo "The copy is scrubbed."
}

# Gives the copy to the owner of the live database, with the settings and the privileges of that database.
adopt() {
  within "$incoming" -v live="$database" -v new="$incoming" <<'SQL'
SET search_path = '';
SELECT datdba::regrole AS owner, oid AS live_id, datconnlimit AS connections FROM pg_database WHERE datname = :'live' \gset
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
ANALYZE;
-- `ALTER DATABASE … SET` would need to know which values are lists.
INSERT INTO pg_db_role_setting SELECT oid, setrole, setconfig FROM pg_db_role_setting, pg_database WHERE setdatabase = :live_id AND datname = :'new'
  AND NOT EXISTS (SELECT FROM pg_db_role_setting AS own WHERE (own.setdatabase, own.setrole) = (oid, pg_db_role_setting.setrole));
REVOKE ALL ON DATABASE :"new" FROM PUBLIC;
SELECT format('GRANT %s ON DATABASE %I TO %s', privilege_type, :'new', CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) WHERE oid = :live_id \gexec
ALTER DATABASE :"new" CONNECTION LIMIT :connections;
SQL
}

case $1 in
  size)
    bytes=$(within "$database" -c 'SELECT pg_database_size(current_database())')
    echo "set size=$bytes"
    [ -n "$2" ] || echo "set database=$database"
    ;;
  send) send "$database" ;;
  check)
    # The copy, and its WAL until a checkpoint. The scratch server has each row before and after the scrubbing.
    size=$(($3 / 1048576)) passes=1
    [ -z "${4:-}" ] || passes=3
    need=$((size * passes + (size < 1024 ? size : 1024) + 256)) free=$(df -Pk "$volume" | awk 'NR == 2 { print int($4 / 1024) }')
    [ "$free" -ge "$need" ] || refuse "The copy needs $need MiB on the destination's disk, which has $free MiB: free some space, or enlarge it."
    echo "A copy of $size MiB replaces $database, in about $((10 + size * passes / 20)) seconds on a fast network. The current data is kept as $before."
    ! has_database "$before" || echo "The $before of the previous copy is dropped."
    ;;
  receive)
    # Restores use the same name for what they load.
    exec 9>/tmp/one-table.lock
    flock 9
    trap clean EXIT
    trap 'exit 1' HUP INT TERM PIPE
    clean
    [ -z "${3:-}" ] || scrub "$3"
    definition | within postgres
    if [ -n "${3:-}" ]; then in_scratch send "$incoming" | load_database "$incoming"; else load_database "$incoming"; fi ||
      refuse "The dump did not load. $database is unchanged."
    adopt
    drop_database "$before"
    swap_database "$database" "$incoming" "$before"
    # The described privileges and extensions, and what poolers need.
    sh "$here/post_bootstrap.sh"
    echo "$database is the copy now. $before has what it had, and accepts no connections."
    ;;
  *) refuse "copy.sh cannot $1" ;;
esac
