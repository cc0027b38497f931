"""The past rows of a table beside the live ones, and the swap.

The swap replaces rows, not the table. Views, foreign keys, publications and prepared statements would follow a renamed table.
"""

import itertools
from dataclasses import dataclass

from history import Refusal
from server import Database, identifier, literal, past


@dataclass
class Table:
    database: Database
    schema: str
    name: str
    # With its schema, and quoted where SQL needs that.
    sql: str

    @property
    def oid(self) -> str:
        return f"{literal(self.sql)}::regclass"

    def is_called(self, text: str) -> bool:
        return text in (self.name, f"{self.schema}.{self.name}", self.sql)

    def exists(self) -> bool:
        return bool(self.database.run(f"SELECT to_regclass({literal(self.sql)})"))

    def beside(self, suffix: str) -> "Table":
        # PostgreSQL would cut off the suffix of a long name.
        name = self.name.encode()[: 63 - len(suffix)].decode(errors="ignore") + suffix
        return Table(self.database, self.schema, name, self.database.run(f"SELECT format('%I.%I', {literal(self.schema)}, {literal(name)})"))

    def columns(self, what: str, condition: str = "true") -> list[str]:
        return self.database.values(
            f"SELECT {what} FROM pg_attribute WHERE attrelid = {self.oid} AND attnum > 0 AND NOT attisdropped AND {condition} ORDER BY attnum"
        )

    def definition(self) -> list[str]:
        return self.columns("format('%I %s', attname, format_type(atttypid, atttypmod))")

    def comment(self) -> str:
        return self.database.run(f"SELECT obj_description({self.oid}, 'pg_class')")

    def count(self) -> int:
        return int(self.database.run(f"SELECT count(*) FROM {self.sql}"))


def tables_of(database: Database) -> list[Table]:
    query = """SELECT nspname AS schema, relname AS name, format('%I.%I', nspname, relname) AS sql
    FROM pg_class JOIN pg_namespace AS space ON space.oid = relnamespace
    WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND nspname <> 'information_schema' ORDER BY 3"""
    return [Table(database, **row) for row in database.rows(query)]


def mark(table: Table) -> str:
    return f"Restored rows of {table.sql}:"


def restored(table: Table) -> Table:
    """Where the past rows go. An application's own table of that name is never touched."""
    copy = table.beside("_restored")
    if copy.exists() and not copy.comment().startswith(mark(table)):
        raise Refusal(f"{copy.sql} exists, and no restore of {table.sql} made it: rename it first.")
    return copy


def create(copy: Table, table: Table, columns: list[str]) -> list[str]:
    """Statements for a plain table that only the owner of the live one can read."""
    ask = table.database.run
    owner = ask(f"SELECT relowner::regrole FROM pg_class WHERE oid = {table.oid}")
    # A subscriber stops at the first row of a table that it does not have. Unlogged tables are not published.
    is_published = ask("SELECT EXISTS (SELECT FROM pg_publication WHERE puballtables) OR EXISTS (SELECT FROM pg_publication_namespace)") == "t"
    statements = [f"CREATE {'UNLOGGED' if is_published else ''} TABLE {copy.sql} ({', '.join(columns)})", f"ALTER TABLE {copy.sql} OWNER TO {owner}"]
    # Roles that read the whole database are granted this table too, within a minute.
    if ask(f"SELECT relrowsecurity FROM pg_class WHERE oid = {table.oid}") == "t":
        statements.append(f"ALTER TABLE {copy.sql} ENABLE ROW LEVEL SECURITY")
    return statements


def refuse_if(condition: str, message: str) -> str:
    return "DO " + literal(f"BEGIN IF {condition} THEN RAISE '%', {literal(message)}; END IF; END")


