"""What the catalogs show to be in the way of a move. Each finding says what to do; nothing here changes a database."""

from __future__ import annotations

import shutil
from collections.abc import Iterator

import move_fence
import move_follow
import psycopg2.errors
from move_database import TIMEOUTS, Database, array, identifier
from move_findings import Finding, note

# The catalog's name for the ICU locale differs between versions.
LOCALE = """SELECT coalesce(to_jsonb(it) ->> 'datlocale', to_jsonb(it) ->> 'daticulocale', datcollate::text), datctype::text
    FROM pg_database AS it WHERE datname = current_database()"""
# Locales of one name sort differently with musl, and with glibc before 2.28.
SORTED = "SELECT array_agg(word ORDER BY word) FROM unnest(ARRAY['a', 'B', 'a b', 'aa', '_c', '1-1', '11']) AS word"
FOLDED = "SELECT lower('ÉЖI') || upper('éжi') || ('é' ~ '[[:alpha:]]')"
# Below this, a member refuses writes.
DISK_RESERVE = 512 << 20
# Earlier minor versions ignore the `options` of a subscription's connection.
PASSES_OPTIONS = {15: 150016, 16: 160012, 17: 170008, 18: 180002}


def how_to_empty(target: Database) -> str:
    return f"run `DROP DATABASE {target.name} WITH (FORCE)` in the cluster's database postgres (`psql -d postgres`); it is created again within a minute"


def of_left_out(source: Database) -> Iterator[Finding]:
    left_out = source.left_out
    for flag, asked, known in (
        ("--without-schema", left_out.schemas, source.column("SELECT nspname FROM pg_namespace")),
        ("--without-extension", left_out.extensions, source.column("SELECT extname FROM pg_extension")),
        ("--without-rows", left_out.rows, source.relations("relkind = 'r'")),
    ):
        hint = ": write SCHEMA.TABLE, and name partitions one by one" if asked is left_out.rows else ": check the spelling"
        yield from (Finding(f"{flag} names what the source does not have{hint}", name) for name in asked if name not in known)
    empty = array(left_out.rows)
    for name in source.relations(f"""relkind = 'r' AND name <> ALL ({empty})
            AND oid IN (SELECT conrelid FROM pg_constraint WHERE confrelid::regclass::text = ANY ({empty}))"""):
        yield Finding("these tables refer to one that would arrive empty: add --without-rows for them too", name)


def of_target(source: Database, target: Database, objects: list[str]) -> Iterator[Finding]:
    if source.version > target.version:
        yield Finding(f"the source runs PostgreSQL {source.version}, and the cluster {target.version}: upgrade the cluster first")
    if objects:
        yield Finding(f"the target is not empty, it has {objects[0]}: if nothing in it is needed, {how_to_empty(target)}")
    size = source.value("SELECT pg_database_size(current_database())") * 6 // 5
    wal = target.value("SELECT pg_size_bytes(current_setting('max_wal_size'))")
    needed = size + max(min(size, wal), 1 << 30) + DISK_RESERVE
    free = shutil.disk_usage(target.value("SHOW data_directory")).free
    if free < needed:
        yield Finding(f"too little disk: every member needs {needed >> 20} MiB, and this one has {free >> 20} MiB free: enlarge the disks")
    if source.encoding != target.encoding:
        yield Finding(f'the source has the encoding {source.encoding}: roll out `.encoding("{source.encoding}")`, then {how_to_empty(target)}')
    if not target.value("SHOW synchronous_standby_names"):
        yield note("the cluster has no synchronous replica: after a failover, rows may be missing, and the move has to start over")
    # A write-back may lock each table and index. The restore also locks types and TOAST tables.
    reading, creating = source.run(f"""{source.own} SELECT count(*), count(*) + count(nullif(reltype, 0)) + 2 * count(nullif(reltoastrelid, 0))
        FROM pg_class WHERE relnamespace IN (TABLE schemas)""")[0]
    for side, locks in (source, reading), (target, creating):
        each = locks // int(side.value("SHOW max_connections")) + 1
        if each > int(side.value("SHOW max_locks_per_transaction")):
            yield Finding(f"one transaction has to lock {locks} objects: {side.side} needs `max_locks_per_transaction = {2 * each}`, and a restart")


