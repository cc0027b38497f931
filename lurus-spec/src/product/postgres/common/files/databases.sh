# Functions that put one database in the place of another, for restores and copies. Names are passed to psql as variables, and stay text.

# A database has this name until it is complete, so whatever has it can be dropped.
incoming=_restore_incoming

# within DATABASE OPTION…: psql. As an argument, a name with `=` would be a connection string.
within() (
  export PGDATABASE="$1"
  shift
  PGOPTIONS='-c client_min_messages=warning -c statement_timeout=0' psql -qAtX -v ON_ERROR_STOP=1 "$@"
)

has_database() {
  found=$(echo "SELECT 1 FROM pg_database WHERE datname = :'name'" | within postgres -v name="$1") || exit 1
  [ -n "$found" ]
}

drop_database() {
  has_database "$1" || return 0
  # A subscription prevents the drop. Its slot belongs to the live database, and has to stay.
  within "$1" 2>/dev/null <<'SQL' || true
SELECT format('ALTER SUBSCRIPTION %I DISABLE', subname), format('ALTER SUBSCRIPTION %I SET (slot_name = NONE)', subname), format('DROP SUBSCRIPTION %I', subname)
FROM pg_subscription JOIN pg_database ON pg_database.oid = subdbid WHERE datname = current_database() \gexec
SQL
  echo 'DROP DATABASE :"name" WITH (FORCE)' | within postgres -v name="$1"
}

# swap_database LIVE NEW BEFORE: both are renamed or neither. LIVE may be missing. BEFORE accepts no connections.
swap_database() {
  set -- -v live="$1" -v new="$2" -v before="$3"
  within postgres "$@" <<'SQL' && return
-- Otherwise clients, or the workers of TimescaleDB, would be back before the names have changed.
SELECT format('ALTER DATABASE %I ALLOW_CONNECTIONS false', datname) FROM pg_database WHERE datname IN (:'live', :'new') \gexec
SELECT count(pg_terminate_backend(pid)) AS ended FROM pg_stat_activity WHERE datname IN (:'live', :'new') \gset
-- Once more, for those who were logging in.
SELECT pg_sleep(0.2) AS slept \gset
SELECT count(pg_terminate_backend(pid, 10000)) AS ended FROM pg_stat_activity WHERE datname IN (:'live', :'new') \gset
BEGIN;
SELECT format('ALTER DATABASE %I RENAME TO %I', datname, :'before') FROM pg_database WHERE datname = :'live' \gexec
ALTER DATABASE :"new" RENAME TO :"live";
ALTER DATABASE :"live" ALLOW_CONNECTIONS true;
COMMIT;
SQL
  within postgres "$@" <<'SQL'
SELECT format('ALTER DATABASE %I ALLOW_CONNECTIONS true', datname) FROM pg_database WHERE datname IN (:'live', :'new') \gexec
SQL
  echo "Nothing was swapped." >&2
  return 1
}

# dump_database DATABASE OPTION…: writes SQL for load_database. The OPTIONs are pg_dump's; PGHOST and PGPORT name the server.
dump_database() (
  export PGDATABASE="$1"
  shift
  timescale=$(within "$PGDATABASE" -c "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'timescaledb'") || exit 1
  whole() { pg_dump "$@" && echo "${timescale:+SELECT $timescale.timescaledb_post_restore();} SET restore.dump_is_complete = on;"; }
  if [ -z "$timescale" ]; then
    whole "$@"
  else
    # Hypertables refuse their own keys and rows, unless TimescaleDB knows that they are being restored.
    whole "$@" | sed "/^COPY .* FROM stdin;\$/,/^\\\\\\.\$/b
/^CREATE EXTENSION IF NOT EXISTS timescaledb /a SELECT $timescale.timescaledb_pre_restore();"
  fi
)

# load_database DATABASE: psql alone would take a dump that was cut off for a short one. Errors are terse, because details quote rows.
load_database() {
  within "$1" -v VERBOSITY=terse -f - >/dev/null -c "DO \$\$ BEGIN
    IF current_setting('restore.dump_is_complete', true) IS NULL THEN RAISE 'the dump was cut off'; END IF;
  END \$\$"
}
