#!/usr/bin/env bash
# The scenario of `shop.sh` for `logs`, `exec`, `psql`, `queries`, `tunnel` and `restart`.
# shellcheck disable=SC2154

# tunnel_to NAME PORT COMMAND…
tunnel_to() {
    local tunnel
    lurus tunnel shop "$1" --port "$2" &
    tunnel=$!
    eventually "${laptop[@]}" "${@:3}"
    pkill --full -- "^$work/.* tunnel shop $1 --port $2"
    wait "$tunnel"
    if "${laptop[@]}" "${@:3}" 2>/dev/null; then fail "the tunnel has outlived its command"; fi
}

daily_work() {
    local number before status=0
    lurus logs shop pg --lines 2 >"$work/printed"
    for number in 1 2 3; do
        grep -q "^pg-$number | ." "$work/printed" || fail "logs has no line of pg-$number"
    done
    # shellcheck disable=SC2016
    [ "$(lurus exec shop web -- sh -c 'cat; echo "${REDIS_URL%%:*} $1"' sh "it's" <<<input)" = $'input\nrediss it\'s' ] ||
        fail "exec does not pass on input, variables and arguments"
    lurus exec shop web-2 -- sh -c 'exit 7' </dev/null || status=$?
    [ "$status" = 7 ] || fail "exec ends with $status, not with the code of its command"
    [ "$(lurus exec shop cache <<<ping)" = PONG ] || fail "the console of the cache is not logged in"
    [ "$(lurus psql shop -- -At <<<'SELECT current_database(), pg_is_in_recovery()')" = 'app|f' ] || fail "psql is not on the primary"
    expect_output "nothing was changed" lurus secrets rotate shop PG_APP_PASSWORD --on hosts --plan
    expect_output "most time in total" lurus queries shop
    tunnel_to prometheus 19090 curl --fail --silent --noproxy '*' http://127.0.0.1:19090/-/ready
    tunnel_to pg 15432 psql "host=127.0.0.1 port=15432 user=app password=$(sed -n 's/^PG_APP_PASSWORD=//p' "$work/generated/shop/.env")" -c 'SELECT 1'

    before=$(web 2 '{{.State.StartedAt}}')
    expect_output "switchover to another member" lurus restart shop pg --plan
    expect_output "restarted:" lurus restart shop web-2 --yes
    [ "$(web 2 '{{.State.StartedAt}}')" != "$before" ] || fail "web-2 has not restarted"
    serves 2
}
