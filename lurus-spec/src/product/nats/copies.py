"""Backs up and restores file-based NATS streams, with their consumers. In-memory streams are skipped.

    copies.py copy|try|restore [PATTERN]    in the folder of one backup

With a pattern, such as `ORDERS` or `KV_*`, only the streams of that name are restored, and others stay as they are. One that holds
messages keeps them, and gets those that it lacks.

Reads NATS_SERVERS (HOST:PORT, joined by commas), NATS_USER, NATS_PASSWORD, and NATS_STREAMS: the streams that a
backup must contain, joined by commas. NATS_DESCRIBED has a word STREAM:SETTING,… with the settings that the description
decides. For TLS also NATS_AUTHORITY, a file. The last line is the number of messages
that a restore must contain.
"""

import contextlib
import fnmatch
import hashlib
import itertools
import json
import os
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time

LIST = "streams.json"  # configuration and number of consumers of each stream in the backup
CHUNK = 128 * 1024
EMPTY = "empty it first, as the runbook describes in `The data of … is lost or wrong`"
BATCH = 500  # messages in flight
PATIENCE = 30  # seconds for an answer
AUTHORITY = os.environ.get("NATS_AUTHORITY")

# In a restore test, nothing may leave a stream before it is counted, and none reserves room for more than it holds.
KEPT = {"num_replicas": 1, "placement": None, "retention": "limits", "max_age": 0, "max_bytes": -1}
KEPT |= {"allow_msg_ttl": False, "subject_delete_marker_ttl": 0, "allow_msg_schedules": False}
KEPT |= {"max_consumers": -1, "consumer_limits": {}}


