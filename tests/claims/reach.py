"""Compares the firewalls with the connections that programs make, and with the lines `reach` of guarantees.txt."""

import re
from collections.abc import Iterator
from ipaddress import ip_address

from reader.firewall import Opening
from reader.site import Site

SSH, NTP = 22, 123


def blocked_connections(site: Site) -> Iterator[str]:
    for program in site.programs:
        for address in site.connections(program):
            if not site.admits(program, address):
                yield f"a connection is blocked: {program.kind} to port {address[1]}"


def unstated_openings(site: Site, lines: str) -> Iterator[str]:
    stated = stated_connections(site, lines)
    for host, openings in site.openings.items():
        for opening in (it for it in openings if it.port not in (SSH, NTP)):
            server = server_of(site, opening)
            if not opening.sources and not re.search(rf"(?m) reach: allows .* from anyone +# {opening.port}\b", lines):
                yield f"a port is open to anyone without a line: {server} {opening.port}"
            for source in opening.sources:
                callers = {caller for ip, caller in site.owner.items() if ip_address(ip) in source}
                if not callers and f"{server} reach: notes operators reach" not in lines:
                    yield f"a port is open to a network without a line: {server} {opening.port}"
                for caller in callers - {host}:
                    clients = {program.component for program in site.programs if program.host == caller}
                    if not any(client in (server, "prometheus") or (client, server) in stated for client in clients):
                        yield f"a port is open to a host without a line: {server} {opening.port}"


def server_of(site: Site, opening: Opening) -> str:
    """The reader knows neither exporters nor the virtual IP by their addresses, but the comment has their group."""
    program = site.at.get((opening.destination or "", opening.port))
    return program.component if program else opening.comment


def stated_connections(site: Site, lines: str) -> set[tuple[str, str]]:
    stated = set(re.findall(r"(?m)^(\S+) reach: \w+ connections to (\S+)", lines))
    proxies = (program for program in site.programs if program.kind == "haproxy")
    fronts = {(proxy.component, site.at[call.addresses[0]].component) for proxy in proxies for call in proxy.calls.values()}
    # A line names the store, whereas the port is that of a proxy in front of it.
    through = {(client, proxy) for client, store in stated for proxy, behind in fronts if behind == store}
    # The members of PostgreSQL pause their proxies in a switchover.
    paused = {("pg", proxy) for proxy, behind in fronts if behind == "pg"} | {("pg", "pool")}
    return stated | through | paused
