#!/usr/bin/env bash
# Upgrades a plaintext cluster of the last release by the changelog's steps, while clients write to PostgreSQL through PgBouncer, to Redis
# Cluster and to NATS. It had no journal, so every member gets a new container. No acknowledged write may be lost.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs, and psql.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/stores.sh
. tests/cluster/hosts/stores.sh

scenarios=(old_release upgrade no_write_lost)

old_release() {
    install "$(tests/releases/build.sh --package lurus-tests --bin fresh)/fresh" "$work/bin/released"
    # The hosts reach no registry, so they need today's images too.
    (via=() && STAGE=off clone=$work/today lurus gen >/dev/null)
    describe program=released STAGE=off
    get_images "$work"/{,today/}generated/stores/hosts/node-1
    rm -r "$work/today"
    # The firewall admits only this address, by ssh and as a client.
    "$machines" up --docker --laptop 10.0.9.14 node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13
    lurus secrets stores >/dev/null
    expect_output "rolled out:" lurus rollout stores --yes
}

upgrade() {
    writing plain
    describe program=fresh
    grep -rq session_mode "$work/consent" || fail "\`gen\` has not stopped for PgBouncer's changed default"
    lurus secrets stores >/dev/null
    now plain upgrade
    expect_output "rolled out:" lurus rollout stores --yes
    expect_output "nothing to do" lurus rollout stores
}

run_scenarios "$@"
