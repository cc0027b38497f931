#!/usr/bin/env bash
# Deploys the template to Kubernetes with `kubectl` alone, from a fresh clone, and changes it while clients write and send requests
# through the real Traefik. Only `commands` and `handover` let Lurus change anything. `../hosts/hosts.sh` describes the arguments, and `nodes.sh`
# what it needs. The test stands in for the provisioner of volumes and for cert-manager.
# With UPGRADE=kubectl or UPGRADE=rollout, the last release starts the cluster, and that tool upgrades it as the manual says.
# shellcheck disable=SC2016,SC2034
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
# shellcheck source=tests/cluster/hosts/client.sh
. tests/cluster/hosts/client.sh
# shellcheck source=tests/cluster/kubernetes/nodes.sh
. tests/cluster/kubernetes/nodes.sh
scenarios=(platform first_start reverted changes failed_migration staging commands handover lost_node dead_application)
program=shop-edited package=tests/shop
export KUBECONFIG=$work/kubeconfig
site=https://shop.example.com
if [ -n "${UPGRADE:-}" ]; then
    scenarios=(platform first_start upgrade)
    # A team keeps its description and its pins.
    export FORMER=yes
fi

programs() {
    get_programs shop shop-edited
    install_doubles
    if [ -n "${UPGRADE:-}" ]; then
        install "$(tests/releases/build.sh)/shop-edited" "$work/bin/released"
        program=released
    fi
}

kube() { kubectl -n lurus-shop "$@"; }
request() { on node-1 curl --silent --noproxy '*' --max-time 20 --cacert "$work/site.crt" --connect-to ::10.0.0.11: "$@"; }
prints() { [[ $("${@:2}") == *"$1"* ]]; }
expect() { prints "$@" || fail "\`${*:2}\` does not print $1, but: $("${@:2}")"; }
# Traefik follows a change of pods within two seconds, while the old ones still drain.
only_answers() { diff <(echo "$1") <(request $site{,,,,,} | cut -c "-${#1}" | sort -u); }
released() { kube rollout status --timeout=15m deployment/web; }

# apply CLUSTER: the commands of the manual, on the committed files.
apply() {
    rm --recursive --force --one-file-system "$work/clone"
    git clone --quiet "$work" "$work/clone"
    kubectl apply --server-side --force-conflicts -k "$work/clone/generated/$1/k3s" >/dev/null
    sh "$work/clone/generated/$1/k3s/prune.sh" | tee "$work/pruned"
}

start_client() {
    write_to shop "host=shop-pg.lurus-shop.svc.cluster.local hostaddr=$(kube get service shop-pg -o 'jsonpath={.spec.clusterIP}')" provided/tls.d/k3s/ca.crt
}

# under_load COMMAND…: no request may fail meanwhile. They ask for a page that needs no database, because its primary may restart.
under_load() {
    local requests
    start_client
    touch "$work/requests"
    while [ -e "$work/requests" ] && [ -e "$work/writes" ]; do
        request --rate 4/s --write-out '%{http_code}\n' "$site/ready"{,,,,,,,} || true
    done >"$work/answers" &
    requests=$!
    "$@"
    rm "$work/requests"
    wait $requests
    sort "$work/answers" | uniq --count
    [ "$(sort -u "$work/answers")" = 200 ] || fail "a request failed"
}

# These hosts reach no registry. One imports the images, and the others get hard links to its layers.
import_images() {
    local disks=/var/lib/$LURUS_HOSTS-hosts images host
    mapfile -t images < <(sed -n 's/^ *image: "\?\([^"]*\)"\?$/\1/p' "$work"/generated/shop/k3s/groups/*.yaml | sort -u)
    get_images "$work"/generated/shop/hosts/node-{1,3}
    images+=("$(pinned web)")
    on node-1 "$work/k3s" runtime
    docker save pause:test "${images[@]}" | on node-1 "$work/k3s" ctr images import - >/dev/null
    for host in node-2 node-3; do
        cp --archive --link "$disks/node-1/docker/containerd" "$disks/$host/docker/"
        (cd "$disks/node-1/docker" && cp --parents --remove-destination containerd/*/*.db "$disks/$host/docker/")
    done
}

# With the arguments that K3S gives it by default, and none of Lurus's.
start_traefik() {
    local kind
    for kind in IngressRoute{,TCP,UDP} Middleware{,TCP} ServersTransport{,TCP} TLSOption TLSStore TraefikService; do
        cat <<END
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${kind,,}s.traefik.io}
spec:
  group: traefik.io
  scope: Namespaced
  names: {kind: $kind, plural: ${kind,,}s}
  versions: [{name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
END
    done | kubectl apply -f -
    kubectl apply -f - <<<'{"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": "traefik"},
        "spec": {"controller": "traefik.io/ingress-controller"}}'
    on node-1 "$work/k3s" traefik --entryPoints.web.address=:80 --entryPoints.websecure.address=:443 --entryPoints.websecure.http.tls=true \
        --providers.kubernetescrd --providers.kubernetesingress --global.checkNewVersion=false
}

