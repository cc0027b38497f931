"""Moves a database from its source into this cluster. Run it in the primary, as `cargo xtask move` does."""

from __future__ import annotations

import argparse
import contextlib
import io
import json
import os
import signal
import sys
from pathlib import Path

import move_member
import psycopg2
from move_findings import Problem
from move_steps import Move

CHOICES = ["--other-collation", "--other-owner", "--one-way", "--ignore", "--without-schema", "--without-extension", "--without-rows"]
STEPS = {
    Move.check: ["--dump", "--sql", *CHOICES],
    Move.start: CHOICES,
    Move.status: [],
    Move.switch: ["--one-way", "--ignore"],
    Move.dump: ["--trial", *CHOICES],
    Move.back: [],
    Move.finish: ["--without-source"],
    Move.abort: ["--without-source"],
    Move.sync: [],
    Move.idle: [],
}
FLAGS = {
    "--dump": "check for `dump`, which needs no replication",
    "--sql": "print only the script of fixes for the source",
    "--trial": "only make a writable copy, and leave the source as it is",
    "--other-collation": "accept another locale, in which text sorts differently",
    "--other-owner": "accept that row security treats the new owner differently",
    "--one-way": "do without the way back",
    "--without-source": "clean up only the cluster, because the source is gone",
}
LISTS = {
    "--ignore": ("ROLE", "a role on the source that never writes, and stays connected"),
    "--without-schema": ("SCHEMA", "leave out a schema, with its extensions"),
    "--without-extension": ("EXTENSION", "leave out an extension"),
    "--without-rows": ("SCHEMA.TABLE", "let a table arrive empty"),
}


def from_parameters(words: list[str]) -> list[str]:
    """A procedure passes all its parameters, as NAME=VALUE after `--parameters`. One that was not given is empty, and a list has lines."""
    if "--parameters" not in words:
        return words
    first = words.index("--parameters")
    plain = words[:first]
    for name, _, value in (word.partition("=") for word in words[first + 1 :]):
        for line in filter(None, value.split("\n")):
            plain.append(line if name == "database" else f"--{name}={line}" if f"--{name}" in LISTS else f"--{name}")
    return plain


def arguments(databases: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.set_defaults(dump=False, trial=False, sql=False, without_schema=[], without_extension=[], without_rows=[])
    steps = parser.add_subparsers(dest="step", required=True, metavar="STEP")
    for step, flags in STEPS.items():
        own = steps.add_parser(step.__name__, help=step.__doc__, description=step.__doc__)
        own.set_defaults(run=step)
        own.add_argument("database", choices=databases, nargs="?", default=databases[0] if len(databases) == 1 else None)
        own.add_argument("--applies", action="store_true", help="only check that the move is in a phase for this step")
        for flag in flags:
            if flag in LISTS:
                own.add_argument(flag, action="append", default=[], metavar=LISTS[flag][0], help=LISTS[flag][1])
            else:
                own.add_argument(flag, action="store_true", help=FLAGS[flag])
    options = parser.parse_args(from_parameters(sys.argv[1:]))
    if not options.database:
        parser.error(f"name the database: {' or '.join(databases)}")
    return options


def main() -> None:
    # Python's own handler would wait for the running query, and keep the locks until then.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    sources = json.loads(Path(__file__).with_name("sources.json").read_text())["sources"]
    options = arguments(list(sources))
    name = options.database
    try:
        move_member.write_password(name, os.environ.get(sources[name]["variable"], ""))
        with contextlib.closing(move_member.in_cluster("postgres")) as server:
            if server.value("SELECT pg_is_in_recovery()"):
                move_member.forget_error(name)
                # Programs run these two in every member.
                sys.exit(1 if options.run in (Move.sync, Move.idle) else "This member is a replica: run the step in the primary.")
            # An image may have the programs of two versions.
            os.environ["PATH"] = server.value("SELECT setting FROM pg_config WHERE name = 'BINDIR'") + os.pathsep + os.environ["PATH"]
        move = Move(name, sources[name], options)
        if options.run not in (Move.check, Move.status, Move.idle) and not options.applies:
            move.lock()
        move.expect_phase()
        if options.applies:
            return
        if options.run in (Move.start, Move.status, Move.switch):
            move.take_over()
        options.run(move)
    except Problem as problem:
        sys.exit(f"error: move of {name}: {problem}")
    except psycopg2.Error as error:
        sys.exit(f"error: move of {name}: {str(error).strip()}\nFix the cause, and run this step again. `status` says who takes the writes.")


if __name__ == "__main__":
    main()
