"""scenarios.py NAME: runs a scenario with the deployments in arguments.json. This program is process 1 of its namespaces."""

import asyncio
import base64
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

import yaml
from servers import Servers, eventually, files_of, prepare

os.environ |= {"REDIS_PASSWORD": "secret", "REDISCLI_AUTH": "secret", "CONSUL_GOSSIP_KEY": "secret", "no_proxy": "*"}
# Programs from images are here, and not on the disk that loses its power.
PROGRAMS = Path("programs").absolute()
os.environ["PATH"] += f":{PROGRAMS}"

# The engine of ClickHouse, which answers each line of its input with one line.
CLICKHOUSE = """
import os, sys
here = os.getcwd()
os.chdir("/")  # else the import reads config.xml too
from chdb import session
os.chdir(here)
engine = session.Session(f"{here}/clickhouse?config-file=config.xml&log-level=error")
for query in sys.stdin:
    print(str(engine.query(query, "TabSeparated")).strip(), flush=True)
"""


def shell(line):
    return subprocess.run(line, shell=True, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


class RedisServer:
    def __init__(self, deployment, member):
        self.folder = Path(member).absolute()
        (self.folder / "data").mkdir(parents=True, exist_ok=True)
        for name, text in files_of(deployment, member).items():
            (self.folder / name).write_text(self.local(text))
        settings = dict(line.split(" ", 1) for line in (self.folder / "redis.conf").read_text().splitlines() if " " in line)
        self.host, self.port = settings["bind"].split()[0], settings["port"]
        with open(self.folder / "redis.conf", "a") as file:
            print("bind-source-addr", self.host, file=file)
        self.start()

    def local(self, text):
        return text.replace("/data", f"{self.folder}/data").replace("/etc/redis", str(self.folder))

    def start(self):
        with open(self.folder / "log", "w") as log:
            self.process = subprocess.Popen(["busybox", "sh", self.folder / "start.sh"], stdout=log, stderr=log)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def log(self):
        return (self.folder / "log").read_text()

    def ask(self, *words):
        done = subprocess.run(["redis-cli", "-c", "-h", self.host, "-p", self.port, *words], capture_output=True, text=True)
        return done.stdout.strip()

    def wait(self):
        eventually(lambda: self.process.poll() is not None or self.ask("ping") == "PONG", True)
        assert self.process.poll() is None, self.log()


class Redis:
    """Each store has `write`, which makes this many writes one after the other, and `count`."""

    def __init__(self, deployment, name, size, is_new):
        self.servers = [RedisServer(deployment, f"{name}-{n + 1}") for n in range(size)]
        for server in self.servers:
            server.wait()
        if is_new and (form := files_of(deployment, f"{name}-form")):
            subprocess.run(["sh", "-c", form["form.sh"]], check=True, stdout=subprocess.DEVNULL)
        eventually(self.master, "found")

    def master(self):
        for server in self.servers:
            if server.ask("set", "{jobs}.probe", "1") == "OK":
                self.server = server
                return "found"
        return [server.log() for server in self.servers]

    async def write(self, number):
        replies = self.server.ask("-r", str(number), "rpush", "jobs", "job").split("\n")
        return sum(reply.isdigit() for reply in replies)

    async def count(self):
        return int(self.server.ask("llen", "jobs"))


class Nats:
    def __init__(self, deployment, is_new):
        self.servers, self.js = Servers(deployment), None
        if is_new:
            self.servers.task()

    async def stream(self):
        self.js = self.js or await self.servers.jetstream()
        return self.js

    async def write(self, number):
        js = await self.stream()
        for _ in range(number):
            await js.publish("orders.new", bytes(100))
        return number

    async def count(self):
        return (await (await self.stream()).stream_info("ORDERS")).state.messages


class ClickHouse:
    def __init__(self, deployment, is_new):
        Path("logs/clickhouse/format_schemas").mkdir(parents=True, exist_ok=True)
        config = files_of(deployment, "logs-1")["config.xml"]
        lines = [line.replace("/var/tmp", os.path.abspath("logs")) for line in config.splitlines() if "users_config" not in line]
        Path("logs/config.xml").write_text("\n".join(lines))
        self.engine = subprocess.Popen([sys.executable, "-c", CLICKHOUSE], cwd="logs", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if is_new:
            self.ask("CREATE DATABASE logs")
            self.ask("CREATE TABLE logs.events (n UInt8) ENGINE = MergeTree ORDER BY n")

    def ask(self, query):
        print(query, file=self.engine.stdin, flush=True)
        answer = self.engine.stdout.readline()
        assert answer, f"ClickHouse fails at {query}"
        return answer

    async def write(self, number):
        for _ in range(number):
            self.ask("INSERT INTO logs.events SELECT 1")
        return number

    async def count(self):
        return int(self.ask("SELECT count() FROM logs.events"))


class Postgres:
    def __init__(self, deployment, is_new):
        self.programs = shell("pg_config --bindir")
        if is_new:
            shell("install -d -o nobody pg")
            self.run("initdb --auth=trust --username=postgres --no-sync data")
            # The installed release may be older than the pinned one.
            known = {line.split("\t")[0] for line in self.run("postgres --describe-config").splitlines()}
            lines = files_of(deployment, "pg-1")["postgresql.conf"].splitlines()
            lines = [line for line in lines if (name := line.partition(" ")[0]) in known and not name.endswith(("_file", "_directory"))]
            lines += ["listen_addresses = '127.0.0.1'", "port = 5432", "unix_socket_directories = ''", "shared_buffers = 16MB", "shared_preload_libraries = ''"]
            Path("pg/data/postgresql.conf").write_text("\n".join(lines))
        # Its process ID may belong to another server by now.
        Path("pg/data/postmaster.pid").unlink(missing_ok=True)
        self.run("pg_ctl --pgdata=data --log=log --wait --timeout=300 start")
        if is_new:
            self.ask("-c 'CREATE TABLE orders ()'")

    def run(self, line):
        return shell(f"cd pg && setpriv --reuid=nobody --clear-groups {self.programs}/{line}")

    def ask(self, arguments):
        return self.run(f"psql -h 127.0.0.1 -U postgres -At {arguments}")

    async def write(self, number):
        return self.ask("-c 'INSERT INTO orders DEFAULT VALUES' " * number).count("INSERT 0 1")

    async def count(self):
        return int(self.ask("-c 'SELECT count(*) FROM orders'"))


class FromImage:
    """A member on node-3, whose program is one file of its image, and whose clients speak HTTP."""

    def start(self, deployment, member, program, folders):
        """The member's own folder stands in for these folders of its container."""
        service = yaml.safe_load(deployment["files"]["test/hosts/node-3/docker-compose.yml"])["services"][member]
        if not (copy := PROGRAMS / Path(program).name).exists():
            PROGRAMS.mkdir(exist_ok=True)
            container = shell(f"docker create {service['image']} none")
            shell(f"docker cp --follow-link {container}:{program} {copy}; docker rm --volumes {container}")
        own = Path(member).absolute()

        def local(text):
            return re.sub("|".join(folders), lambda folder: f"{own}{folder[0]}", text)

        for folder in folders:
            Path(local(folder)).mkdir(parents=True, exist_ok=True)
        for path, text in deployment["files"].items():
            if name := path.partition(f"/hosts/node-3/config/{member}/")[2]:
                (file := Path(local(f"/etc/{copy.name}/{name}"))).parent.mkdir(parents=True, exist_ok=True)
                file.write_text(local(text))
        self.log = own / "log"
        with open(self.log, "w") as log:
            subprocess.Popen(map(local, service["command"]), stdout=log, stderr=log)

    def ask(self, path, data=None, method="POST"):
        request = urllib.request.Request(f"{self.url}/{path}", data and json.dumps(data).encode(), method=method)
        with urllib.request.urlopen(request, timeout=60) as answer:
            return json.load(answer)

    def wait(self):
        def probe():
            try:
                return self.put("probe")
            except OSError as error:
                return f"{error}\n{self.log.read_text()}"

        eventually(probe, True)

    async def write(self, number):
        return sum(self.put(f"jobs/{n}") for n in range(number))


class Etcd(FromImage):
    url = "http://10.0.1.13:2379/v3/kv"

    def __init__(self, deployment, _):
        self.start(deployment, "etcd-1", "/usr/local/bin/etcd", ["/var/lib/etcd"])
        self.wait()

    def call(self, verb, **keys):
        return self.ask(verb, {name: base64.b64encode(key.encode()).decode() for name, key in keys.items()})

    def put(self, key):
        return "header" in self.call("put", key=key)

    async def count(self):
        return int(self.call("range", key="jobs/", range_end="jobs0").get("count", 0))


class Consul(FromImage):
    url = "http://127.0.0.1:8500/v1/kv"

    def __init__(self, deployment, _):
        self.start(deployment, "consul-1", "/bin/consul", ["/consul/data", "/etc/consul", "/tmp"])
        self.wait()

    def put(self, key):
        return self.ask(key, "job", "PUT")

    async def count(self):
        # The probe's key keeps the list from being empty, which would be an error.
        return sum(key.startswith("jobs/") for key in self.ask("?keys&consistent", method="GET"))


STORES = {
    "etcd": Etcd,
    "Consul": Consul,
    "PostgreSQL": Postgres,
    "ClickHouse": ClickHouse,
    "NATS": Nats,
    "Redis Cluster": lambda deployment, is_new: Redis(deployment, "sharded", 6, is_new),
    "Redis with Sentinel": lambda deployment, is_new: Redis(deployment, "replicated", 3, is_new),
    "Redis": lambda deployment, is_new: Redis(deployment, "single", 1, is_new),
}


def kill_all():
    """Kills every other process of this PID namespace."""
    assert os.getpid() == 1
    with contextlib.suppress(ProcessLookupError):
        os.kill(-1, signal.SIGKILL)
    with contextlib.suppress(ChildProcessError):
        while True:
            os.wait()


@contextlib.contextmanager
def inside(folder):
    """Servers that start in this block keep their data in the folder, and are killed at its end."""
    shutil.copytree("tls", f"{folder}/tls", dirs_exist_ok=True)
    with contextlib.chdir(folder):
        try:
            yield
        finally:
            kill_all()


async def power_cut(deployment):
    """A copy of a mounted file system lacks whatever only the page cache had."""
    shell("chmod 755 . && mkdir before after && truncate -s 6G disk && mkfs.ext4 -q disk && mount -o loop,commit=600 disk before")
    with inside("before"):
        stores = {name: start(deployment, True) for name, start in STORES.items()}
        shell("sync -f .")
        acknowledged = {name: await store.write(50) for name, store in stores.items()}
    assert set(acknowledged.values()) == {50}, acknowledged
    shell("cp --sparse=always disk copy && mount -o loop copy after")
    with inside("after"):
        stores = {name: start(deployment, False) for name, start in STORES.items()}
        left = {name: await store.count() for name, store in stores.items()}
    assert left == acknowledged, f"of 50 acknowledged writes, these are left: {left}"


async def figures(durable, fast):
    print(f"Writes a second of one client that waits for each, on the disk of {Path.cwd().parent}")
    for name in ("Redis", "NATS", "ClickHouse"):
        for setting, deployment in (("flushed", durable), ("may be lost", fast)):
            with inside(f"{name}-{setting[0]}"):
                store = STORES[name](deployment, True)
                await store.write(1)
                began, writes = time.monotonic(), 0
                while (took := time.monotonic() - began) < 5:
                    writes += await store.write(2000 if name == "Redis" else 10)
            print(f"{name:12}{setting:12}{writes / took:8.0f}")


async def damaged_file(deployment, repair):
    server = RedisServer(deployment, "single-1")
    server.wait()
    server.ask("-r", "100", "rpush", "jobs", "job")
    (aof,) = server.folder.glob("data/appendonlydir/*.incr.aof")
    whole = aof.read_bytes()
    for begun, tail in ((b"", bytes(600)), (b"", b"*"), (b"*3\r\n$5\r\n", b"rpu" + bytes(5000))):
        server.kill()
        aof.write_bytes(whole + begun + tail)
        server.start()
        server.wait()
        (copy,) = server.folder.glob("data/cut-*.aof")
        assert (server.ask("llen", "jobs"), copy.read_bytes(), aof.read_bytes()) == ("100", tail, whole)
        assert f"cut {len(tail)} damaged bytes" in server.log()
        copy.unlink()

    server.kill()
    middle = whole.index(b"*3", len(whole) // 2)
    damaged = whole[:middle] + bytes(20) + whole[middle + 20 :]
    aof.write_bytes(damaged)
    server.start()
    assert server.process.wait() != 0 and "Bad file format reading the append only file" in server.log()
    assert aof.read_bytes() == damaged, "acknowledged writes were cut without a person"
    shell(server.local(repair))
    server.start()
    server.wait()
    assert int(server.ask("llen", "jobs")) == whole[:middle].count(b"rpush")
    assert [copy.read_bytes() for copy in server.folder.glob("data/damaged/*/*.incr.aof")] == [damaged]


async def in_turn(*deployments):
    """After each description, Redis has its keys, and the same settings as a server that has never had another."""

    def settings(server):
        server.wait()
        words = server.ask("config", "get", "*").replace(str(server.folder), "").split("\n")
        return dict(zip(words[::2], words[1::2], strict=False))

    for number, deployment in enumerate(deployments):
        with inside(f"fresh-{number}"):
            fresh = settings(RedisServer(deployment, "single-1"))
        with inside("changed"):
            server = RedisServer(deployment, "single-1")
            changed = settings(server)
            assert {key: value for key, value in changed.items() if value != fresh.get(key, "")} == {}
            assert server.ask("incr", "turns") == str(number + 1)
            server.ask("shutdown")


prepare()
asyncio.run(globals()[sys.argv[1]](*json.loads(Path("arguments.json").read_text())))
