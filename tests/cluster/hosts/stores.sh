#!/usr/bin/env bash
# What the tests of TLS share: the cluster `stores` of `fresh.rs`, clients that write to each store, and the scenarios that end each test.
# shellcheck disable=SC2034,SC2154

# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh

programs() { get_programs lurus-cluster-tests fresh; }
hosts=(node-1 node-2 node-3)
within=("${laptop[@]}")
store_options=(
    --postgres "10.0.9.11:6432,10.0.9.12:6432,10.0.9.13:6432"
    --redis "10.0.9.11:7001,10.0.9.12:7002,10.0.9.13:7003"
    --redis-tls "10.0.9.11:7501,10.0.9.12:7502,10.0.9.13:7503"
    --nats "10.0.9.11:4222,10.0.9.12:4222,10.0.9.13:4222"
)

# now HOW WHAT…: tells the clients whether to speak TLS, and what happens to the cluster.
now() {
    echo "== ${*:2} ($SECONDS s)"
    tell_clients "$@"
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
    # The time since an earlier run is no pause.
    rm -f "$work/confirmed"
    use_secrets stores
    start_clients --reconnect
    confirms_within 400 postgres redis nats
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
    shown=$(captured eval 'replace certificates tls.crt; replace ca ca.crt; now tls "nothing, encrypted"; sleep 12')
    [ -z "$shown" ] || fail "the network shows in plain text: $shown"
    expect_output "nothing to do" lurus rollout stores
}

no_write_lost() {
    [ -n "$writer" ] || fail "no scenario of this run has started the clients"
    count_writes
}

# allow_newer_nats [OPTION…]: the release that starts these clusters had an older NATS, and its upgrade has no way back.
allow_newer_nats() {
    local via=()
    lurus gen --allow-danger=stores --change 'image nats: "nats:2.14.10-alpine" -> "nats:2.15.4-alpine"' "$@"
    describe
}
