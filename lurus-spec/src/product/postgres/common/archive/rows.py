"""Puts restored rows into live tables, in one transaction. A swap replaces all rows; merge.py adds the missing ones.

A swap replaces rows, not the table. Views, foreign keys, publications and prepared statements would follow a renamed table.
"""

import itertools
import subprocess
import time
from typing import Any

from server import Database, identifier, literal, refuse_if
from stanza import Refusal
from tables import Table, create, mark, restored

LOCK_TRIES = 6


def relatives(table: Table) -> str:
    """A query for the table, its partitions, and the tables of which it is a partition."""
    return f"SELECT {table.oid} UNION SELECT relid FROM pg_partition_tree({table.oid}) UNION SELECT relid FROM pg_partition_ancestors({table.oid})"


def foreign_keys(database: Database, tables: list[Table] | None = None) -> list[dict[str, Any]]:
    """Those from and to these tables, or all."""
    involved = " UNION ".join(map(relatives, tables)) if tables else "SELECT oid FROM pg_class"
    return database.rows(f"""
    SELECT conname, conrelid::regclass AS child, confrelid::regclass AS parent, convalidated,
      (SELECT CASE relkind WHEN 'p' THEN '' ELSE 'ONLY' END FROM pg_class WHERE oid = conrelid) AS only,
      coalesce(pg_get_partition_constraintdef(conrelid), 'true') AS bounds,
      string_agg(quote_ident(own.attname), ', ' ORDER BY own_number) AS child_columns,
      string_agg(quote_ident(other.attname), ', ' ORDER BY own_number) AS parent_columns,
      string_agg(format('child.%I', own.attname), ', ') AS key,
      string_agg(format('child.%I IS NOT NULL', own.attname), ' AND ') AS refers,
      string_agg(format('parent.%I OPERATOR(%s.%s) child.%I', other.attname, oprnamespace::regnamespace, oprname, own.attname), ' AND ') AS matches
    FROM pg_constraint CROSS JOIN unnest(conkey, confkey, conpfeqop) AS pair (own_number, other_number, equals)
      JOIN pg_attribute AS own ON (own.attrelid, own.attnum) = (conrelid, own_number)
      JOIN pg_attribute AS other ON (other.attrelid, other.attnum) = (confrelid, other_number)
      JOIN pg_operator ON pg_operator.oid = equals
    WHERE contype = 'f' AND conparentid = 0 AND (conrelid IN ({involved}) OR confrelid IN ({involved}))
    GROUP BY conname, conrelid, confrelid, convalidated ORDER BY 1""")


ORPHANS = "SELECT ROW({key})::text FROM {only} {child} AS child WHERE {refers} AND NOT EXISTS (SELECT FROM {parent} AS parent WHERE {matches})"


def violation(key: dict[str, Any], nothing_done: str) -> str:
    why = "Rows of {child} would refer to missing rows of {parent} (foreign key {conname}).".format(**key)
    return f"{why} {nothing_done} Restore both tables together, or the whole database."


class ForeignKeys:
    """Those from and to some tables. They are checked by queries, because their triggers are off with all others."""

    def __init__(self, tables: list[Table], nothing_done: str) -> None:
        keys = foreign_keys(tables[0].database, tables)
        self.parents = sorted({key["parent"] for key in keys})
        self.before: list[str] = []
        self.after: list[str] = []
        for number, key in enumerate(keys):
            orphans = ORPHANS.format(**key)
            # A key that is NOT VALID tolerates the violations that are there, and no new one.
            if not key["convalidated"]:
                self.before.append(f"CREATE TEMPORARY TABLE orphans_{number} AS {orphans}")
                orphans += f" EXCEPT ALL TABLE pg_temp.orphans_{number}"
            self.after.append(refuse_if(f"EXISTS ({orphans})", violation(key, nothing_done)))


def sequence_updates(table: Table) -> list[str]:
    """`TRUNCATE … RESTART IDENTITY` has set sequences back. They only move forward here, so that no number is used twice."""
    used = table.database.rows(f"""SELECT attname, seqrelid::regclass AS name
    FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
      JOIN pg_sequence ON CASE WHEN attrelid = {table.oid} AND attnum > 0 AND NOT attisdropped THEN
        seqrelid = pg_get_serial_sequence({literal(table.sql)}, attname)::regclass
        OR pg_get_expr(adbin, adrelid) = format('nextval(%L::regclass)', seqrelid::regclass) END
    WHERE attrelid = {table.oid} AND seqincrement > 0 AND atttypid IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype)""")
    return [
        f"SELECT setval({literal(it['name'])}, top) FROM (SELECT max({identifier(it['attname'])}) AS top FROM {table.sql}) AS it, {it['name']}"
        " WHERE top >= last_value"
        for it in used
    ]


def check_writable(table: Table) -> None:
    instead = "Copy the restored rows in psql, or restore the whole database."
    if table.database.values(f"SELECT 1 FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE inhparent = {table.oid} AND NOT relispartition"):
        raise Refusal(f"Other tables inherit from {table.sql}, so it can be neither swapped nor merged. {instead}")
    if names := table.database.values(f"SELECT tgname FROM pg_trigger WHERE tgrelid IN ({relatives(table)}) AND tgenabled IN ('A', 'R')"):
        raise Refusal(f"The trigger {names[0]} would fire for every restored row of {table.sql}. {instead}")


