"""Whether both sides have the same definitions, rows and large objects."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import psycopg2
from move_database import Database, Table, array, literal
from move_findings import Finding

# The state of a move that 0.3.0 began has a digest of exactly these.
OBJECTS = """
SELECT CASE relkind WHEN 'S' THEN 'sequence ' WHEN 'v' THEN 'view ' WHEN 'm' THEN 'view ' ELSE 'table ' END || name,
  concat(pg_get_viewdef(oid), pg_get_expr(relpartbound, oid), relrowsecurity) FROM relations
UNION ALL SELECT format('column %s.%I %s', name, attname, type), concat(attnotnull, pg_get_expr(adbin, adrelid))
  FROM relations JOIN columns ON attrelid = oid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum) WHERE relkind IN ('r', 'p')
UNION ALL SELECT 'index ' || indexrelid::regclass, pg_get_indexdef(indexrelid) FROM relations JOIN pg_index ON indrelid = oid WHERE indisvalid
UNION ALL SELECT format('constraint %I on %s', conname, name), pg_get_constraintdef(it.oid)
  FROM relations JOIN pg_constraint AS it ON conrelid = relations.oid WHERE contype <> 'n' AND conparentid = 0
UNION ALL SELECT format('trigger %I on %s', tgname, name), pg_get_triggerdef(it.oid)
  FROM relations JOIN pg_trigger AS it ON tgrelid = relations.oid WHERE NOT tgisinternal AND NOT relispartition AND tgname !~ '^lurus_move'
UNION ALL SELECT format('policy %I on %s', polname, name), concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))
  FROM relations JOIN pg_policy ON polrelid = relations.oid
UNION ALL SELECT format('value %L of %s', enumlabel, enumtypid::regtype), '' FROM pg_enum
  WHERE enumtypid NOT IN (SELECT objid FROM of_extensions) AND enumtypid IN (SELECT oid FROM pg_type WHERE typnamespace IN (TABLE schemas))
UNION ALL SELECT 'function ' || oid::regprocedure, pg_get_functiondef(oid) FROM pg_proc
  WHERE pronamespace IN (TABLE schemas) AND (tableoid, oid) NOT IN (TABLE of_extensions)
    AND prolang <> (SELECT oid FROM pg_language WHERE lanname = 'internal')
"""
MORE_OBJECTS = """
UNION ALL SELECT 'forced row security of ' || name, '' FROM relations WHERE relforcerowsecurity
UNION ALL SELECT 'options of ' || name, ARRAY(SELECT unnest(reloptions) ORDER BY 1)::text FROM relations WHERE relkind = 'v' AND reloptions IS NOT NULL
UNION ALL SELECT 'options of ' || name, ROW(seqincrement, seqmin, seqmax, seqcycle)::text FROM relations JOIN pg_sequence ON seqrelid = oid
UNION ALL SELECT format('scope of policy %I on %s', polname, name), concat(polcmd, polpermissive, ARRAY(SELECT unnest(polroles)::regrole::text ORDER BY 1))
  FROM relations JOIN pg_policy ON polrelid = relations.oid
UNION ALL SELECT format('disabled trigger %I on %s', tgname, name), '' FROM relations JOIN pg_trigger ON tgrelid = relations.oid
  WHERE tgenabled = 'D' AND NOT tgisinternal AND NOT relispartition AND tgname !~ '^lurus_move'
UNION ALL SELECT format('rule %I on %s', rulename, name), pg_get_ruledef(it.oid)
  FROM relations JOIN pg_rewrite AS it ON ev_class = relations.oid WHERE rulename <> '_RETURN'
UNION ALL SELECT 'domain ' || oid::regtype, concat(typnotnull, pg_get_expr(typdefaultbin, 0),
    ARRAY(SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contypid = pg_type.oid AND contype = 'c' ORDER BY 1))
  FROM pg_type WHERE typtype = 'd' AND typnamespace IN (TABLE schemas) AND (tableoid, oid) NOT IN (TABLE of_extensions)
