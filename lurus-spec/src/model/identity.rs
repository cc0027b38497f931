//! The names that identify a cluster among other clusters: in Docker, on a host, in Kubernetes.
//!
//! In: the name of a cluster and the prefix from its description. Out: names of projects, namespaces, labels, files and
//! variables. Running services carry these names and volumes are found by them, so they must not change. Build them
//! only here.

use std::fmt;

use crate::literal::Name;

/// The prefix of a cluster's name wherever it shares a namespace with other clusters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Prefix {
    /// `lurus`, the default. Running clusters use it.
    #[default]
    Lurus,
    /// A prefix that the team chose.
    Custom(Name),
    /// No prefix, only the cluster's name.
    Nothing,
}

/// The names of a cluster on shared machines and platforms.
#[derive(Clone, Copy, Debug)]
pub struct Identity<'a> {
    /// The prefix before its name.
    pub prefix: &'a Prefix,
    /// Its name.
    pub cluster: &'a Name,
}

impl<'a> Identity<'a> {
    /// The name for the cluster as a whole: its compose project, its namespace, its firewall table
    /// and its files on hosts. `lurus-shop`, or `shop` without a prefix.
    pub fn project(self) -> String {
        match self.prefix {
            Prefix::Lurus | Prefix::Custom(_) => {
                format!("{}-{}", self.label_prefix(), self.cluster)
            }
            Prefix::Nothing => self.cluster.to_string(),
        }
    }

    /// The word that distinguishes its labels and files from others: the prefix, or the cluster's name without one.
    pub fn label_prefix(self) -> &'a str {
        match self.prefix {
            Prefix::Lurus => "lurus",
            Prefix::Custom(word) => word.as_str(),
            Prefix::Nothing => self.cluster.as_str(),
        }
    }

    /// The name of a container label: `lurus.host`.
    pub(crate) fn label(self, what: &str) -> String {
        format!("{}.{what}", self.label_prefix())
    }

    /// The name of a label on a Kubernetes object: `lurus/part`.
    pub(crate) fn kubernetes_label(self, what: &str) -> String {
        format!("{}/{what}", self.label_prefix())
    }

    /// The name of an Ansible variable: `lurus_packages`.
    pub(crate) fn ansible_variable(self, what: &str) -> String {
        format!("{}_{what}", self.label_prefix().replace('-', "_"))
    }

    /// The prefix of the variables that a target sets in containers. A prefix that the team chose is not reserved,
    /// because the team's own applications may have variables that begin with it.
    pub(crate) fn reserved_env_prefix(self) -> &'static str {
        match self.prefix {
            Prefix::Lurus => "LURUS_",
            Prefix::Custom(_) | Prefix::Nothing => "MEMBER_",
        }
    }
}

impl From<Name> for Prefix {
    fn from(word: Name) -> Self {
        match word.as_str() {
            "lurus" => Self::Lurus,
            _ => Self::Custom(word),
        }
    }
}

/// The prefix as it is recorded; empty if there is none.
impl fmt::Display for Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lurus => f.write_str("lurus"),
            Self::Custom(word) => word.fmt(f),
            Self::Nothing => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
