"""What `cargo xtask restore` runs on a member. Nothing here asks a question, and everything can be repeated.

On the primary, or on a replica from which the superuser can reach it:
  recover TARGET                  starts the recovered server, from which all of the following take the past
  table DATABASE TABLES TARGET    restores their rows into TABLE_restored, and dropped ones under their own names
  database DATABASE TARGET        restores it as DATABASE_restored
  dump DATABASE TABLES TARGET     writes a dump in pg_dump's custom format
  enter COMMAND…                  runs a client of the recovered server
  discard                         deletes the recovered server

On the primary:
  swap-table DATABASE TABLES      replaces their rows with the restored ones; also swap-database DATABASE
  merge-table DATABASE TABLES     adds the restored rows that they lack
  discard-table DATABASE TABLES   drops what was restored; also discard-database DATABASE

On any member:
  newest-timeline                 prints the highest timeline in the WAL archive
  repair-history                  rebuilds the history files in the WAL archive that placeholders have overwritten

With `check-` before it, a restore, a swap or a merge only refuses, or says what it would do.
TARGET is a time, an LSN, or empty for that of the recovered server. TABLES has a name on each line; their DATABASE may be empty.
A swap also takes the state that its check has printed: then a repeated command does not swap again.
"""

import contextlib
import os
import signal
import subprocess
import sys

import databases
import dropped
import lifeline
import merge
import past
import related
import rows
import scratch
import server
import tables
import whole
from history import repair_history
from server import Database, literal
from stanza import Refusal, info, newest_timeline
from tables import Table


def find_tables(database: str, names: str) -> list[tuple[str, Table, str]]:
    """Each name with its table, and a sentence if that is missing."""
    found = [(name, *tables.find(database, name)) for name in names.split("\n")]
    if len(homes := {table.database.name for _, table, _ in found}) > 1:
        raise Refusal(f"These tables are in {' and '.join(sorted(homes))}: restore those of one database at a time.")
    if len({table.sql for _, table, _ in found}) < len(found):
        raise Refusal("A table is named twice.")
    return found


def live_tables(database: str, names: str) -> list[Table]:
    found = find_tables(database, names)
    if missing := [missing for _, _, missing in found if missing]:
        raise Refusal("\n".join(missing))
    return [table for _, table, _ in found]


def table_states(database: str, names: str) -> list[str]:
    """For each table, a word that every swap changes."""
    return ["dropped" if missing else rows.next_before(table).name.rpartition("_")[2] for _, table, missing in find_tables(database, names)]


def check_tables(database: str, names: str, target: str, then: str) -> None:
    found = find_tables(database, names)
    for _, table, missing in found:
        if not missing:
            tables.check_logged(table)
            if then:
                rows.check_writable(table)
    if then == "merge" and (live := [table for _, table, missing in found if not missing]):
        merge.check_ancestors(live, past.target_or_current(target), live)
    past.check(target)
    for _, table, missing in found:
        where = f"{table.sql} in {table.database.name}"
        if missing:
            print(f"{missing} If {table.database.name} had it at the target, it is restored under its own name. Otherwise nothing changes.")
            continue
        if (copy := tables.restored(table)).exists():
            print(f"This replaces the {copy.sql} of an earlier restore.")
        if then == "swap":
            print(f"{where} loses what was written {past.since(past.target_or_current(target))}, up to the swap. Its current rows are kept in another table.")
        elif then == "merge":
            print(f"{where} gets the past rows that it lacks. None of its rows changes.")
        else:
            print(f"The rows go into {copy.sql} in {table.database.name}. The live table does not change.")
    print(f"set state={','.join(table_states(database, names))}")


def past_tables(database: str, names: str, when: str) -> tuple[list[Table], list[Table]]:
    """The live tables that the recovered server has, and its own that are gone."""
    live, gone = [], []
    for name, table, missing in find_tables(database, names):
        old = tables.in_past(table.database, name if missing else table.sql, when)
        if missing:
            dropped.check(old)
            gone.append(old)
        else:
            tables.check_logged(old)
            live.append(table)
    return live, gone


def weigh_tables(database: str, names: str, target: str, then: str) -> None:
    live, gone = past_tables(database, names, past.recover(target))
    # A swap or a merge writes the past rows once more, and a swap keeps the live ones.
    need = sum(old.weight() for old in gone) + sum(table.past.weight() * (2 if then else 1) + (table.weight() if then == "swap" else 0) for table in live)
    print(f"set bytes={need}")


def name_related(live: list[Table], when: str) -> None:
    try:
        related.report(live, when)
    except Refusal as refusal:
        print(f"warning: it is not known whether related tables lack rows too: {refusal}")


