#!/usr/bin/env bash
# Takes a running cluster of release 6f1c9440 from plain to `required` with `rollout`, and replaces all certificates and the authority,
# while clients write to every store. No acknowledged write may be lost, and the network may then show no password and no row.
# With `back`, it also returns to plain; `hosts.sh` describes the other arguments. Needs what `machines.sh` needs, psql and tcpdump.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
# shellcheck source=tests/rollout/hosts.sh
. tests/rollout/hosts.sh

scenarios=(old_release plain_capture plain_clients_refused required new_certificates no_write_lost)
optional=back_to_plain
programs() { get_programs lurus-tests fresh; }
hosts=(node-1 node-2 node-3)

# now HOW WHAT…: tells the clients whether to speak TLS, and what happens to the cluster.
now() {
    echo "== ${*:2} ($SECONDS s)"
    echo "$*" >"$work/told"
    mv "$work/told" "$work/writes"
}

# passes HOW COMMAND…: runs a rollout, and tells the clients when each of its passes begins.
passes() {
    local how=$1 line
    shift
    "$@" 2>&1 | tee "$work/said" | while IFS= read -r line; do
        if [[ $line == pass:* ]]; then now "$how" "${line##*: }"; else printf '%s\n' "$line"; fi
    done
}

# captured COMMAND…: runs it, and prints which passwords the network shows meanwhile, and whether it shows a row.
captured() {
    local dump name value
    "${laptop[@]}" timeout 30m tcpdump --packet-buffered -Z root -i switch -w "$work/capture" >/dev/null 2>&1 &
    dump=$!
    "$@" >&2
    kill "$dump"
    wait "$dump" || true
    [ "$(stat -c %s "$work/capture")" -gt 100000 ] || echo "nothing at all"
    while IFS='=' read -r name value; do
        if grep -qaF -- "$value" "$work/capture"; then echo "$name"; fi
    done < <(grep -E '^[A-Z_]+=.' "$work/generated/stores/.env"; echo row=a-row-of-ours-)
}

sql() {
    local password
    password=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/generated/stores/.env")
    "${laptop[@]}" env "PGPASSWORD=$password" psql "host=10.0.9.11 dbname=app user=app connect_timeout=2 $1" -XqAtc "$2"
}

# writing HOW: starts the clients, unless they run.
writing() {
    [ -z "$writer" ] || return 0
    now "$1" "nothing"
    # Each start counts from 1.
    eventually sql "port=6432 sslmode=prefer" 'CREATE TABLE IF NOT EXISTS writes (id int PRIMARY KEY, note text); TRUNCATE writes'
    "${laptop[@]}" python3 tests/rollout/writers.py "$work" >"$work/written" &
    writer=$!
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
    share_connections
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
    lurus secrets stores >/dev/null
    if passes plain lurus rollout stores --yes; then fail "plain ports were closed on their clients"; fi
    for store in pgbouncer redis nats; do
        grep -q "$store would refuse these clients.*10\.0\.9\.14" "$work/said" || fail "the plain client of $store is not named"
    done
    if grep 'would refuse' "$work/said" | grep -E '10\.0\.9\.1[123]'; then fail "members speak plain to each other"; fi
}

required() {
    writing tls
    now tls "clients change to TLS"
    passes tls lurus rollout stores --yes
    says "nothing to do" lurus rollout stores
    for port in 5000 6432; do
        if sql "port=$port sslmode=disable" 'SELECT 1' 2>/dev/null; then fail "port $port serves a plain client"; fi
    done
}

# What every host has, one line for each certificate.
certificates() {
    for host in "${hosts[@]}"; do
        on "$host" sh -c "cat /opt/lurus/stores/provided/tls.d/*/$1" | tr -d '\n' | sed 's/--END/\n/g' | grep BEGIN
    done | sort -u
}

replace() {
    local before after
    before=$(certificates "$2")
    now tls "new $1"
    lurus secrets rotate stores "--$1" --on hosts --yes
    after=$(certificates "$2")
    [ -z "$(comm -12 <(echo "$before") <(echo "$after"))" ] || fail "hosts still have the old $1"
}

new_certificates() {
    local shown
    writing tls
    shown=$(captured eval 'replace certificates tls.crt; replace authority ca.crt; now tls "nothing, encrypted"; sleep 12')
    [ -z "$shown" ] || fail "the network shows in plain text: $shown"
    says "nothing to do" lurus rollout stores
}

back_to_plain() {
    local keys
    writing tls
    describe STAGE=accepted
    passes tls lurus rollout stores --yes
    now plain "clients change to plain"
    describe STAGE=off
    passes plain lurus rollout stores --yes
    keys=$(on node-1 find /opt/lurus /home/admin -name '*.key')
    [ -z "$keys" ] || fail "node-1 keeps keys that nobody needs"
}

no_write_lost() {
    local status=0
    [ -n "$writer" ] || fail "no scenario of this run has started the clients"
    rm "$work/writes"
    wait "$writer" || status=$?
    writer=
    cat "$work/written"
    [ "$status" = 0 ] || fail "a store has lost writes, or took none"
}

if [ "$*" = back ]; then set -- "${scenarios[@]:0:5}" back_to_plain no_write_lost; fi
run_scenarios "$@"
