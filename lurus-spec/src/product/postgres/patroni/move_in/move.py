"""Moves a database from its source into this cluster. Run it in the primary.

The phase of a move is stored in the target, and decides which side takes writes. A step may be killed at any time: `sync`, which
the primary runs every few seconds, makes the source agree with the phase.
"""

from __future__ import annotations

import argparse
import contextlib
import functools
import hashlib
import io
import json
import os
import re
import secrets
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import move_back
import move_check
import psycopg2
import psycopg2.errors
from move_database import Database, Problem, Table, identifier, literal, state_statement
from psycopg2.extensions import make_dsn

HERE = Path(__file__).absolute().parent
# How long the comparison may take while writers wait. Tables beyond it are compared only before the pause.
COMPARE_SECONDS = 1.0
# The advisory lock of whoever changes a move.
LOCK = int.from_bytes(b"lurus_mv", "big")
START_OVER = "run `abort`, and start over"

PHASES = {
    None: "no move is under way",
    "starting": "`start` is running, or was interrupted: run it again",
    "dumping": f"`dump` is running, or was interrupted: {START_OVER}",
    "following": "the source takes the writes, and the cluster follows: next is `switch`, or `abort`",
    "switched": "the cluster takes the writes: next is `finish`, or `back`",
    "returned": "the source takes the writes again: next is `finish`",
    "finishing": "`finish` or `abort` was interrupted: run it again",
}
MARKER = "CREATE SCHEMA lurus_move; CREATE TABLE lurus_move.marker (id text PRIMARY KEY);"


