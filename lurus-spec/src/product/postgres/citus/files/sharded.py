"""Restores all groups of Citus to one restore point.

On the coordinator, with the number of worker groups:
  choose WORKERS [TIME]           prints the last point before TIME, or the newest one, that every group has archived
  has-backups WORKERS             fails if one of the first worker groups has no backup

In any group:
  archive GROUP                   archives its newest WAL; the coordinator makes a point first
  if-in GROUP POINT COMMAND…      runs the command, unless the group was not in use at that point
  restore GROUP POINT [--yes]     runs restore.sh, or sets the data aside if the group was not in use
"""

import os
import shutil
import subprocess
import sys

import points
import server
from history import History, duration, seconds_of, shown
from past import STANZA
from points import Point
from stanza import Refusal, info
from whole import REPLACED


def stanzas(workers: str) -> list[str]:
    return [STANZA, *(f"{STANZA}-worker-{number}" for number in range(1, int(workers) + 1))]


def archive(group: str) -> None:
    if not (info(STANZA)["backup"] and server.is_primary()):
        return
    if group == "0":
        # It fails while a group is down, and then an earlier point is chosen.
        subprocess.run(["sh", "/etc/patroni/restore-point.sh"], capture_output=True)
    if not server.archive_newest_wal():
        print(f"warning: the newest WAL of {STANZA} cannot be archived, so it cannot be restored.")


def choose(workers: str, target: str) -> None:
    groups = [History(stanza) for stanza in stanzas(workers)]
    if point := points.common(groups, target):
        chosen = point.name
        print(f"All groups return to the restore point of {shown(point.time)}.")
        if (early := (seconds_of(target) if target else groups[0].route("").span.end) - point.time) > 120:
            print(f"warning: that is {duration(early)} before {target or 'the newest backed-up data'}, but no later point is in the backups of every group.")
        for number, group in enumerate(groups):
            if number not in point.groups:
                print(f"{group.stanza} was not in use then, and starts empty.")
    else:
        chosen = points.by_clock(groups, target)
        print(f"warning: the WAL of that time has no restore points, so each group stops at {chosen} by its own clock.")
        print("If the clocks of the hosts differed, transactions of that instant may be incomplete.")
    if not target:
        print("Whatever applications write from now on is lost too. If they still work, stop them, and run the command again.")
    print(f"set point={chosen}")


def is_in(group: str, target: str) -> bool:
    point = Point.parse(target)
    return point is None or int(group) in point.groups


def empty(is_sure: bool) -> None:
    if subprocess.run(["pg_isready", "-q", "-h", os.environ["LINK_ADDRESS"]]).returncode in (0, 1):
        raise Refusal("PostgreSQL runs here: stop all members first.")
    if server.DATA.exists():
        if not is_sure and input(f"{STANZA} was not in use then, so this empties it. Type yes to go on:\n") != "yes":
            raise Refusal("Nothing was changed.")
        shutil.rmtree(REPLACED, ignore_errors=True)
        server.DATA.rename(REPLACED)
    print(f"{STANZA} starts empty.")


def main(words: list[str]) -> None:
    server.script("link.sh", "/tmp/link")
    match words:
        case ["archive", group]:
            archive(group)
        case ["choose", workers, *target]:
            choose(workers, " ".join(target))
        case ["has-backups", workers]:
            if lacking := [stanza for stanza in stanzas(workers) if not info(stanza)["backup"]]:
                raise Refusal(f"{lacking[0]} has no backup yet, so its shards could not be restored: first run `cargo xtask backup`.")
        case ["if-in", group, point, program, *arguments] if point:
            if is_in(group, point):
                os.execvp(program, [program, *arguments])
        case ["restore", group, point, *sure] if point and sure in ([], ["--yes"]):
            if is_in(group, point):
                os.execvp("sh", ["sh", f"{server.HERE}/restore.sh", *sure, point])
            empty(bool(sure))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    os.environ["PGPORT"] = server.CONFIG["pg1-port"]
    try:
        main(sys.argv[1:])
    except Refusal as refusal:
        sys.exit(str(refusal))