def restore(table: Table, target: str) -> None:
    copy, when = restored(table), target or "the end of the archive"
    with past(table.database.name, target) as database:
        old = Table(database, table.schema, table.name, table.sql)
        if not old.exists():
            raise Refusal(f"{database.name} had no table {table.sql} at {when}. Nothing was changed.")
        count = old.count()
        statements = [
            f"DROP TABLE IF EXISTS {copy.sql}",
            *create(copy, table, old.definition()),
            f"COPY {copy.sql} FROM STDIN (FREEZE)",
            # COPY cannot tell a sender that has died from one that has finished.
            refuse_if(f"(SELECT count(*) FROM {copy.sql}) <> {count}", "Not all rows arrived. Nothing was changed."),
            f"COMMENT ON TABLE {copy.sql} IS {literal(f'{mark(table)} {count} at {when}')}",
            f"ANALYZE {copy.sql}",
        ]
        with database.psql(f"COPY (TABLE {table.sql}) TO STDOUT") as rows:
            table.database.run(*statements, stdin=rows.stdout)
    print(f"{copy.sql} in {table.database.name} has the {count} rows of {when}. The live table has {table.count()}.")


def insert(table: Table, copy: Table) -> str:
    columns = ", ".join(table.columns("quote_ident(attname)", "attgenerated = ''"))
    return f"INSERT INTO {table.sql} ({columns}) OVERRIDING SYSTEM VALUE SELECT {columns} FROM {copy.sql}"


def advise(table: Table) -> None:
    print("With --swap in place of --to, they replace all live rows: no trigger fires, and the replaced rows are kept in another table.")
    print("If you copy single rows back yourself, the table's triggers fire and its sequences do not move: check both first.")
    print(f"With --discard, {restored(table).sql} is dropped.")


def family(table: Table) -> str:
    """A query for the table, its partitions, and the tables of which it is a partition."""
    return f"SELECT {table.oid} UNION SELECT relid FROM pg_partition_tree({table.oid}) UNION SELECT relid FROM pg_partition_ancestors({table.oid})"


def foreign_key_checks(table: Table) -> tuple[list[str], list[str]]:
    """The tables that it refers to, and statements that fail if a key from or to it is violated."""
    keys = table.database.rows(f"""
    SELECT conname, conrelid::regclass AS child, confrelid::regclass AS parent,
      (SELECT CASE relkind WHEN 'p' THEN '' ELSE 'ONLY' END FROM pg_class WHERE oid = conrelid) AS only,
      string_agg(format('child.%I IS NOT NULL', own.attname), ' AND ') AS refers,
      string_agg(format('parent.%I OPERATOR(%s.%s) child.%I', other.attname, oprnamespace::regnamespace, oprname, own.attname), ' AND ') AS matches
    FROM pg_constraint CROSS JOIN unnest(conkey, confkey, conpfeqop) AS pair (own_number, other_number, equals)
      JOIN pg_attribute AS own ON (own.attrelid, own.attnum) = (conrelid, own_number)
      JOIN pg_attribute AS other ON (other.attrelid, other.attnum) = (confrelid, other_number)
      JOIN pg_operator ON pg_operator.oid = equals
    WHERE contype = 'f' AND convalidated AND conparentid = 0 AND (conrelid IN ({family(table)}) OR confrelid IN ({family(table)}))
    GROUP BY conname, conrelid, confrelid ORDER BY 1""")
    checks = [
        refuse_if(
            "EXISTS (SELECT FROM {only} {child} AS child WHERE {refers} AND NOT EXISTS (SELECT FROM {parent} AS parent WHERE {matches}))".format(**key),
            "Rows of {child} would refer to missing rows of {parent} (foreign key {conname}). Nothing was swapped. "
            "Restore the referenced table first, merge the rows in psql, or restore the whole database.".format(**key),
        )
        for key in keys
    ]
    return [key["parent"] for key in keys], checks


