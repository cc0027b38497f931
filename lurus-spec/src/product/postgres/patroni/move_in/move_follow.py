"""Logical replication from the source into the cluster, until the switch."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import psycopg2.errors
from move_database import PARSING, Database, Table, eventually, literal
from move_findings import START_OVER, Finding, Problem

IDENTITIES = {"d": "DEFAULT", "n": "NOTHING", "f": "FULL", "i": "NOTHING"}


def identity(table: Table, *, is_source: bool) -> str:
    """The statement that makes a unique index the key for replication, if needed. The source's other subscribers may rely on `FULL`."""
    if not table.key or table.is_key_replicated or is_source and table.replica_identity == "f":
        return ""
    return f"ALTER TABLE ONLY {table.name} REPLICA IDENTITY USING INDEX {table.index};"


def set_identities(side: Database, *, is_source: bool) -> None:
    if tables := [table for table in side.tables() if identity(table, is_source=is_source)]:
        side.save(identities=side.state().get("identities", {}) | {table.name: table.replica_identity for table in tables})
    for table in tables:
        side.alter(table.name, identity(table, is_source=is_source))


def former_identity(table: str, kind: str) -> str:
    return f"ALTER TABLE ONLY {table} REPLICA IDENTITY {IDENTITIES[kind]}"


def reset_identities(side: Database) -> None:
    before = side.state().get("identities", {})
    for name in side.relations("relreplident = 'i'"):
        if name in before:
            side.alter(name, former_identity(name, before[name]))


def publish(table: Table) -> str:
    """The statements fail if clients could then no longer change the table's rows. `EXPLAIN` checks that, and fires no trigger."""
    probe = f"BEGIN EXECUTE {literal(f'EXPLAIN DELETE FROM ONLY {table.name}')}; EXCEPTION WHEN insufficient_privilege THEN END"
    return f"ALTER PUBLICATION lurus_move ADD TABLE ONLY {table.name}; DO {literal(probe)}"


def published(source: Database) -> set[str]:
    return set(source.column("SELECT prrelid::regclass::text FROM pg_publication_rel JOIN pg_publication AS it ON it.oid = prpubid WHERE pubname = 'lurus_move'"))


def applies_as_superuser(source: Database, target: Database) -> bool:
    """From 16 on, rows are applied as the table's owner, whom forced row security refuses. Lifting it would show readers all rows."""
    return target.version >= 16 and bool(source.relations("relrowsecurity AND relforcerowsecurity"))


