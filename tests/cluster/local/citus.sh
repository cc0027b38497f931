#!/usr/bin/env bash
# citus.sh IMAGE [SCENARIO…]: grows, restarts, restores and shrinks Citus on this machine's Docker, while clients move money between
# accounts. IMAGE is a Citus image, such as citusdata/citus:14.1.0-pg17. POSTGRES_RELEASE, such as 17.12, updates its PostgreSQL.
# shellcheck disable=SC2016,SC2034,SC2154
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/local/common.sh
. tests/cluster/local/common.sh

program=shop-edited package=tests/shop cluster=e2e-citus
export VARIANT=citus CITUS_IMAGE=${1:?name a Citus image}
# An image that exists is not built again, so its name has to follow the base.
BUILT_IMAGE=lurus-test/$(echo "$CITUS_IMAGE" | cksum | cut -d ' ' -f 1)/citus:$(pinned patroni | sed 's/.*://; s/-pg[0-9]*//')
export BUILT_IMAGE+=${POSTGRES_RELEASE:+-postgres$POSTGRES_RELEASE}

on_local() { lurus "$1" $cluster "${@:2}" --on local; }
container() { echo "lurus-$cluster-$1-1"; }
admin() { on_local_exec "$1" psql -XqAt --dbname=app --command "$2"; }
on_local_exec() { lurus exec $cluster "$1" --on local -- "${@:2}" </dev/null; }
up() { lurus up $cluster --timeout 600 "$@"; }
members() { docker ps --all --format '{{.Names}}' | grep -E "^lurus-$cluster-pg(-worker-[0-9]+)?-[0-9]+-1\$"; }

