#!/usr/bin/env bash
# The cluster of `lurus new` gets and renews its certificates from Pebble, a test CA, behind round-robin DNS. Both run on the laptop.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, curl, openssl, and the image below.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(fresh_hosts renewal_with_dead_host replaced_host refusing_ca from_provided behind_cdn named_like_the_site refused_edge)
program=shop-edited package=tests/shop domain=shop.example.com pebble=ghcr.io/letsencrypt/pebble:2.10.0
programs() { copy_programs shop shop-edited; }
rolled_out() { expect_output "rolled out:" lurus rollout shop --yes; }

records() { printf '%s\n' "ca.test 10.0.0.1" "$domain $*" >"$work/zone"; }
use_dns() { on "$1" sh -c 'echo nameserver 10.0.0.1 >/etc/resolv.conf'; }
self_signed() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj "/CN=$1" -addext "subjectAltName=DNS:$1" \
        -keyout "$2.key" -out "$2.crt" 2>/dev/null
}

# start_ca SECONDS [NAME]: its certificates last so long, and it refuses this name. It forgets its accounts, so the hosts forget theirs.
start_ca() {
    pkill --full "^$work/pebble " || true
    cat >"$work/pebble.json" <<END
{"pebble": {"listenAddress": "10.0.0.1:14000", "managementListenAddress": "10.0.0.1:15000", "certificate": "$work/ca.crt",
"privateKey": "$work/ca.key", "httpPort": 80, "tlsPort": 443, "domainBlocklist": ["${2:-refused.test}"],
"retryAfter": {"authz": 1, "order": 1}, "profiles": {"default": {"description": "", "validityPeriod": $1}}}}
END
    for number in 1 2 3; do on "node-$number" sh -c 'rm -rf /opt/lurus/shop/provided/web/certbot/*/accounts'; done
    "${laptop[@]}" setsid --fork env PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 PEBBLE_WFE_NONCEREJECT=0 \
        "$work/pebble" -config "$work/pebble.json" -dnsserver 10.0.0.1:53 >"$work/pebble.log" 2>&1
    eventually "${laptop[@]}" curl --fail --silent --noproxy '*' --cacert "$work/ca.crt" --connect-to ::10.0.0.1: --output "$work/root.crt" https://ca.test:15000/roots/0
    cat "$work/root.crt" >>"$work/trusted.crt"
}
has_issued() { [ "$(grep -c 'Issued certificate' "$work/pebble.log")" = "$1" ]; }

request() { "${laptop[@]}" curl --http1.1 --fail --silent --show-error --max-time 20 --noproxy '*' --cacert "$work/${2:-trusted}.crt" --connect-to "::10.0.0.1$1:" "https://$domain/"; }
serial() { "${laptop[@]}" openssl s_client -connect "10.0.0.1$1:443" -servername "$domain" </dev/null 2>/dev/null | openssl x509 -noout -serial; }
has_renewed() { local now && now=$(serial "$1") && [ "$now" != "$2" ]; }

# start_load NUMBER…: notes curl's exit code for each request to these edges.
start_load() {
    touch "$work/writes"
    while [ -e "$work/writes" ]; do
        for number; do request "$number" >/dev/null 2>&1 && echo 0 || echo $?; done
        sleep 0.3
    done >"$work/requests" &
}

# stop_load PATTERN: fails for other exit codes.
stop_load() {
    rm "$work/writes"
    wait
    echo "$(grep -cx 0 "$work/requests") of $(wc -l <"$work/requests") requests succeeded"
    if grep -vxE "$1" "$work/requests"; then fail "requests have failed with these exit codes of curl"; fi
}

fresh_hosts() {
    local container
    self_signed ca.test "$work/ca"
    describe VARIANT=acme "ACME_ROOT=$(<"$work/ca.crt")"
    get_images "$work"/generated/shop/hosts/node-{1,3}
    container=$(docker create "$pebble" /app)
    docker cp --quiet "$container:/app" "$work/pebble" && docker rm "$container" >/dev/null
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13
    each use_dns node-{1,2,3}
    records 10.0.0.1{1,2,3}
    "${laptop[@]}" setsid --fork python3 tests/cluster/hosts/application/dns.py 10.0.0.1 "$work/zone" >"$work/dns.log" 2>&1
    start_ca 240
    rolled_out
    each request 1 2 3
    has_issued 3 || fail "the CA has not issued three certificates"
}

