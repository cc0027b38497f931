#!/usr/bin/env bash
# Measures what TLS costs each store: starts three fresh hosts at `accepted`, where both kinds are served, and lets a client on the laptop
# send small requests over 4 connections, plain and encrypted by turns. Needs what `machines.sh` needs, pgbench, redis-benchmark and an
# idle machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh

remove_all
trap remove_all EXIT
new_repository
get_programs lurus-cluster-tests fresh
describe STAGE=accepted
get_images "$work/generated/stores/hosts/node-1"
"$machines" up --docker --laptop 10.0.9.14 node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13
lurus secrets stores >/dev/null
lurus rollout stores --yes >/dev/null
use_secrets stores
authority=$work/generated/stores/hosts/node-1/provided/tls.d/pg-1/ca.crt
secret() { sed -n "s/^$1=//p" "$work/generated/stores/.env"; }
client() { "${laptop[@]}" "$@"; }
echo 'SELECT 1' >"$work/select.sql"

# Each of these prints the requests per second, `plain` or with `tls`.
postgres() {
    local mode=sslmode=disable
    [ "$1" = plain ] || mode="sslmode=verify-full sslrootcert=$authority"
    client env "PGPASSWORD=$(secret PG_APP_PASSWORD)" pgbench --no-vacuum --client=4 --time=4 --file="$work/select.sql" "${@:3}" \
        "host=10.0.9.11 port=$2 dbname=app user=app $mode" 2>/dev/null | awk '$1 == "tps" { print $3 }'
}
haproxy() { postgres "$1" 5000; }
pgbouncer() { postgres "$1" 6432; }
connecting() { postgres "$1" 6432 --connect; }
redis() {
    local to=(-p 7001)
    [ "$1" = plain ] || to=(-p 7501 --tls --cacert "$authority")
    client redis-benchmark -h 10.0.9.11 "${to[@]}" -a "$(secret REDIS_PASSWORD)" -c 4 -n 50000 --csv PING | awk -F '"' 'END { print $4 }'
}
nats() {
    : >"$work/confirmed"
    tell_clients "$1" "at full speed"
    for _ in 1 2 3 4; do client "$work/bin/trials" write "$work" --nats 10.0.9.11:4222 --pace 0 2>>"$work/client.log" & done
    sleep 4
    rm "$work/writes"
    wait
    awk 'NR == 1 { first = $1 } END { print (NR - 1) / ($1 - first) * 1e9 }' "$work/confirmed"
}

printf '%-12s %-6s %12s %10s\n' store how "per second" latency
for store in haproxy pgbouncer connecting redis nats; do
    for _ in 1 2 3; do
        for how in plain tls; do echo "$how $("$store" "$how")"; done
    done | sort -k 1,1 -k 2,2n | awk -v store="$store" 'NR % 3 == 2 { printf "%-12s %-6s %12d %7.2f ms\n", store, $1, $2, 4000 / $2 }'
done
