//! The rules that a team adds to a cluster.

use std::any::Any;
use std::fmt;
use std::panic::RefUnwindSafe;

use crate::guarantees::Violations;
use crate::report::Origin;

/// A `Rule`. That type sees whole clusters and plans, so the model cannot name it.
#[derive(Clone, Copy)]
pub(crate) struct TeamRule {
    pub(crate) code: &'static str,
    pub(crate) rule: &'static (dyn Any + Sync + RefUnwindSafe),
}

/// A condition on the guarantees of a cluster.
#[derive(Clone, Debug)]
pub(crate) struct Requirement {
    pub(crate) name: String,
    pub(crate) violations: Violations,
    pub(crate) origin: Origin,
}

impl fmt::Debug for TeamRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code)
    }
}

impl PartialEq for TeamRule {
    fn eq(&self, other: &Self) -> bool {
        self.code == other.code
    }
}

impl Eq for TeamRule {}

impl PartialEq for Requirement {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.origin == other.origin
    }
}

impl Eq for Requirement {}
