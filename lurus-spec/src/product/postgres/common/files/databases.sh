# Functions that dump and load a database, and put it in the place of another, for restores and copies.
# Names are passed to psql as variables, and stay text. PGHOST and PGPORT name the server.

# A database has this name until it is complete, so whatever has it can be dropped.
incoming=_restore_incoming

# within DATABASE OPTION…: psql. As an argument, a name with `=` would be a connection string.
within() (
  export PGDATABASE="$1"
  shift
  # An administrator may have made the database read-only, to stop the damage.
  PGOPTIONS='-c client_min_messages=warning -c statement_timeout=0 -c default_transaction_read_only=off' psql -qAtX -v ON_ERROR_STOP=1 "$@"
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

# database_definition DATABASE: the statement for an empty $incoming with its owner and its locale, which only superusers can enter.
database_definition() {
  within postgres -v model="$1" -v new="$incoming" <<'SQL'
SELECT format('CREATE DATABASE %I TEMPLATE template0 CONNECTION LIMIT 0 OWNER %s ENCODING %L LC_COLLATE %L LC_CTYPE %L %s %s;',
  :'new', datdba::regrole, pg_encoding_to_char(encoding), datcollate, datctype,
  CASE datlocprovider WHEN 'i' THEN 'LOCALE_PROVIDER icu ICU_LOCALE ' WHEN 'b' THEN 'LOCALE_PROVIDER builtin BUILTIN_LOCALE ' END
    || quote_literal(coalesce(to_jsonb(it) ->> 'datlocale', to_jsonb(it) ->> 'daticulocale')),
  'ICU_RULES ' || quote_literal(to_jsonb(it) ->> 'daticurules'))
FROM pg_database AS it WHERE datname = :'model'
SQL
}

# database_properties DATABASE: the statements that give $incoming its settings, its privileges and its comment, and let clients in.
database_properties() {
  within postgres -v model="$1" -v new="$incoming" <<'SQL'
-- `ALTER DATABASE … SET` would need to know which values are lists.
SELECT format('INSERT INTO pg_db_role_setting SELECT oid, %L::regrole, %L FROM pg_database WHERE datname = %L '
  'AND (oid, %1$L::regrole::oid) NOT IN (SELECT setdatabase, setrole FROM pg_db_role_setting);',
  setrole::regrole, setconfig, :'new')
FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase WHERE datname = :'model';
SELECT format('REVOKE ALL ON DATABASE %I FROM PUBLIC;', :'new');
SELECT format('GRANT %s ON DATABASE %I TO %s%s;', privilege_type, :'new', CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
  CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) WHERE datname = :'model';
SELECT format('COMMENT ON DATABASE %I IS %L; ALTER DATABASE %1$I CONNECTION LIMIT %3$s;', :'new', shobj_description(oid, 'pg_database'), datconnlimit)
FROM pg_database WHERE datname = :'model';
SQL
}

# own_extensions JSON: gives the extensions of $incoming to the roles in this object. PostgreSQL has no statement for that, so dumps leave it out.
own_extensions() {
  within "$incoming" -v owners="$1" <<'SQL'
SET search_path = '';
WITH given AS (
  UPDATE pg_extension SET extowner = role.oid FROM json_each_text(:'owners') JOIN pg_roles AS role ON rolname = value
  WHERE extname = key AND extowner = 10 AND role.oid <> 10 RETURNING pg_extension.oid, extowner
)
INSERT INTO pg_shdepend SELECT pg_database.oid, 'pg_extension'::regclass, given.oid, 0, 'pg_authid'::regclass, extowner, 'o'
FROM given, pg_database WHERE datname = current_database();
SQL
}

# application_path DATABASE: the search path of its owner's sessions, as SQL.
application_path() {
  within "$1" <<'SQL'
SET search_path = '';
SELECT replace(coalesce(nullif((
  SELECT substr(setting, 13) FROM pg_db_role_setting, unnest(setconfig) AS setting
  WHERE setdatabase IN (0, it.oid) AND setrole IN (0, datdba) AND setting LIKE 'search\_path=%' ORDER BY setrole = 0, setdatabase = 0 LIMIT 1
), '""'), '"$user", public'), '"$user"', quote_ident(pg_get_userbyid(datdba)))
FROM pg_database AS it WHERE datname = current_database();
SQL
}

# pin_functions DATABASE, unpin_functions DATABASE: a dump loads with an empty search path. These statements give the application's to the
# functions that generated columns, checks, indexes and materialized views call meanwhile.
pin_functions() {
  path=$(application_path "$1") || return
  echo "SET search_path = $path;"
  alter_functions "$1" 'SET search_path FROM CURRENT' && echo "SET search_path = '';"
}
unpin_functions() { alter_functions "$1" 'RESET search_path'; }

alter_functions() {
  # No event trigger fires.
  echo 'SET session_replication_role = replica;'
  within "$1" -v change="$2" <<'SQL' && echo 'RESET session_replication_role;'
SET search_path = '';
SELECT format('ALTER FUNCTION %s %s;', it.oid::regprocedure, :'change') FROM pg_proc AS it
WHERE it.oid >= 16384 AND prokind = 'f' AND concat(proconfig) !~ 'search_path=' AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
  AND prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('c', 'internal')) AND pronamespace::regnamespace::text !~ '^pg_'
  AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (it.tableoid, it.oid, 'e'))
  AND (provolatile = 'i' OR EXISTS (SELECT FROM pg_depend WHERE (refclassid, refobjid) = (it.tableoid, it.oid)))
