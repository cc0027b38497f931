#!/usr/bin/env bash
# The scenarios of `shop.sh` that release the Django application in `django/` while `load.py` uses it through all edges.
# `tests/shop/store.rs` describes its services.
# shellcheck disable=SC2154

store_domain=store.example.com
# Its releases: the first one, one with a migration, and one whose migration fails.
first_store=lurus-test/store:1 good_store=lurus-test/store:2 failing_store=lurus-test/store:4
migration=lurus-shop-store_migration
nightly=lurus-shop-nightly.timer
users=$work/users

# For new hosts, before they copy this machine's images.
build_store() {
    local image
    for image in "$first_store" "$good_store" "$failing_store"; do
        docker build --build-arg "BASE=$(pinned patroni)" --build-arg "RELEASE=${image##*:}" --tag "$image" "$application/django" >"$work/printed" 2>&1 ||
            fail "$(<"$work/printed")"
    done
}

# containers FORMAT MEMBER@NUMBER…: what Docker says about each of these members, on the host with this number.
containers() {
    local one
    for one in "${@:2}"; do on "node-${one#*@}" docker inspect --format "$1" "lurus-shop-${one%@*}-1"; done
}
all_of_store=(store-1@1 store-2@2 store-3@3 celery-1@1 celery-2@3)
starts() { containers '{{.Name}} {{.Id}} {{.State.StartedAt}} {{.State.Status}}' "$@"; }
runs_everywhere() { [ "$(containers '{{.Config.Image}}' "${all_of_store[@]}" | sort -u)" = "$1" ] || fail "not all of the application runs $1"; }
applied() { ask 'SELECT max(name) FROM django_migrations'; }

# Whether each kind of request has been answered since the file `requests` had so many lines.
all_kinds_since() { [ "$(tail -n "+$(($1 + 1))" "$users/requests" | cut -d ' ' -f 1 | sort -u | wc -l)" = 3 ]; }

start_load() {
    writing
    rm -rf "$users"
    mkdir "$users"
    touch "$users/running" "$users/requests"
    "${laptop[@]}" python3 "$application/load.py" "$store_domain" "$work/generated/shop/provided/store/tls.crt" "$users" 10.0.0.1{1,2,3} &
    load=$!
    eventually all_kinds_since 0
}

all_shipped() { [ "$(ask 'SELECT count(*) FROM store_order WHERE NOT shipped')" = 0 ]; }

# stop_load SECONDS: fails if a request has failed, or if an acknowledged order or its Celery task is lost. Prints the figures.
stop_load() {
    local failures lost
    eventually all_kinds_since "$(wc -l <"$users/requests")"
    rm "$users/running"
    wait "$load"
    failures=$(grep -c ' failed ' "$users/requests") || true
    echo "${FUNCNAME[1]}: $(wc -l <"$users/requests") requests ($(grep -c ^order "$users/requests") POST, $(grep -c ^stream "$users/requests") streams)," \
        "$failures failed; the rollout took $1 s"
    [ "$failures" = 0 ] || fail "requests have failed: $(grep -m 20 ' failed ' "$users/requests")"
    ask 'SELECT id FROM store_order' | sort >"$users/found"
    lost=$(sort "$users/orders" | comm -23 - "$users/found")
    [ -z "$lost" ] || fail "acknowledged orders are lost: $lost"
    eventually all_shipped
}

# The releases that have answered users.
answered_by() { cut -d ' ' -f 3 "$users/requests" | sort -u | paste -s -d ' '; }

good_release() {
    local begin seconds migrated started
    writing
    [ "$(applied)" = 0001_orders ] || fail "the first start has not run the migration"
    describe "STORE_IMAGE=$good_store"
    start_load
    begin=$SECONDS
    rolled_out
    seconds=$((SECONDS - begin))
    stop_load "$seconds"
    [ "$(answered_by)" = "1 2" ] || fail "users have seen the releases $(answered_by)"
    runs_everywhere "$good_store"
    migrated=$(ask "SELECT (extract(epoch FROM applied) * 1e9)::bigint FROM django_migrations WHERE name = '0002_release'")
    for started in $(containers '{{.Created}}' "${all_of_store[@]}"); do
        [ "$(date --date "$started" +%s%N)" -gt "$migrated" ] || fail "a container was replaced before the migration"
    done
    on node-1 systemctl --quiet is-active "$nightly" || fail "the nightly task is not scheduled"
}

