#!/usr/bin/env bash
# Applies the template with the Kustomizations of the manual, by the code of Flux's command line, to an API server without nodes. No Flux
# controller runs, so this script follows `dependsOn` and calls SOPS. `../hosts/hosts.sh` describes the arguments. STARTS is the number of first
# starts with each class. It needs root, age, jq, Python with PyYAML, and micromamba, unless KUBERNETES/bin has Kubernetes, etcd, flux and sops.
# shellcheck disable=SC2016,SC2034
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/cluster/hosts/hosts.sh
. tests/cluster/hosts/hosts.sh
scenarios=(platform manual given_up migrations first_starts)
program=shop-edited package=tests/shop
binaries=${KUBERNETES:-$work/conda} network=lurus-$MACHINES space=lurus-shop
export KUBECONFIG=$work/kubeconfig SOPS_AGE_KEY_FILE=$work/flux.agekey PATH=$work/bin:$PATH
inside=(ip netns exec "$network")
via=("${inside[@]}")

programs() { copy_programs shop shop-edited; }
kept() { echo "The API server and $work are kept: \`$0 down\` removes them."; }
kube() { kubectl -n "$space" "$@"; }

remove_all() {
    if [ -e "/run/netns/$network" ]; then
        # A process may end by itself meanwhile.
        ip netns pids "$network" | xargs --no-run-if-empty kill -KILL 2>/dev/null || true
        ip netns delete "$network"
    fi
    rm --recursive --force --one-file-system "$work"
}

daemon() { "${inside[@]}" setsid --fork "$binaries/bin/$1" "${@:2}" &>"$work/$1.log" </dev/null; }

platform() {
    local name
    [ -n "${KUBERNETES:-}" ] ||
        micromamba create --quiet --yes --prefix "$binaries" --override-channels --channel conda-forge kubernetes=1.34 etcd flux=2.8 go-sops
    ip netns add "$network"
    ip -n "$network" link set lo up
    ip -n "$network" address add 10.0.0.11/32 dev lo
    for name in kubectl flux sops; do
        printf '%s\n' '#!/bin/sh' "exec ${inside[*]} $binaries/bin/$name \"\$@\"" | install /dev/stdin "$work/bin/$name"
    done
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout "$work/key" -out "$work/crt" -subj /CN=kubernetes \
        -addext subjectAltName=IP:127.0.0.1 2>/dev/null
    echo admin,admin,admin,system:masters >"$work/tokens"
    cat >"$KUBECONFIG" <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "here", "contexts": [{"name": "here", "context": {"cluster": "here", "user": "admin"}}],
 "clusters": [{"name": "here", "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority": "$work/crt"}}],
 "users": [{"name": "admin", "user": {"token": "admin"}}]}
