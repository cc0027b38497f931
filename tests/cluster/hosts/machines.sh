#!/usr/bin/env bash
# Debian 13 hosts on this machine, for the tests of `rollout`: systemd as PID 1, sshd, the user `admin` with sudo, and apt with a local source.
# Each has its own namespaces and shares this machine's kernel, so it is no sandbox. Their network has no route outside and no time server.
#
#   image                       builds the image of the hosts, once; the only command that needs a Debian mirror
#   up [OPTION…] NAME=ADDRESS…  boots new hosts on one /24 network. They have the images that this machine's Docker had at the first `up`.
#       --docker                with Docker, nftables and curl installed
#       --data-root FOLDER      the same, with Docker's data in this folder
#       --rented                for all hosts of a set: as at a provider. ADDRESS is a /32 behind a router, with an MTU of 1450. The laptop reaches
#                               only a second interface, with 203.0.113.N/32 and 2001:db8::N for the same last number. sshd accepts passwords
#       --network A.B.C         with the first `up`, and not with `--rented`: a further /24 network and interface. Hosts keep their last number
#       --ssh-port PORT         sshd listens on this port only
#       --laptop ADDRESS        with the first `up`: the address of `laptop`, instead of .1
#   exec NAME COMMAND…          runs a command on a host, as root and without ssh
#   client NAME COMMAND…        runs a program of this machine in the network namespace of a host; `any` is the first one that is up
#   laptop USER COMMAND…        runs a program of this machine on the hosts' network, where `ssh NAME` logs in as USER; ~/.ssh/options adds to that
#   user-laptop USER COMMAND…   the same, not as root but as user 2000, in a home folder of its own
#   add-user USER NAME…         adds an account with sudo
#   reboot|kill|start NAME…     `kill` is a power cut, except that writes survive without fsync. `systemctl reboot` on a host works too
#   replace NAME…               the same name and address with an empty disk and a new host key
#   forget-image REPOSITORY     later hosts begin without its tags
#   down                        removes all hosts, and ends what `client` and `laptop` have started
#
# An image that this machine has as hosts-only/NAME is called NAME on the hosts: a stand-in that other tests must not find.
# MACHINES names the set of hosts; several sets can run side by side with the same addresses. MIRROR overrides apt's Debian mirror.
# Needs root, cgroup2 (hybrid will do), loop devices, Docker, e2fsprogs, iproute2 and ssh; `image` also needs mmdebstrap and apt-utils.
set -euo pipefail
shopt -s inherit_errexit nullglob
# Users other than root read the hosts' files.
umask 022

