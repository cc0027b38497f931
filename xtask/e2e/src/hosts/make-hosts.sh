#!/usr/bin/env bash
# Makes hosts on this machine for `cargo xtask e2e CLUSTER --hosts`: each has its own network, disk, name and Docker engine.
# Needs root, dockerd, iproute2 and util-linux. `program.rs` says what each call does.
#
# A host is a tree of processes in namespaces of its own. Its root is this machine's, with an overlay that takes every change;
# its cables lead to bridges in a namespace that stands for the switch.
set -euo pipefail

site=${LURUS_HOSTS:-lurus} # hosts of another name may run at the same time, with the same addresses
state=/var/lib/$site-hosts # one folder per host: disk, engine, addresses, and the process that is its PID 1
switch=$site-switch

fail() { echo "make-hosts: $*" >&2; exit 1; }

# The process that is the host's PID 1, as this machine numbers it; fails when the host is off.
running() {
    local pid
    pid=$(cat "$state/$1/pid" 2>/dev/null) || return 1
    # A number may have been given to another process since.
    [ "$(readlink "/proc/$pid/ns/net" 2>/dev/null)" = "net:[$(stat -Lc %i "/run/netns/$site-$1" 2>/dev/null)]" ] && echo "$pid"
}

# One line per cable: the bridge, the port on it, the interface on the host, the address.
cables() {
    local address number=0
    for address in $(cat "$state/$1/addresses"); do
        echo "net${address%.*} ${address//./-} eth$number $address"
        number=$((number + 1))
    done
}

