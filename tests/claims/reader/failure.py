"""Follows the calls of the surviving programs, and collects all that they wait for."""

from typing import NamedTuple

from .elections import Lost, pauses
from .program import MINUTES, NEVER, Address, Call, Program
from .site import Site


class Wait(NamedTuple):
    seconds: float
    cause: str
    # If a program waits for minutes at a silent peer: the components of both. A timeout of its own would end that.
    client: str = ""
    server: str = ""
    # Whether it could work without that peer, or has a driver that is made for its list of servers.
    is_up_to_client: bool = False


class Failure:
    """The site after some hosts have gone silent."""

    def __init__(self, site: Site, lost: Lost) -> None:
        self.site, self.lost = site, lost
        self.known: dict[tuple[Program, Address | None], set[Wait]] = {}

    def of_component(self, component: str) -> set[Wait]:
        members = [member for member in self.site.members(component) if member.host not in self.lost]
        if not members:
            return {Wait(NEVER, "no member is left")}
        return set().union(*(self.of_program(member) for member in members))

    def of_program(self, program: Program, port: Address | None = None) -> set[Wait]:
        """What its clients meet: at one port of a proxy, or at all of them."""
        port = port if port in program.calls else None
        if (program, port) not in self.known:
            waits = {Wait(*pause) for pause in pauses(self.site, program, self.lost)}
            for call in [program.calls[port]] if port else program.calls.values():
                waits |= self.of_optional(program, call) if call.is_optional else self.of_call(program, call)
            self.known[program, port] = waits
        return self.known[program, port]

    def of_call(self, client: Program, call: Call) -> set[Wait]:
        site = self.site
        alive = [address for address in call.addresses if site.owner[address[0]] not in self.lost]
        usable = [address for address in alive if address in site.at and site.admits(client, address)]
        if not usable:
            return {Wait(NEVER, f"no address of {client.kind} " + ("can be reached" if alive else "is left"))}
        waits = set().union(*(self.of_program(site.at[address], address) for address in usable))
        if len(alive) < len(call.addresses):
            waits.add(self.silence(client, call))
        return waits

    def of_optional(self, client: Program, call: Call) -> set[Wait]:
        """An error does it no harm, but silence does."""
        is_silent = any(self.site.owner[ip] in self.lost for ip, _ in call.addresses)
        return {self.silence(client, call)} if is_silent else set()

    def silence(self, client: Program, call: Call) -> Wait:
        server = self.site.at[call.addresses[0]]
        cause = f"{client.kind} waits at a silent {'optional ' if call.is_optional else ''}{server.kind}"
        if call.notices < MINUTES:
            return Wait(call.notices, cause)
        knows_all = client.kind == "application" and server.kind in ("nats", "redis_cluster")
        return Wait(MINUTES, cause, client.component, server.component, call.is_optional or knows_all)
