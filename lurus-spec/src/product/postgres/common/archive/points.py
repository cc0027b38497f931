"""Finds the restore points of a database whose groups have an archive each.

The first group writes one into the WAL of all groups every few seconds, while no distributed transaction can commit. Its name has
the time and the groups, so the WAL is the only record of them.
"""

import bisect
from collections.abc import Iterator
from dataclasses import dataclass

from history import POINT, History, Route, Span, seconds_of, shown
from stanza import SEGMENT_BYTES, Refusal, Segment, info, position

# A point is written at most so many seconds after the time in its name.
LATEST = 5
# How many seconds away from its time a point is looked for, because commits have the times of another clock.
SKEW = 60
# The first group commits every ten seconds. WAL that has commits in so many minutes, but not even a failed point, is of an older release.
SILENT_MINUTES = 5


@dataclass(frozen=True)
class Point:
    name: str
    time: float
    # Empty for an attempt that has failed.
    groups: tuple[int, ...]

    @staticmethod
    def parse(name: str) -> "Point | None":
        if not (found := POINT.fullmatch(name)):
            return None
        mask = int(found[2], 16)
        return Point(name, seconds_of(name), tuple(number for number in range(mask.bit_length()) if mask >> number & 1))


@dataclass
class Content:
    """What a segment says about time."""

    # With their positions.
    points: dict[Point, int]
    # That of its last point, or else of its last commit.
    time: float | None


CONTENTS: dict[str, Content] = {}


def content(segment: Segment) -> Content:
    if segment.path not in CONTENTS:
        found = {point: lsn for lsn, name in segment.restore_points() if (point := Point.parse(name))}
        times = [point.time for point in found] or [time for _, time in segment.commits()]
        CONTENTS[segment.path] = Content(found, times[-1] if times else None)
    return CONTENTS[segment.path]


class Wal:
    """The segments of a span, from its first backup on."""

    def __init__(self, span: Span) -> None:
        self.span = span
        self.numbers = range((position(span.backups[0]["lsn"]["stop"]) - 1) // SEGMENT_BYTES, span.numbers.stop)

    def read(self, number: int) -> Content:
        timeline = next(run.timeline for run in self.span.runs if number in run.numbers)
        return content(self.span.archive.segment(timeline, number))

    def time(self, number: int) -> float:
        times = (self.read(earlier).time for earlier in range(number, self.numbers.start - 1, -1))
        return next((time for time in times if time is not None), self.span.start)

    def at(self, time: float) -> int:
        """The first segment that reaches a time, or else the last one."""
        return self.numbers[bisect.bisect_left(self.numbers[:-1], time, key=self.time)]

    def around(self, time: float) -> Iterator[int]:
        middle = self.at(time)
        yield middle
        yield from sorted(range(self.at(time - SKEW), self.at(time + SKEW) + 1), key=lambda number: abs(number - middle))


def route(history: History, point: Point) -> Route | None:
    """Every branch that has the point has the same data up to it."""
    for branch in reversed(history.branches):
        for span in reversed(branch.spans):
            if span.start > point.time + SKEW:
                continue
            wal = Wal(span)
            lsn = next((lsn for number in wal.around(point.time) if (lsn := wal.read(number).points.get(point))), 0)
            if backups := [backup for backup in span.backups if position(backup["lsn"]["stop"]) <= lsn]:
                return Route(span, backups, branch.timeline, point.name)
    return None


def before(span: Span, time: float) -> Iterator[Point]:
    """The points of the first group up to a time, the newest first."""
    wal = Wal(span)
    silent: set[float] = set()
    for number in range(wal.at(time), wal.numbers.start - 1, -1):
        found = wal.read(number)
        yield from (point for point in reversed(found.points) if point.time <= time)
        silent = set() if found.points else silent | {wal.time(number) // 60}
        if len(silent) > SILENT_MINUTES:
            return


def common(groups: list[History], target: str) -> Point | None:
    """The last point that has nothing from after the target, and that all of its groups can reach. `None` if that WAL has no points."""
    span, time = groups[0].route(target).span, seconds_of(target) if target else float("inf")
    has_points = False
    for point in before(span, time + SKEW):
        # A later point may be the first one after an upgrade, unless the WAL begins with it.
        has_points |= point.time + LATEST <= time or point.time <= span.start + SKEW
        if not point.groups or point.time + LATEST > time:
            continue
        if (last := point.groups[-1]) >= len(groups):
            raise Refusal(f"Worker group {last} was in use at {shown(point.time)}: deploy `.workers({last})` again, and then restore.")
        if all(route(groups[number], point) for number in point.groups):
            return point
    if has_points:
        ranges = [f"{group.stanza}: {it}" for group in groups for it in group.ranges() or ["no backup"]]
        raise Refusal("\n  ".join([f"No restore point before {target or 'now'} is in the backups of all groups. They cover these times:", *ranges]))
    return None


def by_clock(groups: list[History], target: str) -> str:
    """One time that every group reaches."""
    target = target or shown(min(group.route("").span.end for group in groups) - 1)
    for group in groups:
        group.route(target)
    # Without a point, nothing says which groups had shards.
    removed = f"{groups[0].stanza}-worker-{len(groups)}"
    if any(backup["timestamp"]["stop"] <= seconds_of(target) for backup in info(removed)["backup"][:1]):
        raise Refusal(
            f"{removed} has backups from before {target}, and may have had shards then: deploy `.workers({len(groups)})` again, and then restore."
            ' If it had been removed by then, see "Restore" in docs/citus.md.'
        )
    return target
