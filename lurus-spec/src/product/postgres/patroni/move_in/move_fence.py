"""Who may write. A trigger on every table leads writers through one gate, where they can be paused or refused, superusers too.

Locking the tables instead would deadlock with transactions that write them in another order. The gate is an advisory lock, which each
writing transaction shares. A pause first holds new ones back until that lock is free, and then takes it.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from dataclasses import dataclass

from move_database import Database, array, eventually, literal
from move_findings import Problem

GATE = int.from_bytes(b"lurus_gt", "big")
IS_GATE = f"locktype = 'advisory' AND (classid::bigint << 32 | objid::bigint) = {GATE}"
NOW_MS = "(date_part('epoch', clock_timestamp()) * 1000)::bigint"
SEQUENCES = "lurus_move.writable", "lurus_move.held_until", "lurus_move.admitted"
# The server ends a pause after this time, in case this program or the other side hangs.
PAUSE_SECONDS = 60
# A sequence, because its value also reaches transactions with an old snapshot.
IS_OPEN = "(SELECT last_value = 1 FROM lurus_move.writable)"
AS_WRITER = "SET LOCAL session_replication_role = replica; SET LOCAL lurus_move.writer = 'on';"
CONNECTING = """SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, bool_or(is_grantable)
    FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba)))
    WHERE datname = current_database() AND privilege_type = 'CONNECT' GROUP BY 1"""
# Superusers, and whoever has the rights of the move's own login.
KEEPS_ACCESS = "pg_has_role(usesysid, current_user, 'USAGE')"


def gate(*, is_source: bool) -> str:
    """The statements that create the gate: open on the source, and closed in the cluster."""
    refusal = "this database has moved, and the cluster takes the writes" if is_source else "this database is moving in, and its source takes the writes"
    body = f"""BEGIN
        WHILE current_setting('lurus_move.inside', true) IS DISTINCT FROM 'on' AND {NOW_MS} < (SELECT last_value FROM lurus_move.held_until)
          AND pg_backend_pid() <> (SELECT last_value FROM lurus_move.admitted) LOOP PERFORM pg_sleep(0.02); END LOOP;
        PERFORM pg_advisory_xact_lock_shared({GATE}), set_config('lurus_move.inside', 'on', true);
        IF {IS_OPEN} OR current_setting('lurus_move.writer', true) = 'on' THEN RETURN NULL; END IF;
        IF pg_backend_pid() IN (SELECT pid FROM pg_stat_subscription WHERE subname ~ '^lurus_move') THEN RETURN NULL; END IF;
        RAISE read_only_sql_transaction USING MESSAGE = '{refusal}';
    END"""
    return f"""{"".join(f"CREATE SEQUENCE IF NOT EXISTS {name} MINVALUE 0 START {int(is_source)};" for name in SEQUENCES)}
        GRANT USAGE ON SCHEMA lurus_move TO PUBLIC; GRANT SELECT ON {", ".join(SEQUENCES)} TO PUBLIC;
        CREATE OR REPLACE FUNCTION lurus_move.guard() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS {literal(body)};"""


def writable(is_open: bool) -> str:
    """It takes effect at once, and no rollback undoes it."""
    return f"SELECT setval(to_regclass('lurus_move.writable'), {int(is_open)});"


def large_objects_writable(is_open: bool) -> str:
    """They have no triggers. Only in the cluster may the move take away their functions."""
    functions = "FUNCTION lo_creat, lo_create, lo_from_bytea, lo_put, lowrite, lo_truncate, lo_truncate64, lo_unlink"
    return f"GRANT EXECUTE ON {functions} TO PUBLIC;" if is_open else f"REVOKE EXECUTE ON {functions} FROM PUBLIC;"


def guard_trigger(table: str) -> str:
    return f"""CREATE TRIGGER lurus_move_guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON {table} EXECUTE FUNCTION lurus_move.guard();
        ALTER TABLE ONLY {table} ENABLE ALWAYS TRIGGER lurus_move_guard;"""


def unguarded(side: Database, state: str = "tgenabled = 'A'") -> list[str]:
    return side.relations(f"relkind IN ('r', 'p') AND oid NOT IN (SELECT tgrelid FROM pg_trigger WHERE tgname = 'lurus_move_guard' AND {state})")


def guard(side: Database) -> None:
    for table in unguarded(side, "true"):
        side.alter(table, guard_trigger(table))
    for table in unguarded(side):
        side.alter(table, f"ALTER TABLE ONLY {table} ENABLE ALWAYS TRIGGER lurus_move_guard")


def drop_triggers(side: Database, pattern: str = "lurus_move_") -> None:
    for table, sql in side.run(f"""SELECT tgrelid::regclass::text, string_agg(format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass), ';')
            FROM pg_trigger WHERE tgname ~ '^{pattern}' GROUP BY tgrelid"""):
        side.alter(table, sql)


@dataclass
class Pause:
    """Writers wait for the transaction of `holder`. Both ways to end it fail if the server has ended it before."""

    holder: Database
    since: float

    def resume(self) -> None:
        self.holder.run("COMMIT")

    def refuse_writers(self) -> None:
        self.holder.run(writable(False) + "COMMIT")

    def __str__(self) -> str:
        return f"paused for {time.monotonic() - self.since:.1f} seconds"


def draining(milliseconds: int) -> str:
    """It admits those for whom a writer waits, as after `SELECT … FOR UPDATE`. In the lock's own queue, each would cost a `deadlock_timeout`."""
    return f"""DECLARE deadline bigint := setval('lurus_move.held_until', {NOW_MS} + {milliseconds}); BEGIN
        WHILE NOT pg_try_advisory_xact_lock({GATE}) AND {NOW_MS} < deadline LOOP
          PERFORM setval('lurus_move.admitted', coalesce((
            WITH RECURSIVE inside AS (SELECT pid FROM pg_locks WHERE {IS_GATE}),
              needed AS (TABLE inside UNION SELECT blocker FROM needed, unnest(pg_blocking_pids(pid)) AS blocker)
            SELECT pid FROM (TABLE needed EXCEPT TABLE inside) AS it WHERE cardinality(pg_blocking_pids(pid)) = 0 ORDER BY random() LIMIT 1
          ), 0)), pg_sleep(0.02);
        END LOOP;
        PERFORM setval('lurus_move.held_until', 0);
    END"""