def restore_tables(database: str, names: str, target: str, then: str) -> None:
    when = past.recover(target)
    live, gone = past_tables(database, names, when)
    if gone:
        dropped.restore(Database(gone[0].database.name), gone)
    for table in live:
        tables.load(table, when)
    if live and then == "merge":
        merge.preview(live)
    if live and then == "swap":
        rows.check_swap(live)
    elif live:
        name_related(live, when)
    if live and not then:
        print("With --merge in place of --to, the missing rows are added, and with --swap, they replace all live rows. No trigger fires.")
        print("With --discard, the restored rows are dropped.")


def restore_dropped_table(database: str, name: str, target: str) -> None:
    table, missing = tables.find(database, name)
    if not missing:
        moves = table.database.run(f"SELECT string_agg(format('ALTER TABLE %s SET SCHEMA before;', id::regclass), ' ') FROM ({table.family}) AS it")
        raise Refusal(f"{database} has a table {name}. Move it away with all that belongs to it: CREATE SCHEMA before; {moves}")
    restore_tables(database, name, target, "")


def check_rows(database: str, names: str, then: str) -> None:
    live = live_tables(database, names)
    copies = [rows.check_restored(table) for table in live]
    what = "They replace the live rows, which are kept in another table." if then == "swap" else "Those that the live table lacks are added."
    for copy in copies:
        print(f"{copy.comment()}. {what}")
    if then == "swap" and live:
        rows.check_swap(live)
    if then == "merge" and live:
        merge.preview(live)
        # A recovered server on another member has named them when it loaded the rows.
        when = scratch.PAST.state.get("when", "")
        if scratch.PAST.processes() and all(copy.comment().endswith(f" at {when}") for copy in copies):
            name_related(live, when)
    print(f"set bytes={sum(it.weight() for it in copies + (live if then == 'swap' else []))}")
    print(f"set state={','.join(table_states(database, names))}")


def change_rows(database: str, names: str, then: str, state: str) -> None:
    now = table_states(database, names)
    before = state.split(",") if state else now
    # A dropped table has come back whole.
    chosen = [(table, old != new) for table, old, new in zip(live_tables(database, names), before, now, strict=True) if old != "dropped"]
    if then == "swap" and any(has_changed for _, has_changed in chosen):
        print(f"{', '.join(table.sql for table, _ in chosen)} was already swapped by the run that was interrupted.")
    elif chosen:
        (rows.swap if then == "swap" else merge.merge)([table for table, _ in chosen])


def database_state(database: str) -> str:
    """A word that every swap changes."""
    return Database().run(f"SELECT oid FROM pg_database WHERE datname = {literal(database)}") or "dropped"


def check_database(database: str, target: str, then: str) -> None:
    if database == "postgres" or len(f"{database}_before_99".encode()) > 63:
        raise Refusal(f"{database} cannot be restored under another name: restore its tables, or all of {past.STANZA}.")
    earlier, when = databases.restored_to(database), past.target_or_current(target)
    is_live = database in server.databases()
    if not is_live and when != scratch.PAST.state.get("when"):
        route = past.find_route(when)
        # It may have been created after the backup that is restored.
        around = [route.backups[-1], *route.span.backups[len(route.backups) :][:1]]
        if not any(it["name"] == database for backup in around for it in info(past.STANZA, f"--set={backup['label']}")["backup"][0]["database-ref"]):
            raise tables.unknown_database(database)
    past.check(target)
    if is_live:
        with contextlib.suppress(Refusal):
            databases.warn_of_move(database, when)
            databases.warn_of_unlogged(Database(database))
    if earlier:
        print(f"This replaces the {database}_restored of {earlier}.")
    if then:
        print(f"{database} loses what was written {past.since(when)}, up to the swap, and its connections are dropped once. It is kept under another name.")
    else:
        print(f"The data goes into the database {database}_restored. The live one does not change.")
    print(f"set state={database_state(database)}")


def restore_database(database: str, target: str, then: str) -> None:
    when = past.recover(target)
    databases.load(past.database(database), when)
    if not then:
        print("With --swap in place of --to, clients get it. With --discard, it is dropped.")


def swap_database(database: str, state: str) -> None:
    if state and state != database_state(database):
        print(f"{database} was already swapped by the run that was interrupted.")
    else:
        databases.check_restored(database)
        # It takes seconds. Cut short, it would leave the live database closed to clients.
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        server.script("one-database.sh", database, "--use")


def dump_command(database: str, names: str, target: str) -> tuple[list[str], Database]:
    with contextlib.redirect_stdout(sys.stderr):
        when = past.recover(target)
    old = past.database(database)
    chosen = [tables.in_past(old, name, when) for name in names.split("\n") if name]
    return [*(dropped.pg_dump(old, dropped.family_of(chosen)) if chosen else ["pg_dump"]), "--format=custom"], old


