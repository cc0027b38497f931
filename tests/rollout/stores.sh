#!/usr/bin/env bash
# What the tests of TLS share: the cluster `stores` of `main.rs`, clients that write to each store, and the scenarios that end each test.
# shellcheck disable=SC2034,SC2154

programs() { get_programs lurus-tests fresh; }
hosts=(node-1 node-2 node-3)

# now HOW WHAT…: tells the clients whether to speak TLS, and what happens to the cluster.
now() {
    echo "== ${*:2} ($SECONDS s)"
    echo "$*" >"$work/told"
    mv "$work/told" "$work/writes"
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
    says "nothing to do" lurus rollout stores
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
