"""What `cargo xtask restore` runs on a member. Nothing here asks a question, and everything can be repeated.

  table DATABASE TABLE TARGET [SWAP]  on the primary: restores its rows into TABLE_restored, or a dropped table under its own name
  database DATABASE TARGET [SWAP]     on the primary: restores it as DATABASE_restored
  swap-table DATABASE TABLE [SWAP]    puts what was restored in place, as a SWAP above does; also swap-database DATABASE [SWAP]
  discard-table DATABASE TABLE        drops what was restored; also discard-database DATABASE
  check-all TARGET                    on any member: checks a restore of everything, which restore.sh does
  check-disk TARGET                   the same for the disk alone, in silence

With `check-` before it, a restore or a swap only refuses, or says what it would do.
SWAP is `yes`, or the state that the check has printed: then a repeated command does not swap again.
TARGET is a time, an LSN, or empty for the end of the archive. The DATABASE of a table may be empty.
"""

import contextlib
import difflib
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import server
import tables
from history import LSN, SEGMENT_BYTES, History, Refusal, Route, duration, info, seconds_of, shown, size
from server import DATA, HERE, Database, identifier, literal

STANZA = os.environ["PGBACKREST_STANZA"]
# A member refuses writes below 128 MiB.
SPARE_BYTES = 256 << 20


def script(name: str, *words: str) -> None:
    sys.stdout.flush()
    subprocess.run(["sh", f"{HERE}/{name}", *words], check=True)


def find_route(target: str) -> Route:
    """Archives the newest WAL first, if this is the primary."""
    script("link.sh", "/tmp/link")
    # Fails at once without a repository, for which `check` would wait a minute.
    if info(STANZA)["backup"] and server.is_primary():
        # A time is reached only if a commit follows it.
        Database().run("SET LOCAL synchronous_commit = local", "SELECT pg_current_xact_id()")
        if subprocess.run(["pgbackrest", "check"]).returncode:
            print("warning: the newest WAL cannot be archived, so no restore can bring back what it holds.")
    return History(STANZA).route(target)


def check_room(need: int, reused: Path) -> None:
    free = shutil.disk_usage(DATA.parent).free + server.used(reused)
    if free < need + SPARE_BYTES:
        raise Refusal(f"This needs {size(need + SPARE_BYTES)} on the member's disk, which has {size(free)}: free some space, or enlarge it.")


def describe(route: Route, loading_bytes: int = 0) -> None:
    backup = route.backup
    [version] = {segment.version for segment in route.span.segments.values()}
    if not os.path.isdir(f"/usr/lib/postgresql/{version}/bin") and f") {version}." not in subprocess.check_output(["pg_ctl", "-V"], text=True):
        raise Refusal(f"That backup is of PostgreSQL {version}, which this image lacks: choose a time after the upgrade.")
    until = route.target or f"its last transaction, of {shown(route.span.end)}"
    print(f"Uses the backup of {shown(backup['timestamp']['stop'])} ({size(backup['info']['size'])}), and the WAL up to {until}.")
    if not route.target and route.span.is_cut:
        print("warning: the archive has a gap there. What was written after it cannot be restored.")
    if backup.get("error"):
        print("warning: that backup has corrupt pages, and no clean one reaches the target. The restore names the damaged tables.")
    print(f"Restoring the data takes about {duration(route.seconds() + loading_bytes / 20e6)}.")


def since(route: Route) -> str:
    if LSN.fullmatch(route.target):
        return f"since {route.target}"
    moment = seconds_of(route.target) if route.target else route.span.end
    return f"since {shown(moment)} ({duration(time.time() - moment)} ago)"


def warn_of_move(database: str, route: Route) -> None:
    [found] = Database(database).rows("""SELECT obj_description(to_regnamespace('lurus_move'), 'pg_namespace')::json AS state,
        current_setting('move_in.switched_at', true) AS switched_at""")
    switched_at = float((found["state"] or found).get("switched_at") or 0)
    if route.target and not LSN.fullmatch(route.target) and seconds_of(route.target) < switched_at:
        print(f"warning: {database} moved in at {shown(switched_at)}. Before that it is incomplete or read-only, so choose a later time if you need it.")
    elif found["state"]:
        print(f"warning: {database} is moving in. Replacing it stops its replication, and the way back if the source has newer rows.")


def check_all(target: str) -> None:
    route = find_route(target)
    check_room(route.backup["info"]["size"], DATA)
    describe(route)
    print(f"All databases of {STANZA} lose what was written {since(route)}.")
    try:
        for database in server.databases():
            warn_of_move(database, route)
    except Refusal:
        print("PostgreSQL does not answer, so it is not known whether a database was moving in at that time.")
    if route.target:
        print("If the target turns out to be wrong, run the same command with an earlier or a later one.")