class Move:
    """The move of one database. The docstring of each step is its help."""

    def __init__(self, name: str, described: dict[str, Any], options: argparse.Namespace) -> None:
        self.name, self.described, self.options = name, described, options
        self.target = in_cluster(name)
        self.state = self.target.state()

    @functools.cached_property
    def source(self) -> Database:
        dsn = make_dsn(
            **self.described["connection"],
            passfile=password_file(self.name),
            application_name="lurus_move",
            connect_timeout=10,
            keepalives_idle=10,
            keepalives_interval=5,
            keepalives_count=3,
            tcp_user_timeout=30000,
        )
        advice = "Check that it runs, that it admits every member, and the password. Then run this step again."
        return Database("the source", dsn, advice)

    def check(self) -> None:
        """name everything that is in the way; changes nothing"""
        self.expect(None)
        source, target, options = self.source, self.target, self.options
        for note in move_check.notes(source, target):
            print(f"note: {note}")
        findings = [*move_check.of_source(source), *move_check.of_target(source, target)]
        if not options.other_collation:
            findings += move_check.of_collation(source, target)
        if not options.dump:
            findings += [*move_check.of_replication(source, target), *move_check.of_tables(source)]
        if not options.trial:
            findings += self.against_switch()
        refuse(findings)
        print(f"{self.name} can move in.")

    def start(self) -> None:
        """copy the schema, and let the cluster copy and follow the rows"""
        self.expect(None, "starting", "following")
        source, target = self.source, self.target
        if not self.state:
            self.check()
            self.restore("starting")
        refuse([*move_check.of_schemas(source, target), *move_check.of_tables(source)], f"Make both sides equal; or {START_OVER}.")
        self.claim_source()
        target.run(guard_triggers(target.relations("relkind IN ('r', 'p')")))
        # `FOR ALL TABLES` needs a superuser.
        tables = ", ".join(["lurus_move.marker", *(f"ONLY {table.name}" for table in source.tables())])
        is_published = source.value("SELECT true FROM pg_publication WHERE pubname = 'lurus_move'")
        source.run(f"ALTER PUBLICATION lurus_move SET TABLE {tables}" if is_published else f"CREATE PUBLICATION lurus_move FOR TABLE {tables}")
        slot = self.state["id"]
        if self.subscription():
            target.run(f"ALTER SUBSCRIPTION {slot} CONNECTION {literal(source.dsn)}; ALTER SUBSCRIPTION {slot} ENABLE")
            target.run(f"ALTER SUBSCRIPTION {slot} REFRESH PUBLICATION")
        else:
            if not self.slot():
                print("Creating the replication slot, which waits for open transactions on the source.")
                source.run(f"SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')")
            # Without `synchronous_commit`, the source forgets rows that no replica has yet, and a failover loses them.
            target.run(f"""CREATE SUBSCRIPTION {slot} CONNECTION {literal(source.dsn)} PUBLICATION lurus_move
                WITH (create_slot = false, synchronous_commit = on)""")
        self.save(phase="following", schema=schema_digest(source), subscription=self.subscription())
        print(f"The cluster is copying {self.name}. `status` says when it is ready.")

    def status(self) -> None:
        """show the phase, the progress, and what has gone wrong"""
        phase = self.state.get("phase")
        if phase in ("starting", "dumping", "finishing"):
            raise Problem(PHASES[phase])
        print(f"{self.name}: {PHASES[phase]}.")
        if phase in ("following", "returned") and "fence" in self.source.state():
            raise Problem("the source is fenced by a step that is running, or was interrupted: `sync` opens it")
        if phase == "following":
            self.check_replication()
            behind = f"pg_size_pretty(pg_current_wal_lsn() - {literal(self.slot()['restart_lsn'])}::pg_lsn)"
            print(f"The source keeps {self.source.value(f'SELECT {behind}')} of WAL for the cluster.")
            if copying := self.copying():
                errors = self.target.value(f"SELECT sync_error_count FROM pg_stat_subscription_stats WHERE subid = {self.subscription()}")
                print(f"Still copying: {', '.join(copying)}." + (f" {errors} attempts have failed: read the primary's log." if errors else ""))
            else:
                self.catch_up(10)
                print(f"{self.name} is ready to switch.")
        elif phase == "switched":
            if not self.state["way_back"]:
                print("There is no way back: the switch was made with --one-way.")
                return
            count, age = self.target.run("SELECT count(*), coalesce(extract(epoch FROM now() - min(at)), 0)::int FROM lurus_move.changes")[0]
            print(f"The source is {count} changes and {age} seconds behind.")
            self.check_way_back()
            if age > 300:
                raise Problem("changes do not reach the source: `sync` shows why")

    def switch(self) -> None:
        """compare both sides, fence the source, and let the cluster take the writes"""
        self.expect("following")
        self.settle()
        self.check_replication()
        refuse([*self.against_switch(), *(f"{name} is still being copied: wait for `status`" for name in self.copying())])
        self.catch_up(120)
        self.prepare_target()
        with self.equal_and_paused(self.source, self.catch_up, f"The source still takes the writes: {START_OVER}.") as (holder, since):
            self.check_replication()
            self.hand_over(holder, since, f"ALTER SUBSCRIPTION {self.state['id']} DISABLE;")
        self.settle()

    def dump(self) -> None:
        """dump and restore, in place of `start` and `switch`; writers wait throughout"""
        self.options.dump = True
        self.check()
        if self.options.trial:
            self.restore("dumping")
            self.prepare_target()
            self.target.run("DROP SCHEMA lurus_move CASCADE")
            print(f"{self.name} is a writable copy, and the source is unchanged. Before the move, {move_check.how_to_empty(self.target)}.")
            return
        with self.source.paused() as (holder, since):
            self.restore("dumping")
            self.claim_source()
            self.prepare_target()
            advice = f"The source still takes the writes: {START_OVER}."
            compare(self.source, self.target, self.source.tables(), advice)
            refuse(move_check.of_schemas(self.source, self.target), advice)
            self.hand_over(holder, since)

    def back(self) -> None:
        """let the source take the writes again, with everything that the cluster has written"""
        self.expect("switched")
        if not self.state["way_back"]:
            raise Problem("there is no way back: the switch was made with --one-way")
        source, target = self.source, self.target
        self.sync()
        self.refresh_views(source, like=target)
        advice = (
            "The cluster still takes the writes. To overwrite a table on the source, "
            "run `INSERT INTO lurus_move.changes VALUES ('SCHEMA.TABLE')` in the cluster, and then `back` again."
        )
        with self.equal_and_paused(target, lambda _: move_back.write_back(target, source), advice) as (holder, since):
            self.check_way_back()
            self.state["phase"] = "returned"
            # In the transaction that holds the locks, so that no writer gets in between.
            holder.run("SET LOCAL statement_timeout = 0")
            holder.run(guard(is_writable=False) + state_statement(self.state) + "COMMIT")
        unfence(source)
        print(f"The source takes the writes of {self.name} again. They paused for {time.monotonic() - since:.1f} seconds.")

    def finish(self) -> None:
        """remove everything of the move from both sides, and with it the way back"""
        self.expect("switched", "returned", "finishing")
        self.clean_up()

    def abort(self) -> None:
        """give up before the switch, and remove everything of the move from both sides"""
        self.expect("starting", "dumping", "following", "finishing")
        self.clean_up()

    def sync(self) -> None:
        """complete an interrupted switch, and write changes back to the source; the primary does this by itself"""
        if self.state.get("phase") in (None, "finishing"):
            return
        self.settle()
        if self.state["phase"] == "switched" and self.state["way_back"]:
            self.check_way_back()
            move_back.record(self.target, has_writes=True)
            move_back.write_back(self.target, self.source)

    def idle(self) -> None:
        """fail while a move is under way; `rollout` asks this before a migration"""
        if self.state:
            raise Problem(
                "migrations are refused while the database is moving in, because schema changes are not replicated. "
                "Run `finish` or `abort` first; or, if this release needs no migration, use `rollout --skip-migrations`"
            )

    def lock(self) -> None:
        try:
            self.target.run(f"SELECT pg_advisory_lock({LOCK})")
        except psycopg2.errors.LockNotAvailable as error:
            raise Problem("another step is still running: wait for it") from error
        self.state = self.target.state()

    def expect(self, *phases: str | None) -> None:
        if self.state.get("phase") not in phases:
            raise Problem(f"`{self.options.step}` does not apply now; {PHASES[self.state.get('phase')]}")

    def save(self, sql: str = "", **changed: object) -> None:
        self.target.run(sql + state_statement(self.state | changed))
        self.state |= changed

    def subscription(self) -> int | None:
        oid: int | None = self.target.value(f"SELECT oid FROM pg_subscription WHERE subname = '{self.state['id']}'")
        return oid

    def slot(self) -> dict[str, Any]:
        return self.source.value(f"SELECT to_json(it) FROM pg_replication_slots AS it WHERE slot_name = '{self.state['id']}'") or {}

    def copying(self) -> list[str]:
        return self.target.column("SELECT srrelid::regclass::text FROM pg_subscription_rel WHERE srsubstate NOT IN ('r', 's') ORDER BY 1")

    def owns_source(self) -> bool:
        return bool(self.source.state().get("id") == self.state["id"])

    def claim_source(self) -> None:
        if not self.owns_source():
            self.source.run(MARKER + state_statement({"id": self.state["id"]}))

    def against_switch(self) -> Iterator[str]:
        yield from move_check.of_fence(self.source, self.options.ignore)
        if not self.options.one_way:
            yield from move_check.of_way_back(self.source)

    def check_replication(self) -> None:
        slot = self.slot()
        if not slot or slot.get("wal_status") == "lost":
            raise Problem(f"the source has lost the replication slot, by a failover or `max_slot_wal_keep_size`: {START_OVER}")
        if schema_digest(self.source) != self.state["schema"]:
            changed = list(move_check.of_schemas(self.source, self.target)) or ["the schema has changed on the source since `start`"]
            refuse(changed, f"Make the same change in the cluster, as the owner, and run `start` again; or {START_OVER}.")
        refuse([*move_check.of_schemas(self.source, self.target), *move_check.of_tables(self.source)], f"Undo that; or {START_OVER}.")

    def check_way_back(self) -> None:
        if not self.owns_source() or self.source.value(CONNECTING):
            raise Problem("the source is no longer fenced, so nothing is written to it: decide which side counts, and run `finish`")
        if move_check.has_large_objects(self.target):
            raise Problem("the cluster has large objects, which the way back does not cover: delete them, or run `finish`")
        refuse(move_check.of_schemas(self.source, self.target), "The way back waits until both sides are equal; `finish` gives it up.")

    def restore(self, phase: str) -> None:
        """Restores the schema for the described owner, and for a dump the rows too. It is one transaction, unless there are large objects."""
        source, target = self.source, self.target
        state = {"id": f"lurus_move_{secrets.token_hex(6)}", "phase": phase}
        owner = identifier(self.described["owner"])
        dump = ["pg_dump", "--no-password", "--no-owner", "--no-acl", "-N", "lurus_move", "-N", "pooler", "--dbname", source.dsn]
        # These exist already, and only a superuser may touch them.
        schemas = "|".join(map(re.escape, target.column("SELECT nspname FROM pg_namespace")))
        existing = re.compile(rf"\d+; \d+ \d+ (EXTENSION|COMMENT - EXTENSION|(SCHEMA -|COMMENT - SCHEMA) ({schemas})) ".encode())
        psql = ["psql", "-Xq", "--set=ON_ERROR_STOP=1", "--output=/dev/null", "--dbname", target.dsn]
        with tempfile.TemporaryDirectory() as folder:
            archive, listing = Path(folder, "schema"), Path(folder, "list")
            left_out = ["--no-publications", "--no-subscriptions", "--no-security-labels"]
            subprocess.run([*dump, *left_out, "--schema-only", "--format=custom", f"--file={archive}"], check=True)
            entries = subprocess.check_output(["pg_restore", "--list", archive]).splitlines(keepends=True)
            listing.write_bytes(b"".join(entry for entry in entries if not existing.match(entry)))
            section = ["pg_restore", str(archive), "--no-owner", "--no-tablespaces", f"--use-list={listing}", "--file=-", "--section"]
            with subprocess.Popen(psql, stdin=subprocess.PIPE) as restoring:

                def send(sql: str, *command: str) -> None:
                    assert restoring.stdin
                    restoring.stdin.write(f"SET client_encoding = UTF8; {sql}\n".encode())
                    restoring.stdin.flush()
                    if command:
                        subprocess.run(command, stdout=restoring.stdin, check=True)

                send(f"BEGIN; {MARKER} {move_back.SCHEMA} {state_statement(state)} SET ROLE {owner};", *section, "pre-data")
                if phase == "dumping":
                    send("RESET ROLE;", *dump, "--data-only", "--blobs")
                    send(f"SELECT format('ALTER LARGE OBJECT %s OWNER TO %s', oid, {literal(owner)}) FROM pg_largeobject_metadata \\gexec")
                send(f"SET ROLE {owner};", *section, "post-data")
                guards = guard(is_writable=False) + guard_triggers(source.relations("relkind IN ('r', 'p')"))
                send(f"RESET ROLE; {guards} COMMIT;")
        if restoring.returncode:
            raise subprocess.CalledProcessError(restoring.returncode, psql)
        self.state = state
        # It grants what is described.
        subprocess.run(["sh", HERE / "post_bootstrap.sh"], check=True)

    def prepare_target(self) -> None:
        self.target.run("ANALYZE")
        self.refresh_views(self.target, like=self.source)
        # An earlier attempt may have had other flags, or other keys.
        drop_triggers(self.target, "lurus_move_(rows|truncate)")
        if not self.options.one_way:
            move_back.record(self.target, has_writes=False)

    def refresh_views(self, side: Database, like: Database) -> None:
        populated = like.relations("relkind = 'm' AND relispopulated")
        # The restore has created them in the order of their dependencies.
        for name in self.target.relations("relkind = 'm'"):
            if name in populated:
                side.run(f"SET LOCAL search_path TO DEFAULT; REFRESH MATERIALIZED VIEW {name}")

    def catch_up(self, seconds: float) -> None:
        """Waits until the target has everything that the source has committed."""
        marker = secrets.token_hex(8)
        self.source.run(f"INSERT INTO lurus_move.marker VALUES ('{marker}')")
        if not eventually(seconds, lambda: self.target.value(f"SELECT true FROM lurus_move.marker WHERE id = '{marker}'")):
            raise Problem(f"the cluster has not caught up within {seconds} seconds: try again, and if it stays so, read the primary's log")

    @contextlib.contextmanager
    def equal_and_paused(self, writable: Database, catch_up: Callable[[float], None], advice: str) -> Iterator[tuple[Database, float]]:
        """Pauses twice: for snapshots, which are compared in full while writers go on, and then for the caller."""
        tables = writable.tables()
        with self.source.session() as source, self.target.session() as target:
            catch_up(120)
            with writable.paused() as (_, since):
                catch_up(5)
                for side in source, target:
                    side.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            print(f"Writes paused for {time.monotonic() - since:.1f} seconds for a snapshot. Comparing {len(tables)} tables.")
            quick = compare(source, target, tables, advice)
        print("Both sides have equal checksums.")
        catch_up(120)
        with writable.paused() as pause:
            catch_up(5)
            compare(self.source, self.target, quick, advice)
            yield pause

    def hand_over(self, holder: Database, since: float, sql: str = "") -> None:
        """Turns the pause of the source into a lasting fence, and opens the target."""
        try:
            fence(self.source, self.options.ignore)
            # If the locks had been lost, a write could have followed the comparison.
            holder.run("SELECT 1")
            self.source.copy_sequences(self.target)
        except (Problem, psycopg2.Error):
            with self.source.session() as source:
                unfence(source)
            raise
        # If this fails, it may still have been committed, so the source is left to `sync`.
        self.save(sql + guard(is_writable=True), phase="switched", way_back=not self.options.one_way)
        print(f"The cluster takes the writes of {self.name}. They paused for {time.monotonic() - since:.1f} seconds.")

    def settle(self) -> None:
        """Makes the source agree with the phase."""
        if self.state["phase"] != "switched":
            if self.owns_source():
                unfence(self.source)
        elif self.state.get("subscription"):
            self.unsubscribe()
            self.unpublish()
            self.save(subscription=None)

    def unsubscribe(self) -> None:
        if self.subscription():
            name = self.state["id"]
            self.target.run(f"ALTER SUBSCRIPTION {name} DISABLE")
            # Without a slot, it can be dropped while the source is unreachable.
            self.target.run(f"ALTER SUBSCRIPTION {name} SET (slot_name = NONE)")
            self.target.run(f"DROP SUBSCRIPTION {name}")

    def own_slots(self) -> str:
        """The slots of the subscription, and of the tables that it is still copying."""
        system = self.target.value("SELECT system_identifier FROM pg_control_system()")
        return f"pg_replication_slots WHERE slot_name ~ '^({self.state['id']}|pg_{self.state.get('subscription') or 0}_sync_[0-9]+_{system})$'"

    def unpublish(self) -> None:
        slots = self.own_slots()
        if not eventually(30, lambda: not self.source.run(f"SELECT pg_terminate_backend(active_pid) FROM {slots} AND active")):
            raise Problem("the replication slot on the source is still in use: run this step again")
        self.source.run(f"SELECT pg_drop_replication_slot(slot_name) FROM {slots}")
        if self.owns_source():
            self.source.run("DROP PUBLICATION IF EXISTS lurus_move")

    def clean_up(self) -> None:
        try:
            source = None if self.options.without_source else self.source
        except Problem as problem:
            raise Problem(f"{problem}\nIf it is gone for good, add --without-source.") from problem
        has_moved = self.state.get("has_moved", self.state["phase"] == "switched")
        self.save(phase="finishing", has_moved=has_moved, subscription=self.subscription() or self.state.get("subscription"))
        self.unsubscribe()
        if source:
            self.unpublish()
            if self.owns_source():
                if has_moved:
                    print(f"The source stays fenced. To open it, run in another of its databases: {source.state().get('fence')}")
                else:
                    unfence(source)
                source.run("DROP SCHEMA lurus_move CASCADE")
        else:
            print("If the source returns, run this there, or its disk fills up:")
            print(f"  SELECT pg_drop_replication_slot(slot_name) FROM {self.own_slots()};")
            print("  SET default_transaction_read_only = off;\n  DROP PUBLICATION IF EXISTS lurus_move; DROP SCHEMA lurus_move CASCADE;")
        drop_triggers(self.target, "lurus_move_")
        self.target.run("DROP SCHEMA lurus_move CASCADE")
        if not has_moved:
            print(f"The cluster keeps an outdated, writable copy. To delete it, {move_check.how_to_empty(self.target)}.")
        print(f"The move of {self.name} has ended. Delete `.source(...)` and roll out, which takes its password from the members.")


