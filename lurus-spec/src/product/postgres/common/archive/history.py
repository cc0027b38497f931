"""What the backups and the WAL of a stanza can restore, and by which route.

A recovery target means what clients saw at that time, also if a restore has since abandoned that timeline. pgBackRest would follow
the newest timeline, and notices no gap in the WAL; PostgreSQL takes a gap for its end.
"""

import ctypes
import json
import os
import re
import subprocess
import tempfile
import time
from dataclasses import dataclass, field
from datetime import datetime, timezone
from functools import cached_property
from typing import Any

# An object of `pgbackrest info`.
Info = dict[str, Any]
SEGMENT_BYTES = 16 << 20
LSN = re.compile("[0-9A-F]+/[0-9A-F]+")


class Refusal(Exception):
    """Why something cannot be done, and what to do instead."""


def shown(moment: float) -> str:
    return datetime.fromtimestamp(moment, timezone.utc).strftime("%Y-%m-%d %H:%M:%S+00")


def size(count: float) -> str:
    unit, length = next((unit for unit in [("GiB", 2**30), ("MiB", 2**20)] if count >= unit[1]), ("KiB", 2**10))
    return f"{count / length:.1f} {unit}"


def duration(seconds: float) -> str:
    unit, length = next((unit for unit in [("days", 86400), ("hours", 3600), ("minutes", 60)] if seconds >= 2 * unit[1]), ("seconds", 1))
    return f"{max(2, round(seconds / length))} {unit}"


def position(lsn: str) -> int:
    high, low = lsn.split("/")
    return int(high, 16) << 32 | int(low, 16)


def timeline_of(backup: Info) -> int:
    return int(backup["archive"]["stop"][:8], 16)


def usable_from(backup: Info) -> int:
    """pgBackRest rounds the end of a backup down."""
    return int(backup["timestamp"]["stop"]) + 1


def pgbackrest(stanza: str, *words: str) -> bytes:
    done = subprocess.run(["pgbackrest", f"--stanza={stanza}", "--log-level-console=off", "--log-level-stderr=error", *words], capture_output=True)
    if done.returncode:
        raise Refusal(f"Cannot read the backups of {stanza}: {(done.stderr or done.stdout[-500:]).decode(errors='replace').strip()}")
    return done.stdout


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


@dataclass
class Segment:
    stanza: str
    version: str
    path: str
    name: str
    arrived: float
    stored_bytes: int

    @cached_property
    def commits(self) -> list[tuple[int, float]]:
        """The position and the time of each commit."""
        waldump = f"/usr/lib/postgresql/{self.version}/bin/pg_waldump"
        if not os.path.exists(waldump):
            # Such WAL can be listed here, but not replayed.
            return [(2**64, self.arrived)]
        # `archive-get` needs a data directory of the same system. Images have this library for pgBackRest, but not always its program.
        packed, plain = pgbackrest(self.stanza, "repo-get", self.path), ctypes.create_string_buffer(SEGMENT_BYTES)
        if ctypes.CDLL("libzstd.so.1").ZSTD_decompress(plain, ctypes.c_size_t(len(plain)), packed, ctypes.c_size_t(len(packed))) != len(plain):
            raise Refusal(f"The WAL file {self.name} is damaged.")
        with tempfile.TemporaryDirectory() as folder:
            with open(f"{folder}/{self.name}", "wb") as file:
                file.write(plain)
            # It fails at the end of the file, where the last record is cut off.
            with subprocess.Popen([waldump, "--rmgr=Transaction", file.name], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env={"TZ": "UTC"}) as dump:
                found = (re.search(rb"lsn: (\S+), prev \S+ desc: COMMIT (\S+ \S+)", line) for line in dump.stdout or [])
                commits = [(position(it[1].decode()), datetime.fromisoformat(f"{it[2].decode()}+00:00").timestamp()) for it in found if it]
        if dump.returncode not in (0, 1):
            raise Refusal(f"pg_waldump exited with {dump.returncode} on the WAL file {self.name}.")
        return commits


