#!/usr/bin/env bash
# What moving in needs from a target: a running cluster gets a source, reaches it, and writes back to it. `tests/xtask/move_in` has the failovers.
# shellcheck disable=SC2154

# move_in CLUSTER TARGET WORD…: the source is this machine's PostgreSQL, and the words run a program at 10.0.9.14. The array `rollout` deploys.
move_in() {
    local folder=$work/source bin outside=("${@:3}" runuser -u postgres -- env --chdir /) primary=(lurus exec "$1" pg --on "$2" --)
    local rows='SELECT count(*), md5(string_agg(it::text, NULL ORDER BY id)) FROM orders AS it'
    bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | head -n 1)
    local place=("$1" --on "$2")
    move() { lurus move "${place[@]}" "$1" --yes </dev/null; }
    in_cluster() { "${primary[@]}" psql -XAt shop -c "$1" </dev/null; }
    in_source() { "${outside[@]}" psql -XAtq -v ON_ERROR_STOP=1 --host "$folder" legacy "$@"; }
    order() { in_source --user legacy -c "INSERT INTO orders (customer, note) VALUES (4, 'größe')"; }

    install --directory --owner postgres --mode 700 "$folder"
    "${outside[@]}" "$bin/initdb" --no-sync --locale C.UTF-8 --auth trust "$folder" >/dev/null
    echo 'host all all 0.0.0.0/0 scram-sha-256' >>"$folder/pg_hba.conf"
    "${outside[@]}" "$bin/pg_ctl" start --silent -D "$folder" --log "$folder/log" -o "-h 10.0.9.14 -k $folder -c wal_level=logical"
    "${outside[@]}" createdb --host "$folder" legacy
    in_source <tests/servers/move_in/legacy.sql

    describe 'SOURCE_URL=postgresql://mover@10.0.9.14/legacy?sslmode=disable'
    refuses PG_SOURCE_SHOP_PASSWORD "${rollout[@]}" --yes
    lurus secrets set "$1" PG_SOURCE_SHOP_PASSWORD <<<"it's a:\$ecret\\ ü"
    "${rollout[@]}" --yes
    eventually move check
    move start
    order
    eventually says "is ready to switch" move status
    says "postgresql://app:PASSWORD@" move status
    says "The cluster takes the writes" move switch
    if order; then fail "the source is not fenced"; fi
    in_cluster "INSERT INTO orders (customer, note) VALUES (4, '订单')"
    eventually says 订单 in_source -c 'SELECT max(note) FROM orders'
    says "The source takes the writes" move back
    says '2002|' in_cluster "SET TIME ZONE UTC; $rows"
    grep -qxF "$(in_source -c "SET TIME ZONE UTC; $rows")" "$work/said" || fail "the two sides differ"
    order
    move finish
    [ -z "$(in_source -c 'TABLE pg_replication_slots')" ] || fail "a slot is left on the source"
    "${outside[@]}" "$bin/pg_ctl" stop --silent -D "$folder"
}
