"""Sources as they are: each moves in and behaves as before, or `check` refuses it and names the way that works."""

import psycopg2
from servers import Moves, source, target, until


class Sources(Moves):
    def test_the_database_computes_as_before(self):
        source.configure({"timezone": "'America/Lima'", "datestyle": "'German'", "intervalstyle": "iso_8601"})
        source.sql("ALTER DATABASE legacy SET shop.currency = 'it''s PEN'; ALTER ROLE legacy SET bytea_output = escape")
        source.app("""CREATE SCHEMA legacy; CREATE TABLE legacy.logins (at timestamptz PRIMARY KEY); INSERT INTO logins VALUES ('2024-05-01 22:00');
            CREATE MATERIALIZED VIEW days AS SELECT at::date::text AS day FROM logins; REVOKE EXECUTE ON FUNCTION count_order FROM PUBLIC""")
        probe = """SET DateStyle TO DEFAULT; SELECT concat_ws('|', day, at, '01/02/2024'::date, interval '1 day', 'a'::bytea,
            current_setting('shop.currency'), has_function_privilege('public', 'count_order()', 'EXECUTE')) FROM days, logins"""
        source.app("SET DateStyle TO DEFAULT; REFRESH MATERIALIZED VIEW days")
        before = source.app(probe)
        self.follow("", "TimeZone = 'America/Lima'", "search_path = 'legacy, public'")
        for step, side in ("switch", target), ("back", source):
            self.move(step)
            self.assertEqual(side.app(probe), before)

    def test_one_script_lets_ordinary_tables_in_and_only_changed_rows_go_back(self):
        source.app("""CREATE TABLE follows (fan int NOT NULL, star int NOT NULL, since json, UNIQUE (fan, star));
            INSERT INTO follows SELECT generate_series(1, 50), 1; CREATE TABLE "click's" AS SELECT generate_series(1, 50) / 2 AS button;
            CREATE TABLE hits (page text); CREATE TABLE journal (id int PRIMARY KEY); REVOKE UPDATE, DELETE ON journal FROM legacy;
            CREATE TABLE diaries (id int PRIMARY KEY); INSERT INTO diaries VALUES (1), (2); CREATE POLICY first ON diaries USING (id = 1);
            ALTER TABLE diaries ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY""")
        said = self.refused("check", '''public."click's", public.hits''', "GRANT DELETE ON public.journal TO mover;")
        self.assertNotIn("ALTER TABLE public.follows", said)
        source.sql(self.move("check --sql"))
        self.follow()
        source.app("UPDATE follows SET star = 2 WHERE fan = 1")
        self.assertEqual(target.app("TABLE diaries"), [1])
        self.move("switch")
        self.assertRaisesRegex(psycopg2.Error, "permission denied", target.app, "DELETE FROM journal")
        versions = '''SELECT concat(tableoid, ctid, xmin) FROM follows UNION ALL SELECT concat(tableoid, ctid, xmin) FROM "click's"'''
        before = set(source.sql(versions))
        target.app("""UPDATE follows SET star = 3 WHERE fan = 9; INSERT INTO journal VALUES (1);
            UPDATE "click's" SET button = 99 WHERE ctid = (SELECT ctid FROM "click's" WHERE button = 7 LIMIT 1)""")
        source.sql("REVOKE INSERT ON journal FROM legacy")
        for step in "sync", "status":
            self.refused(step, "permission denied for table journal")
        source.sql("GRANT INSERT ON journal TO legacy")
        self.move("back")
        self.equal()
        self.assertEqual(len(set(source.sql(versions)) - before), 2)

    def test_what_would_behave_differently_or_stop_is_refused(self):
        self.new_databases("LC_COLLATE 'C' LC_CTYPE 'C.UTF-8'", "LOCALE 'C'")
        source.app("""CREATE TABLE mail (id int PRIMARY KEY); ALTER TABLE mail ENABLE ROW LEVEL SECURITY; GRANT SELECT ON mail TO analyst;
            CREATE VIEW inbox AS TABLE mail; CREATE TABLE blobs (body text, hash text GENERATED ALWAYS AS (md5(body)) STORED PRIMARY KEY);
            CREATE TABLE squares (side int, area int GENERATED ALWAYS AS (side * side) STORED); ALTER TABLE squares REPLICA IDENTITY FULL""")
        source.app(";".join(f"CREATE TABLE tenant_{number} (name text PRIMARY KEY)" for number in range(30)))
        source.sql("ALTER VIEW inbox OWNER TO analyst; GRANT analyst TO mover")
        target.configure({"max_connections": 10, "max_locks_per_transaction": 10})
        texts = "LC_CTYPE", '.locale("C.UTF-8")', "public.inbox", 'SqlUser::new("analyst")', "public.blobs", "max_locks_per_transaction"
        said = self.refused("check", *texts).partition("in the way")[2]
        self.assertEqual("public.squares" in said, source.version >= 18)
        self.assertIn("public.inbox", said)
        self.assertNotIn("row security", self.refused("check --other-owner").partition("in the way")[2])

    def test_the_rehearsal_finds_what_no_catalog_shows(self):
        source.app("""CREATE TABLE ages AS SELECT generate_series(1000, -1, -1) AS years;
            ALTER TABLE ages ADD PRIMARY KEY (years), ADD CONSTRAINT born CHECK (years >= 0) NOT VALID;
            REVOKE TEMPORARY ON DATABASE legacy FROM PUBLIC, legacy""")
        before = source.schema(), source.rows()
        self.refused("start", 'violates check constraint "born"', "`dump` works too", "the way back would fail: permission denied")
        self.assertEqual((source.schema(), source.rows()), before)
        self.nothing_is_left()
        self.move("dump --one-way")
        self.equal()

    def test_a_providers_objects_and_unlogged_rows_stay_behind(self):
        source.sql("""CREATE SCHEMA "Host's *" CREATE TABLE accounts (id int PRIMARY KEY); CREATE EXTENSION hstore; CREATE EXTENSION ltree SCHEMA "Host's *";
            CREATE TYPE "Host's *".plan AS ENUM ('free'); CREATE FUNCTION "Host's *".audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
            CREATE EVENT TRIGGER audit ON ddl_command_start EXECUTE FUNCTION "Host's *".audit(); CREATE FOREIGN DATA WRAPPER remote;
            ALTER TABLE customers ADD account int REFERENCES "Host's *".accounts""")
        source.app("CREATE UNLOGGED TABLE leases AS SELECT 1 AS id")
        self.refused("check --without-schema host --without-rows customers", "check the spelling", "write SCHEMA.TABLE", "postgres owns tables")
        self.refused("check --without-rows public.customers", "refer to one that would arrive empty")
        flags = """--without-schema "Host's *" --without-extension hstore --without-rows public.leases"""
        self.refused(f"check {flags}", "cannot create the schema")
        source.sql("ALTER TABLE customers DROP account")
        self.move(f"dump --trial {flags}")
        self.assertEqual(target.app("TABLE leases"), [])
        self.empty_target()
        self.follow(flags, "event triggers are left out")
        self.refused("start --without-schema public", "cannot change during a move")
        self.move("switch")
        self.assertEqual(target.app("TABLE leases"), [])
        self.move("back")
        self.assertEqual(source.app("TABLE leases"), [1])

    def test_bytes_without_an_encoding_stay_as_they_are(self):
        self.new_databases(*["ENCODING SQL_ASCII LOCALE 'C'"] * 2)
        source.app(r"CREATE TABLE towns (name text PRIMARY KEY DEFAULT E'\xff'); INSERT INTO towns VALUES (E'K\xf6ln')")
        self.follow()
        self.move("switch")
        target.app(r"UPDATE towns SET name = name || E'\x81'; INSERT INTO towns DEFAULT VALUES")
        self.move("back")
        self.equal()

    def test_a_copy_outlasts_timeouts_and_status_shows_why_it_fails(self):
        source.app("""CREATE FUNCTION fits(int) RETURNS bool LANGUAGE sql
              AS $$ SELECT pg_sleep(4) WHERE $1 = 300 AND current_database() = 'shop'; SELECT true $$;
            CREATE TABLE scans (id int PRIMARY KEY CHECK (fits(id)), image text); INSERT INTO scans SELECT generate_series(1, 3000), repeat('x', 1000);
            CREATE TABLE seats (id int PRIMARY KEY CONSTRAINT local CHECK (id < 900 OR current_database() = 'legacy'));
            INSERT INTO seats SELECT generate_series(1, 900)""")
        source.sql("ALTER ROLE mover SET statement_timeout = '3s'")
        self.move("start")
        until(lambda: target.sql("SELECT 1 FROM scans LIMIT 1"))
        until(lambda: target.sql("SELECT 1 FROM pg_stat_subscription_stats WHERE sync_error_count > 2"))
        self.refused("status", 'copying fails: new row for relation "seats" violates check constraint "local"')
        self.refused("sync", "copying has failed")
        self.assertTrue(self.stalled())
        source.app("DELETE FROM seats WHERE id = 900")
        self.status_says("is ready to switch")
        source.app("INSERT INTO seats VALUES (901)")
        self.refused("status", 'violates check constraint "local"')
