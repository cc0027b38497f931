"""What the backups and the WAL of a stanza can restore, and by which route.

A recovery target means what clients saw at that time, also if a restore has since abandoned that timeline. pgBackRest would follow
the newest timeline, and notices no gap in the WAL; PostgreSQL takes a gap for its end.
"""

import re
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timezone
from functools import cached_property
from pathlib import Path

from stanza import SEGMENT_BYTES, Archive, Info, Refusal, Run, Segment, info, pgbackrest, position

# How the history file of a timeline begins that a promotion has skipped.
PLACEHOLDER = "# skipped"
LSN = re.compile("[0-9A-F]+/[0-9A-F]+")
# The name of a restore point, with its time and a bit for each group that has it.
POINT = re.compile(r"point_(\d{8}T\d{6}\.\d{3}Z)_([0-9a-f]+)")


def shown(moment: float) -> str:
    return datetime.fromtimestamp(moment, timezone.utc).strftime("%Y-%m-%d %H:%M:%S+00")


def size(count: float) -> str:
    unit, length = next((unit for unit in [("GiB", 2**30), ("MiB", 2**20)] if count >= unit[1]), ("KiB", 2**10))
    return f"{count / length:.1f} {unit}"


def duration(seconds: float) -> str:
    unit, length = next((unit for unit in [("days", 86400), ("hours", 3600), ("minutes", 60)] if seconds >= 2 * unit[1]), ("seconds", 1))
    return f"{max(2, round(seconds / length))} {unit}"


def timeline_of(backup: Info) -> int:
    return int(backup["archive"]["stop"][:8], 16)


def usable_from(backup: Info) -> int:
    """pgBackRest rounds the end of a backup down."""
    return int(backup["timestamp"]["stop"]) + 1


def segments(archive: Archive, runs: list[Run], begin: int) -> Iterator[Segment]:
    """Those from this number on."""
    return (archive.segment(run.timeline, number) for run in runs for number in run.within(begin, 2**64).numbers)


@dataclass
class Span:
    """WAL without a gap, and the backups that begin in it."""

    archive: Archive
    runs: list[Run]
    backups: list[Info]
    # Whether later WAL exists that this does not reach.
    is_cut: bool

    @property
    def numbers(self) -> range:
        return range(self.runs[0].numbers.start, self.runs[-1].numbers.stop)

    @property
    def start(self) -> float:
        return usable_from(self.backups[0])

    @cached_property
    def last_commit(self) -> tuple[int, float]:
        """Its position and its time. PostgreSQL reaches a time only if a commit follows it."""
        unreadable = 0
        for run in reversed(self.runs):
            for number in reversed(run.numbers):
                try:
                    if commits := self.archive.segment(run.timeline, number).commits():
                        return commits[-1]
                except Refusal:
                    self.is_cut, unreadable = True, unreadable + 1
                    if unreadable == 3:
                        raise
        return 0, self.start

    @property
    def end(self) -> float:
        return self.last_commit[1]


