#!/usr/bin/env bash
# Recovery targets: the list, the refusals, and restores of everything across timelines. Release 0.3.0 writes the first backups.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
sed -i 's/retention-full=1/retention-full=9/' pgbackrest.conf
sed -i 's/"stores": {/"keep_seconds": 0, &"shelf": {"program": "shelf.sh"}, /' backups.json
echo 'case $1 in copy) cp /tmp/book . ;; try) grep -q page book || exit ;; restore) cp book /tmp ;; esac; echo 1' >shelf.sh
cp backups.json pgbackrest.conf link.sh shelf.sh /tmp/0.3.0
add() { sql "INSERT INTO orders VALUES ($1)" 'SELECT now()'; }
has() { gives "$1" 'SELECT array_agg(id ORDER BY id) FROM orders'; }
# returns TARGET ROWS: from a stopped server.
returns() {
    expect_output 0 'PostgreSQL is back' sh /etc/pgbackrest/restore.sh --yes "$1"
    start
    has "$2"
}

sql 'CREATE TABLE orders (id int)'
expect_output 1 'no backup' restore check-all ''
echo 'first page' >/tmp/book
for store in pg shelf; do repository python3 /tmp/0.3.0/backups.py copy $store; done
sleep 1
first=$(add 1)

echo "--- refusals"
expect_output 1 'in the future' restore check-all '2999-01-01 00:00:00+00'
expect_output 1 'before the oldest backup' restore check-all '2001-01-01 00:00:00+00'
grep '^  from 20.* to 20' printed
expect_output 1 'is not a time' restore check-all soon
expect_output 1 'stop all members first' sh /etc/pgbackrest/restore.sh --yes "$first"
for store in pg shelf; do
    expect_output 1 'another passphrase' repository env PGBACKREST_REPO1_CIPHER_PASS=two python3 backups.py can-restore $store ''
done
cp -r /etc/pgbackrest /small/program
sed -i 's|^pg1-path=.*|pg1-path=/small/pgdata|' /small/program/pgbackrest.conf
expect_output 1 'free some space' python3 /small/program/restore.py check-disk "$first"
expect_output 1 'Check that the repository runs' env PGBACKREST_REPO1_HOST_PORT=1 PGBACKREST_IO_TIMEOUT=1 python3 /etc/pgbackrest/restore.py check-all ''

echo "--- another store: the chosen backup is tested, and outlives its retention"
expect_output 1 'no backup of shelf from that time' backups can-restore shelf '2001-01-01 00:00:00+00'
expect_output 0 'passed a restore test' backups can-restore shelf ''
chosen=$(sed -n 's/^set backup=//p' printed)
echo torn >/tmp/book
backups copy shelf
expect_output 1 'try exited' backups can-restore shelf ''
backups restore shelf "$chosen" --yes
grep first /tmp/book

echo "--- a failover, a target that is too early, and then a later one"
stop
touch "$PGDATA/standby.signal"
start
pg_ctl -s -t 600 promote
second=$(add 2)
expect_output 0 "WAL up to $second" restore check-all "$second"
grep 'lose what was written since' printed
# Only this volume has the last row.
add 3
pg_ctl -s -m immediate stop
stopped=$(date -u '+%F %T.%6N+00')
archived=$(pgbackrest info)
expect_output 1 'before the oldest backup' sh /etc/pgbackrest/restore.sh --yes '2001-01-01 00:00:00+00'
[[ $(pgbackrest info) == "$archived" ]]
returns "$first" '{1}'
backups copy pg
sleep 1
between=$(add 4)
stop
returns "$second" '{1,2}'

echo "--- the end of each abandoned timeline, and the end of the newest"
add 5
stop
returns "$stopped" '{1,2,3}'
expect_output 0 'has the 2 rows' restore table '' orders "$between"
gives 5 'SELECT sum(id) FROM orders_restored'
add 6
stop
expect_output 1 'ends before' restore check-all "$(date -u '+%F %T.%6N+00')"
rm -r "$PGDATA"
expect_output 0 'its last transaction' restore check-all ''
returns '' '{1,2,3,6}'

echo "--- a gap"
before=$(add 7)
add 8
sql 'SELECT pg_switch_wal()'
within=$(add 9)
lost=$(sql 'SELECT pg_walfile_name(pg_switch_wal())')
pgbackrest check
find "$volume/pgbackrest/archive" -name "$lost-*" -delete
expect_output 1 'in a gap' restore check-all "$within"
expect_output 0 'has a gap there' restore check-all ''
expect_output 0 "WAL up to $before" restore check-all "$before"
backups copy pg
sleep 1
expect_output 0 'Uses the backup' restore check-all "$(now)"
backups list pg json | python3 -c 'import json, sys
listed = json.load(sys.stdin)
assert [backup["kind"] for backup in listed["backups"]].count("full") == 3 and len(listed["recoverable"]) == 2 and not listed["restore_test"], listed'
expect_output 0 'last restore test: none yet' backups list
cat printed
[[ $(grep -c ' full .* MiB' printed) == 3 && $(grep -c 'recovery from' printed) == 2 ]]
grep superseded printed

echo "--- a database that was moving in"
sql "CREATE SCHEMA lurus_move; COMMENT ON SCHEMA lurus_move IS '{\"phase\": \"following\"}'" \
    "CREATE SUBSCRIPTION lurus_move_1 CONNECTION 'host=/nowhere' PUBLICATION lurus_move WITH (connect = false, slot_name = NONE)"
following=$(now)
expect_output 0 'shop is moving in' restore check-all "$following"
sql 'DROP SCHEMA lurus_move' "ALTER DATABASE shop SET move_in.switched_at = $(date +%s.%N)"
expect_output 0 'shop moved in at' restore check-all "$following"
expect_output 0 'shop moved in at' restore check-database shop "$following"
[[ $(restore check-all "$(now)") != *warning* ]]
stop
expect_output 0 'in the middle of its move' sh /etc/pgbackrest/restore.sh --yes "$following"
[[ $(<printed) != *'CREATE SUBSCRIPTION'* ]]
