"""The programs of all hosts, and which of them can connect to which."""

from ipaddress import ip_address, ip_network
from typing import Any

from .configuration import programs
from .files import Files
from .firewall import openings
from .program import Address, Program


class Site:
    def __init__(self, hosts: dict[str, Any], texts: dict[str, str]) -> None:
        files = Files(hosts, texts)
        self.zones = {host: own["zone"] for host, own in hosts.items()}
        self.ips, self.owner = files.ips, files.owner
        self.openings = {host: openings(texts.get(f"{host}/system/etc/nftables.conf", "")) for host in hosts}
        self.programs = [program for host in hosts for program in programs(files, host)]
        self.components = {program.component for program in self.programs}
        self.at = {address: program for program in self.programs for address in program.listens}
        self.admitted: dict[tuple[Program, Address], bool] = {}

    def members(self, component: str) -> list[Program]:
        return [program for program in self.programs if program.component == component]

    def connections(self, program: Program) -> list[Address]:
        """Each address in the cluster to which a program connects, including those that it learns at run time."""
        found = program.peers + [address for call in program.calls.values() for address in call.addresses]
        if program.kind in ("patroni", "redis_cluster"):
            found += [address for other in self.members(program.component) for address in other.listens]
        return [address for address in found if address[0] in self.owner]

    def admits(self, client: Program, address: Address) -> bool:
        if (client, address) not in self.admitted:
            source = self.source(client.host, address[0])
            host = self.owner[address[0]]
            is_open = host == client.host or any(rule.admits(source, *address) for rule in self.openings[host])
            self.admitted[client, address] = is_open and self.may_log_in(client, source, address)
        return self.admitted[client, address]

    def source(self, host: str, destination: str) -> str:
        """Linux sends from its address on the same subnet, and otherwise from that of the default route."""
        subnet = destination.rsplit(".", 1)[0] + "."
        return next((ip for ip in self.ips[host] if ip.startswith(subnet)), self.ips[host][0])

    def may_log_in(self, client: Program, source: str, address: Address) -> bool:
        """pg_hba.conf is a second firewall, for the applications that come through HAProxy."""
        server = self.at.get(address)
        if client.kind != "haproxy" or not server or server.kind != "patroni" or address != server.listens[0]:
            return True
        return any(
            client.host == server.host if network == "samehost" else ip_address(source) in ip_network(network)
            for network in server.settings["clients"]
        )
