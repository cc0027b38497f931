#!/usr/bin/env bash
# Changes the hosts of the stores that no list of tests/cluster/sequence changes in this way, with TLS. Two of three hosts move in one rollout, with
# Redis with Sentinel, and with etcd and Citus if CITUS_IMAGE names an image such as citusdata/citus:14.1.0-pg17. On new hosts, Redis, NATS and
# Consul then grow from one server, and Sentinel goes through the other changes. At last the cluster is removed.
# `hosts.sh` describes the arguments. Needs what `machines.sh` needs.
# shellcheck disable=SC2016
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(first_start move nothing_is_lost one_server three_servers only_sentinel early_stop replaced_host silent_host more_and_fewer empty_majority removed)
program=shop-edited package=tests/shop

programs() { copy_programs shop shop-edited; }
has_citus() { [ -n "${CITUS_IMAGE:-}" ]; }
redis() { lurus exec shop cache <<<"$1"; }
sql() { lurus exec shop pg -- psql -XqAt --dbname=app --command "$1" </dev/null; }

first_start() {
    if has_citus; then
        # An image that exists is not built again, so its name has to follow the base.
        BUILT_IMAGE=lurus-test/$(cksum <<<"$CITUS_IMAGE" | cut -d ' ' -f 1)/citus:$(pinned patroni | sed 's/.*://; s/-pg[0-9]*//')
    else
        echo "  left out: Citus (CITUS_IMAGE is not set)"
    fi
    describe VARIANT=moving NODES="1 2 3" ${BUILT_IMAGE:+"BUILT_IMAGE=$BUILT_IMAGE"}
    get_images "$work/generated/shop/hosts/node-1"
    "$machines" up --docker node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13 node-4=10.0.0.14 node-5=10.0.0.15
    lurus rollout shop --yes
    expect_output OK redis "SET before written"
    if has_citus; then
        sql "CREATE TABLE numbers AS SELECT generate_series(1, 1000) AS id"
        sql "SELECT create_distributed_table('numbers', 'id')"
    fi
}

move() {
    describe NODES="4 5 3"
    expect_output "cache-2 → node-5" lurus rollout shop --yes
}

nothing_is_lost() {
    local host
    for host in node-1 node-2; do
        [ -z "$(on $host docker ps --all --quiet)" ] || fail "$host still has members"
    done
    expect_output "nothing to do" lurus rollout shop
    eventually lurus status shop --on hosts
    expect_output written redis "GET before"
    if on node-3 grep -rE '^sentinel known-.* 10\.0\.0\.1[12] ' /var/lib/docker/volumes --include '*.conf'; then fail "Sentinel remembers a former host"; fi
    if has_citus; then
        sql "INSERT INTO numbers VALUES (1001)"
        expect_output "rows 1001" sql "SELECT 'rows ' || count(*) FROM numbers"
        expect_output "former 0" sql "SELECT 'former ' || count(*) FROM pg_dist_node WHERE nodename IN ('10.0.0.11', '10.0.0.12')"
    fi
}

boot() {
    local number hosts=()
    for number; do hosts+=("node-$number=10.0.0.1$number"); done
    "$machines" up --docker "${hosts[@]}"
}

# inside NUMBER MEMBER COMMAND…
inside() { on "node-$1" docker exec "lurus-shop-$2-1" "${@:3}"; }
nats() { inside 1 nats-1 sh /etc/nats/ask.sh app "$@"; }
member() { lurus exec shop "$1" <<<"$2"; }

# The keys of all earlier changes are there, and each Sentinel knows the described hosts and no other.
is_intact() {
    local number known described
    [ "$(redis DBSIZE)" = "$changes" ] || fail "Redis does not have exactly $changes keys"
    described=$(for number in $NODES; do echo "10.0.0.1$number"; done | sort)
    for number in $NODES; do
        known=$(on "node-$number" grep -rhE '^sentinel (known-|monitor )' /var/lib/docker/volumes --include '*.conf' | cut -d ' ' -f 4 | sort -u)
        [ "$known" = "$described" ] || fail "the Sentinel on node-$number knows $known"
    done
}

# Writes one more key, and waits until all replicas have it.
write_key() {
    changes=$((${changes:-0} + 1))
    echo "changes=$changes" >>"$work/settings"
    expect_output OK redis "SET change-$changes written"$'\n'"WAIT $(($(wc -w <<<"$NODES") - 1)) 20000"
}

# rolled_out OPTION…
rolled_out() {
    lurus rollout shop --yes "$@"
    eventually is_intact
    eventually lurus status shop --on hosts
    write_key
}

one_server() {
    local retention
    remove_all
    new_repository
    programs
    unset BUILT_IMAGE changes
    describe VARIANT=moving NODES=1 NATS_SERVERS=1 CONSUL_SERVERS=1
    get_images "$work/generated/shop/hosts/node-1"
    boot 1 2 3
    lurus rollout shop --yes
    write_key
    # Streams of the application's own, each with a message that its consumer has yet to get.
    for retention in limits workqueue interest; do
        expect_output '"created"' nats "\$JS.API.STREAM.CREATE.$retention" "{\"name\":\"$retention\",\"retention\":\"$retention\"}"
        expect_output '"created"' nats "\$JS.API.CONSUMER.CREATE.$retention.worker" \
            "{\"stream_name\":\"$retention\",\"config\":{\"durable_name\":\"worker\",\"ack_policy\":\"explicit\"}}"
        expect_output '"seq":1' nats "$retention" message
    done
    expect_output '"seq":1' nats orders.first message
}