SQL
}

# dump_database DATABASE OPTION…: writes SQL for load_database, without pg_cron. The OPTIONs are pg_dump's.
dump_database() (
  export PGDATABASE="$1"
  shift
  # The schema and the rows are dumped apart, from one snapshot. Its transaction lasts until this pipe is closed.
  pipe=$(mktemp -u) && mkfifo "$pipe" || exit 1
  { echo 'SET idle_in_transaction_session_timeout = 0; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot();' && cat "$pipe"; } |
    within "$PGDATABASE" | (
    exec 7>"$pipe"
    rm "$pipe"
    read -r snapshot || exit 1
    dump_sections "$@" --snapshot="$snapshot"
  )
)

dump_sections() (
  timescale=$(within "$PGDATABASE" -c "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'timescaledb'") || exit 1
  has_cron=$(within "$PGDATABASE" -c "SELECT 1 FROM pg_extension WHERE extname = 'pg_cron'") || exit 1
  pins=$(pin_functions "$PGDATABASE") && unpins=$(unpin_functions "$PGDATABASE") || exit 1
  [ -z "$has_cron" ] || set -- "$@" --exclude-schema=cron
  # Hypertables refuse their own keys and rows, unless TimescaleDB knows that they are being restored.
  edits=${timescale:+/^CREATE EXTENSION IF NOT EXISTS timescaledb /a SELECT $timescale.timescaledb_pre_restore();}
  edits="$edits
${has_cron:+/^(CREATE EXTENSION IF NOT EXISTS|COMMENT ON EXTENSION) pg_cron /d}"
  { pg_dump "$@" --section=pre-data && echo 'SET restore.schema_is_complete = on;'; } | LC_ALL=C sed -E "$edits
${DUMP_EDITS:-}"
  printf '%s\n' "$pins"
  pg_dump "$@" --section=data --section=post-data || exit 1
  printf '%s\n' "ANALYZE;" "$unpins" "${timescale:+SELECT $timescale.timescaledb_post_restore();}" 'SET restore.dump_is_complete = on;'
)

# load_database DATABASE: psql alone would take a dump that was cut off for a short one. Errors are terse, because details quote rows.
load_database() {
  within "$1" -v VERBOSITY=terse -f - >/dev/null -c "DO \$\$ BEGIN
    IF current_setting('restore.schema_is_complete', true) || current_setting('restore.dump_is_complete', true) IS NULL THEN RAISE 'the dump was cut off'; END IF;
  END \$\$"
}
