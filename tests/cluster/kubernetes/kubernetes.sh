#!/usr/bin/env bash
# Takes three fresh hosts to a cluster on Kubernetes with `rollout --on k3s` alone, and then changes it while a client writes. No
# acknowledged write may be lost. `../hosts/hosts.sh` describes the arguments. `nodes.sh` says what it needs.
# FORMER_PROGRAM names the `fresh` of an earlier release, which then makes the first start, so that `release` is also an upgrade of Lurus.
# shellcheck disable=SC2016,SC2034
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh
# shellcheck source=tests/cluster/kubernetes/nodes.sh
. tests/cluster/kubernetes/nodes.sh
# shellcheck source=tests/cluster/hosts/move_in.sh
. tests/cluster/hosts/move_in.sh
scenarios=(first_start release settings guards maintenance lost_host more_hosts fewer_hosts new_secrets tls restored moved_in sealed_secrets)

private=$work/generated/pods/provided/k3s.d
rollout=(lurus rollout pods --on k3s --images "$work/images")

kube() { kubectl --kubeconfig "$private/kubeconfig" -n lurus-pods "$@"; }

programs() {
    get_programs lurus-cluster-tests fresh
    install_doubles
}

# boot NUMBER…: new machines.
boot() {
    local number hosts=()
    for number; do hosts+=("node-$number=10.0.9.1$number"); done
    "$machines" up --bare --share "$work" "${hosts[@]}"
    for number; do share_blobs "node-$number"; done
}

# share_blobs HOST: links the image layers that node-1 has into containerd's store. Each host would otherwise keep gigabytes of its own.
share_blobs() {
    local disks=/var/lib/$LURUS_HOSTS-hosts store=docker/containerd/io.containerd.content.v1.content
    [ -e "$disks/node-1/$store/blobs" ] || return 0
    mkdir -p "$disks/$1/$store"
    cp --archive --link --remove-destination "$disks/node-1/$store/blobs" "$disks/$1/$store/"
}

# destroy HOST: switches it off, and deletes its disk.
destroy() {
    "$machines" kill "$1"
    rm --recursive --force --one-file-system "/var/lib/$LURUS_HOSTS-hosts/$1"
}

start_client() {
    write_to pods "host=pods-pg.lurus-pods.svc.cluster.local hostaddr=$(kube get service pods-pg -o 'jsonpath={.spec.clusterIP}')" provided/tls.d/k3s/ca.crt
}

settled() {
    expect_output "nothing to do" "${rollout[@]}"
    lurus status pods --on k3s
    echo "longest pause of writes so far: $(pause)"
}

# has_dns_on COUNT: so many hosts have a ready pod of CoreDNS.
has_dns_on() {
    local ready='{range .items[?(@.status.containerStatuses[0].ready==true)]}{.spec.nodeName}{"\n"}{end}'
    [ "$(kube -n kube-system get pods -l k8s-app=kube-dns -o "jsonpath=$ready" | sort -u | wc -l)" = "$1" ] || fail "CoreDNS is not on $1 hosts"
}

nats_servers() { kube exec nats-1 -- sh /etc/nats/ask.sh sys '$SYS.REQ.SERVER.PING.JSZ' | grep -o '"cluster_size":[0-9]*' | sort -u; }

first_start() {
    local program=fresh
    if [ -n "${FORMER_PROGRAM:-}" ]; then
        program=former
        install "$FORMER_PROGRAM" "$work/bin/$program"
    fi
    get_kubernetes
    docker save pause:test "$shell" >"$KUBERNETES/pause.tar"
    describe STAGE=pods-0 RELEASE=1
    lurus secrets pods --ignore-unreachable >/dev/null
    lurus images pods --save "$work/images"
    boot 1 2 3
    # What release 0.2 left behind for another cluster of this repository.
    echo "current-context: production" | tee "$work/token" >"$work/kubeconfig"

    on node-2 sh -c 'mkdir -p /etc/rancher/k3s && echo "disable: traefik" >/etc/rancher/k3s/config.yaml'
    on node-3 nft 'add table inet other; add chain inet other input { type filter hook input priority 0; policy drop; }'
    refuses "node-2 has a K3S that is not this cluster's" "${rollout[@]}" --yes
    grep -q "the firewall table inet other on node-3 drops" "$work/printed" || fail "another firewall is not refused"
    on node-2 rm /etc/rancher/k3s/config.yaml
    on node-3 nft delete table inet other

    "${rollout[@]}" --yes
    each share_blobs node-2 node-3
    expect_output "nothing to do" "${rollout[@]}"
    [ "$(sort -u "$work/token" "$work/kubeconfig")" = "current-context: production" ] || fail "the files of another cluster were overwritten"
    on node-3 grep -qxE '[0-9a-f]{64}' /etc/rancher/k3s/token || fail "the cluster has no token of its own"
    [ -z "$(git -C "$work" status --porcelain generated)" ] || fail "git does not ignore the credentials"
    has_dns_on 3
    on node-2 grep -qx 'flannel-iface: "eth0"' /etc/rancher/k3s/config.yaml.d/00-interface.yaml || fail "the interface is not named"
    expect_output patroni on node-2 k3s ctr images list --quiet 'labels."io.cri-containerd.pinned"==pinned'

    connect_client
}

