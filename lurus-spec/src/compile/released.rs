//! The result of a compilation in its released form, whose plans have no details.

use std::collections::BTreeMap;

use crate::component::Cluster;
use crate::file_tree::FileTree;
use crate::literal::Name;
use crate::model::Acceptance;
use crate::plan::Plan;
use crate::record::Record;
use crate::report::Report;

/// The result of compiling one cluster.
#[derive(Debug)]
pub struct Compiled {
    /// The cluster's name.
    pub name: Name,
    /// Its files, relative to `generated/`.
    pub tree: FileTree,
    /// Its plan for each target, by the target's name. Plans have no [`Details`](crate::plan::Details), so rendering one
    /// does not reproduce [`tree`](Self::tree).
    pub plans: BTreeMap<&'static str, Plan>,
    /// The settings of its description.
    pub record: Record,
    /// Warnings.
    pub warnings: Report,
    /// The findings that its description accepts, with the warnings that this hides.
    pub accepted: Vec<Acceptance>,
}

impl Compiled {
    /// The cluster's name on its hosts.
    pub fn known_as(&self) -> &str {
        self.record.known_as().unwrap_or(self.name.as_str())
    }
}

impl From<super::Compiled> for Compiled {
    fn from(compiled: super::Compiled) -> Self {
        let plans = compiled.plans.into_iter();
        Self {
            name: compiled.name,
            tree: compiled.tree,
            plans: plans
                .map(|(target, plan)| (target, plan.released))
                .collect(),
            record: compiled.record,
            warnings: compiled.warnings,
            accepted: compiled.accepted,
        }
    }
}

impl From<&Compiled> for super::Compiled {
    fn from(compiled: &Compiled) -> Self {
        let plans = compiled.plans.clone().into_iter();
        Self {
            name: compiled.name.clone(),
            tree: compiled.tree.clone(),
            plans: plans.map(|(target, plan)| (target, plan.into())).collect(),
            record: compiled.record.clone(),
            warnings: compiled.warnings.clone(),
            accepted: compiled.accepted.clone(),
            guarantees: crate::guarantees::Guarantees::default(),
        }
    }
}

/// Checks, lowers and renders a cluster for each of its targets.
///
/// # Errors
/// Every finding of the first step that has an error: of the description, or of any target's plan.
pub fn compile(cluster: &Cluster) -> Result<Compiled, Report> {
    super::compile(cluster).map(Compiled::from)
}
