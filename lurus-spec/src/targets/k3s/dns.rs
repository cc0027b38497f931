//! CoreDNS, by which members find each other.
//!
//! K3S starts one pod of it, and Kubernetes replaces that only five minutes after its host is lost. The manifest of K3S spreads pods
//! over hosts and leaves their number open, so a number that is set here survives restarts and upgrades.

use crate::targets::k3s::K3s;

const KUBECTL: &str = "kubectl -n kube-system";
const DEPLOYMENT: &str = "deployment/coredns";
const PODS: &str = "pods -l k8s-app=kube-dns";

impl K3s {
    /// The line that lists the Deployment and the pods of CoreDNS, as [`listed`](super::listed) reads them.
    pub fn dns_state_command() -> String {
        format!("{KUBECTL} get deployments,{PODS} -o json")
    }

    /// The lines that give each of so many hosts a pod of CoreDNS. Kubernetes never moves a pod that runs, so the second one of a host
    /// is deleted.
    pub fn spread_dns_commands(hosts: usize) -> Vec<String> {
        let columns = "custom-columns=:.spec.nodeName,:.metadata.name";
        vec![
            format!("{KUBECTL} wait --for=create --timeout=5m {DEPLOYMENT}"),
            format!("{KUBECTL} scale --replicas={hosts} {DEPLOYMENT}"),
            format!(
                "for pod in $({KUBECTL} get {PODS} --no-headers -o {columns} | awk '$1 != \"<none>\" && seen[$1]++ {{ print $2 }}'); do {KUBECTL} delete --ignore-not-found pod \"$pod\"; done"
            ),
            format!("{KUBECTL} rollout status --timeout=5m {DEPLOYMENT}"),
        ]
    }
}
