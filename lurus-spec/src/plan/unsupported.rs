//! Settings of a description that a target does not support.
//!
//! In: settings that need features that the target does not have. Out: a list for findings and for
//! the runbook. It knows no product and no target.

use std::fmt;

use crate::localization::format_list;
use crate::model::Omitted;
use crate::report::Origin;

/// A feature that the target of a plan does not have, with all settings that need it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unsupported {
    /// The target.
    pub on: &'static str,
    /// The missing feature, or a component that does not support the target.
    pub what: Omitted,
    /// The settings without effect there: one entry per option.
    pub said: Vec<OptionUse>,
    /// Where the description accepts this.
    pub accepted: Option<Origin>,
    /// Whether the description must accept this. It need not if another target of the cluster supports the setting, or
    /// if the feature cannot exist on this target.
    pub needs_acceptance: bool,
}

/// An option, with everything that it was set on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptionUse {
    /// The option, as authors type it; `None` for a component that does not support the target.
    pub option: Option<&'static str>,
    /// The components and hosts that it was set on, and the cluster.
    pub of: Vec<String>,
    /// The first place that sets it.
    pub origin: Origin,
}

/// `` `on` of etcd, nats and redis ``
impl fmt::Display for OptionUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject_list = format_list(self.of.iter().map(|name| format!("`{name}`")));
        match self.option {
            Some(option) => write!(f, "`{option}` of {subject_list}"),
            None => f.write_str(&subject_list),
        }
    }
}
