#!/usr/bin/env bash
# All databases are recovered beside the live ones, and take their place afterwards.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
sed -i 's/retention-full=1/retention-full=9/' pgbackrest.conf
add() { sql "INSERT INTO orders VALUES ($1)" 'SELECT now()'; }
has() { gives "$1" 'SELECT array_agg(id ORDER BY id) FROM orders'; }
switch() { PREPARED=$1 sh /etc/pgbackrest/restore.sh --yes "$2"; }
sql 'CREATE TABLE orders (id int)'
# As if an image with another ICU had written it.
sql "CREATE COLLATION former (provider = icu, locale = 'en', version = '1')" 'CREATE TABLE words (word text COLLATE former PRIMARY KEY)'
expect_output 0 'collation former has the version 1,' sh "$PWD/differences.sh"
grep 'procedure refresh-collations pg$' printed
backups copy pg
older=$(labels)
fail_over() {
    stop
    touch "$PGDATA/standby.signal"
    start
    pg_ctl -s -t 600 promote
}
# The older backup is then on another timeline.
fail_over
add 1
backups copy pg
sleep 1
first=$(add 2)
add 3

# Otherwise each damaged file is tried for half a minute.
export PGBACKREST_JOB_RETRY=0
echo "--- a damaged backup falls back to the one before it, but fails the restore test"
for bundle in "$volume/pgbackrest/backup/pg/$(labels | tail -n 1)"/bundle/*; do dd if=/dev/zero of="$bundle" bs=1k count=64 conv=notrunc status=none; done
expect_output 1 'could not be restored' backups try pg
expect_output 0 'serves during the recovery' restore check-disk "$first"
expect_output 0 "is damaged, so $older" restore prepare "$first" one
has '{1,2,3}'
add 4
restore check-switch one
expect_output 1 'has been deleted meanwhile' restore check-switch another

echo "--- the switch copies nothing, keeps the replaced data, and can be repeated"
stop
expect_output 0 'PostgreSQL is back' switch one "$first"
grep 'shop is reindexed' printed
date -d "$(found restored.pg | grep '+00$' || echo none)"
if grep copied printed; then exit 1; fi
[[ -e $volume/replaced/PG_VERSION ]]
# Patroni would keep a limit that has been lowered since.
pg_controldata | grep -E '^max_connections setting: +20$'
restored=$(stat -c %i "$PGDATA")
switch one "$first"
[[ $(stat -c %i "$PGDATA") == "$restored" ]]
start
has '{1,2}'
restore clean-up
[[ ! -e $volume/replaced && ! -e $volume/recovered ]]

echo "--- the end of the archive moves on after the recovery, through a failover"
backups copy pg
add 5
restore prepare '' two
add 6
fail_over
add 7
stop
expect_output 0 'PostgreSQL is back' switch two ''
if grep copied printed; then exit 1; fi
start
has '{1,2,5,6,7}'
restore clean-up

echo "--- a recovery that fails changes nothing"
sleep 1
moment=$(add 8)
segment=$(sql 'SELECT pg_walfile_name(pg_switch_wal())')
add 9
pgbackrest check
segment=$(find "$volume/pgbackrest/archive" -name "$segment-*")
cp "$segment" segment
echo damaged >"$segment"
expect_output 1 'damaged' restore prepare "$moment" three
[[ ! -e $volume/recovered ]]
has '{1,2,5,6,7,8,9}'
cp segment "$segment"

echo "--- Patroni's store does not answer"
mkdir /tmp/bin
printf '#!/bin/sh\nexit 1\n' >/tmp/bin/patronictl
chmod +x /tmp/bin/patronictl
PATH=/tmp/bin:$PATH expect_output 1 'Without a quorum there' env --chdir /etc/pgbackrest python3 -c 'import whole; whole.PATRONI = "/"; whole.check_disk("")'

echo "--- without room, the prompt says so, and the live data is overwritten"
fallocate -l "$(($(df -Pm "$volume" | awk 'NR == 2 { print $4 }') - 400))M" "$volume/ballast"
expect_output 0 'is down for the whole recovery' restore check-disk "$moment"
expect_output 1 'Nothing was stopped' restore prepare "$moment" four
restore prepare "$moment" four yes
stop
expect_output 1 'invalid option' sh /etc/pgbackrest/restore.sh --yes "$moment" --mistyped
[[ -e $PGDATA/global/pg_control ]]
expect_output 0 'copied' switch four "$moment"
start
has '{1,2,5,6,7,8}'
