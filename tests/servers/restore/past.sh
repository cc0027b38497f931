#!/usr/bin/env bash
# The recovered server: on a replica, for queries and dumps, and how it gives way.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
past=$volume/recovered/past
in_past() { restore enter psql -qAtX -c "$1"; }
until_gone() { while [[ -e $1 ]]; do sleep 0.1; done; }
sql 'CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id' 'CREATE TABLE other ()' "ALTER ROLE postgres PASSWORD 'secret'"
backups copy pg
sleep 1
good=$(now)
sql 'DELETE FROM orders'

echo "--- queries and dumps"
expect_output 1 'add --to TIME' in_past 'SELECT 1'
expect_output 1 'add --to TIME' restore check-table '' orders ''
restore recover "$good"
expect_output 0 1000 in_past 'SELECT count(*) FROM orders'
expect_output 1 'read-only' in_past 'DELETE FROM orders'
expect_output 0 "set to=$good" restore check-table '' orders ''
expect_output 1 'Did you mean orders?' restore check-dump '' ordres ''
restore dump '' orders '' >dump
createdb copy
pg_restore -d copy dump
PGDATABASE=copy gives '1000|' "SELECT count(*), to_regclass('other') FROM orders"
dropdb copy

echo "--- it starts again after a restart of the container, whose new server may have its old process number"
pg_ctl -D "$past/data" -s -m immediate stop
head -n 1 "$PGDATA/postmaster.pid" >"$past/data/postmaster.pid"
started=$(sql 'SELECT pg_postmaster_start_time()')
expect_output 0 1000 in_past 'SELECT count(*) FROM orders'
gives "$started" 'SELECT pg_postmaster_start_time()'

echo "--- it expires, and gives way when the disk fills"
touch -d '25 hours ago' "$past/state"
until_gone "$past"
restore recover "$good"
leave_free() { rm -f "$volume/ballast" && fallocate -l "$(($(df -Pm "$volume" | awk 'NR == 2 { print $4 }') - $1))M" "$volume/ballast"; }
leave_free 300
until_gone "$past"
expect_output 1 'free some space' restore check-recover "$good"
expect_output 1 'pg-1: This needs' restore check-room pg-1 100000000
# Room for the backup, but not for its WAL too.
leave_free $((384 + $(pgbackrest info --output=json | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["backup"][0]["info"]["size"] >> 20)') + 6))
expect_output 1 'The recovery was given up' restore recover "$good"
[[ ! -e $past ]]
rm "$volume/ballast"

echo "--- work ends with its command"
mkfifo line
# cut_when CONDITION ARGUMENT…
cut_when() {
    python3 /etc/pgbackrest/restore.py "${@:2}" <line &
    exec 8>line
    echo lifeline >&8
    until eval "$1"; do kill -0 $!; sleep 0.02; done
    exec 8>&-
    if wait $!; then exit 1; fi
}
cut_when "[[ -e $past/data/PG_VERSION ]]" recover "$good"
[[ ! -e $past ]]
restore table '' orders "$good" swap
psql -qXc 'LOCK orders IN ROW EXCLUSIVE MODE; SELECT pg_sleep(9999)' 2>/dev/null &
until gives 1 "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"; do sleep 0.02; done
cut_when "gives 1 'SELECT count(*) FROM pg_locks WHERE NOT granted'" swap-table '' orders
sql "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
gives 0 'BEGIN' 'LOCK orders' 'SELECT count(*) FROM orders' 'COMMIT'
restore discard

echo "--- a replica loads into the primary, if that admits its superuser"
if restore fits; then exit 1; fi
sed -i '/^host  *all/s/trust/scram-sha-256/' "$PGDATA/pg_hba.conf"
sql 'SELECT pg_reload_conf()'
cp -r /etc/pgbackrest /small/program
sed -i 's/^pg1-port=.*/pg1-port=5433/' /small/program/pgbackrest.conf
pg_basebackup -h 127.0.0.1 -D "$volume/replica" -R -c fast
pg_ctl -D "$volume/replica" -s -l /tmp/replica.log -o '-p 5433' start
on_replica() { python3 /small/program/restore.py "$@"; }
if on_replica fits; then exit 1; fi
on_replica recover "$good"
expect_output 1 'restore --past --discard' on_replica check-table shop orders "$good"
on_replica discard
expect_output 1 'run the command on the primary' on_replica check-table shop orders "$good"
(umask 077 && echo '*:*:*:postgres:secret' >/tmp/members)
on_replica fits
sql 'INSERT INTO orders VALUES (1), (2)'
later=$(now)
sql 'DROP TABLE orders'
expect_output 0 'is back with 2 rows' on_replica table shop orders "$later"
expect_output 0 'shop is back under' on_replica database shop ''
PGDATABASE=shop_restored gives 2 'SELECT count(*) FROM orders'
