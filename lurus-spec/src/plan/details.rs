//! What a component says about its part of a plan, beyond the fields that were released.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::container::Container;
use crate::literal::Name;

/// Additions to a [`Plan`](super::Plan) and its parts. Authors write those as struct literals, so they cannot get new fields.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Details {
    workloads: BTreeMap<Name, WorkloadDetails>,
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
    /// The headers of its HTTP probes, by name.
    pub probe_headers: BTreeMap<String, String>,
}
