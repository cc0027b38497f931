#!/usr/bin/env bash
# Tables with random features come back in each way. SEEDS has the seeds. The judge is a plain pg_dump of the schema, and a digest of each
# table's sorted rows.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
copy() { sh "$PWD/copy.sh" "$@"; }
schema() { pg_dump --schema-only --no-privileges --exclude-table='*_before' | grep -vE '^(--|\\|$)' | sort; }
rows() {
    psql -qAtX -v ON_ERROR_STOP=1 <<'SQL' | sort | md5sum
SELECT format('SELECT %L || it::text FROM ONLY %s AS it', oid::regclass, oid::regclass) FROM pg_class
WHERE relkind IN ('r', 'm') AND oid >= 16384 AND relname !~ '_before$' \gexec
SQL
}
is_as_before() { schema | diff before.sql - >printed && [[ $(rows) == "$digest" ]]; }
each() { while read -r table; do printf "$1;" "\"$table\""; done <<<"$names"; }

# The source of the tests of `move` is in every dump too.
sed '/^ALTER DATABASE/d; s/^SET ROLE legacy/GRANT CREATE ON DATABASE shop TO legacy; GRANT CREATE ON SCHEMA public TO legacy; &/' /tmp/move_in/legacy.sql |
    psql -qX -v ON_ERROR_STOP=1 >/dev/null
for seed in ${SEEDS:-1}; do
    echo "--- seed $seed"
    python3 /tmp/tables_of_seed.py "$seed" >tables.sql
    names=$(sed -n 's/^-- table //p' tables.sql)
    PGUSER=app psql -qX -v ON_ERROR_STOP=1 -f tables.sql
    backups copy pg
    sleep 1
    schema >before.sql
    digest=$(rows)
    restore recover "$(now)"
    for way in merge swap; do
        sql 'SET session_replication_role = replica' "$(each 'DELETE FROM %s AS it WHERE hashtext(it::text) %% 3 = 0')"
        [[ $(rows) != "$digest" ]]
        restore table '' "$names" '' $way
        restore $way-table '' "$names"
        is_as_before
    done
    sql "$(each 'DROP TABLE %s CASCADE')" "$(names=${names//$'\n'/$'_before\n'}_before each 'DROP TABLE %s')" 2>/dev/null
    restore table shop "$names" ''
    is_as_before
    restore database shop ''
    PGDATABASE=shop_restored is_as_before
    restore discard-database shop
    copy send shop >dump
    copy load shop <dump
    [[ $(PGDATABASE=_restore_incoming rows) == "$digest" ]]
    dropdb _restore_incoming
done
