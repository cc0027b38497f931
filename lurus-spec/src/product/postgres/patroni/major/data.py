"""Runs a member with the data of its cluster: data.py COMMAND…

The image has the programs of two major versions of PostgreSQL. Each database has an identity, and the store of Patroni says which one is
that of the cluster. Before the member starts, the folder with this identity takes its place. If there is none, the member keeps the data
that it has beside, and copies those of the primary. So a new identity in the store is the whole upgrade, and the former one the way back.
"""

import contextlib
import fcntl
import glob
import json
import logging
import os
import re
import shutil
import signal
import subprocess
import sys
import time

CONFIG = "/etc/patroni/patroni.yml"
DATA = "/var/lib/postgresql/data/pgdata"
# Where a new database is built.
NEXT = f"{DATA}-next"
# The process of Patroni in this member, and the lock of whoever changes its data.
PATRONI, LOCK = "/tmp/patroni.pid", "/tmp/data.lock"
IDENTITY = "Database system identifier"


class Problem(Exception):
    """What went wrong, and what to do."""


class Cluster:
    """What the store of Patroni and the members say."""

    def __init__(self):
        from patroni.config import Config
        from patroni.dcs import get_dcs
        from patroni.request import PatroniRequest

        # It takes the passwords out of the environment.
        environment = dict(os.environ)
        config = Config(CONFIG, validator=None).copy()
        os.environ.update(environment)
        self.name, server = config["name"], config["postgresql"]
        self.new = int(re.search(r"/(\d+)/", server["bin_dir"])[1])
        os.environ["PGPORT"] = server["listen"].rsplit(":", 1)[1]
        self.store, self.request = get_dcs({**config, "patronictl": True}), PatroniRequest(config)
        self.load()

    def load(self):
        known = self.store.get_cluster()
        self.identity, self.leader = known.initialize or "", known.leader and known.leader.name
        self.settings = known.config and known.config.data or {}
        self.members = known.members
        self.others = [member for member in known.members if member.name != self.name]
        return self

    def ask(self, member, path="patroni", method="GET", data=None):
        """What a member answers; nothing if it does not."""
        try:
            return json.loads(self.request(member, method, path, data, timeout=5, retries=False).data)
        except Exception:
            return {}

    def set(self, **changed):
        """Changes settings of the cluster. Each member notices it at once."""
        settings = {**self.load().settings, **changed}
        settings = {name: value for name, value in settings.items() if value is not None}
        self.store.set_config_value(json.dumps(settings))
        for member in self.load().members:
            self.ask(member, "config", "PATCH", changed)

    def go_on(self):
        self.set(pause=None, upgrades=None)

    def belongs_to(self, folder):
        """Makes the database in this folder that of the cluster, and this member its primary."""
        self.store.initialize(create_new=False, sysid=control(folder)[IDENTITY])
        self.store.manual_failover("", self.name)


def start(command):
    """Patroni ends when its data are not those of the cluster, and begins again with the right ones."""
    member, stops = None, False

    def pass_on(number, _):
        nonlocal stops
        stops = stops or number != signal.SIGHUP
        if member:
            member.send_signal(number)
        elif stops:
            sys.exit()

    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, pass_on)
    while not stops:
        member, began = None, time.monotonic()
        # A process of its own, which takes its memory with it.
        settled = subprocess.run([sys.executable, __file__], stdout=subprocess.PIPE, text=True)
        if settled.returncode:
            sys.exit(settled.returncode)
        major, identity = json.loads(settled.stdout)
        member = subprocess.Popen(command, env={**os.environ, "PATRONI_POSTGRESQL_BIN_DIR": programs(major)})
        with open(PATRONI, "w") as file:
            file.write(str(member.pid))
        code = supervise(member, identity)
        if not stops and time.monotonic() < began + 10:
            time.sleep(1)
    sys.exit(code)


def supervise(member, identity):
    """Returns Patroni's exit code. It notices a new identity only if it has data: a clone that a rollback cuts off would wait forever."""
    while True:
        with contextlib.suppress(subprocess.TimeoutExpired):
            return member.wait(2)
        if identity and not os.path.exists(f"{DATA}/global/pg_control") and current_identity() not in ("", identity):
            logging.warning("The cluster has changed to another database while this member was cloning: Patroni restarts.")
            member.terminate()


def current_identity():
    """Empty if the store does not answer."""
    try:
        return subprocess.run([sys.executable, __file__, "--identity"], capture_output=True, text=True, timeout=20).stdout.strip()
    except subprocess.TimeoutExpired:
        return ""


