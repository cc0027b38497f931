#!/usr/bin/env bash
# A corrupt page is reported and survived.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
table='"Cold ones"'
sql "CREATE TABLE $table AS SELECT generate_series(1, 5000) AS id" "VACUUM FREEZE $table" 'CREATE TABLE orders AS SELECT 1 AS id'
file=$(sql "SELECT pg_relation_filepath('$table')")

echo "--- a clean backup as 0.3.0 made it, a failover, and a corrupt page"
repository pgbackrest --stanza=pg stanza-create
repository pgbackrest --stanza=pg backup --type=full
clean=$(labels)
expect_output 0 'backup_corrupt{store="pg"} 0' metric
stop
printf 'bit rot!' | dd of="$PGDATA/$file" bs=1 seek=$((5 * 8192 + 4000)) conv=notrunc status=none
touch "$PGDATA/standby.signal"
start
pg_ctl -s -t 600 promote
between=$(sql 'INSERT INTO orders VALUES (2)' 'SELECT pg_walfile_name(pg_switch_wal())')
expect_output 1 'invalid page' sql "SELECT count(*) FROM $table"
expect_output 1 "has corrupt pages in $file; the last clean one is $clean" backups copy pg
expect_output 0 "has corrupt pages in $file" backups compare
expect_output 0 'backup_corrupt{store="pg"} 1' metric
expect_output 0 'pg-1 has read corrupt pages in shop' sh "$PWD/own.sh" pg-1
sleep 1
moment=$(sql 'INSERT INTO orders VALUES (3)' 'SELECT now()')

echo "--- the clean backup and its WAL give every row"
expect_output 0 "restoring the clean backup $clean" sh /etc/pgbackrest/one-database.sh shop "$moment"
[[ $(PGDATABASE=shop_restored sql "SELECT count(*), (SELECT count(*) FROM orders) FROM $table") == '5000|3' ]]

echo "--- damaged WAL after the clean backup is not taken for its end"
segment=$(find "$volume/pgbackrest/archive" -name "$between-*")
cp "$segment" segment
echo damaged >"$segment"
expect_output 1 "table public.$table in the database shop" backups try pg
grep 'That WAL file is damaged' printed

echo "--- after a gap, the corrupt backup gives all but one page"
rm "$segment"
position=$(sql "ALTER TABLE $table RENAME TO renamed" 'SELECT pg_current_wal_insert_lsn()' "ALTER TABLE renamed RENAME TO $table")
expect_output 0 'table public.renamed in the database shop' sh /etc/pgbackrest/one-table.sh shop renamed "$position"
[[ $(sql 'SELECT count(*) FROM renamed') == $((5000 - 226)) ]]
grep 'no clean backup has all the WAL' printed
restore prepare "$position" word
grep -F "|$(labels | tail -n 1)|" "$volume/recovered/prepared/run/route"
restore discard
cp segment "$segment"

echo "--- a restore in place repairs the server, and backups expire again"
sql 'INSERT INTO orders VALUES (4)'
stop
expect_output 0 "restoring the clean backup $clean" sh /etc/pgbackrest/restore.sh <<<yes
start
[[ $(sql "SELECT count(*), (SELECT count(*) FROM orders) FROM $table") == '5000|4' ]]
expect_output 0 'is complete' backups copy pg
expect_output 0 'backup_corrupt{store="pg"} 0' metric
[[ $(labels | wc -l) == 1 && $(labels) != "$clean" ]]
sh "$PWD/own.sh" pg-1 >printed
[[ $(<printed) != *corrupt* ]]