self=$(realpath "$0")
set_name=lurus-machines-${MACHINES:-default}
# Beside /var/lib/docker, because hard links do not cross file systems.
state=/var/lib/$set_name
image=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-${self%/*}/../../../target}")/machines/trixie-3
cgroup=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)/$set_name
# With cgroup v1, each session on a host would otherwise get as much CPU time as a whole other test.
cpu_v1=/sys/fs/cgroup/cpu/$set_name
# A host may not change the clock, the modules or the logs of the shared kernel.
unprivileged=(setpriv --bounding-set "-sys_time,-sys_module,-sys_rawio,-syslog,-wake_alarm,-audit_control,-audit_read,-mac_admin,-mac_override")
# Where a host sees folders of this machine. Its node exporter skips /dev, and would report this machine's disk as read-only elsewhere.
shared=/dev/shared

# What apt can install on a host. Recommended packages are left out, which halves the time of installing Docker.
available=(docker.io docker-cli docker-compose ca-certificates chrony curl keepalived nftables openssl python3 rsync rsyslog systemd-timesyncd wireguard-go wireguard-tools)
preinstalled=(docker.io docker-cli docker-compose curl nftables)

fail() { echo "machines.sh: $*" >&2; exit 1; }
remove() { rm --recursive --force --one-file-system "$@"; }

# all FUNCTION ARGUMENT…: calls it for each argument, side by side.
all() {
    local one jobs=() status=0
    for one in "${@:2}"; do
        "$1" "$one" &
        jobs+=($!)
    done
    for one in "${jobs[@]}"; do wait "$one" || status=1; done
    return "$status"
}

# The image has `base` (the root of a fresh host), `docker` (an overlay on it) and `packages`. Its folder's number changes with its contents.
build_image() (
    mkdir -p "${image%/*}"
    exec 9>"$image.lock"
    flock 9
    [ ! -e "$image/complete" ] || return 0
    remove "$image"
    mkdir -p "$image"/{packages/partial,docker,work,mounted}
    # shellcheck disable=SC2016
    mirror=${MIRROR:-$(apt-get indextargets --format '$(ORIGIN)/$(LABEL) $(REPO_URI)' | awk '$1 == "Debian/Debian" && !seen++ { print $2 }')}
    # One by one, because some of them conflict.
    download="for package in ${available[*]}; do APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qq --yes --download-only"
    download+=" -o Dir::Cache::Archives='$image/packages' install \$package || exit; done"
    unshare --mount mmdebstrap --quiet --variant=apt --include=dbus,iproute2,libpam-systemd,openssh-server,procps,sudo,systemd-sysv \
        --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='Acquire::Languages "none"' --dpkgopt=force-unsafe-io \
        --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' --customize-hook="$download" \
        trixie "$image/base" "deb ${mirror:-http://deb.debian.org/debian} trixie main"

    # Unpacking xz would be most of the time that a host needs for Docker.
    find "$image/packages" -name '*.deb' -size +1M | while read -r package; do
        dpkg-deb --raw-extract "$package" "$image/unpacked"
        dpkg-deb --build -Zzstd -z1 "$image/unpacked" "$package" >/dev/null
        remove "$image/unpacked"
    done
    (cd "$image/packages" && apt-ftparchive packages . >../Packages && mv ../Packages .)

    cd "$image/base"
    mkdir -p srv/packages etc/systemd/system/chrony.service.d
    echo 'deb [trusted=yes] file:/srv/packages ./' >etc/apt/sources.list
    : >etc/resolv.conf
    rm -f etc/ssh/ssh_host_*
    # chrony runs without control of the clock.
    printf '%s\n' '[Unit]' ConditionCapability= '[Service]' ExecStart= 'ExecStart=!/usr/sbin/chronyd -x' >etc/systemd/system/chrony.service.d/shared-clock.conf
    systemctl --quiet --root . enable systemd-networkd
    systemctl --quiet --root . mask apt-daily.timer apt-daily-upgrade.timer console-getty.service getty-static.service fstrim.timer
    unshare --mount --pid --net --fork "$self" internal install_docker
    touch "$image/complete"
)

install_docker() {
    local root=$image/mounted
    mount --types overlay overlay --options "lowerdir=$image/base,upperdir=$image/docker,workdir=$image/work" "$root"
    mount --bind --read-only "$image/packages" "$root/srv/packages"
    mount --types proc --read-only proc "$root/proc"
    install <(echo 'exit 101') "$root/usr/sbin/policy-rc.d"
    chroot "$root" env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive \
        sh -c "apt-get -qq update && apt-get -qq --yes install ${preinstalled[*]}" >"$image/docker.log" 2>&1 || fail "$(<"$image/docker.log")"
    rm "$root/usr/sbin/policy-rc.d"
}

# link_images FROM TO: fills a Docker data folder with the images of another. Layers are never written to, so hard links will do.
link_images() {
    local from=$1 to=$2 layer layers=()
    mkdir -p "$to/image/overlay2/layerdb" "$to/overlay2/l"
    cp --archive "$from"/image/overlay2/{imagedb,repositories.json} "$to/image/overlay2/"
    cp --archive "$from/image/overlay2/layerdb/sha256" "$to/image/overlay2/layerdb/"
    for layer in "$to"/image/overlay2/layerdb/sha256/*/cache-id; do layers+=("$from/overlay2/$(<"$layer")"); done
    cp --archive --link "${layers[@]}" "$to/overlay2/" 2>/dev/null || cp --archive --remove-destination "${layers[@]}" "$to/overlay2/"
    for layer in "${layers[@]}"; do ln --symbolic "../${layer##*/}/diff" "$to/overlay2/l/$(<"$layer/link")"; done
}

