#!/usr/bin/env bash
# A standby misses more WAL than its primary retains. It runs beside the primary, with the command line of `Streaming`.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
standby=$volume/standby
sed "s|^data=.*|data=$standby|" member.sh | cat - /etc/pgbackrest/fetch.sh >standby.sh
sed "s|^pg1-path=.*|pg1-path=$standby|" /etc/pgbackrest/pgbackrest.conf >standby.conf
on_standby() { PGPORT=5433 "$@"; }
start_standby() {
    PGBACKREST_CONFIG=$PWD/standby.conf pg_ctl -D "$standby" -s -l /tmp/standby.log start -o "-p 5433 -c wal_retrieve_retry_interval=500ms \
        -c archive_mode=off -c primary_conninfo='host=127.0.0.1 user=postgres' -c primary_slot_name=standby \
        -c restore_command='. $PWD/standby.sh && fetch_wal pg %f %p || exit 1'"
}
stop_standby() { pg_ctl -D "$standby" -s stop; }
eventually() {
    for _ in $(seq 240); do "$@" && return || sleep 0.25; done
    tail -n 30 /tmp/standby.log
    return 1
}
streams() { gives 'streaming|reserved' 'SELECT state, wal_status FROM pg_stat_replication JOIN pg_replication_slots ON pid = active_pid'; }
has() { on_standby gives "$1" 'SELECT array_agg(id ORDER BY id) FROM orders'; }
# add ID…: each in a segment of its own.
add() { for id; do sql "INSERT INTO orders VALUES ($id)" 'SELECT pg_switch_wal()' >/dev/null; done; }
lose_slot() {
    pgbackrest check
    sql CHECKPOINT
    gives lost 'SELECT wal_status FROM pg_replication_slots'
}
sql "ALTER SYSTEM SET max_slot_wal_keep_size = '16MB'" 'SELECT pg_reload_conf()' 'CREATE TABLE orders (id int)'
backups copy pg
pg_basebackup -D "$standby" --checkpoint=fast --no-sync --create-slot --slot=standby
touch "$standby/standby.signal"
start_standby
eventually streams

echo "--- a standby whose slot was lost streams again"
stop_standby
add 1 2 3
lose_slot
start_standby
eventually streams
eventually has '{1,2,3}'
grep -q 'restored log file' /tmp/standby.log

echo "--- it follows the primary's timeline, whatever else the archive has"
stop_standby
add 4
pgbackrest check
stop
cp -a "$PGDATA" "$volume/successor"
# The former primary archives a commit that its successor lacks.
pg_ctl -s -l /tmp/server.log -o '-c wal_keep_size=1GB' start
add -1
pgbackrest check
stop
mv "$PGDATA" "$volume/former"
mv "$volume/successor" "$PGDATA"
touch "$PGDATA/standby.signal"
start
sh -c '. ./member.sh; skip_timelines 2'
pg_ctl -s promote
add 5 6 7
lose_slot
echo '# skipped' >00000004.history
pgbackrest archive-push --reset-archive-push-queue-max "$PWD/00000004.history"
# The segment with the switch cannot be read at first, and the former primary's has the same number.
switch=$(find "$volume/pgbackrest/archive" -type f -name '00000003????????????????-*' | sort | head -n 1)
mv "$switch" switch
start_standby
is_waiting() { (($(grep -c "${1:0:24} has already been removed" /tmp/standby.log || true) > 3)); }
eventually is_waiting "${switch##*/}"
has '{1,2,3,4}'
mv switch "$switch"
eventually streams
eventually has '{1,2,3,4,5,6,7}'

echo "--- so does the former primary after pg_rewind, which leaves it its abandoned WAL"
stop_standby
rm -r "$standby"
mv "$volume/former" "$standby"
pg_rewind --target-pgdata="$standby" --source-server=dbname=postgres --no-sync 2>printed
touch "$standby/standby.signal"
start_standby
eventually streams
eventually has '{1,2,3,4,5,6,7}'

echo "--- neither a start nor a promotion asks a silent repository"
python3 -c 'import socket
server, held = socket.create_server(("127.0.0.1", 8433)), []
while held.append(server.accept()) is None: open("asked", "w").close()' &
sed -i 's/^repo1-host-port=.*/repo1-host-port=8433/' standby.conf
stop_standby
sql 'ALTER SYSTEM RESET max_slot_wal_keep_size' 'SELECT pg_reload_conf()'
add 8 9
start_standby
eventually has '{1,2,3,4,5,6,7,8,9}'
pg_ctl -s -m immediate stop
pg_ctl -D "$standby" -s promote
on_standby gives 00000004 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)'
[[ ! -e asked ]]
