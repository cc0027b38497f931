//! Properties of a component's options: the words that are allowed in the option attribute. The macros and the compiler
//! share them.

use core::fmt;

/// The effect on a running cluster when an option changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OptionCost {
    /// No effect on anything that runs.
    Nothing,
    /// The program reloads it without a stop.
    Reload,
    /// The process restarts.
    Restart,
    /// The container is recreated; its volumes stay.
    Recreate,
    /// The change must be rolled out across the cluster in a fixed order.
    Procedure,
    /// It affects identity or data: changing it in place loses something.
    DataDanger,
}

impl OptionCost {
    /// Every cost, from the lowest to the highest.
    pub const ALL: [Self; 6] = [
        Self::Nothing,
        Self::Reload,
        Self::Restart,
        Self::Recreate,
        Self::Procedure,
        Self::DataDanger,
    ];

    /// The word in the attribute: `cost = "data-danger"`.
    #[must_use]
    pub fn keyword(self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Self::Reload => "reload",
            Self::Restart => "restart",
            Self::Recreate => "recreate",
            Self::Procedure => "procedure",
            Self::DataDanger => "data-danger",
        }
    }
}

/// A feature that only some targets have. Settings that need it have no effect elsewhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TargetFeature {
    /// Several machines: each can fail alone, and each has its own addresses in the IP plan.
    Hosts,
    /// A member stays on the host in the description, even when it has no data there.
    Placement,
    /// Members listen on the networks in the description.
    Networks,
    /// Clients from outside the cluster are filtered by address.
    Callers,
    /// Only operators can log in to hosts, and only from their networks.
    Operators,
    /// A stack, which is a part of the cluster, can be started alone.
    Stacks,
    /// A member that hangs is restarted, not only one whose process has exited.
    Liveness,
}

impl TargetFeature {
    /// Every feature.
    pub const ALL: [Self; 7] = [
        Self::Hosts,
        Self::Placement,
        Self::Networks,
        Self::Callers,
        Self::Operators,
        Self::Stacks,
        Self::Liveness,
    ];

    /// The word in the attribute: `needs = "hosts"`.
    #[must_use]
    pub fn keyword(self) -> &'static str {
        match self {
            Self::Hosts => "hosts",
            Self::Placement => "placement",
            Self::Networks => "networks",
            Self::Callers => "callers",
            Self::Operators => "operators",
            Self::Stacks => "stacks",
            Self::Liveness => "liveness",
        }
    }
}

/// The variant's name, as authors write it without the type: `Hosts`.
impl fmt::Display for TargetFeature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}