"""
PIN = re.compile(r"(?m)^ SET search_path TO .*'lurus_move'\n")
# In pieces, because one may be larger than a value can be.
LARGE_OBJECTS = """WITH RECURSIVE piece (id, start, hash) AS (
  SELECT oid, 0::bigint, CASE WHEN pg_has_role(lomowner, 'USAGE') THEN '' ELSE md5('') END FROM pg_largeobject_metadata
  UNION ALL SELECT id, start + 1048576, md5(lo_get(id, start, 1048576)) FROM piece WHERE hash <> md5('')
) SELECT concat(sum(('x' || left(md5(piece::text), 16))::bit(64)::bigint)) FROM piece"""


def definitions(side: Database) -> dict[str, str]:
    return {name: PIN.sub("", text) for name, text in side.run(side.own + OBJECTS + MORE_OBJECTS)}


def spellings(theirs: dict[str, str], ours: dict[str, str]) -> dict[str, str]:
    """A digest of each pair of definitions that differ. Right after a restore, they differ only in how the servers print them."""
    pairs = {name: (text, ours[name]) for name, text in theirs.items() if ours.get(name, text) != text}
    return {name: hashlib.sha256(ascii(pair).encode()).hexdigest()[:16] for name, pair in pairs.items()}


def schemas(source: Database, target: Database, accepted: dict[str, str]) -> Iterator[Finding]:
    with ThreadPoolExecutor() as pool:
        theirs, ours = pool.map(definitions, (source, target))
    yield from (Finding("the schema has changed: only the source has", name) for name in sorted(theirs.keys() - ours))
    yield from (Finding("the schema has changed: only the cluster has", name) for name in sorted(ours.keys() - theirs))
    for name, digest in spellings(theirs, ours).items():
        if accepted.get(name) != digest and not (name.startswith("view ") and is_same_view(target, theirs[name], ours[name])):
            yield Finding("the schema has changed: the two sides have different definitions of", name)


def is_same_view(target: Database, *texts: str) -> bool:
    """Major versions print views differently, so the cluster prints both."""

    def printed(text: str) -> Any:
        try:
            return target.value(f"BEGIN; CREATE TEMPORARY VIEW printed AS {text.rpartition(';')[0]}; SELECT pg_get_viewdef('pg_temp.printed'::regclass)")
        finally:
            target.roll_back()

    try:
        return len(set(map(printed, texts))) == 1
    except psycopg2.ProgrammingError:
        return False


def checksums(side: Database, tables: list[Table]) -> list[list[str]]:
    """For each table the number of rows, and the sum of their hashes."""
    queries = (
        f"SELECT concat(count(*), ' ', sum(('x' || left(md5(ROW({', '.join(table.columns)})::text), 16))::bit(64)::bigint)) FROM ONLY {table.name}"
        for table in tables
    )
    # The exception releases the table. Keeping it could deadlock with a client that locks or truncates two.
    loop = f"""DECLARE query text; sum text; sums text[]; BEGIN
        FOREACH query IN ARRAY {array(queries)} LOOP
          BEGIN EXECUTE query INTO sum; RAISE SQLSTATE 'LM001'; EXCEPTION WHEN SQLSTATE 'LM001' THEN sums := sums || sum; END;
        END LOOP;
        PERFORM set_config('lurus_move.sums', array_to_string(sums, ','), true);
    END"""
    return [it.split() for it in side.run(f"DO {literal(loop)}; SHOW lurus_move.sums", is_long=True)[0][0].split(",")]


def rows(source: Database, target: Database, tables: list[Table]) -> Iterator[Finding]:
    with ThreadPoolExecutor() as pool:
        both = list(pool.map(checksums, (source, target), (tables, tables)))
    for table, theirs, ours in zip(tables, *both):
        if theirs != ours:
            yield Finding(f"the checksums of {table.name} differ: the source has {theirs[0]} rows, and the cluster {ours[0]}")


def large_objects(side: Database) -> str:
    """Their checksum; empty without any."""
    return str(side.run(LARGE_OBJECTS, is_long=True)[0][0])