@contextlib.contextmanager
def paused(side: Database, *, is_long: bool = False) -> Iterator[Pause]:
    """Lets the transactions that have written end, and makes other writers wait. They go on if this process dies."""
    with side.session() as holder:
        holder.run(f"SET idle_in_transaction_session_timeout = '{0 if is_long else PAUSE_SECONDS}s'")
        for limit in side.attempts(IS_GATE):
            since = time.monotonic()
            if holder.value(f"BEGIN; DO {literal(draining(limit))}; SELECT pg_try_advisory_xact_lock({GATE})"):
                break
            holder.roll_back()
            time.sleep(0.5)
        yield Pause(holder, since)


def clients(ignored: list[str]) -> str:
    return f"pg_stat_activity WHERE datname = current_database() AND application_name <> 'lurus_move' AND usename IS NOT NULL AND usename <> ALL ({array(ignored)})"


def lock_out_statements(source: Database) -> tuple[str, str]:
    """The statements that let only the move connect, and those that undo them and `seal`."""
    name, roles = source.name, dict(source.run(CONNECTING))
    before = source.value("""SELECT split_part(it, '=', 2) FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase, unnest(setconfig) AS it
        WHERE datname = current_database() AND setrole = 0 AND it ~ '^default_transaction_read_only='""")
    close, undo = "", f"ALTER DATABASE {name} SET default_transaction_read_only = {literal(before) if before else 'DEFAULT'};"
    for role, may_grant in roles.items():
        if role != source.login:
            close += f"REVOKE CONNECT ON DATABASE {name} FROM {role};"
            undo += f" GRANT CONNECT ON DATABASE {name} TO {role}{' WITH GRANT OPTION' if may_grant else ''};"
    if source.login not in roles:
        close += f"GRANT CONNECT ON DATABASE {name} TO {source.login};"
        undo += own_revoke(source)
    return close, undo


def own_revoke(source: Database) -> str:
    return f" REVOKE CONNECT ON DATABASE {source.name} FROM {source.login};"


def lock_out(source: Database, ignored: list[str]) -> None:
    """Disconnects clients for good, so that they read no outdated rows, and use neither sequences nor large objects."""
    if not source.state().get("fence"):
        close, undo = lock_out_statements(source)
        source.save(close, fence=undo)
    # A session that was admitted a moment ago holds this lock until it is listed.
    left = f"""SELECT true FROM pg_locks JOIN pg_database ON (classid, objid) = (pg_database.tableoid, oid)
        WHERE datname = current_database() AND pid NOT IN (SELECT pid FROM pg_stat_activity WHERE datname IS NOT NULL)
        UNION ALL SELECT pg_terminate_backend(pid) FROM {clients(ignored)} AND NOT {KEEPS_ACCESS}"""
    if not eventually(30, lambda: not source.run(left)):
        raise Problem("clients stay connected to the source, which still takes the writes: stop them, and run this step again")


def is_locked_out(source: Database) -> bool:
    return set(source.column(CONNECTING)) <= {source.login}


def is_fenced(source: Database) -> bool:
    is_disabled = source.value("SELECT true FROM pg_trigger WHERE tgname = 'lurus_move_guard' AND tgenabled <> 'A'")
    return is_locked_out(source) and not is_disabled and not source.value(f"SELECT {IS_OPEN}")


def unfence(source: Database) -> None:
    if undo := source.state().get("fence"):
        source.save(writable(True) + undo, fence=None)


def seal(source: Database) -> None:
    """Only once there is no way back: sessions would stay read-only after the source has been opened."""
    source.run(f"ALTER DATABASE {source.name} SET default_transaction_read_only = on")


def leave_fenced(source: Database) -> str:
    """Gives the fence to the database's owner, so that the move's login can be dropped. Returns how to open it."""
    # Otherwise somebody has opened it, and may be using it.
    if is_locked_out(source):
        seal(source)
    undo: str = source.state().get("fence") or ""
    owner = source.value("SELECT datdba::regrole::text FROM pg_database WHERE datname = current_database()")
    objects = "SCHEMA lurus_move", "FUNCTION lurus_move.guard()", *(f"SEQUENCE {name}" for name in SEQUENCES)
    sql = gate(is_source=True) + "".join(f"ALTER {it} OWNER TO {owner};" for it in objects)
    if undo.endswith(revoke := own_revoke(source)):
        sql, undo = sql + revoke, undo.removesuffix(revoke)
    source.save(sql, fence=undo)
    return undo