# Who else may connect to this database.
CONNECTING = """SELECT string_agg(DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, ', ')
    FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba)))
    WHERE datname = current_database() AND privilege_type = 'CONNECT' AND grantee <> quote_ident(current_user)::regrole"""


def fence(source: Database, ignored: list[str]) -> None:
    """Locks clients out, and records how to undo that. Those that cannot be locked out get read-only sessions."""
    name = source.name
    close = f"ALTER DATABASE {name} SET default_transaction_read_only = on;"
    undo = f"ALTER DATABASE {name} RESET default_transaction_read_only;"
    if roles := source.value(CONNECTING):
        close += f"GRANT CONNECT ON DATABASE {name} TO CURRENT_USER; REVOKE CONNECT ON DATABASE {name} FROM {roles};"
        undo += f" GRANT CONNECT ON DATABASE {name} TO {roles};"
    source.run(close + state_statement(source.state() | {"fence": undo}))

    def are_gone() -> bool:
        # A session that was admitted a moment ago holds this lock until it is listed.
        starting = source.value("""SELECT true FROM pg_locks JOIN pg_database ON (classid, objid) = (pg_database.tableoid, oid)
            WHERE datname = current_database() AND pid NOT IN (SELECT pid FROM pg_stat_activity WHERE datname IS NOT NULL)""")
        clients = source.clients(ignored)
        for pid, _ in clients:
            source.run(f"SELECT pg_terminate_backend({pid})")
        return not starting and not clients

    if not eventually(5, are_gone):
        raise Problem("clients stay connected to the source, which still takes the writes: stop them, and run this step again")


