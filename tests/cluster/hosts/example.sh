#!/usr/bin/env bash
# The whole cluster `minimal` of this repository on three hosts with its three networks: the first rollout, requests through the virtual IP,
# and ten minutes without an alert. It needs the machine to itself. `hosts.sh` describes the arguments. Needs what `machines.sh` needs, curl and openssl.
# GO=1 cuts the cluster to its stores, its edge and a gateway in Go, which goes through switchovers and the loss of a host.
# shellcheck disable=SC2034
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(new_hosts first_rollout restore_tests no_alerts has_owner pages large_requests billing_is_private)
program=xtask package=.
certificate=$work/generated/minimal/provided/lurus-cn
programs() { copy_programs lurus-example xtask; }
if [ -n "${GO:-}" ]; then
    # shellcheck source=tests/cluster/hosts/application/go/scenarios.sh
    . tests/cluster/hosts/application/go/scenarios.sh
fi

new_hosts() {
    touch "$work/settings"
    describe
    get_images "$work"/generated/minimal/hosts/node-?
    mkdir -p "$certificate"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=lurus.cn -addext 'subjectAltName=DNS:*.lurus.cn' \
        -keyout "$certificate/tls.key" -out "$certificate/tls.crt"
    "$machines" up --docker --network 10.0.1 --network 10.0.2 node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13
}

first_rollout() {
    expect_output "rolled out:" lurus rollout minimal --yes
    expect_output "nothing to do" lurus rollout minimal --plan
}

# As the tutorial asks. Without one, RestoreTestOverdue fires after an hour.
restore_tests() {
    eventually lurus status minimal --on hosts
    lurus backup minimal --test
}

# series NUMBER QUERY: what this Prometheus finds, without the envelope.
series() {
    on "node-$1" curl --silent --show-error --fail --data-urlencode "query=$2" "http://10.0.2.1$1:9090/api/v1/query" |
        python3 -c 'import json, sys; [print(one["metric"]) for one in json.load(sys.stdin)["data"]["result"]]'
}

# Hosts share this machine's clock, and may not set it. 5 is TIME_ERROR.
has_synchronised_clock() { python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(None).adjtimex(ctypes.create_string_buffer(512)) == 5)'; }

# One that has been pending all that time would fire later.
no_alerts() {
    local number found rightly=
    has_synchronised_clock || rightly=HostClockUnsynchronised
    local others="alertname!='$rightly'"
    sleep 600
    for number in 1 2; do
        [ -n "$(series "$number" 'sum(increase(prometheus_rule_evaluations_total[10m])) > 0')" ] || fail "prometheus-$number evaluates no rules"
        found=$(series "$number" "max_over_time(ALERTS{alertstate='firing', $others}[10m]) or (ALERTS{$others} and ALERTS offset 9m)")
        [ -z "$found" ] || fail "prometheus-$number has these alerts: $found"
    done
    echo "figures: no alert for ten minutes${rightly:+, apart from $rightly, which is true of this machine}"
    # On two cores, the probes of all three hosts together can miss their deadlines.
    eventually lurus status minimal --on hosts
}

# edge SITE PATH [OPTION…]
edge() {
    "${laptop[@]}" curl --silent --show-error --fail --max-time 120 --noproxy '*' --cacert "$certificate/tls.crt" \
        --resolve "$1:443:10.0.0.100" "https://$1$2" "${@:3}"
}

has_owner() {
    local number
    for number in 1 2 3; do expect_output '"status":true' on "node-$number" curl --silent --show-error "http://10.0.0.1$number:3000/api/setup"; done
}

pages() {
    expect_output 'data: [DONE]' edge ai.lurus.cn /v1/ --data '{}'
    expect_output 'billing: ok' edge ai.lurus.cn /v1/upstreams/
    expect_output '"success":true' edge api.lurus.cn /api/status
    # E-mail codes are valid only at the instance that sent them.
    for _ in {1..8}; do edge api.lurus.cn /api/status >/dev/null; done
    lurus logs minimal nginx --since 5m | grep -E '10\.0\.0\.1 "GET /api/status' | grep -oE 'upstream=\S+' | sort | uniq -c | tee "$work/printed"
    [ "$(wc -l <"$work/printed")" = 1 ] || fail "a client does not stay with one instance of new-api"
}

# Together they are larger than the memory in which Nginx would buffer them.
large_requests() {
    head --bytes 20M /dev/zero >"$work/body"
    each large_request {1..16}
}
large_request() { [[ $(edge ai.lurus.cn /v1/ --limit-rate 2M --data-binary "@$work/body") == *'[DONE]'* ]] || fail "request $1 has failed"; }

variable() { on node-1 docker exec "lurus-minimal-$1-1" sh -c "echo \"\$$2\""; }
# Only services know the hosts by name.
sql() { on node-1 docker exec lurus-minimal-pg-1-1 psql "${1/node-1-data/10.0.1.11}" --set ON_ERROR_STOP=1 --command "$2"; }

billing_is_private() {
    local billing new_api
    billing=$(variable billing-1 PG_DSN) new_api=$(variable new-api-1 SQL_DSN)
    sql "$billing" 'CREATE TABLE IF NOT EXISTS invoices (amount int); INSERT INTO invoices VALUES (1)'
    sql "$new_api" 'CREATE TABLE IF NOT EXISTS tokens (id int); INSERT INTO tokens VALUES (1)'
    if sql "${new_api/lurus_provider/lurus_billing}" 'INSERT INTO invoices VALUES (2)' 2>"$work/printed"; then fail "new-api can write billing's data"; fi
    grep -E 'permission denied|pg_hba.conf' "$work/printed" || fail "new-api fails for another reason: $(<"$work/printed")"
}

run_scenarios "$@"
