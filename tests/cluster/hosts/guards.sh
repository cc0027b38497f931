#!/usr/bin/env bash
# The scenarios of `shop.sh` in which a rollout must not do more, or less, than its operator means.
# shellcheck disable=SC2154

# Another tag of the template's application.
repaired=lurus-test/web:1.0.1

all_starts() {
    local host
    for host in "${hosts[@]}"; do on "$host" sh -c 'docker inspect --format "{{.Name}} {{.State.StartedAt}}" $(docker ps --quiet) | sort'; done
}

# The hosts have the last commit of `good_release`.
checkout_behind() {
    local status=0
    expect_output "store 1 → 2" lurus history shop -n 1
    git -C "$work" switch --quiet --detach HEAD~
    (
        export STORE_IMAGE=$first_store
        refuses "git pull" lurus rollout shop --yes --anyway=uncommitted-files
        expect_output "store 2 → 1" lurus rollout shop --roll-back --plan
    ) || status=$?
    git -C "$work" switch --quiet -
    return "$status"
}

# Compose 5 computes other hashes than Compose 2. node-1 keeps it, so all later scenarios run with both.
newer_compose() {
    local before hashes=(on node-1 docker compose --file /opt/lurus/shop/docker-compose.yml config --hash pg-1)
    get_drivers
    before=$("${hashes[@]}")
    on node-1 sh -ec 'mkdir -p /usr/local/lib/docker/cli-plugins; cd /usr/local/lib/docker/cli-plugins; cat >new; chmod +x new; mv new docker-compose' \
        <"$tools/bin/docker-compose"
    [ "$("${hashes[@]}")" != "$before" ] || fail "this Compose computes the same hashes"
    expect_output "nothing to do" lurus rollout shop
    if on node-1 sh /opt/lurus/shop/differences.sh | grep -e "not made from" -e "containers cannot"; then fail "node-1 reports drift"; fi
}

is_crashing() { [ "$(web "$1" '{{.State.Status}}')" = restarting ] && [ "$(web "$1" '{{.RestartCount}}')" -ge 8 ]; }

# An instance begins to crash long after its rollout. The job that replaces it is cancelled once.
crashing_release() {
    local before rollout process
    before=$(all_starts | grep -v shop-web-)
    # Without its folder, the program exits at each start.
    on node-2 sh -ec "chmod 0 $(web 2 '{{.GraphDriver.Data.MergedDir}}')/www; docker restart --time 0 lurus-shop-web-2-1"
    eventually is_crashing 2
    describe "WEB_IMAGE=$repaired"
    lurus rollout shop --yes &
    rollout=$!
    eventually on node-1 test -e "$state/next"
    process=$(on node-1 sed -E 's/.*\(process ([0-9]+)\).*/\1/' "$state/lock/by")
    "${laptop[@]}" kill -TERM "$process"
    if wait "$rollout"; then fail "a cancelled rollout has succeeded"; fi
    for host in "${hosts[@]}"; do on "$host" test ! -e "$state/lock" || fail "a cancelled rollout has left its lock on $host"; done
    expect_output interrupted lurus history shop -n 1

    rolled_out
    serves 1 2 3
    [ "$(all_starts | grep -v shop-web-)" = "$before" ] || fail "other members than those of web were restarted"
}