# A worker has no readiness check, and this one looks fine at first.
crashing_worker() {
    local before
    before=$(starts celery-2@3)
    describe WORKER_CRASHES=yes
    refuses "celery-1 has crashed since it was released" lurus rollout shop --yes
    [ "$(starts celery-2@3)" = "$before" ] || fail "a crashing release has reached the second worker"
    [[ $(containers '{{.Args}}' celery-1@1) == *celery* ]] || fail "celery-1 was not rolled back"
    describe WORKER_CRASHES=no
    rolled_out
}

migration_runs() { ask 'SELECT CASE WHEN is_called THEN last_value ELSE 0 END FROM migration_runs'; }
has_begun() { [ "$(migration_runs)" = 1 ]; }
migration_script() { on node-1 pgrep --delimiter , --full '^sh .*/migrate-store\.sh'; }
is_not_awaited() { ! migration_script; }
# The script sleeps only after it has seen the migration running. One that has failed before that is rightly run again.
is_awaited() {
    local script
    script=$(migration_script) && on node-1 pgrep --parent "$script" --exact sleep
}

# The first rollout loses its connection while the migration runs. The second one has to wait for the same migration, which then fails.
failed_migration() {
    local before begin rollout
    writing
    before=$(starts "${all_of_store[@]}")
    ask 'DROP SEQUENCE IF EXISTS migration_runs; DROP TABLE IF EXISTS go_on; CREATE SEQUENCE migration_runs; CREATE TABLE go_on ()' 2>/dev/null
    describe "STORE_IMAGE=$failing_store"
    start_load
    lurus rollout shop --yes &
    rollout=$!
    eventually has_begun
    eventually is_awaited
    on node-1 pkill -KILL --full '^sshd-session: admin|^sh .*/migrate-store\.sh'
    if wait "$rollout"; then fail "a rollout has succeeded before its migration"; fi
    eventually is_not_awaited

    (eventually is_awaited && ask 'INSERT INTO go_on DEFAULT VALUES') &
    begin=$SECONDS
    refuses "the migration of store failed" lurus rollout shop --yes
    stop_load $((SECONDS - begin))
    grep -qF orders_have_a_release "$work/printed" || fail "the log of the migration is not shown"
    [ "$(migration_runs)" = 1 ] || fail "the migration has run $(migration_runs) times"
    [ "$(applied)" = 0002_release ] || fail "the failed migration counts as applied"
    [ "$(starts "${all_of_store[@]}")" = "$before" ] || fail "a container has changed although the migration has failed"
    [ -z "$(on node-1 docker ps --all --quiet --filter "name=$migration")" ] || fail "the container of the migration is left"
    if on node-1 grep -qF "$failing_store" /opt/lurus/shop/docker-compose.yml; then fail "the nightly task would run the new image"; fi
    describe "STORE_IMAGE=$good_store"
    # This only removes the files that the failed rollout has sent.
    rolled_out
    [ "$(starts "${all_of_store[@]}")" = "$before" ] || fail "a container has changed on the way back"
}

# readiness VALUE: node-2 reports this about its instance of the template's application.
readiness() {
    on node-2 systemctl start lurus-shop.readiness.service
    on node-2 grep -qxF "service_ready{service=\"web\",member=\"web-2\"} $1" /var/lib/lurus-shop/service_ready.prom
}

crash_is_counted() {
    on node-1 systemctl start lurus-shop.readiness.service
    on node-1 grep -q '^service_restarts_total{service="celery",member="celery-1"} [1-9]' /var/lib/lurus-shop/service_ready.prom
}

# An instance that is out of service does not stay unnoticed, whether an interrupted rollout has left it drained, or it does not answer.
out_of_service() {
    on node-3 docker exec lurus-shop-edge-3-1 sh /tmp/nginx.sh drain 0 web-2
    refuses "edge-3 sends no requests to web-2" lurus status shop --on hosts
    expect_output "end the drain of web-2" lurus rollout shop --yes
    [ -z "$(on node-3 docker exec lurus-shop-edge-3-1 sh /tmp/nginx.sh drained)" ] || fail "web-2 is still drained"

    on node-2 systemctl --quiet is-active lurus-shop.readiness.timer || fail "nothing runs the readiness checks"
    readiness 1 || fail "web-2 is not reported as ready"
    on node-1 docker exec lurus-shop-celery-1-1 sh -c 'kill -KILL -1' || true
    eventually crash_is_counted
    on node-2 docker stop lurus-shop-web-2-1 >/dev/null
    # A new container has some time to start.
    eventually readiness 0
    on node-2 docker start lurus-shop-web-2-1 >/dev/null
    eventually readiness 1
}
