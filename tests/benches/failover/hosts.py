"""Three hosts as network namespaces on a bridge of this process's own, and their members from the generated Compose files."""

import json
import os
import re
import ssl
import subprocess
import time
import urllib.request
from contextlib import contextmanager
from pathlib import Path

FOLDER = Path(os.environ["HOSTS"])
CA = str(FOLDER / "node-1/provided/tls.d/pg-1/ca.crt")
SECRETS = {name: value.strip("'") for name, value in re.findall(r"^(\w+)=(.*)", (FOLDER / "node-1/.env").read_text(), re.MULTILINE)}
TLS = ssl.create_default_context(cafile=CA)


def call(*words):
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        raise OSError(f"{words}: {done.stdout}{done.stderr}")
    return done.stdout


def get(url):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=TLS))
    with opener.open(url, timeout=5) as answer:
        return answer.read().decode()


def eventually(what, attempt, seconds=300):
    end, error = time.monotonic() + seconds, None
    while time.monotonic() < end:
        try:
            if result := attempt():
                return result
        except OSError as caught:
            error = caught
        time.sleep(1)
    raise TimeoutError(f"waited {seconds} s for {what}: {error}")


class Host:
    def __init__(self, number):
        self.number, self.address, self.folder = number, f"10.0.0.1{number}", FOLDER / f"node-{number}"
        self.name = f"lurus-failover-{os.getpid()}-{number}"
        self.haproxy_file = self.folder / f"config/haproxy-{number}/haproxy/haproxy.cfg"
        self.haproxy_text = self.haproxy_file.read_text()

    def compose(self, *words):
        return call("docker", "compose", "--project-name", self.name, "--project-directory", self.folder, *words)

    def start(self, components):
        services = json.loads(self.compose("config", "--format", "json"))["services"]
        image = services[f"haproxy-{self.number}"]["image"]
        call("docker", "run", "--detach", "--name", self.name, "--network", "none", "--entrypoint", "sleep", image, "1000000")
        pid = call("docker", "inspect", "--format", "{{.State.Pid}}", self.name).strip()
        self.enter = ["nsenter", "--net", "--target", pid]
        call(*f"ip link add to{self.number} up master lan type veth peer name eth0 netns {pid}".split())
        call(*self.enter, "ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        call(*self.enter, "ip", "link", "set", "eth0", "up")
        shared = {"network_mode": f"container:{self.name}", "logging": {"driver": "json-file"}}
        overrides = {name: shared | {"container_name": f"{self.name}-{name}"} for name in services}
        (self.folder / "docker-compose.override.yml").write_text(json.dumps({"services": overrides}))
        self.compose("up", "--detach", "--no-deps", *(name for name in services if name.split("-")[0] in components))

    def remove(self):
        self.compose("down", "--volumes", "--timeout", "0")
        call("docker", "rm", "--force", "--volumes", self.name)

    def container(self, component):
        return f"{self.name}-{component}-{self.number}"

    def run(self, component, *words):
        return call("docker", "exec", self.container(component), *words)

    def reload_haproxy(self):
        call("docker", "kill", "--signal", "USR2", self.container("haproxy"))

    def sql(self, statement):
        return self.run("pg", "psql", "-XAt", "app", "-c", statement).strip()


HOSTS = [Host(number) for number in (1, 2, 3)]


@contextmanager
def running(components):
    call("ip", "link", "add", "lan", "up", "type", "bridge")
    call("ip", "address", "add", "10.0.0.1/24", "dev", "lan")
    try:
        for host in HOSTS:
            host.start(components)
        yield
    except OSError:
        for host in HOSTS:
            print(host.compose("logs", "--tail", "20"))
        raise
    finally:
        for host in HOSTS:
            host.remove()


@contextmanager
def filtered(rule):
    """Applies a rule of nftables where packets arrive, so that their sender learns nothing."""
    for host in HOSTS:
        call(*host.enter, "nft", "add table fault; add chain fault in { type filter hook input priority 0; }; add rule fault in " + rule)
    try:
        yield
    finally:
        for host in HOSTS:
            call(*host.enter, "nft", "delete table fault")


def cut_off(host):
    pairs = (f"{host.address} . {other.address}, {other.address} . {host.address}" for other in HOSTS if other != host)
    return filtered(f"ip saddr . ip daddr {{ {', '.join(pairs)} }} drop")


def healthy_primary():
    """The primary's host and its timeline, if both standbys are in the quorum. A host that was cut off has an old view for a while."""
    views = {primary_seen_by(host) for host in HOSTS}
    return views.pop() if len(views) == 1 else None


def primary_seen_by(host):
    members = json.loads(get(f"https://{host.address}:8008/cluster"))["members"]
    members.sort(key=lambda member: member["role"])
    if [(one["role"], one["state"]) for one in members] != [("leader", "running"), *[("quorum_standby", "streaming")] * 2]:
        return None
    timeline = members[0].get("timeline")
    return timeline and (HOSTS[int(members[0]["name"][-1]) - 1], timeline)


def move_etcd_leader(host):
    """Fails unless every member reaches it there."""
    endpoints = ",".join(f"https://{one.address}:2379" for one in HOSTS)
    etcdctl = ["etcdctl", f"--endpoints={endpoints}"]
    member = re.search(rf"(\w+), started, etcd-{host.number}", host.run("etcd", *etcdctl, "member", "list"))
    host.run("etcd", *etcdctl, "move-leader", member[1])
    host.run("etcd", *etcdctl, "endpoint", "health")


def heal_etcd(leader):
    """Tries every link, since only those to the leader show in etcd's health. After a cut, some stay down for a while."""
    for host in sorted(HOSTS, key=lambda host: host == leader):
        move_etcd_leader(host)
    return True


def has_redis_master(host):
    """With a replica that is in sync."""
    client = ["redis-cli", "--tls", "--cacert", "/etc/cluster-tls/ca.crt", "-h", host.address, "-p", f"750{host.number}"]
    return "state=online" in host.run("redis", *client, "info", "replication")
