"""Reads a stanza of the repository: its backups, and which WAL segments it has.

An archive can have a million segments. So only their runs are kept in memory, and a folder of 256 is listed when one of them is needed.
"""

import ctypes
import functools
import json
import os
import re
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

# An object of `pgbackrest info`.
Info = dict[str, Any]
SEGMENT_BYTES = 16 << 20
SEGMENT = re.compile("(([0-9A-F]{8})([0-9A-F]{8})([0-9A-F]{8}))-[0-9a-f]{40}")


class Refusal(Exception):
    """Why something cannot be done, and what to do instead."""


def position(lsn: str) -> int:
    high, low = lsn.split("/")
    return int(high, 16) << 32 | int(low, 16)


def number_of(segment: str) -> int:
    """From the name of a segment. Its successor has the next number, on whichever timeline."""
    return int(segment[8:16], 16) * 256 + int(segment[16:24], 16)


def command(stanza: str, *words: str) -> list[str]:
    return ["pgbackrest", f"--stanza={stanza}", "--log-level-console=off", "--log-level-stderr=error", *words]


def unreadable(stanza: str, why: bytes) -> Refusal:
    return Refusal(f"Cannot read the backups of {stanza}: {why.decode(errors='replace').strip()}")


def pgbackrest(stanza: str, *words: str) -> bytes:
    done = subprocess.run(command(stanza, *words), capture_output=True)
    if done.returncode:
        raise unreadable(stanza, done.stderr or done.stdout[-500:])
    return done.stdout


def paths(stanza: str, folder: str, *options: str) -> Iterator[str]:
    """What a folder of the repository has, in the order of the names."""
    with tempfile.TemporaryFile() as errors:
        with subprocess.Popen(command(stanza, "repo-ls", *options, folder), stdout=subprocess.PIPE, stderr=errors, text=True) as listing:
            yield from (line.rstrip("\n") for line in listing.stdout or [])
        if listing.returncode:
            errors.seek(0)
            raise unreadable(stanza, errors.read())


def info(stanza: str, *options: str) -> Info:
    # With a wrong passphrase, its message quotes random bytes.
    found: Info = json.loads(pgbackrest(stanza, "info", "--output=json", *options).decode(errors="replace"), strict=False)[0]
    # `info` exits with 0 even if it could read nothing.
    for status in (repository["status"] for repository in found["repo"]):
        if status["code"] == 99 and re.search("(Crypto|Format)Error", status["message"]) and "info file" in status["message"]:
            raise Refusal(f"The backups of {stanza} were made with another passphrase, or are damaged: set its secret to the former value.")
        if status["code"] == 99:
            raise Refusal(f"Cannot read the backups of {stanza}. Check that the repository runs: {status['message']}")
    return found


def newest_timeline(stanza: str) -> int:
    """The highest one of which the archive of the current database system has a history file."""
    archives = sorted(info(stanza)["archive"], key=lambda about: about["database"]["id"])
    names = [name for about in archives[-1:] for name in paths(stanza, f"archive/{stanza}/{about['id']}")]
    return max((int(name[:8], 16) for name in names if name.endswith(".history")), default=1)