def archive_leftovers(target: str) -> None:
    """Saves the WAL that a server which crashed, or its replica, did not archive. The restore deletes it here."""
    history = History(STANZA)
    # The last segment is incomplete, and a server that went on with it could never archive it. So every refusal comes first.
    check_room(history.route(target).backup["info"]["size"], DATA)
    branch, system = history.branches[-1], history.info["db"][-1]["system-id"]
    number = max(branch.segments) + 1
    while (path := DATA / f"pg_wal/{branch.timeline:08X}{number >> 8:08X}{number & 255:08X}").exists():
        with path.open("rb") as file:
            header = file.read(32)
        # A recycled file has its future name, but still its old address.
        if [int.from_bytes(header[at : at + 8], sys.byteorder) for at in (8, 24)] != [number * SEGMENT_BYTES, system]:
            break
        if subprocess.run(["pgbackrest", "archive-push", "--archive-push-queue-max=1PiB", path]).returncode:
            # It needs the control file, whose loss may be the reason for this restore.
            print(f"warning: a WAL file cannot be archived, and is not restored. It is kept as {shutil.copy(path, DATA.parent)}.")
        number += 1


def check_beside(route: Route, copies: float, loading_bytes: int) -> None:
    check_room(int(max(route.backup["info"]["size"], server.used(DATA)) * copies), server.SIDE)
    describe(route, loading_bytes)


def unknown_database(name: str) -> Refusal:
    return Refusal(f"There is no database {name}. Give --database one of these: {', '.join(server.databases())}.")


def find_table(database: str, name: str) -> tuple[tables.Table, str]:
    """The live table; or else the one that may have been dropped, and a sentence that says so."""
    known = server.databases()
    if database and database not in known:
        raise unknown_database(database)
    searched = [database] if database else [it for it in known if not re.search("_restored$|^_restore_incoming$", it)]
    live = [table for it in searched for table in tables.tables_of(Database(it))]
    found = [table for table in live if table.is_called(name)]
    if len(found) > 1:
        raise Refusal("\n  ".join([f"Several tables are called {name}. Choose one:", *(f"--database {it.database.name} --table {it.schema}.{it.name}" for it in found)]))
    if found:
        return found[0], ""
    spellings = {table.name.lower(): table.name for table in live}
    missing = f"There is no table {name} now." + "".join(f" Did you mean {spellings[it]}?" for it in difflib.get_close_matches(name.lower(), spellings, 1))
    home, *others = [it for it in searched if it != "postgres"] or searched
    if others:
        raise Refusal(f"{missing} If it was dropped, add --database with one of these: {', '.join(searched)}.")
    schema, own = name.split(".", 1) if "." in name else ("public", name)
    return tables.Table(Database(home), schema, own, f"{identifier(schema)}.{identifier(own)}"), missing


def live_table(database: str, name: str) -> tables.Table:
    table, missing = find_table(database, name)
    if missing:
        raise Refusal(missing)
    return table


def check_table(database: str, name: str, target: str, swaps: bool) -> None:
    table, missing = find_table(database, name)
    route = find_route(target)
    if missing:
        check_beside(route, 1.5, 0)
        print(f"{missing} If {table.database.name} had it at the target, it is restored under its own name. Otherwise nothing changes.")
        return
    copy = tables.restored(table)
    if swaps:
        tables.check_swappable(table)
    weight = int(table.database.run(f"SELECT sum(pg_table_size(it)) FROM ({tables.family(table)}) AS family (it)"))
    # A swap writes the rows twice more.
    loading_bytes = weight * (3 if swaps else 1)
    check_beside(route, max(1.5, 1 + loading_bytes / server.used(DATA)), loading_bytes)
    if copy.exists():
        print(f"This replaces the {copy.sql} of an earlier restore.")
    if swaps:
        print(f"{table.sql} in {table.database.name} loses what was written {since(route)}. Its current rows are kept in another table.")
    else:
        print(f"The rows go into {copy.sql} in {table.database.name}. The live table does not change.")


def restore_table(database: str, name: str, target: str, swaps: bool) -> None:
    with server.alone():
        server.remove_scratch()
        table, missing = find_table(database, name)
        if not missing:
            find_route(target)
            tables.restore(table, target)
            (tables.swap if swaps else tables.advise)(table)
            return
    script("one-table.sh", table.database.name, table.sql, target)


def restored_to(database: str) -> str | None:
    """The target of the restored copy of a database, if there is one. An application's own database of that name is never touched."""
    copy = f"{database}_restored"
    if not Database().values(f"SELECT 1 FROM pg_database WHERE datname = {literal(copy)}"):
        return None
    settings = f"SELECT unnest(setconfig) FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase WHERE datname = {literal(copy)}"
    for setting in Database().values(settings):
        if setting.startswith("restore.target="):
            return str(setting.partition("=")[2])
    raise Refusal(f"The database {copy} exists, and this command did not make it: rename or drop it first.")


