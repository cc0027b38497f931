"""The way back: triggers record the keys of changed rows, and the primary writes those rows to the source.

A subscription on the source would need a superuser before PostgreSQL 16, a route into the cluster, and a slot that survives failovers.
The recorded keys are ordinary rows, and writing a row twice does no harm, so neither a failover nor an interruption loses a change.
"""

from __future__ import annotations

from move_database import Database, Table, identifier, literal

# A row without a key stands for the whole table.
SCHEMA = """
CREATE TABLE lurus_move.changes (relation regclass NOT NULL, key jsonb, at timestamptz NOT NULL DEFAULT clock_timestamp());
CREATE FUNCTION lurus_move.record_table() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
  AS 'BEGIN INSERT INTO lurus_move.changes VALUES (TG_RELID); RETURN NULL; END';
"""


def record(target: Database, *, has_writes: bool) -> None:
    """Adds the triggers to the tables that lack them. They do not fire for the rows of the subscription."""
    missing = set(target.relations("oid NOT IN (SELECT tgrelid FROM pg_trigger WHERE tgname = 'lurus_move_rows')"))
    for table in target.tables():
        if table.name not in missing:
            continue
        function, sql = "lurus_move.record_table()", ""
        if table.key:
            function = f"lurus_move.record_{target.value(f'SELECT {literal(table.name)}::regclass::oid')}()"
            old, new = (", ".join(f"{literal(name)}, {row}.{identifier(name)}" for name in table.key) for row in ("OLD", "NEW"))
            body = f"""BEGIN
                INSERT INTO lurus_move.changes SELECT TG_RELID, jsonb_build_object({old}) WHERE TG_OP <> 'INSERT'
                  UNION SELECT TG_RELID, jsonb_build_object({new}) WHERE TG_OP <> 'DELETE';
                RETURN NULL;
            END"""
            sql = f"""CREATE OR REPLACE FUNCTION {function} RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
                SET search_path = pg_catalog, pg_temp AS {literal(body)};"""
        target.run(f"""{sql}
            CREATE TRIGGER lurus_move_rows AFTER INSERT OR UPDATE OR DELETE ON {table.name} FOR EACH ROW EXECUTE FUNCTION {function};
            CREATE TRIGGER lurus_move_truncate AFTER TRUNCATE ON {table.name} EXECUTE FUNCTION lurus_move.record_table();
            INSERT INTO lurus_move.changes SELECT {literal(table.name)} WHERE {has_writes}""")


def write_back(target: Database, source: Database) -> None:
    """Brings the source to one snapshot of the target, in one transaction."""
    with target.session() as reader, source.session() as writer:
        # The next primary waits here for a transaction of the previous one.
        writer.run("BEGIN; SET LOCAL session_replication_role = replica; LOCK lurus_move.marker")
        reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ")
        changed = dict(reader.run("SELECT relation::text, bool_or(key IS NULL) FROM lurus_move.changes GROUP BY relation"))
        for table in reader.tables():
            if table.name in changed:
                replace_rows(reader, writer, table, None if changed[table.name] else table.key)
        reader.copy_sequences(writer)
        writer.run("COMMIT")
        reader.run("DELETE FROM lurus_move.changes; COMMIT")


def replace_rows(reader: Database, writer: Database, table: Table, key: dict[str, str] | None) -> None:
    columns = ", ".join(table.columns)
    rows = f"SELECT {columns} FROM ONLY {table.name}"
    if key:
        names = ", ".join(map(identifier, key))
        typed = ", ".join(f"{identifier(name)} {kind}" for name, kind in key.items())
        keys = f"""SELECT it.* FROM lurus_move.changes, jsonb_to_record(changes.key) AS it ({typed})
            WHERE changes.relation = {literal(table.name)}::regclass"""
        writer.run(f"CREATE TEMPORARY TABLE changed ({typed})")
        reader.copy(keys, writer, "changed")
        writer.run(f"ANALYZE changed; DELETE FROM ONLY {table.name} WHERE ({names}) IN (TABLE changed); DROP TABLE changed")
        rows += f" WHERE ({names}) IN ({keys})"
    else:
        writer.run(f"DELETE FROM ONLY {table.name}")
    reader.copy(rows, writer, f"{table.name} ({columns})")
