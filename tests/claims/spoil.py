"""Tests the reader: spoils the files of accepted layouts, and expects a fault for each."""

import collections
import json
import re
import sys
from typing import NamedTuple

from judge import Case, faults

# How many layouts get each kind of damage.
TRIES = 3


class Damage(NamedTuple):
    file: str
    pattern: str
    replacement: str
    # What a layout needs, so that the damage breaks one of its claims.
    layout: str = ""


def closed(port: int) -> Damage:
    return Damage("nftables.conf", rf"(?m)^.*dport \{{[^}}]*\b{port}\b.*\n", "")


TIMED = r"claim=\dh:"
DAMAGES = {f"port {port} is closed": closed(port) for port in (2379, 8008, 26379, 6222, 17001, 8300, 8433)} | {
    "VRRP is closed": Damage("nftables.conf", r"(?m)^.*protocol 112.*\n", ""),
    "PostgreSQL is open to anyone": Damage("nftables.conf", r"ip saddr \{[^}]*\} (.*\b5432\b)", r"\1"),
    "pg_hba has no client": Damage("patroni.yml", r"(?m)^.*host\w* \S+ (app|pgbouncer)\b.*\n", ""),
    "HAProxy keeps sessions": Damage("haproxy.cfg", " on-marked-down shutdown-sessions", "", TIMED),
    "the lock lasts longer": Damage("patroni.yml", r"ttl: [23]\d\n", "ttl: 70\n", TIMED),
    "one standby instead of a quorum": Damage("patroni.yml", "mode: quorum", "mode: true", "zones=aabbc "),
    "Sentinel needs all votes": Damage("start.sh", r"\$master \d\n", "$master 7\n", r"claim=\dh"),
    "Sentinel redirects one replica at a time": Damage("start.sh", "sentinel parallel-syncs.*\n", "", "zones=abcab claim=1z:30s"),
    "streams have two replicas": Damage("streams.sh", r'"num_replicas": \d', '"num_replicas": 2', r"claim=\dh"),
    "a client uses the agent of another host": Damage("docker-compose.yml", r"10\.0\.0\.14:8500", "10.0.0.13:8500", "^zones=abcab .*web=3,4 "),
    "the condition on a client is not stated": Damage("guarantees", ".* depends on its client .*\n", "", TIMED),
}


def spoiled(case: Case, damage: Damage) -> Case:
    def edit(path: str, text: str) -> str:
        return re.sub(damage.pattern, damage.replacement, text) if path.endswith(damage.file) else text

    files = {path: edit(path, text) for path, text in case["files"].items()}
    return case | {"files": files, "guarantees": edit("guarantees", case["guarantees"])}


def main() -> int:
    tried: collections.Counter[str] = collections.Counter()
    missed = []
    for case in (case for case in map(json.loads, sys.stdin) if not case["errors"]):
        for name, damage in DAMAGES.items():
            if tried[name] < TRIES and re.search(damage.layout, case["layout"]) and (bad := spoiled(case, damage)) != case:
                tried[name] += 1
                if not faults(bad) - faults(case):
                    missed.append(f"not noticed: {name}, in {case['layout']}")
    missed += [f"never tried: {name}" for name in DAMAGES if not tried[name]]
    print(*missed, f"{tried.total()} spoiled layouts", sep="\n")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
