"""Takes over a move that 0.3.0 began. Both functions can be interrupted and repeated."""

from __future__ import annotations

import hashlib
import json

import move_back
import move_compare
import move_fence
from move_database import Database, literal

FORMAT = 2


def cluster(target: Database, owner: str) -> None:
    """Needs no source, and keeps every recorded change."""
    state = target.state()
    is_switched = state["phase"] == "switched"
    for role in target.column("""SELECT DISTINCT grantee::regrole::text FROM pg_class, aclexplode(relacl)
            WHERE relnamespace = 'lurus_move'::regnamespace AND grantee NOT IN (0, relowner)"""):
        target.run(f"REVOKE ALL ON ALL TABLES IN SCHEMA lurus_move FROM {role}")
    target.run(move_fence.gate(is_source=False) + move_fence.writable(is_switched) + move_back.schema(owner))
    move_fence.guard(target)
    if not (is_switched and state["way_back"]):
        return
    recorded = target.relations("oid IN (SELECT tgrelid FROM pg_trigger WHERE tgname = 'lurus_move_rows')")
    for table in move_back.unrecorded(target):
        if table.name not in recorded:
            continue
        sql = move_back.triggers(table)
        if typed := ", ".join(f"{name} {table.columns[name]}" for name in table.key):
            sql += f"""WITH old AS (DELETE FROM lurus_move.changes WHERE relation = {literal(table.name)}::regclass AND key IS NOT NULL RETURNING *)
                INSERT INTO lurus_move.log SELECT old.relation, {move_back.printed("it", table.key)}, 0, old.at FROM old, jsonb_to_record(old.key) AS it ({typed})"""
        target.alter(table.name, sql)


def both(source: Database, target: Database, owner: str) -> None:
    cluster(target, owner)
    state, theirs = target.state(), source.state()
    if theirs.get("id") == state["id"]:
        source.run("DROP TABLE IF EXISTS lurus_move.marker")
        undo, revoke = theirs.get("fence"), move_fence.own_revoke(source)
        # Whether the login had this right before was not recorded. It keeps the owner's.
        is_owner = source.value("SELECT pg_get_userbyid(datdba) = current_user FROM pg_database WHERE datname = current_database()")
        if undo and "GRANT" in undo and not is_owner and not undo.endswith(revoke):
            source.save(fence=undo + revoke)
        if state["phase"] == "switched":
            source.run(move_fence.gate(is_source=True))
            # Somebody may have opened it on purpose.
            if move_fence.is_locked_out(source):
                source.run(move_fence.writable(False))
                move_fence.guard(source)
    digest = hashlib.sha256(json.dumps(dict(source.run(source.own + move_compare.OBJECTS)), sort_keys=True).encode()).hexdigest()
    has_changed = state["phase"] == "following" and digest != state["schema"]
    target.save(format=FORMAT, spellings={} if has_changed else move_compare.spellings(*map(move_compare.definitions, (source, target))))
