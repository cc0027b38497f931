#!/usr/bin/env bash
# Stands for K3S on the hosts of `kubernetes.sh`, which reach no internet: it reads the same configuration, and starts the programs of
# Kubernetes itself, from the folder that KUBERNETES names. Unlike K3S it has one server that counts, routes in place of flannel, no
# Traefik, no provisioner of volumes, and nothing that enforces network policies.
set -euo pipefail
export PATH=$KUBERNETES/bin:$PATH
own=/var/lib/rancher/k3s socket=/run/k3s/containerd.sock credentials=/etc/rancher/k3s/k3s.yaml

setting() { sed -n "s/^$1: \"\\?\\([^\"]*\\)\"\\?\$/\\1/p" /etc/rancher/k3s/config.yaml; }
listed() { sed -n "/^$1:/,/^[a-z]/s/^  - //p" /etc/rancher/k3s/config.yaml; }

kubectl() { command kubectl --kubeconfig $own/kubeconfig "$@"; }

# daemon PROGRAM ARGUMENT…: starts or restarts it.
daemon() {
    local name=$1 old
    if old=$(cat "/run/k3s/$name.pid" 2>/dev/null) && kill -KILL "$old"; then sleep 1; fi
    # shellcheck disable=SC2016
    setsid -f sh -c 'echo $$ >"/run/k3s/$0.pid"; exec "$0" "$@"' "$@" >>"/var/log/$name.log" 2>&1 </dev/null
}

server() {
    local services dns
    services=$(setting service-cidr) dns=$(setting cluster-dns)
    # As in K3S, the key is elliptic and clients are asked for a certificate. The TLS of BusyBox has to cope with both.
    [ -e $own/key ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout $own/key -out $own/certificate \
        -subj /CN=kubernetes -addext "subjectAltName=IP:$address,IP:${services%.*}.1,DNS:kubernetes.default.svc" 2>/dev/null
    echo "$token,admin,admin,system:masters" >$own/tokens
    daemon etcd --data-dir $own/etcd --unsafe-no-fsync --log-level error
    daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address "$address" --service-cluster-ip-range "$services" \
        --tls-cert-file $own/certificate --tls-private-key-file $own/key --token-auth-file $own/tokens --authorization-mode RBAC \
        --service-account-key-file $own/certificate --service-account-signing-key-file $own/key --service-account-issuer https://kubernetes \
        --client-ca-file $own/certificate --allow-privileged --kubelet-preferred-address-types InternalIP
    until kubectl get --raw /readyz >/dev/null 2>&1; do sleep 1; done
    daemon kube-controller-manager --kubeconfig $own/kubeconfig --leader-elect=false --root-ca-file $own/certificate \
        --service-account-private-key-file $own/key
    daemon kube-scheduler --kubeconfig $own/kubeconfig --leader-elect=false
    kubectl apply -f - <<END
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns, namespace: kube-system}
data: {Corefile: ". {\\n ready\\n kubernetes $(setting cluster-domain) in-addr.arpa\\n}\\n"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: coredns}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: default, namespace: kube-system}]
---
apiVersion: v1
kind: Service
metadata: {name: kube-dns, namespace: kube-system}
spec: {selector: {k8s-app: kube-dns}, clusterIP: $dns, ports: [{name: udp, port: 53, protocol: UDP}, {name: tcp, port: 53}]}
---
# As in K3S: spread over hosts, and without a number of pods.
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns, namespace: kube-system, labels: {k8s-app: kube-dns}}
spec:
  selector: {matchLabels: {k8s-app: kube-dns}}
  template:
    metadata: {labels: {k8s-app: kube-dns}}
    spec:
      dnsPolicy: Default
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {k8s-app: kube-dns}}}
      volumes: [{name: config, configMap: {name: coredns}}]
      containers:
        - name: coredns
          image: pause:test
          command: [/coredns, -conf, /config/Corefile]
          securityContext: {runAsUser: 0}
          volumeMounts: [{name: config, mountPath: /config}]
          resources: {requests: {cpu: 100m}}
          readinessProbe: {httpGet: {path: /ready, port: 8181}, periodSeconds: 5, timeoutSeconds: 10}
END
}

runtime() {
    mkdir -p $own /run/k3s
    # The only folder of a host that is no overlay.
    cat >$own/containerd.toml <<END
version = 2
root = "/var/lib/docker/containerd"
grpc.address = "$socket"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:test"
restrict_oom_score_adj = true
cni.bin_dir = "/usr/lib/cni"
END
    [ -e $socket ] || daemon containerd --config $own/containerd.toml
    until [ -e $socket ]; do sleep 0.2; done
}