def with_past(words: list[str]) -> None:
    """What needs no live server."""
    match words:
        case ["check-recover", target]:
            past.check(target)
        case ["recover", target]:
            past.recover(target)
        case ["check-dump", database, names, target]:
            dump_command(database, names, target)
        case ["dump", database, names, target]:
            command, old = dump_command(database, names, target)
            subprocess.run(command, env=old.env, check=True)
        case _:
            if not server.is_primary():
                # After a switchover, commands still come to the member that has the recovered server.
                if when := scratch.PAST.state.get("when"):
                    raise Refusal(
                        f"The recovered server of {when} is on a member that cannot write to the primary: "
                        "delete it with `restore --past --discard`, and repeat this command with --to."
                    )
                raise Refusal("This member is not a running primary, and cannot reach one: run the command on the primary.")
            with server.reusing_connections() if words[0].endswith("table") else contextlib.nullcontext():
                with_primary(words)


def with_primary(words: list[str]) -> None:
    match words:
        case ["check-table", database, names, target, *then]:
            check_tables(database, names, target, "".join(then))
        case ["weigh-table", database, names, target, *then]:
            weigh_tables(database, names, target, "".join(then))
        case ["table", database, names, target, *then]:
            restore_tables(database, names, target, "".join(then))
        case ["dropped-table", database, name, target]:
            restore_dropped_table(database, name, target)
        case ["check-swap-table" | "check-merge-table" as verb, database, names]:
            check_rows(database, names, verb.split("-")[1])
        case ["swap-table" | "merge-table" as verb, database, names, *state]:
            change_rows(database, names, verb.split("-")[0], "".join(state))
        case ["discard-table", database, names]:
            for table in live_tables(database, names):
                tables.discard(table)
        case ["check-database", database, target, *then]:
            check_database(database, target, "".join(then))
        case ["weigh-database", database, target]:
            past.recover(target)
            print(f"set bytes={past.database(database).run('SELECT pg_database_size(current_database())')}")
        case ["database", database, target, *then]:
            restore_database(database, target, "".join(then))
        case ["check-swap-database", database]:
            print(f"{database} returns to {databases.check_restored(database)}, and its connections are dropped once. It is kept under another name.")
            databases.warn_of_unlogged(Database(f"{database}_restored"))
            print(f"set state={database_state(database)}")
        case ["swap-database", database, *state]:
            swap_database(database, "".join(state))
        case ["discard-database", database]:
            databases.discard(database)
        case _:
            sys.exit(__doc__)


def enter(command: list[str]) -> None:
    # Whoever holds the lock has started it.
    if not (scratch.PAST.state and scratch.PAST.processes()):
        with scratch.alone():
            past.recover("")
    scratch.PAST.keep()
    print(f"This is the recovered server of {scratch.PAST.state['when']}.", file=sys.stderr, flush=True)
    os.execvpe(command[0], command, os.environ | server.PAST)


def discard() -> None:
    with scratch.alone():
        for one in (scratch.PAST, scratch.PREPARED):
            if when := one.state.get("when"):
                print(f"Deleted: {one.title} of {when}.")
            one.discard()


def main(words: list[str]) -> None:
    if words[:1] == ["enter"]:
        enter(words[1:])
    lifeline.attach()
    match words:
        case ["fits"]:
            sys.exit(0 if past.fits() else 1)
        case ["discard"]:
            discard()
        case ["newest-timeline"]:
            print(newest_timeline(past.STANZA))
        case ["repair-history"]:
            repair_history(past.STANZA)
        case ["check-room", member, need]:
            # WAL stays until the next checkpoint.
            if lack := scratch.lack_of_room(int(need) + min(int(need), server.max_wal_size())):
                raise Refusal(f"{member}: {lack}: free some space, or enlarge it.")
        case ["check-all", target]:
            whole.check(target)
            whole.new_word()
        case ["check-disk", target]:
            whole.check_disk(target)
        case ["prepare", target, word, *in_place]:
            server.find_primary()
            whole.prepare(target, word, any(in_place))
        case ["check-switch", word, *in_place]:
            whole.check_switch(word, any(in_place))
        # These two are for restore.sh, once it knows that no member runs.
        case ["archive-leftovers", target, word]:
            whole.archive_leftovers(target, word)
        case ["finish", target, sockets]:
            whole.finish(target, sockets)
        case ["clean-up"]:
            whole.clean_up()
        case [verb, *_]:
            server.find_primary()
            with contextlib.nullcontext() if verb.startswith("check-") and verb != "check-dump" else scratch.alone():
                with_past(words)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    os.environ["PGPORT"] = server.CONFIG["pg1-port"]
    try:
        main(sys.argv[1:])
    except Refusal as refusal:
        sys.exit(str(refusal))
    except subprocess.CalledProcessError:
        # It has said why.
        sys.exit(1)
