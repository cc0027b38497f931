"""Compares what a restore has made with the catalog of the recovered server, so that nothing stays lost in silence."""

from server import Database

# Every object that has a name, except those that others create along with themselves.
OBJECTS = """
SELECT catalog, id, format('%s %s', type, identity) AS name, owner::regrole::text FROM (
  SELECT tableoid, oid, nspowner FROM pg_namespace WHERE nspname !~ '^pg_'
  UNION ALL SELECT tableoid, oid, relowner FROM pg_class WHERE relpersistence <> 't'
  UNION ALL SELECT tableoid, oid, typowner FROM pg_type
  UNION ALL SELECT tableoid, oid, proowner FROM pg_proc
  UNION ALL SELECT tableoid, oid, extowner FROM pg_extension
  UNION ALL SELECT tableoid, oid, pubowner FROM pg_publication
  UNION ALL SELECT tableoid, oid, stxowner FROM pg_statistic_ext
  UNION ALL SELECT tableoid, oid, evtowner FROM pg_event_trigger
  UNION ALL SELECT tableoid, oid, NULL FROM pg_constraint WHERE contype <> 'n' AND conparentid = 0
  UNION ALL SELECT tableoid, oid, NULL FROM pg_trigger
  UNION ALL SELECT tableoid, oid, NULL FROM pg_rewrite
  UNION ALL SELECT tableoid, oid, NULL FROM pg_policy
  UNION ALL SELECT tableoid, oid, NULL FROM pg_publication_rel
) AS it (catalog, id, owner), pg_identify_object(catalog, id, 0)
WHERE id >= 16384 AND coalesce(schema, '') !~ '^pg_' AND (type, identity) NOT IN (('extension', 'pg_cron'), ('schema', 'cron'))
  AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, objsubid) = (catalog, id, 0) AND deptype IN ('e', 'i'))"""

TABLES = f"FROM pg_class WHERE relkind = 'r' AND (tableoid, oid) IN (SELECT catalog, id FROM ({OBJECTS}) AS it)"

COUNTS = f"""SELECT oid::regclass::text AS name,
  (xpath('/row/count/text()', query_to_xml(format('SELECT count(*) FROM ONLY %s', oid::regclass), false, true, '')))[1]::text AS count {TABLES}"""


def owners(database: Database, condition: str = "true") -> dict[str, str | None]:
    return {row["name"]: row["owner"] for row in database.rows(f"SELECT * FROM ({OBJECTS}) AS it WHERE {condition} ORDER BY name")}


def differences(past: dict[str, str | None], now: dict[str, str | None]) -> list[str]:
    missing = [f"{name} is missing" for name in past if name not in now]
    return missing + [f"{name} belongs to {now[name]}, and belonged to {owner}" for name, owner in past.items() if now.get(name, owner) != owner]


def unlogged(database: Database, condition: str = "true") -> list[str]:
    return database.values(f"SELECT oid::regclass::text {TABLES} AND relpersistence = 'u' AND {condition} ORDER BY 1")


def without_rows(names: list[str]) -> list[str]:
    return [f"table {name} is empty: it is unlogged, so no backup has its rows" for name in names]


def databases(past: Database, now: Database) -> list[str]:
    before, after = ({row["name"]: row["count"] for row in it.rows(COUNTS)} for it in (past, now))
    counts = [f"table {name} has {after[name]} rows, and had {count}" for name, count in before.items() if after.get(name, count) != count]
    return differences(owners(past), owners(now)) + counts + without_rows(unlogged(past))


def tables(live: Database, family: str) -> list[str]:
    """`family` is a query for the tables in the past. All that depended on them was dropped with them."""
    dependents = f"""(catalog, id) IN (WITH RECURSIVE dependent (catalog, id) AS (
      SELECT 'pg_class'::regclass::oid, it::oid FROM ({family}) AS family (it)
      UNION SELECT next.* FROM dependent, LATERAL (
        SELECT classid, objid FROM pg_depend WHERE (refclassid, refobjid) = (catalog, id)
        UNION ALL SELECT 'pg_class'::regclass, ev_class FROM pg_rewrite WHERE (tableoid, oid) = (catalog, id) AND rulename = '_RETURN'
      ) AS next) TABLE dependent)"""
    return differences(owners(live.past, dependents), owners(live)) + without_rows(unlogged(live.past, f"oid IN ({family})"))


def report(found: list[str]) -> None:
    if found:
        print("\n  ".join(["warning: this differs from the past:", *found]))
