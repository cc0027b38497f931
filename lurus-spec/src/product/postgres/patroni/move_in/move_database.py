"""One side of a move: a connection to a database, and what its catalog says."""

from __future__ import annotations

import contextlib
import json
import os
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import psycopg2
import psycopg2.errors

# With these, equal rows have equal text on both sides, and a server drops our locks soon after this host has died.
SESSION = """
SET search_path = pg_catalog; SET DateStyle = ISO; SET IntervalStyle = postgres; SET TimeZone = GMT; SET extra_float_digits = 3;
SET bytea_output = hex; SET lc_monetary = 'C'; SET standard_conforming_strings = on; SET row_security = off; SET jit = off;
SET default_transaction_read_only = off; SET default_transaction_isolation = 'read committed'; SET synchronous_commit = on;
SET statement_timeout = 0; SET lock_timeout = '60s'; SET idle_in_transaction_session_timeout = 0;
SET tcp_keepalives_idle = 5; SET tcp_keepalives_interval = 2; SET tcp_keepalives_count = 3; SET tcp_user_timeout = 15000;
SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('idle_session_timeout', 'transaction_timeout')
"""

# The beginning of a query about the application's own objects.
OWN = """
WITH schemas AS (
  SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname NOT IN ('information_schema', 'lurus_move', 'pooler')
), of_extensions AS (
  SELECT classid, objid FROM pg_depend WHERE deptype = 'e'
), relations AS (
  SELECT oid::regclass::text AS name, * FROM pg_class
  WHERE relnamespace IN (TABLE schemas) AND (tableoid, oid) NOT IN (TABLE of_extensions) AND relkind IN ('r', 'p', 'v', 'm', 'S', 'f')
), columns AS NOT MATERIALIZED (
  SELECT *, format_type(atttypid, atttypmod) AS type FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped
)
"""

TABLES = """
SELECT name, relreplident,
  ARRAY(SELECT quote_ident(attname) FROM columns WHERE attrelid = relations.oid AND attgenerated = '' ORDER BY attname),
  (SELECT json_object_agg(attname, type) FROM pg_index JOIN columns ON attrelid = indrelid AND attnum = ANY (indkey[0:indnkeyatts - 1])
    WHERE indrelid = relations.oid AND indimmediate AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END)
FROM relations WHERE relkind = 'r' ORDER BY name
"""

OBJECTS = """
SELECT CASE relkind WHEN 'S' THEN 'sequence ' WHEN 'v' THEN 'view ' WHEN 'm' THEN 'view ' ELSE 'table ' END || name,
  concat(pg_get_viewdef(oid), pg_get_expr(relpartbound, oid), relrowsecurity) FROM relations
UNION ALL SELECT format('column %s.%I %s', name, attname, type), concat(attnotnull, pg_get_expr(adbin, adrelid))
  FROM relations JOIN columns ON attrelid = oid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum) WHERE relkind IN ('r', 'p')
UNION ALL SELECT 'index ' || indexrelid::regclass, pg_get_indexdef(indexrelid) FROM relations JOIN pg_index ON indrelid = oid WHERE indisvalid
UNION ALL SELECT format('constraint %I on %s', conname, name), pg_get_constraintdef(it.oid)
  FROM relations JOIN pg_constraint AS it ON conrelid = relations.oid WHERE contype <> 'n' AND conparentid = 0
UNION ALL SELECT format('trigger %I on %s', tgname, name), pg_get_triggerdef(it.oid)
  FROM relations JOIN pg_trigger AS it ON tgrelid = relations.oid WHERE NOT tgisinternal AND NOT relispartition AND tgname !~ '^lurus_move'
UNION ALL SELECT format('policy %I on %s', polname, name), concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))
  FROM relations JOIN pg_policy ON polrelid = relations.oid
UNION ALL SELECT format('value %L of %s', enumlabel, enumtypid::regtype), '' FROM pg_enum WHERE enumtypid NOT IN (SELECT objid FROM of_extensions)
UNION ALL SELECT 'function ' || oid::regprocedure, pg_get_functiondef(oid) FROM pg_proc
  WHERE pronamespace IN (TABLE schemas) AND (tableoid, oid) NOT IN (TABLE of_extensions)
    AND prolang <> (SELECT oid FROM pg_language WHERE lanname = 'internal')
"""

# The first attempts end before `deadlock_timeout`, so that a deadlock fails here and not in an application. Autovacuum yields only after it.
LOCK_ATTEMPTS_MS = [500] * 6 + [2500] * 2


class Problem(Exception):
    """What went wrong, and what to do."""


@dataclass
class Table:
    """A table that stores rows. Its name and `columns` are quoted; `key` maps unquoted names to types."""

    name: str
    replica_identity: str
    columns: list[str]
    key: dict[str, str] | None


def identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(text: str) -> str:
    return "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


def state_statement(state: dict[str, Any]) -> str:
    """The state is a comment, because roles with write access get it to every table."""
    return f"COMMENT ON SCHEMA lurus_move IS {literal(json.dumps(state))};"