END
    daemon etcd --data-dir "$work/etcd" --unsafe-no-fsync --log-level error
    daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.0.0.11 --service-cluster-ip-range 10.43.0.0/16 \
        --tls-cert-file "$work/crt" --tls-private-key-file "$work/key" --token-auth-file "$work/tokens" --authorization-mode RBAC \
        --service-account-key-file "$work/crt" --service-account-signing-key-file "$work/key" --service-account-issuer https://kubernetes
    eventually kubectl get --raw /readyz
    daemon kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --kube-api-qps 200 \
        --controllers statefulset,pvc-protection,garbagecollector
    for name in Middleware:traefik.io:v1alpha1 ServersTransport:traefik.io:v1alpha1 TLSOption:traefik.io:v1alpha1 Issuer:cert-manager.io:v1; do
        jq --null-input --arg name "$name" '($name | split(":")) as [$kind, $group, $version] | ($kind | ascii_downcase + "s") as $plural |
            {apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", metadata: {name: "\($plural).\($group)"}, spec: {$group,
             scope: "Namespaced", names: {$kind, $plural}, versions: [{name: $version, served: true, storage: true,
             schema: {openAPIV3Schema: {type: "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}'
    done | kubectl apply -f -
}

# example LANGUAGE: the blocks of the manual's section on Flux.
example() { sed -n '/^### Flux$/,/^### /p' docs/other-tools.md | sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{/^\`\`\`/!p}"; }

# flux_apply: applies standard input as Flux's controller does. Only `flux install` has that code, and then misses Flux's own pods.
flux_apply() {
    local folder=$work/applied line
    mkdir -p "$folder"
    # The copies of a cluster in other namespaces cannot have its addresses.
    sed "s/lurus-shop/$space/g; ${copy:+/^ *clusterIP: 10[.]/d}" >"$folder/all.yaml"
    echo 'resources: [all.yaml]' >"$folder/kustomization.yaml"
    exec 3< <(exec flux install --manifests "$folder" --components '' --network-policy=false 2>&1)
    while read -r line <&3 && [[ $line != *'verifying installation'* ]]; do echo "$line"; done >"$work/printed"
    kill $! 2>/dev/null || true
    [[ $line == *'verifying installation'* ]] || fail "Flux cannot apply: $(tail -n 5 "$work/printed")"
}

# build: writes what each Kustomization applies, and their order. One that depends on nothing comes as early as it can.
build() {
    local name path decrypts
    mkdir -p "$work/built"
    example yaml >"$work/flux.yaml"
    python3 - "$work/flux.yaml" >"$work/order" <<'END'
import sys, yaml
left, done = list(yaml.safe_load_all(open(sys.argv[1])))[::-1], set()
while left:
    own = next(one for one in left if {other['name'] for other in one['spec'].get('dependsOn', [])} <= done)
    left.remove(own)
    done.add(own['metadata']['name'])
    print(own['metadata']['name'], own['spec']['path'], own['spec'].get('decryption', {}).get('provider', ''))
END
    while read -r name path decrypts; do
        if [ "$decrypts" = sops ]; then
            sops --decrypt "$work/$path/secrets.yaml"
        else
            (cd "$work" && flux build kustomization "$name" --path "$path" --kustomization-file flux.yaml --dry-run)
        fi >"$work/built/$name"
    done <"$work/order"
}

# reconcile [PATTERN]: applies the Kustomizations whose names match.
reconcile() {
    local name
    while read -r name _; do flux_apply <"$work/built/$name"; done < <(grep -E "${1:-.}" "$work/order")
}

# Flux would correct the annotation of a claim that a StatefulSet has made, after its volume is on another node. So labels tell who made it.
has_described_claims() {
    local facts='.items[] | select(.kind == "PersistentVolumeClaim") | [.metadata.name, .metadata.labels["app.kubernetes.io/name"],
        .metadata.annotations["volume.kubernetes.io/selected-node"], .spec.resources.requests.storage, .spec.storageClassName] | @tsv'
    python3 -c 'import json, sys, yaml; print(json.dumps({"items": list(yaml.safe_load_all(sys.stdin))}))' \
        <"$work/generated/shop/k3s/storage.yaml" | jq --raw-output "$facts" | sort >"$work/described"
    [ -s "$work/described" ] || fail "no claim is described"
    eventually kube get pod pg-1 pg-2 pg-3
    kube get pvc -o json | jq --raw-output "$facts" | sort | diff "$work/described" - || fail "the claims are not as described"
}

manual() {
    cargo() { lurus "${@:2}"; }
    describe KUBERNETES_STAGE=1 RELEASE=1 STORAGE_CLASS=fast
    lurus secrets shop --ignore-unreachable >/dev/null
    kubectl create namespace flux-system
    example sh >"$work/commands"
    (package=$(realpath --relative-to "$work" "$package") && cd "$work" && HOME=$work && eval "$(<commands)")
    if grep -F "$(sed -n 's/^BACKUPS_PASS=//p' "$work/generated/shop/.env" | tr -d '\n' | base64 -w 0)" -r "$work/deploy"; then
        fail "a secret is not encrypted"
    fi
    build
    reconcile
    has_described_claims
    kube get issuer edge
    kube get ingress shop.example.com
    kube get deployment,statefulset,job -o json | jq --raw-output '.. | .secret?.secretName? // empty' | sort -u | xargs kubectl -n $space get secret
    # Nothing is ready here, but every object is as described.
    lurus status shop --on k3s >"$work/status" 2>&1 || true
    if grep -E 'is not there|not described|differs|cannot' "$work/status"; then fail "status reports drift"; fi
}

# The steps of docs/k3s.md, with each tool.
given_up() {
    local apply
    by_kubectl() { kubectl apply --server-side --force-conflicts -k "$work/generated/shop/k3s" >/dev/null; }
    by_flux() { kubectl kustomize "$work/generated/shop/k3s" | flux_apply; }
    was_refused() { kube get events --field-selector involvedObject.name=pg | grep "data-$1.*names no node"; }
    for apply in by_kubectl:pg-3 by_flux:pg-2; do
        kube delete --wait=false "pvc/data-${apply#*:}" "pod/${apply#*:}"
        kube patch "pvc/data-${apply#*:}" --type=merge -p '{"metadata": {"finalizers": null}}'
        eventually was_refused "${apply#*:}"
        "${apply%:*}"
        has_described_claims
    done
}

# No Job ends by itself here.
migrations() {
    local folder=$work/generated/shop/k3s running failed skipped
    current() { kube get configmap web.migration -o 'jsonpath={.metadata.annotations.current-job}'; }
    release() { describe "RELEASE=$1" && kubectl apply --server-side --force-conflicts -k "$folder" >/dev/null && current; }
    fails() {
        kube patch job "$1" --subresource status --type merge -p '{"status": {"startTime": "2027-01-01T00:00:00Z", "conditions": [
            {"type": "FailureTarget", "status": "True"}, {"type": "Failed", "status": "True"}]}}'
    }
    running=$(current) failed=$(release 2) skipped=$(release 3)
    fails "$failed"
    fails "$skipped"
    sh "$folder/migrate-web.sh" --skip
    describe RELEASE=4
    sh "$folder/migrate-web.sh" --skip
    kubectl apply --server-side --force-conflicts -k "$folder" >/dev/null
    kube create configmap former
    kube label configmap former app.kubernetes.io/instance=shop app.kubernetes.io/managed-by=lurus
    lurus status shop --on k3s >"$work/status" 2>&1 || true
    diff <(grep -o 'Job .* is not described' "$work/status") - <<<"Job $failed is not described"
    diff <(sh "$folder/prune.sh" | cut -d '"' -f 2 | sort) <(printf '%s\n' former "$failed")
    kube get job "$running" "$skipped"
    # Flux removes the fields of every manager whose name begins with `kubectl`.
    kube get job "$(current)" --show-managed-fields -o json | jq --exit-status '.spec.suspend and
        any(.metadata.managedFields[]; .manager == "lurus" and .fieldsV1["f:spec"]["f:suspend"] and
            .fieldsV1["f:metadata"]["f:annotations"]["f:migration"])'
    timeout 60 sh "$folder/migrate-web.sh" --once
}

first_starts() {
    local class start space copy=yes
    for class in local-path fast; do
        # `gen` would refuse another class for the same volumes.
        rm --recursive --force --one-file-system "$work/generated"
        describe "STORAGE_CLASS=$class"
        build
        for start in $(seq "${STARTS:-10}"); do
            space=$class-$start
            reconcile '^shop(-storage)? '
            has_described_claims
            echo "$space: $(wc -l <"$work/described") claims are as described"
        done
    done
}

run_scenarios "$@"