def sequence_updates(table: Table) -> list[str]:
    """`TRUNCATE … RESTART IDENTITY` has set sequences back. They only move forward here, so that no number is used twice."""
    owned = table.database.rows(f"""SELECT attname, seqrelid::regclass AS name
    FROM pg_attribute JOIN pg_sequence ON seqrelid = CASE WHEN attrelid = {table.oid} AND attnum > 0 AND NOT attisdropped
      THEN pg_get_serial_sequence({literal(table.sql)}, attname)::regclass END
    WHERE attrelid = {table.oid} AND seqincrement > 0 AND atttypid IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype)""")
    return [
        f"SELECT setval({literal(it['name'])}, top) FROM (SELECT max({identifier(it['attname'])}) AS top FROM {table.sql}) AS it, {it['name']}"
        " WHERE top >= last_value"
        for it in owned
    ]


def check_swappable(table: Table) -> None:
    instead = "Merge the restored rows in psql, or restore the whole database."
    if table.database.values(f"SELECT 1 FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE inhparent = {table.oid} AND NOT relispartition"):
        raise Refusal(f"Other tables inherit from {table.sql}, so it cannot be swapped. {instead}")
    if names := table.database.values(f"SELECT tgname FROM pg_trigger WHERE tgrelid IN ({family(table)}) AND tgenabled IN ('A', 'R')"):
        raise Refusal(f"A swap would fire the trigger {names[0]} for every row of {table.sql}. {instead}")


def check_swap(table: Table) -> Table:
    check_swappable(table)
    copy = restored(table)
    if not copy.exists():
        raise Refusal(f"There is no {copy.sql} to swap in: add --to TIME.")
    if changed := set(table.definition()) ^ set(copy.definition()):
        raise Refusal(
            f"{table.sql} and {copy.sql} differ in these columns: {', '.join(sorted(changed))}. Nothing was swapped. "
            "Make them alike with ALTER TABLE, or restore the whole database."
        )
    # A failover empties an unlogged table.
    if not copy.comment().startswith(f"{mark(table)} 0 ") and not table.database.values(f"SELECT 1 FROM {copy.sql} LIMIT 1"):
        raise Refusal(f"{copy.sql} has lost its rows: restore it again, with --to TIME.")
    return copy


def next_before(table: Table) -> Table:
    names = (table.beside("_before" if number == 1 else f"_before_{number}") for number in itertools.count(1))
    return next(it for it in names if not it.exists())


def swap(table: Table) -> None:
    copy, before = check_swap(table), next_before(table)
    parents, checks = foreign_key_checks(table)
    statements = [
        "SET LOCAL lock_timeout = '10s'",
        # Readers go on, and see the old rows until the commit. Writers wait, also those who add a reference to a row.
        f"LOCK {table.sql}, {copy.sql} IN EXCLUSIVE MODE",
        *(f"LOCK {parent} IN SHARE MODE" for parent in parents),
        # No trigger fires and no delete cascades. That also turns off foreign keys, hence the checks.
        "SET LOCAL session_replication_role = replica",
        *create(before, table, table.definition()),
        f"INSERT INTO {before.sql} TABLE {table.sql}",
        f"DELETE FROM {table.sql}",
        insert(table, copy),
        f"ANALYZE {table.sql}",
        *checks,
        *sequence_updates(table),
        f"DROP TABLE {copy.sql}",
    ]
    try:
        table.database.run(*statements)
    except Refusal as refusal:
        if "lock timeout" in str(refusal) or "deadlock detected" in str(refusal):
            raise Refusal(f"Another transaction holds {table.sql} or a table that it refers to. Nothing was swapped: try --swap again.")
        raise
    print(f"{table.sql} has the restored rows. The {before.count()} that it had are in {before.sql}: drop that when nobody needs them.")


def discard(table: Table) -> None:
    copy = restored(table)
    if not copy.exists():
        raise Refusal(f"There is no {copy.sql}.")
    table.database.run(f"DROP TABLE {copy.sql}")
    print(f"{copy.sql} is dropped.")
