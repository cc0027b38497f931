#!/usr/bin/env bash
# scenario.sh SHARD…: runs Redis Cluster from the generated files in the folders redis-1 to redis-6 and redis-form. Needs its own network.
set -euo pipefail
export REDISCLI_AUTH=secret REDIS_PASSWORD=secret
shards=("$@")

fail() {
    echo "failed: $*" >&2
    exit 1
}
setting() { sed -n "s/^$2 //p" "redis-$1/redis.conf"; }
cli() { redis-cli -c -h "$(setting "$1" cluster-announce-ip)" -p "$(setting "$1" port)" "${@:2}"; }
start() {
    mkdir "redis-$1/data"
    setsid sh "redis-$1/start.sh" >>"redis-$1/log" 2>&1 &
    running[$1]=$!
    for _ in {1..300}; do
        if cli "$1" ping 2>/dev/null; then return; fi
        sleep 0.1
    done
    fail "$(<"redis-$1/log")"
}
drift() { sh redis-1/compare.sh "${shards[@]}"; }
follow_advice() {
    for _ in {1..30}; do
        advice=$(drift)
        [[ -n $advice ]] || return 0
        while IFS=$'\t' read -r _ command; do
            sh -c "${command/#procedure form redis/sh redis-form/form.sh}" </dev/null
            # Time for a replica to resynchronize.
            sleep 2
        done <<<"$advice"
    done
    fail "the drift stays: $advice"
}

ip link set lo up
for member in {1..6}; do
    address=$(setting "$member" cluster-announce-ip)
    ip address replace "$address/32" dev lo
    sed -i "s|/data|$PWD/redis-$member/data|g; s|/etc/redis|$PWD/redis-$member|g" "redis-$member"/*
    echo "  bind-source-addr $address" >>"redis-$member/redis.conf"
    start "$member"
done
sh redis-form/form.sh
printf 'set key%s kept\nwait 1 5000\n' {1..100} | cli 1 >/dev/null

# The first member is also the first one to be asked for the list of nodes.
for master in 2 1; do
    kill -KILL -- "-${running[master]}"
    sleep 0.5
    rm -r "redis-$master/data"
    start "$master"
    found=$(drift)
    follow_advice
    kept=$(printf 'get key%s\n' {1..100} | cli 3 | grep -cx kept)
    ((kept == 100)) || fail "$kept of 100 keys are left after: $found"
    [[ $found == "redis-$master started empty"*$'\tprocedure form redis' && $found != *$'\n'* ]] || fail "not one finding: $found"
done

cli 3 config set maxmemory 0
found=$(drift)
[[ $found == *'may lose keys'* && $found != *$'\t'* ]] || fail "a lower limit is advised: $found"
