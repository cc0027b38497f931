//! The files for TLS inside the cluster, as Secrets.
//!
//! The pods of a group have one template, so they share a Secret and a certificate with the names of them all. With a folder for each
//! pod in it, they would not see a renewal: Kubernetes does not update a mount of a part of a Secret.

use crate::plan::{Plan, PortName, Workload};
use crate::targets::k3s::K3s;
use crate::targets::k3s::address::{any_member_service, namespace_of, service_fqdn};
use crate::targets::{CertificateHolder, shell};
use crate::yaml::{Node, map};

/// The Secret with the CA certificate alone. Its users share it, so a new or renamed one needs no new Secret.
const CA_SECRET: &str = "cluster.ca";

/// The name of the Secret of a group. No other has a dot.
pub(super) fn tls_secret_name(workload: &Workload) -> String {
    let serves = workload
        .tls
        .iter()
        .any(|tls| tls.server_certificate.is_some());
    match serves || crate::targets::tls::exports_metrics(workload) {
        true => format!("{}.tls", workload.name),
        false => CA_SECRET.to_owned(),
    }
}

/// Whether only TLS is spoken at this port.
pub(super) fn is_tls(workload: &Workload, port: &PortName) -> bool {
    let mut serves = workload.tls.iter().flat_map(|tls| &tls.server_certificate);
    serves.any(|serves| serves.ports.contains(port))
}

/// How a collector verifies the pods of a group. It dials their addresses, which no certificate can have.
pub(super) fn scrape_tls_config(plan: &Plan, workload: &Workload) -> Node {
    let file = map([("name", tls_secret_name(workload))]).with("key", "ca.crt");
    let name = service_fqdn(plan.identity(), &any_member_service(&workload.name));
    map([("ca", map([("secret", file)]))]).with("serverName", name)
}

/// One of the files of a group, and the command that prints its Secret. `folder` has the generated files of the cluster.
pub(super) fn secret_creation_command(
    plan: &Plan,
    holder: &CertificateHolder<'_>,
    folder: &str,
) -> (String, String) {
    let space = namespace_of(plan.identity(), holder.workload);
    let (holder_folder, name) = (
        format!("{folder}/{}", holder.folder),
        tls_secret_name(holder.workload),
    );
    let create = [
        "kubectl", "-n", &space, "create", "secret", "generic", &name,
    ];
    let rest = [
        &format!("--from-file={holder_folder}"),
        "--dry-run=client",
        "-o",
        "yaml",
    ];
    (
        format!("{holder_folder}/ca.crt"),
        shell::line(create.iter().chain(&rest)),
    )
}

impl K3s {
    /// The line that prints what the clock of each host said a moment ago, one in each line.
    pub const CLOCKS_COMMAND: &str =
        "kubectl -n kube-node-lease get leases --no-headers -o custom-columns=:spec.renewTime";

    /// The lines that give Kubernetes the files of a group. A change of a pod makes its host fetch them at once.
    pub fn apply_certificate_commands(plan: &Plan, holder: &CertificateHolder<'_>) -> Vec<String> {
        let (_, create) =
            secret_creation_command(plan, holder, &format!("generated/{}", plan.folder));
        let space = namespace_of(plan.identity(), holder.workload);
        let (group, mark) = (
            &holder.workload.name,
            plan.identity().kubernetes_label("certified"),
        );
        vec![
            format!("{create} | kubectl apply -f -"),
            // A pod of a task may end at this moment.
            format!(
                "kubectl -n {space} annotate --overwrite pods -l app.kubernetes.io/name={group} {mark}=$(date +%s) || true"
            ),
        ]
    }
}
