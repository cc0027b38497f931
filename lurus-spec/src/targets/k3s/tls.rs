//! The files for TLS inside the cluster, as Secrets.
//!
//! The pods of a group have one template, so they share a Secret and a certificate with the names of them all. With a folder for each
//! pod in it, they would not see a renewal: Kubernetes does not update a mount of a part of a Secret.

use crate::plan::{Plan, PortName, Workload};
use crate::targets::k3s::K3s;
use crate::targets::k3s::address::{any, namespace_of, of_service};
use crate::targets::{CertificateHolder, shell};
use crate::yaml::{Node, map};

/// The Secret with the CA certificate alone. Its users share it, so a new or renamed one needs no new Secret.
const CA: &str = "cluster.ca";

/// The name of the Secret of a group. No other has a dot.
pub(super) fn secret(workload: &Workload) -> String {
    let serves = workload.tls.iter().any(|tls| tls.serves.is_some());
    match serves || crate::targets::tls::exports_metrics(workload) {
        true => format!("{}.tls", workload.name),
        false => CA.to_owned(),
    }
}

/// Whether only TLS is spoken at this port.
pub(super) fn is_tls(workload: &Workload, port: &PortName) -> bool {
    let mut serves = workload.tls.iter().flat_map(|tls| &tls.serves);
    serves.any(|serves| serves.ports.contains(port))
}

/// How a collector verifies the pods of a group. It dials their addresses, which no certificate can have.
pub(super) fn verification(plan: &Plan, workload: &Workload) -> Node {
    let file = map([("name", secret(workload))]).with("key", "ca.crt");
    let name = of_service(plan.identity(), &any(&workload.name));
    map([("ca", map([("secret", file)]))]).with("serverName", name)
}

/// One of the files of a group, and the command that prints its Secret. `folder` has the generated files of the cluster.
pub(super) fn creation(
    plan: &Plan,
    holder: &CertificateHolder<'_>,
    folder: &str,
) -> (String, String) {
    let space = namespace_of(plan.identity(), holder.workload);
    let (own, name) = (
        format!("{folder}/{}", holder.folder),
        secret(holder.workload),
    );
    let create = [
        "kubectl", "-n", &space, "create", "secret", "generic", &name,
    ];
    let rest = [
        &format!("--from-file={own}"),
        "--dry-run=client",
        "-o",
        "yaml",
    ];
    (
        format!("{own}/ca.crt"),
        shell::line(create.iter().chain(&rest)),
    )
}

impl K3s {
    /// The line that prints what the clock of each host said a moment ago, one in each line.
    pub const CLOCKS: &str =
        "kubectl -n kube-node-lease get leases --no-headers -o custom-columns=:spec.renewTime";

    /// The lines that give Kubernetes the files of a group. A change of a pod makes its host fetch them at once.
    pub fn certify(plan: &Plan, holder: &CertificateHolder<'_>) -> Vec<String> {
        let (_, create) = creation(plan, holder, &format!("generated/{}", plan.folder));
        let space = namespace_of(plan.identity(), holder.workload);
        let (group, mark) = (&holder.workload.name, plan.identity().mark("certified"));
        vec![
            format!("{create} | kubectl apply -f -"),
            // A pod of a task may end at this moment.
            format!(
                "kubectl -n {space} annotate --overwrite pods -l app.kubernetes.io/name={group} {mark}=$(date +%s) || true"
            ),
        ]
    }
}