platform() {
    local host
    get_kubernetes
    describe KUBERNETES_STAGE=0
    if grep -A 8 'warning.*k3s' "$work/gen.log"; then fail "one line does not add the target"; fi
    describe KUBERNETES_STAGE=1 RELEASE=1
    lurus secrets shop --ignore-unreachable >/dev/null
    "$machines" up --bare --share "$work" node-1=10.0.0.11 node-2=10.0.0.12 node-3=10.0.0.13
    import_images
    openssl rand -hex 32 >"$work/token"
    for host in node-1 node-2 node-3; do
        on $host install -D -t /etc/rancher/k3s "$work/generated/shop/k3s/bootstrap/$host/etc/rancher/k3s/config.yaml" "$work/token"
        on $host ln -sf "$work/k3s" /usr/local/bin/k3s
        on $host env "INSTALL_K3S_VERSION=$(pinned k3s | sed 's/.*://; s/-/+/')" k3s server
    done
    on node-1 cat /var/lib/rancher/k3s/kubeconfig >"$KUBECONFIG"
    start_traefik
    kubectl -n kube-system rollout status --timeout=10m deployment/coredns
    connect_client
    # Failing notifications would be a new alert, which stops a rollout.
    "${within[@]}" setsid --fork python3 -c "$(<tests/cluster/hosts/application/pager.py)" 9099 &>/dev/null </dev/null
}

provision() {
    local claim host columns='custom-columns=:.metadata.name,:.metadata.annotations.volume\.kubernetes\.io/selected-node'
    kube get pvc --no-headers -o "$columns" | while read -r claim host; do
        on "$host" install -d -m 777 "/var/lib/docker/claims/$claim"
        cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $claim}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local-path
  claimRef: {namespace: lurus-shop, name: $claim}
  local: {path: /var/lib/docker/claims/$claim}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$host]}]}]}}
END
    done | kubectl apply -f -
}

first_start() {
    apply shop
    lurus secrets shop --yaml | kubectl apply --server-side -f -
    provision
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop.example.com -addext subjectAltName=DNS:shop.example.com \
        -keyout "$work/site.key" -out "$work/site.crt" 2>/dev/null
    kube create secret tls certificate-web --cert "$work/site.crt" --key "$work/site.key" --dry-run=client -o yaml | kube apply -f -
    released
    eventually prints "release 1, migrations {1}" request $site
    expect 1 kube exec deployment/web -c web -- cat /var/lib/postgresql/setup
    expect "301 $site/" request --write-out '%{http_code} %{redirect_url}' http://shop.example.com/
    expect "vary: Accept-Encoding" request --compressed --include $site
    # HTTP/2 would refuse this cipher by itself.
    if request --http1.1 --tls-max 1.2 --ciphers ECDHE-RSA-AES128-SHA $site; then fail "a weak cipher is accepted"; fi
    # The names of other tenants keep Traefik's defaults.
    expect 404 request --insecure --http1.1 --tls-max 1.2 --ciphers ECDHE-RSA-AES128-SHA https://other.example.com
    kube rollout status --timeout=15m statefulset
}

upgrade_by_kubectl() {
    lurus secrets shop --yaml | kubectl apply --server-side -f -
    apply shop
    kube rollout status --timeout=15m deployment,statefulset
}

upgrade_by_rollout() { lurus rollout shop --on k3s --yes; }

upgrade() {
    local before
    kept_data() { kube get pvc -o 'jsonpath={.items[*].metadata.uid}' && grep '^PG_APP_PASSWORD=' "$work/generated/shop/.env"; }
    before=$(kept_data)
    # `rollout` takes over from `kubectl` in this way.
    [ "$UPGRADE" = kubectl ] || kubectl apply -k "$work/generated/shop/k3s" >/dev/null
    program=shop-edited
    describe
    lurus secrets shop --ignore-unreachable >/dev/null
    under_load "upgrade_by_$UPGRADE"
    echo "longest pause of writes: $(pause)"
    count_writes
    [ "$(kept_data)" = "$before" ] || fail "a volume claim or the password has changed"
    expect 1 kube exec deployment/web -c web -- cat /var/lib/postgresql/setup
    eventually lurus status shop --on k3s
    lurus backup shop --on k3s --test
}

migration() { kube get configmap web.migration -o 'jsonpath=job/{.metadata.annotations.current-job}'; }

# The migration of release 1 fails on the schema of release 2.
reverted() {
    local first
    first=$(kube get "$(migration)" -o 'jsonpath={.metadata.uid}')
    describe RELEASE=2
    apply shop
    released
    describe RELEASE=1
    git -C "$work" diff --exit-code HEAD~2 -- generated
    apply shop
    released
    expect "$first" kube get "$(migration)" -o 'jsonpath={.metadata.uid}'
    kube delete pods --all
    kube rollout status --timeout=15m statefulset
    eventually only_answers "release 1, migrations {1,2}"

    # Somebody deletes the record, so the migration runs again.
    kube delete "$(migration)"
    apply shop
    kube wait --timeout=5m --for=condition=Failed "$(migration)"
    kube delete pods -l app.kubernetes.io/name=web
    eventually only_answers "release 1, migrations {1,2}"
}

