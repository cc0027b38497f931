"""The backups of all stores but PostgreSQL. restic encrypts them, and keeps them on the disk or in an S3 bucket."""

import contextlib
import errno
import fcntl
import hashlib
import json
import os
import re
import shutil
import subprocess
import time
import urllib.parse
from datetime import datetime

import s3
from history import shown
from repository import PASS, VOLUME, Problem, write_whole

GIVEN_UP = "given-up"


class Missing(Exception):
    """There is no repository yet."""


class Copy:
    """A copy, as restic describes it."""

    def __init__(self, keeper, about):
        self.keeper, self.id, self.store = keeper, about["id"], about["hostname"]
        self.time = datetime.fromisoformat(about["time"]).timestamp()
        tags = about.get("tags") or []
        told = dict(tag.split("=", 1) for tag in tags if "=" in tag)
        self.things, self.size = int(told["things"]), int(told["size"])
        self.said = urllib.parse.unquote(told["said"])
        # The store went back to an older copy: this one has what was wrong then.
        self.given_up = GIVEN_UP in tags


def is_whole(path):
    """Whether a file of the repository has the content after which it is named. A disk may refuse to read one that it has damaged."""
    content = hashlib.sha256()
    try:
        with open(path, "rb") as file:
            while part := file.read(1 << 20):
                content.update(part)
    except OSError as error:
        if error.errno != errno.EIO:
            raise
    return content.hexdigest() == os.path.basename(path)


