"""Tries the statements of a move on each table, in transactions that are rolled back, and reports the servers' own errors."""

from __future__ import annotations

import time
from collections.abc import Iterator

import move_back
import move_fence
import move_follow
import move_restore
import move_settings
import psycopg2
import psycopg2.errors
import psycopg2.extras
from move_database import Database, Table, identifier, literal, reason, setting
from move_findings import Finding

SAMPLE_ROWS = 200
DIAGNOSIS_SECONDS = 30


def of_copy(source: Database, target: Database, owner: str, *, is_dump: bool, way_back: bool) -> Iterator[Finding]:
    """Restores the schema. Then copies the first rows of each table, and any row that one of its checks refuses."""
    script = move_restore.schema(source, target, owner)
    # A dump adds a check that is not valid after the rows.
    checks = dict(source.run(f"""SELECT conrelid::regclass::text, string_agg(pg_get_expr(conbin, conrelid), ' AND ') FROM pg_constraint
        WHERE contype = 'c' AND conrelid <> 0 AND (convalidated OR NOT {is_dump}) GROUP BY conrelid"""))
    is_owner = not is_dump and target.version >= 16 and not move_follow.applies_as_superuser(source, target)
    settings = move_settings.effective(source)
    with target.session() as writer:
        try:
            before, after = map(move_restore.without_psql, (script.before, script.after))
            own = f"CREATE SCHEMA lurus_move; {move_fence.gate(is_source=True)} {move_back.schema(owner)}"
            writer.run(f"BEGIN; {own} {before} SAVEPOINT rows; {after} {'ROLLBACK TO rows' if is_dump else ''}", is_long=True)
            writer.run("SET LOCAL session_replication_role = replica; SAVEPOINT empty")
        except psycopg2.Error as error:
            yield Finding(f"{owner} cannot create the schema in the cluster: {reason(error)}: change that on the source, or use --without-schema")
            return
        for table in source.tables():
            rows = f"SELECT {', '.join(table.columns)} FROM ONLY {table.name}"
            text = "the copy would fail: {}: correct the rows or the definition on the source"
            with source.transaction("ISOLATION LEVEL REPEATABLE READ READ ONLY"):
                try:
                    sample = f"{rows} LIMIT {SAMPLE_ROWS}"
                    if table.name in checks:
                        find = f"SELECT ctid FROM ONLY {table.name} WHERE NOT ({checks[table.name]}) LIMIT 1"
                        for (place,) in source.run(move_settings.computing(settings) + find, is_long=True):
                            sample = f"{rows} WHERE ctid = '{place}'"
                            text += "" if is_dump else "; for a check that is NOT VALID, `dump` works too"
                        source.run(setting(source.pinned))
                    writer.run((move_back.triggers(table) if way_back else "") + (f"SET LOCAL ROLE {identifier(owner)}" if is_owner else ""))
                    source.copy([sample], writer, table.with_columns)
                    if way_back:
                        text = "the way back would fail: {}: do without it, with --one-way"
                        writer.run(f"RESET ROLE; EXPLAIN ANALYZE {move_back.outgoing(0, table, is_whole=False)}")
                except psycopg2.Error as error:
                    yield Finding(text.format(reason(error)), table.name)
            writer.run("ROLLBACK TO empty")


def of_connection(source: Database) -> Iterator[Finding]:
    try:
        psycopg2.connect(source.pinned_dsn, connection_factory=psycopg2.extras.LogicalReplicationConnection).close()
    except psycopg2.Error as error:
        yield Finding(f"the source refuses a replication connection: {reason(error)}")


def of_publication(source: Database) -> Iterator[Finding]:
    for table in source.tables():
        # Setting the key would make the table's clients wait, and with it they can update.
        if not move_follow.identity(table, is_source=True):
            try:
                source.alter(table.name, f"CREATE PUBLICATION lurus_move; {move_follow.publish(table)}", "ROLLBACK")
            except psycopg2.Error as error:
                yield Finding(f"replication would break the source: {reason(error)}: add a primary key, or use `dump`", table.name)


def of_fence(source: Database) -> Iterator[Finding]:
    close, undo = move_fence.lock_out_statements(source)
    with source.transaction():
        try:
            source.run(f"CREATE SCHEMA IF NOT EXISTS lurus_move; {move_fence.gate(is_source=True)} {close}")
            for role in set(source.column(move_fence.CONNECTING)) - {source.login}:
                yield Finding("these roles cannot be locked out: let the database's owner grant their CONNECT", role)
            source.run(undo)
        except psycopg2.Error as error:
            yield Finding(f"the source cannot be fenced: {reason(error)}: let {source.login} act as the database's owner, who has to be the only one to grant CONNECT")


def of_way_back(source: Database) -> Iterator[Finding]:
    """Replaces one row of each table with itself. That takes one round trip, and yields to any client."""
    with source.session() as writer:
        way_back = move_back.WayBack(writer)

        def replace(table: Table, rows: int) -> None:
            old, new = (move_back.printed("it", columns) for columns in (table.key or table.columns, table.columns))
            try:
                writer.run(
                    f"""BEGIN ISOLATION LEVEL REPEATABLE READ; {move_fence.AS_WRITER} SET LOCAL lock_timeout = {100 if rows else 60000}; {move_back.STAGE}
                    INSERT INTO pg_temp.lurus_move_stage SELECT 0, staged.* FROM (SELECT * FROM ONLY {table.name} LIMIT {rows}) AS it,
                      LATERAL (VALUES (-1, {old}), (1, {new})) AS staged;
                    {way_back.statements([(table, False)])} ROLLBACK""",
                    is_long=True,
                )
            finally:
                writer.roll_back()

        for table in source.tables():
            try:
                try:
                    replace(table, 1)
                # A row that violates a check is never written back: changing it makes it conform.
                except (psycopg2.errors.LockNotAvailable, psycopg2.errors.SerializationFailure, psycopg2.errors.CheckViolation):
                    replace(table, 0)
            except psycopg2.Error as error:
                yield Finding(f"the way back would fail: {reason(error)}: change that on the source; or do without it, with --one-way", table.name)


def diagnosis(source: Database, target: Database, owner: str, names: list[str], condition: str = "true") -> Iterator[Finding]:
    """Repeats a failing copy into temporary tables, because PostgreSQL tells only its log why a worker has failed."""
    yield from of_connection(source)
    if source.value("SELECT count(*) >= current_setting('max_replication_slots')::int FROM pg_replication_slots"):
        yield Finding("all replication slots of the source are in use: drop one, or raise `max_replication_slots`")
    end = time.monotonic() + DIAGNOSIS_SECONDS
    settings = move_settings.computing(move_settings.effective(target) | {"search_path": ""})
    for table in source.tables():
        if table.name in names and (left := int(end - time.monotonic())) > 0:
            copy = "pg_temp." + target.value(f"SELECT quote_ident(relname) FROM pg_class WHERE oid = {literal(table.name)}::regclass")
            with source.session() as reader, target.session() as writer:
                try:
                    reader.run(f"SET statement_timeout = '{left}s'")
                    writer.run(f"BEGIN; {settings} SET ROLE {identifier(owner)}; CREATE TABLE {copy} (LIKE {table.name} INCLUDING ALL)")
                    rows = f"SELECT {', '.join(table.columns)} FROM ONLY {table.name} WHERE {condition}"
                    reader.copy([rows], writer, copy + table.with_columns.removeprefix(table.name))
                except psycopg2.errors.QueryCanceled:
                    return
                except psycopg2.Error as error:
                    yield Finding(f"copying fails: {reason(error)}", table.name)
