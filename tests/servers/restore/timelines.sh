#!/usr/bin/env bash
# A standby is promoted although another one has been before. A copy of the data directory stands for it.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
sed -n '/^promote()/,/^}/p' /tmp/product/postgres/common/files/member.sh.hbs >>member.sh
sql "ALTER SYSTEM SET archive_command = 'sh /etc/pgbackrest/push.sh %p'" 'SELECT pg_reload_conf()' 'CREATE TABLE orders (id int)'
add() { sql "INSERT INTO orders VALUES ($1)" 'SELECT now()'; }
has() { gives "$1" 'SELECT array_agg(id ORDER BY id) FROM orders'; }
is_on() { gives "$1" 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)'; }
member() { sh -c ". ./member.sh; $1"; }
start_standby() { rm -r "$PGDATA" && cp -a "$volume/standby" "$PGDATA" && start; }
reports() { for _ in $(seq 60); do expect_output 0 "$1" sh "$PWD/own.sh" pg-1 && return || sleep 0.5; done; return 1; }
backups copy pg
add 1
stop
touch "$PGDATA/standby.signal"
cp -a "$PGDATA" "$volume/standby"
start
expect_output 0 t member promote
add 2
is_on 00000002
stop

echo "--- a plain promotion takes the timeline again, and the conflict is reported"
start_standby
pg_ctl -s promote
add 3
is_on 00000002
sql 'SELECT pg_switch_wal()'
reports 'pg-1 cannot archive WAL, so backups fail: the archive has another 00000002'
pg_ctl -s -m immediate stop
rm /tmp/archive-away

echo "--- an interrupted promotion leaves a placeholder, which is removed"
start_standby
member 'skip_timelines 2'
sh "$PWD/own.sh" "this member"
[[ -e $PGDATA/pg_wal/00000002.history ]]
stop
expect_output 1 'did not start in time' pg_ctl -s -t 2 -l /tmp/server.log start
sh "$PWD/own.sh" "this member" 2>/dev/null || true
timeout 60 sh -c 'while pg_ctl status >/dev/null; do sleep 0.2; done'
start

echo "--- the runbook's promotion takes the next one, and restores cross the skipped one"
expect_output 0 t member promote
is_on 00000003
add 4
sleep 1
moment=$(add 5)
add 6
pgbackrest check
expect_output 0 '' sh "$PWD/own.sh" pg-1
if grep 'cannot archive' printed; then exit 1; fi
stop
expect_output 0 'PostgreSQL is back' sh /etc/pgbackrest/restore.sh --yes "$moment"
start
has '{1,4,5}'
is_on 00000004

echo "--- a repository that stays away is reported with the error"
pgbackrest check
mv "$volume/pgbackrest/archive/pg/"{,.away-}"$(basename "$volume"/pgbackrest/archive/pg/*-1)"
chmod 500 "$volume/pgbackrest/archive/pg"
add 7
segment=$(sql 'SELECT pg_walfile_name(pg_switch_wal())')
touch -d '3 minutes ago' "$PGDATA/pg_wal/archive_status/$segment.ready"
reports 'follow "WAL archiving is failing" in the runbook'
grep -F 'Permission denied' printed