class Nats:
    """A connection to the first server that answers."""

    def __init__(self, addresses, authority=AUTHORITY):
        for address in addresses.split(","):
            host, port = address.rsplit(":", 1)
            try:
                self.socket = socket.create_connection((host.strip("[]"), int(port)), timeout=10)
                break
            except OSError as error:
                why = f"{address}: {error}"
        else:
            raise ConnectionError(why)
        self.socket.settimeout(PATIENCE)
        self.lines = self.socket.makefile("rb")
        self.greeting = self.lines.readline()
        if authority:
            self.socket = ssl.create_default_context(cafile=authority).wrap_socket(self.socket, server_hostname=host.strip("[]"))
            self.lines = self.socket.makefile("rb")
        self.inbox = f"_INBOX.{os.urandom(8).hex()}"
        login = {"user": os.environ["NATS_USER"], "pass": os.environ["NATS_PASSWORD"]}
        options = {"verbose": False, "pedantic": False, "lang": "py", "version": "0", "protocol": 1}
        options |= {"headers": True, "no_responders": True, **login}
        self.socket.sendall(f"CONNECT {json.dumps(options)}\r\nSUB {self.inbox}.> 1\r\n".encode())

    def publish(self, subject, data=b"", reply="", header=b""):
        begin = f"HPUB {subject} {reply} {len(header)}" if header else f"PUB {subject} {reply}"
        self.socket.sendall(f"{begin} {len(header) + len(data)}\r\n".encode() + header + data + b"\r\n")

    def message(self):
        """The next message: its subject, where to answer, its header and its text."""
        while words := self.lines.readline().decode(errors="surrogateescape").split():
            if words[0] == "PING":
                self.socket.sendall(b"PONG\r\n")
            elif words[0] == "-ERR":
                raise Refused(" ".join(words[1:]))
            elif words[0] in ("MSG", "HMSG"):
                reply = "" if words[3].isdigit() else words[3]
                sizes = [int(word) for word in words[3:] if word.isdigit()]
                data = self.lines.read(sizes[-1] + 2)[:-2]
                header = sizes[0] if words[0] == "HMSG" else 0
                return words[1], reply, data[:header].decode(errors="surrogateescape"), data[header:]
        raise ConnectionError("the server has closed the connection")

    def ask(self, call, request=None):
        """Calls the API of JetStream."""
        self.publish(f"$JS.API.{call}", json.dumps(request or {}).encode(), f"{self.inbox}.answer")
        return self.answer(call)

    def answer(self, call):
        """Waits for the answer to a call, or to a message that a stream takes."""
        while True:
            subject, _, header, data = self.message()
            if subject.endswith(".answer"):
                return answer(call, header, data)

    def streams(self):
        """All streams on disk, by name."""
        found = []
        while True:
            page = self.ask("STREAM.LIST", {"offset": len(found)})
            for name in page.get("missing") or []:
                # Its servers are down. A stream in memory looks the same from here, and must not stop all others.
                if name in os.environ["NATS_STREAMS"].split(","):
                    raise Refused(f"the stream {name} is offline")
                print(f"skipped: the stream {name} is offline", file=sys.stderr)
            found += page["streams"] or []
            if not page["streams"] or len(found) >= page["total"]:
                return {one["config"]["name"]: one for one in found if one["config"]["storage"] == "file"}

    def save(self, name):
        """Writes a stream to a file, and returns what the server says about it.

        The server is not asked to check the stream (`jsck`): it would take no message meanwhile, for seconds with each gigabyte.
        The restore test reads the backup anyway.
        """
        request = {"deliver_subject": f"{self.inbox}.data", "chunk_size": CHUNK}
        about = self.ask(f"STREAM.SNAPSHOT.{name}", request)
        with open(name, "wb") as file:
            while True:
                _, reply, header, data = self.message()
                if not data:
                    break
                file.write(data)
                if reply:
                    self.publish(reply)  # The server sends no more than a few parts ahead.
        status = header.partition("\r\n")[0].removeprefix("NATS/1.0").strip()
        if status and not status.startswith("204"):
            raise Refused(f"the snapshot of {name} is incomplete: {status}")
        return about

    def load(self, name, config, state):
        """Creates a stream from its file, and returns what it holds."""
        to = self.ask(f"STREAM.RESTORE.{name}", {"config": config, "state": state})["deliver_subject"]
        with open(name, "rb") as file:
            while chunk := file.read(CHUNK):
                self.publish(to, chunk, f"{self.inbox}.answer")
                _, _, header, data = self.message()
                if data:
                    answer(name, header, data)
        # Now the server unpacks the stream and reads all of it. Meanwhile it sends its usual signs of life, every two minutes.
        self.socket.settimeout(10 * PATIENCE)
        self.publish(to, reply=f"{self.inbox}.answer")
        about = self.answer(f"the end of {name}")
        self.socket.settimeout(PATIENCE)
        return about["state"]

    def count_intact(self, name, last):
        """Counts the messages up to a sequence number by reading them: the server delivers only those that match their checksums.

        Its own check (`jsck`) would be faster, but in NATS 2.10 it rejects sound snapshots of a busy stream.
        """
        config = {"ack_policy": "none", "headers_only": True, "mem_storage": True, "inactive_threshold": 600 * 10**9}
        made = self.ask(f"CONSUMER.CREATE.{name}", {"stream_name": name, "config": config})
        left, intact = made["num_pending"], 0
        while batch := min(left, BATCH):
            request = json.dumps({"batch": batch, "expires": 20 * 10**9}).encode()
            self.publish(f"$JS.API.CONSUMER.MSG.NEXT.{name}.{made['name']}", request, f"{self.inbox}.next")
            received = 0
            while received < batch and (reply := self.message()[1]).startswith("$JS.ACK."):
                words = reply.split(".")
                sequence = int(words[5] if len(words) == 9 else words[7])
                intact += sequence <= last
                received += 1
            if not received:
                break
            left -= received
        return intact

    def read(self, name, policy):
        """Yields the time, subject, header and text of the messages of a stream: of `all`, or of the `last_per_subject`."""
        config = {"deliver_policy": policy, "filter_subject": ">", "ack_policy": "none", "inactive_threshold": 600 * 10**9}
        made = self.ask(f"CONSUMER.CREATE.{name}", {"stream_name": name, "config": config})
        next_ones = f"$JS.API.CONSUMER.MSG.NEXT.{name}.{made['name']}"
        left = made["num_pending"]
        while left:
            batch = min(left, BATCH)  # A request for more would wait for those that are still to come.
            request = {"batch": batch, "expires": 5 * 10**9}
            self.publish(next_ones, json.dumps(request).encode(), f"{self.inbox}.next")
            for _ in range(batch):
                subject, about, header, data = self.message()
                words = about.split(".")
                if words[:2] != ["$JS", "ACK"]:
                    return  # The others have expired meanwhile.
                at, left = map(int, words[7:9] if len(words) == 9 else words[9:11])
                yield at / 10**9, subject, header, data

    def add(self, messages):
        """Publishes messages to a stream, and returns how many it took."""
        taken = 0
        while batch := list(itertools.islice(messages, BATCH)):
            for _, subject, header, data in batch:
                self.publish(subject, data, f"{self.inbox}.answer", plain(header))
            taken += sum(not self.answer(subject).get("duplicate") for _, subject, *_ in batch)
        return taken


