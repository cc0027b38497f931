# The part of copy.sh that runs the scrubbing SQL in a scratch server. In the live one, the original rows would stay in dead tuples,
# statistics, materialized views, replicas and the WAL archive.
scratch=$volume/scrub

in_scratch() (
  export PGHOST="$scratch" PGPORT=5432
  "$@"
)

remove_scratch() {
  # After a restart of the container, the number in that file may be the live server's.
  if [ "$(readlink "/proc/$(head -n 1 "$scratch/postmaster.pid" 2>/dev/null)/cwd")" = "$scratch" ]; then
    pg_ctl -D "$scratch" -s -m immediate stop
  fi
  rm -rf "$scratch"
}

# fill_scratch SCRUB: starts the server, and loads the dump of the input.
fill_scratch() {
  initdb --no-sync --auth=trust --username=postgres "$scratch" >/dev/null
  within postgres >>"$scratch/postgresql.conf" <<'SQL'
SELECT format('%s = %L', name, setting) FROM pg_settings WHERE name IN ('max_locks_per_transaction', 'max_connections', 'TimeZone');
SELECT 'shared_preload_libraries = timescaledb' WHERE current_setting('shared_preload_libraries') ~ 'timescaledb';
SQL
  printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$scratch'" port=5432 shared_buffers=32MB fsync=off full_page_writes=off \
    wal_level=minimal max_wal_senders=0 max_wal_size=128MB max_worker_processes=0 autovacuum=off >>"$scratch/postgresql.conf"
  pg_ctl -D "$scratch" -l "$scratch/log" -s -t 600 start 9>&- || refuse "$(tail -n 5 "$scratch/log")"
  # Policies name roles.
  { within postgres -c "SELECT format('CREATE ROLE %I;', rolname) FROM pg_roles WHERE oid >= 16384" && database_definition "$database"; } |
    in_scratch within postgres
  in_scratch load_database "$incoming" || refuse "The dump did not load. $database is unchanged."
  # psql would roll back an open transaction in silence, and exits with 0 at `\quit`.
  printf '%s\n;\n%s\n' "$1" 'CREATE DATABASE the_scrub_has_committed;' >"$scratch/scrub.sql"
}

run_scrub() (cd "$scratch" && in_scratch within "$incoming" "$@" -f scrub.sql >/dev/null)

# Only mistakes of syntax and of names count. Any other error may come from the missing rows.
rehearse() {
  fill_scratch "$1"
  if said=$(run_scrub -v VERBOSITY=verbose 2>&1); then
    in_scratch has_database the_scrub_has_committed || refuse "The scrubbing SQL did not commit. $database is unchanged."
  elif printf '%s\n' "$said" | grep -qE 'ERROR: +(42[0-9A-Z]{3}|3F000):|error: invalid command'; then
    refuse "$(printf '%s\n' "$said" | sed -E '/^LOCATION: /d; s/ERROR: +[0-9A-Z]{5}: /ERROR: /')
The scrubbing SQL does not fit the source's tables. No row was copied, and $database is unchanged."
  fi
}

# A trigger or a rule could write the old values into another table, so none of the application's fires.
before_scrub() {
  in_scratch within "$incoming" <<'SQL'
SET search_path = '';
SET session_replication_role = replica;
CREATE SCHEMA scrub_state;
CREATE FUNCTION scrub_state.count(id regclass, condition text) RETURNS int8 LANGUAGE plpgsql AS $$
  DECLARE found int8; BEGIN EXECUTE format('SELECT count(*) FROM ONLY %s WHERE %s', id, condition) INTO found; RETURN found; END $$;
CREATE VIEW scrub_state.tables AS
SELECT oid AS id, oid::regclass::text AS name, ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = pg_class.oid AND NOT attisdropped) AS columns
FROM pg_class WHERE relkind = 'r' AND (oid >= 16384 OR relname = 'pg_largeobject') AND relnamespace <> 'scrub_state'::regnamespace;
CREATE TABLE scrub_state.before AS SELECT *, scrub_state.count(id, 'true') AS rows FROM scrub_state.tables;
CREATE TABLE scrub_state.actors AS
SELECT tableoid AS catalog, oid AS id, tgrelid AS of, tgname AS name, tgenabled AS enabled FROM pg_trigger
  WHERE NOT tgisinternal AND tgenabled <> 'D' AND tgrelid IN (SELECT oid FROM pg_class WHERE relkind IN ('r', 'p'))
UNION ALL SELECT tableoid, oid, ev_class, rulename, ev_enabled FROM pg_rewrite
  WHERE ev_enabled <> 'D' AND ev_class IN (SELECT oid FROM pg_class WHERE relkind IN ('r', 'p'));
UPDATE pg_trigger SET tgenabled = 'D' WHERE (tableoid, oid) IN (SELECT catalog, id FROM scrub_state.actors);
UPDATE pg_rewrite SET ev_enabled = 'D' WHERE (tableoid, oid) IN (SELECT catalog, id FROM scrub_state.actors);
CREATE TABLE scrub_state.began AS SELECT pg_current_xact_id()::text AS xid;
SQL
}

# Prints what has changed. The rows that the SQL has not touched are those of earlier transactions.
after_scrub() {
  in_scratch within "$incoming" <<'SQL'
SET search_path = '';
SET session_replication_role = replica;
UPDATE pg_trigger SET tgenabled = enabled FROM scrub_state.actors WHERE (catalog, id) = (pg_trigger.tableoid, oid) AND tgenabled = 'D';
UPDATE pg_rewrite SET ev_enabled = enabled FROM scrub_state.actors WHERE (catalog, id) = (pg_rewrite.tableoid, oid) AND ev_enabled = 'D';
SELECT concat('  ', name, ': ', changed, ' of ', rows, ' rows changed or deleted', '; not fired: ' || (
  SELECT string_agg(actors.name, ', ' ORDER BY actors.name) FROM scrub_state.actors WHERE of = it.id
))
FROM (
  SELECT before.*, rows - CASE WHEN now.columns @> before.columns THEN scrub_state.count(id, 'xmin::text::int8 < ' || xid) ELSE 0 END AS changed
  FROM scrub_state.began, scrub_state.before LEFT JOIN scrub_state.tables AS now USING (id) OFFSET 0
) AS it WHERE changed > 0 ORDER BY name;
DROP SCHEMA scrub_state CASCADE;
SQL
}

scrub() {
  fill_scratch "$1"
  before_scrub
  run_scrub -v VERBOSITY=terse && in_scratch has_database the_scrub_has_committed ||
    refuse "The scrubbing SQL failed, or did not commit. $database is unchanged."
  changes=$(after_scrub)
  [ -n "$changes" ] || refuse "The scrubbing SQL has changed no row, so $database is unchanged. To copy the data as it is, use --no-scrub."
  printf '%s\n' "The copy is scrubbed. All other tables have their original rows:" "$changes"
  case $changes in *'; not fired: '*) echo "If those triggers or rules derive values from scrubbed ones, the SQL has to set these too." ;; esac
  # The next dump takes the functions' search path from here.
  path=$(application_path "$database")
  in_scratch within postgres -c "ALTER DATABASE $incoming SET search_path = $path"
}
