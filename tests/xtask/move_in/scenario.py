"""scenario.py XTASK SOURCE_IMAGE CLIENT_IMAGE: does what the runbook's "Move in" says, in the current folder."""

import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

XTASK, SOURCE_IMAGE, CLIENT_IMAGE = sys.argv[1:]
CLUSTER, PROJECT = "e2e-move", "lurus-e2e-move"
SOURCE, CLIENT, LOAD = f"{PROJECT}-source", f"{PROJECT}-client", f"{PROJECT}-load"
SECRETS = pathlib.Path(f"generated/{CLUSTER}/local/secrets/.env")
BEGAN = time.monotonic()
CHECKSUMS = ";".join(
    f"""SELECT count(*), md5(string_agg(it::text, '' ORDER BY it::text COLLATE "C")) FROM {table} AS it"""
    for table in ("customers", "orders", "visits", "slow")
)
# The copy of this table stops halfway, for as long as a session of the target holds the advisory lock.
SLOW = """SET ROLE legacy;
    CREATE FUNCTION passes(int) RETURNS bool LANGUAGE sql AS 'SELECT pg_advisory_xact_lock_shared(1) WHERE $1 = 5000; SELECT true';
    CREATE TABLE slow (id int PRIMARY KEY CHECK (passes(id))); INSERT INTO slow SELECT generate_series(1, 10000);
    ALTER TABLE visits ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY home ON visits USING (page = '/')"""
# Each transaction of the load adds the same amount to all four.
BALANCES = """SELECT sum(abalance) FROM pgbench_accounts UNION SELECT sum(tbalance) FROM pgbench_tellers
    UNION SELECT sum(bbalance) FROM pgbench_branches UNION SELECT sum(delta) FROM pgbench_history"""
LEFT = """SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical' UNION SELECT subname FROM pg_subscription
    UNION SELECT pubname FROM pg_publication UNION SELECT nspname FROM pg_namespace WHERE nspname ~ 'lurus'"""


def say(text):
    print(f"[{time.monotonic() - BEGAN:4.0f} s] {text}")


def run(*command, check=True, stdin=""):
    """What a command prints; with its errors if it fails."""
    done = subprocess.run(command, input=stdin, capture_output=True, encoding="utf-8")
    assert not (check and done.returncode), f"{command}\n{done.stdout}{done.stderr}"
    return (done.stdout + (done.stderr if done.returncode else "")).strip()


def until(text, ask):
    end = time.monotonic() + 300
    while text not in (said := ask()):
        assert time.monotonic() < end, f"expected {text}:\n{said}"
        time.sleep(1)


def xtask(*words, check=True):
    return run(XTASK, "--generated", os.path.abspath("generated"), *words, check=check)


def describe(revision):
    os.environ["LURUS_MOVE_IN"] = revision
    cost = xtask("diff", "--summary", check=False)
    xtask("gen")
    return cost


def in_primary(*command, check=True):
    return xtask("exec", CLUSTER, "pg", "--on", "local", "--", *command, check=check)


def move(step, check=True):
    return xtask("move", CLUSTER, *step.split(), "--on", "local", "--yes", check=check)


def cluster(sql, check=True):
    return in_primary("psql", "-XAt", "shop", "-c", sql, check=check)


