"""Reads the nftables rules of a host."""

import re
from dataclasses import dataclass
from ipaddress import IPv4Network, ip_address

RULE = re.compile(r"(?:ip saddr \{ (.*?) \} )?(?:ip daddr (\S+) )?(?:(tcp|udp) dport \{? ?(.*?) ?\}?|ip protocol 112) accept")


@dataclass
class Opening:
    # Empty for anyone.
    sources: list[IPv4Network]
    # `None` for each address of the host.
    destination: str | None
    is_udp: bool
    # 0 for VRRP.
    port: int
    comment: str

    def admits(self, source: str, destination: str, port: int) -> bool:
        is_source = not self.sources or any(ip_address(source) in network for network in self.sources)
        return self.port == port and not self.is_udp and self.destination in (None, destination) and is_source


def openings(text: str) -> list[Opening]:
    found, comment = [], ""
    for line in map(str.strip, text.splitlines()):
        if line.startswith("# "):
            comment = line[2:]
        elif rule := RULE.fullmatch(line):
            sources = [IPv4Network(source) for source in rule[1].split(", ")] if rule[1] else []
            ports = (rule[4] or "0").split(", ")
            found += [Opening(sources, rule[2], rule[3] == "udp", int(port), comment) for port in ports]
    return found