# share_images TO: gives a host's Docker the images of the set. Their layers are shared: a copy of their files, even by hard links, takes
# half a minute to make and as long to delete.
share_images() {
    local layer
    mkdir -p "$1"
    tar --directory "$state/images" --anchored --exclude 'overlay2/*/diff' --create image overlay2 | tar --directory "$1" --extract
    for layer in "$1"/overlay2/*/link; do
        layer=${layer%/link}
        ln --symbolic "$shared/layers/${layer##*/}/diff" "$layer/diff"
        # Without this mark, which only the first container leaves, `docker save` mounts the layer for writing.
        touch "$layer/committed"
    done
}

forget_image() {
    local tags=$state/images/image/overlay2/repositories.json
    jq --arg name "$1" 'del(.Repositories[$name])' "$tags" >"$tags.new"
    mv "$tags.new" "$tags"
}

# Runs in a mount namespace of its own. All hosts of a set get the same images, whatever this machine builds later.
snapshot_images() {
    local data daemon socket=unix://$state/docker.sock
    if [ "$(docker info --format '{{.Driver}}')" = overlay2 ]; then
        data=$(docker info --format '{{.DockerRootDir}}')
        # Docker mounts its folder over itself, and hard links do not cross mounts.
        if [ "$(stat --format %d "$data")" = "$(stat --format %d "$data/..")" ] && mountpoint --quiet "$data"; then umount --lazy "$data"; fi
        # Another test may delete an image meanwhile. In a job, `set -e` still holds.
        for _ in 1 2 3 4 5; do
            link_images "$data" "$state/images" &
            if wait $!; then return; fi
            remove "$state/images"
        done
        fail "cannot copy the images of this machine"
    fi
    # Another storage driver: a temporary daemon converts the images.
    echo '{}' >"$state/daemon.json"
    unshare --net dockerd --config-file "$state/daemon.json" --storage-driver overlay2 --data-root "$state/images" --exec-root "$state/run" \
        --pidfile "$state/docker.pid" --host "$socket" --bridge none --iptables=false >"$state/docker.log" 2>&1 &
    daemon=$!
    until docker --host "$socket" version >/dev/null 2>&1; do
        kill -0 "$daemon" || fail "$(<"$state/docker.log")"
        sleep 0.2
    done
    docker image ls --format '{{.Repository}}:{{.Tag}}' | grep -v '<none>' | xargs docker save | docker --host "$socket" load --quiet >/dev/null
    kill "$daemon"
    wait "$daemon" || true
}

# join GROUP: moves this process into a cgroup of the set, by which `down` finds it.
join() {
    local group
    for group in "$cgroup/$1" "$cpu_v1-$1"; do
        [ -d "${group%/*}" ] || continue
        mkdir -p "$group"
        echo "$BASHPID" >"$group/cgroup.procs"
    done
    # Health checks and monitoring alone need a fifth of a core. Beside builds, a host with the default share gets no more than
    # that: its checks pile up, and `status` never gets an answer.
    [ ! -d "$cpu_v1-$1" ] || echo 2048 >"$cpu_v1-$1/cpu.shares"
}

is_populated() { grep -qsx 'populated 1' "$cgroup/$1/cgroup.events"; }

# Kills the processes of a cgroup of the set, and removes it.
clear_group() {
    local group
    while is_populated "$1"; do
        echo 1 >"$cgroup/$1/cgroup.kill"
        sleep 0.1
    done
    for group in "$cgroup/$1" "$cpu_v1-$1"; do
        [ ! -d "$group" ] || find "$group" -depth -type d -delete
    done
}

