"""The way back: triggers record which rows change, and the primary writes those rows to the source, in rounds.

A subscription on the source would need a superuser before PostgreSQL 16, a route into the cluster, and a slot that survives failovers.

A round takes a snapshot, commits a random name for it in the cluster, and then commits the rows with that name on the source. So the source
says which round it has got, and a cluster that does not know this name has lost rows that the source has.
"""

from __future__ import annotations

import hashlib
import secrets

import move_fence
import move_settings
from move_database import PRINTING, Database, Table, identifier, literal, setting, state_statement
from move_findings import Finding, Problem, refuse

ROUND_LOCK = int.from_bytes(b"lurus_wb", "big")
# All tables share it, so that a round takes the same few round trips for any number of them. `copies` is negative for what is to be deleted.
STAGE = "CREATE TEMPORARY TABLE lurus_move_stage (number int, copies bigint, fields text[]); CREATE INDEX ON lurus_move_stage (number);"
OVERWRITE = "To overwrite a table on the source, run `INSERT INTO lurus_move.changes VALUES ('SCHEMA.TABLE')` in the cluster."


def schema(owner: str) -> str:
    """In `log`, `key` has the text of each key column; or of the whole row, with 1 or -1 `copies`; or NULL, for the whole table.

    In `changes`, operators ask for a whole table.
    """
    return f"""
        CREATE TABLE IF NOT EXISTS lurus_move.changes (relation regclass NOT NULL, key jsonb, at timestamptz NOT NULL DEFAULT clock_timestamp());
        CREATE TABLE IF NOT EXISTS lurus_move.log (
          relation regclass NOT NULL, key text[], copies int, at timestamptz NOT NULL DEFAULT clock_timestamp(), writer bigint DEFAULT txid_current());
        CREATE INDEX IF NOT EXISTS log_relation ON lurus_move.log (relation);
        CREATE TABLE IF NOT EXISTS lurus_move.rounds AS SELECT '' AS name, NULL::txid_snapshot AS snapshot;
        GRANT SELECT ON ALL TABLES IN SCHEMA lurus_move TO {identifier(owner)};
        {recorder("lurus_move.log_table", "VALUES (TG_RELID, NULL, NULL)")}"""


def recorder(name: str, rows: str) -> str:
    # While the gate is closed, rows come from the source.
    body = f"BEGIN IF {move_fence.IS_OPEN} THEN INSERT INTO lurus_move.log (relation, key, copies) {rows}; END IF; RETURN NULL; END"
    formats = " ".join(f"SET {name} = {value if name == 'search_path' else literal(value)}" for name, value in PRINTING.items())
    return f"""CREATE OR REPLACE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER {formats} AS {literal(body)};
        REVOKE ALL ON FUNCTION {name}() FROM PUBLIC;"""


def printed(row: str, columns: dict[str, str]) -> str:
    """Unlike a cast, `format` prints every type as COPY does."""
    fields = (f"CASE num_nulls({row}.{name}) WHEN 0 THEN format('%s', {row}.{name}) COLLATE \"C\" END" for name in columns)
    return f"ARRAY[{', '.join(fields)}]::text[]"


def parsed(fields: str, table: Table, columns: dict[str, str]) -> dict[str, str]:
    return {name: f"{fields}[{number}]::{table.columns[name]}" for number, name in enumerate(columns, 1)}


def has_key(table: Table, fields: str) -> str:
    return " AND ".join(f"it.{name} {table.key[name]} {value}" for name, value in parsed(fields, table, table.key).items())


def recorder_name(table: Table) -> str:
    """It changes whenever recorded rows can no longer be read."""
    shape = bool(table.key), [(name, table.columns[name]) for name in table.key or table.columns]
    return "lurus_move.log_" + hashlib.sha256(ascii(shape).encode()).hexdigest()[:16]


