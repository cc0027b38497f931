#!/usr/bin/env bash
# Changes the contents, settings, members, secrets and major versions of running stores on this machine's Docker, while clients write.
# tests/cluster/life.rs has the stages of the description.
# shellcheck disable=SC2034
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/local/common.sh
. tests/cluster/local/common.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh

program=trials package=tests/cluster cluster=e2e-life
folder=$work/generated/$cluster
# With the variable, the program is `cargo xtask`.
within=(env -u LURUS_E2E_STAGE) store_options=(--contract "$folder/local/clients.json")

inside() { lurus exec $cluster "$1" --on local -- "${@:2}" </dev/null; }
sql() { inside pg psql -XAt --dbname=orders --command "$1"; }
sources=$PWD
cargo() (cd "$sources" && if [ "$2" = run ]; then lurus "${@:2}" --yes; else lurus "${@:2}"; fi)

stage() {
    tell_clients plain "$2"
    describe "LURUS_E2E_STAGE=$1"
    lurus secrets $cluster >/dev/null
}

# Types what `status` has advised twice, until it finds nothing.
settle() {
    local end=$((SECONDS + 300)) advice earlier=
    until lurus status $cluster --on local >"$work/printed" 2>&1; do
        [ $SECONDS -lt $end ] || fail "$(<"$work/printed")"
        advice=$(sed -En '/ logs /d; s/^ +((docker|cargo) .*)/\1/p; s/.*; on the primary: /cargo xtask exec e2e-life pg --on local -- /p' "$work/printed")
        [ "$advice" != "$earlier" ] || (cd "$work" && echo "$ $advice" && eval "$advice") </dev/null
        earlier=$advice
        sleep 2
    done
    confirms_within 60 postgres redis nats
}

first_start() {
    stage 0 "nothing"
    lurus up $cluster
    use_secrets $cluster/local
    start_clients --pace 300
    settle
}

new_contents() {
    stage 1 "databases, users, parameters and a larger stream"
    inside pg cat /etc/patroni/contents.json | cmp - "$folder/local/config/pg-1/patroni/contents.json" || fail "a running member does not see its new files"
    sql "SET ROLE app; CREATE SCHEMA books"
    lurus up $cluster
    settle
    expect "16MB|2000" sql "SELECT current_setting('work_mem'), current_setting('max_files_per_process')"
    sql "SET ROLE auditor; SELECT count(*) FROM lurus_e2e"
    refuses "permission denied" sql "SET ROLE auditor; INSERT INTO lurus_e2e VALUES ('auditor', 1)"
    refuses "permission denied" sql "SET ROLE clerk; TABLE lurus_e2e"
    # In one transaction, so that nothing can grant a privilege in between.
    sql "SET ROLE app; CREATE TABLE later (); CREATE TABLE books.later (); SET ROLE auditor; TABLE later; SET ROLE clerk; TABLE books.later"
}

drift() {
    sql "CREATE ROLE mallory LOGIN"
    # shellcheck disable=SC2016
    inside nats sh /etc/nats/ask.sh app '$JS.API.STREAM.UPDATE.EVENTS' '{"name":"EVENTS","subjects":["events.>"],"storage":"file","num_replicas":3}'
    inside pg patronictl -c /etc/patroni/patroni.yml edit-config --force -s maximum_lag_on_failover=2097152
    for text in "role mallory is not described" "stream EVENTS has" "setting maximum_lag_on_failover is 2097152"; do
        refuses "$text" lurus status $cluster --on local
    done
    # What the exporter reads. The members refresh it once a minute.
    inside pg sh /etc/patroni/post_bootstrap.sh
    expect mallory inside pg psql -Xt --dbname=postgres --command 'SET ROLE monitor; SELECT described.differences()'
    settle
}

more_members() {
    stage 2 "a user fewer; more members of etcd, PostgreSQL and Redis"
    # The runbook's commands, with `docker stop` for Ctrl-C, and a pause after each start.
    sed -En '/id="add-members"/,/id="remove-members"/s/^ *(docker .*)/\1/p' "$folder/book/local/components/etcd.md" |
        sed -E 's/ run (.*)/ run --detach --name lurus-e2e-first \1; sleep 15; docker stop lurus-e2e-first/; / up /s/$/; sleep 15/' >"$work/steps"
    (cd "$work" && sh -ex steps </dev/null)
    lurus up $cluster
    [ "$(inside etcd-1 etcdctl --endpoints=https://etcd-1:2379 member list | grep -c ', started,')" = 5 ] || fail "the new etcd members have not joined"
    settle
}

fewer_shards() {
    stage 3 "emptied shards"
    lurus up $cluster
    settle
    stage 4 "fewer shards, and all passwords"
    lurus up $cluster
    lurus secrets rotate $cluster --on local --yes
    settle
}

# `status` names the command for the upgrade, and `settle` types it.
major_versions() {
    local replica
    stage 5 "Redis 8 and PostgreSQL 17"
    lurus up $cluster
    settle
    expect 17. sql "SHOW server_version"
    count_writes
    # Cloning a large database takes hours, so the rollback must work on a replica that has no data directory yet.
    replica=$(sql "SELECT min(application_name) FROM pg_stat_replication" 2>/dev/null)
    sql "ALTER ROLE replicator NOLOGIN"
    inside "$replica" sh -ec "patronictl -c /etc/patroni/patroni.yml reinit --force $cluster-pg $replica
        timeout 60 sh -c 'while [ -e /var/lib/postgresql/data/pgdata/global/pg_control ]; do sleep 0.2; done'"
    expect "PostgreSQL 15 takes writes" inside "$replica" python3 /etc/patroni/major.py back yes
    sql "TABLE books.later"
}

claim lurus-$cluster
new_repository
copy_programs lurus-cluster-tests trials
scenarios first_start new_contents drift more_members fewer_shards major_versions