release() {
    local before
    redis() { kube exec redis-1 -- redis-cli -c -p 7001 "$@"; }
    lasting() {
        kube get pv,pvc -o 'jsonpath={.items[*].metadata.uid}'
        kube get secret variables -o 'jsonpath={.data.PG_APP_PASSWORD}'
        kube exec nats-1 -- sh /etc/nats/ask.sh app '$JS.API.STREAM.INFO.WRITES' | grep -o '"created":"[^"]*"'
    }
    start_client
    redis set kept yes
    before=$(lasting)
    describe RELEASE=2
    lurus secrets pods >/dev/null
    lurus images pods --save "$work/images"
    "${rollout[@]}" --yes
    [ "$(lasting)" = "$before" ] || fail "a volume, the password or the stream was replaced"
    expect_output yes redis get kept
    expect_output 2 kube exec deployment/web -c web -- printenv RELEASE
    ask 'SELECT FROM release_1, release_2' || fail "a migration has not run"
    settled
    count_writes
}

# The rollout is killed after its first member of PostgreSQL.
settings() {
    start_client
    describe STAGE=pods-1
    twice "${rollout[@]}" --yes
    settled
}

guards() {
    local release=/var/lib/rancher/k3s/release certificate=/var/lib/rancher/k3s/agent/client-kubelet.crt installed
    start_client
    installed=$(on node-2 cat $release)
    on node-2 sh -c "echo v1.99.1+k3s1 >$release"
    refuses "node-2 runs K3S v1.99.1+k3s1" "${rollout[@]}" --yes --anyway=manual-step,host-down,outage
    on node-2 sh -c "echo $installed >$release"

    # An older checkout, which does not know a store yet.
    describe WITHOUT_NATS=yes GEN_OPTIONS=--allow-danger=pods
    refuses "nats has data" "${rollout[@]}" --yes --anyway=manual-step,host-down,outage
    describe WITHOUT_NATS=
    describe GEN_OPTIONS=

    # A colleague's clone has no credentials, and certificates are about to expire.
    rm -r "$private"
    on node-2 openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=old -keyout /dev/null -out $certificate 2>/dev/null
    expect_output "restarts on node-2 to renew its certificates" "${rollout[@]}" --yes
    [ "$(cat "$private/token")" = "$(on node-1 cat /etc/rancher/k3s/token)" ] || fail "the token was not fetched"
    settled
}

# These hosts cannot reboot, so one is only taken out and put back.
maintenance() {
    local on_k3s=(pods --on k3s)
    start_client
    expect_output "pg-3 | " lurus logs "${on_k3s[@]}" pg --lines 2
    expect_output "out of service" lurus maintenance "${on_k3s[@]}" node-3 --yes
    [ "$(kube get pod pg-3 -o 'jsonpath={.status.phase}')" = Pending ] || fail "pg-3 runs on a host in maintenance"
    [ "$(lurus psql "${on_k3s[@]}" -- -At <<<'SELECT pg_is_in_recovery()')" = f ] || fail "psql is not on the primary"
    refuses "node-3 is in maintenance" lurus status "${on_k3s[@]}"
    refuses "node-3 is in maintenance" "${rollout[@]}" --yes
    expect_output "back in service" lurus maintenance "${on_k3s[@]}" node-3 --end --yes
    expect_output "restarted:" lurus restart "${on_k3s[@]}" nats-2 --yes
    settled
}

lost_host() {
    start_client
    destroy node-3
    kube wait --for=condition=Ready=Unknown --timeout=5m node/node-3
    eventually kube exec pg-1 -- getent hosts pg-2.pg.lurus-pods.svc.cluster.local
    boot 3
    expect_output "node-3 is a new machine" "${rollout[@]}" --yes
    has_dns_on 3
    [ "$(ask "SELECT count(*) FROM pg_stat_replication")" = 2 ] || fail "the new member does not replicate"
    # Its replica has taken over, and `status` says to move the master back.
    eventually kube exec redis-3 -- sh -c 'redis-cli -p 7001 cluster failover; sleep 2; redis-cli -p 7001 role | grep -x master'
    settled
}