def of_extensions(source: Database, target: Database) -> Iterator[Finding]:
    extensions = f"""SELECT extname, quote_ident(nspname), extversion, extconfig::regclass[]::text[]
        FROM pg_extension JOIN pg_namespace ON pg_namespace.oid = extnamespace
        WHERE extname <> ALL ({array(source.left_out.extensions)}) AND nspname <> ALL ({array(source.left_out.schemas)})"""
    installed = {name: (schema, version) for name, schema, version, _ in target.run(extensions)}
    for name in source.column("SELECT extname FROM pg_extension WHERE extname IN ('timescaledb', 'citus')"):
        yield Finding(f"the tables of the extension {name} cannot be moved this way: use its own migration tools")
    for name, schema, version, tables in source.run(extensions):
        if name not in installed:
            yield Finding('the cluster lacks extensions: for each, roll out `.extension("NAME")`, or add `--without-extension NAME`', name)
        elif installed[name][0] != schema:
            yield Finding(
                f"the extension {name} is in the schema {schema} on the source: in the cluster, run "
                f"`CREATE SCHEMA IF NOT EXISTS {schema} AUTHORIZATION pg_database_owner; "
                f"DROP EXTENSION {identifier(name)}; CREATE EXTENSION {identifier(name)} SCHEMA {schema}`"
            )
        elif installed[name][1] != version:
            yield note("extensions change their version", f"{name} from {version} to {installed[name][1]}")
        yield from (note("only `dump` copies rows that you have added to tables of extensions, and they do not go back", it) for it in tables or [])


def of_collation(source: Database, target: Database) -> Iterator[Finding]:
    (theirs, their_ctype), (ours, our_ctype) = (
        [name.replace(".utf8", ".UTF-8").replace(".UTF8", ".UTF-8").replace("POSIX", "C") for name in side.run(LOCALE)[0]] for side in (source, target)
    )
    is_unicode = source.encoding == target.encoding == "UTF8"
    # It sorts as `C` does, and knows the case of all letters.
    wanted = "C.UTF-8" if theirs == "C" and their_ctype != "C" and is_unicode else theirs
    advice = f'roll out `.locale("{wanted}")`, then {how_to_empty(target)}; or ' if wanted != ours else ""
    if ours not in (theirs, wanted):
        yield Finding(f"another collation: the source has the locale {theirs}, and the target {ours}: {advice}accept another order of text with --other-collation")
    elif source.value(SORTED) != target.value(SORTED):
        yield Finding(f"another collation: the source's C library sorts {theirs} differently: accept that with --other-collation")
    if source.value(FOLDED) != target.value(FOLDED) if is_unicode else their_ctype != our_ctype:
        yield Finding(
            f"the source has LC_CTYPE {their_ctype}, and the target {our_ctype}, so lower(), ILIKE and their indexes would differ: "
            f"{advice}accept that with --other-collation"
        )


def of_source(source: Database) -> Iterator[Finding]:
    login, own = source.login, source.own
    if source.value("SELECT pg_is_in_recovery()"):
        yield Finding("the source is a replica: name its primary in `.source(...)`")
    if not source.tables():
        yield Finding("the source has no tables: check the name of the database in `.source(...)`")
    if "pooler" not in source.left_out.schemas and source.value("SELECT true FROM pg_tables WHERE schemaname = 'pooler'"):
        yield Finding("the cluster reserves the schema pooler, so its tables would be left out: rename it on the source")
    if state := source.state():
        yield Finding(
            f"the source is part of another move, {state['id']}: run `abort` or `finish` in the cluster that started it. "
            "If that move has ended, run `DROP SCHEMA lurus_move CASCADE` on the source"
        )
    for owner, place in source.run(f"""{own} SELECT owner::regrole::text, place FROM (
              SELECT relowner, 'tables in schema ' || relnamespace::regnamespace FROM relations UNION SELECT lomowner, 'large objects' FROM pg_largeobject_metadata
              UNION SELECT datdba, 'the database' FROM pg_database WHERE datname = current_database()
            ) AS it (owner, place) WHERE NOT pg_has_role(owner, 'USAGE') ORDER BY 1, 2"""):
        text = f"{login} lacks the rights of an owner: the script grants them; leave out a provider's own with `--without-schema NAME`"
        yield Finding(text, f"{owner} owns {place}", f"GRANT {owner} TO {login}")
    yield from of_privileges(source, "the move", "SELECT", "TRIGGER")
    for name in source.relations("relforcerowsecurity AND row_security_active(oid)"):
        yield Finding(f"row security hides rows of these tables: the script lets {login} bypass it", name, f"ALTER ROLE {login} BYPASSRLS")
    for name in source.column("SELECT srvname FROM pg_foreign_server"):
        if source.relations(f"oid IN (SELECT ftrelid FROM pg_foreign_table, pg_foreign_server AS it WHERE it.oid = ftserver AND srvname = ANY ({array([name])}))"):
            yield Finding("only a superuser can create foreign servers: drop their tables or leave out their schema, and create them after the move", name)
        else:
            yield note("foreign servers are left out: create those that you need after the move", name)
    for name in source.column(f"{own} SELECT evtname FROM pg_event_trigger WHERE (tableoid, oid) NOT IN (TABLE of_extensions)"):
        yield note("event triggers are left out: create your own after the move, as the superuser", name)
    for name in source.column("SELECT pubname FROM pg_publication WHERE pubname <> 'lurus_move'"):
        yield note("publications are not copied. From the switch on, their subscribers are locked out, and their slots keep WAL", name)
    for table, name in source.run(f"""{own} SELECT CASE contypid WHEN 0 THEN 'TABLE ' || conrelid::regclass ELSE 'DOMAIN ' || contypid::regtype END,
            quote_ident(conname) FROM pg_constraint WHERE connamespace IN (TABLE schemas) AND NOT convalidated AND (contypid <> 0 OR contype = 'n')"""):
        text = "old values may violate these constraints, and could then not be copied: the script validates them"
        yield Finding(text, name, f"ALTER {table} VALIDATE CONSTRAINT {name}")