# The switch is a bridge in the network namespace of the laptops.
make_network() {
    local controller
    mkdir -p "$state/hosts" "$cgroup"
    for controller in cpu memory pids; do echo "+$controller" 2>/dev/null >"$cgroup/cgroup.subtree_control" || true; done
    ssh-keygen -q -t ed25519 -N '' -f "$state/key"
    ip netns add "$set_name"
    # A bridge would otherwise change its MAC address with its ports.
    ip -netns "$set_name" -batch - <<END
link add switch address 02:00:00:00:00:01 type bridge
address add $1/24 dev switch
link set switch up
link set lo up
END
    unshare --mount "$self" internal snapshot_images
    sed --in-place 's|"hosts-only/|"|g' "$state/images/image/overlay2/repositories.json"
}

# The laptop is the router of the public addresses. That of the private ones has a namespace of its own.
make_provider() {
    local space
    touch "$state/rented"
    ip netns add "$set_name-private"
    ip -netns "$set_name-private" link add switch up address 02:00:00:00:00:01 mtu 1450 type bridge
    ip -netns "$set_name-private" address add "$1/24" dev switch
    ip -netns "$set_name" address add 2001:db8::1/64 dev switch nodad
    for space in "$set_name"{,-private}; do
        ip netns exec "$space" sysctl --quiet net.ipv4.ip_forward=1 net.ipv4.conf.{all,switch}.send_redirects=0
    done
}

# add_network NUMBER A.B.C: a further switch, for the interfaces with this number.
add_network() {
    echo "$2" >"$state/network.$1"
    ip -netns "$set_name" link add "switch$1" up address "02:00:00:00:0$1:01" type bridge
    ip -netns "$set_name" address add "$2.1/24" dev "switch$1"
}

