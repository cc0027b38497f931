#!/usr/bin/env bash
# One PostgreSQL server and its repository, in a container of the backup image. /tmp/product is the compiler's folder of that name.
set -Eeuo pipefail
volume=/var/lib/postgresql/data
export PGDATA=$volume/pgdata PGBACKREST_STANZA=pg PGDATABASE=shop LINK_SECRET=secret LINK_ADDRESS=127.0.0.1
mkdir /tmp/program
cd /tmp/program
cp /tmp/product/postgres/common/archive/*.{sh,py} /etc/pgbackrest/
cp /tmp/product/backups/files/*.py /etc/pgbackrest/{link.sh,recover.sh,corruption.py} /tmp/product/postgres/common/files/own.sh .
sed '/{{#/,/{{\//d; s/{{[a-z]*}}//' /tmp/product/postgres/common/files/member.sh.hbs >member.sh
sed "s/{{\(repository\|bind\)}}/127.0.0.1/; s/{{.*port}}/8432/; s/{{queue}}/1GiB/; s/{{stanza}}/pg/; s|{{folder}}|$PGDATA|; s/{{sql}}/5432/" \
    /tmp/product/postgres/common/archive/member.conf.hbs >/etc/pgbackrest/pgbackrest.conf
# Every backup is a full one, and only one is kept: retention by time begins at a day.
echo '{"cluster": "test", "target": "hosts", "s3": null, "s3_uri_style": null, "stores": {"pg": {"archives": ["pg"], "full_seconds": 0}}}' >backups.json
grep -v ^repo1-host /etc/pgbackrest/pgbackrest.conf |
    sed "1a repo1-path=$volume/pgbackrest\nrepo1-cipher-type=aes-256-cbc\nrepo1-bundle=y\nrepo1-retention-full=1\nstart-fast=y" >pgbackrest.conf

# Members have no passphrase, and reach the repository over TLS.
repository() { env -u PGBACKREST_STANZA PGBACKREST_CONFIG="$PWD/pgbackrest.conf" PGBACKREST_REPO1_CIPHER_PASS=one "$@"; }
backups() { repository python3 backups.py "$@"; }
metric() {
    repository python3 -c 'import archive, metrics
metrics.save("pg", "watch", archive.watch(["pg"])[0])
print(metrics.text({"stores": ["pg"]}, True))'
}
sql() { psql -qAtX -v ON_ERROR_STOP=1 "${@/#/--command=}"; }
labels() { pgbackrest info | sed -n 's/.* backup: //p'; }
start() { pg_ctl -s -t 600 -l /tmp/server.log start; }
stop() { pg_ctl -s -t 600 stop; }
trap 'echo "FAILED in line $LINENO: $(cat said)" >&2' ERR
# says CODE TEXT COMMAND...
says() {
    local code=0
    "${@:3}" >said 2>&1 || code=$?
    [[ $code == "$1" ]] && grep -F -- "$2" said
}
table='"Cold ones"'

touch /tmp/kept
sh link.sh /tmp/link
repository pgbackrest server &
initdb --no-sync --data-checksums --auth=trust >/dev/null
printf '%s\n' fsync=off autovacuum=off archive_mode=on "archive_command='pgbackrest archive-push %p'" >>"$PGDATA/postgresql.conf"
start
createdb shop
sql "CREATE TABLE $table AS SELECT generate_series(1, 5000) AS id" "VACUUM FREEZE $table" 'CREATE TABLE orders AS SELECT 1 AS id'
file=$(sql "SELECT pg_relation_filepath('$table')")

echo "--- a clean backup as 0.3.0 made it, a failover, and a corrupt page"
repository pgbackrest --stanza=pg stanza-create
repository pgbackrest --stanza=pg backup --type=full
clean=$(labels)
says 0 'backup_corrupt{store="pg"} 0' metric
stop
printf 'bit rot!' | dd of="$PGDATA/$file" bs=1 seek=$((5 * 8192 + 4000)) conv=notrunc status=none
touch "$PGDATA/standby.signal"
start
pg_ctl -s -t 600 promote
between=$(sql 'INSERT INTO orders VALUES (2)' 'SELECT pg_walfile_name(pg_switch_wal())')
says 1 'invalid page' sql "SELECT count(*) FROM $table"
says 1 "has corrupt pages in $file; the last clean one is $clean" backups copy pg
says 0 "has corrupt pages in $file" backups compare
says 0 'backup_corrupt{store="pg"} 1' metric
says 0 'pg-1 has read corrupt pages in shop' sh "$PWD/own.sh" pg-1
sleep 1
moment=$(sql 'INSERT INTO orders VALUES (3)' 'SELECT now()')

echo "--- the clean backup and its WAL give every row"
says 0 "restoring the clean backup $clean" sh /etc/pgbackrest/one-database.sh shop "$moment"
[[ $(PGDATABASE=shop_restored sql "SELECT count(*), (SELECT count(*) FROM orders) FROM $table") == '5000|3' ]]

echo "--- damaged WAL after the clean backup is not taken for its end"
segment=$(find "$volume/pgbackrest/archive" -name "$between-*")
cp "$segment" segment
echo damaged >"$segment"
says 1 "table public.$table in the database shop" backups try pg
grep 'That WAL file is damaged' said

echo "--- after a gap, the corrupt backup gives all but one page"
rm "$segment"
position=$(sql "ALTER TABLE $table RENAME TO renamed" 'SELECT pg_current_wal_insert_lsn()' "ALTER TABLE renamed RENAME TO $table")
says 0 'table public.renamed in the database shop' sh /etc/pgbackrest/one-table.sh shop renamed "$position"
[[ $(sql 'SELECT count(*) FROM renamed') == $((5000 - 226)) ]]
grep 'no clean backup has all the WAL' said
cp segment "$segment"

echo "--- a restore in place repairs the server, and backups expire again"
sql 'INSERT INTO orders VALUES (4)'
stop
says 0 "restoring the clean backup $clean" sh /etc/pgbackrest/restore.sh <<<yes
start
[[ $(sql "SELECT count(*), (SELECT count(*) FROM orders) FROM $table") == '5000|4' ]]
says 0 'is complete' backups copy pg
says 0 'backup_corrupt{store="pg"} 0' metric
[[ $(labels | wc -l) == 1 && $(labels) != "$clean" ]]
sh "$PWD/own.sh" pg-1 >said
[[ $(<said) != *corrupt* ]]
