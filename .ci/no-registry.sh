#!/usr/bin/env bash
# What `run` does differently on a machine that reaches no registry of images, and what it may skip there. Such a machine has a script
# that installs Docker and builds images under the public names. Without that script, this file does nothing.
# shellcheck disable=SC2034,SC2154

prepare=../shared/standins/prepare.sh
[ -e "$prepare" ] || return 0

allow_skip '^audit: known vulnerabilities ' "this machine has no internet"
allow_skip '\(image (grafana/grafana|citusdata/citus|(quay.io/)?prometheuscommunity/pgbouncer-exporter|nginx/nginx-prometheus-exporter):' "no prepared image has this name"
allow_skip '^starts: .*\(it needs (grafana|(pgbouncer|nginx|edge)-exporter)-[0-9]+\)' "no prepared image has its name"
allow_skip '^(hosts|partial): the check of .* images are not available\)' "the missing images are listed with this step"
allow_skip ': metrics of clickhouse-1 |\(it needs clickhouse-1\)|^hosts: clickhouse-1 \(its ports' "the prepared ClickHouse is too old to have metrics"
allow_skip ': metrics of new-api-1 |^hosts: new-api-1 \(its ports' "the prepared new-api has no first user to set up"
allow_skip '^minimal: .*\(mocks answer' "neither Debian nor conda-forge has them"
if grep -q clickhouse-1 "generated/$cluster/local/clients.json"; then unseen=(--unseen clickhouse-1 --unseen new-api-1); fi

# The images of the clusters, of the tests' own, of a new repository and of the last release. 0.5.0 has PostgreSQL on Debian 12.
pinned=(spec/images.toml tests/spec/images.toml xtask/lurus/template/spec/images.toml tests/cluster/recovery/images.toml tests/cluster/life.toml tests/compiler/images/pins.toml
    tests/frozen/spec/images.toml tests/releases/{82207c0,23861955}/spec/images.toml)
# The pin of 0.2.0, whose clusters `upgrade_tls` and `encryption` upgrade.
released_nats=nats:2.14.10

# What the generated recipes begin with, what they copy from, and an image that the prepared ones lack. pgBackRest comes before PostgreSQL.
based() {
    sed -En 's/^patroni.*-backrest([0-9.]+).*/pgbackrest:\1/p; s/^postgres[a-z-]* = "(postgres:.*)"/\1/p
        s/^redis = "(redis:[0-9.]+).*/\1-bookworm/p; s/^nats = "(nats:[0-9.]+).*/\1/p
        s/^(nginx-exporter|certbot) = "(.*)"/\2/p' "${pinned[@]}" | sort -u
}

make_all_images() {
    local image=$1 pins=$logs/pins.yml
    echo "no engine, or no registry that it can reach: preparing local images"
    # Every pin: what only tests start is in no compose file that is committed.
    # One application shows what five would: each of the prepared ones tries all stores whenever it is asked for its health, and
    # those of five services leave a small machine no time for anything else.
    { echo services: && cat -- "${pinned[@]}" | grep -Ev '^(certbot|citus|patroni|postgres)(-base|-next)? =|lurus-(billing|log|provider|sync):' | sed -n 's/^\([a-z-]*\) = \("[^"]*"\)$/\1 \2/p' | sort -u | awk '{ print "  s" NR ": {image: " $2 "}" }'; } >"$pins"
    echo "  released-nats: {image: \"$released_nats-alpine\"}" >>"$pins"
    echo '  upgrade-stores-nats: {image: "nats:2.15.1-alpine"}' >>"$pins"
    # It names the images that it has not: whoever would run one says so, and what goes on without it.
    bash "$prepare" "$pins" &
    # The bases of the recipes need only the engine and Compose, which it installs first.
    until docker compose ls >/dev/null 2>&1; do kill -0 $! && sleep 1 || return; done
    based | xargs .ci/bases/make $released_nats
    wait $! || true
    with_owner
    with_tls_section
    without_fsync
    .ci/bases/make "$(sed -n 's/^redis = "\(.*\)"/\1/p' spec/images.toml)"
    docker image inspect "$image" >/dev/null
}

# The prepared new-api has no first user, so its setup would never succeed.
with_owner() {
    docker build --quiet --tag "$(sed -n 's/^new-api = "\(.*\)"/\1/p' spec/images.toml)" - <<'END'
FROM calciumion/new-api:latest
RUN mkdir -p /usr/local/bin && printf '%s\n' '#!/bin/sh' 'case $* in */api/setup) echo status.:true ;; *) exec busybox wget "$@" ;; esac' >/usr/local/bin/wget && chmod +x /usr/local/bin/wget
END
}

# The prepared Consul is older than its tag.
with_tls_section() {
    docker build --quiet --tag "$(sed -n 's/^consul = "\(.*\)"/\1/p' spec/images.toml)" --file - .ci/bases <<'END'
FROM hashicorp/consul:1.17
COPY consul.sh /usr/local/bin/consul
END
}

# The prepared ClickHouse is too old to know the settings that flush inserts, and would refuse every table.
without_fsync() {
    docker build --quiet --tag "$(sed -n 's/^clickhouse = "\(.*\)"/\1/p' spec/images.toml)" - <<'END'
FROM yandex/clickhouse-server:18.16
RUN mkdir -p /usr/local/bin && printf '%s\n' '#!/bin/sh' 'cp /etc/clickhouse/*.xml /tmp && sed -i /fsync/d /tmp/config.xml && exec /usr/sbin/clickhouse-server --config-file=/tmp/config.xml' >/usr/local/bin/clickhouse-server && chmod +x /usr/local/bin/clickhouse-server
END
}

make_images() {
    .ci/bases/make "$@"
    [[ $* != *grafana* ]] || echo "  left out: Grafana, new-api and the metrics of ClickHouse (mocks answer in their place)"
}

# Among the prepared images, one exporter has another name.
export_images() {
    local exporter
    exporter=hosts-only/$(sed -n 's/^nginx-exporter = "\(.*\)"/\1/p' xtask/lurus/template/spec/images.toml)
    if docker image inspect "$exporter" >/dev/null 2>&1; then export NGINX_EXPORTER_IMAGE=$exporter; fi
}

restart_engine() {
    # Hosts that run beside this have engines too.
    kill "$(cat /var/run/docker.pid)"
    while [ -e /var/run/docker.pid ]; do sleep 1; done
    bash "$prepare" || true
}