# A new network namespace for each boot, so that no firewall rule survives one.
plug() {
    local address peer network number
    address=$(<"$state/hosts/$1/address")
    ip netns add "$set_name.$1"
    peer=(netns "$set_name.$1" address "$(printf '02:00:00:00:00:%02x' "${address##*.}")")
    if [ -e "$state/rented" ]; then
        ip -netns "$set_name-private" link add "$1" up mtu 1450 master switch type veth peer eth0 mtu 1450 "${peer[@]}"
        ip -netns "$set_name" link add "$1" up mtu 1450 master switch type veth peer eth1 mtu 1450 "${peer[@]}"
    else
        ip -netns "$set_name" link add "$1" up master switch type veth peer eth0 "${peer[@]}"
    fi
    for network in "$state"/network.*; do
        number=${network##*.}
        ip -netns "$set_name" link add "$1.$number" up master "switch$number" type veth peer "eth$number" "${peer[@]}"
    done
}

make_disk() {
    local host=$state/hosts/$1 address port network
    local etc=$host/disk/upper/etc
    address=$(<"$host/address") port=$(<"$host/ssh-port")
    mkdir -p "$etc"/{ssh/sshd_config.d,systemd/network} "$host"/disk/{work,root,upper/srv}
    ln --symbolic "$shared/packages" "$host/disk/upper/srv/packages"
    install -D "${self%/*}/compose.sh" "$host/disk/upper/usr/local/lib/docker/cli-plugins/docker-compose"
    echo "$1" >"$etc/hostname"
    tr -d - </proc/sys/kernel/random/uuid >"$etc/machine-id"
    printf '%s\n' '127.0.0.1 localhost' "127.0.1.1 $1" >"$etc/hosts"
    if [ -e "$state/rented" ]; then
        printf '%s\n' '[Match]' Name=eth0 '[Network]' "Address=$address/32" LinkLocalAddressing=no \
            '[Route]' "Destination=${address%.*}.0/24" "Gateway=${address%.*}.1" GatewayOnLink=yes >"$etc/systemd/network/eth0.network"
        address=203.0.113.${address##*.}
        printf '%s\n' '[Match]' Name=eth1 '[Network]' "Address=$address/32" "Address=2001:db8::${address##*.}/64" IPv6AcceptRA=no \
            '[Route]' Gateway=203.0.113.1 GatewayOnLink=yes >"$etc/systemd/network/eth1.network"
    else
        printf '%s\n' '[Match]' Name=eth0 '[Network]' "Address=$address/24" "Gateway=${address%.*}.1" LinkLocalAddressing=no >"$etc/systemd/network/eth0.network"
        echo 'PasswordAuthentication no' >"$etc/ssh/sshd_config.d/keys.conf"
    fi
    for network in "$state"/network.*; do
        printf '%s\n' '[Match]' "Name=eth${network##*.}" '[Network]' "Address=$(<"$network").${address##*.}/24" LinkLocalAddressing=no \
            >"$etc/systemd/network/eth${network##*.}.network"
    done
    # Compressing an image would cost half a minute of CPU time, on a network that is only memory.
    printf '%s\n' "Port $port" 'Compression no' >"$etc/ssh/sshd_config.d/test.conf"
    if [ "$(<"$host/data-root")" != /var/lib/docker ]; then
        mkdir "$etc/docker"
        echo "{\"data-root\": \"$(<"$host/data-root")\"}" >"$etc/docker/daemon.json"
    fi
    ssh-keygen -q -t ed25519 -N '' -f "$etc/ssh/ssh_host_ed25519_key"
    echo "$1 $(<"$etc/ssh/ssh_host_ed25519_key.pub")" >"$host/known_hosts"
    printf '%s\n' "Host $1 $address" "HostName $address" "Port $port" "HostKeyAlias $1" "UserKnownHostsFile $host/known_hosts" >"$host/ssh_config"
    share_images "$host/disk/docker"
    # A sparse file system of its own. On that of this machine, HostDiskFull would stop a rollout whenever it has less than 10 % free.
    mkfs.ext4 -q -O ^has_journal -E nodiscard -N 500000 -d "$host/disk/docker" "$host/disk/docker.ext4" 100G >/dev/null
    remove "$host/disk/docker"
}

# PID 1 of the new namespaces, until it becomes systemd.
become_systemd() {
    local host=$state/hosts/$1 lower=$image/base name data
    [ ! -e "$host/has-docker" ] || lower=$image/docker:$lower
    mount --types overlay overlay --options "lowerdir=$lower,upperdir=$host/disk/upper,workdir=$host/disk/work,redirect_dir=on" "$host/disk/root"
    cd "$host/disk/root"
    # Docker's overlays cannot be on another one.
    data=.$(<"$host/data-root")
    mount --mkdir --types ext4 --options loop,discard,nobarrier,noinit_itable "$host/disk/docker.ext4" "$data"

    mount --types tmpfs --options mode=755 tmpfs run
    mount --types tmpfs --options mode=755 tmpfs dev
    cp --archive /dev/{full,null,random,tty,urandom,zero} dev/
    mkdir dev/shm
    [ ! -e /dev/net/tun ] || cp --archive --parents /dev/net/tun .
    mount --mkdir --bind --read-only "$image/packages" ".$shared/packages"
    mount --mkdir --bind --read-only "$state/images/overlay2" ".$shared/layers"
    mount --mkdir --types devpts --options newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
    ln --symbolic pts/ptmx dev/ptmx
    mount --types sysfs --read-only sysfs sys
    mount --types cgroup2 cgroup2 sys/fs/cgroup

    # Only net.* belongs to the host. The other settings that Debian and Lurus write go into plain files, and the rest is read-only.
    mount --types proc proc proc
    mount --bind --read-only proc/sys proc/sys
    mount --bind /proc/sys/net proc/sys/net
    mkdir run/kernel
    for name in kernel/{core_pattern,pid_max,random/boot_id} vm/{max_map_count,overcommit_memory,swappiness}; do
        cat "/proc/sys/${name/boot_id/uuid}" >"run/kernel/${name##*/}"
        mount --bind "run/kernel/${name##*/}" "proc/sys/$name"
    done

    pivot_root . mnt
    export PATH=/usr/sbin:/usr/bin
    umount --lazy /mnt
    mount --make-rshared /
    exec env -i container=lurus "${unprivileged[@]}" /sbin/init
}

inside() {
    local parent pid
    is_populated "$1" && parent=$(<"$state/hosts/$1/pid") && pid=$(pgrep --parent "$parent") || fail "$1 is off"
    # Before `pivot_root`, the host's root is still this machine's.
    [ "$(<"/proc/$pid/comm")" = systemd ] || fail "$1 has not booted"
    nsenter --target "$pid" --all env -i HOME=/root PATH=/usr/sbin:/usr/bin "${unprivileged[@]}" "${@:2}"
}

# Runs a host until it ends, and starts it again if it has rebooted itself: the kernel then reports SIGHUP for its PID 1.
firmware() {
    local status=0
    join clients
    (
        echo "$BASHPID" >"$state/hosts/$1/pid"
        join "$1"
        exec nsenter --net="/run/netns/$set_name.$1" unshare --fork --cgroup --ipc --mount --pid --uts "$self" internal become_systemd "$1"
    ) || status=$?
    if [ "$status" = 129 ]; then
        power_off "$1"
        start "$1"
    fi
}

start() {
    local host=$state/hosts/$1
    if is_populated "$1"; then return; fi
    plug "$1"
    setsid "$self" internal firmware "$1" </dev/null >"$host/log" 2>&1 &
    for _ in {1..600}; do
        sleep 0.3
        if (inside "$1" sh -c 'systemctl is-active --quiet ssh && [ ! -e /run/nologin ] && ip route | grep -q ^default') 2>/dev/null; then return; fi
        kill -0 $! 2>/dev/null || break
    done
    fail "$1 does not boot: $(<"$host/log")"
}

add_user() {
    # shellcheck disable=SC2016
    inside "$2" sh -ec 'id "$1" >/dev/null 2>&1 || useradd --create-home --shell /bin/bash "$1"
        echo "$1 ALL=(ALL) NOPASSWD: ALL" >"/etc/sudoers.d/$1"
        runuser -u "$1" -- sh -ec "cd; mkdir -p -m 700 .ssh; cat >.ssh/authorized_keys"' sh "$1" <"$state/key.pub"
}

install_host() {
    make_disk "$1"
    start "$1"
    add_user admin "$1"
    # Waits for the daemon.
    [ ! -e "$state/hosts/$1/has-docker" ] || inside "$1" systemctl start docker
}

# The cable goes first: a host without power closes no connection.
power_off() {
    local network
    for network in "$state"/network.*; do ip -netns "$set_name" link delete "$1.${network##*.}" 2>/dev/null || true; done
    ip -netns "$set_name" link delete "$1" 2>/dev/null || true
    ip -netns "$set_name-private" link delete "$1" 2>/dev/null || true
    clear_group "$1"
    ip netns delete "$set_name.$1" 2>/dev/null || true
}

reboot_host() {
    inside "$1" systemctl --no-block poweroff || true
    for _ in {1..1500}; do
        is_populated "$1" || break
        sleep 0.2
    done
    if is_populated "$1"; then fail "$1 does not shut down"; fi
    power_off "$1"
    start "$1"
}

replace() {
    power_off "$1"
    remove "$state/hosts/$1/disk"
    install_host "$1"
}

up() {
    local docker="" data_root=/var/lib/docker port=22 laptop="" rented="" networks=() router one host
    while true; do
        case ${1:-} in
            --docker) docker=yes ;;
            --data-root) docker=yes data_root=$2 && shift ;;
            --rented) rented=yes laptop=203.0.113.1 ;;
            --network) networks+=("$2") && shift ;;
            --ssh-port) port=$2 && shift ;;
            --laptop) laptop=$2 && shift ;;
            [a-z]*=*) break ;;
            *) fail "expected an option or NAME=ADDRESS, not '${1:-}'" ;;
        esac
        shift
    done
    build_image
    if [ ! -e "$state" ]; then
        router=$(cut -d = -f 2 <<<"${1%.*}").1
        make_network "${laptop:-$router}"
        [ -z "$rented" ] || make_provider "$router"
        for one in "${!networks[@]}"; do add_network $((one + 1)) "${networks[one]}"; done
    fi
    for one; do
        host=$state/hosts/${one%=*}
        mkdir "$host"
        echo "${one#*=}" >"$host/address"
        echo "$port" >"$host/ssh-port"
        echo "$data_root" >"$host/data-root"
        [ -z "$docker" ] || touch "$host/has-docker"
    done
    all install_host "${@%=*}"
}

