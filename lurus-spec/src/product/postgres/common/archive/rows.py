"""Puts restored rows into live tables, in one transaction: in place of all rows, or only those that are missing.

A swap replaces rows, not the table. Views, foreign keys, publications and prepared statements would follow a renamed table.
"""

import itertools
import json
import subprocess
import time
from typing import Any

from server import Database, identifier, literal, refuse_if
from stanza import Refusal
from tables import Table, create, mark, restored, tables_of

LOCK_TRIES = 6


def relatives(table: Table) -> str:
    """A query for the table, its partitions, and the tables of which it is a partition."""
    return f"SELECT {table.oid} UNION SELECT relid FROM pg_partition_tree({table.oid}) UNION SELECT relid FROM pg_partition_ancestors({table.oid})"


def foreign_keys(tables: list[Table]) -> list[dict[str, Any]]:
    involved = " UNION ".join(map(relatives, tables))
    return tables[0].database.rows(f"""
    SELECT conname, conrelid::regclass AS child, confrelid::regclass AS parent, convalidated,
      (SELECT CASE relkind WHEN 'p' THEN '' ELSE 'ONLY' END FROM pg_class WHERE oid = conrelid) AS only,
      string_agg(format('child.%I', own.attname), ', ') AS key,
      string_agg(format('child.%I IS NOT NULL', own.attname), ' AND ') AS refers,
      string_agg(format('parent.%I OPERATOR(%s.%s) child.%I', other.attname, oprnamespace::regnamespace, oprname, own.attname), ' AND ') AS matches
    FROM pg_constraint CROSS JOIN unnest(conkey, confkey, conpfeqop) AS pair (own_number, other_number, equals)
      JOIN pg_attribute AS own ON (own.attrelid, own.attnum) = (conrelid, own_number)
      JOIN pg_attribute AS other ON (other.attrelid, other.attnum) = (confrelid, other_number)
      JOIN pg_operator ON pg_operator.oid = equals
    WHERE contype = 'f' AND conparentid = 0 AND (conrelid IN ({involved}) OR confrelid IN ({involved}))
    GROUP BY conname, conrelid, confrelid, convalidated ORDER BY 1""")


class ForeignKeys:
    """Those from and to some tables. They are checked by queries, because their triggers are off with all others."""

    def __init__(self, tables: list[Table], nothing_done: str) -> None:
        keys = foreign_keys(tables)
        self.parents = sorted({key["parent"] for key in keys})
        self.before: list[str] = []
        self.after: list[str] = []
        for number, key in enumerate(keys):
            orphans = "SELECT ROW({key})::text FROM {only} {child} AS child WHERE {refers} AND NOT EXISTS (SELECT FROM {parent} AS parent WHERE {matches})"
            orphans = orphans.format(**key)
            # A key that is NOT VALID tolerates the violations that are there, and no new one.
            if not key["convalidated"]:
                self.before.append(f"CREATE TEMPORARY TABLE orphans_{number} AS {orphans}")
                orphans += f" EXCEPT ALL TABLE pg_temp.orphans_{number}"
            why = "Rows of {child} would refer to missing rows of {parent} (foreign key {conname}).".format(**key)
            self.after.append(refuse_if(f"EXISTS ({orphans})", f"{why} {nothing_done} Restore both tables together, or the whole database."))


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


def stored_columns(table: Table) -> list[str]:
    return table.columns("quote_ident(attname)", "attgenerated = ''")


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


def skip_conflicts(table: Table) -> tuple[str, str]:
    """A condition for the restored rows, and the end of their INSERT."""
    constraints = table.database.rows(f"""SELECT conname, contype, condeferrable,
      (SELECT string_agg(format('live.%I = past.%1$I', attname), ' AND ') FROM pg_attribute WHERE attrelid = conrelid AND attnum = ANY (conkey)) AS same
    FROM pg_constraint WHERE conrelid IN ({table.family}) AND contype IN ('p', 'u', 'x') AND conparentid = 0""")
    if not any(it["condeferrable"] for it in constraints):
        return "true", "ON CONFLICT DO NOTHING"
    # ON CONFLICT refuses a table with a deferrable constraint, and only a trigger would check that one.
    if names := [it["conname"] for it in constraints if it["condeferrable"] and it["contype"] == "x"]:
        raise Refusal(f"The constraint {names[0]} of {table.sql} cannot be checked without triggers. Use --swap, or copy the rows in psql.")
    return " AND ".join(f"NOT EXISTS (SELECT FROM {table.sql} AS live WHERE {it['same']})" for it in constraints if it["contype"] != "x"), ""


def names_of_relatives(table: Table) -> list[str]:
    return table.database.values(f"SELECT id::regclass FROM ({relatives(table)}) AS it (id)")


def with_restored_rows(database: Database) -> list[Table]:
    comments = database.values("SELECT description FROM pg_description WHERE classoid = 'pg_class'::regclass AND objsubid = 0")
    marked = (table for table in tables_of(database) if any(comment.startswith(mark(table)) for comment in comments))
    return [table for table in marked if table.beside("_restored").exists()]


