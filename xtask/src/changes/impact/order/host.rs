//! What changes on one host, and what its members need because of it. This module must not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::Cost;
use lurus_spec::targets::compose::is_compose_file;

use super::super::firewall;
use crate::changes::effect::{ProjectFiles, changes_image};
use crate::changes::key_costs::costs;
use crate::migrations::is_in_home_folder;
use crate::repo::sync::FileDiff;

/// The folder with the files of the host's system.
const SYSTEM_DIR: &str = "system/";
/// The packet filter.
const FIREWALL_FILE: &str = "system/etc/nftables.conf";

#[derive(Default)]
pub(super) struct Host<'c> {
    /// The old and the new compose project.
    pub(super) project: Option<&'c (ProjectFiles, ProjectFiles)>,
    /// Whether new members take the place of others, whose ports they may use: neither can run beside the other.
    pub(super) replaces_members: bool,
    /// The changed files, by their paths in the folder of the host.
    pub(super) files: BTreeMap<&'c str, &'c FileDiff>,
    /// Members that are recreated in any case.
    pub(super) stale: BTreeSet<&'c str>,
    /// Those of them that have no container.
    pub(super) absent: BTreeSet<&'c str>,
}

impl<'c> Host<'c> {
    pub(super) fn set_project(&mut self, project: &'c (ProjectFiles, ProjectFiles)) {
        let (before, after) = project;
        self.replaces_members =
            !before.without(after).is_empty() && !after.without(before).is_empty();
        self.project = Some(project);
    }

    pub(super) fn is_new(&self, member: &str) -> bool {
        let project = self.project;
        project.is_some_and(|(before, after)| after.has(member) && !before.has(member))
    }

    pub(super) fn lacks(&self, member: &str) -> bool {
        self.is_new(member) || self.absent.contains(member)
    }

    pub(super) fn recreates(&self, member: &str) -> bool {
        self.redefines(member) || self.stale.contains(member) || self.needs_force(member)
    }

    fn redefines(&self, member: &str) -> bool {
        let project = self.project;
        project.is_some_and(|(before, after)| after.recreates(before, member))
            || self.rebuilds_image(member)
    }

    /// Whether a member has to restart although Compose sees no change: its label has no digest of the files that it can reload, but
    /// one of them is deleted, or has a changed key that is read only at start.
    pub(super) fn needs_force(&self, member: &str) -> bool {
        let folder = format!("config/{member}/");
        let mut member_files = self
            .files
            .iter()
            .filter(|(path, _)| path.starts_with(&folder));
        !self.redefines(member)
            && member_files.any(|(_, diff)| match &diff.impact {
                Some(impact) => costs(diff, impact).iter().any(|(cost, keys)| {
                    matches!(cost, Cost::Restart | Cost::Recreate) && !keys.is_empty()
                }),
                None => diff.after.is_none(),
            })
    }

    /// Whether the image of a member is built from another recipe. An engine that has an image with its tag keeps that one.
    pub(super) fn rebuilds_image(&self, member: &str) -> bool {
        let is_built_from = |path: &str| {
            let project = self.project;
            project.is_some_and(|(_, after)| after.builds_from(member, path))
        };
        let mut files = self.files.iter();
        files.any(|(path, diff)| is_built_from(path) && changes_image(diff))
    }

    /// What a running member needs to notice its changed files.
    pub(super) fn costs(&self, member: &str) -> BTreeSet<Cost> {
        let files = self.files.iter();
        let files =
            files.filter(|(path, _)| !path.starts_with(SYSTEM_DIR) && !is_compose_file(path));
        let impacts = files.filter_map(|(_, diff)| Some((*diff, diff.impact.as_ref()?)));
        let member_impacts = impacts.filter(|(_, impact)| impact.workloads.contains(member));
        let mut all = BTreeSet::new();
        for (diff, impact) in member_impacts {
            for cost in costs(diff, impact).into_keys() {
                // An allowed danger takes effect like any other change of its file.
                all.extend(matches!(cost, Cost::DataDanger(_)).then(|| impact.cost.clone()));
                all.insert(cost);
            }
        }
        all
    }

    /// Whether the host has had members, whose files move from a home folder to beside this folder of state.
    pub(super) fn migrates_from_home(&self, state: &str) -> bool {
        let is_new = |diff: &&FileDiff| diff.before.is_none();
        let script = self
            .files
            .get("rollout.sh")
            .filter(|diff| diff.after.is_some());
        !self.files.get("docker-compose.yml").is_some_and(is_new)
            && script.is_some_and(|diff| is_in_home_folder(diff.before.as_deref(), state))
    }

    pub(super) fn has_system_files(&self) -> bool {
        self.files.keys().any(|path| path.starts_with(SYSTEM_DIR))
    }

    pub(super) fn has_more_than_firewall(&self) -> bool {
        let mut files = self.files.keys();
        files.any(|path| path.starts_with(SYSTEM_DIR) && *path != FIREWALL_FILE)
    }

    /// The old and the new packet filter, if it changes.
    pub(super) fn firewalls(&self) -> Option<(&'c str, &'c str)> {
        let diff = *self.files.get(FIREWALL_FILE)?;
        diff.before.as_deref().zip(diff.after.as_deref())
    }

    /// Whether the new packet filter shuts out callers that the old one lets in.
    pub(super) fn narrows_firewall(&self) -> bool {
        let chains = |filter: &str| filter.matches("\n    chain ").count();
        self.firewalls().is_some_and(|(before, after)| {
            // New rules can be added only to chains that the host has.
            chains(before) >= chains(after) && firewall::refuses_more_callers(after, before)
        })
    }

    /// Whether the new packet filter lets in callers that the old one shuts out.
    pub(super) fn widens_firewall(&self) -> bool {
        let filters = self.firewalls();
        filters.is_some_and(|(before, after)| firewall::refuses_more_callers(before, after))
    }
}
