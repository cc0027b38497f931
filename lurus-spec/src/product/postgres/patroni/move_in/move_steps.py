"""The steps of a move.

Its phase is stored in the target, and decides which side takes writes. A step may be killed at any time: `sync`, which the primary runs
every few seconds, makes both sides agree with the phase.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import functools
import secrets
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import move_back
import move_check
import move_compare
import move_fence
import move_follow
import move_member
import move_owners
import move_rehearsal
import move_restore
import move_settings
import move_upgrade
import psycopg2
import psycopg2.errors
from move_database import PARSING, Database, LeftOut, identifier, literal, state_statement
from move_findings import START_OVER, Finding, Problem, listed, note, refuse, script

# The advisory lock of whoever changes a move.
LOCK = int.from_bytes(b"lurus_mv", "big")
# An outage of the source fails each of the two copying workers once.
TOLERATED_FAILURES = 2
READ_THE_LOG = "The primary's log has each error: see `cargo xtask logs`."

PHASES = {
    None: "no move is under way",
    "starting": "`start` is running, or was interrupted: run it again",
    "dumping": f"`dump` is running, or was interrupted: {START_OVER}",
    "following": "the source takes the writes, and the cluster follows: next is `switch`, or `abort`",
    "switched": "the cluster takes the writes: next is `finish`, or `back`",
    "returned": "the source takes the writes again: next is `finish`",
    "finishing": "`finish` or `abort` was interrupted: run it again",
}
# The phases in which a step applies. The other steps always do.
APPLIES: dict[str, list[str | None]] = {
    "check": [None],
    "start": [None, "starting", "following"],
    "switch": ["following"],
    "back": ["switched"],
    "finish": ["switched", "returned", "finishing"],
    "abort": ["starting", "dumping", "following", "finishing"],
    "dump": [None],
}


class Move:
    """The move of one database. The docstring of each step is its help."""

    def __init__(self, name: str, described: dict[str, Any], options: argparse.Namespace) -> None:
        self.name, self.described, self.options = name, described, options
        self.owner: str = described["owner"]
        self.target = move_member.in_cluster(name)
        self.load()

    def load(self) -> None:
        self.state, options = self.target.state(), self.options
        asked = LeftOut(*(sorted(set(names)) for names in (options.without_schema, options.without_extension, options.without_rows)))
        self.target.left_out = LeftOut(**self.state.get("left_out", {})) if self.state else asked
        if asked not in (LeftOut(), self.target.left_out):
            raise Problem(f"what is left out cannot change during a move: omit the flags; or {START_OVER}")

    @functools.cached_property
    def source(self) -> Database:
        return move_member.source(self.name, self.described["connection"], self.target.left_out)

    @property
    def subscription(self) -> move_follow.Subscription:
        return move_follow.Subscription(self.target, self.state["id"])

    def check(self) -> None:
        """name everything that is in the way, and rehearse the move; changes nothing"""
        findings = list(self.obstacles())
        if self.options.sql:
            print(script(findings), end="")
            return
        refuse(findings, "Once nothing is in the way, `check` also rehearses the move.")
        refuse(self.rehearsal())
        print(f"{self.name} can move in.")

    def start(self) -> None:
        """copy the schema, and let the cluster copy and follow the rows"""
        source, target = self.source, self.target
        if not self.state:
            self.check()
            self.restore(self.beginning("starting"))
        elif "spellings" not in self.state:
            self.save(spellings=move_compare.spellings(*map(move_compare.definitions, (source, target))))
        refuse([*self.schema_changes(), *move_check.of_tables(source)], f"Make both sides equal; or {START_OVER}.")
        self.claim_source()
        move_fence.guard(target)
        target.run(move_restore.pins(source))
        self.subscription.start(source)
        self.save(phase="following", subscription=self.subscription.oid())
        print(f"The cluster is copying {self.name}. `status` says when it is ready.")

    def status(self) -> None:
        """show the phase, the progress, and what has gone wrong"""
        phase = self.state.get("phase")
        if phase in ("starting", "dumping", "finishing"):
            raise Problem(PHASES[phase])
        print(f"{self.name}: {PHASES[phase]}.")
        if phase in ("following", "returned") and self.source.state().get("fence"):
            self.check_not_restored()
            raise Problem("the source is fenced by a step that is running, or was interrupted: `sync` opens it")
        if phase in ("following", "switched"):
            self.show_connection()
        if phase == "following":
            self.status_of_copy()
        elif phase == "switched":
            self.status_of_way_back()

    def switch(self) -> None:
        """compare both sides, fence the source, and let the cluster take the writes"""
        source = self.source
        self.settle()
        self.check_replication()
        refuse([*self.against_switch(), *(Finding("these tables are still being copied: wait for `status`", it) for it in self.subscription.copying())])
        differing = sorted(move_settings.differing(source, self.target).keys() - PARSING)
        refuse(note("these settings differ between the source and the cluster", name) for name in differing)
        refuse(self.rehearsal_of_switch())
        self.guard_source()
        self.catch_up(120)
        last = self.prepare_target() + f"ALTER SUBSCRIPTION {self.state['id']} DISABLE;"
        self.compare(source, self.catch_up, f"The source still takes the writes. Unless a table was truncated just now, {START_OVER}.")
        self.check_replication()
        with self.caught_up(source, self.catch_up) as pause:
            self.hand_over(pause, last)
        self.settle()

    def dump(self) -> None:
        """dump and restore, in place of `start` and `switch`; writers wait throughout"""
        self.options.dump = True
        self.check()
        source, target = self.source, self.target
        if self.options.trial:
            move_restore.restore(source, target, self.owner, "", with_rows=True)
            grant_described()
            target.run(self.prepare_target())
            print(f"{self.name} is a writable copy, and the source is unchanged. Before the move, {move_check.how_to_empty(target)}.")
            return
        target.run(self.beginning("dumping"))
        self.load()
        try:
            self.claim_source()
            self.guard_source()
            with move_fence.paused(source, is_long=True) as pause:
                with self.opening_source_on_failure():
                    if source.has_large_objects():
                        print("Writes to large objects cannot be paused, so the source's clients are locked out now.")
                        move_fence.lock_out(source, self.options.ignore)
                    self.restore()
                    last = self.prepare_target()
                    refuse(move_compare.rows(source, target, source.tables()), f"The source still takes the writes: {START_OVER}.")
                self.hand_over(pause, last)
        except move_restore.RestoreFailed:
            self.release_source()
            self.release_target()
            raise
        self.settle()

    def back(self) -> None:
        """let the source take the writes again, with everything that the cluster has written"""
        if not self.state["way_back"]:
            raise Problem("there is no way back: the switch was made with --one-way")
        source, target = self.source, self.target
        self.sync()
        move_restore.refresh_views(source, like=target, target=target)
        way_back = move_back.WayBack(source)
        self.compare(target, lambda _: way_back.write(target), f"The cluster still takes the writes. {move_back.OVERWRITE} Then run `back` again.")
        with self.caught_up(target, lambda _: way_back.write(target)) as pause:
            pause.refuse_writers()
            try:
                self.check_way_back()
                refuse(Finding("these tables were altered just now: run `back` again", table.name) for table in move_back.unrecorded(target))
            except (Problem, psycopg2.Error):
                target.run(move_fence.writable(True))
                raise
        self.save(move_fence.large_objects_writable(False), phase="returned")
        move_fence.unfence(source)
        print(f"The source takes the writes of {self.name} again. They {pause}.")
        try:
            self.release_source()
        except Problem as problem:
            print(f"note: the source keeps the move's triggers until `finish`, because {str(problem).rpartition(':')[0]}")

    def finish(self) -> None:
        """end the move, and with it the way back; a source that was left stays fenced"""
        self.clean_up()

    def abort(self) -> None:
        """give up before the switch, and remove everything of the move from both sides"""
        self.clean_up()

    def sync(self) -> None:
        """complete an interrupted switch, and write changes back to the source; the primary does this by itself"""
        with move_member.watched(self.name):
            self.take_over()
            phase = self.state.get("phase")
            if phase not in (None, "finishing"):
                self.settle()
            if phase == "following":
                self.watch_copy()
            elif phase == "switched" and self.state["way_back"]:
                self.check_way_back()
                move_fence.guard(self.source)
                move_fence.guard(self.target)
                move_back.record_late(self.target, self.source)
                move_back.WayBack(self.source).write(self.target)
            elif phase in ("starting", "finishing") and self.subscription.slot(self.source):
                raise Problem(PHASES[phase])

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
        self.load()

    def take_over(self) -> None:
        if self.state.get("phase") not in (None, "finishing") and "format" not in self.state:
            self.lock()
            if self.state and "format" not in self.state:
                move_upgrade.both(self.source, self.target, self.owner)
                self.load()

    def expect_phase(self) -> None:
        if self.state.get("phase") not in APPLIES.get(self.options.step, PHASES):
            raise Problem(f"`{self.options.step}` does not apply now; {PHASES[self.state.get('phase')]}")

    def save(self, sql: str = "", **changed: object) -> None:
        self.state = self.target.save(sql, **changed)

    def obstacles(self) -> Iterator[Finding]:
        source, target, options = self.source, self.target, self.options
        yield from move_check.of_left_out(source)
        yield from move_check.of_source(source)
        objects = [*move_compare.definitions(target), *(["large objects"] if target.has_large_objects() else [])]
        yield from move_check.of_target(source, target, objects)
        yield from move_check.of_extensions(source, target)
        yield from move_settings.findings(source, target, other_locale=options.other_collation)
        yield from move_owners.findings(source, target, self.owner, is_accepted=options.other_owner)
        if not options.other_collation:
            yield from move_check.of_collation(source, target)
        if not options.dump:
            yield from move_check.of_replication(source, target)
            yield from move_check.of_tables(source)
        if not options.trial:
            yield from self.against_switch()

    def against_switch(self) -> Iterator[Finding]:
        yield from move_check.of_fence(self.source, self.options.ignore)
        if not self.options.one_way:
            yield from move_check.of_way_back(self.source)

    def rehearsal(self) -> Iterator[Finding]:
        source, options = self.source, self.options
        if options.trial:
            return
        yield from move_rehearsal.of_copy(source, self.target, self.owner, is_dump=options.dump, way_back=not options.one_way)
        if not options.dump:
            yield from move_rehearsal.of_connection(source)
            yield from move_rehearsal.of_publication(source)
        yield from self.rehearsal_of_switch()

    def rehearsal_of_switch(self) -> Iterator[Finding]:
        yield from move_rehearsal.of_fence(self.source)
        if not self.options.one_way:
            yield from move_rehearsal.of_way_back(self.source)

    def show_connection(self) -> None:
        for line in self.described.get("clients", []):
            print(line)

    def status_of_copy(self) -> None:
        source, subscription = self.source, self.subscription
        self.check_replication()
        slot = subscription.slot(source)
        kept = source.value(f"SELECT pg_size_pretty(pg_current_wal_lsn() - {literal(slot['restart_lsn'])}::pg_lsn)")
        print(f"The source keeps {kept} of WAL for the cluster.")
        advice = f"It is tried again every few seconds. Fix the cause; or {START_OVER}."
        if copying := subscription.copying():
            print(f"Still copying: {listed(copying)}.")
            if subscription.failures("sync") or not slot["active"]:
                refuse(move_rehearsal.diagnosis(source, self.target, self.owner, subscription.tables("srsubstate = 'd'")), advice)
            self.check_copy()
        elif subscription.catches_up(source, 10):
            print(f"{self.name} is ready to switch.")
        else:
            if subscription.failures("apply"):
                recent = f"age(xmin) <= age('{slot['catalog_xmin']}'::xid)"
                refuse(move_rehearsal.diagnosis(source, self.target, self.owner, subscription.tables(), recent), advice)
            raise self.behind(10)

    def check_copy(self) -> None:
        subscription = self.subscription
        if (failures := subscription.failures("sync")) > TOLERATED_FAILURES:
            raise Problem(f"copying has failed {failures} times. {READ_THE_LOG} Fix the cause, and run `start` again")
        if subscription.failures("apply") and not subscription.catches_up(self.source, 10):
            raise self.behind(10)

    def watch_copy(self) -> None:
        subscription = self.subscription
        subscription.check_slot(self.source)
        if (left := len(subscription.copying())) != self.state.get("tables_left"):
            # Only failures since the last progress count.
            if "tables_left" in self.state:
                subscription.forget_failures()
            self.save(tables_left=left)
        if left:
            self.check_copy()
        if not subscription.catches_up(self.source, 20):
            raise self.behind(20)

    def behind(self, seconds: float) -> Problem:
        failures = self.subscription.failures("apply")
        cause = f"Replication has failed {failures} times. {READ_THE_LOG}" if failures else "Try again; `start` resumes a disabled subscription."
        return Problem(f"the cluster has not caught up within {seconds} seconds. {cause}")

    def status_of_way_back(self) -> None:
        if not self.target.value(f"SELECT {move_fence.IS_OPEN}"):
            raise Problem("the cluster is fenced by a step that is running, or was interrupted: `sync` opens it")
        if not self.state["way_back"]:
            print("There is no way back: the switch was made with --one-way.")
            if self.state.get("large_objects"):
                self.check_large_objects()
            return
        count, age = self.target.run("SELECT count(*), coalesce(extract(epoch FROM now() - min(at)), 0)::int FROM lurus_move.log")[0]
        print(f"The source is {count} changes and {age} seconds behind.")
        self.check_way_back()
        self.check_large_objects()
        with self.source.transaction():
            if self.source.value(f"SELECT pg_try_advisory_xact_lock({move_back.ROUND_LOCK})"):
                move_back.check_round(self.target, self.source.state().get("round", ""))
        if error := move_member.last_error(self.name):
            raise Problem(f"changes do not reach the source: {error}")
        if age > 300:
            raise Problem("changes do not reach the source: `sync` shows why")

    def owns_source(self) -> bool:
        return bool(self.source.state().get("id") == self.state["id"])

    def claim_source(self) -> None:
        if not self.owns_source():
            self.source.run("CREATE SCHEMA lurus_move;" + state_statement({"id": self.state["id"]}))

    def guard_source(self) -> None:
        self.source.run(move_fence.gate(is_source=True))
        move_fence.guard(self.source)

    def release_source(self) -> None:
        if self.owns_source():
            move_fence.unfence(self.source)
            move_fence.drop_triggers(self.source)
            self.source.run("DROP SCHEMA lurus_move CASCADE")

    def release_target(self) -> None:
        undo = move_restore.unpins(self.target, of_domains=True) + move_fence.large_objects_writable(True)
        self.target.run(f"{undo} DROP SCHEMA lurus_move CASCADE")

    def schema_changes(self) -> Iterator[Finding]:
        return move_compare.schemas(self.source, self.target, self.state["spellings"])

    def check_replication(self) -> None:
        self.subscription.check_slot(self.source)
        changes = list(self.schema_changes()) or self.subscription.missing(self.source)
        refuse(changes, f"Make the same change in the cluster, as the owner, and run `start` again; or {START_OVER}.")
        refuse(move_check.of_tables(self.source), f"Undo that; or {START_OVER}.")

    def check_way_back(self) -> None:
        if not self.owns_source() or not move_fence.is_fenced(self.source):
            raise Problem("the source is no longer fenced, so nothing is written to it: decide which side counts, and run `finish`")
        if self.target.has_large_objects():
            raise Problem("the cluster has large objects, which the way back does not cover: delete them, or run `finish`")
        refuse(self.schema_changes(), "The way back waits until both sides are equal; `finish` gives it up.")

    def check_not_restored(self) -> None:
        if self.state["phase"] != "returned" and self.source.state().get("has_moved"):
            raise Problem(
                "the cluster has gone back in time, to before the switch, so neither side takes writes: "
                "restore it to a later time; or open the source as it is, with `abort`"
            )

    def check_large_objects(self) -> None:
        """No trigger guards them against a superuser."""
        if "large_objects" in self.state and move_compare.large_objects(self.source) != self.state["large_objects"]:
            raise Problem("large objects have changed on the source since the switch: copy them into the cluster, and run `finish --without-source`")

    def beginning(self, phase: str) -> str:
        state = {"id": f"lurus_move_{secrets.token_hex(6)}", "phase": phase, "format": move_upgrade.FORMAT, "left_out": dataclasses.asdict(self.target.left_out)}
        closed = move_fence.gate(is_source=False) + move_fence.large_objects_writable(False)
        return f"CREATE SCHEMA lurus_move; {closed} {move_back.schema(self.owner)} {state_statement(state)}"

    def restore(self, beginning: str = "") -> None:
        source, target = self.source, self.target
        theirs = move_compare.definitions(source)
        guards = "".join(map(move_fence.guard_trigger, source.relations("relkind IN ('r', 'p')")))
        move_restore.restore(source, target, self.owner, beginning + guards, with_rows=self.options.dump)
        self.save(spellings=move_compare.spellings(theirs, move_compare.definitions(target)))
        grant_described()

    def prepare_target(self) -> str:
        """Returns the statements that have to wait until all rows are there."""
        source, target = self.source, self.target
        target.run("ANALYZE", is_long=True)
        move_restore.refresh_views(target, like=source, target=target)
        if is_one_way := self.options.one_way or self.options.trial:
            # An earlier attempt may have had other flags.
            move_fence.drop_triggers(target, "lurus_move_(rows|truncate)")
        else:
            move_back.record(target)
        revokes = f"SET ROLE {identifier(self.owner)}; {move_owners.owners_restrictions(source)} RESET ROLE;"
        return move_restore.unpins(target, of_domains=is_one_way) + revokes + move_fence.large_objects_writable(True)

    def catch_up(self, seconds: float) -> None:
        # The gate is open anyway.
        if not self.subscription.catches_up(self.source, seconds, move_fence.writable(True)):
            raise self.behind(seconds)

    @contextlib.contextmanager
    def caught_up(self, writable: Database, catch_up: Callable[[float], None]) -> Iterator[move_fence.Pause]:
        """A pause in which both sides have the same rows. The backlog is worked off before it."""
        for _ in range(5):
            since = time.monotonic()
            catch_up(120)
            if time.monotonic() - since < 1:
                break
        with move_fence.paused(writable) as pause:
            catch_up(20)
            yield pause

    def compare(self, writable: Database, catch_up: Callable[[float], None], advice: str) -> None:
        """Pauses for a snapshot of each side, and compares them while writers go on."""
        tables = writable.tables()
        with self.source.session() as source, self.target.session() as target:
            with self.caught_up(writable, catch_up) as pause:
                for side in source, target:
                    side.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
                pause.resume()
            print(f"Writes {pause} for a snapshot. Comparing {len(tables)} tables.")
            refuse(move_compare.rows(source, target, tables), advice)
        print("Both sides have equal checksums.")

    @contextlib.contextmanager
    def opening_source_on_failure(self) -> Iterator[None]:
        try:
            yield
        except (Problem, psycopg2.Error):
            with self.source.session() as source:
                move_fence.unfence(source)
            raise

    def hand_over(self, pause: move_fence.Pause, last: str) -> None:
        """Turns the pause of the source into a lasting fence, and opens the target."""
        source, target = self.source, self.target
        with self.opening_source_on_failure():
            move_fence.lock_out(source, self.options.ignore)
            pause.refuse_writers()
            # The gate stops neither of these.
            findings = [*self.schema_changes(), *(Finding("these tables were altered just now", name) for name in move_fence.unguarded(source))]
            if (large_objects := move_compare.large_objects(source)) != move_compare.large_objects(target):
                findings.append(Finding("the two sides have different large objects"))
            refuse(findings, "The source still takes the writes. `status` says what to do.")
            target.run(source.sequences())
        # If this fails, it may still have been committed, so the source is left to `sync`.
        self.save(last, phase="switched", switched_at=time.time(), way_back=not self.options.one_way, large_objects=large_objects)
        target.run(move_fence.writable(True))
        outcome = f"The cluster takes the writes of {self.name}. They {pause}."
        move_member.forget_error(self.name)
        self.show_connection()
        print(outcome)
        source.save(has_moved=True)
        if self.options.one_way:
            move_fence.seal(source)

    def settle(self) -> None:
        """Makes both sides agree with the phase."""
        if self.state["phase"] != "switched":
            if self.owns_source():
                self.check_not_restored()
                move_fence.unfence(self.source)
            return
        if not self.target.value(f"SELECT {move_fence.IS_OPEN}"):
            self.target.run(move_fence.writable(True))
        if self.state.get("subscription"):
            self.subscription.drop()
            self.subscription.unpublish(self.source)
            self.save(subscription=None)

    def clean_up(self) -> None:
        target, subscription = self.target, self.subscription
        try:
            source = None if self.options.without_source else self.source
        except Problem as problem:
            raise Problem(f"{problem}\nIf it is gone for good, add --without-source.") from problem
        has_moved = self.state.get("has_moved", self.state["phase"] == "switched")
        if source:
            self.take_over()
            if has_moved:
                self.check_large_objects()
        self.save(phase="finishing", has_moved=has_moved, subscription=subscription.oid() or self.state.get("subscription"))
        subscription.drop()
        if source:
            subscription.unpublish(source)
            if not has_moved:
                self.release_source()
        else:
            print("If the source returns, run this there, or its disk fills up:")
            print(f"  SELECT pg_drop_replication_slot(slot_name) FROM {subscription.slots()};")
            print("  SET default_transaction_read_only = off;\n  DROP PUBLICATION IF EXISTS lurus_move; DROP SCHEMA lurus_move CASCADE;")
            for table, kind in self.state.get("identities", {}).items():
                print(f"  {move_follow.former_identity(table, kind)};")
        move_fence.drop_triggers(target)
        move_follow.reset_identities(target)
        # Last, because the move's login may then be locked out too.
        if source and has_moved and self.owns_source():
            print(f"The source stays fenced. To open it, run in another of its databases: {move_fence.leave_fenced(source)}")
            print("Then run in the database itself: DROP SCHEMA lurus_move CASCADE;")
        if has_moved and "switched_at" in self.state:
            # `restore` warns of an earlier target.
            target.run(f"ALTER DATABASE {target.name} SET move_in.switched_at = {self.state['switched_at']}")
        self.release_target()
        move_member.forget_error(self.name)
        text = "these tables log whole rows: if only the move needed that, run `ALTER TABLE … REPLICA IDENTITY DEFAULT`"
        refuse(note(text, name) for name in target.relations("relreplident = 'f'"))
        if not has_moved:
            print(f"The cluster keeps an outdated, writable copy. To delete it, {move_check.how_to_empty(target)}.")
        print(f"The move of {self.name} has ended. Delete `.source(...)` and roll out, which takes its password from the members.")


def grant_described() -> None:
    if subprocess.run(["sh", Path(sys.argv[0]).absolute().with_name("post_bootstrap.sh")]).returncode:
        raise Problem("the described users did not get their grants: fix the error above. `status` says how to go on")
