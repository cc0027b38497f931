"""What the files say about one running program."""

from dataclasses import dataclass, field
from typing import Any

Address = tuple[str, int]

NEVER = float("inf")
# Linux gives up on unacknowledged data after about this many seconds.
MINUTES = 900.0


@dataclass
class Call:
    """Addresses of which a program needs one."""

    addresses: list[Address]
    # The seconds until it leaves one that has gone silent.
    notices: float = MINUTES
    is_optional: bool = False


@dataclass(eq=False)
class Program:
    host: str
    name: str
    component: str
    kind: str
    listens: list[Address] = field(default_factory=list)
    # A proxy has the call of each port under the address of that port.
    calls: dict[Any, Call] = field(default_factory=dict)
    # Further addresses to which it connects. Port 0 is VRRP.
    peers: list[Address] = field(default_factory=list)
    # The members of which it needs a majority.
    voters: list[Address] = field(default_factory=list)
    # What the rule of its kind reads.
    settings: dict[str, Any] = field(default_factory=dict)