class Database:
    """A session in autocommit mode. `side` names it in messages, and `advice` says what to do if the connection fails."""

    def __init__(self, side: str, dsn: str, advice: str) -> None:
        self.side, self.dsn, self.advice = side, dsn, advice
        try:
            self.connection = psycopg2.connect(dsn, client_encoding="UTF8")
        except psycopg2.OperationalError as error:
            raise Problem(f"cannot connect to {side}: {str(error).strip()}\n{advice}") from error
        self.connection.autocommit = True
        self.version = self.connection.server_version // 10000
        if self.version < 12:
            raise Problem(f"{side} runs PostgreSQL {self.version}: upgrade it to 12 or later first")
        self.run(SESSION)
        self.name: str = self.value("SELECT quote_ident(current_database())")

    def session(self) -> contextlib.closing[Database]:
        """Another session. Leaving it rolls back what it has not committed."""
        return contextlib.closing(Database(self.side, self.dsn, self.advice))

    def close(self) -> None:
        self.connection.close()

    def run(self, sql: str) -> list[tuple[Any, ...]]:
        """Runs statements as one transaction, unless one is open, and returns the rows of the last."""
        try:
            with self.connection.cursor() as cursor:
                cursor.execute(sql)
                return cursor.fetchall() if cursor.description else []
        except psycopg2.Error as error:
            if self.connection.closed:
                raise Problem(f"lost the connection to {self.side}: {str(error).strip()}\n{self.advice}") from error
            raise

    def column(self, sql: str) -> list[Any]:
        return [row[0] for row in self.run(sql)]

    def value(self, sql: str) -> Any:
        return next(iter(self.column(sql)), None)

    def state(self) -> dict[str, Any]:
        """What a move has recorded on this side; empty without one."""
        return self.value("SELECT obj_description(to_regnamespace('lurus_move'), 'pg_namespace')::json") or {}

    def relations(self, condition: str) -> list[str]:
        return self.column(f"{OWN} SELECT name FROM relations WHERE {condition} ORDER BY oid")

    def tables(self) -> list[Table]:
        return [Table(*row) for row in self.run(OWN + TABLES)]

    def objects(self) -> dict[str, str]:
        """The definition of each object. Only the keys can be compared between major versions."""
        return dict(self.run(OWN + OBJECTS))

    def checksum(self, table: Table) -> tuple[Any, ...]:
        """The number of rows, and the sum of their hashes."""
        row = f"md5(ROW({', '.join(table.columns)})::text)"
        return self.run(f"SELECT count(*), sum(('x' || left({row}, 16))::bit(64)::bigint) FROM ONLY {table.name}")[0]

    def clients(self, ignored: Iterable[str], condition: str = "true") -> list[tuple[Any, ...]]:
        """The process and the role of other sessions in this database."""
        sessions = self.run(f"""SELECT pid, rolname FROM pg_stat_activity JOIN pg_roles ON oid = usesysid
            WHERE datname = current_database() AND application_name <> 'lurus_move' AND ({condition})""")
        return [session for session in sessions if session[1] not in ignored]

    @contextlib.contextmanager
    def paused(self) -> Iterator[tuple[Database, float]]:
        """Makes writers wait, and yields the session that holds the locks and since when. They go on if this process dies."""
        tables = ", ".join(self.relations("relkind IN ('r', 'p')"))
        with self.session() as holder:
            for limit in LOCK_ATTEMPTS_MS:
                since = time.monotonic()
                try:
                    holder.run(f"BEGIN; SET LOCAL statement_timeout = {limit}")
                    holder.run(f"LOCK {tables} IN SHARE MODE")
                    break
                except (psycopg2.errors.QueryCanceled, psycopg2.errors.DeadlockDetected):
                    holder.run("ROLLBACK")
                    time.sleep(0.5)
            else:
                others = self.column("""SELECT DISTINCT coalesce('process ' || pid, 'a prepared transaction') FROM pg_locks
                    JOIN pg_database ON oid = database WHERE datname = current_database() AND granted AND mode ~ 'Exclusive'""")
                raise Problem(f"long transactions on {self.side} are in the way ({', '.join(others)}): let them end, and try again")
            yield holder, since

    def copy(self, query: str, to: Database, table: str) -> None:
        """Streams the rows of a query into a table. `to` has to be in a transaction, because a failure may leave a part of them."""
        reading, writing = os.pipe()

        def send() -> None:
            with open(writing, "wb") as pipe:
                self.connection.cursor().copy_expert(f"COPY ({query}) TO STDOUT", pipe)

        with ThreadPoolExecutor() as pool, open(reading, "rb") as pipe:
            sent = pool.submit(send)
            to.connection.cursor().copy_expert(f"COPY {table} FROM STDIN", pipe)
            sent.result()

    def copy_sequences(self, to: Database) -> None:
        names = self.relations("relkind = 'S'")
        for first in range(0, len(names), 200):
            reads = (f"SELECT {literal(name)}, last_value, is_called FROM {name}" for name in names[first : first + 200])
            values = self.run(" UNION ALL ".join(reads))
            to.run(";".join(f"SELECT setval({literal(name)}, {last}, {called})" for name, last, called in values))
