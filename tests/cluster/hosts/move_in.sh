#!/usr/bin/env bash
# Moving in on a real target: a running cluster gets a source, reaches it, and writes back to it. The array `rollout` deploys.
# shellcheck disable=SC2154

source_folder=$work/source
source_bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | head -n 1)

move() { lurus move "$moving_cluster" --on "$moving_target" "$@" --yes </dev/null; }
in_primary() { lurus exec "$moving_cluster" pg --on "$moving_target" -- "$@" </dev/null; }
in_cluster() { in_primary psql -XAt shop -c "$1"; }
in_source() { "${outside[@]}" psql -XAtq -v ON_ERROR_STOP=1 --host "$source_folder" legacy "$@"; }
order() { in_source --user legacy -c "INSERT INTO orders (customer, note) VALUES (4, 'größe')"; }

# start_source CLUSTER TARGET WORD…: the source is this machine's PostgreSQL, and the words run a program at 10.0.9.14.
start_source() {
    moving_cluster=$1 moving_target=$2 outside=("${@:3}" runuser -u postgres -- env --chdir /)
    install --directory --owner postgres --mode 700 "$source_folder"
    "${outside[@]}" "$source_bin/initdb" --no-sync --locale C.UTF-8 --auth trust "$source_folder" >/dev/null
    "${outside[@]}" openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=10.0.9.14 -addext subjectAltName=IP:10.0.9.14 \
        -keyout "$source_folder/server.key" -out "$source_folder/server.crt" 2>/dev/null
    echo 'host all all 0.0.0.0/0 scram-sha-256' >>"$source_folder/pg_hba.conf"
    "${outside[@]}" "$source_bin/pg_ctl" start --silent -D "$source_folder" --log "$source_folder/log" \
        -o "-h 10.0.9.14 -k $source_folder -c wal_level=logical -c ssl=on"
    "${outside[@]}" createdb --host "$source_folder" legacy
    in_source <tests/servers/move_in/legacy.sql
}

# add_source NAME=VALUE…
add_source() {
    describe "$@"
    refuses PG_SOURCE_SHOP_PASSWORD "${rollout[@]}" --yes
    lurus secrets set "$moving_cluster" PG_SOURCE_SHOP_PASSWORD <<<"it's a:\$ecret\\ ü"
    "${rollout[@]}" --yes
    eventually move check
}

switch_to_cluster() {
    order
    eventually expect_output "is ready to switch" move status
    expect_output "postgresql://app:PASSWORD@" move status
    expect_output "The cluster takes the writes" move switch
    if order; then fail "the source is not fenced"; fi
}

back_to_source() {
    local rows='SET TIME ZONE UTC; SELECT count(*), md5(string_agg(it::text, NULL ORDER BY id)) FROM orders AS it'
    in_cluster "INSERT INTO orders (customer, note) VALUES (4, '订单')"
    eventually expect_output 订单 in_source -c 'SELECT max(note) FROM orders'
    expect_output "The source takes the writes" move back
    expect_output '2002|' in_cluster "$rows"
    grep -qxF "$(in_source -c "$rows")" "$work/printed" || fail "the two sides differ"
    order
}

finish_move() {
    move finish
    [ -z "$(in_source -c 'TABLE pg_replication_slots')" ] || fail "a slot is left on the source"
    "${outside[@]}" "$source_bin/pg_ctl" stop --silent -D "$source_folder"
}

# move_in CLUSTER TARGET WORD…: in and out again, undisturbed.
move_in() {
    start_source "$@"
    add_source 'SOURCE_URL=postgresql://mover@10.0.9.14/legacy?sslmode=disable'
    move start
    switch_to_cluster
    back_to_source
    finish_move
}

# Writes to whichever side accepts it, and notes each acknowledged number, until the file `writes` is gone.
write_to_either_side() {
    local number=0 password side
    password=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/generated/$moving_cluster/.env")
    while [ -e "$work/writes" ]; do
        for side in legacy:legacy@10.0.9.14/legacy "app:$password@10.0.9.11:5000/shop"; do
            number=$((number + 1))
            if timeout 20 "${within[@]}" psql -Xq "postgresql://$side" -c "INSERT INTO numbers VALUES ($number)" 2>/dev/null; then
                echo "$number ${side##*/}"
            fi
        done
        sleep 0.2
    done >"$work/acknowledged"
}

has_standbys() { [ "$(in_cluster "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'")" = 2 ]; }

kill_primary() {
    local number
    eventually has_standbys
    number=$(in_primary sed -n 's/^name: pg-//p' /etc/patroni/patroni.yml | tr -dc 0-9)
    on "node-$number" docker kill "lurus-$moving_cluster-pg-$number-1"
    eventually in_cluster "SELECT txid_current()"
    on "node-$number" docker start "lurus-$moving_cluster-pg-$number-1"
    eventually has_standbys
}

# move_in_through_failovers CLUSTER WORD…: the same on hosts, with TLS to the source, a client that writes, and a migration that has to wait.
# The first failover finds one table half copied, and the others streaming. The second follows the switch.
move_in_through_failovers() {
    local client host locks="SELECT 'granted ' || granted FROM pg_locks WHERE locktype = 'advisory' AND objid = 1"
    start_source "$1" hosts "${@:2}"
    # The copy of `slow` stops halfway for as long as a session of the cluster holds the advisory lock.
    in_source --user legacy <<'END'
CREATE FUNCTION passes(int) RETURNS bool LANGUAGE sql AS 'SELECT pg_advisory_xact_lock_shared(1) WHERE $1 = 5000; SELECT true';
CREATE TABLE slow (id int PRIMARY KEY CHECK (passes(id)));
INSERT INTO slow SELECT generate_series(1, 10000);
CREATE TABLE numbers (id int PRIMARY KEY);
END
    add_source SOURCE_URL=postgresql://mover@10.0.9.14/legacy "SOURCE_CA=$(<"$source_folder/server.crt")"
    touch "$work/writes"
    write_to_either_side &
    client=$!
    in_cluster "SELECT pg_advisory_lock(1), pg_sleep(3600)" >/dev/null 2>&1 &
    eventually expect_output "granted true" in_cluster "$locks"
    move start
    eventually expect_output "granted false" in_cluster "$locks"
    eventually expect_output "Still copying: public.slow." move status
    refuses "still being copied" move switch
    describe MIGRATION=yes
    refuses "migrations are refused" "${rollout[@]}" --yes

    kill_primary
    switch_to_cluster
    expect_output "rows 10000" in_cluster "SELECT 'rows ' || count(*) FROM slow"
    kill_primary
    back_to_source

    rm "$work/writes"
    wait $client
    grep -q ' shop$' "$work/acknowledged" || fail "the client has never written to the cluster"
    in_source -c 'TABLE numbers' >"$work/kept"
    if cut -d ' ' -f 1 "$work/acknowledged" | grep -vxFf "$work/kept"; then fail "these acknowledged writes are lost"; fi
    echo "figures: the move lost none of $(wc -l <"$work/acknowledged") acknowledged writes"
    finish_move

    describe SOURCE_URL=none
    "${rollout[@]}" --yes
    in_cluster "TABLE migrated"
    for host in "${hosts[@]}"; do
        if on "$host" grep -rlsF '$ecret' /opt/lurus /var/lib/docker/containers; then fail "$host still has the source's password"; fi
    done
}
