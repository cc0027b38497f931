#!/usr/bin/env bash
# Runs three Redis servers and their Sentinels from the generated files in the folders 1, 2 and 3. Needs its own network and mounts.
set -euo pipefail

fail() {
    tail -n 30 ./*/log >&2
    echo "failed: $*" >&2
    exit 1
}
cli() { timeout 10 redis-cli --tls --cacert tls/ca.crt -h "10.0.1.1$1" -p "$2" "${@:3}" 2>&1; }
server() { cli "$1" 6389 "${@:2}"; }
sentinel() { cli "$1" 26379 "${@:2}"; }
with() { REDISCLI_AUTH=$1 REDIS_PASSWORD=$1 "${@:2}"; } # PASSWORD COMMAND…
expect_output() { [[ $("${@:2}") == *"$1"* ]]; }                  # TEXT COMMAND…
expect() { expect_output "$@" || fail "\`${*:2}\` does not say $1, but: $("${@:2}")"; }
soon() {
    local until=$((SECONDS + 90))
    while ((SECONDS < until)); do
        if expect_output "$@"; then return; fi
        sleep 0.2
    done
    expect "$@"
}
start() { # MEMBER PASSWORD
    REDISCLI_AUTH=$2 REDIS_PASSWORD=$2 setsid sh "$PWD/$1/start.sh" >>"$1/log" 2>&1 &
    running[$1]=$!
}
# As a container ends: the start script gets the signal, and then all its processes are killed.
stop() { # MEMBER SIGNAL
    kill "-$2" "${running[$1]}"
    wait "${running[$1]}" || true
    kill -KILL -- "-${running[$1]}" 2>/dev/null || true
    sleep 0.5
}
master() { sentinel "$1" sentinel get-master-addr-by-name cache | sed -n '1s/^10.0.1.1//p'; }
in_sync() { # MEMBER PASSWORD
    soon master_link_status:up with "$2" server "$1" info replication
}
# The number of replicas that this Sentinel could promote.
candidates() {
    sentinel "$1" sentinel replicas cache |
        awk 'key == "flags" { up = $0 == "slave" } key == "master-link-status" && $0 != "ok" { up = 0 }
            key == "slave-priority" && up && $0 > 0 { n++ } { key = $0 } END { print n + 0 }'
}
# The number of other Sentinels that are logged in to this one.
logins() { with second sentinel "$1" --user admin client list | grep -c 'name=sentinel-.* user=admin'; }
rotate() { # MEMBER PASSWORD both|new
    printf 'second\nfirst\n' | with "$2" sh "$1/password.sh" "$3" sentinel || fail "password.sh $3 on member $1"
}

ip link set lo up
mkdir tls
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=cache -keyout tls/tls.key -out tls/tls.crt 2>/dev/null
cp tls/tls.crt tls/ca.crt
for member in 1 2 3; do
    ip address add "10.0.1.1$member/32" dev lo
    sed -i "s|/data|$PWD/$member/data|g; s|/etc/redis|$PWD/$member|g; s|/etc/cluster-tls|$PWD/tls|g" "$member"/*
    mkdir "$member/data"
    # Read-only, as in a container: Sentinel asks servers to rewrite their configuration.
    mount --bind -o ro "$member/redis.conf" "$member/redis.conf"
done
# Member 3 starts as in release 0.2.0, whose Sentinel neither has nor sends a password. It is not promoted, so that member 2 is.
cp 3/start.sh 3/current.sh
sed -i '/^user /d; /^sentinel sentinel-/d; /touch .*unsynced/d; s/^masterauth .*/&\nreplica-priority 0/' 3/start.sh
for member in 1 2 3; do start $member first; done
in_sync 2 first
in_sync 3 first
soon OK with first server 1 -n 15 set job kept
for member in 2 3; do soon kept with first server $member -n 15 get job; done

echo 'The user of the exporter reads statistics, and nothing else' >&2
expect db15:keys=1 with none server 1 --user metrics info all
for command in '-n 15 get job' 'scan 0' 'config get requirepass' 'slowlog get' 'client list' 'eval return 0' flushall; do
    read -ra words <<<"$command"
    expect NOPERM with none server 1 --user metrics "${words[@]}"
done
drift=$(with first sh 1/compare.sh cache-1=10.0.1.11:6389)
[[ -z $drift ]] || fail "drift: $drift"

echo 'Sentinel answers discovery, and refuses commands' >&2
expect 10.0.1.11 sentinel 1 sentinel get-master-addr-by-name cache
expect 10.0.1.12 sentinel 1 sentinel replicas cache
expect 10.0.1.13 sentinel 1 sentinel sentinels cache
expect OK sentinel 1 client setname application
refuses() {
    for command in 'sentinel failover cache' 'sentinel remove cache' 'sentinel reset cache' 'sentinel set cache quorum 1' \
        'sentinel monitor other 10.0.1.12 6389 1' 'sentinel config get *' 'sentinel is-master-down-by-addr 10.0.1.11 6389 9 id' \
        'publish __sentinel__:hello text' 'acl setuser default +@all' 'client kill type normal' 'client pause 1' shutdown; do
        read -ra words <<<"$command"
        expect NOPERM sentinel "$1" "${words[@]}"
    done
}
refuses 1

echo 'An old and a new Sentinel fail over together; an empty master does not erase database 15' >&2
redis-cli --tls --cacert tls/ca.crt -h 10.0.1.12 -p 26379 subscribe +switch-master >events 2>&1 &
soon subscribe cat events
# A replica becomes a candidate only a moment after its first synchronization.
for member in 2 3; do soon 1 candidates $member; done
stop 1 KILL
rm -r 1/data/*
start 1 first
soon 'this server is empty' cat 1/log
soon 'cache 10.0.1.11 6389 10.0.1.12 6389' cat events
in_sync 1 first
expect kept with first server 1 -n 15 get job

echo 'The password is rotated, and the master switches over when it stops' >&2
stop 3 KILL
mv 3/current.sh 3/start.sh
start 3 first
soon PONG with first server 3 ping
soon PONG sentinel 3 ping
for member in 1 2 3; do rotate $member first both; done
for member in 1 3 2; do
    soon connected_slaves:2 with first server 2 info replication
    soon 2 candidates 2
    if ((member == 2)); then
        # As after their first synchronization: Sentinel still takes both for unfit.
        for replica in 1 3; do expect OK with second server $replica config set replica-priority 0; done
        soon 0 candidates 2
        for replica in 1 3; do expect OK with second server $replica config set replica-priority 100; done
    fi
    stop "$member" TERM
    start "$member" second
    in_sync "$member" second
done
[[ $(master 2) != 2 ]] || fail 'no switchover'
for member in 1 2 3; do rotate $member second new; done
with second sh 1/tls.sh renew || fail 'Sentinel does not restart'
refuses 1
for member in 1 2 3; do
    expect WRONGPASS with first sentinel $member --user admin ping
    soon 2 logins $member
    expect kept with second server $member -n 15 get job
done

echo 'A switchover loses no acknowledged write, and does nothing on a replica' >&2
old=$(master 1)
soon 2 candidates "$old"
with second timeout 6 redis-cli --tls --cacert tls/ca.crt -h "10.0.1.1$old" -p 6389 -r -1 -i 0.01 incr counter >counted 2>&1 &
writer=$!
soon 10 cat counted
expect 'is the master now' with second sh "$old/switchover.sh"
wait "$writer" || true
new=$(master "$old")
expect slave with second server "$old" role
(($(with second server "$new" get counter) >= $(grep -E '^[0-9]+$' counted | tail -n 1))) || fail 'an acknowledged write is lost'
with second sh "$old/switchover.sh" || fail 'a switchover fails on a replica'
expect master with second server "$new" role

echo 'A switchover passes over a server that leaves, although Sentinel prefers it' >&2
leaving=$old staying=$((6 - old - new))
for member in $leaving $staying; do in_sync "$member" second; done
with second server "$leaving" config set replica-priority 1 >/dev/null
soon $'slave-priority\n1\n' sentinel "$new" sentinel replicas cache
sed -i "s/10.0.1.11 10.0.1.12 10.0.1.13/10.0.1.1$new 10.0.1.1$staying/" "$new/switchover.sh"
expect "10.0.1.1$staying is the master now" with second sh "$new/switchover.sh"
[[ $(with second server "$leaving" config get replica-priority) == *$'\n1' ]] || fail 'the priority has not been restored'
