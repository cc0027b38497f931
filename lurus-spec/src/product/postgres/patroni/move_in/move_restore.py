"""Creates the source's objects in the cluster, with pg_dump."""

from __future__ import annotations

import re
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

import move_owners
import move_settings
from move_database import Database, array, identifier, literal, setting
from move_findings import Problem


class RestoreFailed(Problem):
    """The source still takes the writes."""


@dataclass
class Schema:
    """The statements before and after the rows, for one transaction."""

    before: str
    after: str


def output(*command: str) -> bytes:
    done = subprocess.run(command, capture_output=True)
    if done.returncode:
        raise RestoreFailed(f"the source's schema cannot be read: {done.stderr.decode(errors='replace').strip()}")
    return done.stdout


def pg_dump(source: Database) -> list[str]:
    left_out = source.left_out
    tables = source.run(f"""SELECT nspname, relname FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
        WHERE pg_class.oid::regclass::text = ANY ({array(left_out.rows)})
          OR pg_class.oid IN (SELECT unnest(extconfig) FROM pg_extension WHERE extname = ANY ({array(left_out.extensions)}))""")
    return [
        *("pg_dump", "--no-password", "--no-owner", "--no-acl", "--lock-wait-timeout=60000", "--dbname", source.pinned_dsn),
        *(f"--exclude-schema={identifier(name)}" for name in ("lurus_move", "pooler", *left_out.schemas)),
        *(f"--exclude-table-data={identifier(schema)}.{identifier(name)}" for schema, name in tables),
    ]


def schema(source: Database, target: Database, owner: str) -> Schema:
    encoding = source.connection.encoding
    # These exist already or are left out, and only a superuser may touch them.
    schemas = "|".join(map(re.escape, target.column("SELECT nspname FROM pg_namespace")))
    of_superusers = "EXTENSION|EVENT TRIGGER|FOREIGN DATA WRAPPER|SERVER|USER MAPPING"
    kinds = f"(COMMENT - )?({of_superusers})|(SCHEMA -|COMMENT - SCHEMA) ({schemas})|TRIGGER .* lurus_move_guard"
    skipped = re.compile(rf"\d+; \d+ \d+ ({kinds}) ".encode(encoding))
    with tempfile.TemporaryDirectory() as folder:
        archive, listing = f"{folder}/schema", Path(folder, "list")
        left_out = ["--no-publications", "--no-subscriptions", "--no-security-labels"]
        output(*pg_dump(source), *left_out, "--schema-only", f"--encoding={encoding}", "--format=custom", f"--file={archive}")
        entries = output("pg_restore", "--list", archive).splitlines(keepends=True)
        listing.write_bytes(b"".join(entry for entry in entries if not skipped.match(entry)))

        def section(name: str) -> str:
            options = ["--no-owner", "--no-tablespaces", f"--use-list={listing}", "--file=-", f"--section={name}"]
            return f"SET ROLE {identifier(owner)};\n{output('pg_restore', archive, *options).decode(encoding)}\nRESET ROLE;"

        before = section("pre-data") + pins(source) + move_settings.carried_over(source, target)
        return Schema(before, section("post-data") + move_owners.restrictions(source, target))


def without_psql(script: str) -> str:
    """Removes the two commands with which pg_restore protects psql."""
    if key := re.search(r"(?m)^\\restrict (\w+)$", script):
        return re.sub(rf"(?m)^\\(un)?restrict {key[1]}$", "", script)
    return script


def restore(source: Database, target: Database, owner: str, guards: str, *, with_rows: bool) -> None:
    """It is one transaction with the statements `guards`, unless there are large objects."""
    script, encoding = schema(source, target, owner), source.connection.encoding
    settings = move_settings.effective(target)
    psql = ["psql", "-Xq", "--set=ON_ERROR_STOP=1", "--output=/dev/null", "--dbname", target.pinned_dsn]
    failed = RestoreFailed("the restore failed, and the source still takes the writes. Fix the error above, and try again.")
    try:
        with subprocess.Popen(psql, stdin=subprocess.PIPE) as restoring:

            def send(sql: str) -> None:
                assert restoring.stdin
                restoring.stdin.write(f"SET client_encoding = {encoding};\n{sql}\n".encode(encoding))
                restoring.stdin.flush()

            send(f"BEGIN; {script.before} {guards} SET lurus_move.writer = on;")
            if with_rows:
                rows = [*pg_dump(source), "--data-only", "--blobs", f"--encoding={source.encoding}"]
                subprocess.run(rows, stdout=restoring.stdin, check=True)
                send(f"SELECT format('ALTER LARGE OBJECT %s OWNER TO %I', oid, {literal(owner)}) FROM pg_largeobject_metadata \\gexec")
            send(f"{script.after} COMMIT;")
    except (subprocess.CalledProcessError, BrokenPipeError) as error:
        raise failed from error
    if restoring.returncode:
        raise failed
    if settings != move_settings.effective(target):
        # A pooler would keep sessions with the old settings.
        target.run("""SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND usename <> current_user""")


def pins(source: Database) -> str:
    """Replication and restores run with an empty search path, so the functions that they call get the application's meanwhile."""
    functions = source.column(f"""{source.own} SELECT name FROM functions WHERE prokind = 'f' AND concat(proconfig) !~ 'search_path='
        AND prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('c', 'internal'))
        AND oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND classid <> 'pg_trigger'::regclass)""")
    # The last schema marks the setting as the move's.
    path = ", ".join(filter(None, [move_settings.effective(source)["search_path"], "lurus_move"]))
    pinned = "".join(f"ALTER FUNCTION {name} SET search_path FROM CURRENT;" for name in functions)
    return setting({"search_path": path}) + pinned + setting({"search_path": "pg_catalog"})


def unpins(target: Database, *, of_domains: bool) -> str:
    """The way back needs those of domains, because it reads recorded values."""
    return "".join(target.column(f"""SELECT format('ALTER FUNCTION %s RESET search_path;', oid::regprocedure) FROM pg_proc, unnest(proconfig) AS it
        WHERE it ~ '^search_path=.*lurus_move$' AND ({of_domains} OR oid NOT IN (
          SELECT refobjid FROM pg_depend JOIN pg_constraint ON (classid, objid) = (pg_constraint.tableoid, pg_constraint.oid) WHERE contypid <> 0))"""))


def refresh_views(side: Database, like: Database, target: Database) -> None:
    populated = like.relations("relkind = 'm' AND relispopulated")
    settings = {name: value for name, value in move_settings.effective(side).items() if move_settings.is_for_anybody(name)}
    # The restore has created them in the order of their dependencies.
    for name in target.relations("relkind = 'm'"):
        if name in populated:
            side.run(f"{setting(settings)} REFRESH MATERIALIZED VIEW {name}", is_long=True)
