"""scenarios.py STORE [SCENARIO…], in a folder with descriptions.json. A placement such as "124" has the numbers of the hosts."""

import json
import sys
import time
from pathlib import Path

import clients
from hosts import Store, address, eventually, prepare

CLIENTS = {"redis": clients.RedisCluster, "sentinel": clients.Sentinel, "nats": clients.Nats, "consul": clients.Consul}


class Scenarios:
    def __init__(self, name):
        self.name, self.began = name, time.monotonic()
        self.store = Store(json.loads(Path("descriptions.json").read_text()))
        # Redis replicates asynchronously, so a dying master takes its last writes with it.
        self.at_a_death = 10 if name in ("redis", "sentinel") else 0

    def begin(self, placement):
        self.store.roll_out(placement)
        self.client = CLIENTS[self.name](self.store)
        self.takes_writes()

    def get(self, action):
        return eventually("the client", lambda: self.client.attempt(action), 150)

    def takes_writes(self):
        enough = len(self.client.acknowledged) + 15
        eventually("writes", lambda: (len(self.client.acknowledged) >= enough, "too few are acknowledged"))

    def count(self, what, may_lose=0):
        self.takes_writes()
        lost = len(self.get(self.client.lost))
        print(f"{time.monotonic() - self.began:4.0f} s {what}: {lost} lost, {len(self.client.acknowledged)} kept", flush=True)
        assert lost <= may_lose, what

    def change(self, what, placement, may_lose=0):
        self.store.roll_out(placement)
        self.count(what, may_lose)
        members = self.store.running()
        described = sorted(address(member.host) for member in members)

        def compare():
            lists = self.get(lambda: [sorted(self.client.listed(member)) for member in members])
            return all(one == described for one in lists), lists

        eventually(f"the member lists after {what}", compare, 60)

    def create_streams(self, *names, **settings):
        if self.name == "nats":
            for name in names:
                self.get(lambda name=name: self.client.create(name, **settings))

    def replacements(self):
        self.begin("123")
        self.create_streams("OWN", num_replicas=3)
        self.create_streams("A", "B", "C", num_replicas=2)
        self.store.lose("1", is_silent=False)
        self.change("replaced at its address", "123", self.at_a_death)
        self.store.lose("3")
        # The others have noticed by the time somebody replaces a host.
        time.sleep(20)
        self.change("moved from a silent host", "124", self.at_a_death)

    def moves(self):
        self.begin("123")
        self.create_streams("SINGLE", num_replicas=1)
        for placement in ("124", "154", "654"):
            self.change(f"moved from a living host to {placement}", placement)

    def sizes(self):
        self.begin("123" if self.name == "redis" else "1")
        self.create_streams("OWN")
        self.create_streams("QUEUE", retention="workqueue")
        self.create_streams("INTEREST", retention="interest")
        if self.name != "redis":
            self.change("from one to three", "123")
        self.change("more members", "12345")
        self.create_streams("A", "B", "C", "D", num_replicas=1)
        self.change("fewer members", "123")
        if self.name == "consul":
            self.change("from three to one", "1")

    def majority(self):
        self.begin("123")
        # Without a recovery, about one stream in eight is erased.
        self.create_streams(*(f"S{number}" for number in range(12)), num_replicas=3)
        survivor = self.store.members[f"{self.name}-3"]
        assert not self.store.recover(survivor.name)[0], "it recovers a healthy store"
        for hosts, placement, is_silent in (("12", "453", True), ("45", "453", False)):
            # The survivor may lag behind the majority that has acknowledged a write.
            may_lose = 10
            if self.name == "redis":
                may_lose += int(self.get(lambda: self.client.at(self.store.members["redis-2"], "dbsize")))
            self.store.lose(hosts, is_silent)
            if self.name != "sentinel":
                eventually("no quorum", lambda: (not self.store.ask(survivor, "has_quorum")[0], "it has one"))
            if self.name == "redis":
                self.drifts("\tprocedure quorum-recovery redis-4")
            print(eventually("the recovery", lambda: self.store.recover(survivor.name)), flush=True)
            self.change(f"hosts {hosts} lost, recovered and replaced", placement, may_lose)

    def stopped_majority(self):
        self.begin("123")
        for member in self.store.running():
            if member.host != "3":
                member.stop()
                # Newer Consul servers have no raft.db: their log is in raft/wal.
                for log in member.root.glob("consul/data/raft/raft.db"):
                    log.rename(log.with_name("wal"))
        survivor = f"{self.name}-3"
        eventually("no quorum", lambda: (not self.store.ask(self.store.members[survivor], "has_quorum")[0], "it has one"))
        succeeded, said = self.store.recover(survivor)
        assert not succeeded and "no stopped member has data" in said, said

    def early_stop(self):
        """A replica is stopped while it writes its first AOF, as it does after each full resynchronization."""
        self.begin("123")
        masters = self.masters()
        replica = next(member for member in self.store.running() if member.name not in masters)
        self.get(lambda: self.client.at(replica, "config set appendonly no"))
        keys = int(eventually("keys", lambda: ((count := self.get(lambda: self.client.at(replica, "dbsize"))) != "0", count)))
        microseconds = 10_000_000 // keys
        self.get(lambda: self.client.at(replica, f"config set rdb-key-save-delay {microseconds} appendonly yes"))
        replica.stop()
        assert "Writing initial AOF" in replica.log

    def drifts(self, text):
        eventually(text, lambda: (text in (said := self.store.drift()), said))

    def masters(self):
        return sorted(member.name for member in self.get(self.client.masters))

    def failback(self):
        self.begin("123")
        intended = self.masters()
        for host, crowded in (("3", "node-2"), ("2", "node-1")):
            self.store.lose(host)
            self.drifts(f"{crowded} must not fail now")
            self.count(f"host {host} has lost power", self.at_a_death)
            self.store.power_on(host)
            eventually("the failback", lambda: ((said := self.store.drift()) == "", said))
            assert self.masters() == intended
            self.count("failed back")
        self.store.each("switchover", [self.store.members["redis-1"]])
        time.sleep(60)
        assert "redis-1" not in self.masters(), "the failback undoes a switchover"
        self.change("settled", "123")

    def empty_majority(self):
        """Two empty servers at new addresses, and no recovery: their Sentinels are a majority, and must promote neither."""
        self.begin("123")
        self.store.lose("12", is_silent=False)
        survivor = self.store.members["sentinel-3"]
        self.store.start_empty("453")
        time.sleep(40)
        assert set(self.masters()) <= {survivor.name}
        self.store.recover(survivor.name)
        self.change("recovered beside empty servers", "453", self.at_a_death)


def main(name, *chosen):
    prepare()
    special = {"redis": ["failback", "stopped_majority", "early_stop"], "sentinel": ["empty_majority", "early_stop"]}.get(name, ["stopped_majority"])
    for scenario in chosen or ["replacements", "moves", "sizes", "majority", *special]:
        print(f"{name}: {scenario}", flush=True)
        scenarios = Scenarios(name)
        try:
            getattr(scenarios, scenario)()
        except Exception:
            for member in scenarios.store.running():
                print(f"--- {member.name}\n{member.log[-1200:]}", file=sys.stderr)
            raise
        scenarios.client.is_done = True
        scenarios.store.lose("123456")


if __name__ == "__main__":
    main(*sys.argv[1:])
