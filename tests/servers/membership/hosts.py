"""Hosts as network namespaces, and their members as processes from the generated Compose files, each in a root with BusyBox."""

import os
import re
import shutil
import subprocess
import time
from pathlib import Path

import yaml

PASSWORD = "secret"
PROGRAMS = ("busybox", "redis-server", "redis-cli", "nats-server", "consul", "curl", "jq")

ENTER = """
for folder in /lib /lib64 /usr/lib /dev; do
  [ ! -e $folder ] || { mkdir -p .$folder && mount --bind -o ro $folder .$folder; } || exit
done
mkdir -p bin proc tmp && mount --bind ../bin bin && mount -t proc none proc && mount -t tmpfs none tmp || exit
exec chroot . /bin/env PATH=/bin "$@"
"""

# Debian 12 builds BusyBox without wget's timeout, and it crashes on that option.
WGET = """#!/bin/sh
exec busybox wget $(echo "$*" | sed 's/-T [0-9]*//')
"""


def call(line):
    subprocess.run(line.split(), check=True, capture_output=True)


def address(host):
    return f"10.0.1.1{host}"


def prepare():
    """Creates the programs of the members, a certificate for all of them, and six hosts."""
    Path("bin").mkdir()
    for program in filter(shutil.which, PROGRAMS):
        shutil.copy(shutil.which(program), f"bin/{program}")
    for applet in set(subprocess.check_output(["busybox", "--list"], text=True).split()) - {"busybox", "wget"}:
        Path("bin", applet).symlink_to("busybox")
    Path("bin/wget").write_text(WGET)
    Path("bin/wget").chmod(0o755)

    Path("tls").mkdir()
    names = ",".join(["DNS:server.dc1.consul", *(f"IP:{address(host)}" for host in "123456")])
    call(f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName={names} -keyout tls/tls.key -out tls/tls.crt")
    shutil.copy("tls/tls.crt", "tls/ca.crt")

    # The names of the namespaces stay in this mount namespace.
    call("mount -t tmpfs none /run")
    call("ip link add lan up type bridge")
    call("ip address add 10.0.1.1/24 dev lan")
    for host in "123456":
        call(f"ip netns add {host}")
        call(f"ip link add to{host} up master lan type veth peer name eth0 netns {host}")
        call(f"ip -n {host} address add {address(host)}/24 dev eth0")
        call(f"ip -n {host} link set eth0 up")
        call(f"ip -n {host} link set lo up")


def set_silent(host, is_silent):
    """A silent host neither closes its connections nor refuses new ones."""
    for chain in ("INPUT", "OUTPUT"):
        call(f"ip netns exec {host} iptables -P {chain} {'DROP' if is_silent else 'ACCEPT'}")


def eventually(what, attempt, seconds=240):
    """Repeats an attempt, which returns whether it has succeeded and what it has seen."""
    deadline = time.monotonic() + seconds
    while not (result := attempt())[0]:
        assert time.monotonic() < deadline, f"{what}: {result[1]}"
        time.sleep(2)
    return result[1]


def words_in_member(line):
    """The command of an `ssh HOST sudo docker exec CONTAINER …`. Shells unquote it, because shlex keeps the backslash before a `$`."""
    ssh = r"""ssh() { shift; sh -c 'sudo() { shift 3; printf "%s\0" "$@"; }; '"$*"; }"""
    return subprocess.check_output(["sh", "-c", f"{ssh}\n{line}"], text=True).split("\0")[:-1]


def services(description):
    """The Compose service of each member, by its name and host."""
    found = {}
    for path, text in description["files"].items():
        if match := re.fullmatch(r"node-(\d)/docker-compose.yml", path):
            compose = yaml.safe_load(re.sub(r"\$\{\w+:\?[^}]*}", PASSWORD, text))
            found |= {(name, match[1]): service for name, service in (compose["services"] or {}).items()}
    return dict(sorted(found.items()))


class Member:
    def __init__(self, name, host):
        self.name, self.host, self.root, self.process = (name, host, Path(f"{name}-on-{host}"), None)
        shutil.rmtree(self.root, ignore_errors=True)
        shutil.copytree("tls", self.root / "etc/cluster-tls")

    def install(self, description, service):
        self.service = service
        self.env = {"PATH": os.environ["PATH"], **service["environment"]}
        for source, target, *_ in (volume.split(":") for volume in service["volumes"] if isinstance(volume, str)):
            folder = self.root / target[1:]
            folder.mkdir(parents=True, exist_ok=True)
            for path, text in description["files"].items():
                if Path(path).parent == Path(f"node-{self.host}", source):
                    # A shell may be reading the old file.
                    (folder / "next").write_text(text)
                    (folder / "next").rename(folder / Path(path).name)

    @property
    def runs(self):
        return self.process is not None and self.process.poll() is None

    @property
    def log(self):
        return (self.root / "log").read_text()

    def start(self, instead=None):
        spaces = ["nsenter", f"--net=/run/netns/{self.host}", "unshare", "--mount", "--pid", "--kill-child"]
        command = [*spaces, "sh", "-c", ENTER, "sh", *(instead or self.service["command"])]
        with open(self.root / "log", "a") as log:
            self.process = subprocess.Popen(command, cwd=self.root, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.state = "Running"
        time.sleep(0.5)

    def finish(self, instead=None):
        (self.root / "log").write_text("")
        self.start(instead)
        status = self.process.wait()
        self.process, self.state = None, "Stopped"
        return status == 0, self.log

    def stop(self):
        self.run("kill", "-" + self.service.get("stop_signal", "SIGTERM")[3:], "1")
        self.process.wait(90)
        self.process, self.state = None, "Stopped"

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process, self.state = None, "Lost"

    def run(self, *words):
        """Whether a command succeeds in it, and its output."""
        if not (process := self.process):
            return False, "it is stopped"
        spaces = f"/proc/{process.pid}/ns"
        enter = ["nsenter", f"--net={spaces}/net", f"--mount={spaces}/mnt", f"--pid={spaces}/pid_for_children"]
        command = [*enter, "chroot", self.root.resolve(), "/bin/env", "PATH=/bin", *words]
        done = subprocess.run(command, env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return done.returncode == 0, done.stdout.strip()

    def is_ready(self):
        return self.run(*self.service["healthcheck"]["test"][1:])


class Store:
    """Takes the steps that `MembershipContract` documents."""

    def __init__(self, descriptions):
        self.descriptions, self.members = descriptions, {}

    def running(self):
        return [member for member in list(self.members.values()) if member.process]

    def ask(self, member, step, name="NAME"):
        line = self.contracts[member.name][step]
        if not line:
            return True, ""
        if not member.runs:
            # Docker's restart policy.
            member.start()
        words = line if step == "remove" else words_in_member(line)
        return member.run(*(name if word == "NAME" else word for word in words))

    def each(self, step, members):
        for member in members:
            eventually(f"{step} in {member.name}", lambda member=member: self.ask(member, step))

    def roll_out(self, placement):
        description = self.descriptions[placement]
        wanted = services(description)
        tasks = {key: wanted.pop(key) for key in list(wanted) if "healthcheck" not in wanted[key]}
        staying = [member for member in self.running() if (member.name, member.host) in wanted]
        self.each("has_quorum", staying)
        self.each("caught_up", staying)
        for old in reversed([member for member in self.members.values() if member not in staying]):
            if old.runs:
                self.each("switchover", [old])
                self.each("hand_over", [old])
            if old.name not in description["contracts"]:
                eventually("remove", lambda old=old: self.ask(staying[0], "remove", old.name))
            if old.runs:
                old.stop()
            del self.members[old.name]

        was_standalone = len(staying) == 1 and not self.contracts[staying[0].name]["caught_up"]
        new = self.start_empty(placement)
        if was_standalone:
            self.restart(staying[0], wanted)
        for key, service in tasks.items():
            task = Member(*key)
            task.install(description, service)
            succeeded, said = task.finish()
            assert succeeded, said
        self.each("join", new)
        self.each("caught_up", new)
        self.each("forget", self.running())
        for member in staying:
            if member.service != wanted[member.name, member.host]:
                self.each("switchover", [member])
                self.restart(member, wanted)
                self.each("caught_up", self.running())
        self.each("settle", self.running())
        self.each("caught_up", self.running())
        for member in new:
            eventually(f"{member.name} is ready", member.is_ready)

    def start_empty(self, placement):
        """Starts the described members that do not run."""
        self.description = self.descriptions[placement]
        self.contracts = self.description["contracts"]
        staying, new = self.running(), []
        for (name, host), service in services(self.description).items():
            if "healthcheck" not in service or self.members.get(name) in staying:
                continue
            if staying:
                eventually("release", lambda name=name: self.ask(staying[0], "release", name))
            set_silent(host, False)
            member = self.members[name] = Member(name, host)
            member.install(self.description, service)
            member.start()
            new.append(member)
        return new

    def restart(self, member, wanted):
        member.stop()
        member.install(self.description, wanted[member.name, member.host])
        member.start()
        eventually(f"{member.name} is ready", member.is_ready)

    def lose(self, hosts, is_silent=True):
        for host in hosts:
            set_silent(host, is_silent)
        for member in self.running():
            if member.host in hosts:
                member.kill()

    def power_on(self, host):
        set_silent(host, False)
        for member in self.members.values():
            if member.host == host:
                member.start()

    def recover(self, survivor):
        """Runs `quorum-recovery`. Returns whether it went through, and what it has printed."""
        printed = []
        for step in self.description["recoveries"][survivor]:
            for pick, name, verb, words in step["acts"]:
                member = self.members[name]
                if pick and pick != member.state:
                    continue
                if step["waits"]:
                    eventually(step["title"], lambda member=member, words=words: member.run(*words))
                elif verb in ("Run", "Instead"):
                    succeeded, said = member.run(*words) if verb == "Run" else member.finish(words)
                    if succeeded == step["must_fail"]:
                        return False, f"{step['title']}: {said}"
                    printed += [said] if succeeded and said else []
                if verb in ("Stop", "Restart"):
                    member.stop()
                if verb in ("Start", "Restart"):
                    member.start()
        return True, "\n".join(printed)

    def drift(self):
        return self.running()[0].run(*self.description["compare"])[1]