def plain(header):
    """The header of a message without what it asked of the stream when it was published first."""
    lines = header.split("\r\n")
    asks = ("nats-expected-", "nats-rollup:")
    kept = [line for line in lines if not line.lower().startswith(asks)]
    return "\r\n".join(kept).encode() if any(kept[1:]) else b""


class Refused(Exception):
    """An error reply."""


def answer(call, header, data):
    if not data:
        raise Refused(f"{call}: {header.strip() or 'no answer'}")
    said = json.loads(data)
    if "error" in said:
        raise Refused(f"{call}: {said['error']['description']}")
    return said


def copy():
    nats = Nats(os.environ["NATS_SERVERS"])
    saved, messages, things = {}, 0, 0
    for name in nats.streams():
        try:
            about = nats.save(name)
            before, after = about["state"], nats.ask(f"STREAM.INFO.{name}")["state"]
        except Refused as error:
            # Programs create streams for a while.
            if "stream not found" not in str(error) or name in os.environ["NATS_STREAMS"].split(","):
                raise
            continue
        saved[name] = {"config": about["config"], "state": before}
        messages += before["messages"]
        # Messages come and go during a backup, and some expire before the restore test.
        if not about["config"].get("allow_msg_ttl"):
            saved[name]["at_least"] = max(after["messages"] - (after["last_seq"] - before["last_seq"]), 0)
            things += saved[name]["at_least"]
    with open(LIST, "w") as file:
        json.dump(saved, file)
    print(f"{messages} messages in {len(saved)} streams")
    return things


def copied():
    with open(LIST) as file:
        return json.load(file)


@contextlib.contextmanager
def served():
    """A temporary server, with the same login. It listens on the loopback address only."""
    with tempfile.TemporaryDirectory(dir=".") as folder, socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        address = "127.0.0.1:%d" % free.getsockname()[1]
        free.close()
        login = {"user": os.environ["NATS_USER"], "password": os.environ["NATS_PASSWORD"]}
        settings = {"listen": address, "jetstream": {"store_dir": folder}, "authorization": login}
        with open(f"{folder}/nats.conf", "w") as file:
            json.dump(settings, file)
        command = ["nats-server", "--config", file.name, "--log", f"{folder}/log"]
        process = subprocess.Popen(command, env=os.environ | {"GOMEMLIMIT": str(room())})
        try:
            yield connected(process, address, f"{folder}/log")
        except ConnectionError:
            with contextlib.suppress(subprocess.TimeoutExpired):
                if process.wait(timeout=5) == -signal.SIGKILL:
                    sys.exit(
                        "nats-server was killed while loading the backup: the streams need more memory than this container has. "
                        "Raise `.data(…)` of the backups to the size of all data; if it already is, raise their `.memory(…)`"
                    )
            raise
        finally:
            process.kill()
            process.wait()


def room():
    """The bytes that a server may use here. Without a limit of its own, it grows past that of the container while it reads a stream."""
    for path in ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"):
        with contextlib.suppress(OSError, ValueError), open(path) as file:
            return int(file.read()) * 6 // 10
    return 2**60


def connected(process, address, log):
    while True:
        try:
            return Nats(address, authority=None)
        except OSError:
            if process.poll() is not None:
                with open(log) as file:
                    sys.exit(f"nats-server does not start:\n{file.read()}")
            time.sleep(0.1)


