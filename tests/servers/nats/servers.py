"""NATS servers from generated files. Each has BusyBox, and its own /etc, /tmp, volume and process 1, as in its container."""

import os
import shutil
import ssl
import subprocess
import sys
import time
from pathlib import Path

import nats

START = """
mount --bind data /var/tmp && mount --bind etc /etc && mount -t tmpfs none /tmp && cd / || exit
PATH=/etc/bin exec /etc/bin/sh /etc/nats/start.sh
"""

# Debian 12 builds BusyBox without wget's timeout, and it crashes on that option.
WGET = """#!/etc/bin/sh
exec busybox wget $(echo "$*" | sed 's/-T [0-9]*//')
"""


def prepare():
    """Gives this network namespace the addresses of the hosts, and creates a certificate for the first."""
    Path("tls").mkdir()
    commands = ["ip link set lo up", *(f"ip address add 10.0.1.1{n}/32 dev lo" for n in "123")]
    commands.append(
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=nats -addext subjectAltName=IP:10.0.1.11 -keyout tls/tls.key -out tls/tls.crt"
    )
    for command in commands:
        subprocess.run(command.split(), check=True, capture_output=True)
    shutil.copy("tls/tls.crt", "tls/ca.crt")


def eventually(ask, expected):
    deadline = time.monotonic() + 120
    while (got := ask()) != expected:
        assert time.monotonic() < deadline, got
        time.sleep(1)


def files_of(deployment, member):
    files = deployment["files"].items()
    return {Path(path).name: text for path, text in files if "/hosts/" in path and f"/config/{member}/" in path}


class Servers:
    def __init__(self, deployment):
        self.deployment, self.processes = deployment, {}
        self.names = [name for name in ("nats-1", "nats-2", "nats-3") if self.files(name)]
        self.has_tls = "tls.sh" in self.files("nats-1")
        self.env = {"PATH": os.environ["PATH"], **deployment["env"]["nats"], **deployment["env"]["nats-streams"]}
        for name in self.names:
            self.start(name)
        eventually(self.failing_gates, [])

    def files(self, member):
        return files_of(self.deployment, member)

    def start(self, name):
        etc = Path(name, "etc")
        if not etc.exists():
            shutil.copytree("tls", etc / "cluster-tls")
            (etc / "bin").mkdir()
            for program in ("busybox", "nats-server"):
                shutil.copy(shutil.which(program), etc / "bin")
            for applet in set(subprocess.check_output(["busybox", "--list"], text=True).split()) - {"busybox", "wget"}:
                (etc / "bin" / applet).symlink_to("busybox")
            (etc / "bin/wget").write_text(WGET)
            (etc / "bin/wget").chmod(0o755)
        for folder, member in (("nats", name), ("task", "nats-streams")):
            (etc / folder).mkdir(exist_ok=True)
            for file, text in self.files(member).items():
                (etc / folder / file).write_text(text)
        Path(name, "data").mkdir(exist_ok=True)
        with open(f"{name}/log", "w") as log:
            command = ["unshare", "--mount", "--pid", "--kill-child", "sh", "-c", START]
            self.processes[name] = subprocess.Popen(command, cwd=name, env=self.env, stdout=log, stderr=log)
        eventually(lambda: "Server is ready" in (said := Path(name, "log").read_text()) or said, True)

    def stop(self, *names, erase=False):
        for name in names or self.names:
            self.run("kill", "1", member=name)
            self.processes[name].wait()
            if erase:
                shutil.rmtree(f"{name}/data")

    def run(self, *words, member="nats-1"):
        """The exit status and the output of a command in a server."""
        spaces = f"/proc/{self.processes[member].pid}/ns"
        enter = ["nsenter", f"--mount={spaces}/mnt", f"--pid={spaces}/pid_for_children", "/etc/bin/env", "PATH=/etc/bin"]
        done = subprocess.run([*enter, *words], env=self.env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return done.returncode, done.stdout.strip()

    def ok(self, *words):
        status, said = self.run(*words)
        assert status == 0, said
        return said

    def task(self):
        return self.ok("sh", "/etc/task/streams.sh")

    def compare(self):
        return self.ok(*self.deployment["compare"])

    def inline(self, script, *words, member="nats-1"):
        return self.run("sh", "-c", self.files(member)["answers.sh"] + Path(script).read_text(), "sh", *words, member=member)

    def failing_gates(self):
        failing = []
        for acts, expected in self.deployment["gates"]:
            said = [self.run(*words, member=member)[1] for member, words in acts]
            if said != expected.splitlines():
                failing.append(said)
        return failing

    def backups(self, verb):
        """Runs the backup program, and returns its count of messages."""
        env = dict(self.deployment["env"]["backups-nats"])
        if self.has_tls:
            env["NATS_AUTHORITY"] = "../tls/ca.crt"
        Path("backup").mkdir(exist_ok=True)
        command = [sys.executable, "-c", self.files("backups-1")["nats-copies.py"], verb]
        return int(subprocess.check_output(command, cwd="backup", env=os.environ | env).split()[-1])

    async def connect(self):
        tls = ssl.create_default_context(cafile="tls/ca.crt") if self.has_tls else None
        return await nats.connect("nats://app:secret@10.0.1.11:4222", tls=tls)

    async def jetstream(self):
        """Each write is flushed, which can take longer than the default 5 s while other tests use the disk."""
        return (await self.connect()).jetstream(timeout=60)