def source(sql):
    return run("docker", "exec", "-i", "-u", "postgres", SOURCE, "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "legacy", stdin=sql)


def container(member):
    return f"{PROJECT}-{member}-1"


def members():
    return in_primary("patronictl", "-c", "/etc/patroni/patroni.yml", "list", "--format=tsv", check=False)


def writes():
    return [line.split() for line in run("docker", "logs", CLIENT).splitlines()]


def client_writes_to(side):
    before = len(writes())
    until(side, lambda: str(writes()[before + 20 :]))


def primary():
    until(" Standby", members)
    return re.search(r"(pg-\d)\t.*Leader", members())[1]


def kill_primary():
    name = primary()
    run("docker", "kill", container(name))
    until("writable", lambda: cluster("SELECT 'writ' || 'able'", check=False))
    say(f"{name} was killed, and the other member is the primary")
    run("docker", "start", container(name))


def start_source(network):
    serve = "install -o postgres -m 600 /source.* /tmp && exec docker-entrypoint.sh postgres -c wal_level=logical -c ssl=on"
    serve += " -c ssl_cert_file=/tmp/source.crt -c ssl_key_file=/tmp/source.key"
    options = [f"--name={SOURCE}", f"--network={network}", "--network-alias=old.test", "-ePOSTGRES_PASSWORD=unused", "-ePOSTGRES_DB=legacy"]
    run("docker", "create", *options, SOURCE_IMAGE, "sh", "-c", serve)
    for file in "source.crt", "source.key":
        run("docker", "cp", file, f"{SOURCE}:/")
    run("docker", "start", SOURCE)
    until("accepting", lambda: run("docker", "exec", SOURCE, "pg_isready", "-h", "127.0.0.1", check=False))
    source(pathlib.Path("legacy.sql").read_text(encoding="utf-8"))
    source("SET session_replication_role = replica; INSERT INTO orders (customer, note) SELECT 1, 'ß' || generate_series(1, 100000)")
    source(SLOW)
    run("docker", "exec", SOURCE, "pgbench", "--initialize", "--quiet", "--username=legacy", "legacy")
    source("INSERT INTO pgbench_accounts VALUES (0, 0, 0); INSERT INTO pgbench_tellers VALUES (0, 0, 0); INSERT INTO pgbench_branches VALUES (0, 0)")


def start_client(network):
    password = re.search("(?m)^PG_APP_PASSWORD=(.*)", SECRETS.read_text())[1]
    sides = ["-eSOURCE=postgresql://legacy:legacy@old.test/legacy", f"-eCLUSTER=postgresql://app:{password}@haproxy-1:5000/shop"]
    program = ["python3", "-c", pathlib.Path("client.py").read_text(encoding="utf-8")]
    run("docker", "run", "-d", f"--name={CLIENT}", f"--network={network}", *sides, CLIENT_IMAGE, *program)
    run("docker", "run", "-d", f"--name={LOAD}", f"--network={network}", *sides, CLIENT_IMAGE, "sh", "-c", pathlib.Path("load.sh").read_text())


def load_writes_to(side):
    recent = f"SELECT count(DISTINCT aid = 0) || ' workloads' FROM pgbench_history WHERE mtime > '{side('SELECT localtimestamp')}'"
    until("2 workloads", lambda: side(recent))


def check_load():
    run("docker", "exec", LOAD, "touch", "/tmp/stop")
    run("docker", "wait", LOAD)
    said = run("docker", "logs", LOAD)
    acknowledged = sum(map(int, re.findall(r"actually processed: (\d+)", said)))
    assert not re.search(r"deadlock detected|deadlock failures: [1-9]", said), said
    assert 0 < acknowledged <= int(source("SELECT count(*) FROM pgbench_history")), acknowledged
    assert len(source(BALANCES).split()) == 1
    say(f"pgbench had no deadlock, the source has its {acknowledged} transactions, and their balances agree")


def switch(step, side):
    load_writes_to(source if side == "CLUSTER" else cluster)
    first = len(writes()) - 1
    say(move(step))
    client_writes_to(side)
    pause = max(later - earlier for earlier, later in itertools.pairwise(float(write[2]) for write in writes()[first:]))
    say(f"the client's longest pause during `{step}`: {pause:.1f} s")


def scenario():
    assert "the password of role mover at old.test" in xtask("secrets", CLUSTER, "--on", "local", check=False) + SECRETS.read_text()
    SECRETS.write_text(re.sub("(?m)^(PG_SOURCE_SHOP_PASSWORD=).*", r"\1it's a:$ecret\\ ü", SECRETS.read_text()))
    xtask("up", CLUSTER)
    [network] = json.loads(run("docker", "inspect", container("pg-1")))[0]["NetworkSettings"]["Networks"]
    start_source(network)
    start_client(network)
    client_writes_to("SOURCE")
    run("docker", "exec", "-d", container(primary()), "psql", "shop", "-c", "SELECT pg_advisory_lock(1), pg_sleep(3600)")
    until("held", lambda: cluster("SELECT 'held' FROM pg_locks WHERE locktype = 'advisory' AND objid = 1"))
    assert "ALTER TABLE public.pgbench_history REPLICA IDENTITY FULL;" in move("check", check=False)
    assert "it's <one-way>, x y" in xtask("move", CLUSTER, "check", "--on=local", "--without-schema=x y", "--without-schema=it's <one-way>", check=False)
    assert "does not apply now" in move("switch --plan", check=False)
    source(move("check --sql"))
    say(move("check"))
    say(move("start"))
    # So the failover finds one table half copied, and the others streaming.
    until("blocked", lambda: cluster("SELECT 'blocked' FROM pg_locks WHERE locktype = 'advisory' AND objid = 1 AND NOT granted"))
    until("Still copying: public.slow.", lambda: move("status", check=False))
    assert "still being copied" in move("switch", check=False)

    describe("source migration")
    said = xtask("up", CLUSTER, check=False)
    assert "migrations are refused" in said and not cluster("SELECT to_regclass('migrated')"), said
    say("a migration was refused")

    kill_primary()
    until("is ready to switch", lambda: move("status", check=False))
    until(" Standby", members)
    switch("switch", "CLUSTER")
    assert cluster("SELECT name FROM customers WHERE id < 4 ORDER BY 1").split() == ["Äpfel", "apple", "Banana"]
    url, variable, ca = re.search(r"string: (.*)\n.* is (\w+) in .*\n.* is (.*)", move("status")).groups()
    password = re.search(f"(?m)^{variable}=(.*)", SECRETS.read_text())[1]
    assert run("psql", "-XAtc", "SELECT count(*) FROM visits", url.replace("PASSWORD", password).replace("ca.crt", ca)) == "2"

    kill_primary()
    client_writes_to("CLUSTER")
    note = writes()[-1][0]
    until(note, lambda: source(f"SELECT note FROM orders WHERE note = '{note}'"))
    say("the new primary writes back to the source")
    until(" Standby", members)
    switch("back", "SOURCE")

    load_writes_to(source)
    check_load()
    run("docker", "kill", CLIENT)
    acknowledged = {write[0] for write in writes()}
    lost = acknowledged - set(source("SELECT note FROM orders WHERE customer = 4").split())
    assert not lost, lost
    # The source has gone on alone since `back`.
    undo = f"""WITH later AS (DELETE FROM orders WHERE id > {cluster("SELECT max(id) FROM orders")} RETURNING 1)
        UPDATE customers SET orders = orders - (SELECT count(*) FROM later) WHERE id = 4"""
    theirs, ours = source(f"BEGIN; {undo}; {CHECKSUMS}; ROLLBACK"), cluster(CHECKSUMS)
    assert theirs == ours, (theirs, ours)
    say(f"none of {len(acknowledged)} acknowledged writes is lost, and both sides have these rows and checksums:\n{ours}")

    say(move("finish"))
    assert not source(LEFT) and not cluster(LEFT)
    assert "end the move first" in describe("migration")
    xtask("up", CLUSTER)
    assert cluster("SELECT to_regclass('migrated')") == "migrated"
    for member in "pg-1", "pg-2":
        found = run("docker", "exec", container(member), "sh", "-c", "env | grep -F 'a:$ecret'; grep -rlsF '$ecret' /tmp /var/lib/postgresql; :")
        assert not found, found
    say("without `.source(…)`, no member has the password, and the migration has run")


def remove():
    run("docker", "rm", "--force", "--volumes", CLIENT, LOAD, SOURCE, check=False)
    xtask("down", CLUSTER, "--volumes", check=False)


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
run(*"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=old.test -keyout source.key -out source.crt".split())
describe("source")
try:
    scenario()
except AssertionError:
    for name in LOAD, SOURCE, container("pg-1"), container("pg-2"):
        subprocess.run(["docker", "logs", "--tail=30", name])
    raise
finally:
    remove()