@dataclass
class Segment:
    stanza: str
    version: str
    path: str
    name: str
    arrived: float
    stored_bytes: int

    @property
    def waldump(self) -> str:
        return f"/usr/lib/postgresql/{self.version}/bin/pg_waldump"

    def restore_points(self) -> list[tuple[int, str]]:
        """The position and the name of each."""
        return self.records("XLOG", rb"RESTORE_POINT ([!-~]+)")

    def commits(self) -> list[tuple[int, float]]:
        """The position and the time of each commit."""
        if not os.path.exists(self.waldump):
            # Such WAL can be listed here, but not replayed.
            return [(2**64, self.arrived)]
        return [(lsn, datetime.fromisoformat(f"{at}+00:00").timestamp()) for lsn, at in self.records("Transaction", rb"COMMIT (\S+ \S+)")]

    def records(self, manager: str, description: bytes) -> list[tuple[int, str]]:
        """The position of each record that matches, with the pattern's group."""
        pattern = re.compile(rb"lsn: (\S+), prev \S+ desc: " + description)
        # `archive-get` needs a data directory of the same system. Images have this library for pgBackRest, but not always its program.
        packed, plain = pgbackrest(self.stanza, "repo-get", self.path), ctypes.create_string_buffer(SEGMENT_BYTES)
        if ctypes.CDLL("libzstd.so.1").ZSTD_decompress(plain, ctypes.c_size_t(len(plain)), packed, ctypes.c_size_t(len(packed))) != len(plain):
            raise Refusal(f"The WAL file {self.name} is damaged.")
        with tempfile.TemporaryDirectory() as folder:
            with open(f"{folder}/{self.name}", "wb") as file:
                file.write(plain)
            # It fails at the end of the file, where the last record is cut off.
            words = [self.waldump, f"--rmgr={manager}", file.name]
            with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env={"TZ": "UTC"}) as dump:
                found = [(position(it[1].decode()), it[2].decode()) for line in dump.stdout or [] if (it := pattern.search(line))]
        if dump.returncode not in (0, 1):
            raise Refusal(f"pg_waldump exited with {dump.returncode} on the WAL file {self.name}.")
        return found


@dataclass(frozen=True)
class Run:
    """Segments of one timeline that follow each other."""

    timeline: int
    numbers: range

    def within(self, begin: int, end: int) -> "Run":
        return Run(self.timeline, range(max(begin, self.numbers.start), min(end, self.numbers.stop)))


def runs_of(files: Iterable[str]) -> list[Run]:
    """`files` are sorted paths, of which any may be no segment."""
    bounds: list[list[int]] = []
    for path in files:
        if it := SEGMENT.match(path.rpartition("/")[2]):
            timeline, number = int(it[2], 16), number_of(it[1])
            # A segment may be there twice, with two checksums.
            if bounds and bounds[-1][0] == timeline and number <= bounds[-1][2]:
                bounds[-1][2] = number + 1
            else:
                bounds.append([timeline, number, number + 1])
    return [Run(timeline, range(begin, end)) for timeline, begin, end in bounds]


class Archive:
    """The WAL of one database system. A major upgrade begins another archive."""

    def __init__(self, stanza: str, name: str) -> None:
        self.stanza, self.folder, self.version = stanza, f"archive/{stanza}/{name}", name.split("-")[0]
        self.names = list(paths(stanza, self.folder))
        self.listed = functools.lru_cache(maxsize=4)(self.list_folder)

    def runs(self) -> list[Run]:
        return runs_of(paths(self.stanza, self.folder, "--recurse"))

    def runs_since(self, segment: str) -> list[Run]:
        """Lists only the folder of this segment, and later ones. So it costs the same, however long backups are kept."""
        folders = [name for name in self.names if len(name) == 16 and "." not in name and name >= segment[:16]]
        return runs_of(path for folder in folders for path in paths(self.stanza, f"{self.folder}/{folder}"))

    def history(self, timeline: int) -> str:
        name = f"{timeline:08X}.history"
        return pgbackrest(self.stanza, "repo-get", f"{self.folder}/{name}").decode() if name in self.names else ""

    def list_folder(self, name: str) -> dict[int, Segment]:
        folder = f"{self.folder}/{name}"
        files = json.loads(pgbackrest(self.stanza, "repo-ls", "--output=json", folder))
        found = ((it, about) for path, about in files.items() if (it := SEGMENT.match(path)))
        return {number_of(it[1]): Segment(self.stanza, self.version, f"{folder}/{it.string}", it[1], about["time"], about["size"]) for it, about in found}

    def segment(self, timeline: int, number: int) -> Segment:
        if found := self.listed(f"{timeline:08X}{number >> 8:08X}").get(number):
            return found
        raise Refusal(f"WAL of {self.stanza} has expired meanwhile: run the command again.")
