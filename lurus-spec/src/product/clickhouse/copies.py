"""Backs up ClickHouse databases: the definitions of their tables and views, and all rows.

    copies.py copy|try|restore [PATTERN]    in the folder of one copy

With a pattern, such as `events`, the tables and views of that name are restored if they are missing or empty. Nothing else changes,
but a view takes the restored rows of a table that has no partitions (`Log`, `Memory`) once more.

Reads CLICKHOUSE_SERVER (HOST:PORT of HTTP), CLICKHOUSE_USER, CLICKHOUSE_PASSWORD and CLICKHOUSE_DATABASE; for TLS also
CLICKHOUSE_AUTHORITY, a file. CLICKHOUSE_OWNED lists further databases, whose tables a pattern names as `analytics.visits`.
Each table is of one moment, but tables are copied one after another.

The server sends a checksum with each row. A restore test computes it again from the values that it has loaded.
"""

import contextlib
import fnmatch
import http.client
import json
import os
import re
import shutil
import socket
import ssl
import sys
import time
import urllib.parse
import uuid

DATABASE = os.environ["CLICKHOUSE_DATABASE"]
OWNED = os.environ.get("CLICKHOUSE_OWNED", "").split()
DRILL = f"{DATABASE}_drill"
LIST = "tables.json"
CHECKSUM = "_backup_checksum"  # a further column in the files
SKIPS_COLUMNS = 23  # Earlier releases cannot load a file that has more columns than its table.
EMPTY = "it has to be empty first, as the chapter `The data of … is lost or wrong` of the runbook describes"
NAME = r"(\w+|`([^`\\]|\\.)*`)"
# A view whose rows are in a table of their own, which is copied by itself.
ELSEWHERE = re.compile(rf"CREATE MATERIALIZED VIEW {NAME}\.{NAME} (REFRESH [^(]* )?TO ")


class Refused(Exception):
    """What a server says instead of an answer."""


def ask(query, body=None, **settings):
    """The answer to a query, to be read."""
    server = os.environ["CLICKHOUSE_SERVER"]
    if authority := os.environ.get("CLICKHOUSE_AUTHORITY"):
        link = http.client.HTTPSConnection(server, timeout=600, context=ssl.create_default_context(cafile=authority))
    else:
        link = http.client.HTTPConnection(server, timeout=600)
    link.connect()
    # A server may be silent for long while it works. One whose host is lost answers no probe either.
    for option, value in ((socket.TCP_KEEPIDLE, 10), (socket.TCP_KEEPINTVL, 5), (socket.TCP_KEEPCNT, 4)):
        link.sock.setsockopt(socket.IPPROTO_TCP, option, value)
    link.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    headers = {
        "X-ClickHouse-User": os.environ["CLICKHOUSE_USER"].encode(),
        "X-ClickHouse-Key": os.environ["CLICKHOUSE_PASSWORD"].encode(),
    }
    if body:
        headers["Content-Length"] = os.path.getsize(body.name)
    with contextlib.suppress(BrokenPipeError, ssl.SSLEOFError):  # The answer says why the server reads no more.
        link.request("POST", "/?" + urllib.parse.urlencode({"query": query, **settings}), body, headers)
    answer = link.getresponse()
    if answer.status != 200:
        raise Refused(answer.read().decode(errors="replace").strip())
    return answer


def number(query):
    return int(ask(query).read())


def version():
    return ask("SELECT version()").read().decode().strip()


def quoted(name):
    return "`" + name.replace("\\", "\\\\").replace("`", "\\`") + "`"


def table(about):
    return f"{quoted(about['database'])}.{quoted(about['name'])}"


def in_drill(name):
    return table({"database": DRILL, "name": name})


def label(about):
    """The name of a table in patterns and messages."""
    return about["name"] if about["database"] == DATABASE else f"{about['database']}.{about['name']}"


def tables(databases):
    """Database, name, engine and definition of each table and view."""
    listed = ", ".join(f"'{database}'" for database in databases)
    query = f"""SELECT database, name, engine, create_table_query AS definition FROM system.tables
        WHERE database IN ({listed}) AND name NOT LIKE '.inner%' ORDER BY database, name FORMAT JSON"""
    return json.load(ask(query))["data"]


