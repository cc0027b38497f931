#!/usr/bin/env bash
# scenario.sh CLUSTER SCRIPTS: runs beside the folders of three hosts. A number stands for a host, and for the member on it.
set -euo pipefail
cluster=$1 scripts=/etc/$2

remove_all() {
    docker ps --all --quiet --filter "name=$cluster" | xargs -r docker rm --force --volumes
    docker volume ls --quiet --filter "name=lurus-$cluster" | xargs -r docker volume rm
}
trap 'remove_all >/dev/null' EXIT

compose() { (cd "node-$1" && docker compose --progress quiet "${@:2}"); }
up() { compose "$1" up --detach --no-deps "${@:2}"; }
fail() { echo "$1" && compose 1 logs --tail 30 && exit 1; }
soon() {
    local end=$((SECONDS + 180))
    until "$@" >printed 2>&1; do
        [ $SECONDS -lt $end ] || fail "never true: $*: $(<printed)"
        sleep 1
    done
}
inside() { docker exec "lurus-$cluster-pg-$1-1" "${@:2}"; }
sql() { inside "$1" psql -XAtd postgres -c "$2"; }
holds() { [ "$(sql 1 "SELECT $1")" = t ]; }
has_patroni() { [ "$scripts" = /etc/patroni ]; }
reports() { [[ $(inside 1 sh "$scripts/own.sh" pg-1) == *"$1"* ]]; }
is_clean() { [ -z "$(inside 1 sh "$scripts/own.sh" pg-1 2>&1)" ]; }

# as_client PORT QUERY: SIGKILL, because a commit whose wait is cancelled returns.
as_client() { inside 1 env PGPASSWORD=password timeout --signal=KILL 4 psql -XAt "host=10.0.1.11 port=$1 user=app dbname=app" -c "$2"; }
commits() { as_client 5000 'SELECT lo_create(0)'; }
reads_go_to() { [ "$(for _ in 1 2 3 4; do as_client 5001 'SELECT right(host(inet_server_addr()), 1)'; done | sort -u | xargs)" = "$*" ]; }

# The standby keeps answering queries, but cannot start another WAL receiver.
cut_wal() {
    inside "$1" sh -c "kill -STOP $(sql "$1" "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'")"
    sql 1 "SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name = 'pg-$1'"
}

nothing_is_acknowledged() {
    soon reports 'wait for a standby'
    # By then, Patroni would have given up on synchronous replication.
    ! has_patroni || soon holds "current_setting('synchronous_standby_names') NOT LIKE '%pg-%'"
    ! commits || fail 'a commit was acknowledged without a standby'
    soon holds "count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
}

docker run --detach --name "$cluster" --network none --cap-add NET_ADMIN busybox:1.37.0 sleep 3600
for number in 1 2 3; do
    docker exec "$cluster" ip address add "10.0.1.1$number/32" dev lo
    grep -oP '\$\{\K\w+(?=:\?)' "node-$number/docker-compose.yml" | sort -u | sed 's/$/=password/' >"node-$number/.env"
done

! has_patroni || up 1 etcd-1
up 1 pg-1 haproxy-1
soon as_client 5000 'SELECT 1'
up 2 pg-2
up 3 pg-3
soon holds "count(*) = 2 FROM pg_stat_replication WHERE sync_state = 'quorum'"
soon commits
soon reads_go_to 2 3

cut_wal 3
soon reads_go_to 2
soon commits
cut_wal 2
soon reads_go_to 1

compose 2 kill pg-2
compose 3 kill pg-3
nothing_is_acknowledged

inside 1 sh "$scripts/post_bootstrap.sh" without-standby
soon commits
reports 'acknowledges commits that no other host has' || fail 'status would not tell'

# The first standby ends that exception.
up 2 pg-2
soon is_clean
! has_patroni || soon inside 1 sh -c 'curl -fs http://10.0.1.11:8008/config | grep -q "strict.: true"'
compose 2 kill pg-2
nothing_is_acknowledged
