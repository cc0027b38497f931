"""Backs up and restores Redis: all databases of a server, with or without replicas, or every shard of a cluster.

    copies.py copy|try|restore [PATTERN]    in the folder of one backup

With a pattern, such as `session:*`, only missing keys that match are restored, in every database.

Reads REDIS_SERVERS (HOST:PORT, joined by commas) and REDISCLI_AUTH, the password; for TLS also REDIS_AUTHORITY, a file. Each shard's
RDB file is a consistent snapshot, but shards are backed up in sequence. Keys with a TTL are backed up too. The number on the last
line leaves them out, because some will have expired by the next count.
"""

import binascii
import collections
import contextlib
import glob
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time

SLOTS = 16384
EMPTY = "empty it first, as the runbook describes in `The data of … is lost or wrong`"
LIST = "shards.json"  # the files of the backup, and the slots of each
COMMANDS = "commands"  # a folder, while a file is restored
BATCH = 2**20  # bytes of commands per pipeline
AUTHORITY = os.environ.get("REDIS_AUTHORITY")


class Redis:
    """A connection to a server, at HOST:PORT or at a socket in the file system."""

    def __init__(self, address):
        if address.startswith("/"):
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(address)
        else:
            host, port = address.rsplit(":", 1)
            self.socket = socket.create_connection((host.strip("[]"), int(port)), timeout=10)
            if AUTHORITY:
                self.socket = ssl.create_default_context(cafile=AUTHORITY).wrap_socket(self.socket, server_hostname=host.strip("[]"))
            self.socket.settimeout(60)
        self.replies = self.socket.makefile("rb")
        if not address.startswith("/"):
            self.ask("AUTH", os.environ["REDISCLI_AUTH"])

    def ask(self, *words):
        self.send([[str(word).encode() for word in words]])
        return self.reply()

    def send(self, commands):
        parts = []
        for words in commands:
            parts.append(b"*%d\r\n" % len(words))
            parts += (b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
        self.socket.sendall(b"".join(parts))

    def reply(self):
        reply = read(self.replies)
        if isinstance(reply, Refused):
            raise reply
        return reply


class Refused(Exception):
    """An error reply."""


def read(file):
    """One value of the protocol, which is also the format of a file of commands."""
    line = file.readline()
    if not line.endswith(b"\r\n"):
        raise ConnectionError("the server has closed the connection")
    kind, rest = line[:1], line[1:-2]
    if kind == b"-":
        return Refused(rest.decode())
    if kind == b"+":
        return rest
    if kind == b"$" and rest != b"-1":
        return file.read(int(rest) + 2)[:-2]
    if kind == b"*":
        return [read(file) for _ in range(int(rest))]
    return int(rest)


def shards():
    """The slots of each shard, with its members' addresses, the master first."""
    why = "REDIS_SERVERS names no server"
    alone = {b"master": [], b"slave": []}
    for address in os.environ["REDIS_SERVERS"].split(","):
        try:
            server = Redis(address)
            if b"cluster_enabled:0" in server.ask("INFO", "cluster"):
                role, *about = server.ask("ROLE")
                if role == b"master" or about[2] == b"connected":
                    alone[role].append(address)
                why = f"{address} is a replica that is not connected to its master"
                continue
            state = server.ask("CLUSTER", "INFO").decode().split()
            if "cluster_state:ok" in state and f"cluster_slots_ok:{SLOTS}" in state:
                return of_cluster(server.ask("CLUSTER", "SLOTS"))
            why = f"{address} reports an unhealthy cluster: {' '.join(state[:3])}"
        except OSError as error:
            why = f"{address}: {error}"
    if len(alone[b"master"]) > 1:
        why = f"two servers are masters: {' and '.join(alone[b'master'])}; Sentinel demotes one within seconds"
    elif alone[b"master"]:
        return {f"0-{SLOTS - 1}": alone[b"master"] + alone[b"slave"]}
    sys.exit(why)


def of_cluster(rows):
    ranges, members = {}, {}
    for first, last, *nodes in rows:
        master = nodes[0][2]
        ranges.setdefault(master, []).append(f"{first}-{last}")
        members[master] = [f"{host.decode()}:{port}" for host, port, *_ in nodes]
    return {" ".join(ranges[master]): members[master] for master in members}


def databases(server):
    """For each database that has keys: how many, and how many of them expire."""
    found = {}
    for line in server.ask("INFO", "keyspace").decode().split()[2:]:
        database, fields = line.split(":")
        pairs = (pair.split("=") for pair in fields.split(","))
        counts = {name: int(number) for name, number in pairs if name in ("keys", "expires")}
        found[int(database.removeprefix("db"))] = collections.Counter(counts)
    return found


def held(server):
    """How many keys a server has in all its databases, and how many of them expire."""
    return sum(databases(server).values(), collections.Counter())


def select(servers, database):
    """Switches databases and waits for the replies: after a failed SELECT in a pipeline, keys would end up in the wrong one."""
    for server in set(servers):
        server.ask("SELECT", database)


def told(count):
    """Says how many keys there are, and returns the number of those that do not expire."""
    lasting = count["keys"] - count["expires"]
    print(f"{lasting} keys, and {count['expires']} with a TTL")
    return lasting


def copy():
    found = shards()
    files = {f"shard-{number}.rdb": slots for number, slots in enumerate(found, 1)}
    count = collections.Counter()
    for file, slots in files.items():
        # A replica, if there is one: the snapshot needs extra memory for copy-on-write.
        host, port = found[slots][-1].rsplit(":", 1)
        tls = ["--tls", "--cacert", AUTHORITY] if AUTHORITY else []
        run("redis-cli", *tls, "-h", host.strip("[]"), "-p", port, "--rdb", file)
        # Also compares the checksum. It is the server's program under another name.
        said = run("redis-check-rdb", file, program="redis-server").splitlines()
        about = {line.split(" ", 2)[2]: int(line.split()[1]) for line in said if line.startswith("[info]")}
        count.update(keys=about["keys read"], expires=about["expires"])
    if set(shards()) != set(found):
        sys.exit("slots moved during the backup: run it again")
    with open(LIST, "w") as file:
        json.dump(files, file)
    return told(count)


def run(*command, program=None):
    done = subprocess.run(command, executable=shutil.which(program or command[0]), capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{' '.join(command)}: {(done.stdout + done.stderr).strip()}")
    return done.stdout


def files():
    with open(LIST) as file:
        names = list(json.load(file))
    for name in names:
        if not os.path.exists(name):  # A server would just start empty.
            sys.exit(f"this backup is incomplete: {name} is missing")
    return names


@contextlib.contextmanager
def served(file):
    """A temporary server that has loaded an RDB file. It listens only on a socket in /tmp."""
    with tempfile.TemporaryDirectory() as folder:
        options = {"port": 0, "unixsocket": f"{folder}/redis", "dir": os.getcwd(), "dbfilename": file}
        options |= {"save": "", "appenddirname": COMMANDS, "aof-use-rdb-preamble": "no", "logfile": f"{folder}/log"}
        words = [str(word) for name, value in options.items() for word in (f"--{name}", value)]
        process = subprocess.Popen(["redis-server", *words])
        try:
            while True:
                try:
                    server = Redis(options["unixsocket"])
                    server.ask("PING")
                    break
                except (OSError, Refused):  # It refuses while it reads the file.
                    if process.poll() == -signal.SIGKILL:
                        sys.exit(
                            f"redis-server was killed while loading {file}: the data needs more memory than this container has. "
                            "Raise `.data(…)` of the backups to the size of all data; if it already is, raise their `.memory(…)`"
                        )
                    if process.poll() is not None:
                        with open(options["logfile"]) as log:
                            sys.exit(f"redis-server cannot load {file}:\n{log.read()}")
                    time.sleep(0.1)
            yield server
        finally:
            process.kill()
            process.wait()


def attempt():
    count = collections.Counter()
    for file in files():
        with served(file) as server:
            count += held(server)
    return told(count)


def restore(pattern=None):
    found = shards()
    masters = {slots: Redis(members[0]) for slots, members in found.items()}
    for slots, master in masters.items():
        master.ask("DBSIZE")  # Unlike INFO, it fails while the server is still loading its data.
        if not pattern and (number := held(master)["keys"]):
            sys.exit(f"refused: {found[slots][0]} holds {number} keys; {EMPTY}")
    owners = {}
    for slots, master in masters.items():
        for first, last in (part.split("-") for part in slots.split()):
            owners |= dict.fromkeys(range(int(first), int(last) + 1), master)
    if pattern:
        return sum(fill(file, pattern, owners) for file in files())
    for file in files():
        with served(file) as server:
            write_commands(server)
            play(owners)
        shutil.rmtree(COMMANDS)
        print(f"{file} is restored", file=sys.stderr)
    return told(sum(map(held, masters.values()), collections.Counter()))


def matching(server, pattern, owners):
    """The keys that match, in batches. While a batch is handled, its database is selected on the server and on the masters."""
    for database in databases(server):
        select([server, *owners.values()], database)
        cursor = None
        while cursor != b"0":
            server.send([[b"SCAN", cursor or b"0", b"MATCH", os.fsencode(pattern), b"COUNT", b"100"]])
            cursor, keys = server.reply()
            yield keys


def fill(file, pattern, owners):
    """Restores the keys of a file that match a pattern and are missing. Returns their number."""
    put = there = 0
    with served(file) as server:
        for keys in matching(server, pattern, owners):
            server.send([word, key] for key in keys for word in (b"DUMP", b"PTTL"))
            waiting = collections.defaultdict(list)
            for key in keys:
                value, left = server.reply(), server.reply()
                if left != -2:  # It has just expired.
                    waiting[owners[slot(key)]].append([b"RESTORE", key, b"%d" % max(left, 0), value])
            for master, commands in waiting.items():
                master.send(commands)
                for _ in commands:
                    reply = read(master.replies)
                    if isinstance(reply, Refused) and not str(reply).startswith("BUSYKEY"):
                        raise reply
                    there += isinstance(reply, Refused)
                    put += not isinstance(reply, Refused)
    print(f"{file}: {put} keys restored, {there} already existed", file=sys.stderr)
    return put


def write_commands(server):
    """Lets a server write its data as commands, which a cluster of other shards and of another release understands."""
    server.ask("CONFIG", "SET", "appendonly", "yes")
    while True:
        state = server.ask("INFO", "persistence").decode().split()
        if "aof_rewrite_in_progress:0" in state and "aof_rewrite_scheduled:0" in state:
            break
        time.sleep(0.1)
    if "aof_last_bgrewrite_status:ok" not in state:
        sys.exit("redis-server could not write its append-only file: is the disk full?")


def play(owners):
    """Sends each command to the master of its key."""
    [path] = glob.glob(f"{COMMANDS}/*.base.aof")
    waiting = {master: [] for master in owners.values()}
    sent = 0
    with open(path, "rb") as file:
        while file.peek(1):
            words = read(file)
            if words[0] == b"SELECT":
                flush(waiting)
                select(waiting, int(words[1]))
                continue
            if words[0] == b"FUNCTION":
                to = list(waiting)
                words.insert(2, b"REPLACE")  # The file of each shard has all functions.
            else:
                to = [owners[slot(words[2 if words[0] == b"XGROUP" else 1])]]
            for master in to:
                waiting[master].append(words)
            if file.tell() - sent > BATCH:
                flush(waiting)
                sent = file.tell()
    flush(waiting)


def flush(waiting):
    for master, commands in waiting.items():
        master.send(commands)
        for _ in commands:
            master.reply()
        commands.clear()


def slot(key):
    """The slot of a key: that of the text between its first braces, if there is any."""
    before, brace, rest = key.partition(b"{")
    tag, end, _ = rest.partition(b"}")
    return binascii.crc_hqx(tag if brace and end and tag else key, 0) % SLOTS


os.umask(0o077)
try:
    print({"copy": copy, "try": attempt, "restore": restore}[sys.argv[1]](*sys.argv[2:]))
except (OSError, Refused) as error:
    sys.exit(f"Redis: {error}")