def is_table(engine):
    """Whether it keeps rows, and nothing else: other engines read what is elsewhere, and some take it away."""
    return engine.endswith(("MergeTree", "Log")) or engine == "Memory"


def copy():
    copied, known = [], tables([DATABASE, *OWNED])
    if not known:
        raise Refused(f"there is nothing in the database {DATABASE}: run the task that creates its tables")
    for at, about in enumerate(known):
        engine = about["engine"]
        about |= {"table": is_table(engine), "rows": None}
        if is_table(engine) or engine == "MaterializedView" and not ELSEWHERE.match(about["definition"]):
            about |= {"file": f"{at}.native", "columns": columns(about), "version": version()}
            selected = names(about)
            if int(about["version"].split(".")[0]) >= SKIPS_COLUMNS:
                about["checksum"] = checksum(about["columns"])
                selected.append(f"{about['checksum']} AS {CHECKSUM}")
            about["rows"] = save(table(about), ", ".join(selected), about["file"])
        copied.append(about)
    with open(LIST, "w") as file:
        json.dump(copied, file)
    return sum(about["rows"] or 0 for about in copied)


def columns(about):
    """Names and types of the columns that are stored. `SELECT *` would leave out the MATERIALIZED ones."""
    described = json.load(ask(f"DESCRIBE TABLE {table(about)} FORMAT JSONCompact"))["data"]
    return [(column, kind) for column, kind, default, *_ in described if default not in ("ALIAS", "EPHEMERAL")]


def names(about):
    return [quoted(name) for name, _ in about["columns"]]


def checksum(stored):
    """An expression over the values of a row. It leaves out the types whose text may change when they are loaded."""
    stable = [quoted(name) for name, kind in stored if not re.search(r"\b(AggregateFunction|Object)\(", kind)]
    return f"toUInt32(cityHash64(toString(tuple({', '.join(stable) or 0}))))"


def save(name, selected, path):
    """Writes all rows to a file, and returns how many."""
    query, broken = str(uuid.uuid4()), None
    with open(path, "wb") as file:
        rows = ask(f"SELECT {selected} FROM {name} FORMAT Native", query_id=query, log_queries=1, max_threads=1)
        try:
            shutil.copyfileobj(rows, file)
        except http.client.IncompleteRead as error:
            broken = error
    # An error ends an answer that has begun: old servers then send it as a whole one, and none says why. Their log does.
    for _ in range(30):
        ask("SYSTEM FLUSH LOGS").read()
        end = ask(
            f"""SELECT if(toInt8(type) = 2, toString(result_rows), exception) FROM system.query_log
            WHERE event_date >= yesterday() AND query_id = '{query}' AND toInt8(type) > 1"""
        )
        if end := end.read().decode().strip():
            if not end.isdigit():
                raise Refused(end)
            if broken:
                raise broken
            return int(end)
        time.sleep(1)
    raise Refused(f"the query log does not confirm that {name} was sent completely")


def copied():
    with open(LIST) as file:
        # Backups of 0.5.0 and earlier name no database.
        return [{"database": DATABASE} | about for about in json.load(file)]


def load(about, into, *more_columns):
    """Writes the rows of a copy into a table."""
    known = ask(
        """SELECT name FROM system.settings
        WHERE name IN ('async_insert', 'max_partitions_per_insert_block')"""
    )
    settings = dict.fromkeys(known.read().decode().split(), 0)
    settings |= {"insert_allow_materialized_columns": 1, "input_format_skip_unknown_fields": 1}
    inserted = ", ".join([*names(about), *more_columns])
    with open(about["file"], "rb") as file:
        ask(f"INSERT INTO {into} ({inserted}) FORMAT Native", file, **settings).read()


def attempt():
    """The server reads all rows and checks them, but keeps none: this needs no room on its disk."""
    things = compared = 0
    try:
        for about in copied():
            if not about["rows"]:
                continue
            # Another release may print the same value differently, which must not prevent a restore.
            is_comparable = "checksum" in about and about["version"] == version()
            rows, changed = read_back(about, is_comparable)
            if rows != about["rows"]:
                raise Refused(f"the backup of {label(about)} has {rows} rows instead of {about['rows']}")
            if changed:
                raise Refused(f"the backup of {label(about)} is corrupt: {changed} of {rows} rows differ from their checksums")
            things += rows
            compared += rows if is_comparable else 0
    finally:
        ask(f"DROP DATABASE IF EXISTS {quoted(DRILL)}").read()
    print(f"{things} rows, {compared} of them compared with their checksums")
    return things


