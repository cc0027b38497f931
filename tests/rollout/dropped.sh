#!/usr/bin/env bash
# The scenarios of `shop.sh` in which each kind of ssh call of a whole command fails in turn.
# shellcheck disable=SC2154

# despite_drops ARGUMENT…: repeats a command with the lossy ssh of the sequence test until it succeeds. Every other run has to exit with 1.
despite_drops() {
    local runs=1 status
    rm -rf "$work/drops"
    mkdir -p "$work/drops/kinds"
    while true; do
        status=0
        with_lossy_ssh "$@" || status=$?
        rm -f "$work/drops/current"
        [ "$status" != 0 ] || break
        [ "$status" = 1 ] || fail "\`$*\` exits with $status"
        [ $((runs += 1)) -le $(($(dropped_kinds) + 1)) ] || fail "\`$*\` does not resume"
    done
    [ "$runs" -gt 1 ] || fail "no call has stopped the command"
    echo "${FUNCNAME[1]}: $(dropped_kinds) kinds of calls failed, in $runs runs"
    eventually is_clean
}
dropped_kinds() { find "$work/drops/kinds" -mindepth 1 | wc -l; }
with_lossy_ssh() {
    # `lurus` reads it.
    # shellcheck disable=SC2034
    local via=("${laptop[@]}" env "PATH=$PWD/tests/sequence/laptop:$PATH" "SEQUENCE_DROPS=$work/drops")
    lurus "$@"
}

dropped_in_release() {
    local begin=$SECONDS
    describe "STORE_IMAGE=$good_store"
    start_load
    despite_drops rollout shop --yes
    stop_load $((SECONDS - begin))
    runs_everywhere "$good_store"
    [ "$(applied)" = 0002_release ] || fail "the migration has not run"
}

dropped_in_restart() {
    local before
    writing
    before=$(starts pg-1@1 pg-2@2 pg-3@3)
    despite_drops restart shop pg --on hosts --yes
    if starts pg-1@1 pg-2@2 pg-3@3 | grep -xF "$before"; then fail "a member has not restarted"; fi
}

dropped_in_rotation() {
    local before
    writing
    before=$(grep ^PG_APP_PASSWORD= "$work/generated/shop/.env")
    despite_drops secrets rotate shop PG_APP_PASSWORD --on hosts --yes
    if grep -qxF "$before" "$work/generated/shop/.env"; then fail "the password has not changed"; fi
    ask 'SELECT 1'
    start_load
    stop_load 0
}
