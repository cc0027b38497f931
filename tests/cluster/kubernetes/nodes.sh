#!/usr/bin/env bash
# What the tests on Kubernetes share. They need root, Docker, psql, nft, containerd, the CNI plugins in /usr/lib/cni, and micromamba,
# unless KUBERNETES/bin has the programs of Kubernetes 1.34, etcd, CoreDNS and Traefik.
# shellcheck disable=SC2034,SC2154

# `k3s.sh` needs this machine's programs, so the hosts are those of the end-to-end test, with its doubles for ssh and systemd.
export LURUS_HOSTS=$MACHINES
machines=$PWD/xtask/e2e/src/hosts/make-hosts.sh
via=()
doubles=$work/doubles
shell=rancher/mirrored-library-busybox:1.37.0
binaries=${KUBERNETES:-}
export KUBERNETES=$work/kubernetes PATH=$doubles:$PATH
within=("$machines" exec node-1 nsenter --net=/run/netns/client)

kept() { echo "The hosts and $work are kept: \`KEEP=1 $0 SCENARIO…\` continues (${scenarios[*]}), and \`$0 down\` removes them."; }

evidence() {
    kube --request-timeout=20s get pods -o wide
    kube --request-timeout=20s get events --field-selector type=Warning --sort-by .lastTimestamp | tail -n 30
    uptime
}

install_doubles() {
    sh xtask/e2e/src/hosts/doubles.sh "$doubles" "$machines"
    install tests/cluster/kubernetes/k3s.sh "$work/k3s"
    # The installer of K3S, and the restart of its units.
    install /dev/stdin "$doubles/host/curl" <<END
#!/bin/sh
echo 'ln -sf $work/k3s /usr/local/bin/k3s && exec k3s "\$@"'
END
    mkdir -p "$doubles/systemd"
    mv "$doubles/host/systemctl" "$doubles/systemd/"
    install /dev/stdin "$doubles/host/systemctl" <<END
#!/bin/sh
case \$* in 'restart k3s') exec k3s server ;; 'restart k3s-agent') exec k3s agent ;; esac
exec $doubles/systemd/systemctl "\$@"
END
    # This machine has no way to the hosts but \`ssh\`.
    install /dev/stdin "$doubles/kubectl" <<END
#!/bin/sh
exec $machines exec node-1 $KUBERNETES/bin/kubectl "\$@"
END
    # So the ports that it forwards are on node-1, and these two connect to them.
    install /dev/stdin "$doubles/openssl" <<END
#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
case \$1 in s_client | -MIO::Socket::INET) exec $machines exec node-1 "\${0##*/}" "\$@" ;; esac
exec "\${0##*/}" "\$@"
END
    ln -sf openssl "$doubles/perl"
}

get_kubernetes() {
    mkdir -p "$KUBERNETES" "$work/pause"
    if [ -z "$binaries" ]; then
        binaries=$work/conda
        micromamba create --quiet --yes --prefix "$binaries" --override-channels --channel conda-forge kubernetes=1.34 etcd coredns traefik=3
    fi
    ln -s "$(realpath "$binaries")/bin" "$KUBERNETES/"
    # One image for both pods of K3S. Like the real one, this `pause` passes no signal on.
    cp "$KUBERNETES/bin/coredns" "$work/pause/"
    printf '%s\n' '#!/bin/sh' 'trap exit TERM' 'while true; do sleep 3600 & wait; done' | install /dev/stdin "$work/pause/pause"
    printf '%s\n' "FROM $(pinned haproxy)" 'COPY pause coredns /' 'ENTRYPOINT ["/pause"]' >"$work/pause/Dockerfile"
    docker build --quiet --tag pause:test "$work/pause" >/dev/null
    # K3S has a shell among its own images, with which tasks wait for their servers.
    docker image inspect "$(pinned web)" >/dev/null 2>&1 || docker pull --quiet "$(pinned web)"
    docker tag "$(pinned web)" "$shell"
}

connect_client() {
    # The client has an address among the pods, but does not know their names.
    on node-1 sh -ec 'ip netns add client; ip link add client type veth peer name eth0 netns client; ip link set client master cni0 up
        printf "%s\n" "address add 10.42.11.250/24 dev eth0" "link set eth0 up" "route add default via 10.42.11.1" | ip -n client -batch -'
}
