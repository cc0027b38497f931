"""Compares claims, refusals and the lines `survival` of guarantees.txt with what the reader finds."""

import itertools
import re
from collections.abc import Iterator
from typing import Any

from reader.failure import Failure, Wait
from reader.program import MINUTES, NEVER
from reader.site import Site

Claim = dict[str, Any]

# The compiler's sums are upper bounds, and the reader's times lower ones. README.md states how far apart they may be.
MARGIN = 10


class Losses:
    """What the components of a site meet in every failure of one size."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.failures: dict[str, list[Failure]] = {}

    def waits(self, loss: str, component: str) -> set[Wait]:
        if loss not in self.failures:
            self.failures[loss] = [Failure(self.site, hosts) for hosts in self.lost_hosts(loss)]
        return set().union(*(failure.of_component(component) for failure in self.failures[loss]))

    def lost_hosts(self, loss: str) -> list[frozenset[str]]:
        """`loss` is `1h`, `2z` or the like, or the name of a zone."""
        zones = self.site.zones
        if re.fullmatch(r"\dh", loss):
            return [frozenset(hosts) for hosts in itertools.combinations(zones, int(loss[0]))]
        chosen = itertools.combinations(set(zones.values()), int(loss[0])) if re.fullmatch(r"\dz", loss) else [[loss]]
        return [frozenset(host for host, zone in zones.items() if zone in some) for some in chosen]

    def of_claim(self, claim: Claim, components: set[str] | None = None) -> set[Wait]:
        covered = self.site.components - set(claim["except"])
        return set().union(*(self.waits(claim["loss"], name) for name in covered & (components or covered)))


def false_claims(losses: Losses, claims: list[Claim], lines: str) -> Iterator[str]:
    for claim in claims:
        for wait in losses.of_claim(claim):
            if wait.seconds == NEVER:
                yield f"a claim is false, for good: {wait.cause}"
            elif claim["seconds"] and wait.seconds > claim["seconds"] and not is_stated(losses.site, wait, lines):
                yield f"a claimed time is false: {wait.cause}"
    for name, domain, count in re.findall(r"(?m)^(\S+) survival: ensures tolerated (h|z)\w+ failures >= (\d)", lines):
        for wait in losses.waits(count + domain, name):
            if wait.seconds == NEVER:
                yield f"a line `tolerated` is false: {wait.cause}"
    for server in re.findall(r"(?m)^(\S+) survival: ensures failover for clients with default settings", lines):
        for wait in losses.of_claim({"loss": "1h", "except": []}):
            if wait.server and server in with_servers_behind(losses.site, wait.server):
                yield f"a line `default settings` is false: {wait.cause}"


def is_stated(site: Site, wait: Wait, lines: str) -> bool:
    """Whether guarantees.txt says that the time depends on this client."""
    stated = re.findall(rf"(?m)^{wait.client} survival: notes the claimed time depends on its client of (\S+)", lines)
    return wait.is_up_to_client and wait.server in stated


def with_servers_behind(site: Site, component: str) -> set[str]:
    """A component, and the stores that clients reach through it if it is a proxy of only one."""
    member = site.members(component)[0]
    behind = {site.at[call.addresses[0]].component for call in member.calls.values()}
    return {component} | (behind if member.kind == "haproxy" and len(behind) == 1 else set())


def false_refusals(losses: Losses, claims: list[Claim], errors: list[list[str]]) -> Iterator[str]:
    timed = [claim for claim in claims if claim["seconds"]]
    for code, title in errors:
        named = set(re.findall(r"`(\S+)`", title))
        if code == "L0204":
            is_right = any(wait.seconds == NEVER for claim in claims for wait in losses.of_claim(claim, named))
        elif code == "L0418":
            waits = (wait for claim in timed for wait in losses.of_claim(claim))
            is_right = any(wait.seconds == NEVER or (wait.client in named and not wait.is_up_to_client) for wait in waits)
        elif {code for code, _ in errors} == {"L0240"}:
            is_right = any(
                claim["seconds"] < wait.seconds + MARGIN and wait.seconds < MINUTES
                for claim in timed
                for wait in losses.of_claim(claim)
            )
        else:
            # These files were compiled without a time, so they lack its timers.
            continue
        if not is_right:
            yield f"{code} refuses a claim that holds: {' '.join(sorted(named))}"