def warn_of_unrestored_parents(tables: list[Table]) -> None:
    children = {name for table in tables for name in names_of_relatives(table)}
    compared = children | {name for table in with_restored_rows(tables[0].database) for name in names_of_relatives(table)}
    for parent in sorted({key["parent"] for key in foreign_keys(tables) if key["child"] in children} - compared):
        print(f"warning: the rows refer to {parent}, which is not restored. If its keys were used again, they get other owners: restore it too.")


def find_held_back(tables: list[Table]) -> str:
    """A statement that fills `held_back` with the restored rows that may get another owner, each with the table that causes it.

    Their parent, or a parent of that, has other values than it had. Nothing tells an update from a key that was used again.
    The parents may be of an earlier command, which has left their restored rows.
    """
    candidates = [(table, names_of_relatives(table)) for table in with_restored_rows(tables[0].database)]
    involved, changed, links = list(tables), [], []
    # The list grows by their ancestors.
    for number, child in enumerate(involved):
        own_names = names_of_relatives(child)
        for key, (parent, names) in itertools.product(foreign_keys([child]), candidates):
            if key["child"] not in own_names or key["parent"] not in names:
                continue
            if parent not in involved:
                involved.append(parent)
            child_copy, parent_copy = restored(child), restored(parent)
            past, live = (f"FROM {child_copy.sql} AS child JOIN {it.sql} AS parent ON {key['matches']}" for it in (parent_copy, parent))
            columns = sorted(set(stored_columns(parent)) & set(stored_columns(parent_copy)))
            parents = f"SELECT child.ctid AS place, md5(ROW({', '.join(f'parent.{name}' for name in columns)})::text) AS digest"
            changed.append(f"""SELECT {number}, place, {literal(parent.sql)}::text
            FROM ({parents} {past}) AS past JOIN ({parents} {live}) AS live USING (place) WHERE past.digest <> live.digest""")
            links.append(f"SELECT {involved.index(parent)}, parent.ctid, {number}, child.ctid {past}")
    if not links:
        return "CREATE TEMPORARY TABLE held_back (number int, place tid, cause text)"
    return f"""CREATE TEMPORARY TABLE held_back AS
    WITH RECURSIVE link (number, place, child_number, child_place) AS MATERIALIZED ({" UNION ALL ".join(links)}),
      held (number, place, cause) AS (({" UNION ALL ".join(changed)}) UNION SELECT child_number, child_place, cause FROM held JOIN link USING (number, place))
    TABLE held"""


def report_merge(table: Table, copy: Table, counts: dict[str, Any]) -> None:
    conflicting = counts["missing"] - counts["added"] - counts["held"]
    held = f", {counts['held']} held back" if counts["held"] else ""
    print(f"{table.sql}: {counts['added']} rows added, {counts['past'] - counts['missing']} identical, {conflicting} conflicting{held}.")
    if conflicting:
        print("  Live rows have the keys of the conflicting ones and other values, and stay.")
    if held:
        print(f"  Those held back belong to rows of {counts['causes']} that have other values now, and may be somebody else's.")
        print("  Where such a parent was only updated, delete it from its `_restored` table, or --discard that table; then merge this one again.")
    if conflicting or counts["causes"]:
        print(f"  The past rows are in {copy.sql} until you --discard it.")
    else:
        table.database.run(f"DROP TABLE {copy.sql}")


def merge(tables: list[Table]) -> None:
    copies = [check_restored(table) for table in tables]
    changes = [find_held_back(tables), "CREATE TEMPORARY TABLE counts (number int, past int8, missing int8, added int8, held int8, causes text)"]
    for number, (table, copy) in enumerate(zip(tables, copies, strict=True)):
        # As text, because not every type can be compared. Without a key, equal rows are told apart by their count.
        digest = f"md5(ROW({', '.join(f'it.{name}' for name in stored_columns(table))})::text)::uuid"
        condition, ending = skip_conflicts(table)
        missing, held = f"TABLE pg_temp.missing_{number}", f"SELECT place FROM pg_temp.held_back WHERE number = {number}"
        changes += [
            f"""CREATE TEMPORARY TABLE missing_{number} AS SELECT place
            FROM (SELECT it.ctid AS place, {digest} AS digest, row_number() OVER (PARTITION BY {digest}) AS turn FROM {copy.sql} AS it) AS past
              LEFT JOIN (SELECT {digest} AS digest, count(*) FROM {table.sql} AS it GROUP BY 1) AS live USING (digest)
            WHERE turn > coalesce(count, 0)""",
            *as_application(
                table.database,
                f"""WITH added AS ({insert(table, copy)} WHERE past.ctid IN ({missing} EXCEPT {held}) AND {condition} {ending} RETURNING 1)
                INSERT INTO pg_temp.counts
                SELECT {number}, (SELECT count(*) FROM {copy.sql}), (SELECT count(*) FROM pg_temp.missing_{number}), count(*),
                  (SELECT count(*) FROM ({missing} INTERSECT {held}) AS it),
                  (SELECT string_agg(DISTINCT cause, ', ') FROM pg_temp.held_back WHERE number = {number})
                FROM added""",
            ),
        ]
    said = transaction(tables, changes, ["SELECT jsonb_agg(counts ORDER BY number) FROM pg_temp.counts"], "Nothing was merged.")
    for table, copy, counts in zip(tables, copies, json.loads(said.splitlines()[-1]), strict=True):
        report_merge(table, copy, counts)