@dataclass
class Subscription:
    """Its slot on the source has the same name."""

    target: Database
    name: str

    def oid(self) -> int | None:
        oid: int | None = self.target.value(f"SELECT oid FROM pg_subscription WHERE subname = '{self.name}'")
        return oid

    def slot(self, source: Database) -> dict[str, Any]:
        return source.value(f"SELECT to_json(it) FROM pg_replication_slots AS it WHERE slot_name = '{self.name}'") or {}

    def tables(self, condition: str = "true") -> list[str]:
        return self.target.column(f"SELECT srrelid::regclass::text FROM pg_subscription_rel WHERE srsubid = {self.oid() or 0} AND {condition} ORDER BY 1")

    def copying(self) -> list[str]:
        return self.tables("srsubstate NOT IN ('r', 's')")

    def failures(self, kind: str) -> int:
        return int(self.target.value(f"SELECT {kind}_error_count FROM pg_stat_subscription_stats WHERE subname = '{self.name}'") or 0)

    def forget_failures(self) -> None:
        self.target.run(f"SELECT pg_stat_reset_subscription_stats(oid) FROM pg_subscription WHERE subname = '{self.name}'")

    def start(self, source: Database) -> None:
        target, name = self.target, self.name
        set_identities(source, is_source=True)
        set_identities(target, is_source=False)
        if not source.value("SELECT true FROM pg_publication WHERE pubname = 'lurus_move'"):
            source.run("CREATE PUBLICATION lurus_move")
        done = published(source)
        for table in source.tables():
            if table.name not in done:
                source.alter(table.name, publish(table))
        # The workers log in as this role.
        target.run("".join(f"ALTER ROLE CURRENT_USER IN DATABASE {target.name} SET {key} = '{value}';" for key, value in PARSING.items()))
        # Without `synchronous_commit`, the source forgets rows that no replica has yet, and a failover loses them.
        options = "synchronous_commit = on, streaming = off" + (", run_as_owner = true" if applies_as_superuser(source, target) else "")
        connection = f"CONNECTION {literal(source.pinned_dsn)}"
        if self.oid():
            target.run(f"ALTER SUBSCRIPTION {name} {connection}; ALTER SUBSCRIPTION {name} SET ({options}); ALTER SUBSCRIPTION {name} ENABLE")
            target.run(f"ALTER SUBSCRIPTION {name} REFRESH PUBLICATION")
            self.forget_failures()
            return
        if not self.slot(source):
            print("Creating the replication slot, which waits for open transactions on the source.")
            try:
                source.run(f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')")
            except psycopg2.errors.LockNotAvailable as error:
                raise source.blocked("transactionid::text::bigint = txid_snapshot_xmin(txid_current_snapshot()) % 4294967296") from error
        target.run(f"CREATE SUBSCRIPTION {name} {connection} PUBLICATION lurus_move WITH (create_slot = false, {options})")

    def check_slot(self, source: Database) -> None:
        slot = self.slot(source)
        if not slot or slot.get("wal_status") == "lost":
            raise Problem(f"the source has lost the replication slot, by a failover or `max_slot_wal_keep_size`: {START_OVER}")

    def missing(self, source: Database) -> Iterator[Finding]:
        followed = published(source).intersection(self.tables()).union(source.left_out.rows)
        yield from (Finding("these tables are not replicated yet", name) for name in source.relations("relkind = 'r'") if name not in followed)

    def catches_up(self, source: Database, seconds: float, write: str = "") -> bool:
        """Waits until the cluster has everything that the source has committed. With a `write`, the source flushes its WAL at once."""
        # This transaction's commit lies behind the position. The worker takes a message only after it has applied those before.
        position = source.value(f"{write} SELECT pg_current_wal_insert_lsn(), txid_current()")
        is_past = f"SELECT received_lsn > '{position}' FROM pg_stat_subscription WHERE subname = '{self.name}' AND relid IS NULL"
        return eventually(seconds, lambda: any(self.target.column(is_past)))

    def drop(self) -> None:
        target, name = self.target, self.name
        if self.oid():
            target.run(f"ALTER SUBSCRIPTION {name} DISABLE")
            # Without a slot, it can be dropped while the source is unreachable.
            target.run(f"ALTER SUBSCRIPTION {name} SET (slot_name = NONE)")
            target.run(f"DROP SUBSCRIPTION {name}")
        target.run("".join(f"ALTER ROLE CURRENT_USER IN DATABASE {target.name} RESET {key};" for key in PARSING))

    def slots(self) -> str:
        """Its slot, and those of the tables that it is still copying."""
        system = self.target.value("SELECT system_identifier FROM pg_control_system()")
        return f"pg_replication_slots WHERE slot_name ~ '^({self.name}|pg_{self.target.state().get('subscription') or 0}_sync_[0-9]+_{system})$'"

    def unpublish(self, source: Database) -> None:
        slots = self.slots()
        if not eventually(30, lambda: not source.run(f"SELECT pg_terminate_backend(active_pid) FROM {slots} AND active")):
            raise Problem("the replication slot on the source is still in use: run this step again")
        source.run(f"SELECT pg_drop_replication_slot(slot_name) FROM {slots}")
        if source.state().get("id") == self.name:
            source.run("DROP PUBLICATION IF EXISTS lurus_move")
            reset_identities(source)