plug() {
    local bridge port interface address
    ip netns add "$site-$1"
    ip -n "$site-$1" link set lo up
    while read -r bridge port interface address; do
        # The name of an interface has at most 15 characters.
        bridge=${bridge//./-} bridge=${bridge:0:15}
        if ip -n "$switch" link add "$bridge" type bridge 2>/dev/null; then ip -n "$switch" link set "$bridge" up; fi
        ip -n "$switch" link add "$port" type veth peer name "$interface" netns "$site-$1"
        ip -n "$switch" link set "$port" master "$bridge" up
        ip -n "$site-$1" address add "$address/24" broadcast + dev "$interface"
        ip -n "$site-$1" link set "$interface" up
    done < <(cables "$1")
}

# share_images HOST FOLDER: gives a new engine the images of another: their layers are never written to, so hard links are enough.
share_images() {
    local from=$2 to=$state/$1/docker
    [ "$(docker info --format '{{.Driver}}')" = overlay2 ] || return 1
    # An engine mounts its folder over itself, and links do not cross mounts: both folders are reached by another way.
    unshare --mount bash -euo pipefail -c '
        base=$(findmnt --noheadings --output TARGET --target "$(dirname "$1")")
        mount --bind "$base" "$3"
        from=$3/${1#"$base"} to=$3/${2#"$base"}
        mkdir -p "$to"/{image/overlay2/layerdb,overlay2/l}
        cp --archive "$from"/image/overlay2/{imagedb,repositories.json} "$to/image/overlay2/"
        cp --archive "$from/image/overlay2/layerdb/sha256" "$to/image/overlay2/layerdb/"
        for layer in $(sort --unique < <(awk 1 "$to"/image/overlay2/layerdb/sha256/*/cache-id)); do
            cp --archive --link "$from/overlay2/$layer" "$to/overlay2/"
            ln --symbolic "../$layer/diff" "$to/overlay2/l/$(cat "$to/overlay2/$layer/link")"
        done
    ' share "$from" "$to" "$state/$1/view"
}

# The first process of a host, in new namespaces.
first_process() {
    local name=$1 own=$2 engine=$3 share=$4 group=$5 root=$2/root
    mount --types overlay overlay --options "lowerdir=/,upperdir=$own/disk,workdir=$own/work" "$root"
    mount --types proc proc "$root/proc"
    mount --rbind /sys "$root/sys"
    mount --rbind /dev "$root/dev"
    mount --types tmpfs tmpfs "$root/run"
    mkdir -p "$root/run/lock" "$root/var/lib/docker" "$root$share" "$root/etc/docker"
    mount --rbind /tmp "$root/tmp"
    mount --rbind "$share" "$root$share"
    mount --bind "$own/docker" "$root/var/lib/docker"
    # Volumes have a sparse disk of their own, which a test can fill without filling this machine's.
    mkdir -p "$root/volumes" "$root/var/lib/docker/volumes"
    if mount --options loop,nobarrier,noinit_itable "$own/volumes.ext4" "$root/volumes"; then mount --bind "$root/volumes" "$root/var/lib/docker/volumes"; fi
    # The settings of this machine's engine are not those of a host.
    echo '{}' >"$root/etc/docker/daemon.json"
    echo "$name" | tee /proc/sys/kernel/hostname >"$root/etc/hostname"
    printf '127.0.0.1 localhost %s\n' "$name" >"$root/etc/hosts"
    cd "$root"
    pivot_root . .
    umount --lazy .
    cd /
    # Containers may ask for what is mounted on the host later.
    mount --make-rshared /
    touch /run/booted
    if [ "$engine" = yes ]; then
        dockerd --cgroup-parent "/$group" --exec-opt native.cgroupdriver=cgroupfs >/var/log/dockerd.log 2>&1 &
    fi
    # Waits for orphans, as the first process of a system does.
    while true; do sleep infinity & wait || true; done
}

start() {
    local engine=yes pid
    running "$1" >/dev/null && return
    [ ! -e "$state/$1/bare" ] || engine=no
    plug "$1"
    (
        # shellcheck disable=SC2016
        BODY=$(declare -f first_process) exec nsenter --net="/run/netns/$site-$1" \
            setsid unshare --mount --uts --ipc --pid --fork --kill-child bash -euo pipefail -c \
            'eval "$BODY"; first_process "$@"' "$1" "$1" "$state/$1" "$engine" "$(cat "$state/$1/share")" "$site-hosts-$1"
    ) </dev/null >"$state/$1/log" 2>&1 &
    for _ in $(seq 100); do
        # The child of `unshare` is the host's first process.
        pid=$(pgrep --parent "$!" || true)
        if [ -n "$pid" ] && [ -e "/proc/$pid/root/run/booted" ]; then break; fi
        sleep 0.1
    done
    [ -e "/proc/$pid/root/run/booted" ] || { cat "$state/$1/log" >&2 && fail "$1 does not start"; }
    echo "$pid" >"$state/$1/pid"
    [ "$engine" = yes ] || return 0
    for _ in $(seq 300); do
        if inside "$1" docker version >/dev/null 2>&1; then return; fi
        sleep 0.1
    done
    cat "$state/$1/log" "$state/$1/disk/var/log/dockerd.log" >&2 || true
    fail "the engine of $1 does not answer"
}

# A machine without power sends nothing more, and then everything on it is gone at once.
kill_host() {
    local pid port
    while read -r _ port _; do ip -n "$switch" link delete "$port" 2>/dev/null || true; done < <(cables "$1")
    if pid=$(running "$1"); then
        kill -KILL "$pid"
        while [ -e "/proc/$pid" ]; do sleep 0.05; done
    fi
    ip netns delete "$site-$1" 2>/dev/null || true
    find /sys/fs/cgroup -depth -type d -path "*/$site-hosts-$1*" -exec rmdir {} + 2>/dev/null || true
}

# A port that does not forward: the cable stays in, and no packet arrives.
forward() {
    local port
    while read -r _ port _; do ip netns exec "$switch" bridge link set dev "$port" state "$2"; done < <(cables "$1")
}

inside() {
    local pid name=$1
    shift
    pid=$(running "$name") || fail "$name is off"
    # shellcheck disable=SC2016
    nsenter --target "$pid" --mount --uts --ipc --net --pid sh -c 'cd "$0" 2>/dev/null || cd /; exec "$@"' "$PWD" "$@"
}

up() {
    local bare="" share=/tmp host name images
    while true; do
        case $1 in
            --bare) bare=yes; shift ;;
            --share) share=$2; shift 2 ;;
            *) break ;;
        esac
    done
    ip netns add "$switch" 2>/dev/null || true
    images=$(docker info --format '{{.DockerRootDir}}')
    for host in "$@"; do
        name=${host%%=*}
        mkdir -p "$state/$name"/{disk,work,root,docker,view}
        echo "${host#*=}" | tr , ' ' >"$state/$name/addresses"
        echo "$share" >"$state/$name/share"
        [ -z "$bare" ] || touch "$state/$name/bare"
        [ -z "$bare" ] || continue
        mkfs.ext4 -q -m 0 -O ^has_journal -E nodiscard -N 500000 "$state/$name/volumes.ext4" 100G >/dev/null || true
        if share_images "$name" "$images"; then
            # The others get the same, also if this machine builds an image again in the meantime.
            images=$state/$name/docker
        else
            rm -rf "$state/$name/docker"
            mkdir "$state/$name/docker"
            touch "$state/$name/empty"
        fi
    done
    for host in "$@"; do start "${host%%=*}"; done
    for host in "$@"; do
        name=${host%%=*}
        [ -e "$state/$name/empty" ] || continue
        docker image ls --format '{{.Repository}}:{{.Tag}}' | grep -v '<none>' | xargs docker save | inside "$name" docker load --quiet >/dev/null
    done
}

down() {
    local host
    for host in "$state"/*/addresses; do
        [ ! -e "$host" ] || kill_host "$(basename "$(dirname "$host")")"
    done
    ip netns delete "$switch" 2>/dev/null || true
    rm --recursive --force --one-file-system "$state"
}

[ "$(id --user)" = 0 ] || fail "making hosts needs root"
verb=${1:-}
shift || true
case $verb in
    up) up "$@" ;;
    exec) inside "$@" ;;
    cut) forward "$1" 0 ;;
    heal) forward "$1" 3 ;;
    kill) kill_host "$1" ;;
    start) start "$1" ;;
    down) down ;;
    *) fail "expected up, exec, cut, heal, kill, start or down" ;;
esac