@dataclass
class Span:
    """WAL without a gap, and the backups that begin in it."""

    segments: dict[int, Segment]
    backups: list[Info]
    # Whether later WAL exists that this does not reach.
    is_cut: bool

    @property
    def start(self) -> float:
        return usable_from(self.backups[0])

    @cached_property
    def end(self) -> float:
        """The last commit. PostgreSQL reaches a time only if a commit follows it."""
        unreadable = 0
        for segment in reversed(self.segments.values()):
            try:
                if segment.commits:
                    return segment.commits[-1][1]
            except Refusal:
                self.is_cut, unreadable = True, unreadable + 1
                if unreadable == 3:
                    raise
        return self.start


@dataclass
class Branch:
    """A database from one restore to the next: a timeline, and those that failovers have added to it."""

    # The last of them.
    timeline: int
    # Where it left the WAL that it was restored from.
    fork: int
    segments: dict[int, Segment] = field(default_factory=dict)
    spans: list[Span] = field(default_factory=list)

    def began_by(self, moment: float) -> bool:
        if not self.fork:
            return self.spans[0].start <= moment
        own = (segment for number, segment in self.segments.items() if number >= self.fork // SEGMENT_BYTES)
        return next((at <= moment for segment in own for lsn, at in segment.commits if lsn >= self.fork), False)


@dataclass
class Route:
    span: Span
    # Those from which the WAL leads to the target, the oldest first.
    backups: list[Info]
    timeline: int
    # Empty for the end of the span.
    target: str

    @property
    def backup(self) -> Info:
        """The newest without corrupt pages, or else the newest."""
        return next((backup for backup in reversed(self.backups) if not backup.get("error")), self.backups[-1])

    def seconds(self) -> float:
        """A cautious estimate. Fetching a segment takes its time even if it is nearly empty."""
        until = seconds_of(self.target) if self.target and not LSN.fullmatch(self.target) else time.time()
        first = position(self.backup["lsn"]["start"]) // SEGMENT_BYTES
        replayed = [it for number, it in self.span.segments.items() if number >= first and it.arrived <= until + 60]
        return 5 + int(self.backup["info"]["size"]) / 50e6 + sum(0.2 + it.stored_bytes / 10e6 for it in replayed)


def seconds_of(target: str) -> float:
    done = subprocess.run(["date", "-d", target, "+%s.%N"], capture_output=True, text=True)
    if done.returncode:
        raise Refusal(f"{target!r} is not a time: write it as {shown(time.time())!r}.")
    return float(done.stdout)


class History:
    def __init__(self, stanza: str) -> None:
        self.stanza, self.info = stanza, info(stanza)
        self.backups: list[Info] = self.info["backup"]
        # A major upgrade begins a new archive.
        self.branches = [branch for archive in self.info["archive"] for branch in self.read(archive) if branch.spans]

    def read(self, archive: Info) -> list[Branch]:
        folder, version = f"archive/{self.stanza}/{archive['id']}", archive["id"].split("-")[0]
        files = json.loads(pgbackrest(self.stanza, "repo-ls", "--recurse", "--output=json", folder))
        backups = [backup for backup in self.backups if backup["database"] == archive["database"]]
        timelines: dict[int, dict[int, Segment]] = {}
        for path, about in sorted(files.items()):
            if it := re.search("/(([0-9A-F]{8})([0-9A-F]{8})([0-9A-F]{8}))-[0-9a-f]{40}.zst$", path):
                segment = Segment(self.stanza, version, f"{folder}/{path}", it[1], about["time"], about["size"])
                timelines.setdefault(int(it[2], 16), {})[int(it[3], 16) * 256 + int(it[4], 16)] = segment
        branches: list[Branch] = []
        for timeline in timelines:
            name = f"{timeline:08X}.history"
            text = pgbackrest(self.stanza, "repo-get", f"{folder}/{name}").decode() if name in files else ""
            switches = re.findall(r"^(\d+)\t(\S+)\t(.*)", text, re.M)
            # Where each earlier timeline was left. After a recovery that stopped before a failover, the file still lists that failover.
            ends = {int(parent): min(position(lsn) for _, lsn, _ in switches[at:]) for at, (parent, _, _) in enumerate(switches)}
            fork = max(ends.values(), default=0)
            if branches and not ends and branches[-1].spans:
                branches[-1].spans[-1].is_cut = True
            if branches and (previous := branches[-1].timeline) in ends:
                is_failover = all(why.startswith("no recovery target") for parent, _, why in switches if int(parent) >= previous)
                if is_failover and max(timelines[previous]) <= ends[previous] // SEGMENT_BYTES:
                    fork = branches.pop().fork
            ends[timeline] = 2**64
            branch, begin = Branch(timeline, fork), 0
            for line, end in ends.items():
                # The segment with a switch is read from the new timeline.
                branch.segments |= {number: it for number, it in timelines.get(line, {}).items() if begin <= number < end // SEGMENT_BYTES}
                begin = end // SEGMENT_BYTES
            branch.spans = spans(branch.segments, [it for it in backups if position(it["lsn"]["stop"]) <= ends.get(timeline_of(it), 0)])
            branches.append(branch)
        return branches

    def ranges(self) -> list[str]:
        """The times that can be restored."""
        merged: list[list[float]] = []
        for branch in self.branches:
            for span in branch.spans:
                if merged and span.start <= merged[-1][1]:
                    merged[-1][1] = max(merged[-1][1], span.end)
                else:
                    merged.append([span.start, max(span.start, span.end)])
        return [f"from {shown(start)} to {shown(end)}" for start, end in merged]

    def refusal(self, why: str) -> Refusal:
        return Refusal("\n  ".join([f"{why} Choose a time:", *self.ranges()]))

    def route(self, target: str) -> Route:
        """To a time, an LSN of the newest timeline, or the end of the archive."""
        if not self.branches:
            raise Refusal(f"{self.stanza} has no backup with its WAL yet.")
        newest = self.branches[-1]
        if not target:
            return Route(newest.spans[-1], newest.spans[-1].backups, newest.timeline, "")
        if LSN.fullmatch(target):
            for span in newest.spans:
                backups = [backup for backup in span.backups if position(backup["lsn"]["stop"]) <= position(target)]
                if backups and position(target) // SEGMENT_BYTES in span.segments:
                    return Route(span, backups, newest.timeline, target)
            raise self.refusal(f"No backup of {self.stanza} has the WAL up to {target}.")
        moment = seconds_of(target)
        if moment > time.time():
            raise self.refusal(f"{target} is in the future: it is {shown(time.time())} on the server.")
        branch = next((branch for branch in reversed(self.branches[1:]) if branch.began_by(moment)), self.branches[0])
        begun = [span for span in branch.spans if span.start <= moment]
        if not begun and branch is self.branches[0]:
            raise self.refusal(f"{target} is before the oldest backup of {self.stanza}.")
        for span in begun[-1:]:
            backups = [backup for backup in span.backups if usable_from(backup) <= moment]
            if moment < span.end:
                return Route(span, backups, branch.timeline, target)
            if not span.is_cut and branch is newest:
                raise self.refusal(f"The WAL archive of {self.stanza} ends before {target}.")
            if not span.is_cut and self.branches[self.branches.index(branch) + 1].fork:
                # The database was stopped then, for the next restore.
                return Route(span, backups, branch.timeline, "")
        raise self.refusal(f"{target} is in a gap of the WAL archive of {self.stanza}.")


def spans(segments: dict[int, Segment], backups: list[Info]) -> list[Span]:
    runs: list[dict[int, Segment]] = []
    for number, segment in segments.items():
        if number - 1 not in segments:
            runs.append({})
        runs[-1][number] = segment

    def within(run: dict[int, Segment]) -> list[Info]:
        return [it for it in backups if all((position(lsn) - 1) // SEGMENT_BYTES in run for lsn in it["lsn"].values())]

    return [Span(run, within(run), run is not runs[-1]) for run in runs if within(run)]