@dataclass
class Branch:
    """A database from one restore to the next: a timeline, and those that failovers have added to it."""

    archive: Archive
    # The last of them.
    timeline: int
    # Where it left the WAL that it was restored from.
    fork: int
    runs: list[Run] = field(default_factory=list)
    spans: list[Span] = field(default_factory=list)

    def began_by(self, moment: float) -> bool:
        if not self.fork:
            return self.spans[0].start <= moment
        own = segments(self.archive, self.runs, self.fork // SEGMENT_BYTES)
        return next((at <= moment for segment in own for lsn, at in segment.commits() if lsn >= self.fork), False)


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

    @property
    def older(self) -> list[Info]:
        """What is left if its backup turns out to be damaged, the best first."""
        return [backup for backup in reversed(self.backups[: self.backups.index(self.backup)]) if not backup.get("error")]

    def seconds(self) -> float:
        """A cautious estimate. Fetching a segment takes its time even if it is nearly empty."""
        until = seconds_of(self.target) if self.target and not LSN.fullmatch(self.target) else time.time()
        seconds = 5 + int(self.backup["info"]["size"]) / 50e6
        for segment in segments(self.span.archive, self.span.runs, position(self.backup["lsn"]["start"]) // SEGMENT_BYTES):
            if segment.arrived > until + 60:
                break
            seconds += 0.2 + segment.stored_bytes / 10e6
        return seconds


def seconds_of(target: str) -> float:
    if point := POINT.fullmatch(target):
        return datetime.strptime(point[1], "%Y%m%dT%H%M%S.%f%z").timestamp()
    done = subprocess.run(["date", "-d", target, "+%s.%N"], capture_output=True, text=True)
    if done.returncode:
        raise Refusal(f"{target!r} is not a time: write it as {shown(time.time())!r}.")
    return float(done.stdout)


@dataclass
class Orphan:
    """A timeline with WAL, whose history file is a placeholder. Release 0.7.0 archived those over real ones."""

    archive: Archive
    runs: list[Run]

    @property
    def timeline(self) -> int:
        return self.runs[0].timeline

    @property
    def first(self) -> Segment:
        return self.archive.segment(self.timeline, self.runs[0].numbers[0])

    def covers(self, moment: float) -> bool:
        # The repository has its own clock, which it rounds down.
        if moment > self.archive.segment(self.timeline, self.runs[-1].numbers[-1]).arrived + 60:
            return False
        return next((at <= moment for segment in segments(self.archive, self.runs, 0) for _, at in segment.commits()), False)

    def repair(self) -> bool:
        """Archives the history that its first record gives. False if the archive lacks that record."""
        for record, why in [("END_OF_RECOVERY", "no recovery target specified"), ("CHECKPOINT_SHUTDOWN redo \\S+", "restored")]:
            for lsn, parent in self.first.records("XLOG", rf"{record} tli {self.timeline}; prev tli (?!{self.timeline};)(\d+)".encode()):
                earlier = self.archive.history(int(parent))
                if earlier.startswith(PLACEHOLDER):
                    return False
                with tempfile.TemporaryDirectory() as folder:
                    file = Path(folder, f"{self.timeline:08X}.history")
                    file.write_text(f"{earlier}{parent}\t{lsn >> 32:X}/{lsn & 0xFFFFFFFF:X}\t{why}\n")
                    pgbackrest(self.archive.stanza, "archive-push", "--no-archive-async", "--reset-archive-push-queue-max", str(file))
                return True
        return False


def repair_history(stanza: str) -> None:
    """pgBackRest writes only to the archive of the current database system."""
    history = History(stanza)
    current = max(history.info["archive"], key=lambda about: about["database"]["id"])["id"]
    lost = []
    for orphan in history.orphans:
        if orphan.archive.folder.endswith(f"/{current}") and orphan.repair():
            print(f"Rebuilt the history of timeline {orphan.timeline}, which was overwritten: its commits can be restored again.")
        else:
            lost.append(f"Cannot rebuild the history of timeline {orphan.timeline} in {orphan.archive.folder}: its backups and WAL are unusable.")
    if lost:
        raise Refusal("\n".join([*lost, "Make a new backup."]))
    print(f"Every timeline in the WAL archive of {stanza} has its history.")


class History:
    def __init__(self, stanza: str) -> None:
        self.stanza, self.info = stanza, info(stanza)
        self.orphans: list[Orphan] = []
        self.backups: list[Info] = self.info["backup"]
        self.branches = [branch for archive in self.info["archive"] for branch in self.read(archive) if branch.spans]

    def read(self, about: Info) -> list[Branch]:
        archive = Archive(self.stanza, about["id"])
        backups = [backup for backup in self.backups if backup["database"] == about["database"]]
        timelines: dict[int, list[Run]] = {}
        for run in archive.runs():
            timelines.setdefault(run.timeline, []).append(run)
        branches: list[Branch] = []
        for timeline in timelines:
            history = archive.history(timeline)
            if history.startswith(PLACEHOLDER):
                self.orphans.append(Orphan(archive, timelines[timeline]))
                continue
            switches = re.findall(r"^(\d+)\t(\S+)\t(.*)", history, re.M)
            # Where each earlier timeline was left. After a recovery that stopped before a failover, the file still lists that failover.
            ends = {int(parent): min(position(lsn) for _, lsn, _ in switches[at:]) for at, (parent, _, _) in enumerate(switches)}
            fork = max(ends.values(), default=0)
            if branches and not ends and branches[-1].spans:
                branches[-1].spans[-1].is_cut = True
            if branches and (previous := branches[-1].timeline) in ends:
                is_failover = all(why.startswith("no recovery target") for parent, _, why in switches if int(parent) >= previous)
                if is_failover and timelines[previous][-1].numbers[-1] <= ends[previous] // SEGMENT_BYTES:
                    fork = branches.pop().fork
            ends[timeline] = 2**64
            branch, begin = Branch(archive, timeline, fork), 0
            for line, end in ends.items():
                # The segment with a switch is read from the new timeline.
                parts = (run.within(begin, end // SEGMENT_BYTES) for run in timelines.get(line, []))
                branch.runs += [part for part in parts if part.numbers]
                begin = end // SEGMENT_BYTES
            branch.spans = spans(branch, [it for it in backups if position(it["lsn"]["stop"]) <= ends.get(timeline_of(it), 0)])
            branches.append(branch)
        return branches

    def recoverable(self) -> list[list[float]]:
        """The start and the end of each period that can be restored."""
        merged: list[list[float]] = []
        for branch in self.branches:
            for span in branch.spans:
                if merged and span.start <= merged[-1][1]:
                    merged[-1][1] = max(merged[-1][1], span.end)
                else:
                    merged.append([span.start, max(span.start, span.end)])
        return merged

    def ranges(self) -> list[str]:
        return [f"from {shown(start)} to {shown(end)}" for start, end in self.recoverable()]

    def refusal(self, why: str) -> Refusal:
        return Refusal("\n  ".join([f"{why} Choose a time:", *self.ranges()]))

    def route(self, target: str) -> Route:
        """To a time, a restore point, an LSN of the newest timeline, or the end of the archive."""
        if not self.branches:
            raise Refusal(f"{self.stanza} has no backup with its WAL yet.")
        newest = self.branches[-1]
        if not target:
            return Route(newest.spans[-1], newest.spans[-1].backups, newest.timeline, "")
        if POINT.fullmatch(target):
            # Only the members of a database with several groups have this module.
            import points

            if (point := points.Point.parse(target)) and (found := points.route(self, point)):
                return found
            raise Refusal(f"No backup of {self.stanza} reaches the restore point {target}.")
        if LSN.fullmatch(target):
            for span in newest.spans:
                backups = [backup for backup in span.backups if position(backup["lsn"]["stop"]) <= position(target)]
                if backups and position(target) // SEGMENT_BYTES in span.numbers:
                    return Route(span, backups, newest.timeline, target)
            raise self.refusal(f"No backup of {self.stanza} has the WAL up to {target}.")
        moment = seconds_of(target)
        if moment > time.time():
            raise self.refusal(f"{target} is in the future: it is {shown(time.time())} on the server.")
        for orphan in self.orphans:
            if orphan.covers(moment):
                raise Refusal(
                    f"{target} is on timeline {orphan.timeline}, whose history file was overwritten. "
                    f"Run `python3 /etc/pgbackrest/restore.py repair-history` in a member of {self.stanza}, and try again."
                )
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


def spans(branch: Branch, backups: list[Info]) -> list[Span]:
    found: list[Span] = []
    for run in branch.runs:
        if not found or found[-1].numbers.stop != run.numbers.start:
            found.append(Span(branch.archive, [], [], is_cut=True))
        found[-1].runs.append(run)
    for span in found:
        span.backups = [it for it in backups if all((position(lsn) - 1) // SEGMENT_BYTES in span.numbers for lsn in it["lsn"].values())]
        span.is_cut = span is not found[-1]
    return [span for span in found if span.backups]
