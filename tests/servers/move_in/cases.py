"""Runs the files of a member, from the folder MEMBER_FILES, between two servers that listen only on sockets."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

import psycopg2

ROOT = pathlib.Path(tempfile.mkdtemp())
MEMBER = ROOT / "member"
PROGRAMS = subprocess.check_output(["pg_config", "--bindir"], text=True).strip()
# PostgreSQL refuses to run as root.
USER = "nobody" if os.getuid() == 0 else None
ENV = {
    "PATH": f"{PROGRAMS}:{os.environ['PATH']}",
    "LANG": "C.UTF-8",
    "TMPDIR": str(ROOT),
    "PGHOST": str(ROOT / "target"),
    "PGUSER": "postgres",
    "SOURCE_SHOP_PASSWORD": "it's a:$ecret\\ ü",
}
ORDER = "INSERT INTO orders (customer) VALUES (1) RETURNING id"
LEFT = """SELECT slot_name FROM pg_replication_slots UNION SELECT subname FROM pg_subscription UNION SELECT pubname FROM pg_publication
    UNION SELECT nspname FROM pg_namespace WHERE nspname ~ 'lurus' UNION SELECT tgname FROM pg_trigger WHERE tgname ~ 'lurus'"""


def spawn(*command, **env):
    user = None if command[0] in (sys.executable, "sh") else USER
    return subprocess.Popen(command, user=user, cwd=ROOT, env=ENV | env, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def run(*command):
    process = spawn(*command)
    said = process.communicate()[0]
    assert process.returncode == 0, said
    return said


def until(holds):
    for _ in range(1200):
        if holds():
            return
        time.sleep(0.1)
    raise TimeoutError


class Server:
    def __init__(self, name, database, application):
        self.data, self.database, self.application = ROOT / name, database, application

    def start(self, options=""):
        settings = f"-h '' -k {self.data} -c fsync=off -c wal_level=logical -c wal_retrieve_retry_interval=100 {options}"
        run("pg_ctl", "start", "-D", self.data, "-l", f"{self.data}.log", "-o", settings)

    def stop(self):
        spawn("pg_ctl", "stop", "-D", self.data, "-m", "immediate").communicate()

    @contextlib.contextmanager
    def session(self, user="postgres", database=None):
        with contextlib.closing(psycopg2.connect(host=str(self.data), dbname=database or self.database, user=user)) as connection:
            connection.autocommit = True
            yield connection.cursor()

    def sql(self, statement, user="postgres", database=None):
        with self.session(user, database) as cursor:
            cursor.execute(statement)
            return [row[0] for row in cursor] if cursor.description else None

    def app(self, statement):
        return self.sql(statement, self.application)

    def rows(self):
        return [sorted(self.sql(f"SELECT it::text FROM {table} AS it")) for table in ("customers", "orders", "visits")]


source, target = Server("source", "legacy", "legacy"), Server("target", "shop", "app")


def setUpModule():
    unittest.addModuleCleanup(shutil.rmtree, ROOT)
    MEMBER.mkdir()
    for file in pathlib.Path(os.environ["MEMBER_FILES"]).iterdir():
        text = file.read_text().replace("/tmp/", f"{ROOT}/").replace("old.test", str(source.data))
        # There is no Patroni to ask.
        (MEMBER / file.name).write_text(re.sub(r"(?m)^rest=.*", "rest=", text))
    if USER:
        shutil.chown(ROOT, USER)
    run("install", "-m", "600", "/dev/null", "move-shop.pgpass")
    run("initdb", "--no-sync", "--auth=trust", "--username=postgres", "empty")
    (ROOT / "empty/pg_hba.conf").write_text("local all mover scram-sha-256\nlocal all all trust\n")


class Moves(unittest.TestCase):
    def setUp(self):
        for server in source, target:
            run("cp", "-a", "empty", server.data)
            self.addCleanup(shutil.rmtree, server.data)
            self.addCleanup(server.stop)
            server.start()
        source.sql("CREATE DATABASE legacy TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de-DE'", database="postgres")
        source.sql(pathlib.Path(__file__).with_name("legacy.sql").read_text(encoding="utf-8"))
        run("sh", MEMBER / "post_bootstrap.sh")

    def begin(self, step, **env):
        return spawn(sys.executable, MEMBER / "move.py", *step.split(), "shop", **env)

    def move(self, step, *texts, code=0, **env):
        process = self.begin(step, **env)
        said = process.communicate()[0]
        self.assertEqual(process.returncode, code, said)
        for text in "Traceback", "$ecret":
            self.assertNotIn(text, said)
        for text in texts:
            self.assertIn(text, said)
        return said

    def refused(self, step, *texts, **env):
        return self.move(step, *texts, code=1, **env)

    def follow(self):
        self.move("start")
        until(lambda: "is ready to switch" in self.begin("status").communicate()[0])

    def kill_when_blocked(self, step, server, query):
        process = self.begin(step)
        waiting = f"SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ~ '{query}'"
        until(lambda: process.poll() is not None or server.sql(waiting, database="postgres"))
        process.kill()
        said = process.communicate()[0]
        self.assertEqual(process.returncode, -9, said)
        server.sql(f"SELECT pg_terminate_backend(pid, 60000) FROM ({waiting}) AS it", database="postgres")

    def only_writable(self, server):
        server.app(ORDER)
        with self.assertRaisesRegex(psycopg2.Error, "is moving in" if server is source else "CONNECT privilege"):
            (target if server is source else source).app(ORDER)

    def nothing_is_left(self):
        self.assertEqual(source.sql(LEFT) + target.sql(LEFT), [])

    def empty_target(self):
        target.sql("DROP DATABASE shop WITH (FORCE)", database="postgres")
        run("sh", MEMBER / "post_bootstrap.sh")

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
        findings = """wal_level = logical|max_replication_slots = 3|mover may not replicate|public.keyless has no key|such as json
            |public.sessions is unlogged|has large objects|lacks the extension ltree|.locale("de-DE")|.encoding("UTF8")|too little disk
            |not empty, it has table public.precious|GRANT analyst TO mover|GRANT pg_signal_backend|GRANT SET ON PARAMETER|BYPASSRLS
            |the schema pooler|names the role analyst|--ignore postgres|sets work_mem|keys of the type public.ltree|also fires for replicated rows"""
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
        self.assertEqual(source.rows(), target.rows())
        self.move("status", "0 changes")
        target.app("INSERT INTO visits VALUES ('新'); CREATE TABLE extra ()")
        self.refused("back", "only the cluster has table public.extra")
        target.app("DROP TABLE extra")
        source.sql("BEGIN READ WRITE; UPDATE customers SET tier = 'paid'; COMMIT")
        self.refused("back", "checksums of public.customers differ")
        self.only_writable(target)
        target.sql("INSERT INTO lurus_move.changes VALUES ('public.customers')")
        with target.session("app") as old:
            old.execute(f"{ORDER}; COMMIT; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            self.move("back")
            self.assertRaisesRegex(psycopg2.Error, "is moving in", old.execute, ORDER)
        self.assertEqual(source.rows(), target.rows())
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
        self.assertEqual(source.rows(), target.rows())
        self.only_writable(target)
        self.assertEqual(target.app("SELECT id || encode(lo_get(4711), 'escape') || count FROM sessions, totals"), ["7large5"])
        self.assertEqual(target.sql("SELECT DISTINCT tableowner FROM pg_tables WHERE schemaname = 'public'"), ["app"])
        self.assertEqual(target.sql("SELECT name FROM customers WHERE id < 4 ORDER BY 1", "reporting"), ["Äpfel", "apple", "Banana"])
        self.refused("back", "no way back")
        said = self.move("finish")
        self.nothing_is_left()
        self.only_writable(target)
        self.assertEqual(run("sh", MEMBER / "differences.sh"), "")
        source.sql(re.search("ALTER DATABASE.*", said)[0], "legacy", "postgres")
        source.app(ORDER)

    def test_a_failed_or_killed_dump_leaves_the_source_writable(self):
        source.app("ALTER TABLE visits ADD CONSTRAINT here CHECK (current_database() = 'legacy')")
        self.refused("dump", "the restore failed", "violates check constraint")
        self.nothing_is_left()
        source.app("ALTER TABLE visits DROP CONSTRAINT here")
        with source.session("legacy") as blocker:
            blocker.execute("BEGIN; CREATE SCHEMA lurus_move")
            self.kill_when_blocked("dump", source, "CREATE SCHEMA")
        self.only_writable(source)
        self.refused("dump", "was interrupted: run `abort`")
        self.move("abort")
        self.empty_target()
        self.move("dump")
        self.only_writable(target)
        self.move("back")
        self.assertEqual(source.rows(), target.rows())

    def test_a_source_that_goes_away_is_named_and_followed_again(self):
        self.refused("check", "password authentication failed", SOURCE_SHOP_PASSWORD="wrong")
        self.follow()
        source.stop()
        for step in "status", "switch", "abort":
            self.refused(step, "cannot connect to the source", "Check that it runs")
        source.start()
        self.only_writable(source)
        self.follow()
        self.assertEqual(source.rows(), target.rows())
        source.stop()
        said = self.move("abort --without-source")
        source.start()
        self.refused("check", "part of another move")
        for statement in re.findall(r"(?m)^  (.*)", said):
            source.sql(statement)
        self.nothing_is_left()

    def test_a_schema_change_is_named_and_can_be_made_up_for(self):
        self.follow()
        change = "ALTER TABLE customers ADD vip bool; CREATE TABLE coupons (id int PRIMARY KEY)"
        source.app(f"{change}; INSERT INTO coupons VALUES (1)")
        self.only_writable(source)
        for step in "status", "switch", "start":
            self.refused(step, "only the source has column public.customers.vip", "only the source has table public.coupons")
        target.app(change)
        self.follow()
        self.assertEqual(target.app("TABLE coupons"), [1])
        source.app("ALTER TABLE customers ALTER vip SET DEFAULT true")
        self.refused("switch", "the schema has changed")
        self.move("abort")
        self.nothing_is_left()

    def test_a_long_transaction_a_lost_row_and_a_lost_slot_stop_the_switch(self):
        self.follow()
        with source.session("legacy") as slow:
            slow.execute(f"BEGIN; {ORDER}")
            self.refused("switch", "long transactions on the source")
            slow.execute("COMMIT")
        target.sql("SET session_replication_role = replica; DELETE FROM orders WHERE id = 500")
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
        # In the pause, before the fence.
        with source.session("legacy") as blocker:
            blocker.execute("BEGIN; GRANT TEMPORARY ON DATABASE legacy TO analyst")
            self.kill_when_blocked("switch", source, "REVOKE CONNECT")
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
        self.assertEqual(source.rows(), target.rows())
        self.only_writable(target)
        with source.session(database="postgres") as blocker:
            blocker.execute("BEGIN; GRANT TEMPORARY ON DATABASE legacy TO analyst")
            self.kill_when_blocked("back", source, "GRANT CONNECT")
        self.move("sync")
        self.assertEqual(source.rows(), target.rows())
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


unittest.main()
