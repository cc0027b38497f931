#!/usr/bin/env bash
# Starts the template's cluster with the program of release 0.3.0 and seals its secrets. A clone that has only a key upgrades it by a rollout,
# while one client writes and another requests a page. `hosts.sh` describes the arguments. Needs what `machines.sh` needs, age, psql, curl and openssl.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
# shellcheck source=tests/rollout/hosts.sh
. tests/rollout/hosts.sh
# shellcheck source=tests/rollout/client.sh
. tests/rollout/client.sh
# shellcheck source=tests/rollout/versions.sh
. tests/rollout/versions.sh

scenarios=(old_release upgrade)
within=("$machines" client any)
via+=(env USER=admin "LURUS_KEY_FILE=$work/admin.key")
programs() {
    copy_programs lurus-trials trials
    get_old
    get_new
}

commit_secrets() {
    git -C "$work" add secrets
    git -C "$work" -c user.name=test -c user.email=test@example.com commit --quiet --allow-empty --message "Seal the secrets"
}

old_release() {
    hosts_for old
    says "rolled out:" lurus rollout shop --yes
    ssh-keygen -q -t ed25519 -N '' -f "$work/admin.key"
    says "for admin" lurus secrets seal shop
    commit_secrets
    eventually lurus status shop --on hosts
}

upgrade() {
    local asking
    cp "$work/generated/shop/.env" "$work/former.env"
    describe program=new
    cp "$certificate/tls.crt" "$work/"
    certificate=$work
    git -C "$work" clean -dfqX generated
    lurus secrets shop --on hosts
    commit_secrets
    write_to shop "host=10.0.0.11,10.0.0.12,10.0.0.13 port=5000 sslmode=require"
    requests >"$work/requests" &
    asking=$!
    says "rolled out:" lurus rollout shop --yes
    count_writes
    wait "$asking"
    echo "$(grep -cvx 200 "$work/requests") of $(wc -l <"$work/requests") requests failed; longest pause of writes: $(pause)"
    [ "$(sort -u "$work/requests")" = 200 ] || fail "requests have failed"
    if grep '^[A-Z]' "$work/former.env" | grep -qvxFf "$work/generated/shop/.env"; then fail "a secret has changed"; fi
    eventually lurus status shop --on hosts
    [ "$(ask 'SHOW synchronous_standby_names' | cut -c -5)" = 'ANY 1' ] || fail "quorum commit is not on"
    on node-1 docker exec lurus-shop-edge-1-1 sh -c 'kill -0 "$(cat /tmp/eject.pid)"' || fail "the edge does not check its servers"
    says "nothing to do" lurus rollout shop
}

run_scenarios "$@"
