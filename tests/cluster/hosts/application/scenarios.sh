#!/usr/bin/env bash
# The scenarios of `shop.sh` that look at the cluster as an application does. Needs micromamba.
# shellcheck disable=SC2154

application=$PWD/tests/cluster/hosts/application
tools=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}/drivers")
# The old versions are deliberate: Ubuntu 22.04 has libpq 14, and these Node.js drivers cannot verify an IP address.
from_conda=(python=3.12 pip libpq=14.23 nodejs=26 docker-compose=5)
from_pip=(psycopg==3.2.9 redis==6.4.0)
from_npm=(pg@8.16.3 pg-connection-string@2.9.1 postgres@3.4.7 ioredis@5.11.1 nats@2.29.3 @nats-io/transport-node@3.4.0)
nats_image=$(sed -n 's/^nats = "\(.*\)"/\1/p' spec/images.toml)

# For new hosts, before they copy this machine's images. The drivers are downloaded while the cluster starts.
prepare_drivers() {
    docker image inspect "$nats_image" >/dev/null 2>&1 || docker pull --quiet "$nats_image"
    get_drivers >/dev/null 2>&1 &
    "$application/go/build.sh" >/dev/null 2>&1 &
}

# Installs them once.
get_drivers() (
    local pins="${from_conda[*]} ${from_pip[*]} ${from_npm[*]}"
    mkdir -p "${tools%/*}"
    exec 9>"$tools.lock"
    flock 9
    if grep -qsxF "$pins" "$tools/pins"; then return; fi
    command -v micromamba >/dev/null || fail "install micromamba: libpq 14 and Node.js come from conda-forge"
    rm --recursive --force --one-file-system "$tools"
    micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge "${from_conda[@]}"
    "$tools/bin/python" -m pip install --quiet --root-user-action ignore "${from_pip[@]}"
    PATH=$tools/bin:$PATH npm install --silent --ignore-scripts --no-audit --prefix "$tools/node" "${from_npm[@]}"
    echo "$pins" >"$tools/pins"
)

# as_container HOST CONTAINER COMMAND…: runs a program of this machine with the container's network, variables, name resolution and CA file.
# The image has no interpreter. For each name NAME, `wrong-NAME` resolves to the same address.
as_container() {
    local view=$work/view-$2
    [ "$(on "$1" docker inspect --format '{{.HostConfig.NetworkMode}}' "$2")" = host ] || fail "$2 is not on the host's network"
    rm --recursive --force --one-file-system "$view"
    mkdir -p "$view"
    on "$1" docker exec "$2" tar -cf - /etc/hosts /etc/resolv.conf /etc/cluster-tls 2>/dev/null | tar -xf - --directory "$view"
    sed --in-place -E 's/^(\S+)\s+(\S+)$/& wrong-\2/' "$view/etc/hosts"
    on "$1" docker inspect --format '{{range .Config.Env}}{{println .}}{{end}}' "$2" | grep . >"$view/variables"
    # shellcheck disable=SC2016
    "$machines" client "$1" unshare --mount env -i "NODE_PATH=$tools/node/node_modules" bash -ec '
        mount --types overlay overlay --options "lowerdir=$0/etc:/etc" /etc
        while IFS= read -r variable; do export "$variable"; done <"$0/variables"
        exec "$@"' "$view" "${@:3}"
}

# by_hand CLUSTER HOST SERVICE: starts a service from that host's folder on node-1, with nothing but Compose.
by_hand() {
    tar --create --directory "$work/drivers/generated" "$1/hosts/$2" | on node-1 sh -ec 'mkdir -p /srv/drivers; tar --extract --directory /srv/drivers'
    on node-1 docker compose --progress quiet --project-name drivers --file "/srv/drivers/$1/hosts/$2/docker-compose.yml" up --detach --no-deps "$3" 2>"$work/printed" ||
        fail "$(<"$work/printed")"
}

remove_by_hand() {
    # shellcheck disable=SC2016
    on node-1 sh -ec 'own="--quiet --filter label=com.docker.compose.project=drivers"
        docker ps --all $own | xargs -r docker rm --force
        docker volume ls $own | xargs -r docker volume rm
        ip address flush dev lo to 10.9.0.0/24
        rm --recursive --force --one-file-system /srv/drivers' >/dev/null
}

drivers() {
    local number go
    get_drivers
    go=$("$application/go/build.sh")/drivers
    # On node-2, PostgreSQL is behind the local HAProxy and Redis is on another host.
    as_container node-2 lurus-shop-web-2-1 "$tools/bin/python" "$application/drivers.py"
    as_container node-2 lurus-shop-web-2-1 "$tools/bin/node" "$application/drivers.cjs" pg ioredis
    as_container node-2 lurus-shop-web-2-1 "$go" lib/pq pgx redigo

    # A copy of the repository gets the services of `edited.rs`. The three NATS hosts are three more addresses of node-1.
    # shellcheck disable=SC2034
    local clone=$work/drivers via=()
    remove_by_hand
    rm --recursive --force --one-file-system "$clone"
    mkdir "$clone"
    cp --archive "$work/generated" "$clone/"
    rm --recursive --one-file-system "$clone/generated/shop-staging"
    for words in gen "secrets shop" "secrets queue"; do
        # shellcheck disable=SC2086
        NATS_IMAGE=$nats_image lurus $words >"$work/printed" 2>&1 || fail "$(<"$work/printed")"
    done
    for number in 1 2 3; do
        on node-1 ip address add "10.9.0.1$number/32" dev lo
        by_hand queue "node-$number" "nats-$number"
    done
    by_hand queue node-1 worker-1
    by_hand shop node-1 reports-1
    as_container node-1 drivers-reports-1-1 "$tools/bin/node" "$application/drivers.cjs" postgres
    as_container node-1 drivers-worker-1-1 "$tools/bin/node" "$application/drivers.cjs" nats @nats-io/transport-node
    as_container node-1 drivers-worker-1-1 "$go" nats.go
    remove_by_hand
}

open_ports() {
    local number
    get_drivers
    for number in 1 2 3; do
        # The template does not have the Django application.
        on "node-$number" ss --no-header --listening --numeric --processes --tcp --udp | grep -v ':8100 ' >"$work/listening"
        as_container "node-$number" "lurus-shop-web-$number-1" "$tools/bin/python" "$application/open_ports.py" probe "10.0.0.1$number" <"$work/listening"
    done >"$work/ports"
    "$tools/bin/python" "$application/open_ports.py" compare docs/security.md <"$work/ports"
}
