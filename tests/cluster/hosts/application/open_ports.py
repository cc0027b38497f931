"""Holds the table "Open ports" of the security page against a running cluster.

probe ADDRESS    reads the output of `ss` on the host with this address, and prints what each listening port allows
compare PAGE     reads those lines of all hosts, and fails if they differ from the table
"""

import re
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
from probes import PROBES  # noqa: E402


def probe(line: str, own: str) -> str:
    protocol, _, _, _, local, *_ = line.split()
    address, number = local.rsplit(":", 1)
    address = own if address in ("*", "0.0.0.0", "[::]") else address.strip("[]")
    # One host has another SSH port.
    port = "22" if '"sshd"' in line else number + ("/udp" if protocol == "udp" else "")
    if port not in PROBES:
        sys.exit(f"{own} listens on a port that has no probe, and needs a row in the table: {line}")
    try:
        read, write = (one((address, int(number))) if one else "n/a" for one in PROBES[port])
    except Exception as error:
        error.add_note(f"while probing {address}, port {port}")
        raise
    return f"{port} {read} {write}"


def compare(page: Path) -> None:
    section = page.read_text().split("\n## Open ports\n")[1].split("\n#")[0]
    rows = [[cell.strip(" *") for cell in line.split("|")[1:]] for line in section.splitlines() if re.match(r"\| \d", line)]
    listed = {f"{port} {read} {write}" for ports, _, read, write, *_ in rows for port in ports.split(", ")}
    found = set(sys.stdin.read().splitlines())
    if found != listed:
        sys.exit(f"port, read, write:\n  only in the cluster: {sorted(found - listed)}\n  only in {page}: {sorted(listed - found)}")
    print(f"{len(found)} ports allow what {page} says")


if sys.argv[1] == "probe":
    # The random loopback port of containerd belongs to the Docker installation, not to the cluster.
    lines = [line for line in sys.stdin.read().splitlines() if not re.search(r' 127\.0\.0\.1:.*"containerd"', line)]
    with ThreadPoolExecutor(8) as pool:
        print(*pool.map(lambda line: probe(line, sys.argv[2]), lines), sep="\n")
else:
    compare(Path(sys.argv[2]))