def unfence(source: Database) -> None:
    state = source.state()
    if undo := state.pop("fence", None):
        source.run(undo + state_statement(state))


def guard(*, is_writable: bool) -> str:
    """The function by which the target refuses writes. Unlike a row, a new definition also reaches transactions with an old snapshot."""
    refusal = "RAISE read_only_sql_transaction USING MESSAGE = 'this database is moving in, and its source takes the writes';"
    body = f"BEGIN {'' if is_writable else refusal} RETURN NULL; END"
    return f"CREATE OR REPLACE FUNCTION lurus_move.guard() RETURNS trigger LANGUAGE plpgsql AS {literal(body)};"


def guard_triggers(tables: list[str]) -> str:
    events = "BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE"
    return "".join(f"CREATE OR REPLACE TRIGGER lurus_move_guard {events} ON {name} EXECUTE FUNCTION lurus_move.guard();" for name in tables)


def drop_triggers(target: Database, pattern: str) -> None:
    """One at a time, and never waiting long: queries queue up behind a waiting `DROP`."""

    def is_dropped(trigger: str) -> bool:
        with contextlib.suppress(psycopg2.errors.LockNotAvailable):
            target.run(f"SET LOCAL lock_timeout = '1500ms'; DROP TRIGGER {trigger}")
            return True
        return False

    for trigger in target.column(f"SELECT format('%I ON %s', tgname, tgrelid::regclass) FROM pg_trigger WHERE tgname ~ '^{pattern}'"):
        if not eventually(10, functools.partial(is_dropped, trigger)):
            raise Problem(f"a long transaction blocks `DROP TRIGGER {trigger}`: let it end, and run this step again")