three_servers() {
    local retention
    describe NODES="1 2 3" NATS_SERVERS=3 CONSUL_SERVERS=3
    rolled_out
    for retention in limits workqueue interest; do
        expect_output '"num_pending":1' nats "\$JS.API.CONSUMER.INFO.$retention.worker"
    done
    expect_output '"messages":1' nats '$JS.API.STREAM.INFO.ORDERS'
    grep -qF '"num_replicas":3' "$work/printed" || fail "the described stream has not got its replicas"
    expect_output '"10.0.0.13:8300"' inside 1 consul-1 wget -q -O - 127.0.0.1:8500/v1/status/peers
    [ "$(grep -o :8300 "$work/printed" | wc -l)" = 3 ] || fail "Consul does not have three servers"
}

only_sentinel() {
    GEN_OPTIONS=--allow-danger=shop describe NATS_SERVERS=0 CONSUL_SERVERS=0
    rolled_out
}

# Redis ignores SIGTERM while it writes its first AOF, as it does after each full resynchronization.
early_stop() {
    local number=2
    if member cache-2 ROLE | grep -x master; then number=3; fi
    expect_output OK member cache-$number "CONFIG SET appendonly no"
    expect_output OK member cache-$number "CONFIG SET rdb-key-save-delay $((10000000 / changes)) appendonly yes"
    on node-$number docker stop lurus-shop-cache-$number-1
    [ "$(on node-$number docker wait lurus-shop-cache-$number-1)" = 0 ] || fail "Docker has had to kill cache-$number"
    expect_output "Writing initial AOF" on node-$number docker logs --tail 40 lurus-shop-cache-$number-1
    rolled_out
}

replaced_host() {
    "$machines" replace node-1
    eventually redis "PING"
    rolled_out
}

silent_host() {
    "$machines" kill node-2
    boot 4
    describe NODES="1 4 3"
    eventually redis "PING"
    rolled_out --without node-2
}

more_and_fewer() {
    boot 5 6
    describe NODES="1 4 3 5 6"
    rolled_out
    # Left to itself, Sentinel would now pass the master role between the two that leave.
    expect_output OK member cache-4 "CONFIG SET replica-priority 1"
    expect_output OK member cache-5 "CONFIG SET replica-priority 1"
    describe NODES="1 4 3"
    rolled_out
}

# Somebody starts two empty servers by hand. Their Sentinels are a majority, and must promote neither.
empty_majority() {
    local host
    refuses "no server is a master with a replica" lurus run shop quorum-recovery cache-3 --confirm shop
    "$machines" kill node-1 node-4
    describe NODES="5 6 3"
    lurus secrets shop --on hosts
    "$machines" replace node-5 node-6
    for host in node-5 node-6; do
        tar -cf - -C "$work/generated/shop/hosts/$host" . | "${laptop[@]}" ssh $host 'sudo mkdir -p /opt/lurus/shop && sudo tar -C /opt/lurus/shop -xpf -'
        "${laptop[@]}" ssh $host sudo sh /opt/lurus/shop/rollout.sh set-up
        "${laptop[@]}" ssh $host 'sudo sh /opt/lurus/shop/rollout.sh reached && sudo docker compose --progress quiet -f /opt/lurus/shop/docker-compose.yml up -d'
    done
    # Five times as long as Sentinel needs for a failover.
    sleep 40
    expect_output "this server is empty: waiting" on node-5 docker logs lurus-shop-cache-1-1
    expect_output "Connection refused" member cache-1 ROLE
    expect_output slave member cache-2 ROLE
    # The recovery asks each running member for its role, and this one cannot answer.
    on node-5 docker kill lurus-shop-cache-1-1
    lurus run shop quorum-recovery cache-3 --confirm shop
    rolled_out --without node-1 --without node-4
}

# Types the commands of "Remove a cluster" in the manual.
removed() {
    local number commands left
    commands=$(sed -n '/^## Remove a cluster/,/^## /p' docs/servers.md | grep '^sudo ')
    for number in $NODES; do
        "${laptop[@]}" ssh "node-$number" "set -e; $commands"
        on "node-$number" truncate --size 0 /etc/nftables.conf
        on "node-$number" rm -rf /opt/lurus/shop.state /etc/lurus-shop /var/lib/lurus-shop
        "$machines" reboot "node-$number"
        eventually "${laptop[@]}" ssh "node-$number" sudo docker info
        left=$(on "node-$number" sh -ec 'docker ps --all; docker volume ls; nft list tables; systemctl list-units --all; cat /etc/hosts; find /etc /opt')
        if grep -E 'lurus[-/]shop' <<<"$left"; then fail "node-$number still has these"; fi
    done
}

run_scenarios "$@"
