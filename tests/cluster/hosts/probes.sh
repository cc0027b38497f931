#!/usr/bin/env bash
# The probes and the rows in `status` of the stores that the template lacks: each store alone on new hosts, healthy and broken.
# ENCRYPTION is `required` unless it is set. `hosts.sh` describes the arguments; begin them with `repository`. Needs what `machines.sh` needs.
# shellcheck disable=SC2034,SC2154
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh

scenarios=(repository redis nats streaming unproxied clickhouse consul federation)
encryption=${ENCRYPTION:-required}
programs() { copy_programs lurus-cluster-tests fresh; }
repository() { touch "$work/settings"; }

# deploy STORE [ENCRYPTION]: replaces the hosts with new ones that run its cluster of probes.rs.
deploy() {
    "$machines" down
    rm -rf --one-file-system "$work/generated" "$work/.git"
    new_repository
    describe "STAGE=probes-$1" "ENCRYPTION=${2:-$encryption}"
    local file hosts=()
    for file in "$work"/generated/fresh/hosts/node-?/docker-compose.yml; do
        get_images "${file%/*}"
        [[ $file =~ node-(.)/ ]]
        hosts+=("node-${BASH_REMATCH[1]}=10.0.9.1${BASH_REMATCH[1]}")
    done
    "$machines" up --docker "${hosts[@]}"
    lurus rollout fresh --yes
}

status() { lurus status fresh --on hosts; }
inside() { lurus exec fresh "$1" --on hosts -- "${@:2}" </dev/null; }
probes() { on node-1 sh /opt/lurus/fresh/probes.sh; }
prints() {
    local printed
    printed=$("${@:2}" 2>&1) || true
    echo "$printed"
    [[ $printed =~ $1 ]]
}

# healthy ROW
healthy() {
    eventually prints '\} 1$' probes
    eventually prints "$1.*as described" status
    eventually has_few_zombies
}
# The start script of NATS leaves one. A probe would leave one in each run.
has_few_zombies() { [ "$(on node-1 sh -c 'grep -s "^State:.Z" /proc/[0-9]*/status | wc -l')" -le 1 ]; }

# broken REASON
broken() {
    eventually prints "fails: [^{]*($1).*\} 0$" probes
    refuses " fails on node-1" status
}

# signal HOST SIGNAL MEMBER: unlike after `docker pause`, a probe can still run beside the frozen server.
signal() { on "$1" sh -c "kill -$2 \$(docker top lurus-fresh-$3-1 -o pid,comm | awk '/nats-server|clickhouse/ { print \$1 }')"; }

# commands COMPONENT PROCEDURE: those of the runbook, one in a line.
commands() {
    sed -En "/id=\"$2\"/,/^#/s/^ *(ssh .*)/\1/p" "$work/generated/fresh/book/hosts/components/$1.md" | grep .
}

# follow COMPONENT PROCEDURE
follow() {
    local lines line
    lines=$(commands "$@")
    while IFS= read -r line; do eventually "${laptop[@]}" sh -c "$line" </dev/null; done <<<"$lines"
}

redis() {
    deploy redis
    healthy "redis .*: master"
    local number client=(redis-cli) port=port
    [ "$ENCRYPTION" = off ] || client+=(--tls --cacert /etc/cluster-tls/ca.crt) port=tls-port
    ask() { inside "$1" sh -c "${client[*]} -p \$(sed -n 's/^$port //p' /etc/redis/redis.conf) $2"; }
    # Each shard alone.
    for number in {1..6}; do
        [[ $(ask "redis-$number" role) == master* ]] || continue
        ask "redis-$number" 'config set min-replicas-to-write 5'
        broken NOREPLICAS
        ask "redis-$number" 'config set min-replicas-to-write 0'
    done
    everywhere_else() { for number in 2 3; do on "node-$number" sh -c "docker ps --quiet | xargs docker $1"; done; }
    everywhere_else pause
    broken "no answer|CLUSTERDOWN"
    everywhere_else unpause
    eventually prints '\} 1$' probes
    eventually has_few_zombies
}

nats() {
    deploy nats
    healthy "nats-.: meta leader"
    signal node-2 STOP nats-2
    eventually prints '\} 1$' probes
    signal node-3 STOP nats-3
    broken "JetStream: "
    ! grep "is not there" "$work/printed" || fail "status takes a stream that is unavailable for a deleted one"
    signal node-2 CONT nats-2
    signal node-3 CONT nats-3
    healthy "nats-.: meta leader"
    inside nats-1 sh /etc/nats/ask.sh app "\$JS.API.STREAM.DELETE.ORDERS"
    broken "stream ORDERS: stream not found"
}

read_only() {
    inside pg-1 psql -d postgres -c "ALTER SYSTEM SET default_transaction_read_only = on" -c "SELECT pg_reload_conf()"
    broken "read-only"
}

streaming() {
    deploy streaming
    healthy "pg-1: primary; lag: pg-2"
    on node-3 docker pause lurus-fresh-haproxy-1-1
    broken "timeout"
    on node-3 docker unpause lurus-fresh-haproxy-1-1
    read_only
    on node-1 docker stop lurus-fresh-pg-1-1
    refuses "1 of 2 up" status
}

unproxied() {
    deploy unproxied
    healthy "pg-1: primary"
    read_only
}

clickhouse() {
    deploy clickhouse
    healthy "logs-1: 0 rows in logs.events"
    signal node-1 STOP logs-1
    broken "no answer|Terminated"
    ! prints clickhouse-client on node-1 docker top lurus-fresh-logs-1-1 || fail "clients pile up"
    on node-1 docker kill lurus-fresh-logs-1-1
    on node-1 sh -c 'rm -r "$(docker volume inspect --format "{{.Mountpoint}}" "$(docker volume ls --quiet --filter name=logs-1)")/clickhouse"'
    on node-1 docker start lurus-fresh-logs-1-1
    broken "exist"
    follow logs inserts-fail
    healthy "logs-1: 0 rows"
}

consul() {
    # With TLS required, the API would allow no writes.
    deploy consul off
    healthy "consul-.: leader"
    inside consul-1 curl -fsS --output /dev/null http://127.0.0.1:8500/ui/
    inside consul-1 consul kv put answer 42
    local procedure
    for procedure in majority-fails majority-lost; do
        on node-2 docker kill lurus-fresh-consul-2-1
        on node-3 docker kill lurus-fresh-consul-3-1
        broken "No cluster leader"
        follow consul $procedure
        eventually prints "true.*true.*true" inside consul-1 consul operator raft list-peers
        eventually prints "passing.*passing.*passing" inside consul-1 curl -fsS http://127.0.0.1:8500/v1/health/service/consul
        healthy "consul-.: leader"
    done
    expect_output 42 inside consul-3 consul kv get -stale answer
}

federation() {
    deploy federation
    on node-1 docker stop lurus-fresh-prometheus-1-1
    eventually prints FederationSourceDown on node-1 docker exec lurus-fresh-alertmanager-1-1 amtool --http.config.file=/tmp/amtool.yml --alertmanager.url=http://10.0.9.11:9093 alert query
    follow history source-down
    eventually status
}

run_scenarios "$@"
