#!/usr/bin/env bash
# What the tests on this machine's Docker share. They type users' commands, so they run under users' project names.

work=$(mktemp -d)
# shellcheck source=tests/cluster/hosts/repository.sh
. tests/cluster/hosts/repository.sh

# claim PROJECT: refuses to run over somebody's cluster, and removes the test's own at the end.
claim() {
    project=$1
    [ -z "$(owned ps --all --filter label=com.docker.compose.oneoff)$(owned volume ls)" ] || fail "Docker has containers or volumes of $project already"
    # By this mark, .ci/run tells what a killed test has left from a contributor's own cluster of the same name.
    docker volume create "lurus-test-claim-$project" >/dev/null
    trap '[ -n "${KEEP:-}" ] || { remove; docker volume rm "lurus-test-claim-$project" >/dev/null; rm -rf --one-file-system "$work"; }' EXIT
}

owned() { docker "$@" --quiet --filter "label=com.docker.compose.project=$project"; }

remove() {
    owned ps --all --filter label=com.docker.compose.oneoff | xargs -r -n 1 docker rm --force --volumes >/dev/null
    owned volume ls | xargs -r docker volume rm >/dev/null
    # Docker 20 sometimes keeps an unused network (moby/moby#43286).
    owned network ls | xargs -r docker network rm >/dev/null || true
}

# without_rust COMMAND…: with only Docker, openssl and standard tools on the PATH.
without_rust() {
    local tool
    if mkdir "$work/tools" 2>/dev/null; then
        for tool in docker openssl sh awk cat chmod cmp cp cut dirname find grep mkdir mv od rm sed tail tr; do
            ln -s "$(command -v "$tool")" "$work/tools/"
        done
    fi
    PATH=$work/tools "$@"
}

printed() { grep -qF -- "$1" "$work/printed" || fail "the step did not print '$1'"; }

# expect TEXT COMMAND…: the command succeeds at the first try, and prints this.
expect() {
    local printed
    printed=$("${@:2}" 2>&1) || fail "${*:2}: $printed"
    [[ $printed == *"$1"* ]] || fail "${*:2} did not print '$1': $printed"
}

# refuses TEXT COMMAND…
refuses() {
    local printed
    if printed=$("${@:2}" 2>&1); then fail "${*:2} succeeded: $printed"; fi
    [[ $printed == *"$1"* ]] || fail "${*:2} did not print '$1': $printed"
}

scenarios() {
    local scenario
    for scenario; do
        "$scenario"
        echo "scenario $scenario passed after $SECONDS s"
    done
}
