"""What is in the way of a move. Each finding says what to do; nothing here changes a database."""

from __future__ import annotations

import shutil
from collections.abc import Iterator

import psycopg2.errors
from move_database import OWN, Database, identifier

# The catalog's name for the ICU locale differs between versions.
LOCALE = """SELECT coalesce(to_jsonb(it) ->> 'datlocale', to_jsonb(it) ->> 'daticulocale', datcollate::text)
    FROM pg_database AS it WHERE datname = current_database()"""
# Locales of one name sort differently with musl, and with glibc before 2.28.
SORTED = "SELECT array_agg(word ORDER BY word) FROM unnest(ARRAY['a', 'B', 'a b', 'aa', '_c', '1-1', '11']) AS word"
# `max_wal_size`, and the reserve below which a member refuses writes.
DISK_RESERVE = 1536 << 20


def how_to_empty(target: Database) -> str:
    return f"run `DROP DATABASE {target.name} WITH (FORCE)` in the cluster, which creates it again within a minute"


def of_target(source: Database, target: Database) -> Iterator[str]:
    if source.version > target.version:
        yield f"the source runs PostgreSQL {source.version}, and the cluster {target.version}: upgrade the cluster first"
    if found := list(target.objects()):
        yield f"the target is not empty, it has {found[0]}: if nothing in it is needed, {how_to_empty(target)}"
    needed = source.value("SELECT pg_database_size(current_database())") * 6 // 5 + DISK_RESERVE
    free = shutil.disk_usage(target.value("SHOW data_directory")).free
    if free < needed:
        yield f"too little disk: every member needs {needed >> 20} MiB, and this one has {free >> 20} MiB free: enlarge the disks"
    encoding = source.value("SHOW server_encoding")
    if encoding != target.value("SHOW server_encoding"):
        yield f'the source has the encoding {encoding}: roll out `.encoding("{encoding}")`, then {how_to_empty(target)}'
    extensions = "SELECT extname, extnamespace::regnamespace::text FROM pg_extension"
    installed = dict(target.run(extensions))
    for name, schema in source.run(extensions):
        if name in ("timescaledb", "citus"):
            yield f"the tables of the extension {name} cannot be moved this way: use its own migration tools"
        elif name not in installed:
            yield f'the target lacks the extension {name}: roll out `.extension("{name}")`, or drop it on the source'
        elif installed[name] != schema:
            yield (
                f"the extension {name} is in the schema {schema} on the source: in the cluster, run "
                f"`CREATE SCHEMA IF NOT EXISTS {schema} AUTHORIZATION pg_database_owner; "
                f"DROP EXTENSION {identifier(name)}; CREATE EXTENSION {identifier(name)} SCHEMA {schema}`"
            )
    in_policies = source.column("SELECT rolname FROM pg_policy JOIN pg_roles ON pg_roles.oid = ANY (polroles)")
    for role in sorted(set(in_policies) - set(target.column("SELECT rolname FROM pg_roles"))):
        yield f'a row security policy names the role {role}: roll out `.user(SqlUser::new("{role}"))`'


def of_collation(source: Database, target: Database) -> Iterator[str]:
    theirs, ours = (side.value(LOCALE).replace(".utf8", ".UTF-8").replace(".UTF8", ".UTF-8") for side in (source, target))
    if theirs != ours:
        yield (
            f'another collation: the source has the locale {theirs}, and the target {ours}: roll out `.locale("{theirs}")`, '
            f"then {how_to_empty(target)}; or accept another order of text with --other-collation"
        )
    elif source.value(SORTED) != target.value(SORTED):
        yield f"another collation: the source's C library sorts {theirs} differently: accept that with --other-collation"


def of_source(source: Database) -> Iterator[str]:
    login = source.value("SELECT quote_ident(current_user)")
    if source.value("SELECT pg_is_in_recovery()"):
        yield "the source is a replica: name its primary in `.source(...)`"
    if not source.tables():
        yield "the source has no tables: check the name of the database in `.source(...)`"
    if source.value("SELECT true FROM pg_tables WHERE schemaname = 'pooler'"):
        yield "the cluster reserves the schema pooler, so its tables would be left out: rename it on the source"
    if state := source.state():
        yield f"the source is part of another move, {state['id']}: run `abort` or `finish` in the cluster that started it"
    owners = f"""{OWN} SELECT owner::regrole::text FROM (SELECT relowner FROM relations UNION SELECT lomowner FROM pg_largeobject_metadata
        UNION SELECT datdba FROM pg_database WHERE datname = current_database()) AS it (owner) WHERE NOT pg_has_role(owner, 'USAGE')"""
    for owner in source.column(owners):
        yield f"{owner} owns the database or objects in it: on the source, run `GRANT {owner} TO {login}`"
    for name in source.relations("relforcerowsecurity AND row_security_active(oid)"):
        yield f"row security hides rows of {name}: on the source, run `ALTER ROLE {login} BYPASSRLS`"
    for name in source.column(f"""{OWN} SELECT 'foreign server ' || srvname FROM pg_foreign_server
            UNION ALL SELECT 'event trigger ' || evtname FROM pg_event_trigger WHERE (tableoid, oid) NOT IN (TABLE of_extensions)"""):
        yield f"only a superuser can create the {name}: drop it on the source, and create it in the cluster after the move"


