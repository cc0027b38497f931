"""Stores with a program of their own, which backs up the data, tests a backup and restores it."""

import contextlib
import os
import shutil
import subprocess
import time
from datetime import datetime, timezone

import metrics
from history import shown
from repository import HERE, VOLUME, Problem, is_held, write_whole


def parsed(moment):
    """The seconds of a time, which is in UTC unless it has a zone; None for an empty one."""
    if not moment:
        return None
    try:
        at = datetime.fromisoformat(moment)
    except ValueError:
        raise Problem(f"{moment!r} is not a time: write it as {shown(time.time())!r}")
    return at.replace(tzinfo=at.tzinfo or timezone.utc).timestamp()


def copies(keepers, name):
    """The backups of a store, the oldest first."""
    found = (copy for keeper in keepers for copy in keeper.copies())
    return sorted((copy for copy in found if copy.store == name), key=lambda copy: copy.time)


def run(store, word, folder, *more):
    """Runs the program in a folder. Returns the number that it prints last, and what the store has: the line before says so if it begins
    with a number."""
    program = f"{HERE}/{store['program']}"
    # It has no business with the keys of the backups.
    env = {key: value for key, value in os.environ.items() if not key.startswith(("PGBACKREST_", "LINK_"))}
    command = ["python3" if program.endswith(".py") else "sh", program, word, *more]
    with subprocess.Popen(command, cwd=folder, env=env, stdout=subprocess.PIPE, text=True) as running:
        last = []
        for line in running.stdout:
            last.append(line.strip())
            if len(last) > 2:
                print(last.pop(0), flush=True)
    things = last.pop() if last and last[-1].isdecimal() else None
    said = last.pop() if things and last and last[-1][:1].isdecimal() else f"{things} things"
    print("".join(f"{line}\n" for line in last), end="", flush=True)
    if running.returncode:
        raise Problem(f"{store['program']} {word} exited with {running.returncode}: the lines above say why")
    if things is None:
        raise Problem(f"{store['program']} {word} has to print a number last")
    return int(things), said


def hold(name, chosen):
    """Keeps a backup for a day. A restore first backs up the live data, which could expire the one that it is about to load."""
    write_whole(f"{VOLUME}/lock/{name}.held", f"{chosen.time} {time.time() + 86400}".encode())


def tidy(keepers, name, keep):
    """Deletes expired backups. Returns the time of the oldest that is left."""
    known = copies(keepers, name)
    # The newest of those that are too old covers the start of the retention period.
    old = [] if is_held() else [copy for copy in known if copy.time < time.time() - keep][:-1]
    oldest, tests = known[len(old)].time, metrics.of(name)
    passed = tests["last_proven_restore_timestamp_seconds"]
    if tests["last_failed_restore_timestamp_seconds"] > passed:
        # A store may copy its own damage into every later backup, so the last one that passed a restore test stays.
        proven = [copy for copy in known if copy.time <= passed and not copy.given_up][-1:]
        old = [copy for copy in old if copy not in proven]
    with contextlib.suppress(FileNotFoundError), open(f"{VOLUME}/lock/{name}.held") as file:
        held, until = map(float, file.read().split())
        old = [copy for copy in old if copy.time != held or until < time.time()]
    for keeper in keepers:
        keeper.remove([copy for copy in old if copy.keeper is keeper])
    return oldest


def copy(keepers, name, store, keep, side, doubtful):
    began = time.time()
    things, said = run(store, "copy", side)
    files = [f"{folder}/{file}" for folder, _, files in os.walk(side) for file in files]
    size = sum(map(os.path.getsize, files))
    keepers[0].keep(name, side, began, doubtful, things=things, size=size, said=said)
    print(f"{name} is backed up: {said}", flush=True)
    return {
        "last_success_timestamp_seconds": time.time(),
        "duration_seconds": time.time() - began,
        "size_bytes": size,
        "data_bytes": size,
        "things": things,
        "oldest_moment_timestamp_seconds": tidy(keepers, name, keep),
    }


def choose(keepers, name, moment):
    """The last backup before a point in time, or the newest one that is not superseded."""
    known = copies(keepers, name)
    if not known:
        raise Problem(f"there is no backup of {name} yet")
    if moment is None:
        fitting = [copy for copy in known if not copy.given_up] or known
    else:
        fitting = [copy for copy in known if copy.time <= moment]
    if not fitting:
        times = (shown(copy.time) for copy in known)
        raise Problem("\n  ".join([f"there is no backup of {name} from that time. There are these:", *times]))
    return fitting[-1]


def fetch(keepers, name, moment, side):
    """Puts that backup into a folder."""
    chosen = choose(keepers, name, moment)
    need, free = chosen.size, shutil.disk_usage(side).free
    if free < need:
        raise Problem(f"the backup of {name} needs {need >> 20} MiB, and the backup disk has only {free >> 20} MiB free")
    chosen.keeper.fetch(chosen, side)
    return chosen


def restored(keepers, name, chosen):
    """Marks the backups that are newer than the restored one as superseded. The newest of all others is then what it has now."""
    restic = [copy for copy in copies(keepers, name) if copy.keeper is keepers[0]]
    keepers[0].give_up([copy for copy in restic if copy.time > chosen.time and not copy.given_up])
    keepers[0].give_up([copy for copy in restic if copy.time == chosen.time and copy.given_up], "--remove")


def tested(keepers, name, store, moment, side):
    """Starts a server on a backup. Returns the backup, and what the server has."""
    chosen = fetch(keepers, name, moment, side)
    things, said = run(store, "try", side)
    if things < chosen.things:
        raise Problem(f"the backup of {name} has {chosen.things} things, and only {things} were restored")
    return chosen, said


def restore_test(keepers, name, store, side):
    """What was written since the newest backup would have been lost."""
    began = time.time()
    chosen, said = tested(keepers, name, store, None, side)
    print(f"the backup of {name} from {shown(chosen.time)} passed its restore test: {said}", flush=True)
    took = time.time() - began
    keepers[0].examine(side)
    return {
        "last_proven_restore_timestamp_seconds": time.time(),
        "restore_duration_seconds": took,
        "restore_lost_seconds": began - chosen.time,
    }
