"""The PostgreSQL servers of a member: the live one, and a scratch one that shows the past."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from history import Refusal

HERE = Path(__file__).parent
CONFIG = dict(re.findall("^(pg1-.*?)=(.*)", (HERE / "pgbackrest.conf").read_text(), re.M))
DATA = Path(CONFIG["pg1-path"])
SIDE = DATA.parent / "side"
# Whatever the database sets: values must survive their way as text, and no function of an application may stand in for a built-in one.
SETTINGS = """search_path= statement_timeout=0 idle_in_transaction_session_timeout=0 client_min_messages=warning client_encoding=UTF8
standard_conforming_strings=on datestyle=ISO intervalstyle=postgres extra_float_digits=3 xmloption=content""".split()


def identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


@dataclass
class Database:
    name: str = "postgres"
    is_past: bool = False

    def psql(self, *statements: str, **pipes: Any) -> "subprocess.Popen[str]":
        """Starts the statements, as one transaction."""
        where = ["-h", f"{SIDE}/run", "-p", "5432"] if self.is_past else ["-p", CONFIG["pg1-port"]]
        # As an argument, a name with `=` would be a connection string.
        env = os.environ | {"PGDATABASE": self.name, "PGOPTIONS": " ".join(f"-c {setting}" for setting in SETTINGS)}
        command = ["psql", "-qAtX1", "-v", "ON_ERROR_STOP=1", "-v", "SHOW_CONTEXT=never", *where, *(f"--command={it}" for it in statements)]
        return subprocess.Popen(command, env=env, stdout=subprocess.PIPE, encoding="utf-8", **pipes)

    def run(self, *statements: str, stdin: Any = subprocess.DEVNULL) -> str:
        with self.psql(*statements, stdin=stdin, stderr=subprocess.PIPE) as psql:
            said, error = psql.communicate()
        if psql.returncode:
            raise Refusal(error.strip().removeprefix("ERROR:  "))
        return said.strip()

    def rows(self, query: str) -> list[dict[str, Any]]:
        return list(json.loads(self.run(f"SELECT json_agg(found) FROM ({query}) AS found") or "[]"))

    def values(self, query: str) -> list[Any]:
        return [value for row in self.rows(query) for value in row.values()]


def databases() -> list[str]:
    return Database().values("SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY 1")


def is_primary() -> bool:
    try:
        return Database().run("SELECT pg_is_in_recovery()") == "f"
    except Refusal:
        return False


def used(folder: Path) -> int:
    # It fails for files that vanish meanwhile, and still prints the sum.
    said = subprocess.run(["du", "-sk", folder], capture_output=True, text=True).stdout
    return int(said.split()[0]) * 1024 if said else 0


@contextlib.contextmanager
def alone(path: str = "/tmp/one-table.lock") -> Iterator[None]:
    """The default is the lock of the scratch server, which the shell scripts take too. A run may outlive the command that started it."""
    with open(path, "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print("Waiting for another restore on this member.", flush=True)
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def remove_scratch() -> None:
    with contextlib.suppress(OSError):
        pid = (SIDE / "data/postmaster.pid").read_text().partition("\n")[0]
        # After a restart of the container, that number may be the live server's.
        if Path(f"/proc/{pid}/cwd").samefile(SIDE / "data"):
            subprocess.run(["pg_ctl", "-D", SIDE / "data", "-s", "-m", "immediate", "stop"])
    shutil.rmtree(SIDE, ignore_errors=True)


@contextlib.contextmanager
def past(database: str, target: str) -> Iterator[Database]:
    remove_scratch()
    try:
        # Without archive-mode=off, it would write into the archive of the live server.
        recover = ["sh", f"{HERE}/recover.sh", f"{SIDE}/data", f"{SIDE}/run", target, "--archive-mode=off"]
        subprocess.run(recover, env=os.environ | {"SKIP_CORRUPT_PAGES": "yes"}, check=True)
        yield Database(database, is_past=True)
    finally:
        remove_scratch()