agent() {
    local other name
    # Each host has the network of pods that ends as its address does.
    for other in $(seq 11 19); do
        [ "$other" = "${address##*.}" ] || ip route replace "10.42.$other.0/24" via "${address%.*}.$other"
    done
    [ "$first" = "$address" ] || ip route replace 10.43.0.0/16 via "$first"
    [ "$first" != "$address" ] || ip route replace 10.43.0.0/16 dev eth0
    echo 1 >/proc/sys/net/ipv4/ip_forward
    # As with flannel, a pod has its host's address outside the pod network. The firewalls of the other hosts admit only that.
    nft -f - <<END
table ip pods
delete table ip pods
table ip pods {
    chain leaving {
        type nat hook postrouting priority srcnat + 1
        ip saddr 10.42.0.0/16 ip daddr != 10.42.0.0/16 masquerade
    }
}
END
    mkdir -p /etc/cni/net.d
    cat >/etc/cni/net.d/10-pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
 "ipam": {"type": "host-local", "subnet": "10.42.${address##*.}.0/24"}}]}
END
    runtime
    [ -e $own/release ] || [ ! -e "$KUBERNETES/pause.tar" ] || "$0" ctr images import "$KUBERNETES/pause.tar" >/dev/null
    # These settings are those of the machine that all hosts are.
    for name in vm/overcommit_memory:1 kernel/panic:10 kernel/panic_on_oops:1; do
        echo "${name#*:}" >"$own/${name#*/}"
        mountpoint -q "/proc/sys/${name%:*}" || mount --bind "$own/${name#*/}" "/proc/sys/${name%:*}"
    done
    mkdir -p /var/lib/docker/kubelet
    # shellcheck disable=SC2046
    daemon kubelet --kubeconfig $own/kubeconfig --container-runtime-endpoint unix://$socket --root-dir /var/lib/docker/kubelet \
        --hostname-override "$(setting node-name)" --node-ip "$address" --node-labels "$(listed node-label | paste -s -d ,)" \
        $(listed kubelet-arg | sed 's/^/--/') --cluster-dns 10.43.0.10 --cluster-domain cluster.local --resolv-conf '' \
        --cgroups-per-qos=false --enforce-node-allocatable '' --fail-swap-on=false --eviction-hard '' --image-gc-high-threshold 100 \
        --local-storage-capacity-isolation=false --housekeeping-interval 1m
    daemon kube-proxy --kubeconfig $own/kubeconfig --hostname-override "$(setting node-name)" --cluster-cidr 10.42.0.0/16 --conntrack-max-per-core 0
}

start() {
    address=$(setting node-ip) token=$(cat "$(setting token-file)")
    first=${address%.*}.11
    mkdir -p $own /run/k3s
    cat >$own/kubeconfig <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "here", "contexts": [{"name": "here", "context": {"cluster": "here", "user": "admin"}}],
 "clusters": [{"name": "here", "cluster": {"server": "https://$first:6443", "insecure-skip-tls-verify": true}}],
 "users": [{"name": "admin", "user": {"token": "$token"}}]}
END
    if [ "$(setting cluster-init)" = true ]; then
        sed "s/$first/127.0.0.1/" $own/kubeconfig >$credentials
        server
    fi
    name=$(setting node-name)
    # K3S knows a node by a password that only the first machine of this name has, and a later one would wait forever.
    if [ ! -e $own/release ] && kubectl get node "$name" >/dev/null 2>&1; then
        echo "the node password of $name is rejected" >&2
        exit 1
    fi
    mkdir -p $own/agent
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 365 -subj /CN=kubelet -keyout /dev/null \
        -out $own/agent/client-kubelet.crt 2>/dev/null
    agent
    kubectl wait --for=create --timeout=5m "node/$name"
    [ "$1" = agent ] || kubectl label --overwrite node "$name" node-role.kubernetes.io/control-plane=true
    [ -z "${INSTALL_K3S_VERSION:-}" ] || echo "$INSTALL_K3S_VERSION" >$own/release
}

case $1 in
    --version) release=$(cat $own/release) && echo "k3s version $release (0)" ;;
    ctr) exec ctr --address $socket --namespace k8s.io "${@:2}" ;;
    runtime) runtime ;;
    traefik) daemon "$@" ;;
    kubectl) kubectl "${@:2}" ;;
    server | agent) start "$1" ;;
    *) echo "k3s $1: there is no internet" >&2 && exit 1 ;;
esac
