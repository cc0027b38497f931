#!/usr/bin/env bash
# run.sh speed MEGABYTES: the seconds and the peak memory of restores and copies, each after the bare tools. Not a test.
# shellcheck source=tests/servers/restore/server.sh
. /tmp/server.sh
exec 3>&1 >/dev/null
copy() { sh "$PWD/copy.sh" "$@"; }
# Of the whole container, with the live server and the repository, and without the page cache.
memory() { cat /sys/fs/cgroup/{,memory/}memory.stat 2>/dev/null | awk '$1 ~ /^(anon|rss|shmem)$/ { sum += $2 } END { print int(sum / 2^20) }' || true; }
# Microseconds. Unlike the elapsed time, they hardly depend on what else the machine runs.
cpu() { sed -n 's/^usage_usec //p' /sys/fs/cgroup/cpu.stat 2>/dev/null || sed 's/...$//' /sys/fs/cgroup/cpuacct/cpuacct.usage; }
measure() {
    sql CHECKPOINT
    pgbackrest check
    sync
    while sleep 0.5; do memory; done >samples &
    local sampler=$! began=${EPOCHREALTIME/./} used
    used=$(cpu)
    "$1"
    kill $sampler
    printf '%-18s %6.1f s %6.1f s of CPU %5d MiB\n' "$1" "$((${EPOCHREALTIME/./} - began))e-6" "$(($(cpu) - used))e-6" "$(sort -n samples | tail -n 1)" >&3
}

# bare_recovery FOLDER PORT OPTION…
bare_recovery() {
    pgbackrest restore --pg1-path="$1" --type=time --target="$target" --target-action=promote --target-timeline=current "${@:3}"
    pg_ctl -D "$1" -s -t 600 -l /tmp/bare.log -o "-p $2" start
    until PGPORT=$2 gives f 'SELECT pg_is_in_recovery()'; do sleep 0.1; done
}
bare_beside() {
    bare_recovery "$volume/bare" 5433 --archive-mode=off
    PGPORT=5433 pg_dump "$@" | bare_load
    pg_ctl -D "$volume/bare" -s -m immediate stop
    rm -r "$volume/bare"
}
bare_load() { createdb bare && psql -qX -v ON_ERROR_STOP=1 -d bare; }
scrub="UPDATE orders SET email = id || '@example.com'"

bare_table() { bare_beside -t orders --section=pre-data --section=data; }
table() { restore check-table '' orders "$target" && restore table '' orders "$target"; }
bare_database() { bare_beside; }
database() { restore check-database shop "$target" && restore database shop "$target"; }
bare_all() { stop && rm -r "$PGDATA" && bare_recovery "$PGDATA" 5432; }
all() { restore check-all "$target" && stop && rm -r "$PGDATA" && sh /etc/pgbackrest/restore.sh --yes "$target" && start; }
bare_five_tables() { bare_table; }
five_tables() { restore check-table '' "$five" "$target" && restore table '' "$five" "$target"; }
bare_switch() { :; }
# Only what happens while the server is down.
switch() { stop && PREPARED=word sh /etc/pgbackrest/restore.sh --yes "$target" && start; }
bare_plain_copy() { pg_dump | bare_load; }
plain_copy() { copy send shop | copy receive shop; }
bare_scrubbed_copy() { bare_plain_copy && PGDATABASE=bare sql "$scrub"; }
scrubbed_copy() { copy send shop | copy receive shop "$scrub"; }

repository pgbackrest --stanza=pg stanza-create
sql "CREATE TABLE orders AS SELECT id, md5(id::text) AS email, repeat(md5((-id)::text), 12) AS note FROM generate_series(1, $1 * 2000) AS id" \
    'CREATE TABLE a AS TABLE orders LIMIT 1000; CREATE TABLE b AS TABLE a; CREATE TABLE c AS TABLE a; CREATE TABLE d AS TABLE a' \
    'ALTER TABLE orders ADD PRIMARY KEY (id)' 'VACUUM FREEZE' 'ALTER SYSTEM SET fsync = on' 'SELECT pg_reload_conf()'
backups copy pg
sleep 1
target=$(now) five=$'orders\na\nb\nc\nd'
sql "SELECT pg_database_size('shop') / 1000000 || ' MB' FROM pg_current_xact_id()" >&3
shift
[ $# -gt 0 ] || set -- table five_tables database all switch plain_copy scrubbed_copy
for task; do
    measure "bare_$task"
    dropdb --if-exists bare 2>/dev/null
    [ "$task" != switch ] || restore prepare "$target" word
    measure "$task"
    restore discard
    sql 'DROP TABLE IF EXISTS orders_restored' 'DROP DATABASE IF EXISTS shop_restored' 2>/dev/null
done
