//! The two stores of a cluster's secrets, and which targets use each.

use camino::{Utf8Path, Utf8PathBuf};
use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::local::Local;

/// The targets that share a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// Every target on real servers. They share their values, so that data can move from one to the other.
    Deployed,
    /// Only `local`, so that a laptop needs no production secret.
    Local,
}

impl Scope {
    pub(crate) fn of(target: &str) -> Self {
        match target == Local.name() {
            true => Self::Local,
            false => Self::Deployed,
        }
    }

    /// Those in which a cluster has a target.
    pub(crate) fn all(compiled: &Compiled) -> Vec<Self> {
        let all = [Self::Deployed, Self::Local].into_iter();
        all.filter(|scope| scope.plans(compiled).next().is_some())
            .collect()
    }

    /// Its store, given the folder of the cluster.
    pub(crate) fn store_path(self, folder: &Utf8Path) -> Utf8PathBuf {
        match self {
            Self::Deployed => folder.join(Hosts.secrets_file()),
            Self::Local => folder.join(Local.secrets_file()),
        }
    }

    /// Whether a target, or a folder below it, belongs to it.
    pub(super) fn has(self, copy_dir: &str) -> bool {
        Self::of(target_of(copy_dir)) == self
    }

    pub(super) fn plans(self, compiled: &Compiled) -> impl Iterator<Item = &Plan> {
        let plans = compiled
            .plans
            .iter()
            .filter(move |(target, _)| self.has(target));
        plans.map(|(_, plan)| plan)
    }
}

/// The target of the copy in this folder.
pub(super) fn target_of(copy_dir: &str) -> &str {
    copy_dir.split('/').next().unwrap_or(copy_dir)
}