def compare(source: Database, target: Database, tables: list[Table], advice: str) -> list[Table]:
    """Refuses tables that differ. Returns as many as can be compared again in a pause."""
    findings, timed = [], []
    with ThreadPoolExecutor() as pool:
        for table in tables:
            since = time.monotonic()
            theirs, ours = pool.map(Database.checksum, (source, target), (table, table))
            timed.append((time.monotonic() - since, table))
            if theirs != ours:
                findings.append(f"the checksums of {table.name} differ: the source has {theirs[0]} rows, and the cluster {ours[0]}")
    refuse(findings, advice)
    total = 0.0
    return [table for seconds, table in sorted(timed, key=lambda pair: pair[0]) if (total := total + seconds) <= COMPARE_SECONDS]


def schema_digest(database: Database) -> str:
    return hashlib.sha256(json.dumps(database.objects(), sort_keys=True).encode()).hexdigest()


def refuse(findings: Iterable[str], advice: str = "") -> None:
    if lines := "".join(f"\n- {finding}" for finding in findings):
        raise Problem(f"this is in the way:{lines}\n{advice}".strip())


def eventually(seconds: float, holds: Callable[[], object]) -> bool:
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            return False
        time.sleep(0.02)
    return True


def in_cluster(database: str) -> Database:
    # The driver's own libpq may look for the socket elsewhere.
    dsn = make_dsn(host=os.environ.get("PGHOST", "/var/run/postgresql"), dbname=database, application_name="lurus_move")
    return Database("the cluster", dsn, "Once a primary runs and has the database, run `status` there.")