def settle():
    """Puts the data of the cluster in their place. Returns the major version whose programs the member needs, and the identity."""
    cluster, said = None, None
    while True:
        try:
            cluster = cluster.load() if cluster else Cluster()
        except Exception as problem:
            if major_of(DATA):
                # Patroni waits for the store as well.
                return major_of(DATA), None
            why = f"the store does not answer: {problem}"
        else:
            if cluster.settings.get("upgrades") == cluster.name:
                if is_busy():
                    time.sleep(0.1)
                    continue
                logging.warning("An upgrade was interrupted. The cluster goes on with the data that are its own.")
                halt()
                cluster.go_on()
            if not cluster.identity or control(DATA).get(IDENTITY) == cluster.identity:
                return major_of(DATA) or cluster.new, cluster.identity
            if own := [folder for folder in kept() if control(folder).get(IDENTITY) == cluster.identity]:
                os.rename(own[0], NEXT)
                set_aside()
                os.rename(NEXT, DATA)
                return major_of(DATA), cluster.identity
            if os.path.exists(f"{DATA}/global/pg_control.old"):
                # pg_upgrade puts it away before it links the files, and no server has changed them since.
                os.rename(f"{DATA}/global/pg_control.old", f"{DATA}/global/pg_control")
                continue
            primary = [member for member in cluster.members if member.name == cluster.leader]
            leads = primary and cluster.ask(primary[0]).get("server_version", 0) // 10000
            if leads and major_of(DATA) not in (None, leads):
                set_aside()
            need = max(map(size, kept()), default=0)
            if leads and free() > need:
                return leads, cluster.identity
            why = "there is no primary yet"
            if leads:
                why = f"a copy of the new data needs {need >> 20} MiB. Make room, or let `major.py finish yes` delete the former data"
        if why != said:
            logging.warning("This member waits: %s", why)
        said = why
        time.sleep(1)


def set_aside():
    if major := major_of(DATA):
        shutil.rmtree(f"{DATA}-{major}", ignore_errors=True)
        os.rename(DATA, f"{DATA}-{major}")
        logging.warning("The data of PostgreSQL %s are kept in %s-%s", major, DATA, major)
    else:
        # The beginning of a copy that was interrupted.
        shutil.rmtree(DATA, ignore_errors=True)


def halt():
    """Stops what pg_upgrade has left running if it was killed."""
    for folder in (DATA, NEXT):
        if os.path.exists(f"{folder}/postmaster.pid"):
            with contextlib.suppress(Problem):
                run(f"{programs(major_of(folder))}/pg_ctl", "-D", folder, "-m", "fast", "stop")


@contextlib.contextmanager
def alone():
    """Nobody else changes the data of this member. The lock ends with its process."""
    with open(LOCK, "w") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Problem("Another command is at work in this member: wait until it has ended.")
        yield


def is_busy():
    try:
        with alone():
            return False
    except Problem:
        return True


def programs(major):
    folder = f"/usr/lib/postgresql/{major}/bin"
    if not os.path.isdir(folder):
        raise Problem(f"This image does not have PostgreSQL {major}, which wrote the data here: its tag has to say `-from{major}`.")
    return folder


def major_of(folder):
    try:
        with open(f"{folder}/PG_VERSION") as file:
            return int(file.read())
    except (FileNotFoundError, ValueError):
        # A copy that a power failure interrupted may have an empty file.
        return None


def control(folder):
    """What the server has last written about its data; nothing if none can start in this folder."""
    if not os.path.exists(f"{folder}/global/pg_control"):
        return {}
    told = run(f"{programs(major_of(folder))}/pg_controldata", folder, env={**os.environ, "LC_ALL": "C"})
    return dict(re.findall(r"^(.+?): +(.+)$", told, re.M))


def kept():
    """The folders beside the data of the cluster."""
    return sorted(glob.glob(f"{DATA}-*"))


def size(folder):
    files = (os.path.join(place, name) for place, _, names in os.walk(folder) for name in names)
    return sum(os.lstat(file).st_blocks * 512 for file in files if os.path.lexists(file))


def free():
    return shutil.disk_usage(os.path.dirname(DATA)).free


def run(*command, **options):
    """What it prints."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    if done.returncode:
        raise Problem(f"{os.path.basename(command[0])} ended with {done.returncode}:\n{done.stdout.strip()}")
    return done.stdout.strip()


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(levelname)s: %(message)s", level=logging.INFO)
    try:
        if sys.argv[1:] == ["--identity"]:
            print(Cluster().identity)
        elif sys.argv[1:]:
            start(sys.argv[1:])
        else:
            print(json.dumps(settle()))
    except Problem as problem:
        sys.exit(str(problem))
