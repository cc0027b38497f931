"""Reads one compiled layout per line, and prints each kind of fault with the shortest layout that has it."""

import collections
import json
import sys
from typing import Any

from reach import blocked_connections, unstated_openings
from reader.site import Site
from survival import Losses, false_claims, false_refusals

Case = dict[str, Any]


def faults(case: Case) -> set[str]:
    site = Site(case["hosts"], case["files"])
    if case["errors"]:
        return set(false_refusals(Losses(site), case["claims"], case["errors"]))
    lines = case["guarantees"]
    return {*false_claims(Losses(site), case["claims"], lines), *blocked_connections(site), *unstated_openings(site, lines)}


def verdict(case: Case) -> str:
    if not case["errors"]:
        return "accepted"
    return "refused for a claim" if case["files"] else "refused by " + min(code for code, _ in case["errors"])


def main() -> int:
    verdicts: collections.Counter[str] = collections.Counter()
    found = collections.defaultdict(list)
    for case in map(json.loads, sys.stdin):
        verdicts[verdict(case)] += 1
        try:
            for fault in faults(case) if case["files"] else []:
                found[fault].append(case["layout"])
        except Exception:
            print("the reader fails at", case["layout"], file=sys.stderr)
            raise
    print(", ".join(f"{count} {name}" for name, count in verdicts.most_common()))
    print(len(set().union(*found.values())), "with a fault")
    for fault, layouts in sorted(found.items()):
        print(f"{len(layouts):5} {fault}\n      CLAIM_LAYOUT='{min(layouts, key=len)}'")
    # A compiler that refuses everything for another reason has no false claim either.
    if verdicts.total() > 100 and 4 * verdicts["accepted"] < verdicts.total():
        print("fewer than a quarter of the layouts are accepted")
        return 1
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
