"""Keeps the backups of a cluster.

  serve                          receives WAL from PostgreSQL, and serves the backup metrics
  copy STORE                     makes a backup now
  try STORE                      runs a restore test: restores the newest backup beside the live store, reads it, and deletes it
  list [STORE [json]]            lists the backups with their sizes, the recoverable range and the last restore test
  can-restore STORE TIME         checks that a restore would work, and says what it would lose; an empty TIME is the newest backup
          … --only               only finds the backup, for a restore that erases nothing
  moments [STORE]                lists the points in time that can be restored
  restore STORE [TIME] [--yes]   restores the newest backup, or the last one before TIME, into a running, empty store
          … --only PATTERN       restores only what matches and is missing; the store may be in use
  check                          checks that the repository can take backups
  compare                        reports stores without backups, corrupt backups, and backups of stores that are no longer described
  forget STORE                   deletes the backups of a store that is no longer described
  adopt STANZA SYSTEM_ID         continues a stanza with a database that was re-created on purpose, and backs it up
  take-over                      makes this target the owner of the backups in the bucket
  renew                          reads a new passphrase and the old one from standard input, and changes the passphrase
  start-over                     moves all backups on the disk aside, and begins an empty repository with new encryption keys
"""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True

import archive
import catalog
import changes
import lifeline
import metrics
import owner
import programs
from former import Former
from history import shown
from repository import HERE, VOLUME, Problem, alone, locked, write_whole
from restic import Restic
from stanza import Refusal

# Less than this is no room for anything.
LEAST = 64 << 20


def main(words):
    with open(f"{HERE}/backups.json") as file:
        site = json.load(file)
    os.environ["PGBACKREST_CONFIG"] = archive.CONFIG
    former = Former(site)
    keepers = Restic(site, former), former
    sure = "--yes" in words
    if sure:
        lifeline.attach()
    match [word for word in words if word != "--yes"]:
        case ["serve"]:
            serve(site, keepers)
        case ["check"]:
            ready(site, keepers)
            print("backups can be kept")
        case ["moments", *names] if len(names) < 2:
            for name in names or site["stores"]:
                moments(keepers, name, store_of(site, name))
        case ["list", *names] if len(names) < 2:
            for name in names or site["stores"]:
                catalog.show(keepers, name, store_of(site, name))
        case ["list", name, "json"]:
            catalog.show_json(keepers, name, store_of(site, name))
        case ["can-restore", name, moment, *only] if only in ([], ["--only"]):
            catalog.can_restore(keepers, name, store_of(site, name), moment, erases=not only)
        case ["copy" | "try" as word, name]:
            task(site, keepers, word, name)
        case ["adopt", stanza, system]:
            names = [name for name, store in site["stores"].items() if stanza in store.get("archives", [])]
            if not names:
                raise Problem(f"there is no stanza {stanza}: take the command from the log of the failed backup")
            recorded(site, keepers, "copy", names[0], system)
        case ["take-over"]:
            owner.take_over(site)
        case ["start-over"]:
            changes.start_over(site, keepers)
        case ["restore", name, *moment, "--only", pattern] if len(moment) < 2:
            restore(site, keepers, name, store_of(site, name), moment, [pattern], sure)
        case ["restore", name, *moment] if len(moment) < 2:
            restore(site, keepers, name, store_of(site, name), moment, [], sure)
        case ["compare"]:
            changes.compare(site, keepers)
        case ["forget", name]:
            changes.forget(site, keepers, name)
        case ["renew"]:
            changes.renew(site, keepers)
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    return 0


def store_of(site, name):
    if name not in site["stores"]:
        raise Problem(f"there is no store {name}, only {', '.join(site['stores'])}")
    return site["stores"][name]


def task(site, keepers, word, name):
    """The host has memory for only one task of a store at a time, including the test of its off-site copy."""
    store = store_of(site, name)
    with contextlib.ExitStack() as turn:
        # Otherwise `recorded` holds the store's lock throughout. It also reports a disk on which no lock can be taken.
        if site.get("offsite"):
            with contextlib.suppress(OSError):
                turn.enter_context(locked(f"{name}.task"))
        recorded(site, keepers, word, name)
    if word == "try" and site.get("offsite"):
        # Only a repository with an off-site copy has its modules.
        import offsite_proof

        offsite_proof.restore_test(site, name, store)


def recorded(site, keepers, word, name, adopted=None):
    """Runs a backup or a restore test, and leaves its result in the metrics."""
    store = store_of(site, name)
    try:
        with alone(name) as side:
            # While another run was waited for, the passphrase may have changed, or the disk become full.
            ready(site, keepers)
            metrics.save(name, word, run(site, keepers, word, name, store, side, adopted))
    except Exception:
        # A full disk may be the reason.
        with contextlib.suppress(OSError):
            metrics.failed(name, word)
        raise
    # Not recorded as a failed run: the backup exists, and has an alert of its own.
    if word == "copy" and (found := list(archive.corruption(store.get("archives", [])))):
        raise Problem("\n".join(found))


