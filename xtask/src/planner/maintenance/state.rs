//! What the plans of reboots and maintenance need of a host.

use std::collections::BTreeSet;

use crate::observe::facts::HostFacts;
use crate::step::DowntimePurpose;

/// A host, as it answered.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostState {
    pub(crate) name: String,
    /// `None` while it is in service.
    pub(crate) out_of_service: Option<DowntimePurpose>,
    /// Whether it has installed updates that only a reboot applies.
    pub(crate) needs_reboot: bool,
    /// Whether it has booted since a `reboot` that has not finished marked it; `None` without that mark.
    pub(crate) booted_since_mark: Option<bool>,
    /// The members that have a container on it.
    pub(in crate::planner) containers: BTreeSet<String>,
    /// Its running containers that do not belong to the cluster.
    pub(crate) foreign_containers: Vec<String>,
    /// What the operator has to know before it is taken out.
    pub(crate) warnings: Vec<String>,
}

impl HostState {
    pub(crate) fn of(name: &str, facts: &HostFacts) -> Self {
        Self {
            name: name.to_owned(),
            out_of_service: facts.maintenance_reason(),
            needs_reboot: facts.needs_reboot,
            booted_since_mark: facts.booted_since_mark,
            containers: facts
                .containers
                .iter()
                .map(|one| one.container.service.clone())
                .collect(),
            foreign_containers: facts.unrelated_containers.clone(),
            warnings: Vec::new(),
        }
    }

    /// Whether an interrupted `reboot` need not reboot it again.
    pub(crate) fn has_rebooted(&self) -> bool {
        self.booted_since_mark == Some(true) && !self.needs_reboot
    }
}
