"""One side of a move: a connection to a database, and what its catalog says."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

import psycopg2
import psycopg2.errors
from move_findings import Problem, listed
from psycopg2.extensions import make_dsn

# With these, equal values have equal text on both sides.
PRINTING = {
    "search_path": "pg_catalog,pg_temp",
    "DateStyle": "ISO",
    "IntervalStyle": "postgres",
    "TimeZone": "GMT",
    "extra_float_digits": "3",
    "bytea_output": "hex",
    "lc_monetary": "C",
    "quote_all_identifiers": "off",
}
# With these, that text is read as the same values, whatever the other settings are.
PARSING = {"lc_monetary": "C", "array_nulls": "on", "xmloption": "content", "standard_conforming_strings": "on"}
# Each with the first version that has it.
TIMEOUTS = {"statement_timeout": 0, "lock_timeout": 0, "idle_in_transaction_session_timeout": 0, "idle_session_timeout": 14, "transaction_timeout": 17}
# The keepalives make a server drop our locks soon after this host has died.
SESSION = """
SET jit = off; SET default_transaction_read_only = off; SET synchronous_commit = on; SET lock_timeout = '60s'; SET exit_on_error = off;
SET tcp_keepalives_idle = 5; SET tcp_keepalives_interval = 2; SET tcp_keepalives_count = 3; SET tcp_user_timeout = 15000;
"""
# For statements whose work does not grow with the rows.
ANSWER_SECONDS = 120
# Clients queue up behind each attempt, so the first are short. Autovacuum yields only after `deadlock_timeout`.
LOCK_ATTEMPTS_MS = [250, 500, 1500, 2500, 5000]
CROWDED_MS = 30000

# The beginning of a query about the objects that move.
OWN = """
WITH schemas AS (
  SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> ALL ({left_out})
), of_extensions AS (
  SELECT classid, objid FROM pg_depend WHERE deptype = 'e'
), relations AS (
  SELECT oid::regclass::text AS name, * FROM pg_class
  WHERE relnamespace IN (TABLE schemas) AND (tableoid, oid) NOT IN (TABLE of_extensions) AND relkind IN ('r', 'p', 'v', 'm', 'S', 'f')
), functions AS (
  SELECT oid::regprocedure::text AS name, * FROM pg_proc WHERE pronamespace IN (TABLE schemas) AND (tableoid, oid) NOT IN (TABLE of_extensions)
), columns AS NOT MATERIALIZED (
  SELECT *, format_type(atttypid, atttypmod) AS type FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped
)
"""

TABLES = """
SELECT name, relreplident,
  (SELECT coalesce(json_object_agg(quote_ident(attname), type ORDER BY attname), '{}') FROM columns WHERE attrelid = relations.oid AND attgenerated = ''),
  coalesce(key, '{}'), index, coalesce(is_identity, false)
FROM relations LEFT JOIN LATERAL (
  SELECT key, (SELECT quote_ident(relname) FROM pg_class WHERE oid = indexrelid) AS index, indisreplident OR indisprimary AND relreplident IN ('d', 'f') AS is_identity
  FROM pg_index, LATERAL (
    SELECT json_object_agg(quote_ident(attname), format('OPERATOR(%s.=)', opcnamespace::regnamespace) ORDER BY attname) AS key, count(*)
    FROM generate_series(0, indnkeyatts - 1) AS n JOIN columns ON (attrelid, attnum) = (indrelid, indkey[n]) JOIN pg_opclass ON oid = indclass[n]
    WHERE attnotnull AND attgenerated = ''
  ) AS usable
  WHERE indrelid = relations.oid AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND count = indnkeyatts
  ORDER BY indisreplident DESC, indisprimary DESC, indnkeyatts, index LIMIT 1
) AS best ON true
WHERE relkind = 'r' ORDER BY name
"""


@dataclass
class Table:
    """A table that stores rows. All names are quoted."""

    name: str
    replica_identity: str
    # The type of each column that is not generated.
    columns: dict[str, str]
    # The equality operator for each column of `index`, which is unique and without NULLs. Empty without such an index.
    key: dict[str, str]
    index: str | None
    is_key_replicated: bool

    @property
    def with_columns(self) -> str:
        return f"{self.name} ({', '.join(self.columns)})" if self.columns else self.name


@dataclass
class LeftOut:
    """What stays on the source. `rows` has the tables that arrive empty."""

    schemas: list[str] = field(default_factory=list)
    extensions: list[str] = field(default_factory=list)
    rows: list[str] = field(default_factory=list)


def identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(text: str) -> str:
    return "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


def array(texts: Iterable[str]) -> str:
    return f"ARRAY[{', '.join(map(literal, texts))}]::text[]"


def setting(values: dict[str, str], *, is_local: bool = True) -> str:
    return "".join(f"SELECT pg_catalog.set_config({literal(name)}, {literal(value)}, {is_local});" for name, value in values.items())


def state_statement(state: dict[str, Any]) -> str:
    """The state is a comment, because a table would reach the source's subscribers."""
    return f"COMMENT ON SCHEMA lurus_move IS {literal(json.dumps(state))};"


