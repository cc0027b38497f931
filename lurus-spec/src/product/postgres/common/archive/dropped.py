"""Brings dropped tables back under their own names, with their partitions and the tables that inherit from them."""

import re
import subprocess
import tempfile

import compare
from server import Database, identifier, refuse_if
from stanza import Refusal
from tables import Table


def check(old: Table) -> None:
    is_hypertable = old.database.run("SELECT to_regclass('_timescaledb_catalog.hypertable')") and old.database.run(
        f"SELECT 1 FROM _timescaledb_catalog.hypertable WHERE to_regclass(format('%I.%I', schema_name, table_name)) = {old.oid}"
    )
    # Its rows are in tables that only TimescaleDB can make.
    if is_hypertable:
        raise Refusal(f"{old.sql} is a hypertable, which comes back only with its database: use --database without --table.")


def pg_dump(past: Database, family: str) -> list[str]:
    """The command for these tables."""
    names = past.rows(f"SELECT nspname, relname FROM pg_class JOIN pg_namespace AS space ON space.oid = relnamespace WHERE pg_class.oid IN ({family})")
    return ["pg_dump", "--encoding=UTF8", *(f"--table={identifier(it['nspname'])}.{identifier(it['relname'])}" for it in names)]


def family_of(olds: list[Table]) -> str:
    return " UNION ".join(f"({old.family})" for old in olds)


def restore(live: Database, olds: list[Table]) -> None:
    past, family = live.past, family_of(olds)
    dump, counts = pg_dump(past, family), [old.count() for old in olds]
    with tempfile.TemporaryDirectory() as folder:
        archive = f"{folder}/schema"
        subprocess.run([*dump, "--schema-only", "--format=custom", f"--file={archive}"], env=past.env, check=True)
        entries = subprocess.check_output(["pg_restore", "--list", archive]).splitlines(keepends=True)

        def statements(chosen: list[bytes], *options: str) -> bytes:
            return subprocess.check_output(["pg_restore", "--use-list=/dev/stdin", "--file=-", *options, archive], input=b"".join(chosen))

        def of_kind(kind: str) -> list[bytes]:
            return [entry for entry in entries if re.match(rb"\d+; \d+ \d+ " + re.escape(kind.encode()) + b" ", entry)]

        keys, indexes = of_kind("FK CONSTRAINT"), of_kind("INDEX ATTACH")
        # A partition joins a live table only when it has everything: it would get a second primary key from that table. Its indexes follow.
        joins = [entry for old in olds for entry in of_kind(f"TABLE ATTACH {old.schema} {old.name}")]
        rest = [entry for entry in entries if entry not in keys + indexes + joins]
        checks = [refuse_if(f"(SELECT count(*) FROM {old.sql}) <> {count}", f"not all rows of {old.sql} came back") for old, count in zip(olds, counts, strict=True)]
        first = b"BEGIN;\n" + statements(rest, "--section=pre-data") + f"{live.call('pin_functions')}\n".encode()
        last = statements(rest, "--section=post-data") + statements(joins) + statements(indexes)
        last += "\n".join([live.call("unpin_functions"), *(f"{it};" for it in checks), "COMMIT;\n"]).encode()
        if not stream(live, first, [*dump, "--section=data"], last):
            raise Refusal("Nothing was changed. If the table needs what is gone too, such as a type, restore its database with --database.")
        for old, count in zip(olds, counts, strict=True):
            print(f"{old.sql} is back with {count} rows.")
        # Rows to which they refer may be gone since. Each foreign key is tried on its own, so that the tables are back without them.
        for key in keys:
            add_key(live, statements([key]))
    others = past.values(f"""SELECT format('ALTER TABLE %s DROP CONSTRAINT IF EXISTS %I, ADD CONSTRAINT %2$I %s;', conrelid::regclass, conname, pg_get_constraintdef(oid))
        FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 AND confrelid IN ({family}) AND conrelid NOT IN ({family})""")
    if others:
        print("\n  ".join(["Other tables referred to it. Add their foreign keys again:", *others]))
    compare.report(compare.tables(live, family))


def stream(live: Database, first: bytes, rows: list[str], last: bytes) -> bool:
    """No file takes the rows: as text, they may need several times the space of their table."""
    psql = ["psql", "-qX", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=terse", "--output=/dev/null"]
    try:
        with subprocess.Popen(psql, env=live.env, stdin=subprocess.PIPE) as loading:
            assert loading.stdin
            loading.stdin.write(first)
            loading.stdin.flush()
            # It warns of keys between the tables, which come later.
            sent = subprocess.run(rows, env=live.past.env, stdout=loading.stdin, stderr=subprocess.PIPE, text=True)
            if sent.returncode:
                print(sent.stderr, end="")
                loading.kill()
                return False
            loading.stdin.write(last)
    except BrokenPipeError:
        return False
    return loading.returncode == 0


def add_key(live: Database, script: bytes) -> None:
    done = subprocess.run(["psql", "-qX", "-v", "ON_ERROR_STOP=1"], env=live.env, input=script, capture_output=True)
    if done.returncode:
        print(re.findall("(?:ERROR|DETAIL|FATAL|error): +(.*)", done.stderr.decode(errors="replace"))[-1])
        statement = re.search("^ALTER TABLE.*?;$", script.decode(), re.M | re.S)
        print(f"So it lacks this foreign key. Fix that, and add it: {' '.join(statement[0].split()) if statement else ''}")