# laptop UID USER COMMAND…
laptop() {
    local uid=$1 home=$state/laptops/$2 docker_config=${DOCKER_CONFIG:-$HOME/.docker} as_user=()
    [ -e "$state/key" ] || fail "no hosts are up"
    if [ "$uid" != 0 ]; then
        home+=.$uid docker_config=$home/.docker
        as_user=(setpriv --reuid "$uid" --regid "$uid" --clear-groups env --chdir "$home" --unset TMPDIR "USER=$2" "LOGNAME=$2")
    fi
    if [ ! -e "$home/passwd" ]; then
        mkdir -p "$home/.ssh"
        cp "$state/key" "$home/.ssh/key"
        # The default key exchange costs several times the CPU time of all else in a login.
        printf '%s\n' "KexAlgorithms curve25519-sha256" "Include $home/.ssh/options" "User $2" "IdentityFile $home/.ssh/key" "Include $state/hosts/*/ssh_config" >"$home/.ssh/config"
        chown --recursive "$uid:$uid" "$home"
        # ssh takes the home folder from here, not from HOME.
        {
            [ "$uid" = 0 ] || echo "$2:x:$uid:$uid::$home:/bin/sh"
            awk -F : -v OFS=: -v "home=$home" '$3 == 0 { $6 = home } 1' /etc/passwd
        } >"$home/passwd"
    fi
    join clients
    # shellcheck disable=SC2016
    exec env --unset SSH_AUTH_SOCK "HOME=$home" "DOCKER_CONFIG=$docker_config" \
        ip netns exec "$set_name" sh -c 'mount --bind "$HOME/passwd" /etc/passwd && exec "$@"' sh "${as_user[@]}" "${@:3}"
}

