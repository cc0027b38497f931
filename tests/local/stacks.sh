#!/usr/bin/env bash
# Starts each store stack of `minimal` alone, from the committed files and without Rust, and uses it as soon as `up --wait` returns.
# GENERATED names a folder to take in place of the committed one, and WITHOUT the groups whose images this machine cannot get.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/local/common.sh
. tests/local/common.sh
claim lurus-minimal

if [ -n "${GENERATED:-}" ]; then cp -R "$GENERATED" "$work/generated"; else git archive HEAD generated/minimal/local | tar -x -C "$work"; fi
cd "$work/generated/minimal/local"
without_rust sh secrets.sh

# up STACK
up() {
    local options
    read -ra options <<<"$(left_out "docker-compose.$1.yml")"
    remove
    expect '' without_rust docker compose -f "docker-compose.$1.yml" up --wait "${options[@]}"
}

# inside MEMBER LINE
inside() { docker exec "lurus-minimal-$1-1" sh -c "$2"; }

postgres() {
    up pg-ha
    local role='PGPASSWORD=$ROLE_APP_PASSWORD psql -U lurus -d lurus_billing'
    expect 'replicas: 2' inside pg-1 "$role -h pgbouncer-1 -p 6432 -Atc \"SELECT 'replicas: ' || count(*) FROM pg_stat_replication\""
}

redis() {
    up redis-cluster
    expect cluster_state:ok inside redis-1 'redis-cli -p 7001 cluster info'
}

nats() {
    up nats-cluster
    expect '"streams":["' inside nats-1 "sh /etc/nats/ask.sh app '\$JS.API.STREAM.NAMES'"
}

consul() {
    up consul
    expect leader inside consul-1 'consul operator raft list-peers'
}

[ $# -gt 0 ] || set -- postgres redis nats consul
scenarios "$@"