def check_database(database: str, target: str, swaps: bool) -> None:
    if database == "postgres" or len(f"{database}_before_99".encode()) > 63:
        raise Refusal(f"{database} cannot be restored under another name: restore its tables, or all of {STANZA}.")
    route = find_route(target)
    weight = route.backup["info"]["size"]
    if database not in server.databases():
        # It may have been created after the backup that is restored.
        around = [route.backups[-1], *route.span.backups[len(route.backups) :][:1]]
        if not any(it["name"] == database for backup in around for it in info(STANZA, f"--set={backup['label']}")["backup"][0]["database-ref"]):
            raise unknown_database(database)
    else:
        with contextlib.suppress(Refusal):
            warn_of_move(database, route)
    earlier = restored_to(database)
    check_beside(route, 2.5, weight)
    if earlier:
        print(f"This replaces the {database}_restored of {earlier}.")
    if swaps:
        print(f"{database} loses what was written {since(route)}, and its connections are dropped once. It is kept under another name.")
    else:
        print(f"The data goes into the database {database}_restored. The live one does not change.")


def restore_database(database: str, target: str, swaps: bool) -> None:
    with server.alone():
        server.remove_scratch()
        if restored_to(database):
            discard_database(database)
    script("one-database.sh", database, target)
    if swaps:
        script("one-database.sh", database, "--use")
    else:
        print("With --swap in place of --to, clients get it. With --discard, it is dropped.")


def check_restored(database: str) -> str:
    if target := restored_to(database):
        return target
    raise Refusal(f"There is no database {database}_restored: restore it first, with --to TIME.")


def discard_database(database: str) -> None:
    check_restored(database)
    subprocess.run(["sh", "-ec", '. "$0"; drop_database "$1"', HERE / "databases.sh", f"{database}_restored"], check=True)
    print(f"{database}_restored is dropped.")


def state(database: str, name: str | None = None) -> str:
    """A word that every swap of this database or table changes."""
    if name is None:
        return Database().run(f"SELECT oid FROM pg_database WHERE datname = {literal(database)}") or "dropped"
    table, missing = find_table(database, name)
    return "dropped" if missing else tables.next_before(table).name.rpartition("_")[2]


def swaps_once(command: str, words: list[str]) -> None:
    """A swap goes on here if `cargo xtask restore` is killed. Repeating it would take away what was written since."""
    names = words[: 2 if command.endswith("table") else 1]
    swap = words[len(names) + ("swap-" not in command) :]
    if command.startswith("check-"):
        on_primary([command, *words])
        if "swap-" in command or any(swap):
            print(f"set state={state(*names)}")
        return
    with server.alone("/tmp/restore.lock"):
        if any(swap) and swap[0] not in ("yes", state(*names)):
            print(f"{names[-1]} was already swapped by the run that was interrupted.")
        else:
            on_primary([command, *words])


def on_primary(words: list[str]) -> None:
    match words:
        case ["check-table", database, table, target, *swap]:
            check_table(database, table, target, any(swap))
        case ["table", database, table, target, *swap]:
            restore_table(database, table, target, any(swap))
        case ["check-swap-table", database, table]:
            print(f"{tables.check_swap(live_table(database, table)).comment()}. They replace the live rows, which are kept in another table.")
        case ["swap-table", database, table, *_]:
            tables.swap(live_table(database, table))
        case ["discard-table", database, table]:
            tables.discard(live_table(database, table))
        case ["check-database", database, target, *swap]:
            check_database(database, target, any(swap))
        case ["database", database, target, *swap]:
            restore_database(database, target, any(swap))
        case ["check-swap-database", database]:
            print(f"{database} returns to {check_restored(database)}, and its connections are dropped once. It is kept under another name.")
        case ["swap-database", database, *_]:
            check_restored(database)
            script("one-database.sh", database, "--use")
        case ["discard-database", database]:
            discard_database(database)
        case _:
            sys.exit(__doc__)


def main(words: list[str]) -> None:
    match words:
        case ["check-all", target]:
            check_all(target)
        case ["check-disk", target]:
            check_room(find_route(target).backup["info"]["size"], DATA)
        # For restore.sh, once it knows that no member runs.
        case ["archive-leftovers", target]:
            archive_leftovers(target)
        case _ if words and not server.is_primary():
            raise Refusal("This member is not a running primary: run the command on the primary.")
        case [command, *rest]:
            swaps_once(command, rest)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    os.environ["PGPORT"] = server.CONFIG["pg1-port"]
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit(1))
    try:
        main(sys.argv[1:])
    except Refusal as refusal:
        sys.exit(str(refusal))
    except subprocess.CalledProcessError:
        # It has said why.
        sys.exit(1)