client() {
    local name=$1 host
    if [ "$name" = any ]; then
        for host in "$state"/hosts/*; do
            name=${host##*/}
            [ -z "$(ip -netns "$set_name.$name" route show default 2>/dev/null)" ] || break
        done
    fi
    join clients
    exec nsenter --net="/run/netns/$set_name.$name" "${@:2}"
}

down() {
    local hosts=("$state"/hosts/*)
    clear_group clients
    all power_off "${hosts[@]##*/}"
    ip netns delete "$set_name" 2>/dev/null || true
    ip netns delete "$set_name-private" 2>/dev/null || true
    [ ! -d "$cgroup" ] || rmdir "$cgroup"
    remove "$state"
}

[ "$(id --user)" = 0 ] || fail "needs root"
[[ ${MACHINES:-} =~ ^[a-z0-9]*$ ]] || fail "MACHINES may have only lowercase letters and digits"
command=${1:-}
shift || true
case $command in
    reboot | kill | start | replace) for name; do [ -d "$state/hosts/$name/disk" ] || fail "there is no host $name"; done ;;
esac
case $command in
    image) build_image ;;
    up) up "$@" ;;
    exec) inside "$@" ;;
    client) client "$@" ;;
    laptop) laptop 0 "$@" ;;
    user-laptop) laptop 2000 "$@" ;;
    add-user) for name in "${@:2}"; do add_user "$1" "$name"; done ;;
    reboot) all reboot_host "$@" ;;
    kill) all power_off "$@" ;;
    start) all start "$@" ;;
    replace) all replace "$@" ;;
    forget-image) forget_image "$1" ;;
    down) down ;;
    internal) "$@" ;;
    *) sed -n '2,/^set /s/^# \?//p' "$self" >&2 && exit 2 ;;
esac
