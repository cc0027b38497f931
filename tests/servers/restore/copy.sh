#!/usr/bin/env bash
# Both ends of a copy. The source is a server of its own, with other roles.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
copy() { sh "$PWD/copy.sh" "$@"; }
source=/tmp/source
initdb --no-sync --auth=trust $source >/dev/null
pg_ctl -D $source -s -t 600 -l /tmp/source.log -o '-p 5433 -F' start
PGPORT=5433 createdb shop
PGPORT=5433 sql "CREATE ROLE production; CREATE ROLE app; CREATE EXTENSION postgres_fdw; CREATE EXTENSION citext;
    CREATE SCHEMA \"It's\";
    CREATE TYPE mood AS ENUM ('good'); CREATE TYPE pair AS (one int); CREATE DOMAIN positive AS int; CREATE SEQUENCE free;
    CREATE TABLE users (id serial PRIMARY KEY, email citext);
    ALTER TABLE users OWNER TO production;
    CREATE POLICY own ON users TO app USING (true);
    INSERT INTO users (email) SELECT 'CONFIDENTIAL' || id FROM generate_series(1, 1000) AS id;
    CREATE MATERIALIZED VIEW emails AS SELECT email FROM users;
    CREATE TABLE \"It's\".events (id int GENERATED ALWAYS AS IDENTITY) PARTITION BY RANGE (id);
    CREATE TABLE rest PARTITION OF \"It's\".events DEFAULT;
    CREATE TABLE notes AS SELECT 'CREATE USER MAPPING is only text here' AS note;
    CREATE FUNCTION who() RETURNS name SECURITY DEFINER LANGUAGE sql AS 'SELECT current_user';
    SELECT lo_from_bytea(7, 'a');
    CREATE SERVER billing FOREIGN DATA WRAPPER postgres_fdw;
    CREATE USER MAPPING FOR production SERVER billing OPTIONS (user 'it', password 'THE_KEY');
    CREATE SUBSCRIPTION feed CONNECTION 'password=THE_KEY' PUBLICATION none WITH (connect = false)"
sql 'CREATE TABLE old AS SELECT 1' "ALTER DATABASE shop SET search_path = public, \"It's\"" 'REVOKE TEMPORARY ON DATABASE shop FROM PUBLIC'
PGPORT=5433 copy send '' >dump
says 1 0 grep -c THE_KEY dump
scrub="UPDATE users SET email = id || '@example.com' -- without a semicolon"

echo "--- refusals change nothing"
says 1 'There is no database shpo' copy size shpo
says 0 'set size=' copy size ''
says 1 'free some space' copy check shop 900000000000000
says 0 'replaces shop' copy check '' 1000 "$scrub"
says 1 'cut off' copy receive shop </dev/null
says 1 'cut off' copy receive shop "$scrub" < <(sed /CONFIDENTIAL500/q dump)
says 1 'column "mail"' copy receive shop 'UPDATE users SET mail = NULL' <dump
says 1 'did not commit' copy receive shop "BEGIN; $scrub" <dump
gives 1 'TABLE old'

echo "--- no file of the destination ever has an original value"
says 0 'shop is the copy now' copy receive '' "$scrub" <dump
sql CHECKPOINT
# Without a stanza, all WAL is still here.
grep -rsl CONFIDENTIAL "$volume" /tmp/server.log >said || true
[[ ! -s said ]]
PGUSER=monitor gives 1000 "SELECT count(*) FROM emails WHERE email LIKE '%@example.com'"
PGUSER=app gives 1001 'INSERT INTO users DEFAULT VALUES RETURNING id' 'ALTER TABLE events ADD more int' 'DROP TYPE mood, pair, positive' 'DROP SEQUENCE free'
PGUSER=app gives 'app|\x61|f' "SELECT who(), lo_get(7), has_database_privilege('monitor', 'shop', 'TEMPORARY') FROM notes"

echo "--- again, without scrubbing: nobody gets in while it loads"
{
    cat dump
    until gives 1 "SELECT 1 FROM pg_database WHERE datname = '_restore_incoming'"; do sleep 0.1; done
    PGUSER=app PGDATABASE=_restore_incoming says 2 'too many connections' sql 'TABLE users' >&2
} | copy receive shop
PGUSER=app gives CONFIDENTIAL1 'SELECT email FROM users WHERE id = 1'
gives '{postgres,shop,shop_before_copy}' 'SELECT array_agg(datname ORDER BY datname) FROM pg_database WHERE NOT datistemplate'
