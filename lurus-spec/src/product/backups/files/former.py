"""Backups that were made before `restic` kept them. Each is a folder, `copies/STORE/TIME`, with the parts of an encrypted archive and
with `copy.json`, which was written last. They are read, and deleted when they expire. pgBackRest gets any file that lies beside
its own, also from a bucket."""

import functools
import json
import os
import re
import subprocess
from datetime import datetime, timezone

from repository import PASS, VOLUME, Problem
from s3 import explained

FORM = "%Y%m%dT%H%M%SZ"


class Copy:
    given_up, said = False, ""

    def __init__(self, keeper, folder):
        self.keeper, self.folder = keeper, folder
        _, self.store, at = folder.split("/")
        self.time = datetime.strptime(at, FORM).replace(tzinfo=timezone.utc).timestamp()

    @functools.cached_property
    def about(self):
        return json.loads(self.keeper.ask("repo-get", f"{self.folder}/copy.json"))

    things = property(lambda self: self.about["things"])
    size = property(lambda self: self.about.get("bytes", 0))


class Former:
    def __init__(self, site):
        s3 = site["s3"]
        options = {"path": VOLUME}
        if s3:
            endpoint, uri = s3["endpoint"].removeprefix("https://"), site["s3_uri_style"]
            options = {"path": f"/{site['cluster']}", "type": "s3", "s3-endpoint": endpoint, "s3-uri-style": uri}
            options |= {"s3-bucket": s3["bucket"], "s3-region": s3["region"]}
        self.options = [f"--repo1-{key}={value}" for key, value in options.items()]

    def ask(self, command, *words):
        """What it prints."""
        own = ("PGBACKREST_REPO1_S3_KEY", "PGBACKREST_REPO1_S3_KEY_SECRET")
        env = {key: value for key, value in os.environ.items() if key in own or not key.startswith("PGBACKREST_")}
        said = ["--no-config", "--log-level-file=off", "--log-level-console=error"]
        done = subprocess.run(["pgbackrest", *said, *self.options, command, *words], env=env, capture_output=True)
        if done.returncode:
            raise Problem(f"{words[0]}: {(done.stdout + done.stderr).decode(errors='replace').strip()}")
        return done.stdout

    def probe(self, *words):
        """What it prints, without waiting long for a bucket. Fails with the object store's own reason."""
        try:
            return self.ask(*words, "--io-timeout=5")
        except Problem as problem:
            reason = re.search("<Code>(.*?)</Code>\\s*<Message>(.*?)</Message>", str(problem), re.DOTALL)
            if reason:
                raise Problem(f"the object store refuses to read the bucket: {explained(*reason.groups())}")
            _, error, why = str(problem).partition("ERROR: ")
            if error:
                raise Problem(f"the bucket cannot be reached: {why}")
            if "--ignore-missing" in words:
                return b""
            raise

    def read(self, path):
        """The content of a file; nothing if it is missing."""
        return self.probe("repo-get", path, "--ignore-missing")

    def reach(self):
        """Fails with the object store's reason if the bucket cannot be read."""
        # The answer about a file names a wrong key, and the one about a folder a missing bucket.
        self.read("none")
        self.probe("repo-ls", "copies")

    def copies(self):
        files = json.loads(self.ask("repo-ls", "copies", "--recurse", "--output=json"))
        return [Copy(self, f"copies/{os.path.dirname(path)}") for path in files if path.endswith("/copy.json")]

    def fetch(self, copy, folder):
        """Puts its files into a folder."""
        if crypt(self.ask("repo-get", "proof")) != b"lurus":
            raise Problem("this backup was made with another passphrase: set its secret to the former value, and restore again")
        # It says itself what it cannot write.
        tar = subprocess.Popen(["tar", "-C", folder, "-xz"], stdin=subprocess.PIPE)
        opened = subprocess.Popen(OPEN, stdin=subprocess.PIPE, stdout=tar.stdin, stderr=subprocess.DEVNULL)
        tar.stdin.close()
        try:
            for part in range(copy.about["parts"]):
                opened.stdin.write(self.ask("repo-get", f"{copy.folder}/copy.tar.gz.enc.{part:04}"))
            opened.stdin.close()
        except BrokenPipeError:
            pass  # Its exit code says so.
        if opened.wait() or tar.wait():
            raise Problem(f"{copy.folder} is damaged, or the disk is full: the lines above say which. If it is damaged, choose another backup")

    def remove(self, copies):
        for copy in copies:
            self.ask("repo-rm", copy.folder, "--recurse")


OPEN = ["openssl", "enc", "-d", "-aes-256-cbc", "-pbkdf2", "-iter", "100000", "-pass", f"env:{PASS}"]


def crypt(data):
    return subprocess.run(OPEN, input=data, capture_output=True).stdout