def reason(error: psycopg2.Error) -> str:
    """Without the details of errors in data, which show whole rows."""
    detail = None if (error.pgcode or "").startswith(("22", "23")) else error.diag.message_detail
    return (error.diag.message_primary or str(error).strip()) + (f" ({detail})" if detail else "")


def eventually(seconds: float, holds: Callable[[], object]) -> bool:
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            return False
        time.sleep(0.02)
    return True


class Database:
    """A session in autocommit mode. `side` names it in messages, and `advice` says what to do if the connection fails."""

    def __init__(self, side: str, dsn: str, advice: str, left_out: LeftOut) -> None:
        self.side, self.dsn, self.advice, self.left_out = side, dsn, advice, left_out
        try:
            self.connection = psycopg2.connect(dsn, client_encoding="UTF8")
        except psycopg2.OperationalError as error:
            raise Problem(f"cannot connect to {side}: {str(error).strip()}\n{advice}") from error
        self.connection.autocommit = True
        self.version = self.connection.server_version // 10000
        if self.version < 12:
            raise Problem(f"{side} runs PostgreSQL {self.version}: upgrade it to 12 or later first")
        self.encoding = str(self.connection.get_parameter_status("server_encoding"))
        if self.encoding == "SQL_ASCII":
            # Such a server converts nothing, and in this encoding every byte is valid.
            self.connection.set_client_encoding("LATIN1")
        self.pinned = {name: "0" for name, since in TIMEOUTS.items() if since <= self.version} | PRINTING | PARSING
        self.pinned |= {"row_security": "off", "default_transaction_isolation": "read committed"}
        self.name, self.login = self.run(f"""{setting(self.pinned, is_local=False)} {SESSION}
            SELECT quote_ident(current_database()), quote_ident(current_user)""")[0]

    @property
    def pinned_dsn(self) -> str:
        """For sessions that other programs open."""
        return make_dsn(self.dsn, options=" ".join(f"-c {name}=" + value.replace(" ", "\\ ") for name, value in self.pinned.items()))

    @property
    def own(self) -> str:
        return OWN.format(left_out=array(["information_schema", "lurus_move", "pooler", *self.left_out.schemas]))

    def session(self) -> contextlib.closing[Database]:
        """Another session. Leaving it rolls back what it has not committed."""
        return contextlib.closing(Database(self.side, self.dsn, self.advice, self.left_out))

    def close(self) -> None:
        self.connection.close()

    @contextlib.contextmanager
    def cursor(self, *, is_long: bool) -> Iterator[psycopg2.extensions.cursor]:
        is_silent = threading.Event()

        def hang_up() -> None:
            is_silent.set()
            with socket.socket(fileno=os.dup(self.connection.fileno())) as line:
                line.shutdown(socket.SHUT_RDWR)

        # A server that hangs still acknowledges keepalives, and enforces no timeout.
        deadline = threading.Timer(ANSWER_SECONDS, hang_up)
        if not is_long:
            deadline.start()
        try:
            with self.connection.cursor() as cursor:
                yield cursor
        except psycopg2.Error as error:
            if self.connection.closed:
                why = f"no answer within {ANSWER_SECONDS} seconds" if is_silent.is_set() else str(error).strip()
                raise Problem(f"lost the connection to {self.side}: {why}\n{self.advice}") from error
            raise
        finally:
            deadline.cancel()

    def run(self, sql: str, *, is_long: bool = False) -> list[tuple[Any, ...]]:
        """Runs statements in one round trip and as one transaction, unless one is open. Returns the rows of the last."""
        if not sql:
            return []
        with self.cursor(is_long=is_long) as cursor:
            cursor.execute(sql)
            return cursor.fetchall() if cursor.description else []

    def column(self, sql: str) -> list[Any]:
        return [row[0] for row in self.run(sql)]

    def value(self, sql: str) -> Any:
        return next(iter(self.column(sql)), None)

    def roll_back(self) -> None:
        if not self.connection.closed and self.connection.get_transaction_status():
            self.run("ROLLBACK")

    @contextlib.contextmanager
    def transaction(self, mode: str = "") -> Iterator[None]:
        """Leaving it rolls back what it has not committed."""
        self.run(f"BEGIN {mode}")
        try:
            yield
        finally:
            self.roll_back()

    def alter(self, table: str, sql: str, end: str = "COMMIT") -> None:
        """Runs statements that lock one table. Waiting for it while holding no other cannot cause a deadlock."""
        for limit in self.attempts(f"relation = {literal(table)}::regclass"):
            try:
                self.run(f"BEGIN; SET LOCAL lock_timeout = {limit}; {sql}; {end}")
                return
            except psycopg2.errors.LockNotAvailable:
                time.sleep(0.2)
            finally:
                self.roll_back()

    def attempts(self, locks: str) -> Iterator[int]:
        """The milliseconds of each attempt to get past such locks. Asking for one too many raises."""
        holders = f"SELECT virtualtransaction FROM pg_locks WHERE granted AND {locks}"
        yield LOCK_ATTEMPTS_MS[0]
        first = set(self.column(holders))
        yield from LOCK_ATTEMPTS_MS[1:]
        # Waiting longer helps against a queue of short transactions, but not against a long one.
        if first.isdisjoint(self.column(holders)):
            yield CROWDED_MS
        raise self.blocked(locks)

    def blocked(self, locks: str) -> Problem:
        """Names the sessions that hold such locks, the oldest first."""
        holders = self.column(f"""SELECT coalesce('process ' || pid || coalesce(' of ' || usename, ''), 'a prepared transaction')
            FROM pg_locks LEFT JOIN pg_stat_activity USING (pid) WHERE granted AND {locks} GROUP BY 1 ORDER BY min(xact_start)""")
        return Problem(f"long transactions on {self.side} are in the way ({listed(holders)}): let them end, and run this step again")

    def state(self) -> dict[str, Any]:
        """What a move has recorded on this side; empty without one."""
        return dict(json.loads(self.value("SELECT obj_description(to_regnamespace('lurus_move'), 'pg_namespace')") or "{}"))

    def save(self, sql: str = "", **changed: object) -> dict[str, Any]:
        state = self.state() | changed
        self.run(sql + state_statement(state))
        return state

    def relations(self, condition: str) -> list[str]:
        return self.column(f"{self.own} SELECT name FROM relations WHERE {condition} ORDER BY oid")

    def tables(self) -> list[Table]:
        """The tables whose rows move."""
        return [Table(*row) for row in self.run(self.own + TABLES) if row[0] not in self.left_out.rows]

    def has_large_objects(self) -> bool:
        return bool(self.value("SELECT EXISTS (TABLE pg_largeobject_metadata)"))

    def copy(self, queries: list[str], to: Database, table: str, after_each: str = "") -> None:
        """Streams the rows of queries into a table. `to` has to be in a transaction, because a failure may leave a part of them."""
        reading, writing = os.pipe()
        unconverted = f"(ENCODING {literal(self.encoding)})"

        def send() -> None:
            with open(writing, "wb") as pipe, self.cursor(is_long=True) as cursor:
                for query in queries:
                    cursor.copy_expert(f"COPY ({query}) TO STDOUT {unconverted}", pipe)
                    self.run(after_each)

        with ThreadPoolExecutor() as pool, open(reading, "rb") as pipe:
            sent = pool.submit(send)
            with to.cursor(is_long=True) as cursor:
                cursor.copy_expert(f"COPY {table} FROM STDIN {unconverted}", pipe)
            sent.result()

    def sequences(self) -> str:
        """The statements that give the other side's sequences the values of these."""
        names = self.relations("relkind = 'S'")
        reads = ", ".join(f"(SELECT format('%s, %L', last_value, is_called) FROM {name})" for name in names)
        return "".join(
            f"SELECT setval({literal(name)}, {value}) FROM {name} WHERE (last_value, is_called) <> ({value});"
            for name, value in zip(names, self.value(f"SELECT ARRAY[{reads}]::text[]"))
        )
