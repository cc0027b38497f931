"""The failures. Each gets the host that it strikes, and a function that waits until the other hosts' clients are served again."""

import time
from collections.abc import Callable
from dataclasses import dataclass

from hosts import HOSTS, Host, call, cut_off, filtered


def lose(host, wait):
    with cut_off(host):
        wait()


def lose_after_reload(host, wait):
    for one in HOSTS:
        one.reload_haproxy()
    time.sleep(3)
    lose(host, wait)


def cut(host, _):
    with cut_off(host):
        time.sleep(10)
    time.sleep(15)


def drop_packets(host, _):
    with filtered(f"iifname eth0 ip saddr {host.address} numgen random mod 100 < 20 drop"):
        time.sleep(30)


def hang(host, wait):
    host.run("pg", "sh", "-c", 'kill -STOP "$(head -n 1 /var/lib/postgresql/data/pgdata/postmaster.pid)"')
    wait()


def overload(host, _):
    call("docker", "update", "--cpu-quota", "10000", host.container("pg"))
    host.run("pg", "sh", "-c", "for _ in 1 2 3 4; do timeout 45 sh -c 'while :; do :; done' & done; wait")
    call("docker", "update", "--cpu-quota", "-1", host.container("pg"))


def switch_over(host, _):
    print(host.run("pg", "python3", "/etc/patroni/switchover.py", f"https://{host.address}:8008").strip())


def reload_unchecked(host, _):
    for one in HOSTS:
        with filtered(f"ip saddr {one.address} ip daddr {host.address} tcp dport 8008 drop"):
            one.reload_haproxy()
            time.sleep(7)


def stall_checks(host, _):
    with filtered(f"ip daddr {host.address} tcp dport 8008 tcp flags psh drop"):
        time.sleep(35)


def stall_nats_checks(*_):
    with filtered("tcp dport 8222 tcp flags psh drop"):
        time.sleep(45)


@dataclass
class Case:
    what: str
    strike: Callable
    # The aims: the longest pause in seconds, whether the primary changes, and the clients that may see no error.
    longest: float = float("inf")
    moves_primary: bool = False
    unharmed: tuple = ()
    clients: tuple = ("kept", "new", "pooled")
    # The host that gets the primary first.
    primary: Host | None = None


CASES = {
    "loss": Case("the primary's host goes silent, in odd runs with etcd's leader", lose, 30, moves_primary=True),
    "repository": Case("the same, and that host also has the backup repository", lose, 30, moves_primary=True, primary=HOSTS[2]),
    "reloaded": Case("a loss while old HAProxy processes have the sessions", lose_after_reload, 30, moves_primary=True),
    "cut": Case("it is silent for 10 s", cut, unharmed=("kept",)),
    "packets": Case("20 % of its packets are lost for 30 s", drop_packets),
    "hang": Case("the postmaster stops", hang, 30, moves_primary=True),
    "overload": Case("the primary shares a tenth of a core with four busy loops for 45 s", overload, unharmed=("kept",)),
    "switchover": Case("a planned switchover", switch_over, 3, moves_primary=True, unharmed=("new", "pooled")),
    "reload": Case("HAProxy reloads, and its first checks fail", reload_unchecked, unharmed=Case.clients),
    "checks": Case("Patroni accepts connections, but answers none for 35 s", stall_checks, unharmed=Case.clients),
    "nats": Case("each host in turn goes silent under JetStream publishers", lose, 20, clients=("nats",)),
    "nats-checks": Case("no NATS server answers its check for 45 s", stall_nats_checks, 15, clients=("nats",)),
    "redis": Case("each host in turn goes silent under clients of Redis Cluster", lose, 30, clients=("redis",)),
}
