#!/usr/bin/env bash
# The scenario of `shop.sh` for `reboot` and `maintenance`.
# shellcheck disable=SC2154

running_members() { on "$1" docker ps --quiet --filter label=com.docker.compose.project=lurus-shop; }

host_in_maintenance() {
    writing
    expect_output "no host needs a reboot" lurus reboot shop --needed --yes
    expect_output "unavailable while node-3 is out: backups" lurus reboot shop node-3 --plan
    grep -qF "also stops these other containers: own" "$work/printed" || fail "the plan does not name the other container"
    tell_clients tls "the maintenance of a host"
    expect_output "node-3 is out of service" lurus maintenance shop node-3 --yes
    "$machines" reboot node-3
    eventually keeps_own_things
    on node-3 systemctl start "${timers[0]%.timer}" || fail "a scheduled run was not skipped"
    [ -z "$(running_members node-3)" ] || fail "members run on a host in maintenance"
    refuses "node-3 is in maintenance" lurus status shop --on hosts
    refuses "--without node-3" lurus rollout shop --yes
    refuses "node-3 is in maintenance" lurus reboot shop node-1 --yes
    refuses "node-3 is in maintenance" lurus restart shop web --yes
    serves 1 2
    expect_output "node-3 is back in service" lurus maintenance shop node-3 --end --yes
    has_firewall node-3 shop
    has_timers
    serves 1 2 3
    eventually is_clean
}
