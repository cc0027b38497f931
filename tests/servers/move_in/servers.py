"""Runs the files of a member, from the folder MEMBER_FILES, between two servers that listen only on sockets.

SOURCE_BIN and TARGET_BIN name folders with other versions of PostgreSQL.
"""

import atexit
import contextlib
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

import psycopg2

ROOT = pathlib.Path(tempfile.mkdtemp())
MEMBER = ROOT / "member"
INSTALLED = subprocess.check_output(["pg_config", "--bindir"], text=True).strip()
PROGRAMS = os.environ.get("TARGET_BIN", INSTALLED)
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
    return subprocess.Popen(command, user=user, cwd=ROOT, env=ENV | env, errors="backslashreplace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def run(*command, **env):
    process = spawn(*command, **env)
    said = process.communicate()[0]
    assert process.returncode == 0, said
    return said


def until(holds):
    for _ in range(3000):
        if holds():
            return
        time.sleep(0.1)
    raise TimeoutError


class Server:
    def __init__(self, name, database, application):
        self.data, self.database, self.application = ROOT / name, database, application
        self.programs = pathlib.Path(os.environ.get(f"{name.upper()}_BIN", PROGRAMS))
        self.version = int(re.search(r"\d+", subprocess.check_output([self.programs / "pg_ctl", "-V"], text=True))[0])

    def create(self):
        empty = ROOT / f"empty-{self.version}"
        if not empty.exists():
            run(self.programs / "initdb", "--no-sync", "--auth=trust", "--username=postgres", empty)
            (empty / "pg_hba.conf").write_text("local all mover md5\nlocal all all trust\n")
        run("cp", "-a", empty, self.data)

    def configure(self, settings):
        for name, value in settings.items():
            self.sql(f"ALTER SYSTEM SET {name} = {value}", database="postgres")
        self.stop("fast")
        self.start()

    def start(self, options=""):
        settings = f"-h '' -k {self.data} -c fsync=off -c wal_level=logical -c wal_retrieve_retry_interval=100 {options}"
        run(self.programs / "pg_ctl", "start", "-t", "300", "-D", self.data, "-l", f"{self.data}.log", "-o", settings)

    def stop(self, mode="immediate"):
        spawn(self.programs / "pg_ctl", "stop", "-t", "300", "-D", self.data, "-m", mode).communicate()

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
        """Each table's rows and each sequence, as pg_dump prints them. This shares nothing with the move's checksums."""
        found, table = {}, None
        for line in self.dump("--data-only", "--exclude-schema=lurus_move"):
            if table and line != "\\.":
                found[table].append(line)
            elif line.startswith(("COPY ", "SELECT pg_catalog.setval")):
                found[line], table = [], line.startswith("COPY ") and line
            else:
                table = None
        return {name: sorted(rows) for name, rows in found.items()}

    def dump(self, *options):
        formats = "-c timezone=Asia/Tokyo -c bytea_output=escape -c quote_all_identifiers=off -c lc_monetary=C -c array_nulls=on -c statement_timeout=0"
        run("pg_dump", "-h", self.data, "-f", "dump", *options, self.database, PGOPTIONS=formats)
        return [line for line in (ROOT / "dump").read_text("latin-1").split("\n") if not re.match(r"\\(un)?restrict", line)]

    def schema(self):
        """With the database's own grants and settings."""
        return self.dump("--schema-only", "--create")


source, target = Server("source", "legacy", "legacy"), Server("target", "shop", "app")


def install():
    atexit.register(shutil.rmtree, ROOT)
    MEMBER.mkdir()
    for file in pathlib.Path(os.environ["MEMBER_FILES"]).iterdir():
        text = file.read_text().replace("/tmp/", f"{ROOT}/").replace("old.test", str(source.data))
        # There is no Patroni to ask.
        (MEMBER / file.name).write_text(re.sub(r"(?m)^rest=.*", "rest=", text))
    if USER:
        shutil.chown(ROOT, USER)
    run("install", "-m", "600", "/dev/null", "move-shop.pgpass")


install()


class Moves(unittest.TestCase):
    member = MEMBER

    def setUp(self):
        for server in source, target:
            server.create()
            self.addCleanup(shutil.rmtree, server.data)
            self.addCleanup(server.stop)
            server.start()
        (ROOT / "move-shop.stalled").unlink(missing_ok=True)
        legacy = pathlib.Path(__file__).with_name("legacy.sql").read_text(encoding="utf-8")
        if source.version >= 15:
            source.sql("CREATE DATABASE legacy TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de-DE'", database="postgres")
        else:
            legacy = re.sub("GRANT SET .*", "ALTER ROLE mover SUPERUSER;", legacy)
            for server in source, target:
                server.sql(f"CREATE DATABASE {server.database}", database="postgres")
        source.sql(legacy)
        run("sh", MEMBER / "post_bootstrap.sh")

    def new_databases(self, of_source, of_target):
        for server, options in (source, of_source), (target, of_target):
            server.sql(f"DROP DATABASE {server.database} WITH (FORCE)", database="postgres")
            server.sql(f"CREATE DATABASE {server.database} OWNER {server.application} TEMPLATE template0 {options}", database="postgres")
        run("sh", MEMBER / "post_bootstrap.sh")

    def begin(self, step, **env):
        return spawn(sys.executable, self.member / "move.py", *shlex.split(step), "shop", **env)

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

    def follow(self, flags="", *texts):
        self.move(f"start {flags}", *texts)
        until(lambda: not target.sql("SELECT 1 FROM pg_subscription_rel WHERE srsubstate NOT IN ('r', 's')"))
        self.status_says("is ready to switch")

    def status_says(self, text):
        end = time.monotonic() + 180
        while text not in (said := self.begin("status").communicate()[0]):
            self.assertLess(time.monotonic(), end, said)
            time.sleep(0.5)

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

    def equal(self):
        self.assertEqual(source.rows(), target.rows())

    def stalled(self):
        """What the member reports for the alert, once enough time has passed."""
        for file in ROOT.glob("*.stalled"):
            os.utime(file, (0, 0))
        return "the move of shop has stalled" in run("sh", MEMBER / "own.sh", "pg-1")
