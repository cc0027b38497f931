//! Splits a group into the parts that can share one template of pods.

use crate::plan::{Member, Symbol, Workload};
use crate::targets::k3s::symbols::template_symbols;

/// The label of the pods of one part of a group.
pub(super) const PART_LABEL: &str = "part";

/// Members of a group that share one template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PodSet {
    All,
    /// The first, which has other settings.
    First,
    /// All but the first.
    Others,
}

impl PodSet {
    pub(super) fn members(self, workload: &Workload) -> &[Member] {
        let all = &workload.members[..];
        match self {
            Self::All => all,
            Self::First => all.get(..1).unwrap_or_default(),
            Self::Others => all.get(1..).unwrap_or_default(),
        }
    }

    /// The value of its pods' label; `None` if the group has only one part.
    pub(super) fn label(self) -> Option<&'static str> {
        match self {
            Self::All => None,
            Self::First => Some("first"),
            Self::Others => Some("others"),
        }
    }
}

pub(super) fn pod_sets(workload: &Workload) -> &'static [PodSet] {
    let differs =
        |symbol: &Symbol| matches!(symbol, Symbol::FirstElse(first, others) if first != others);
    let split = workload.members.len() > 1 && template_symbols(workload).into_iter().any(differs);
    if split {
        &[PodSet::First, PodSet::Others]
    } else {
        &[PodSet::All]
    }
}