renewal_with_dead_host() {
    local first third
    first=$(serial 1) third=$(serial 3)
    "$machines" kill node-2
    records 10.0.0.1{1,3}
    start_load 1 3
    lurus status shop --on hosts | tee "$work/printed" || true
    [[ $(<"$work/printed") == "unknown: node-2 does not answer"* ]] || fail "status does not begin with the dead host"
    eventually has_renewed 1 "$first"
    eventually has_renewed 3 "$third"
    stop_load 0
    has_issued 5 || fail "the CA has not issued two more certificates"
}

# Until its Nginx runs, it refuses connections. It never has a certificate that a client rejects.
replaced_host() {
    "$machines" replace node-2
    use_dns node-2
    start_load 2
    rolled_out
    records 10.0.0.1{1,2,3}
    request 2
    stop_load '0|7|28'
}

is_refused() { on node-1 curl --silent http://10.0.0.11:8082/metrics | grep -x 'acme_certificate_due.* 1'; }

refusing_ca() {
    start_ca 240 "$domain"
    eventually is_refused
    request 1
    { lurus status shop --on hosts || true; } | grep -F "the order has failed" || fail "status does not say why"
}

# The DNS still points elsewhere at the rollout.
from_provided() {
    local before
    mkdir -p "$work/generated/shop/provided/web"
    self_signed "$domain" "$work/generated/shop/provided/web/tls"
    cat "$work/generated/shop/provided/web/tls.crt" >>"$work/trusted.crt"
    describe VARIANT=provided
    rolled_out
    for number in 1 2 3; do on "node-$number" rm -rf /opt/lurus/shop/provided/web/{certbot,served.pem}; done
    start_ca 86400
    records 10.0.0.1
    before=$(on node-1 docker inspect --format '{{.State.StartedAt}}' lurus-shop-edge-1-1)
    start_load 1 2 3
    describe VARIANT=acme
    expect_output "point its A records to the public addresses" lurus rollout shop --yes
    has_issued 0 || fail "the CA was asked although the DNS points elsewhere"
    records 10.0.0.1{1,2,3}
    for number in 1 2 3; do eventually request "$number" root; done
    stop_load 0
    has_issued 3 || fail "the CA has not issued three certificates"
    [ "$(on node-1 docker inspect --format '{{.State.StartedAt}}' lurus-shop-edge-1-1)" = "$before" ] || fail "the edge has restarted"
}

# begins_again NUMBER: this edge loses its certificate, and orders one.
begins_again() {
    on "node-$1" docker exec "lurus-shop-edge-acme-$1-1" flock /tmp/lock sh -c 'rm -rf /etc/tls/web/certbot/*/* /etc/tls/web/served.pem /etc/tls/web/tls.*'
    on "node-$1" docker exec "lurus-shop-edge-acme-$1-1" python3 /etc/acme/client.py order
}

behind_cdn() {
    rm -rf "$work"/generated/shop/{,hosts/*/}provided/web
    start_ca 86400
    "${laptop[@]}" setsid --fork python3 tests/cluster/hosts/application/cdn.py 10.0.0.1 10.0.0.12 "$work"/ca.{crt,key} >"$work/cdn.log" 2>&1
    records 10.0.0.1
    eventually "${laptop[@]}" curl --silent --noproxy '*' http://10.0.0.1/
    begins_again 1
    request 1 root
}

named_like_the_site() {
    on node-3 sh -c "echo 127.0.1.1 $domain >>/etc/hosts; docker restart lurus-shop-edge-acme-3-1"
    begins_again 3
    request 3 root
}

refused_edge() {
    start_ca 86400 "$domain"
    expect_output "the order has failed" begins_again 2
    if request 2; then fail "a placeholder is trusted"; fi
    rolled_out
    request 2
    expect_output "nothing to do" lurus rollout shop --yes
}

run_scenarios "$@"