def triggers(table: Table) -> str:
    old, new = (printed(row, table.key) if table.key else f"ARRAY[format('%s', {row})]" for row in ("OLD", "NEW"))
    step, name = 0 if table.key else 1, table.name
    rows = f"SELECT TG_RELID, {old}, {-step} WHERE TG_OP <> 'INSERT' UNION SELECT TG_RELID, {new}, {step} WHERE TG_OP <> 'DELETE'"
    return f"""{recorder(recorder_name(table), rows)}
        CREATE OR REPLACE TRIGGER lurus_move_rows AFTER INSERT OR UPDATE OR DELETE ON {name} FOR EACH ROW EXECUTE FUNCTION {recorder_name(table)}();
        CREATE OR REPLACE TRIGGER lurus_move_truncate AFTER TRUNCATE ON {name} EXECUTE FUNCTION lurus_move.log_table();
        ALTER TABLE ONLY {name} ENABLE ALWAYS TRIGGER lurus_move_rows, ENABLE ALWAYS TRIGGER lurus_move_truncate;"""


def unrecorded(target: Database) -> list[Table]:
    recorders = dict(target.run("SELECT tgrelid::regclass::text, tgfoid::regproc::text FROM pg_trigger WHERE tgname = 'lurus_move_rows' AND tgenabled = 'A'"))
    return [table for table in target.tables() if recorders.get(table.name) != recorder_name(table)]


def record(target: Database) -> None:
    for table in unrecorded(target):
        target.alter(table.name, triggers(table))


def record_late(target: Database, source: Database) -> None:
    """Has tables copied whole that were created, altered or replaced after the switch. Only an operator lets that overwrite rows."""
    asked, findings = target.column("SELECT relation::text FROM lurus_move.changes"), []
    for table in unrecorded(target):
        if table.name in asked or not source.value(f"SELECT EXISTS (SELECT FROM ONLY {table.name})"):
            target.alter(table.name, f"{triggers(table)} INSERT INTO lurus_move.log VALUES ({literal(table.name)})")
        else:
            findings.append(Finding("changes of these tables were not recorded, because they were restored or altered", table.name))
    refuse(findings, OVERWRITE)
    if asked:
        target.run("WITH asked AS (DELETE FROM lurus_move.changes RETURNING relation) INSERT INTO lurus_move.log SELECT DISTINCT * FROM asked")


def outgoing(number: int, table: Table, *, is_whole: bool) -> str:
    """The query for what the stage gets of a table."""
    log = f"lurus_move.log WHERE log.relation = {literal(table.name)}::regclass"
    rows = f"SELECT {number}, 1, {printed('it', table.columns)} FROM ONLY {table.name} AS it"
    if is_whole:
        return rows
    if table.key:
        keys = f'SELECT DISTINCT key COLLATE "C" AS key FROM {log}'
        return f"""WITH keys AS MATERIALIZED ({keys}) SELECT {number}, -1, key FROM keys
            UNION ALL {rows} WHERE EXISTS (SELECT FROM keys WHERE {has_key(table, "keys.key")})"""
    return f"""WITH net AS MATERIALIZED (SELECT key[1]::{table.name} AS whole, sum(copies) AS copies FROM {log} GROUP BY key)
        SELECT {number}, sum(copies), {printed("(whole)", table.columns)} FROM net GROUP BY 3 HAVING sum(copies) <> 0"""


