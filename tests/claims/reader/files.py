"""The files of all hosts, and the addresses in them."""

import re
from typing import Any

import yaml

from .program import Address, Program

HOST = r"(?:\d+\.\d+\.\d+\.\d+|h\d+-\w+)"


def load(text: str) -> Any:
    return yaml.load(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))


def search(pattern: str, text: str) -> str:
    """The first group of a pattern that has to occur."""
    found = re.search(pattern, text)
    assert found, f"no {pattern} in:\n{text}"
    return found[1]


def seconds(text: str) -> float:
    return float(text[:-2]) / 1000 if text.endswith("ms") else float(text.rstrip("s"))


class Files:
    def __init__(self, hosts: dict[str, Any], texts: dict[str, str]) -> None:
        self.texts = {path: re.sub(r"(?m)^\s*#.*\n", "", text) for path, text in texts.items()}
        # The first address of a host is that of its default route.
        self.ips = {host: [ip for _, ip in own["addresses"]] for host, own in hosts.items()}
        self.owner = {ip: host for host, ips in self.ips.items() for ip in ips}
        self.names = {f"{host}-{net}": ip for host, own in hosts.items() for net, ip in own["addresses"]}

    def of_host(self, host: str, path: str) -> str:
        return self.texts.get(f"{host}/{path}", "")

    def of(self, program: Program, name: str) -> str:
        return self.find(f"{program.host}/config/{program.name}/", name)

    def find(self, folder: str, name: str) -> str:
        found = (text for path, text in self.texts.items() if path.startswith(folder) and path.endswith("/" + name))
        return next(found, "")

    def addresses(self, text: str) -> list[Address]:
        return [(self.names.get(host, host), int(port)) for host, port in re.findall(rf"({HOST}):(\d+)", text)]
