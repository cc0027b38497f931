#!/usr/bin/env bash
# Starts the template's staging cluster on a machine whose ports, address ranges and routes are in use. containerd.sh runs it.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/local/common.sh
. tests/cluster/local/common.sh
[ -n "${OWN_NETWORK:-}" ] || fail "this test changes routes: run \`tests/cluster/local/containerd.sh $0\`"
claim lurus-shop-staging
copy_programs shop shop-edited
# shellcheck disable=SC2034
program=shop-edited package=tests/shop
folder=$work/generated/shop-staging/local

records() { "$@" >"$work/printed" 2>&1; }
sql() { lurus psql shop-staging --on local -- -Atc "$1"; }
# Runs the request that `up` has printed.
page() { no_proxy='*' sh -c "$(grep -o 'curl --insecure --resolve .*' "$work/printed") --silent --show-error"; }

# The repository is one from before `local` ranges, and the machine reaches its hosts through a VPN.
taken() {
    export WITHOUT_LOCAL_RANGE=1
    expect written lurus gen
    docker run --detach --name published --publish 5000-5001:5000-5001 "$(pinned web)" sleep 3600
    docker run --detach --name listening --network host "$(pinned web)" busybox httpd -f -p 443
    docker network create --subnet 10.1.0.128/25 other
    ip link add vpn up type bridge
    ip route add 10.1.0.0/16 dev vpn
    ip route add 10.1.0.77 dev vpn table 52

    if records lurus up shop-staging; then fail "up succeeded"; fi
    cat "$work/printed"
    printed 'port 5001/tcp, which haproxy-1 needs, is taken by the container published'
    printed 'port 443/tcp, which edge-1 needs, is taken by another program'
    printed 'overlaps the Docker network other'
    printed 'overlaps the route to 10.1.0.77/32 on vpn'
    [ -z "$(owned ps --all)$(owned network ls)" ] || fail "something was started"
    expect 'The whole cluster cannot start' without_rust sh "$folder/secrets.sh"
}

advice_followed() {
    grep -o 'LOCAL_PORT_OFFSET=[0-9]*' "$work/printed" >>"$folder/secrets/.env"
    sh -c "$(grep -o 'docker network rm [a-z]*' "$work/printed")"
    records lurus up shop-staging || fail "$(<"$work/printed")"
    printed 'overlaps the route to 10.1.0.0/16 on vpn'
    printed https://staging.shop.example.com:10443/
    expect 'It runs.' page
    expect 'dev br-' ip route get 10.1.0.11
    expect fresh lurus gen --check
    expect 'SELECT 1' sql "CREATE TABLE kept AS SELECT 'old data'"
}

compose_agrees() {
    local before
    before=$(owned ps | sort)
    expect 'add 10000' without_rust sh "$folder/secrets.sh"
    expect '' without_rust docker compose -f "$folder/docker-compose.distributed.yml" up --wait
    [ "$(owned ps | sort)" = "$before" ] || fail "Compose has recreated containers"
    expect 'as described' lurus status shop-staging --on local
}

range_added() {
    unset WITHOUT_LOCAL_RANGE
    expect written lurus gen
    if records lurus up shop-staging; then fail "up succeeded"; fi
    printed 'still has the range 10.1.0.0/24'
    (cd "$work" && expect '' sh -c "$(grep -o 'docker compose .* down' "$work/printed")")
    records lurus up shop-staging || fail "$(<"$work/printed")"
    if grep warning: "$work/printed"; then fail "up warns"; fi
    expect 'It runs.' page
    expect 'dev vpn' ip route get 10.1.0.11
    expect 'old data' sql 'TABLE kept'
}

scenarios taken advice_followed compose_agrees range_added
