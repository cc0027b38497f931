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
    CREATE TABLE history (old text);
    CREATE FUNCTION remember() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO history VALUES (OLD.email); RETURN NEW; END';
    CREATE TRIGGER remember AFTER UPDATE ON users FOR EACH ROW EXECUTE FUNCTION remember();
    CREATE TABLE users_restored AS TABLE users; COMMENT ON TABLE users_restored IS 'Restored rows of public.users: 1000';
    CREATE TABLE users_before_2 AS TABLE users;
    CREATE TABLE prices_before AS SELECT 1 AS own;
    CREATE TABLE sessions (id int PRIMARY KEY, token text); INSERT INTO sessions VALUES (1, 'CONFIDENTIAL');
    CREATE TABLE visits (session int REFERENCES sessions);
    CREATE SERVER billing FOREIGN DATA WRAPPER postgres_fdw;
    CREATE USER MAPPING FOR production SERVER billing OPTIONS (user 'it', password 'THE_KEY');
    CREATE SUBSCRIPTION feed CONNECTION 'password=THE_KEY' PUBLICATION none WITH (connect = false)"
sql 'CREATE TABLE old AS SELECT 1' "ALTER DATABASE shop SET search_path = public, \"It's\"" 'REVOKE TEMPORARY ON DATABASE shop FROM PUBLIC'
PGPORT=5433 expect_output 1 'visits refers to the rows of public.sessions' copy inspect '' sessions
PGPORT=5433 expect_output 1 'There is no table sesions' copy inspect '' sesions
PGPORT=5433 expect_output 0 'are not copied: public.users_before_2, public.users_restored' copy inspect '' $'sessions\npublic.visits'
PGPORT=5433 copy send '' $'sessions\npublic.visits' >dump
PGPORT=5433 copy send-schema '' >schema
expect_output 1 0 grep -c CONFIDENTIAL schema
expect_output 1 0 grep -c THE_KEY dump
scrub="UPDATE users SET email = id || '@example.com' -- without a semicolon"

echo "--- refusals change nothing"
expect_output 1 'There is no database shpo' copy inspect shpo
expect_output 0 'set size=' copy inspect ''
expect_output 1 'free some space' copy check shop 900000000000000
expect_output 0 'replaces shop' copy check '' 1000 "$scrub"
expect_output 1 'cut off' copy receive shop </dev/null
expect_output 1 'cut off' copy receive shop "$scrub" < <(sed /CONFIDENTIAL500/q dump)
expect_output 1 'column "mail"' copy receive shop 'UPDATE users SET mail = NULL' <dump
expect_output 1 'did not commit' copy receive shop "BEGIN; $scrub" <dump
expect_output 1 'has changed no row' copy receive shop '-- UPDATE users SET email = NULL' <dump
expect_output 1 'No row was copied' copy rehearse shop "$scrub"$'\n; UPDATE users SET mail = NULL' <schema
copy rehearse shop "$scrub"$'\n; SELECT 1 / count(*) FROM users' <schema
expect_output 1 'copy it again' copy swap shop 1
gives 1 'TABLE old'

echo "--- no file of the destination ever has an original value"
expect_output 0 'public.users: 1000 of 1000 rows changed or deleted; not fired: remember' copy load '' "$scrub" <dump
loaded=$(found copy)
gives 1 'TABLE old'
for _ in 1 2; do expect_output 0 'shop is the copy now' copy swap '' "$loaded"; done
PGDATABASE=postgres gives f "SELECT datallowconn FROM pg_database WHERE datname = 'shop_before_copy'"
sh "$PWD/differences.sh" >printed
if grep -E 'before_copy|citext' printed; then exit 1; fi
PGUSER=app gives '1|0|1' "UPDATE users SET email = email WHERE id = 1" 'SELECT own, (SELECT count(*) FROM sessions), (SELECT count(*) FROM history) FROM prices_before'
sql CHECKPOINT
# Without a stanza, all WAL is still here.
grep -rsl CONFIDENTIAL "$volume" /tmp/server.log >printed || true
[[ ! -s printed ]]
PGUSER=monitor gives 1000 "SELECT count(*) FROM emails WHERE email LIKE '%@example.com'"
PGUSER=app gives 1001 'INSERT INTO users DEFAULT VALUES RETURNING id' 'ALTER TABLE events ADD more int' 'DROP TYPE mood, pair, positive' 'DROP SEQUENCE free'
PGUSER=app gives 'app|\x61|f' "SELECT who(), lo_get(7), has_database_privilege('monitor', 'shop', 'TEMPORARY') FROM notes"

echo "--- again, without scrubbing: nobody gets in while it loads"
{
    cat dump
    until gives 1 "SELECT 1 FROM pg_database WHERE datname = '_restore_incoming'"; do sleep 0.1; done
    PGUSER=app PGDATABASE=_restore_incoming expect_output 2 'too many connections' sql 'TABLE users' >&2
} | copy receive shop
PGUSER=app gives CONFIDENTIAL1 'SELECT email FROM users WHERE id = 1'
gives '{postgres,shop,shop_before_copy}' 'SELECT array_agg(datname ORDER BY datname) FROM pg_database WHERE NOT datistemplate'
