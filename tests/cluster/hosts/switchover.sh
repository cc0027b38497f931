#!/usr/bin/env bash
# Planned switchovers with TLS required, under clients of PgBouncer and HAProxy on each host. None of them may see an error.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, psql and psycopg2.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(first_start ten_switchovers killed_in_pause long_transaction young_transaction reloaded_haproxy out_of_connections rotation)
program=shop-edited package=tests/shop
programs() { copy_programs shop shop-edited; }

log_in() { PGPASSWORD=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/generated/shop/.env") "$machines" client "$@"; }
ask() { log_in node-1 psql "host=10.0.0.11 port=6432 user=app" -XAtqc "$1"; }
primary() { ask "SELECT right(host(inet_server_addr()), 1)"; }
has_quorum() { [[ $(ask 'SHOW synchronous_standby_names') == *,* ]] && [ "$(ask 'SELECT count(*) FROM pg_stat_replication')" = 2 ]; }
count() { wc -l <"$work/transactions"; }
has_more_than() { [ "$(count)" -gt "$1" ]; }
clients_go_on() { eventually has_more_than $(($(count) + 100)); }

start_clients() {
    eventually has_quorum
    touch "$work/writes"
    : >"$work/transactions"
    for number in 1 2 3; do log_in "node-$number" python3 tests/cluster/hosts/application/switchover_clients.py "$work" "10.0.0.1$number" & done
    clients_go_on
}

stop_clients() {
    clients_go_on
    rm "$work/writes"
    wait
    echo "$(grep -c ' failed ' "$work/transactions") of $(count) transactions failed; the slowest took $(cut -d ' ' -f 2 "$work/transactions" | sort -n | tail -n 1) s"
    if grep -m 20 ' failed ' "$work/transactions"; then fail "clients have seen errors"; fi
    [ -z "$(comm -23 <(cut -d ' ' -f 3 "$work/transactions" | sort) <(ask 'TABLE marks' | sort))" ] || fail "acknowledged writes are lost"
}

first_start() {
    describe VARIANT=pooled
    get_images "$work/generated/shop/hosts/node-1"
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13
    expect_output "rolled out:" lurus rollout shop --yes
    eventually ask 'CREATE TABLE marks (id text)'
}

ten_switchovers() {
    local round before to waits=()
    start_clients
    for round in {1..10}; do
        eventually has_quorum
        before=$(count) to=()
        [ "$round" != 10 ] || to=(--to "pg-$(($(primary) % 3 + 1))")
        expect_output "is the primary now" lurus switchover shop --yes "${to[@]}"
        clients_go_on
        waits+=("$(tail -n "+$((before + 1))" "$work/transactions" | cut -d ' ' -f 2 | sort -n | tail -n 1)")
    done
    echo "figures: the longest wait of each switchover, in seconds: $(printf '%s\n' "${waits[@]}" | sort -n | xargs)"
    stop_clients
}

# Not only the command dies, but also the program in the primary, which would resume the proxies.
killed_in_pause() {
    local number command
    start_clients
    number=$(primary)
    lurus switchover shop --yes &
    command=$!
    # shellcheck disable=SC2016
    on "node-$number" timeout 200 bash -c 'grep -qm 1 "received switchover request" <(timeout 200 docker logs --follow --tail 0 "$0" 2>&1) &&
        pkill -KILL --full "^python3 /etc/patroni/switchover.py"' "lurus-shop-pg-$number-1" || fail "it ended before it could be killed"
    pkill -KILL --full "^$work/bin/shop-edited "
    wait "$command" || true
    ask 'SELECT 1'
    stop_clients
}

long_transaction() {
    start_clients
    { ask 'SELECT pg_sleep(600)' || true; } &
    sleep 2
    expect_output "ends a transaction of app in app" lurus switchover shop --yes
    stop_clients
}

# One transaction follows the other, so one is young when the pause begins.
young_transaction() {
    local client
    start_clients
    for _ in 1 2 3; do ask 'SELECT pg_sleep(8)' || exit; done &
    client=$!
    expect_output "is the primary now" lurus switchover shop --yes
    wait "$client" || fail "a transaction of 8 s was ended"
    stop_clients
}

reloaded_haproxy() {
    start_clients
    for _ in {1..10}; do
        on node-1 docker kill --signal USR2 lurus-shop-haproxy-1-1 >/dev/null
        sleep 1
    done
    stop_clients
}

# A primary that refuses connections is not hung, and keeps the lead.
out_of_connections() {
    local number
    number=$(primary)
    expect_output "too many clients" on "node-$number" docker exec "lurus-shop-pg-$number-1" python3 -c '
import psycopg2, time
held = []
try:
    while True:
        held.append(psycopg2.connect(host="/var/run/postgresql"))
except psycopg2.Error as error:
    print(error)
time.sleep(50)
held[0].cursor().execute("SELECT lo_unlink(lo_create(0))")'
}

# On fast hosts, the switchover comes before keep.sh has put the new password into the primary's password file.
rotation() {
    start_clients
    on "node-$(primary)" pkill -STOP --full '^sh /etc/patroni/keep.sh'
    expect_output "changed: PG_REWIND_PASSWORD" lurus secrets rotate shop PG_REST_PASSWORD PG_REWIND_PASSWORD --on hosts --yes
    stop_clients
}

run_scenarios "$@"