def check_restored(table: Table) -> Table:
    check_writable(table)
    copy = restored(table)
    if not copy.exists():
        raise Refusal(f"There is no {copy.sql} to take rows from: add --to TIME. The time of the recovered server, if one runs, costs no second recovery.")
    if changed := set(table.definition()) ^ set(copy.definition()):
        raise Refusal(
            f"{table.sql} and {copy.sql} differ in these columns: {', '.join(sorted(changed))}. The live table is unchanged. "
            "Make them alike with ALTER TABLE, or restore the whole database."
        )
    # A failover empties an unlogged table.
    if not copy.comment().startswith(f"{mark(table)} 0 ") and not table.database.values(f"SELECT 1 FROM {copy.sql} LIMIT 1"):
        raise Refusal(f"{copy.sql} has lost its rows: restore it again, with --to TIME.")
    return copy


def check_swap(tables: list[Table]) -> None:
    """Refuses what the swap would refuse, while the services still run."""
    database = tables[0].database
    copies = {database.run(f"SELECT {table.oid}"): check_restored(table).sql for table in tables}
    # A copy has no partitions, so only the swap itself can judge the keys of other members of a family.
    others = {it for table in tables for it in database.values(relatives(table))} - copies.keys()
    for key in foreign_keys(database, tables):
        if key["convalidated"] and not others & {key["child"], key["parent"]}:
            after = key | {end: copies.get(key[end], key[end]) for end in ("child", "parent")}
            if database.values(f"{ORPHANS.format(**after)} LIMIT 1"):
                raise Refusal(violation(key, "Nothing was swapped."))


def stored_columns(table: Table) -> list[str]:
    return table.columns("quote_ident(attname)", "attgenerated = ''")


def digest(columns: list[str], alias: str = "it") -> str:
    """Rows are compared as text, because not every type has an operator for that."""
    return f"md5(ROW({', '.join(f'{alias}.{name}' for name in columns)})::text)::uuid"


def insert(table: Table, copy: Table) -> str:
    columns = ", ".join(stored_columns(table))
    return f"INSERT INTO {table.sql} ({columns}) OVERRIDING SYSTEM VALUE SELECT {columns} FROM {copy.sql} AS past"


def as_application(database: Database, *statements: str) -> list[str]:
    """The functions of generated columns, checks and indexes may rely on its search path."""
    return [f"SET LOCAL search_path = {database.call('application_path')}", *statements, "SET LOCAL search_path = ''"]


def transaction(tables: list[Table], changes: list[str], last: list[str], nothing_done: str) -> str:
    """Returns what the statements have printed."""
    keys = ForeignKeys(tables, nothing_done)
    statements = [
        "SET LOCAL lock_timeout = '3s'",
        # Readers go on, and see the old rows until the commit. Writers wait, also those who add a reference to a row.
        f"LOCK {', '.join(it.sql for table in tables for it in (table, restored(table)))} IN EXCLUSIVE MODE",
        *(f"LOCK {parent} IN SHARE MODE" for parent in keys.parents),
        # No trigger fires and no delete cascades.
        "SET LOCAL session_replication_role = replica",
        *keys.before,
        *changes,
        *as_application(tables[0].database, *(f"ANALYZE {table.sql}" for table in tables)),
        *keys.after,
        *(update for table in tables for update in sequence_updates(table)),
        *last,
    ]
    for _ in range(LOCK_TRIES):
        try:
            return tables[0].database.run(*statements)
        except Refusal as refusal:
            if "lock timeout" not in str(refusal) and "deadlock detected" not in str(refusal):
                raise
            # Those who have queued behind the lock get their turn.
            time.sleep(1)
    raise Refusal(f"Another transaction holds {tables[0].sql} or a table that goes with it. {nothing_done} `cargo xtask queries` shows which.")


def next_before(table: Table) -> Table:
    names = (table.beside("_before" if number == 1 else f"_before_{number}") for number in itertools.count(1))
    return next(it for it in names if not it.exists())


def drop_corrupt_pages(tables: list[Table]) -> None:
    for table in tables:
        try:
            table.database.run(f"SELECT max(octet_length(it::text)) FROM {table.sql} AS it")
        except Refusal as refusal:
            print(f"warning: {table.sql} is rewritten without its corrupt pages, whose rows are lost: {refusal}", flush=True)
            statements = ["SET zero_damaged_pages = on", f"VACUUM FULL {table.sql}"]
            subprocess.run(["psql", "-qX", "-v", "ON_ERROR_STOP=1", *(f"--command={it}" for it in statements)], env=table.database.env, check=True)


def swap(tables: list[Table]) -> None:
    copies, befores = [check_restored(table) for table in tables], [next_before(table) for table in tables]
    changes = []
    for table, copy, before in zip(tables, copies, befores, strict=True):
        changes += [
            *create(before, table, table.definition()),
            # copy.sh knows this text.
            f"COMMENT ON TABLE {before.sql} IS {literal(f'Replaced rows of {table.sql}')}",
            f"INSERT INTO {before.sql} TABLE {table.sql}",
            f"DELETE FROM {table.sql}",
            *as_application(table.database, insert(table, copy)),
        ]
    drops = [f"DROP TABLE {copy.sql}" for copy in copies]
    try:
        transaction(tables, changes, drops, "Nothing was swapped.")
    except Refusal as refusal:
        if "invalid page" not in str(refusal):
            raise
        drop_corrupt_pages(tables)
        transaction(tables, changes, drops, "Nothing was swapped.")
    for table, before in zip(tables, befores, strict=True):
        print(f"{table.sql} has the restored rows. The {before.count()} that it had are in {before.sql}: drop that when nobody needs them.")
