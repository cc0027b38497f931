//! What each host runs, and what its system needs for that. One pass over the plan collects it for all hosts.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::HostName;
use crate::plan::{HostService, Member, Plan, Workload, task_metrics_dir};
use crate::targets::hosts::baseline;
use crate::targets::hosts::unit_names;

/// A host's part of a plan.
#[derive(Default)]
pub(super) struct Machine<'p> {
    pub(super) members: Vec<(&'p Workload, &'p Member)>,
    pub(super) services: Vec<&'p HostService>,
    /// Whether a member collects the metrics that the host records.
    pub(super) is_monitored: bool,
}

/// The hosts that run something.
pub(super) type Machines<'p> = BTreeMap<&'p HostName, Machine<'p>>;

pub(super) fn machines(plan: &Plan) -> Machines<'_> {
    let mut machines = Machines::new();
    for (workload, member) in plan.members() {
        let machine = machines.entry(&member.host).or_default();
        machine.members.push((workload, member));
    }
    for service in &plan.host_services {
        let machine = machines.entry(&service.member.host).or_default();
        machine.services.push(service);
    }
    for host in monitored_hosts(plan) {
        machines.entry(host).or_default().is_monitored = true;
    }
    machines
}

impl Machine<'_> {
    /// The packages of the distribution that it needs.
    pub(super) fn packages(&self) -> BTreeSet<&str> {
        let services = self.services.iter();
        let own = services.flat_map(|service| service.packages.iter().copied());
        let mut workloads = self.members.iter().map(|(workload, _)| workload);
        let has_certificates =
            workloads.any(|it| !it.provided_files.is_empty() || it.tls.is_some());
        // It reads when they expire.
        let reads = has_certificates.then_some("openssl");
        let packages = baseline::PACKAGES.into_iter().chain(own);
        packages.chain(reads).collect()
    }

    /// The units that start when it boots, in the order in which they are reloaded.
    pub(super) fn units(&self, plan: &Plan) -> Vec<String> {
        let own: BTreeSet<&str> = self.services.iter().map(|service| service.unit).collect();
        let units = baseline::UNITS.into_iter().chain(own);
        let mut units: Vec<String> = units.map(str::to_owned).collect();
        if self.is_monitored {
            units.extend([
                unit_names::differences_timer(plan),
                unit_names::readiness_timer(plan),
            ]);
        }
        units
    }
}

/// The hosts with a member that collects what its host writes down: its command names the folder.
pub(super) fn monitored_hosts(plan: &Plan) -> BTreeSet<&HostName> {
    let folder = task_metrics_dir(plan.identity()).to_string();
    let workloads = plan.workloads.iter();
    let collecting = workloads.filter(|workload| {
        let mut args = workload.command.iter();
        args.any(|word| word.tokens().ends_with(&folder))
    });
    let members = collecting.flat_map(|workload| &workload.members);
    members.map(|member| &member.host).collect()
}