def of_privileges(source: Database, user: str, *privileges: str) -> Iterator[Finding]:
    """Those that an owner has revoked from itself."""
    for privilege in privileges:
        for name in source.relations(f"relkind IN ('r', 'p') AND pg_has_role(relowner, 'USAGE') AND NOT has_table_privilege(oid, '{privilege}')"):
            yield Finding(f"{user} needs {privilege} on these tables: the script grants it", name, f"GRANT {privilege} ON {name} TO {source.login}")


def of_replication(source: Database, target: Database) -> Iterator[Finding]:
    login = source.login
    if source.value("SHOW wal_level") != "logical":
        yield Finding("the source needs `wal_level = logical` (RDS: `rds.logical_replication = 1`) and a restart; or use `dump`")
    if not source.value("""SELECT rolsuper OR rolreplication OR pg_has_role(to_regrole('rds_replication')::oid, 'USAGE')
            FROM pg_roles WHERE rolname = current_user"""):
        fix = f"GRANT rds_replication TO {login}" if source.value("SELECT to_regrole('rds_replication')") else f"ALTER ROLE {login} REPLICATION"
        yield Finding(f"{login} may not replicate: the script allows it; or use `dump`", fix=fix)
    workers = 1 + int(target.value("SHOW max_sync_workers_per_subscription"))
    for setting, view in ("max_replication_slots", "pg_replication_slots"), ("max_wal_senders", "pg_stat_replication"):
        needed = workers + source.value(f"SELECT count(*) FROM {view}")
        if int(source.value(f"SHOW {setting}")) < needed:
            yield Finding(f"the source needs `{setting} = {needed}` or more, and a restart")
    if target.connection.server_version < PASSES_OPTIONS.get(target.version, 0):
        for name in source.column(f"SELECT name FROM pg_settings WHERE name = ANY ({array(TIMEOUTS)}) AND reset_val <> '0'"):
            yield Finding(f"timeouts would cancel the copy: the script lifts them for {login}", name, f"ALTER ROLE {login} SET {name} = 0")
        if source.value("""SET LOCAL lc_monetary TO DEFAULT; SELECT 1000::money::text <> '$1,000.00'
                FROM pg_attribute JOIN pg_type ON oid = atttypid WHERE 'money'::regtype IN (oid, typelem, typbasetype)"""):
            yield Finding("this minor version of PostgreSQL cannot replicate `money` with the source's lc_monetary: pin a newer image, or use `dump`")
    if move_follow.applies_as_superuser(source, target):
        yield note("because of FORCE ROW LEVEL SECURITY, the cluster applies rows as its superuser, which also runs the functions of their checks and indexes")
    for table in source.tables():
        if move_follow.identity(table, is_source=True):
            yield note("until the switch, a unique index serves as the replica identity of these tables", table.name)


