//! Who gets which files for TLS on a target, and which names each certificate has.
//!
//! In: a plan, and the names by which its target reaches members. Out: folders and names, never keys.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::Name;
use crate::plan::{Cost, Member, Plan, Tls, Workload};
use crate::targets::{SecretCopies, Target, shell};

/// The host names and addresses by which others reach each member.
pub type Names<'p> = BTreeMap<&'p Name, Vec<String>>;

/// Members with the same files: one member, or on Kubernetes a group, whose pods have one template.
#[derive(Clone, Debug)]
pub struct CertificateHolder<'p> {
    /// The name of the member, or of the group.
    pub name: &'p Name,
    /// Its workload.
    pub workload: &'p Workload,
    /// What it needs.
    pub tls: &'p Tls,
    /// Who reads the files.
    pub members: &'p [Member],
    /// The folder with its files, below that of the cluster.
    pub folder: String,
    /// The names in its certificate; empty if it only verifies others.
    pub names: BTreeSet<String>,
    /// Those of them that a certificate must have if a team brings its own: host names only while an application uses them.
    pub required_names: BTreeSet<String>,
}

impl CertificateHolder<'_> {
    /// The file in which those that [tell](CertificateHolder::exports_metrics) find when certificates end, as metrics.
    pub const EXPIRY_FILE: &'static str = "ends.prom";

    /// Whether its program passes on the metrics in its folder: its command names the folder.
    pub fn exports_metrics(&self) -> bool {
        exports_metrics(self.workload)
    }

    /// The command in a member, word by word, if this cost is a reload.
    pub fn reload_command(cost: &Cost) -> Option<Vec<String>> {
        let Cost::Reload(how) = cost else { return None };
        Some(shell::split_words(how))
    }
}

/// See [`CertificateHolder::exports_metrics`].
pub(super) fn exports_metrics(workload: &Workload) -> bool {
    let folder = format!("directory={}", Tls::MOUNT);
    (workload.command.iter()).any(|word| word.tokens().ends_with(&folder))
}

/// Everybody who needs files for TLS on a target, in the order of the plan.
pub fn holders<'p>(target: &dyn Target, plan: &'p Plan) -> Vec<CertificateHolder<'p>> {
    let mut holders = Vec::new();
    let reached = std::cell::LazyCell::new(|| target.names(plan));
    let mut all = plan.workloads.iter();
    let is_any_named = all.any(|workload| !workload.host_names.is_empty());
    let host_name = |member: &Member| target.host_name(member.host.as_str(), &member.network);
    for workload in &plan.workloads {
        let Some(tls) = &workload.tls else { continue };
        let mut add = |name: &'p Name, members: &'p [Member], folder: String| {
            let (mut names, mut required_names) = (BTreeSet::new(), BTreeSet::new());
            if let Some(serves) = &tls.server_certificate {
                let fronts = serves
                    .passthrough_proxies
                    .iter()
                    .filter_map(|name| plan.workload(name));
                let fronts = fronts.flat_map(|front| &front.members);
                for member in members.iter().chain(fronts) {
                    required_names.extend(reached[&member.name].iter().cloned());
                    required_names.extend(host_name(member).filter(|_| is_any_named));
                    names.extend(host_name(member));
                }
                required_names.extend(serves.names.iter().cloned());
                names.extend(required_names.iter().cloned());
                if serves.advertises_peers {
                    names.extend(workload.members.iter().filter_map(host_name));
                }
            }
            holders.push(CertificateHolder {
                name,
                workload,
                tls,
                members,
                folder: format!("{folder}/{name}"),
                names,
                required_names,
            });
        };
        let (on, tls) = (target.name(), Tls::FOLDER);
        if target.secrets() == SecretCopies::Kubectl {
            // Git ignores nothing in the folder of this target but its `.env`.
            let folder = format!("provided/{tls}/{on}/secrets");
            add(&workload.name, &workload.members, folder);
            continue;
        }
        for member in &workload.members {
            let place = match target.secrets() {
                SecretCopies::ComposeOnHosts => format!("{on}/{}", member.host),
                SecretCopies::Compose | SecretCopies::Kubectl => on.to_owned(),
            };
            let folder = format!("{place}/provided/{tls}");
            add(&member.name, std::slice::from_ref(member), folder);
        }
    }
    holders
}

/// The addresses that move between hosts and lead to a workload.
pub(super) fn floating_addresses(plan: &Plan, workload: &Workload) -> impl Iterator<Item = String> {
    let all = plan.floating_ips.iter();
    let workload_addresses = all.filter(|floating| floating.group == workload.name);
    workload_addresses.map(|floating| floating.ip.to_string())
}