def password_file(database: str) -> str:
    """A password in the subscription itself would be in every backup, and let a restore test consume the source's changes."""
    return os.path.join(tempfile.gettempdir(), f"move-{database}.pgpass")


def write_password(database: str, password: str) -> None:
    file, line = Path(password_file(database)), b"*:*:*:*:" + re.sub(rb"[\\:]", rb"\\\g<0>", os.fsencode(password))
    file.touch(0o600)
    if file.read_bytes() != line:
        file.write_bytes(line)


STEPS = {
    Move.check: ["--dump", "--other-collation", "--one-way", "--ignore"],
    Move.start: ["--other-collation", "--one-way", "--ignore"],
    Move.status: [],
    Move.switch: ["--one-way", "--ignore"],
    Move.dump: ["--trial", "--other-collation", "--one-way", "--ignore"],
    Move.back: [],
    Move.finish: ["--without-source"],
    Move.abort: ["--without-source"],
    Move.sync: [],
    Move.idle: [],
}
FLAGS = {
    "--dump": "check for `dump`, which needs no replication",
    "--trial": "only make a writable copy, and leave the source as it is",
    "--other-collation": "accept that text sorts differently",
    "--one-way": "do without the way back",
    "--without-source": "clean up only the cluster, because the source is gone",
}