def run(site, keepers, word, name, store, side, adopted):
    if "archives" in store:
        subprocess.run(["sh", f"{HERE}/link.sh", "/tmp/link"], check=True)
        return archive.copy(store, metrics.doubtful(site, name), adopted) if word == "copy" else archive.restore_test(site, store, side)
    if word == "copy":
        return programs.copy(keepers, name, store, site["keep_seconds"], side, metrics.doubtful(site, name))
    return programs.restore_test(keepers, name, store, side)


def ready(site, keepers):
    """Ensures that there is a passphrase, a writable repository, and space for one more backup of each store."""
    owner.claim(site)
    if site.get("formerly_s3"):
        import offsite_import

        offsite_import.take_keys(site)
    keepers[0].check()
    need = max(LEAST, sum(metrics.of(store)["size_bytes"] for store in site["stores"]))
    free = shutil.disk_usage(VOLUME).free
    if free < (LEAST if site["s3"] else need):
        room = f"{free >> 20} MiB free, and the next backups need {need >> 20} MiB"
        raise Problem(f"the backup disk has {room}: enlarge it, or shorten `.keep(…)`")


def serve(site, keepers):
    for name in os.listdir(HERE):
        if os.path.isfile(f"{HERE}/{name}"):
            with open(f"{HERE}/{name}", "rb") as file:
                write_whole(f"{VOLUME}/program/{name}", file.read())
    state = {"ok": False}
    threading.Thread(target=metrics.serve, args=(site, state), daemon=True).start()
    archives = {name: store["archives"] for name, store in site["stores"].items() if "archives" in store}
    if archives:
        subprocess.run(["sh", f"{HERE}/link.sh", "/tmp/link"], check=True)
        threading.Thread(target=receive, args=(site,), daemon=True).start()
    copying, said = {}, None
    while True:
        # A list of what is in a bucket costs money.
        pause = 600 if site["s3"] else 60
        try:
            ready(site, keepers)
            state["ok"], now = True, "backups can be kept"
            for name, groups in archives.items():
                if name in copying and copying[name].poll() is None:
                    pause = 60
                    continue
                values, needed = archive.watch(groups)
                metrics.save(name, "watch", values)
                if needed:
                    # The first backup, or one after a gap in the WAL archive: no schedule is waited for.
                    copying[name], pause = subprocess.Popen([sys.executable, __file__, "copy", name]), 60
        except Exception as problem:
            # Whatever goes wrong: this process receives PostgreSQL's WAL, and has to stay.
            state["ok"], now, pause = False, str(problem) or repr(problem), 60
        if now != said:
            print(now, flush=True)
            said = now
        time.sleep(pause)


def receive(site):
    """Runs the server that receives WAL from the members, except while the backups are another target's. pgBackRest itself would
    accept the WAL of a database that was restored from them, and its timeline would become the newest."""
    server, refused, due = None, False, 0
    while True:
        if time.monotonic() >= due:
            # An unreachable bucket takes no WAL anyway, and the main loop reports it.
            with contextlib.suppress(Exception):
                refused = not owner.is_ours(site)
                due = 0 if refused else time.monotonic() + 60
        runs = server and server.poll() is None
        if refused and runs:
            server.terminate()
        elif not refused and not runs:
            server = subprocess.Popen(["pgbackrest", "server"])
        time.sleep(5)


def moments(keepers, name, store):
    if "archives" in store:
        lines = [
            f"{group}  point-in-time recovery from {shown(start)} to {shown(end)}"
            for group in store["archives"]
            for start, end in archive.moments(group)
        ]
    else:
        lines = [
            f"{name}  {shown(copy.time)}  {copy.said}{'; superseded: an older backup was restored later' if copy.given_up else ''}".rstrip()
            for copy in programs.copies(keepers, name)
        ]
    print("\n".join(lines) or f"{name}  no backup yet")


def restore(site, keepers, name, store, moment, only, sure):
    if "archives" in store:
        raise Problem(f"{name} is restored on its own members: sh /etc/pgbackrest/restore.sh, or one-table.sh for a table")
    at = programs.parsed("".join(moment))
    with alone(name) as side:
        chosen = programs.fetch(keepers, name, at, side)
        goes = f"It will be restored into {name}, which must be empty."
        if only:
            goes = f"What matches {only[0]} and is missing will be restored into {name}. Nothing else changes there."
        print(f"The backup of {shown(chosen.time)} has {chosen.said or f'{chosen.things} things'}. {goes}", flush=True)
        if not sure:
            # A whole line, which is seen in a log too.
            print("Type yes to continue:", flush=True)
            if input() != "yes":
                raise Problem("nothing was changed")
        things, said = programs.run(store, "restore", side, *only)
        print(f"restored into {name}: {said}", flush=True)
        if sure and not only:
            print(f"set restored.{name}={shown(chosen.time)}")
        if not only and things < chosen.things:
            print(f"warning: {chosen.things - things} of {chosen.things} are missing. Unless they have expired or were merged, restore an earlier backup")
        if not only and owner.is_ours(site):
            programs.restored(keepers, name, chosen)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (Problem, Refusal, OSError, subprocess.CalledProcessError) as problem:
        sys.exit(f"backups.py: {problem}")