class Restic:
    def __init__(self, site, former, root=VOLUME):
        self.root, self.work = root, f"{root}/side/.restic"
        self.opened, self.s3, self.former = None, site["s3"], former
        self.lookup = "dns" if site["s3_uri_style"] == "host" else "path"
        self.needed = any("program" in store for store in site["stores"].values())
        self.settings = {
            "RESTIC_REPOSITORY": f"{root}/restic",
            "TZ": "UTC",
            "TMPDIR": self.work,
            "GOGC": "20",  # Half the memory for a little more work.
            "GOMAXPROCS": "2",  # Otherwise restic has a worker with buffers for each core of the host, and outgrows its memory limit.
        }
        if self.s3:
            self.settings |= {
                "RESTIC_REPOSITORY": f"s3:{s3.endpoint(site)}/{self.s3['bucket']}/{site['cluster']}/restic",
                "AWS_ACCESS_KEY_ID": os.environ.get("PGBACKREST_REPO1_S3_KEY", ""),
                "AWS_SECRET_ACCESS_KEY": os.environ.get("PGBACKREST_REPO1_S3_KEY_SECRET", ""),
                "AWS_DEFAULT_REGION": self.s3["region"],
            }

    def ask(self, *words, folder=None):
        """What it prints."""
        os.makedirs(self.work, exist_ok=True)
        # Each connection has a part of a copy in memory.
        options = ["--cache-dir", f"{self.work}/cache", "-o", f"s3.bucket-lookup={self.lookup}", "-o", "s3.connections=2"]
        env = {**os.environ, **self.settings, "RESTIC_PASSWORD": os.environ[PASS]}
        try:
            done = subprocess.run(["restic", *options, *words], cwd=folder, env=env, capture_output=True, text=True)
        except FileNotFoundError:
            raise Problem("this image has no restic: install the package of that name in it")
        if done.returncode == 0:
            return done.stdout
        if "wrong password" in done.stderr:
            raise Problem("the backups here were made with another passphrase: set its secret to the former value")
        if done.returncode == 10 or re.search("config file.*(no such file|not exist)", done.stderr):
            raise Missing
        # It has tried again for a while, and then guesses.
        lines = [line for line in done.stderr.splitlines() if line and not re.search("retrying after|^Is there a repo", line)]
        raise Problem("\n  ".join([f"restic {words[0]} exited with {done.returncode}:", *lines[-10:]]))

    @contextlib.contextmanager
    def alone(self):
        """Nobody else on this host changes the repository meanwhile."""
        path = f"{self.root}/lock/restic.lock"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "a") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if lock.tell():
                # A run that was killed, or whose bucket was away, has left its own lock in there.
                with contextlib.suppress(Missing):
                    self.ask("unlock", "--remove-all")
            else:
                print("in use", file=lock, flush=True)
            yield
            lock.truncate(0)

    def used(self):
        """An image of people's own may have PostgreSQL's programs only."""
        return self.needed or shutil.which("restic")

    def check(self):
        """Ensures that there is a passphrase, and that backups can be kept and opened."""
        if not os.environ.get(PASS):
            raise Problem("there is no backup passphrase: set its secret")
        # Each time costs half a second of work, and money in a bucket.
        if self.opened and time.monotonic() - self.opened < 600 or not self.used():
            return
        if self.s3:
            # Restic only says that access is denied, and makes a bucket that is missing.
            self.former.reach()
        try:
            self.ask("cat", "config", "--no-lock")
        except Missing:
            with self.alone():
                try:
                    self.ask("cat", "config")
                except Missing:
                    self.ask("init")
        self.opened = time.monotonic()

    def copies(self):
        try:
            found = json.loads(self.ask("snapshots", "--no-lock", "--json"))
        except Missing:
            found = None
        return [Copy(self, about) for about in found or []]

    def keep(self, store, folder, began, doubtful, **about):
        """What older copies have already is not stored again. If that may be damaged, it is."""
        tags = ",".join(f"{key}={urllib.parse.quote(str(value))}" for key, value in about.items())
        at = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(began))
        with self.alone():
            if doubtful:
                self.drop_damaged()
            # The files are new each time. If their former names were looked up, a damaged copy would be in the way.
            self.ask("backup", "--quiet", "--force", "--host", store, "--time", at, "--tag", tags, ".", folder=folder)
            if doubtful:
                self.forget_incomplete(store)

    def drop_damaged(self):
        """What is then missing in the index is stored again."""
        for folder, _, files in [] if self.s3 else os.walk(f"{self.root}/restic/data"):
            for name in files:
                if not is_whole(f"{folder}/{name}"):
                    print(f"a pack file of the backups is damaged: {name}", flush=True)
                    os.unlink(f"{folder}/{name}")
        self.ask("rebuild-index")

    def forget_incomplete(self, store):
        """Nothing is ever deleted while a copy lacks something."""
        for copy in self.copies():
            if copy.store == store:
                try:
                    self.ask("stats", "--mode", "blobs-per-file", copy.id)
                except Problem as problem:
                    if not re.search(r"\b(id|blob) \S+ not found", str(problem)):
                        raise
                    print(f"the backup of {store} from {shown(copy.time)} was damaged, and is deleted", flush=True)
                    self.ask("forget", copy.id)

    def examine(self, folder):
        """Fails if any copy lacks something, also those that no restore test reads. On a disk, this reads a quarter of all of them too: a bucket
        compares what it has by itself, and reading costs money there."""
        reads = [] if self.s3 else ["--read-data-subset=25%"]
        with self.alone():
            try:
                self.ask("check", "--cache-dir", folder, *reads)
            except Problem as problem:
                if not re.search("(contains|returned) errors", str(problem)):
                    raise
                raise Problem(f"{problem}\n  Some backups are damaged. The next backup of each store does not reuse the damaged data")

    def fetch(self, copy, folder):
        with self.alone():
            self.ask("restore", "--target", folder, copy.id)

    def remove(self, copies):
        """Also deletes what is left of runs that were stopped."""
        if copies:
            with self.alone():
                self.ask("forget", *(copy.id for copy in copies))
                try:
                    self.ask("prune")
                except Problem as problem:
                    if "Data seems to be missing" not in str(problem):
                        raise
                    print("other backups are damaged: nothing is pruned until a restore test has found them", flush=True)

    def give_up(self, copies, word="--add"):
        if copies:
            with self.alone():
                self.ask("tag", word, GIVEN_UP, *(copy.id for copy in copies))

    def renew(self, new):
        """Encrypts the master key with this passphrase only. An interrupted call can begin again."""
        path = f"{self.work}/pass"
        write_whole(path, new.encode())
        try:
            with self.alone():
                self.ask("key", "add", "--new-password-file", path)
                os.environ[PASS] = new
                for key in json.loads(self.ask("key", "list", "--json")):
                    if not key["current"]:
                        self.ask("key", "remove", key["id"])
        finally:
            os.unlink(path)
