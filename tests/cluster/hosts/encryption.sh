#!/usr/bin/env bash
# Takes a running cluster of release 6f1c9440 from plaintext to `required` with `rollout`, and replaces all certificates and the CA,
# while clients write to every store. No acknowledged write may be lost, and the network may then show no password and no row.
# With `back`, it also returns to plaintext; `hosts.sh` describes the other arguments. Needs what `machines.sh` needs, psql and tcpdump.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/stores.sh
. tests/cluster/hosts/stores.sh

scenarios=(old_release plain_capture plain_clients_refused required new_certificates no_write_lost)
optional=back_to_plain

# passes HOW COMMAND…: runs a rollout, and tells the clients when each of its passes begins.
passes() {
    local how=$1 line
    shift
    "$@" 2>&1 | tee "$work/printed" | while IFS= read -r line; do
        if [[ $line == pass:* ]]; then now "$how" "${line##*: }"; else printf '%s\n' "$line"; fi
    done
}

# start_as_released HOST: by hand, because that release had no `rollout`.
start_as_released() {
    cp "$work/generated/stores/hosts/$1/.env" "$work/released/stores/hosts/$1/"
    on "$1" usermod --append --groups docker admin
    tar -cf - -C "$work/released/stores/hosts/$1" . | "${laptop[@]}" ssh "$1" "mkdir stores && tar -C stores -xpf - &&
        sudo sh -ec 'cp -r stores/system/etc /; sysctl --quiet --system; systemctl daemon-reload
            systemctl --quiet enable --now nftables; systemctl restart docker' &&
        docker compose --progress quiet -f stores/docker-compose.yml up -d"
}

old_release() {
    mkdir "$work/released"
    tar -xzf tests/releases/6f1c9440.tar.gz -C "$work/released"
    describe STAGE=off
    get_images "$work"/{released,generated}/stores/hosts/node-1
    # The firewall lets only this address in, by ssh and as a client.
    "$machines" up --docker --laptop 10.0.9.14 node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13
    lurus secrets stores >/dev/null
    each start_as_released "${hosts[@]}"
    eventually sql "port=6432 sslmode=disable" 'SELECT 1'
    for host in "${hosts[@]}"; do eventually is_ready "$host"; done
}

plain_capture() {
    local shown
    writing plain
    shown=$(captured sleep 12)
    [[ $shown == *REDIS_PASSWORD*row ]] || fail "a capture of plain traffic shows only: $shown"
}

# The clients of this test are not described, so nobody has told them to speak TLS.
plain_clients_refused() {
    writing plain
    describe STAGE=required
    allow_newer_nats
    lurus secrets stores >/dev/null
    if passes plain lurus rollout stores --yes; then fail "plain ports were closed on their clients"; fi
    for store in pgbouncer redis nats; do
        grep -q "$store would refuse these clients.*10\.0\.9\.14" "$work/printed" || fail "the plain client of $store is not named"
    done
    if grep 'would refuse' "$work/printed" | grep -E '10\.0\.9\.1[123]'; then fail "members speak plain to each other"; fi
}

required() {
    writing tls
    now tls "clients change to TLS"
    passes tls lurus rollout stores --yes
    expect_output "nothing to do" lurus rollout stores
    for port in 5000 6432; do
        if sql "port=$port sslmode=disable" 'SELECT 1' 2>/dev/null; then fail "port $port serves a plain client"; fi
    done
}

back_to_plain() {
    local keys
    writing tls
    describe STAGE=accepted
    passes tls lurus rollout stores --yes
    now plain "clients change to plain"
    describe STAGE=off
    passes plain lurus rollout stores --yes
    # etcd and its client keep theirs.
    keys=$(on node-1 find /opt/lurus /home/admin -name '*.key' ! -path '*/etcd-1/*' ! -path '*/pg-1/*')
    [ -z "$keys" ] || fail "node-1 keeps keys that nobody needs"
}

if [ "$*" = back ]; then set -- "${scenarios[@]:0:5}" back_to_plain no_write_lost; fi
run_scenarios "$@"
