//! Roles to which a platform routes clients, and elections that it stores.

use super::PortName;
use crate::literal::Name;

/// A role of a workload's members to which the platform routes clients automatically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// Its name: `primary`.
    pub name: PortName,
    /// The port on which clients reach the member that holds the role.
    pub port: PortName,
    /// How the platform finds the member that holds the role.
    pub holder: RoleHolder,
}

/// How a platform finds the member that holds a role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RoleHolder {
    /// The member that the description names holds it.
    Fixed(Name),
    /// The member with this lock of its group's [`Election`] holds it, and stores its address in the lock.
    Lock(String),
    /// Every member that follows the lock holder holds it, and marks itself with this word.
    Followers(&'static str),
    /// Every serving member holds it.
    All,
}

/// A leader election among the members of a workload, stored by the platform.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Election {
    /// The name by which members of one group find each other. It must not change.
    pub scope: String,
    /// The name of the lock, which one member holds at a time.
    pub lock: String,
    /// Names of other records that members share.
    pub records: Vec<String>,
    /// Further labels of a member, which tell members of one scope apart: keys and values.
    pub labels: Vec<(&'static str, String)>,
}

/// The platform's settings for members that elect a leader in its store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Elections {
    /// The platform's name in the configuration of programs.
    pub store: &'static str,
    /// The cluster's part of the store.
    pub namespace: String,
    /// The key of the label with [`Election::scope`].
    pub scope_label: String,
    /// The key of the label with the member's role.
    pub role_label: String,
    /// Labels on everything in the cluster: keys and values.
    pub labels: Vec<(&'static str, String)>,
}