apply_changes() {
    local member
    apply shop
    released
    kube rollout status --timeout=15m statefulset
    for member in pg-1 pg-2 pg-3; do
        eventually prints "6MB|150" kube exec $member -- psql -Atc "SELECT current_setting('work_mem'), current_setting('max_connections')"
    done
}

# A denied path, HSTS, a receiver, two settings of PostgreSQL, larger disks, a scheduled service and a release, in one commit.
changes() {
    local before
    generations() { kube get deployment,statefulset,job,cronjob,ingress,middleware -o 'jsonpath={.items[*].metadata.generation}'; }
    describe KUBERNETES_STAGE=2 RELEASE=2
    under_load apply_changes
    eventually only_answers "release 2, migrations {1,2}"
    expect Forbidden request $site/admin
    expect max-age=86400 request --include $site
    expect on-call kube exec alertmanager-1 -- amtool --http.config.file=/tmp/amtool.yml --alertmanager.url=http://127.0.0.1:9093 config show
    expect "0 3 * * *" kube get cronjob report
    grep -q 'web-migration-.* deleted' "$work/pruned" || fail "the failed Job was not pruned"
    before=$(generations)
    apply shop
    [ "$(generations)$(<"$work/pruned")" = "$before" ] || fail "a second run has changed something"
    eventually lurus status shop --on k3s
}

fail_migration() {
    apply shop
    kube wait --timeout=5m --for=condition=Failed "$(migration)"
    # The last release still gets new pods.
    kube delete "$(kube get pod -l app.kubernetes.io/name=web --field-selector status.phase=Running -o name | sed -n 1p)"
    kube wait --timeout=5m --for='jsonpath={.status.readyReplicas}=3' deployment/web
}

# It hangs, and is killed at its timeout.
failed_migration() {
    describe RELEASE=3 MIGRATION='sleep 600'
    under_load fail_migration
    only_answers "release 2, migrations {1,2}" || fail "new code runs on the old schema"
    refuses "the migration of web failed" lurus status shop --on k3s
}

# It has no node here, so Kubernetes only has to accept it beside production. Then all of it is pruned but its namespaces.
staging() {
    local claims folder=$work/clone/generated/shop-staging/k3s
    apply shop-staging
    claims=$(kubectl -n lurus-shop-staging get pvc -o name)
    echo 'resources: [namespace.yaml]' >"$folder/kustomization.yaml"
    sh "$folder/prune.sh" >/dev/null
    kubectl -n lurus-shop-staging wait --for=delete --timeout=5m pod --all
    expect "${claims:?}" kubectl -n lurus-shop-staging get pvc -o name
    only_answers "release 2"
}

release_by_lurus() {
    local rollout=(lurus rollout shop --on k3s --yes)
    describe RELEASE=4 MIGRATION=
    "${rollout[@]}"
    eventually only_answers "release 4, migrations {1,2,4}"
    describe RELEASE=5 CRASHES=yes
    refuses "the former version runs again" "${rollout[@]}" --skip-migrations
    expect "release 4, migrations {1,2,4}" request $site
    describe RELEASE=4 CRASHES=
    "${rollout[@]}"
    lurus restart shop --on k3s web-2 --yes
}

commands() {
    under_load release_by_lurus
    # Prometheus has kept its connections from before the firewall, so only a new one shows that pods get through.
    kube exec prometheus-1 -- wget -q -T 20 -O /dev/null http://10.0.0.12:9100/
    expect 4 lurus exec shop --on k3s web-3 -- printenv RELEASE
}

# To a StatefulSet, as releases up to 0.5.0 ran every service, and back.
handover() {
    describe NAMED=yes
    under_load lurus rollout shop --on k3s --yes
    expect web-3 kube exec web-3 -- printenv NAME
    describe NAMED=
    under_load lurus rollout shop --on k3s --yes
    [ -z "$(kube get statefulset web --ignore-not-found)" ] || fail "the StatefulSet is left"
}

lost_node() {
    start_client
    "$machines" kill node-3
    kube wait --for=condition=Ready=Unknown --timeout=5m node/node-3
    confirms_within 180 postgres
    describe RELEASE=6 MIGRATION=
    apply shop
    under_load released
    eventually only_answers "release 6"
    echo "longest pause of writes: $(pause)"
    count_writes
}

alerts() { kube exec alertmanager-1 -- amtool --http.config.file=/tmp/amtool.yml --alertmanager.url=http://127.0.0.1:9093 --output=json alert query --active --silenced --inhibited; }

dead_application() {
    local pod
    for pod in $(kube get endpoints web-ready -o 'jsonpath={.subsets[*].addresses[*].targetRef.name}'); do
        if prints ServiceUnavailable alerts; then fail "the alert fires while an instance serves"; fi
        kube exec "$pod" -c web -- sh -c 'kill -STOP $(pidof perl)'
    done
    eventually prints ServiceUnavailable alerts
}

run_scenarios "$@"
