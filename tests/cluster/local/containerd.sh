#!/usr/bin/env bash
# Runs the tutorial and neighbours.sh, or else the given command, on a Docker engine with the containerd image store: the default of Docker
# Desktop and of Docker 29. The engine runs in a container, so it has its own data, socket, ports and routes. That is no sandbox. Needs root.
# CLIENT names a folder with `docker` and `docker-compose` to use in place of the installed ones. KEEP=1 keeps the engine.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/local/common.sh
. tests/cluster/local/common.sh

# Releases before 29.3 fail if several services build one image.
image=docker:28.5.2-dind
name=lurus-test-containerd

in_engine() {
    nsenter --target "$(docker inspect --format '{{.State.Pid}}' "$name")" --net \
        env "DOCKER_HOST=unix://$work/docker.sock" "DOCKER_CONFIG=$work/client" "TMPDIR=$work/tmp" "PATH=${CLIENT:+$CLIENT:}$PATH" OWN_NETWORK=1 "$@"
}

start_engine() {
    # With cgroup v2, only a group without processes can pass its controllers on.
    local start='for folder in $(grep -E " cgroup2? " /proc/mounts | cut -d " " -f 2); do mount -o remount,bind,rw "$folder"; done
        cd /sys/fs/cgroup
        if [ -e cgroup.controllers ]; then mkdir init; echo $$ >init/cgroup.procs; sed "s/[a-z_]\+/+&/g" cgroup.controllers >cgroup.subtree_control; fi
        exec dockerd --feature containerd-snapshotter --host "$0"'
    # `--privileged` asks for all capabilities, and fails on a machine that lacks any.
    local rights=(--cap-add={SYS_ADMIN,NET_ADMIN,SYS_PTRACE} --security-opt={seccomp,apparmor,systempaths}"=unconfined")
    mkdir -p "$work"/{tmp,client/cli-plugins}
    [ -z "${CLIENT:-}" ] || ln -s "$CLIENT/docker-compose" "$work/client/cli-plugins/"
    docker run --detach --name "$name" "${rights[@]}" --volume /var/lib/docker --volume "$work:$work" --entrypoint sh "$image" -ec "$start" "unix://$work/docker.sock"
    docker cp "$name:/usr/local/libexec/docker/cli-plugins/docker-buildx" "$work/client/cli-plugins/"
    until in_engine docker info >/dev/null 2>&1; do
        [ "$(docker inspect --format '{{.State.Running}}' "$name")" = true ] || fail "$(docker logs "$name" 2>&1)"
        sleep 1
    done
    expect io.containerd.snapshotter in_engine docker info
    in_engine docker version --format 'Docker {{.Server.Version}}'
    in_engine docker compose version
}

# The engine pulls what this machine lacks, and builds the Patroni images itself.
copy_images() {
    local pin images=()
    # The backup image takes programs from the Debian variant of Redis.
    for pin in $(sed -n '/^patroni/d; /^k3s/d; s/^[a-z-]* = "\(.*\)"/\1/p' xtask/lurus/template/spec/images.toml) ${NGINX_EXPORTER_IMAGE:-}; do
        if docker image inspect "$pin" >/dev/null 2>&1; then images+=("$pin"); fi
    done
    [ ${#images[@]} = 0 ] || docker save "${images[@]}" | in_engine docker load --quiet
}

remove_engine() { docker ps --all --quiet --filter "name=^$name\$" | xargs -r docker rm --force --volumes >/dev/null; }

remove_engine
trap '[ -n "${KEEP:-}" ] || { remove_engine; rm -rf --one-file-system "$work"; }' EXIT
scenarios start_engine copy_images
if [ $# -gt 0 ]; then
    in_engine "$@"
else
    in_engine tests/cluster/local/tutorial.sh first_start rebuild failover deleted_rows change releases without_images colleague
    in_engine tests/cluster/local/neighbours.sh
fi