# as ROLE: runs the SQL of its input on the coordinator's primary, with that role's password.
as() {
    docker exec --interactive "$(container pg-1)" sh -c '. /etc/patroni/member.sh; . /etc/patroni/groups.sh
        PGPASSWORD=$(password "$(echo "$logins" | sed -n "s/^$0 //p")") psql -XqAt -v ON_ERROR_STOP=1 "postgresql://$0@$coordinator/app?target_session_attrs=primary"' "$1"
}
sql() { as "${2:-app}" <<<"$1"; }

eventually() {
    local end=$((SECONDS + 180))
    until "$@" >"$work/printed" 2>&1; do
        [ $SECONDS -lt $end ] || fail "$*: $(<"$work/printed")"
        sleep 3
    done
}

# Each transfer has two rows in `entries`, usually on two workers. Accounts are locked in one order.
transfers() {
    local from to id
    while [ -e "$work/writing" ]; do
        from=$((RANDOM % 30 + 1)) to=$((RANDOM % 30 + 31)) id=$1${EPOCHREALTIME//[.,]/}
        echo "BEGIN; UPDATE accounts SET balance = balance - 7 WHERE id = $from; UPDATE accounts SET balance = balance + 7 WHERE id = $to;
            INSERT INTO entries VALUES ($from, $id); INSERT INTO entries VALUES ($to, $id); COMMIT; SELECT $id;" || return 0
        sleep 0.3
    done
}

start_writing() {
    local client
    touch "$work/writing"
    : >"$work/confirmed"
    : >"$work/errors"
    for client in 1 2 3; do
        while [ -e "$work/writing" ]; do transfers $client | as app || sleep 1; done >>"$work/confirmed" 2>>"$work/errors" &
    done
    eventually test -s "$work/confirmed"
}

stop_writing() {
    rm "$work/writing"
    wait
    echo "$(wc -l <"$work/confirmed") transfers were confirmed, and $(grep -c ERROR "$work/errors") failed"
}

# adds_up [FILE]: no transfer is half there, and those in the file are all there.
adds_up() {
    local lost
    expect "sum 60000, halves 0." sql "SELECT format('sum %s, halves %s.', (SELECT sum(balance) FROM accounts),
        (SELECT count(*) FROM (SELECT transfer FROM entries GROUP BY 1 HAVING count(*) <> 2) AS halves))"
    lost=$(sql 'SELECT DISTINCT transfer FROM entries' | sort | comm -13 - <(sort "${1:-$work/confirmed}"))
    [ -z "$lost" ] || fail "confirmed transfers are lost: $lost"
}

has_point_after() { on_local_exec pg sh -c '[ "$(stat -c %Y /tmp/restore-point)" -gt "$0" ]' "$1"; }

# remember NAME: notes the transfers so far, and a time at which a restore point has them.
remember() {
    cp "$work/confirmed" "$work/$1"
    eventually has_point_after $((EPOCHSECONDS + 5))
    sleep 6
    date -u +%FT%TZ >"$work/$1.time"
    sql "INSERT INTO notes VALUES ('after $1')"
}

restore_to() {
    on_local restore pg --to "$(<"$work/$1.time")" --yes | tee "$work/printed"
    adds_up "$work/$1"
    expect "0 later" sql "SELECT count(*) || ' later' FROM notes WHERE note = 'after $1'"
}

first_start() {
    describe WORKERS=1
    lurus secrets $cluster >/dev/null
    echo LOCAL_PORT_OFFSET=6800 >>"$work/generated/$cluster/local/secrets/.env"
    up
    sql "SET citus.shard_count = 4;
        CREATE TABLE accounts (id int PRIMARY KEY, balance int); INSERT INTO accounts SELECT generate_series(1, 60), 1000;
        SELECT create_distributed_table_concurrently('accounts', 'id'); SELECT truncate_local_data_after_distributing_table('accounts');
        CREATE TABLE entries (account int, transfer bigint, PRIMARY KEY (account, transfer)); SELECT create_distributed_table('entries', 'account');
        CREATE TABLE notes (note text PRIMARY KEY); SELECT create_reference_table('notes');"
    on_local status
    start_writing
    remember small
    stop_writing
}

growth() {
    describe WORKERS=2
    up --at-once
    members | xargs docker restart
    up
    sql "CREATE TABLE keyless (id int); SELECT create_distributed_table('keyless', 'id')"
    refuses "need a primary key" on_local run rebalance --yes
    sql "DROP TABLE keyless"
    start_writing
    expect "Worker group 2 has 4 shards." on_local run rebalance --yes
    remember large
    stop_writing
    adds_up
}

privileges() {
    sql "CREATE SCHEMA later; CREATE TABLE later.things (id int PRIMARY KEY); SELECT create_distributed_table('later.things', 'id', colocate_with => 'accounts')"
    sql "TABLE later.things" bi
    refuses "permission denied" sql "INSERT INTO later.things VALUES (1)" bi
    sql "DROP SCHEMA later CASCADE"
    # Citus has such a role while a shard moves, and must be able to drop it.
    on_local_exec pg-worker-1 sh -ec 'psql -d postgres -c "CREATE USER $0 IN ROLE app"; sh /etc/patroni/post_bootstrap.sh; psql -d postgres -c "DROP USER $0"' citus_shard_move_role
}

health() {
    # The lock keeps the primary from correcting the password meanwhile.
    expect "distributed queries of role app fail" on_local_exec pg flock /tmp/post_bootstrap.lock sh -c \
        "psql -d app -c \"UPDATE pg_dist_authinfo SET authinfo = 'password=stale'\" && sh /etc/patroni/own.sh pg"
    eventually on_local_exec pg sh /etc/patroni/citus-probe.sh
    members | grep worker-2 | xargs docker pause
    refuses "group 2: " on_local_exec pg sh /etc/patroni/citus-probe.sh
    members | grep worker-2 | xargs docker unpause
    eventually on_local status
}

rotation() {
    start_writing
    lurus secrets rotate $cluster PG_APP_PASSWORD --on local --yes
    stop_writing
    on_local_exec pg sh /etc/patroni/settle.sh
    adds_up
}

is_replicated() { [ "$(admin "$1" "SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')")" = 1 ]; }

# crash GROUP NUMBER: kills that primary, and starts it once the other member has taken over.
crash() {
    eventually is_replicated "$1"
    # Patroni records the synchronous standby in its next loop.
    sleep 10
    docker kill "$(container "$1-$2")"
    eventually on_local_exec pg sh /etc/patroni/citus-probe.sh
    docker start "$(container "$1-$2")"
}

# A restore starts the first member of each group, so after this, every address in the restored catalog is outdated.
failover() {
    local group
    start_writing
    for group in pg-worker-1 pg-worker-2 pg; do
        [ "$(admin $group-1 'SELECT pg_is_in_recovery()')" = f ] || crash $group 2
        crash $group 1
    done
    eventually on_local_exec pg sh /etc/patroni/settle.sh
    up
    stop_writing
    adds_up
}

# The archives end at different times, as after the loss of a site.
newest() {
    local group
    start_writing
    remember newest
    for group in pg-worker-1 pg pg-worker-2; do
        admin $group 'SELECT pg_switch_wal()'
        sleep 12
    done
    members | xargs docker rm --force
    stop_writing
    owned volume ls | grep citus-data | xargs docker volume rm
    on_local restore pg --yes
    adds_up "$work/newest"
}

before_growth() {
    restore_to small
    printed "pg-worker-2 was not in use then"
    eventually on_local status
}

# Forward again, onto timelines that both restores have abandoned.
to_a_time() {
    restore_to large
    eventually on_local status
}

shrinking() {
    local GEN_OPTIONS=--allow-danger
    describe WORKERS=1
    refuses "drain pg --set workers=1 --on local" up
    describe WORKERS=2
    refuses "at least 1" on_local run drain --set workers=0 --yes
    start_writing
    expect "Worker group 2 has 0 shards, and is out of use." on_local run drain pg --set workers=1 --yes
    expect "Worker group 2 has 4 shards." on_local run rebalance --yes
    on_local run drain pg --set workers=1 --yes
    stop_writing
    refuses "worker group 2 is drained" on_local status
    describe WORKERS=1
    up --at-once
    adds_up
    sql "INSERT INTO notes VALUES ('a reference table takes writes'); CREATE TABLE more (id int PRIMARY KEY); SELECT create_reference_table('more')"
    on_local run rebalance --yes
    refuses 'deploy `.workers(2)` again' on_local restore pg --to "$(<"$work/large.time")" --plan
    on_local status
}

# What that refusal advises.
before_shrinking() {
    describe WORKERS=2
    up --at-once
    restore_to large
}

claim lurus-$cluster
new_repository
copy_programs shop shop-edited
shift
[ $# != 0 ] || set -- growth privileges health rotation failover newest before_growth to_a_time shrinking before_shrinking
scenarios first_start "$@"
