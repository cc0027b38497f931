"""Loads a database of the recovered server into the live one, under another name."""

import compare
import server
from history import LSN, seconds_of, shown
from server import Database, literal
from stanza import Refusal


def warn_of_move(database: str, target: str) -> None:
    [found] = Database(database).rows("""SELECT obj_description(to_regnamespace('lurus_move'), 'pg_namespace')::json AS state,
        current_setting('move_in.switched_at', true) AS switched_at""")
    switched_at = float((found["state"] or found).get("switched_at") or 0)
    if target and not LSN.fullmatch(target) and seconds_of(target) < switched_at:
        print(f"warning: {database} moved in at {shown(switched_at)}. Before that it is incomplete or read-only, so choose a later time if you need it.")
    elif found["state"]:
        print(f"warning: {database} is moving in. Replacing it stops its replication, and the way back if the source has newer rows.")


def restored_to(database: str) -> str | None:
    """The target of the restored copy of a database, if there is one. An application's own database of that name is never touched."""
    copy = f"{database}_restored"
    if not Database(copy).exists():
        return None
    settings = f"SELECT unnest(setconfig) FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase WHERE datname = {literal(copy)}"
    for setting in Database().values(settings):
        if setting.startswith("restore.target="):
            return str(setting.partition("=")[2])
    raise Refusal(f"The database {copy} exists, and this command did not make it: rename or drop it first.")


def check_restored(database: str) -> str:
    if target := restored_to(database):
        return target
    raise Refusal(f"There is no database {database}_restored: restore it first, with --to TIME.")


def warn_of_unlogged(database: Database) -> None:
    if database.name in server.databases() and (names := compare.unlogged(database)):
        print(f"warning: no backup has the rows of unlogged tables, so these are empty after a swap: {', '.join(names)}.")


def load(past: Database, when: str) -> None:
    if restored_to(past.name):
        discard(past.name)
    server.script("past-database.sh", past.name, when, server.PAST["PGHOST"])
    print(f"{past.name} is back under the name {past.name}_restored.")
    compare.report(compare.databases(past, Database(f"{past.name}_restored")))


def discard(database: str) -> None:
    check_restored(database)
    Database(f"{database}_restored").call("drop_database")
    print(f"{database}_restored is dropped.")
