//! What a component says about its part of a plan, beyond the fields that were released.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::container::Container;
use super::{PortName, Text};
use crate::literal::Name;

/// Additions to a [`Plan`](super::Plan) and its parts. Authors write those as struct literals, so they cannot get new fields.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Details {
    workloads: BTreeMap<Name, WorkloadDetails>,
    /// By the names of the edges.
    pub(crate) served: BTreeMap<crate::literal::DomainName, super::ServedDetails>,
}

impl Details {
    /// The details of a workload; the defaults if its component has set none.
    pub fn workload(&self, name: &Name) -> &WorkloadDetails {
        static DEFAULT: LazyLock<WorkloadDetails> = LazyLock::new(WorkloadDetails::default);
        self.workloads.get(name).unwrap_or(&DEFAULT)
    }

    /// The details of a workload, for its component to set.
    pub fn workload_mut(&mut self, name: &Name) -> &mut WorkloadDetails {
        self.workloads.entry(name.clone()).or_default()
    }
}

/// Additions to a [`Workload`](super::Workload). The default of each field changes nothing.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WorkloadDetails {
    /// How its container differs from the hardened default.
    pub container: Container,
    /// For its members, or for those to which it forwards requests, a command that succeeds once that member serves clients. It runs
    /// in any container with this workload's image and files, which needs `sh`. A start on `local` waits for these.
    pub serving: BTreeMap<Name, Vec<Text>>,
    /// The domain names that it serves over HTTPS, each with its port.
    pub sites: BTreeMap<String, PortName>,
    /// For a scheduled task, the line that its component's [`Comparison`](super::Comparison) prints until the task has run once.
    /// `up` runs such a task, because `local` has no scheduler.
    pub before_first_run: Option<String>,
    /// The headers of its HTTP probes, by name.
    pub(crate) probe_headers: BTreeMap<String, String>,
}