class WayBack:
    """Writes the stage into the source's tables."""

    def __init__(self, source: Database) -> None:
        self.source, self.settings = source, move_settings.effective(source)
        self.indexed = set(source.run("""SELECT indrelid::regclass::text, quote_ident(attname)
            FROM pg_index JOIN pg_attribute ON (attrelid, attnum) = (indrelid, indkey[0])
            WHERE atttypid = ANY ('{int2,int4,int8,numeric,text,varchar,uuid,date,timestamp,timestamptz}'::regtype[])"""))

    def deletion(self, number: int, table: Table, *, is_whole: bool) -> str:
        delete = f"DELETE FROM ONLY {table.name} AS it"
        if is_whole:
            return f"{delete};"
        gone = f"WITH gone AS MATERIALIZED (SELECT * FROM pg_temp.lurus_move_stage WHERE number = {number} AND copies < 0)"
        if table.key:
            return f"{gone} {delete} USING gone WHERE {has_key(table, 'gone.fields')};"
        values = parsed("gone.fields", table, table.columns)
        # These let an index find the rows, and spare a table that was only appended to.
        narrowed = ["EXISTS (TABLE gone)"] + [
            f"(it.{name} = ANY (ARRAY(SELECT DISTINCT {value} FROM gone)) OR it.{name} IS NULL)"
            for name, value in values.items()
            if (table.name, name) in self.indexed
        ]
        return f"""{gone} {delete} WHERE ctid = ANY (ARRAY(SELECT place FROM (
              SELECT it.ctid AS place, gone.copies + row_number() OVER (PARTITION BY gone.fields) AS surplus FROM ONLY {table.name} AS it
              JOIN gone ON ROW({", ".join(f"it.{name}" for name in values)})::text COLLATE "C" = ROW({", ".join(values.values())})::text
              WHERE {" AND ".join(narrowed)}
            ) AS found WHERE surplus <= 0));"""

    def statements(self, tables: list[tuple[Table, bool]]) -> str:
        """Takes each table with whether it is replaced whole. Its position is its number in the stage."""
        sql = "ANALYZE pg_temp.lurus_move_stage (number, copies);" + setting({"search_path": self.settings["search_path"]})
        sql += "".join(self.deletion(number, table, is_whole=is_whole) for number, (table, is_whole) in enumerate(tables))
        sql += move_settings.computing(self.settings)
        for number, (table, _) in enumerate(tables):
            sql += f"""INSERT INTO {table.with_columns} OVERRIDING SYSTEM VALUE SELECT {", ".join(parsed("fields", table, table.columns).values())}
                FROM pg_temp.lurus_move_stage, pg_catalog.generate_series(1, copies) WHERE number = {number} AND copies > 0;"""
        return sql + setting(PRINTING)

    def write(self, target: Database) -> None:
        """One round: brings the source to one snapshot of the target, in one transaction."""
        source = self.source
        try:
            # The next primary waits here for a transaction of the previous one.
            source.run(f"BEGIN; {move_fence.AS_WRITER} SELECT pg_advisory_xact_lock({ROUND_LOCK})")
            state = source.state()
            name = state.get("round", "")
            check_round(target, name)
            forget(target, name)
            with target.session() as reader:
                # With outdated statistics of the log, a few keys could be looked up by reading a whole table.
                reader.run("ANALYZE (SKIP_LOCKED) lurus_move.log (relation)")
                snapshot = reader.value("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT txid_current_snapshot()")
                changed = dict(reader.run("SELECT relation::text, bool_or(key IS NULL) FROM lurus_move.log GROUP BY relation", is_long=True))
                sql = ""
                if changed:
                    name = secrets.token_hex(8)
                    target.run(f"INSERT INTO lurus_move.rounds VALUES ('{name}', '{snapshot}')")
                    tables = [(table, changed[table.name]) for table in reader.tables() if table.name in changed]
                    source.run(STAGE)
                    queries = [outgoing(number, table, is_whole=is_whole) for number, (table, is_whole) in enumerate(tables)]
                    # A client that truncates tables must neither deadlock with this, nor hold up a pause in which it waits itself.
                    reader.run("SET LOCAL lock_timeout = '5s'; SAVEPOINT unlocked")
                    reader.copy(queries, source, "pg_temp.lurus_move_stage", after_each="ROLLBACK TO unlocked")
                    sql = f"{self.statements(tables)} DROP TABLE pg_temp.lurus_move_stage; {state_statement(state | {'round': name})}"
                source.run(f"{sql} {reader.sequences()} COMMIT", is_long=bool(changed))
        finally:
            source.roll_back()
        forget(target, name)


def check_round(target: Database, name: str) -> None:
    if not target.value(f"SELECT true FROM lurus_move.rounds WHERE name = {literal(name)}"):
        raise Problem(
            "one side has gone back in time, by a restore or a failover. The source may have rows that the cluster has lost, so nothing is "
            "written to it. Restore the cluster to a later time; or copy what is missing from the source, and run `finish`"
        )


def forget(target: Database, name: str) -> None:
    """Deletes what the source has got with this round, and all other rounds."""
    target.run(
        f"""DELETE FROM lurus_move.rounds WHERE name <> {literal(name)};
        DELETE FROM lurus_move.log USING lurus_move.rounds WHERE snapshot IS NOT NULL AND txid_visible_in_snapshot(writer, snapshot);
        UPDATE lurus_move.rounds SET snapshot = NULL WHERE snapshot IS NOT NULL""",
        is_long=True,
    )