more_hosts() {
    start_client
    boot 4 5
    describe STAGE=pods-2
    "${rollout[@]}" --yes
    [ "$(nats_servers)" = '"cluster_size":5' ] || fail "the new servers of NATS have not joined"
    has_dns_on 5
    settled
}

fewer_hosts() {
    start_client
    describe STAGE=pods-3
    "${rollout[@]}" --yes
    [ "$(nats_servers)" = '"cluster_size":3' ] || fail "NATS still counts servers that have left"
    [ "$(kube get nodes -o name | wc -l)" = 3 ] || fail "Kubernetes still has hosts that have left"
    destroy node-4
    destroy node-5
    has_dns_on 3
    settled
}

new_secrets() {
    start_client
    lurus secrets rotate pods REDIS_PASSWORD NATS_APP_PASSWORD PG_REPLICATION_PASSWORD --on k3s --yes
    # It runs on no other target.
    lurus secrets pods --allow-danger >/dev/null
    settled
}

tls() {
    local pods
    start_client
    describe STAGE=pods-4
    lurus secrets pods >/dev/null
    "${rollout[@]}" --yes | tee "$work/printed"
    if grep 'required →' "$work/printed"; then fail "a pass is summarised as a step back"; fi
    if PGSSLMODE=disable ask 'SELECT 1' 2>/dev/null; then fail "PostgreSQL serves a plaintext client"; fi
    # The rotation ends by comparing the certificate that each port serves with its file.
    pods=$(kube get pods pg-1 pg-2 pg-3 -o 'jsonpath={.items[*].metadata.uid}')
    lurus secrets rotate pods --certificates --on k3s --yes
    [ "$(kube get pods pg-1 pg-2 pg-3 -o 'jsonpath={.items[*].metadata.uid}')" = "$pods" ] || fail "PostgreSQL restarted for a new certificate"
    settled
    count_writes
}

# Backups are added to the running cluster. Then a table, all of PostgreSQL and Redis Cluster return to an earlier time.
restored() {
    local on_k3s=(pods --on k3s) before
    sql() { lurus psql "${on_k3s[@]}" -- -qAt -v ON_ERROR_STOP=1 -c "$1" </dev/null; }
    count() { lurus exec "${on_k3s[@]}" redis-1 <<<"INCR counter" | grep -oE '^[0-9]+$'; }
    describe WITH_BACKUPS=yes
    lurus secrets pods >/dev/null
    lurus images pods --save "$work/images"
    "${rollout[@]}" --yes
    sql "DROP TABLE IF EXISTS kept, kept_before; CREATE TABLE kept AS SELECT generate_series(1, 1000) AS id"
    before=$(count)
    lurus backup "${on_k3s[@]}"
    count
    lurus restore "${on_k3s[@]}" redis --confirm pods
    [ "$(count)" = $((before + 1)) ] || fail "Redis was not restored"

    before=$(date --utc +%FT%T.%6NZ)
    for what in "--table kept --swap" pg; do
        sql "DELETE FROM kept"
        # shellcheck disable=SC2086
        lurus restore "${on_k3s[@]}" $what --to "$before" --confirm pods
        [ "$(sql 'SELECT sum(id) FROM kept')" = 500500 ] || fail "\`restore $what\` has not brought the rows back"
    done
    expect_output "is the primary now" lurus switchover "${on_k3s[@]}" pg --yes
    eventually lurus status "${on_k3s[@]}"
}

# Commits the sealed secrets, and leaves only what a new clone has.
as_new_clone() {
    git -C "$work" add secrets
    git -C "$work" -c user.name=test -c user.email=test@example.com commit --quiet --message "Seal the secrets"
    git -C "$work" clean -dfqX generated
}

# It needs age. No other scenario can follow it, because they commit no secrets.
sealed_secrets() {
    local before
    password() { kube get secret variables -o 'jsonpath={.data.PG_REPLICATION_PASSWORD}'; }
    export LURUS_KEY_FILE=$work/reader.key
    age-keygen >"$LURUS_KEY_FILE"
    lurus secrets seal pods
    as_new_clone
    LURUS_KEY_FILE='' refuses "ask a reader" "${rollout[@]}" --yes
    expect_output "nothing to do" "${rollout[@]}" --yes
    before=$(password)
    lurus secrets rotate pods PG_REPLICATION_PASSWORD --on k3s --yes
    [ "$(password)" != "$before" ] || fail "the password has not changed"
    # It runs on no other target.
    lurus secrets pods --allow-danger >/dev/null
    as_new_clone
    settled
}

moved_in() {
    "$machines" up --bare --share "$work" outside=10.0.9.14
    # Unlike flannel, `k3s.sh` does not masquerade the pods.
    for host in 11 12 13; do on outside ip route add "10.42.$host.0/24" via "10.0.9.$host"; done
    move_in pods k3s "$machines" exec outside
}

run_scenarios "$@"