def read_back(about, is_comparable):
    """Returns how many rows a file has, and how many of them differ from their checksums."""
    rows, counts = in_drill("rows"), in_drill("counts")
    types = ", ".join(f"{quoted(name)} {kind}" for name, kind in about["columns"])
    differs, more_columns = (f"{about['checksum']} != {CHECKSUM}", [CHECKSUM]) if is_comparable else ("0", [])
    ask(f"DROP DATABASE IF EXISTS {quoted(DRILL)}").read()
    ask(f"CREATE DATABASE {quoted(DRILL)}").read()
    ask(f"CREATE TABLE {rows} ({types}, {CHECKSUM} UInt32) ENGINE = Null").read()
    ask(
        f"""CREATE MATERIALIZED VIEW {counts} ENGINE = Log
        AS SELECT count() AS _backup_rows, countIf({differs}) AS _backup_changed FROM {rows}"""
    ).read()
    load(about, rows, *more_columns)
    return number(f"SELECT sum(_backup_rows) FROM {counts}"), number(f"SELECT sum(_backup_changed) FROM {counts}")


def restore(pattern=None):
    wanted = [about for about in copied() if fnmatch.fnmatchcase(label(about), pattern or "*")]
    if not wanted:
        sys.exit(f"refused: the backup has no table {pattern}, only {', '.join(map(label, copied()))}")
    databases = sorted({about["database"] for about in wanted})
    for live in tables(databases):
        if not is_table(live["engine"]):
            there = f"the view {table(live)} exists"
        elif rows := number(f"SELECT count() FROM {table(live)}"):
            there = f"{table(live)} holds {rows} rows"
        else:
            continue
        if not pattern:
            sys.exit(f"refused: {there}; {EMPTY}")
        if any(table(about) == table(live) for about in wanted):
            print(f"{there}, and stays as it is; rename it first if you need the one from the backup", file=sys.stderr)
            wanted = [about for about in wanted if table(about) != table(live)]
    for database in databases:
        ask(f"CREATE DATABASE IF NOT EXISTS {quoted(database)}").read()
    # Views come last: they would take the rows of their tables in once more.
    waiting = sorted(wanted, key=lambda about: not about["table"])
    things = 0
    while waiting:
        later = []
        for about in waiting:
            try:
                create(about)
            except Refused as error:  # A view of a view that is not there yet.
                later.append(about)
                why = error
                continue
            if about["rows"] and pattern and about["table"]:
                attach(about)
            elif about["rows"]:
                load(about, table(about))
            if about["rows"] is not None:
                things += number(f"SELECT count() FROM {table(about)}")
            print(f"{label(about)} is restored", file=sys.stderr)
        if len(later) == len(waiting):
            raise why
        waiting = later
    return things


def attach(about):
    """Writes the rows of a copy into a table that views may read: they get only what is inserted, and have these rows already."""
    name = about["name"]
    own, aside = table(about), in_drill(name)
    if not {live["name"]: live["engine"] for live in tables([about["database"]])}[name].endswith("MergeTree"):
        return load(about, own)
    ask(f"DROP DATABASE IF EXISTS {quoted(DRILL)}").read()
    ask(f"CREATE DATABASE {quoted(DRILL)}").read()
    try:
        ask(f"CREATE TABLE {aside} AS {own}").read()
        load(about, aside)
        parts = ask(f"SELECT DISTINCT partition_id FROM system.parts WHERE active AND database = '{DRILL}'")
        for part in parts.read().decode().split():
            ask(f"ALTER TABLE {own} ATTACH PARTITION ID '{part}' FROM {aside}").read()
    finally:
        ask(f"DROP DATABASE IF EXISTS {quoted(DRILL)}").read()


def create(about):
    ask(re.sub("^CREATE TABLE ", "CREATE TABLE IF NOT EXISTS ", about["definition"])).read()


os.umask(0o077)
try:
    print({"copy": copy, "try": attempt, "restore": restore}[sys.argv[1]](*sys.argv[2:]))
except (OSError, http.client.HTTPException, Refused) as error:
    sys.exit(f"ClickHouse: {error}")
