"""The steps in their order, what they refuse, and what interrupts them."""

import re
import shutil

import psycopg2
from servers import MEMBER, ORDER, ROOT, Moves, run, source, target, until


class Steps(Moves):
    def test_check_names_everything_at_once_and_changes_nothing(self):
        self.move("check", "shop can move in", "no synchronous replica")
        source.app("""CREATE SCHEMA pooler CREATE TABLE lanes ();
            CREATE TABLE keyless (a int); CREATE TABLE documents (a json); ALTER TABLE documents REPLICA IDENTITY FULL;
            CREATE UNLOGGED TABLE sessions (id int PRIMARY KEY); SELECT lo_create(0); CREATE EXTENSION ltree;
            CREATE TABLE tree (path ltree PRIMARY KEY); CREATE POLICY own ON visits TO analyst USING (true);
            ALTER TABLE visits ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; ALTER TABLE orders ENABLE ALWAYS TRIGGER counted""")
        source.sql("""ALTER ROLE mover NOREPLICATION; REVOKE pg_signal_backend FROM mover; ALTER TABLE keyless OWNER TO analyst;
            REVOKE SET ON PARAMETER session_replication_role FROM mover; ALTER DATABASE legacy SET work_mem = '5MB'""")
        source.stop()
        source.start("-c wal_level=replica -c max_replication_slots=1")
        with (source.data / source.sql("SELECT pg_relation_filepath('visits')")[0]).with_name("sparse").open("w") as sparse:
            sparse.truncate(shutil.disk_usage(ROOT).total)
        target.sql("DROP DATABASE shop", database="postgres")
        target.sql("CREATE DATABASE shop TEMPLATE template0 LOCALE 'C' ENCODING LATIN1", database="postgres")
        target.sql("CREATE TABLE precious ()")
        self.assertIn("database shop has the locale C, and should have de-DE", run("sh", MEMBER / "differences.sh"))
        findings = """wal_level = logical|max_replication_slots = 3|mover may not replicate|ALTER TABLE public.keyless REPLICA IDENTITY FULL;|such as json
            |--without-rows TABLE|has large objects|--without-extension NAME|.locale("de-DE")|.encoding("UTF8")|too little disk
            |not empty, it has table public.precious|GRANT analyst TO mover|GRANT pg_signal_backend|GRANT SET ON PARAMETER|BYPASSRLS
            |the schema pooler|names the role analyst|--ignore postgres|work_mem|IN ROLE legacy|also fires for replicated rows"""
        with source.session(), source.session("analyst"):
            for step in "check", "start":
                self.refused(step, *map(str.strip, findings.split("|")))
            said = self.refused("check --dump --one-way --other-collation --ignore postgres")
            self.assertNotRegex(said, "wal_level|no key|large objects|collation|way back|--ignore")
        self.nothing_is_left()

    def test_every_kind_of_change_goes_back(self):
        self.move("idle")
        self.refused("switch", "no move is under way")
        self.follow()
        self.refused("idle", "migrations are refused")
        self.refused("finish", "next is `switch`, or `abort`")
        self.assertNotIn("ecret", target.sql("SELECT subconninfo FROM pg_subscription")[0])
        self.assertEqual(target.sql("SELECT subsynccommit FROM pg_subscription"), ["on"])
        self.only_writable(source)
        with source.session("analyst") as idle:
            self.move("switch")
            self.assertRaises(psycopg2.OperationalError, idle.execute, "SELECT 1")
        self.assertEqual(source.sql("TABLE pg_replication_slots"), [])
        self.assertEqual(target.app(ORDER), [2002])
        self.only_writable(target)
        self.refused("abort", "next is `finish`, or `back`")
        target.app("""DELETE FROM customers WHERE id = 5; UPDATE orders SET day = '2030-01-01' WHERE id < 9; TRUNCATE visits;
            UPDATE customers SET name = 'Öl' WHERE id = 1; UPDATE customers SET name = 'Äpfel' WHERE id = 2""")
        self.move("sync")
        self.equal()
        self.move("status", "0 changes")
        target.app("INSERT INTO visits VALUES ('新'); CREATE TABLE extra ()")
        self.refused("back", "only the cluster has", "table public.extra")
        target.app("DROP TABLE extra")
        source.sql("SET lurus_move.writer = on; UPDATE customers SET tier = 'paid'")
        self.refused("back", "checksums of public.customers differ")
        self.only_writable(target)
        target.sql("INSERT INTO lurus_move.changes VALUES ('public.customers')")
        with target.session("app") as old:
            old.execute(f"{ORDER}; COMMIT; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            self.move("back")
            self.assertRaisesRegex(psycopg2.Error, "is moving in", old.execute, ORDER)
        self.equal()
        self.assertEqual(source.app(ORDER) + source.app("TABLE totals"), [2006, 4])
        self.only_writable(source)
        self.move("finish", "outdated")
        self.nothing_is_left()
        self.move("idle")

    def test_a_dump_needs_only_the_owner_and_gets_the_described_grants(self):
        source.sql("""ALTER ROLE mover NOREPLICATION; REVOKE pg_signal_backend FROM mover;
            REVOKE SET ON PARAMETER session_replication_role FROM mover""")
        source.app("CREATE UNLOGGED TABLE sessions AS SELECT 7 AS id; SELECT lo_from_bytea(4711, 'large')")
        self.move("dump --trial")
        self.assertEqual(target.app(ORDER), source.app(ORDER))
        self.nothing_is_left()
        self.refused("dump --one-way", "not empty")
        self.empty_target()
        self.move("dump --one-way")
        self.equal()
        self.only_writable(target)
        self.assertEqual(target.app("SELECT id || encode(lo_get(4711), 'escape') || count FROM sessions, totals"), ["7large5"])
        self.assertEqual(target.sql("SELECT DISTINCT tableowner FROM pg_tables WHERE schemaname = 'public'"), ["app"])
        self.assertEqual(target.sql("SELECT name FROM customers WHERE id < 4 ORDER BY 1", "reporting"), ["Äpfel", "apple", "Banana"])
        self.refused("back", "no way back")
        said = self.move("finish", "log whole rows")
        self.assertRaisesRegex(psycopg2.Error, "has moved", source.sql, f"BEGIN READ WRITE; {ORDER}")
        source.sql("DROP ROLE mover", database="postgres")
        self.only_writable(target)
        self.assertEqual(run("sh", MEMBER / "differences.sh"), "")
        source.sql(re.search("ALTER DATABASE.*", said)[0], "legacy", "postgres")
        source.app(re.search("DROP SCHEMA.*", said)[0])
        self.nothing_is_left()
        source.app(ORDER)

    def test_a_failed_or_killed_dump_leaves_the_source_writable(self):
        source.app("ALTER TABLE visits ADD CONSTRAINT here CHECK (current_database() = 'legacy')")
        self.refused("check --dump", "the copy would fail", "violates check constraint")
        source.app("ALTER TABLE visits DROP CONSTRAINT here")
        # The rehearsal does not get as far as this row.
        source.app("ALTER TABLE orders ADD CONSTRAINT here CHECK (id <> 2000 OR current_database() = 'legacy')")
        self.refused("dump", "the restore failed", "violates check constraint")
        self.nothing_is_left()
        source.app("ALTER TABLE orders DROP CONSTRAINT here")
        with target.session() as blocker:
            blocker.execute("BEGIN; LOCK pg_statistic IN SHARE MODE")
            self.kill_when_blocked("dump", target, "^ANALYZE")
        self.only_writable(source)
        self.refused("dump", "was interrupted: run `abort`")
        self.move("abort")
        self.empty_target()
        self.move("dump")
        self.only_writable(target)
        self.move("back")
        self.equal()

    def test_a_source_that_goes_away_is_named_and_followed_again(self):
        self.refused("check", "password authentication failed", SOURCE_SHOP_PASSWORD="wrong")
        self.follow()
        source.stop()
        for step in "status", "switch", "abort":
            self.refused(step, "cannot connect to the source", "Check that it runs")
        self.refused("sync")
        self.assertTrue(self.stalled())
        source.start()
        self.only_writable(source)
        self.follow()
        self.move("sync")
        self.assertFalse(self.stalled())
        self.assertEqual(target.app("SELECT count(*) FROM orders"), [2001])
        source.stop()
        said = self.move("abort --without-source")
        source.start()
        self.refused("check", "part of another move")
        for statement in re.findall(r"(?m)^  (\w.*)", said):
            source.sql(statement)
        self.nothing_is_left()

    def test_a_schema_change_is_named_and_can_be_made_up_for(self):
        self.follow()
        change = "ALTER TABLE customers ADD vip bool; CREATE TABLE coupons (id int PRIMARY KEY)"
        source.app(f"{change}; INSERT INTO coupons VALUES (1)")
        self.only_writable(source)
        for step in "status", "switch", "start":
            self.refused(step, "only the source has", "column public.customers.vip", "table public.coupons")
        target.app(change)
        self.refused("switch", "not replicated yet", "public.coupons")
        self.follow()
        self.assertEqual(target.app("TABLE coupons"), [1])
        source.app("ALTER TABLE customers ALTER vip SET DEFAULT true")
        source.app("CREATE OR REPLACE FUNCTION count_order() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'")
        for step in "status", "start", "switch":
            self.refused(step, "different definitions", "column public.customers.vip", "function public.count_order()")
        self.move("abort")
        self.nothing_is_left()

    def test_a_long_transaction_a_lost_row_and_a_lost_slot_stop_the_switch(self):
        self.follow()
        with source.session("legacy") as slow:
            slow.execute(f"BEGIN; {ORDER}")
            self.refused("switch", "long transactions on the source", f"process {slow.connection.get_backend_pid()} of legacy")
            slow.execute("COMMIT")
        target.sql("SET lurus_move.writer = on; DELETE FROM orders WHERE id = 500")
        self.refused("switch", "checksums of public.orders_new differ")
        self.only_writable(source)
        target.stop()
        until(lambda: source.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active"))
        target.start()
        self.refused("switch", "lost the replication slot")
        self.move("abort")
        self.nothing_is_left()

    def test_each_step_can_be_killed_and_repeated(self):
        with source.session("legacy") as blocker:
            blocker.execute(f"BEGIN; {ORDER}")
            self.kill_when_blocked("start", source, "create_logical")
        self.refused("status", "`start` is running, or was interrupted")
        self.follow()
        with source.session() as blocker:
            # In the pause, before the fence.
            blocker.execute("BEGIN; LOCK pg_description IN SHARE MODE")
            self.kill_when_blocked("switch", source, "^REVOKE CONNECT")
        self.only_writable(source)
        # Behind the fence: first an error, then a kill.
        with target.session() as blocker:
            blocker.execute("BEGIN; ALTER SEQUENCE customers_id_seq CACHE 2")
            process = self.begin("switch")
            until(lambda: target.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ '^SELECT setval'"))
            self.assertIn("lost the connection to the cluster", process.communicate()[0])
            self.only_writable(source)
            self.kill_when_blocked("switch", target, "setval")
        self.refused("status", "the source is fenced")
        self.move("sync")
        self.only_writable(source)
        self.move("switch")
        self.equal()
        self.only_writable(target)
        with source.session(database="postgres") as blocker:
            blocker.execute("BEGIN; GRANT TEMPORARY ON DATABASE legacy TO analyst")
            self.kill_when_blocked("back", source, "GRANT CONNECT")
        self.move("sync")
        self.equal()
        self.only_writable(source)
        with target.session() as blocker:
            blocker.execute("BEGIN; TABLE visits")
            self.kill_when_blocked("finish", target, "DROP TRIGGER")
        self.refused("status", "was interrupted")
        self.move("finish")
        self.nothing_is_left()

    def test_a_source_that_somebody_has_opened_is_not_overwritten(self):
        self.move("dump")
        source.sql("GRANT CONNECT ON DATABASE legacy TO legacy", database="postgres")
        target.app("TRUNCATE visits")
        self.refused("sync", "no longer fenced")
        self.assertEqual(source.app("SELECT count(*) FROM visits"), [3])
        self.move("finish")
        self.assertEqual(source.app("SHOW default_transaction_read_only"), ["off"])
        self.assertEqual(target.app("SELECT now() - to_timestamp(current_setting('move_in.switched_at')::float) BETWEEN '0' AND '1h'"), [True])
