#!/usr/bin/env bash
# The scenarios of `shop.sh` in which a member is sick instead of dead. They assert the outcome; `e2e --hosts -- --partial` measures the time.
# shellcheck disable=SC2154

primary_number() { ask "SELECT right(host(inet_server_addr()), 1)"; }
in_pg() { on "node-$1" docker exec "lurus-shop-pg-$1-1" "${@:2}"; }
has_quorum() { [ "$(in_pg "$(primary_number)" psql -Atc "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'")" = 2 ]; }

# Whichever standby hangs, a commit returns while the primary still counts on that standby.
frozen_standby() {
    local primary standby
    writing
    eventually has_quorum
    primary=$(primary_number)
    for standby in $((primary % 3 + 1)) $(((primary + 1) % 3 + 1)); do
        on "node-$standby" docker pause "lurus-shop-pg-$standby-1" >/dev/null
        expect_output "pg-$standby" in_pg "$primary" psql -Atc 'SELECT lo_unlink(lo_create(0))' -c 'SHOW synchronous_standby_names'
        on "node-$standby" docker unpause "lurus-shop-pg-$standby-1" >/dev/null
    done
}

in_edge() { on node-1 docker exec lurus-shop-edge-1-1 "$@"; }
has_ejected() { [ "$(in_edge sh /tmp/nginx.sh ejected | xargs)" = "$*" ]; }
all_fail() { in_edge ls /tmp/failing/web-{1,2,3}; }
signal_web() { for number in "${@:2}"; do on "node-$number" pkill "-$1" --full '^busybox httpd -f -p 8000'; done; }

# One instance hangs, and one of another service answers 500 because its HAProxy is gone.
sick_instances() {
    # shellcheck disable=SC2016
    in_edge sh -c 'kill -KILL "$(cat /tmp/eject.pid)"'
    signal_web STOP 2
    on node-3 docker stop lurus-shop-haproxy-3-1 >/dev/null
    eventually has_ejected store-3 web-2
    expect_output "web-2 is silent" on node-1 sh -c 'docker logs lurus-shop-edge-1-1 2>&1 | grep readiness'
    serves 1
    refuses "web-2 on node-2: fails its readiness check" lurus status shop --on hosts
    grep -qF "a write through haproxy fails on node-3" "$work/printed" || fail "status does not name the failed probe"
    on node-3 docker start lurus-shop-haproxy-3-1 >/dev/null

    # Two silent instances may only be busy.
    signal_web STOP 1
    eventually has_ejected
    signal_web STOP 3
    eventually all_fail
    eventually has_ejected
    in_edge sh /tmp/nginx.sh drain 0 web-3
    signal_web CONT 1 3
    eventually has_ejected web-2
    signal_web CONT 2
    eventually has_ejected
    [ "$(in_edge sh /tmp/nginx.sh drained)" = web-3 ] || fail "a drained instance has come back by itself"
    in_edge sh /tmp/nginx.sh enable 0
    eventually is_clean
}
