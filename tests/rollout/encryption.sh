#!/usr/bin/env bash
# Takes a running cluster of release 6f1c9440 from plain to `required` with `rollout`, and replaces all certificates and the authority,
# while clients write to every store. No acknowledged write may be lost, and the network may then show no password and no row.
# With `back`, it also returns to plain. Needs root, Docker, psql, nft and tcpdump.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
# shellcheck source=tests/rollout/hosts.sh
. tests/rollout/hosts.sh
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
    ip netns exec "${LURUS_HOSTS:-lurus}-switch" timeout 30m tcpdump --packet-buffered -Z root -i net10-0-9 -w "$work/capture" >/dev/null 2>&1 &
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
    "$make" exec node-4 env "PGPASSWORD=$password" psql "host=10.0.9.11 dbname=app user=app connect_timeout=2 $1" -XqAtc "$2"
}

first stores off
"$make" up --share "$work" node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13
"$make" up --bare --share "$work" node-4=10.0.9.14

echo "== the cluster, as release 6f1c9440 started it"
mkdir "$work/released"
tar -xzf tests/releases/6f1c9440.tar.gz -C "$work/released"
for host in "${hosts[@]}"; do
    folder=$work/released/stores/hosts/$host
    cp "$work/generated/stores/hosts/$host/.env" "$folder/"
    ssh "$host" "cp -a $folder stores && cp -r stores/system/etc / && systemctl start nftables"
    ssh "$host" docker compose --progress quiet -f stores/docker-compose.yml up -d &
done
wait
until sql "port=6432 sslmode=disable" 'CREATE TABLE writes (id int PRIMARY KEY, note text)' 2>/dev/null; do
    [ "$SECONDS" -lt 300 ] || fail "the cluster does not start"
    sleep 2
done
for host in "${hosts[@]}"; do
    ssh "$host" "sh -s wait 200" <<<"cd stores; $(sed '/^cd /d' "$work/generated/stores/hosts/$host/rollout.sh")"
done

now plain "nothing"
cp tests/rollout/writers.py "$work/"
"$make" exec node-4 python3 "$work/writers.py" "$work" >"$work/written" &
writer=$!
shown=$(captured sleep 12)
[[ $shown == *REDIS_PASSWORD*row ]] || fail "a capture of plain traffic shows only: $shown"

# The clients of this test are not described, so nobody has told them to speak TLS.
describe required
lurus secrets stores >/dev/null
if passes plain lurus rollout stores --yes; then fail "plain ports were closed on their clients"; fi
for store in pgbouncer redis nats; do
    grep -q "$store would refuse these clients.*10\.0\.9\.14" "$work/said" || fail "the plain client of $store is not named"
done
if grep 'would refuse' "$work/said" | grep -E '10\.0\.9\.1[123]'; then fail "members speak plain to each other"; fi

now tls "clients change to TLS"
passes tls lurus rollout stores --yes
lurus rollout stores | grep "nothing to do"
for port in 5000 6432; do
    if sql "port=$port sslmode=disable" 'SELECT 1' 2>/dev/null; then fail "port $port serves a plain client"; fi
done

# What every host has, one line for each certificate.
certificates() { for host in "${hosts[@]}"; do ssh "$host" "cat stores/provided/tls.d/*/$1" | tr -d '\n' | sed 's/--END/\n/g' | grep BEGIN; done | sort -u; }
replace() {
    local before
    before=$(certificates "$2")
    now tls "new $1"
    lurus secrets rotate stores "--$1" --on hosts --yes
    [ -z "$(comm -12 <(echo "$before") <(certificates "$2"))" ] || fail "hosts still have the old $1"
}
shown=$(captured eval 'replace certificates tls.crt; replace authority ca.crt; now tls "nothing, encrypted"; sleep 12')
[ -z "$shown" ] || fail "the network shows in plain text: $shown"
lurus rollout stores | grep "nothing to do"

if [ "${1:-}" = back ]; then
    describe accepted
    passes tls lurus rollout stores --yes
    now plain "clients change to plain"
    describe off
    passes plain lurus rollout stores --yes
    [ -z "$(ssh node-1 find stores -name '*.key')" ] || fail "node-1 keeps keys that nobody needs"
fi

rm "$work/writes"
is_whole=yes
wait "$writer" || is_whole=
writer=
cat "$work/written"
[ -n "$is_whole" ] || fail "a store has lost writes, or took none"
