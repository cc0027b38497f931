#!/usr/bin/env bash
# A scenario of `shop.sh`: the members of node-2 may not move to another address, and the way that the refusal names works.
# shellcheck disable=SC2154
optional+=" moved_host"

moved_host() {
    local reason="pg-2 from node-2 to node-4"
    writing
    "$machines" up node-4=10.0.0.14
    GEN_OPTIONS=--allow-danger describe SECOND_HOST=node-4
    systems >"$work/systems"
    refuses "$reason" lurus rollout shop --yes --anyway
    systems | diff "$work/systems" - || fail "a refused rollout has changed the hosts"
    on node-4 test ! -e /opt/lurus || fail "a refused rollout has changed node-4"

    GEN_OPTIONS=--allow-danger describe SECOND_HOST=node-2
    lurus maintenance shop node-2 --yes
    "$machines" kill node-2
    GEN_OPTIONS=--allow-danger describe SECOND_HOST=node-4
    refuses "$reason" lurus rollout shop --yes --anyway
    "$machines" kill node-4

    GEN_OPTIONS=--allow-danger describe SECOND_HOST=node-2
    "$machines" replace node-2
    rolled_out
    serves 1 2 3
    eventually is_clean
}
