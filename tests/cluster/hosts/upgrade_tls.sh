#!/usr/bin/env bash
# Upgrades a cluster of release ffced69d that already requires TLS, while clients write to every store: etcd begins to authenticate its
# clients, and members get certificates with more names. No acknowledged write may be lost.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, psql, curl, and openssl.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/stores.sh
. tests/cluster/hosts/stores.sh
# shellcheck source=tests/cluster/hosts/ffced69d.sh
. tests/cluster/hosts/ffced69d.sh

scenarios=(old_release upgrade no_write_lost)
cluster=stores

# certify_as_released HOST: gives its members certificates without host names, and with addresses only as IP entries.
certify_as_released() {
    local ca=$work/generated/stores/provided/tls.d/hosts/current/ca chain names
    cp -a "$work/generated/stores/hosts/$1/provided" "$work/released/stores/hosts/$1/"
    for chain in "$work/released/stores/hosts/$1"/provided/tls.d/*/tls.crt; do
        names=$(openssl x509 -in "$chain" -noout -ext subjectAltName | grep -oE '(DNS|IP Address):[^,]+' | grep -vE '^DNS:(10\.|node-)' | sed 's/ Address//')
        printf '%s\n' "subjectAltName = $(paste -sd , <<<"$names")" 'keyUsage = critical, digitalSignature' \
            'extendedKeyUsage = serverAuth, clientAuth' 'basicConstraints = critical, CA:FALSE' >"$work/extensions"
        openssl req -new -key "${chain%.crt}.key" -subj "/CN=member $(basename "${chain%/*}")" |
            openssl x509 -req -CA "$ca.crt" -CAkey "$ca.key" -days 365 -extfile "$work/extensions" >"$chain"
    done
}

# etcd_answers_anybody NUMBER: a client without a certificate can read keys from this member.
etcd_answers_anybody() {
    on node-1 curl --silent --fail --max-time 30 --noproxy '*' --cacert /tmp/ca.crt --data '{"key": "AA=="}' \
        "https://10.0.9.1$1:2379/v3/kv/range" >/dev/null
}

old_release() {
    mkdir "$work/released"
    tar -xzf tests/releases/ffced69d-tls.tar.gz -C "$work/released"
    cp -a "$work/released" "$work/generated"
    describe STAGE=required
    get_images "$work"/{released,generated}/stores/hosts/node-1
    # The firewall admits only this address, by ssh and as a client.
    "$machines" up --docker --laptop 10.0.9.14 node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13
    lurus secrets stores >/dev/null
    for host in "${hosts[@]}"; do certify_as_released "$host"; done
    each set_up_as_released "${hosts[@]}"
    each start_as_released "${hosts[@]}"
    eventually sql "port=6432 sslmode=require" 'SELECT 1'
    on node-1 sh -c 'cat >/tmp/ca.crt' <"$work/generated/stores/provided/tls.d/hosts/ca.crt"
    for number in 1 2 3; do etcd_answers_anybody "$number" || fail "etcd-$number of that release does not answer without a certificate"; done
}

upgrade() {
    # `gen` ran before there were secrets, so it has not asked for the changed defaults.
    allow_newer_nats --change 'component pgbouncer session_mode: "false" -> "true"' \
        --change 'component pgbouncer ignore_startup_options: "true" -> "false"'
    writing tls
    now tls upgrade
    expect_output "rolled out:" lurus rollout stores --yes
    for number in 1 2 3; do
        if etcd_answers_anybody "$number"; then fail "etcd-$number answers a client without a certificate"; fi
    done
    [ "$(etcd_members stores https://10.0.9.11:2379)" = 3 ] || fail "etcd does not have three started members"
    expect_output "nothing to do" lurus rollout stores
}

run_scenarios "$@"
