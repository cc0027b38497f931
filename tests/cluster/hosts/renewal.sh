#!/usr/bin/env bash
# Renews the certificates of one host, first with an `openssl` whose keys servers cannot use. Only one member may get such a key, and it has to
# get its old one back. `hosts.sh` describes the arguments. Needs what `machines.sh` needs.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(first_start failed_rotation failed_rollout good_rollout weak_rotation good_rotation)
program=shop-edited package=tests/shop
generated=$work/generated/shop-staging

programs() { copy_programs shop shop-edited; }
host_files() { on staging sh -c 'cd /opt/lurus/shop-staging/provided/tls.d && sha256sum */tls.*'; }
forget_certificates() { rm -r "$generated"/provided/tls.d/hosts/current/*/; }

# is_undone ARGUMENT…: the command gets keys on a curve that passes `openssl verify`, but that TLS 1.3 lacks.
is_undone() {
    local before via=("${laptop[@]}" sh -c 'PATH=$0:$PATH exec "$@"' "$work/faulty")
    mkdir -p "$work/faulty"
    printf '#!/bin/bash\nexec %s "${@/prime256v1/secp256k1}"\n' "$(type -P openssl)" >"$work/faulty/openssl"
    chmod +x "$work/faulty/openssl"
    before=$(host_files)
    refuses "cache-1 gets its old certificate back" lurus "$@" --yes
    [ "$(grep -c '^failed:' "$work/printed")" = 1 ] || fail "the undo has failed too"
    [ "$(host_files)" = "$before" ] || fail "the host has other files than before"
    eventually is_ready staging
}

# renews ARGUMENT…
renews() {
    local before
    before=$(host_files)
    expect_output "cache-1 tries a new certificate first" lurus "$@" --yes
    if host_files | grep -Fx "$before"; then fail "these files were not replaced"; fi
    expect_output "nothing to do" lurus rollout shop-staging
}

first_start() {
    describe VARIANT=stores
    get_images "$generated/hosts/staging"
    "$machines" up --docker staging=10.1.0.11
    "${laptop[@]}" sh -c 'printf "RequestTTY force\nRemoteCommand tmux\n" >>~/.ssh/options'
    touch "$generated/hosts/staging/"{.DS_Store,.env~}
    TAR_OPTIONS=--gzip lurus rollout shop-staging --yes
    [ -z "$(on staging find /opt/lurus -name .DS_Store -o -name '*~')" ] || fail "stray files have reached the host"
}

failed_rotation() {
    is_undone secrets rotate shop-staging --certificates --on hosts
    expect_output "nothing to do" lurus rollout shop-staging
}

failed_rollout() {
    forget_certificates
    is_undone rollout shop-staging
    lurus secrets fetch shop-staging
    expect_output "nothing to do" lurus rollout shop-staging
}

good_rollout() {
    forget_certificates
    renews rollout shop-staging
}

# What 0.4.0 left behind with LibreSSL: all members have certificates with SHA-1, and count as done.
weak_rotation() {
    local store=$generated/provided/tls.d/hosts member
    # shellcheck source=xtask/src/secrets/tls/certify.sh
    . xtask/src/secrets/tls/certify.sh
    echo renew >"$store/rotation.txt"
    for member in cache-1 etcd-1 pg-1; do
        (cd "$store/current" && weaken $member)
        on staging tee "/opt/lurus/shop-staging/provided/tls.d/$member/tls.crt" <"$store/current/$member/tls.crt" >/dev/null
        on staging docker restart --time 5 "lurus-shop-staging-$member-1"
        echo $member >>"$store/rotation.txt"
    done
    expect_output "replacing the weak certificates" lurus secrets rotate shop-staging --certificates --on hosts --yes
    eventually is_ready staging
}

good_rotation() { renews secrets rotate shop-staging --certificates --on hosts; }

run_scenarios "$@"
