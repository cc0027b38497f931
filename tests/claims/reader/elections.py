"""What each store does when it has lost members, by the rules of its own manual or source.

Each rule yields seconds with their cause. An unlucky moment really reaches them, so they can refute a claim, and prove none.
"""

import itertools
from collections.abc import Callable, Iterator

from .program import NEVER, Address, Program
from .site import Site

Lost = frozenset[str]
Pauses = Iterator[tuple[float, str]]


def pauses(site: Site, program: Program, lost: Lost) -> Pauses:
    if program.voters:
        alive = left(site, program.voters, lost)
        if 2 * alive <= len(program.voters):
            yield NEVER, f"{program.kind} has no majority"
            return
        if alive == len(program.voters):
            return
    if program.kind in RULES:
        yield from RULES[program.kind](site, program, lost)


def left(site: Site, addresses: list[Address], lost: Lost) -> int:
    return sum(site.owner[ip] not in lost for ip, _ in addresses)


def etcd(site: Site, program: Program, lost: Lost) -> Pauses:
    """Raft: a follower waits for a random time below two election timeouts."""
    yield 2 * program.settings["election"], "etcd elects a leader"


def consul(site: Site, program: Program, lost: Lost) -> Pauses:
    """The same, with a timeout of one second."""
    yield 2, "Consul elects a leader"


def nats(site: Site, program: Program, lost: Lost) -> Pauses:
    """A stream may be on any of the servers, and its election timeout is 4 to 9 s (server/raft.go)."""
    gone = len(program.voters) - left(site, program.voters, lost)
    if any(2 * min(gone, replicas) >= replicas for replicas in program.settings["streams"]):
        yield NEVER, "a stream has no majority"
    yield 9, "streams elect their leaders"


def sentinel(site: Site, program: Program, lost: Lost) -> Pauses:
    settings, alive = program.settings, left(site, program.voters, lost)
    needed = int(settings["min-replicas-to-write"])
    if alive < int(settings["monitor"]) or alive - 1 < needed:
        yield NEVER, "Sentinel has no quorum, or the master too few replicas"
    promoted = int(settings["down-after-milliseconds"]) / 1000 + 1
    yield promoted, "Sentinel promotes a replica"
    # sentinelFailoverReconfNextSlave: a silent replica keeps its turn of `parallel-syncs` until `failover-timeout`.
    silent_replicas = len(program.voters) - alive - 1
    if needed and silent_replicas >= int(settings.get("parallel-syncs", 1)):
        yield promoted + int(settings["failover-timeout"]) / 1000, "Sentinel waits for a silent replica"


def redis_cluster(site: Site, program: Program, lost: Lost) -> Pauses:
    """The first member of each shard takes its role back, so it is the master at the next failure."""
    shards = program.settings["shards"]
    masters = [shard[0] for shard in shards]
    if any(not left(site, shard, lost) for shard in shards) or 2 * left(site, masters, lost) <= len(masters):
        yield NEVER, "Redis Cluster has lost a shard, or most masters"
    if any(left(site, shard, lost) < len(shard) for shard in shards):
        yield 1.5 * int(program.settings["cluster-node-timeout"]) / 1000 + 1, "Redis Cluster elects a master"


def patroni(site: Site, program: Program, lost: Lost) -> Pauses:
    """A query of Citus may need any group, each of which has its own primary."""
    groups: dict[int | None, list[Program]] = {}
    for member in site.members(program.component):
        groups.setdefault(member.settings["group"], []).append(member)
    for members in groups.values():
        yield from patroni_group(members, lost)


def patroni_group(members: list[Program], lost: Lost) -> Pauses:
    """Tries each member as the primary, and each other as the synchronous standby (`is_healthiest_node` in ha.py)."""
    dcs, hosts = members[0].settings, [member.host for member in members]
    mode, confirming = dcs["synchronous_mode"], dcs["synchronous_node_count"]
    alive = sum(host not in lost for host in hosts)
    if not alive:
        yield NEVER, "no PostgreSQL member of a group is left"
    if mode and dcs["synchronous_mode_strict"] and alive < 2:
        yield NEVER, "strict mode has no standby"
    for primary, standby in itertools.permutations(hosts, 2):
        if primary in lost:
            yield dcs["ttl"] + 1, "the lock of Patroni expires"
            if mode == "quorum" and alive < len(hosts) - confirming:
                yield NEVER, "quorum commit: too few members are left to promote one"
            if mode is True and standby in lost:
                yield NEVER, "the synchronous standby is lost with the primary"
        elif (mode is True and standby in lost) or (mode == "quorum" and alive - 1 < confirming):
            yield dcs["ttl"] + dcs["loop_wait"], "commits wait until Patroni gives a lost standby up"


def keepalived(site: Site, program: Program, lost: Lost) -> Pauses:
    """VRRP: a backup takes over after three advertisements."""
    if any(member.host in lost for member in site.members(program.component)):
        yield 3, "the virtual IP moves"


RULES: dict[str, Callable[[Site, Program, Lost], Pauses]] = {
    rule.__name__: rule for rule in (etcd, consul, nats, sentinel, redis_cluster, patroni, keepalived)
}