def of_replication(source: Database, target: Database) -> Iterator[str]:
    login = source.value("SELECT quote_ident(current_user)")
    if source.value("SHOW wal_level") != "logical":
        yield "the source needs `wal_level = logical` (RDS: `rds.logical_replication = 1`) and a restart; or use `dump`"
    if not source.value("""SELECT rolsuper OR rolreplication OR pg_has_role(to_regrole('rds_replication')::oid, 'USAGE')
            FROM pg_roles WHERE rolname = current_user"""):
        yield f"{login} may not replicate: run `ALTER ROLE {login} REPLICATION` (RDS: `GRANT rds_replication TO {login}`); or use `dump`"
    workers = 1 + int(target.value("SHOW max_sync_workers_per_subscription"))
    for setting, view in ("max_replication_slots", "pg_replication_slots"), ("max_wal_senders", "pg_stat_replication"):
        needed = workers + source.value(f"SELECT count(*) FROM {view}")
        if int(source.value(f"SHOW {setting}")) < needed:
            yield f"the source needs `{setting} = {needed}` or more, and a restart"


def of_tables(source: Database) -> Iterator[str]:
    """What logical replication would leave out, or break on the source."""
    for table in source.tables():
        if table.replica_identity == "n" or not table.key and table.replica_identity != "f":
            yield (
                f"{table.name} has no key for replication, so updates would fail on the source: add a primary key, "
                f"or run `ALTER TABLE {table.name} REPLICA IDENTITY FULL`"
            )
        elif not table.key:
            try:
                source.run(f"SELECT DISTINCT (NULL::{table.name}).*")
            except psycopg2.errors.UndefinedFunction:
                yield f"{table.name} has no key, and a column whose values cannot be compared, such as json: add a primary key"
    for name in source.relations("relkind = 'r' AND relpersistence = 'u'"):
        yield f"{name} is unlogged, and would arrive empty: run `ALTER TABLE {name} SET LOGGED`; or use `dump`"
    if has_large_objects(source):
        yield "the source has large objects, which are not replicated: store them as bytea; or use `dump --one-way`"


def has_large_objects(database: Database) -> bool:
    return bool(database.value("SELECT EXISTS (TABLE pg_largeobject_metadata)"))


def of_fence(source: Database, ignored: list[str]) -> Iterator[str]:
    for role in sorted({role for _, role in source.clients(ignored, "pg_has_role(oid, current_user, 'USAGE')")}):
        yield (
            f"{role} is connected to the source, and cannot be locked out, as a superuser or with the move's own login: "
            f"stop that client; or, if it never writes, add `--ignore {role}`"
        )
    if source.clients(ignored, "NOT (rolsuper OR pg_has_role(oid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE'))"):
        login = source.value("SELECT quote_ident(current_user)")
        yield f"{login} cannot end the sessions of other roles: on the source, run `GRANT pg_signal_backend TO {login}`"


def of_way_back(source: Database) -> Iterator[str]:
    try:
        source.run("SET session_replication_role = replica; RESET session_replication_role")
    except psycopg2.errors.InsufficientPrivilege:
        login = source.value("SELECT quote_ident(current_user)")
        yield (
            f"the way back has to write without firing triggers: on the source, run `GRANT SET ON PARAMETER session_replication_role TO {login}` "
            f"(RDS: `GRANT rds_superuser TO {login}`); or do without it, with --one-way"
        )
    for kind in sorted({kind for table in source.tables() for kind in (table.key or {}).values()}):
        try:
            source.run(f"SELECT key = key FROM unnest(NULL::{kind}[]) AS it (key)")
        except psycopg2.errors.UndefinedFunction:
            yield f"the way back cannot compare keys of the type {kind}: do without it, with --one-way"
    if has_large_objects(source):
        yield "the way back does not cover large objects: do without it, with --one-way"
    for name in source.relations("oid IN (SELECT tgrelid FROM pg_trigger WHERE tgenabled IN ('A', 'R'))"):
        yield f"a trigger of {name} also fires for replicated rows: make it an ordinary one with `ALTER TABLE {name} ENABLE TRIGGER ...`"


def of_schemas(source: Database, target: Database) -> Iterator[str]:
    theirs, ours = set(source.objects()), set(target.objects())
    yield from (f"the schema has changed: only the source has {name}" for name in sorted(theirs - ours))
    yield from (f"the schema has changed: only the cluster has {name}" for name in sorted(ours - theirs))


def notes(source: Database, target: Database) -> Iterator[str]:
    """What does not stop a move, but should be known before it."""
    for setting in source.column("""SELECT DISTINCT unnest(setconfig) FROM pg_db_role_setting, pg_database
            WHERE datname = current_database() AND (setdatabase = oid OR setdatabase = 0 AND setrole = datdba)"""):
        yield f"the source sets {setting.split('=')[0]} for this database or a role, which is not copied"
    for name in source.column("SELECT unnest(extconfig)::regclass::text FROM pg_extension"):
        yield f"{name} belongs to an extension: only `dump` copies the rows that you have added to it"
    if not target.value("SHOW synchronous_standby_names"):
        yield "the cluster has no synchronous replica: after a failover, rows may be missing, and the move has to start over"