def attempt():
    things = 0
    with served() as nats:
        for name, about in copied().items():
            nats.load(name, about["config"] | KEPT, about["state"])
            # Messages that arrived during the backup must not make up for corrupt ones.
            messages = nats.count_intact(name, about["state"]["last_seq"])
            if messages < about.get("at_least", 0):
                raise Refused(f"the backup of {name} is corrupt: only {messages} of {about['at_least']} messages are intact")
            things += messages
            nats.ask(f"STREAM.DELETE.{name}")
    print(f"{things} messages in {len(copied())} streams")
    return things


def restore(pattern=None):
    nats = Nats(os.environ["NATS_SERVERS"])
    here, things = nats.streams(), 0
    wanted = {name: about for name, about in copied().items() if fnmatch.fnmatchcase(name, pattern or "*")}
    if pattern and not wanted:
        sys.exit(f"refused: the backup has no stream {pattern}, only {', '.join(copied())}")
    in_use = [name for name in wanted if name in here and here[name]["state"]["messages"]]
    for name in in_use:
        if not pattern:
            sys.exit(f"refused: {name} holds messages; {EMPTY}")
        check_missing(here[name]["config"])
    for name, about in wanted.items():
        if name in in_use:
            put = fill(nats, here[name], about)
            print(f"{name} got {put} missing messages, appended at the end", file=sys.stderr)
        else:
            if name in here:
                nats.ask(f"STREAM.DELETE.{name}")
            config = restored_config(nats, about["config"], here.get(name))
            put = nats.load(name, config, about["state"])["messages"]
            print(f"{name} is restored", file=sys.stderr)
        things += put
    return things


def restored_config(nats, saved, empty):
    """The settings of a restored stream: today's where somebody has chosen them, and else those of the backup."""
    described = dict(word.split(":") for word in os.environ.get("NATS_DESCRIBED", "").split())
    if not empty:
        is_clustered = json.loads(nats.greeting.removeprefix(b"INFO")).get("cluster")
        return saved if is_clustered else saved | {"num_replicas": 1, "placement": None}
    if saved["name"] not in described:
        return empty["config"]
    keys = described[saved["name"]].split(",")
    return saved | {key: value for key, value in empty["config"].items() if key in keys}


def check_missing(config):
    """Ensures that what a stream lacks was lost, and that it can be added."""
    name = config["name"]
    if config["retention"] != "limits":
        why = "the missing ones may already have been processed"
    elif config.get("allow_msg_counter"):
        why = "its counters would count the restored ones twice"
    elif name.startswith("OBJ_"):
        why = "an object spans several messages"
    else:
        return
    sys.exit(f"refused: {name} holds messages, and {why}: delete the stream, then restore it in full")


def fill(nats, there, about):
    """Adds the messages of a backup that a stream in use lacks. Returns their number."""
    config, state = there["config"], there["state"]
    name = config["name"]
    # In a stream of keys, a subject is there if it has any value.
    has_keys = config["max_msgs_per_subject"] > 0
    policy = "last_per_subject" if has_keys else "all"
    oldest = time.time() - config["max_age"] / 10**9 if config["max_age"] else 0

    def marked(server):
        """The messages of a server that were not deleted, each with what tells it apart."""
        for message in server.read(name, policy):
            at, subject, header, data = message
            if has_keys and ("KV-Operation:" in header or "Nats-Marker-Reason:" in header):
                continue
            if at > oldest:
                text = b"" if has_keys else plain(header) + data
                yield hashlib.sha1(f"{subject} ".encode() + text).digest(), message

    has = {mark for mark, _ in marked(nats)}
    with served() as aside:
        aside.load(name, about["config"] | KEPT, about["state"])

        def missing():
            return (message for mark, message in marked(aside) if mark not in has)

        sizes = [len(subject) + len(header) + len(data) + 64 for _, subject, header, data in missing()]
        needs = {"max_bytes": state["bytes"] + sum(sizes), "max_msgs": state["messages"] + len(sizes)}
        for limit, needed in needs.items():
            if 0 < config[limit] < needed:
                sys.exit(f"refused: {name} would lose newer messages: its `{limit}` is {config[limit]}, and it needs {needed}")
        return nats.add(missing())


os.umask(0o077)
try:
    print({"copy": copy, "try": attempt, "restore": restore}[sys.argv[1]](*sys.argv[2:]))
except TimeoutError:
    sys.exit("NATS: a server stopped responding")
except (OSError, Refused) as error:
    sys.exit(f"NATS: {error}")
