#!/usr/bin/env bash
# The scenarios of `GO=1 example.sh`.
# shellcheck disable=SC2034,SC2154

scenarios=(go_hosts first_rollout has_owner right_answers switchovers lost_host)
program=go-gateway
programs() {
    copy_programs lurus-cluster-tests go-gateway
    install "$(tests/cluster/hosts/application/go/build.sh)"/* "$work/bin/"
}

go_hosts() {
    local busybox
    busybox=$(sed -n 's/^gateway = "\([^"]*\)".*/\1/p' spec/images.toml)
    mkdir "$work/image"
    cp "$work/bin/gateway" "$work/image/"
    printf 'FROM %s\nCOPY gateway /\n' "$busybox" >"$work/image/Dockerfile"
    docker build --quiet --tag lurus-test/go-gateway:1.0.0 "$work/image"
    new_hosts
}

# with_dsn DSN DRIVER…
with_dsn() { "$machines" client node-1 env "DATABASE_URL=$1" "$work/bin/drivers" "${@:2}"; }

# What the manual says of drivers behind transaction pooling.
right_answers() {
    local pooled
    with_dsn "$(variable gateway-1 PG_DSN)" lib/pq pgx
    with_dsn "$(variable gateway-1 PG_REPLICA_DSN)" lib/pq pgx
    pooled=$(variable new-api-1 SQL_DSN)
    with_dsn "$pooled&prefer_simple_protocol=true" pgx
    with_dsn "$pooled" pgx
    with_dsn "$pooled&binary_parameters=yes" lib/pq
    refuses "unnamed prepared statement does not exist" with_dsn "$pooled" lib/pq
    refuses "unnamed prepared statement does not exist" with_dsn "$pooled&statement_cache_capacity=0" pgx
}

# answers PATH: the number and the status of each request for it.
answers() { sed -n "s|^$1 ||p" "$work/visits"; }

switchovers() {
    local dsn visitor unready
    dsn=$(variable gateway-1 PG_DSN)
    sql "$dsn" 'DROP TABLE IF EXISTS writes; CREATE TABLE writes (number int)'
    touch "$work/writes"
    "${laptop[@]}" env "SSL_CERT_FILE=$certificate/tls.crt" "$work/bin/visitor" 10.0.0.100 ai.lurus.cn "$work/writes" >"$work/visits" &
    visitor=$!
    for _ in {1..10}; do
        eventually lurus status minimal --on hosts
        lurus switchover minimal pg --yes
        # An edge needs several checks to eject an instance, and to take it back.
        sleep 10
    done
    rm "$work/writes"
    wait "$visitor"
    unready=$(lurus logs minimal gateway --since 30m | grep -c 'unready: ') || fail "no instance became unready, so this has shown nothing"
    echo "figures: /health answered 503 $unready times. $(answers /v1/models | grep -c ' 200$') of $(answers /v1/models | wc -l) requests without a store" \
        "were answered, and $(answers /v1/write | grep -c ' 200$') of $(answers /v1/write | wc -l) writes"
    if answers /v1/models | grep -v ' 200$'; then fail "requests that need no store have failed"; fi
    sql "$dsn" 'COPY writes TO STDOUT' >"$work/stored"
    if answers /v1/write | sed -n 's/ 200$//p' | grep -vxFf "$work/stored"; then fail "acknowledged writes are lost"; fi
}

# stream NUMBER: notes whether it came to its end, and when it ended.
stream() {
    local outcome=cut
    if [[ $(edge ai.lurus.cn /v1/stream --no-buffer --data '{}' || true) == *'[DONE]'* ]]; then outcome=whole; fi
    echo "$outcome $(date +%s)" >"$work/stream-$1"
}

# The model is silent for 45 s, so only the streams that pass the lost host may be cut.
lost_host() {
    local victim=node-3 number streams=() lost whole longest
    # A client that is connected to a lost host has to notice that by itself.
    if [[ $(on $victim ip -brief address) == *10.0.0.100* ]]; then victim=node-1; fi
    eventually lurus status minimal --on hosts
    for number in {1..18}; do
        stream "$number" &
        streams+=($!)
        sleep 0.2
    done
    sleep 3
    lost=$(date +%s)
    "$machines" kill $victim
    wait "${streams[@]}"
    whole=$(cat "$work"/stream-* | grep -c ^whole) || fail "the streams of a slow model were cut"
    longest=$(sed -n 's/^cut //p' "$work"/stream-* | sort -n | tail -n 1)
    [ -n "$longest" ] || fail "no stream passed $victim"
    echo "figures: $whole of 18 streams arrived whole, and the others had ended $((longest - lost)) s after the loss"
    [ $((longest - lost)) -le 30 ] || fail "a stream has hung"
}