def arguments(databases: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.set_defaults(dump=False, trial=False)
    steps = parser.add_subparsers(dest="step", required=True, metavar="STEP")
    for step, flags in STEPS.items():
        own = steps.add_parser(step.__name__, help=step.__doc__, description=step.__doc__)
        own.set_defaults(run=step)
        own.add_argument("database", choices=databases)
        for flag in flags:
            if flag == "--ignore":
                own.add_argument(flag, action="append", default=[], metavar="ROLE", help="a role on the source that never writes")
            else:
                own.add_argument(flag, action="store_true", help=FLAGS[flag])
    return parser.parse_args()


def main() -> None:
    # Python's own handler would wait for the running query, and keep the locks until then.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    sources = json.loads((HERE / "sources.json").read_text())["sources"]
    options = arguments(list(sources))
    name = options.database
    try:
        write_password(name, os.environ.get(sources[name]["variable"], ""))
        with contextlib.closing(in_cluster("postgres")) as server:
            if server.value("SELECT pg_is_in_recovery()"):
                # Programs run these two in every member.
                sys.exit(1 if options.run in (Move.sync, Move.idle) else "This member is a replica: run the step in the primary.")
            # An image may have the programs of two versions.
            os.environ["PATH"] = server.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'") + os.pathsep + os.environ["PATH"]
        move = Move(name, sources[name], options)
        if options.run not in (Move.check, Move.status, Move.idle):
            move.lock()
        options.run(move)
    except Problem as problem:
        sys.exit(f"error: move of {name}: {problem}")
    except (subprocess.CalledProcessError, BrokenPipeError):
        sys.exit(f"error: move of {name}: the restore failed, and the source still takes the writes. Fix the error above, and try again.")
    except psycopg2.Error as error:
        sys.exit(f"error: move of {name}: {str(error).strip()}\nFix the cause, and run this step again. `status` says who takes the writes.")


if __name__ == "__main__":
    main()
