#!/bin/sh
# Runs in certbot's image, without a network. /test has Pebble, the generated client, and the runbook's commands.
set -eu
cd /tmp
export PYTHONWARNINGS=ignore
served=/etc/tls/web/served.pem ca=https://localhost:14000 management=https://localhost:15000

fail() { echo "$*" >&2 && tail -n 20 /tmp/*.log >&2 && exit 1; }
soon() { for _ in $(seq 240); do if "$@" 2>/dev/null; then return; fi; sleep 0.5; done; fail "never true: $*"; }
get() { python3 -c 'import ssl, sys, urllib.request as u; print(u.urlopen(sys.argv[1], context=ssl.create_default_context(cafile="/test/ca.crt")).read().decode())' "$1"; }
quietly() { "$@" >/dev/null; }
serial() { openssl x509 -noout -serial -in "${1:-$served}" | cut -d = -f 2; }
public_key() { openssl pkey -pubout -in "${1:-$served}"; }
is() { get "$management/cert-status-by-serial/$(serial "$2")" | grep -q "\"Status\": \"$1\""; }
is_issued() { grep -qs "^# $ca" $served; }
has_changed() { [ "$(serial)" != "$(serial "$1")" ]; }
alerts() { get http://127.0.0.1:8082/metrics | grep -qx "acme_certificate_due{certificate=\"web\"} $1"; }
orders() { [ "$(grep -c 'Issued certificate' pebble.log)" = "$1" ] || fail "the CA has not issued $1 certificates"; }

start_client() {
    python3 /etc/acme/client.py serve >>client.log 2>&1 &
    client=$!
    soon quietly get http://127.0.0.1:8082/metrics
}

# The CA's challenges then fail, as with a dead host in the DNS.
stop_client() { flock /tmp/lock sh -c "kill $client" && { wait $client || true; }; }

# later HOURS: moves the times that the client has noted into the past.
later() {
    python3 - "$1" /etc/tls/web/certbot/*/*.json <<'END'
import json, pathlib, sys
for file in map(pathlib.Path, sys.argv[2:]):
    record = json.loads(file.read_text())
    record["asked" if "asked" in record else "time"] -= int(sys.argv[1]) * 3600
    file.write_text(json.dumps(record))
END
}

# expect_output TEXT COMMAND…
expect_output() {
    text=$1 && shift
    "$@" >printed.log 2>&1 || echo "exit $?" >>printed.log
    tr '\n' ' ' <printed.log | grep -qE "$text" || fail "$* does not say: $text"
}

cat >pebble.json <<END
{"pebble": {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "certificate": "/test/ca.crt", "privateKey": "/test/ca.key",
"httpPort": 8082, "tlsPort": 443, "retryAfter": {"authz": 1, "order": 1}, "profiles": {"default": {"description": "", "validityPeriod": 5529600}}}}
END
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0 /test/pebble -config pebble.json >pebble.log 2>&1 &
pebble=$!
soon quietly get $ca/dir
start_client
soon is_issued
[ -z "$(sh /test/order-now)" ] || fail "a good certificate has a problem"
orders 1

echo "a revoked certificate is retried, and alerts until it is replaced"
cp $served revoked.pem
REQUESTS_CA_BUNDLE=/test/ca.crt certbot revoke --quiet --no-delete-after-revoke --server $ca/dir --cert-path revoked.pem --key-path revoked.pem \
    --config-dir revoker --work-dir revoker --logs-dir revoker
stop_client
later 7
expect_output 'recalled certificate web is served, because the order has failed' python3 /etc/acme/client.py order
expect_output 'recalled certificate web is served' python3 /etc/acme/client.py order
flock /tmp/lock sh -c 'touch held; until [ -e seen ]; do sleep 0.2; done' &
soon test -e held
start_client
alerts 1 || fail "the revoked certificate does not alert"
later 1 && touch seen
soon has_changed revoked.pem
soon alerts 0
orders 2

echo "a leaked certificate stays valid while there is no other"
cp $served leaked.pem
cp -R /etc/tls/web/certbot/*/accounts stolen-accounts
stop_client
expect_output 'leaked certificate web is served, because the order has failed.*exit 1' sh /test/replace
is Valid leaked.pem || fail "the certificate that is served is revoked"

echo "the client then replaces and revokes it by itself"
later 1
start_client
soon has_changed leaked.pem
soon alerts 0
is Revoked leaked.pem || fail "the leaked certificate is not revoked"
orders 3
mkdir thief && mv stolen-accounts thief/accounts
expect_output 'deactivated.*exit 1' env REQUESTS_CA_BUNDLE=/test/ca.crt certbot certonly --non-interactive --server $ca/dir --webroot --webroot-path /tmp \
    --domains shop.test --config-dir thief --work-dir thief --logs-dir thief

echo "the runbook replaces a leaked key"
cp $served leaked.pem
expect_output '^replaced and revoked $' sh /test/replace
[ "$(public_key)" != "$(public_key leaked.pem)" ] || fail "the key is the same"
{ is Valid $served && is Revoked leaked.pem; } || fail "the CA has not revoked the old certificate alone"
if grep -rqF "$(sed -n '/BEGIN PRIVATE KEY/{n;n;p}' leaked.pem)" /etc/tls; then fail "the old key is still there"; fi
orders 4

echo "a CA that does not answer has revoked nothing"
kill $pebble
expect_output '^warning: the CA does not say whether' sh /test/order-now
alerts 0 || fail "a good certificate alerts"
