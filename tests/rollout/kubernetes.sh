#!/usr/bin/env bash
# Takes three fresh hosts to a cluster on Kubernetes with `rollout --on k3s` alone, and then changes it while a client writes: settings,
# with a run that is killed in the middle, more and fewer hosts, secrets, and TLS. No acknowledged write may be lost. Needs root, Docker,
# psql, nft, containerd, the plugins of CNI in /usr/lib/cni, and in KUBERNETES/bin the programs of Kubernetes 1.34, etcd and CoreDNS.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
# shellcheck source=tests/rollout/repository.sh
. tests/rollout/repository.sh
# shellcheck source=tests/rollout/client.sh
. tests/rollout/client.sh

# `k3s.sh` needs this machine's programs, so the hosts are those of the end-to-end test, with its doubles for ssh and systemd.
make=$PWD/xtask/e2e/src/hosts/make-hosts.sh
doubles=$work/doubles
writer=
finish() {
    rm -f "$work/writes"
    [ -z "$writer" ] || wait "$writer" || true
    "$make" down
    rm --recursive --force --one-file-system "$work"
}
trap finish EXIT
sh xtask/e2e/src/hosts/doubles.sh "$doubles" "$make"
export PATH=$doubles:$PATH
"$make" down
new_repository
get_programs lurus-tests fresh

mkdir "$work/kubernetes"
ln -s "$(realpath "$KUBERNETES")/bin" "$work/kubernetes/"
export KUBERNETES=$work/kubernetes
cp tests/rollout/k3s.sh "$doubles/host/k3s"
install <(printf '%s\n' '#!/bin/sh' "echo 'exec k3s \"\$@\"'") "$doubles/host/curl"
# This machine has no way to the hosts but `ssh`.
install <(printf '%s\n' '#!/bin/sh' "exec $make exec node-1 $KUBERNETES/bin/kubectl \"\$@\"") "$doubles/kubectl"
kube() { kubectl --kubeconfig "$work/kubeconfig" -n lurus-pods "$@"; }

describe STAGE=pods-0
lurus secrets pods >/dev/null
lurus images pods --save "$work/images"
# The first process of every pod only collects those that have ended.
docker build --quiet --tag pause:test - >/dev/null <<END
FROM $(pinned haproxy)
ENTRYPOINT ["sh", "-c", "trap exit TERM; while true; do sleep 3600 & wait; done"]
END
docker save pause:test >"$KUBERNETES/pause.tar"
"$make" up --bare --share "$work" node-1=10.0.9.11 node-2=10.0.9.12 node-3=10.0.9.13
rollout=(lurus rollout pods --on k3s --images "$work/images")

echo "== three fresh hosts"
"${rollout[@]}" --yes
"${rollout[@]}" | grep "nothing to do"

# The client has an address among the pods, but does not know their names.
"$make" exec node-1 sh -ec 'ip netns add client; ip link add client type veth peer name eth0 netns client; ip link set client master cni0 up
    printf "%s\n" "address add 10.42.11.250/24 dev eth0" "link set eth0 up" "route add default via 10.42.11.1" | ip -n client -batch -'
within=("$make" exec node-1 nsenter --net=/run/netns/client)
write_to pods "host=$(kube get service pods-pg -o 'jsonpath={.spec.clusterIP}')"
changed() {
    "${rollout[@]}" | grep "nothing to do"
    lurus status pods --on k3s
    echo "longest pause of writes: $(pause)"
}
export KUBECONFIG=$work/kubeconfig

echo "== settings, and a run that is killed after its first member of PostgreSQL"
describe STAGE=pods-1
twice "${rollout[@]}" --yes
changed

servers() { kube exec nats-1 -- sh /etc/nats/ask.sh sys '$SYS.REQ.SERVER.PING.JSZ' | grep -o '"cluster_size":[0-9]*' | sort -u; }

echo "== two more hosts, with servers of NATS"
"$make" up --bare --share "$work" node-4=10.0.9.14 node-5=10.0.9.15
describe STAGE=pods-2
"${rollout[@]}" --yes
[ "$(servers)" = '"cluster_size":5' ] || fail "the new servers of NATS have not joined"
changed

echo "== three servers again"
describe STAGE=pods-3
"${rollout[@]}" --yes
[ "$(servers)" = '"cluster_size":3' ] || fail "NATS still counts servers that have left"
[ "$(kube get nodes -o name | wc -l)" = 3 ] || fail "Kubernetes still has hosts that have left"
changed

echo "== new secrets"
lurus secrets rotate pods REDIS_PASSWORD NATS_APP_PASSWORD PG_REPLICATION_PASSWORD --on k3s --yes
# It runs on no other target.
lurus secrets pods --allow-danger >/dev/null
changed

echo "== TLS"
describe STAGE=pods-4
lurus secrets pods >/dev/null
"${rollout[@]}" --yes
if PGSSLMODE=disable ask 'SELECT 1' 2>/dev/null; then fail "PostgreSQL serves a plain client"; fi
lurus secrets rotate pods --certificates --on k3s --yes
changed
count_writes