def of_tables(source: Database) -> Iterator[Finding]:
    """What logical replication would leave out, or break on the source."""
    generated = source.relations("""oid IN (SELECT indrelid FROM pg_index JOIN columns ON attrelid = indrelid AND attnum = ANY (indkey[0:indnkeyatts - 1])
        WHERE attgenerated <> '' AND indrelid = relations.oid AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END)""")
    # PostgreSQL 18 refuses updates of such a table once it is published.
    computed = source.relations(f"{source.version >= 18} AND oid IN (SELECT attrelid FROM columns WHERE attgenerated <> '')")
    unlogged = source.relations("relpersistence = 'u'")
    for table in source.tables():
        name = table.name
        if name in unlogged:
            text = "unlogged tables are not replicated: let them arrive empty with `--without-rows TABLE`, run `ALTER TABLE … SET LOGGED`, or use `dump`"
            yield Finding(text, name)
        elif name in generated or name in computed and (not table.key or table.replica_identity == "f"):
            text = "generated columns cannot identify replicated rows: set `REPLICA IDENTITY USING INDEX` to a unique index without them, or use `dump`"
            yield Finding(text, name)
        elif not table.key and not is_comparable(source, list(table.columns.values())):
            yield Finding("these tables have no key, and values that cannot be compared, such as json: add a primary key, or use `dump`", name)
        elif not table.key and table.replica_identity != "f":
            text = "these tables have no unique index on NOT NULL columns, so updates would fail on the source: add one; or the script makes whole rows the key"
            yield Finding(text, name, f"ALTER TABLE {name} REPLICA IDENTITY FULL")
    if source.has_large_objects():
        yield Finding("the source has large objects, which are not replicated: store them as bytea; or use `dump --one-way`")
    yield from of_triggers(source)


def is_comparable(source: Database, types: list[str]) -> bool:
    try:
        source.run(f"SELECT DISTINCT {', '.join(['1', *(f'NULL::{kind}' for kind in types)])} WHERE false")
    except psycopg2.errors.UndefinedFunction:
        return False
    except psycopg2.errors.InsufficientPrivilege:
        # `of_source` names the owner, and the next check gets here again.
        pass
    return True


def of_triggers(source: Database) -> Iterator[Finding]:
    for name in source.relations("""oid IN (SELECT tgrelid FROM pg_trigger WHERE tgenabled IN ('A', 'R') AND tgname !~ '^lurus_move'
            UNION SELECT ev_class FROM pg_rewrite WHERE ev_enabled IN ('A', 'R'))"""):
        yield Finding("a trigger or rule of these tables also fires for replicated rows: make it an ordinary one with `ALTER TABLE … ENABLE`", name)


def of_fence(source: Database, ignored: list[str]) -> Iterator[Finding]:
    clients = move_fence.clients(ignored)
    for role in source.column(f"SELECT DISTINCT usename FROM {clients} AND {move_fence.KEEPS_ACCESS}"):
        text = f"{role} is connected to the source, and cannot be locked out, as a superuser or with the move's own login"
        if source.has_large_objects():
            owner = source.value("SELECT datdba::regrole::text FROM pg_database WHERE datname = current_database()")
            yield Finding(
                f"{text}, so it could still write large objects: stop that client; or restart it with a login from "
                f"`CREATE ROLE application LOGIN PASSWORD '…' IN ROLE {owner}`; or, if it never writes, add `--ignore {role}`"
            )
        else:
            yield note(f"{text}. After the switch its writes fail, but it still reads outdated rows: point it at the cluster at once, where it is no superuser")
    if source.value(f"SELECT true FROM {clients} AND NOT ({move_fence.KEEPS_ACCESS} OR pg_has_role(usesysid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE'))"):
        yield Finding(f"{source.login} cannot end the sessions of other roles: the script allows it", fix=f"GRANT pg_signal_backend TO {source.login}")
    for name in source.column("SELECT subname FROM pg_subscription JOIN pg_database ON pg_database.oid = subdbid WHERE datname = current_database() AND subenabled"):
        yield Finding("the source's subscriptions would write behind the fence: run `ALTER SUBSCRIPTION … DISABLE`, and subscribe the cluster after the move", name)


def of_way_back(source: Database) -> Iterator[Finding]:
    login = source.login
    try:
        source.run("SET session_replication_role = replica; RESET session_replication_role")
    except psycopg2.errors.InsufficientPrivilege:
        fix = f"GRANT SET ON PARAMETER session_replication_role TO {login}" if source.version >= 15 else f"ALTER ROLE {login} SUPERUSER"
        fix = f"GRANT rds_superuser TO {login}" if source.value("SELECT to_regrole('rds_superuser')") else fix
        yield Finding("the way back has to write without firing triggers: the script allows it; or do without it, with --one-way", fix=fix)
    yield from of_privileges(source, "the way back", "INSERT", "DELETE")
    if source.has_large_objects():
        yield Finding("the way back does not cover large objects: do without it, with --one-way")
    yield from of_triggers(source)
    keyless = array(table.name for table in source.tables() if not table.key)
    for name in source.column(f"""{source.own} SELECT format('%s (%s)', name, pg_size_pretty(pg_relation_size(oid))) FROM relations
            WHERE name = ANY ({keyless}) AND pg_relation_size(oid) > 10 << 20"""):
        yield note("these tables have no key, so an update or delete may read the whole table on the other side, and lengthen the pause", name)
