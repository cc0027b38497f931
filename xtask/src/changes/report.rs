//! All that `diff` says about a change, as data. It is printed as [`text`], as a [`comment`] and as [`json`].

mod comment;
mod json;
mod sections;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::file_tree::FileTree;
use lurus_spec::guarantees::{self, Guarantees};
use lurus_spec::plan::Plan;
use lurus_spec::plan::Platform as _;
use lurus_spec::settings::full_diff::{LURUS_VERSION, leaf_changes};
use lurus_spec::settings::{self, Change, Record, Subject};
use lurus_spec::targets::TARGETS;
use lurus_spec::targets::hosts::Hosts;
use serde::Serialize;

pub(crate) use self::comment::MAX_COMMENT_BYTES;
use super::cause::unexplained_files;
use super::danger::{Consents, Danger, dangers_by_cluster_in, with_consents};
use super::effect::Severity;
use super::impact::{TargetCost, costs_by_place, disruption, orders};
use super::renamed::Renamed;
use super::resized::previous_settings;
use super::{Disruption, compose_at, compose_files, folder, manual_steps, new_secrets};
use crate::repo::description::Description;
use crate::repo::sync::{Comparison, FileDiff};

#[derive(Default)]
pub(crate) struct Report {
    /// Only those whose files change.
    clusters: Vec<ClusterReport>,
    dangers: Vec<Danger>,
    /// New consents to changes that this comparison does not have.
    other_consents: Vec<String>,
    /// The [changes of sealed secrets](super::sealed::changes).
    sealed_changes: Vec<String>,
    costs: Vec<TargetCost>,
    orders: String,
    /// Whether the comparison is with a commit, so that `gen` may have written the files already.
    pub(crate) has_base: bool,
    /// The places in which nothing has run so far.
    pub(super) undeployed_places: BTreeSet<String>,
}

#[derive(Default)]
struct ClusterReport {
    name: String,
    renamed_from: Option<String>,
    state: State,
    guarantees: Vec<guarantees::Change>,
    /// What users will feel of a rollout on hosts; `None` if the cluster has not run there.
    user_impact: Option<Vec<String>>,
    /// The steps that a rollout on hosts leaves to the operator.
    manual_steps: BTreeSet<String>,
    /// Whether the earlier files have no guarantees to compare with.
    lacks_guarantees: bool,
    /// The changes that a revert does not undo, each with the reason.
    irreversible: Vec<String>,
    /// The Kubernetes Secrets that it needs for the first time.
    new_secrets: Option<String>,
    settings: Vec<Change>,
    /// The subjects that only one side has.
    added_or_removed: BTreeSet<Subject>,
    /// The number of changed files of each target, and of the runbook.
    files: BTreeMap<&'static str, usize>,
    /// The paths of changed files that no setting explains.
    unexplained: Vec<String>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    #[default]
    Changed,
    Added,
    Removed,
    /// The earlier settings were not recorded.
    Unknown,
}

impl Report {
    pub(crate) fn of(
        description: &Description,
        tree: &FileTree,
        comparison: &Comparison,
        renamed: &[Renamed],
        consents: &Consents,
        sealed_changes: Vec<String>,
        felt: fn(&Plan, &Disruption) -> Vec<String>,
    ) -> Self {
        let compose = compose_files(description, tree, comparison);
        let places = compose.keys().map(|path| folder(path.as_str()));
        let fresh = places.filter(|place| {
            let mut files = compose_at(place, &compose);
            files.all(|read| read.as_ref().is_ok_and(|(before, _)| before.is_empty()))
        });
        let mut by_cluster: BTreeMap<&str, Vec<&FileDiff>> = BTreeMap::new();
        for diff in &comparison.diffs {
            if let Some((cluster, _)) = diff.path.as_str().split_once('/') {
                by_cluster.entry(cluster).or_default().push(diff);
            }
        }
        let mut cleared = BTreeSet::from_iter(by_cluster.keys().copied());
        let clusters = by_cluster.into_iter().map(|(name, diffs)| {
            let renamed = renamed.iter().find(|renamed| renamed.to == name);
            let mut cluster = ClusterReport {
                name: name.to_owned(),
                renamed_from: renamed.map(|renamed| renamed.from.clone()),
                files: count_files_by_target(&diffs),
                ..ClusterReport::default()
            };
            let mut all = description.compiled.iter();
            match all.find(|compiled| compiled.name.as_str() == name) {
                Some(compiled) => {
                    cluster.compare_settings(compiled, comparison, &diffs);
                    cluster.compare_guarantees(compiled, &diffs);
                    cluster.new_secrets = new_secrets::new_secrets_line(name, &diffs, comparison);
                    let place = format!("{name}/{}", Hosts.name());
                    if let Some(plan) = compiled
                        .plans
                        .get(Hosts.name())
                        .filter(|_| cluster.state != State::Added)
                    {
                        cluster.user_impact = Some(felt(
                            plan,
                            &disruption(compiled, plan, &compose, comparison),
                        ));
                        cluster.manual_steps =
                            manual_steps(description, &compose, comparison, &place);
                    }
                }
                None => cluster.state = State::Removed,
            }
            cluster
        });
        let costs = costs_by_place(
            &compose,
            &comparison.diffs,
            &previous_settings(description, comparison),
        );
        for target_cost in &costs {
            let mut lines = target_cost.lines.iter().flatten();
            if lines.any(|line| line.severity == Severity::Danger) {
                cleared.remove(target_cost.place.split('/').next().unwrap_or_default());
            }
        }
        let found = dangers_by_cluster_in(description, comparison, renamed, &compose, &cleared);
        let dangers = with_consents(description, found, consents);
        Self {
            clusters: clusters.collect(),
            other_consents: consents.unused(&dangers),
            dangers,
            sealed_changes,
            costs,
            has_base: false,
            orders: orders(description, &compose, comparison),
            undeployed_places: fresh.map(str::to_owned).collect(),
        }
    }

    /// Leaves out the dangers of the clusters that have no data yet.
    pub(crate) fn omit_dangers_of(&mut self, is_undeployed: impl Fn(&str) -> bool) {
        let mut clusters = BTreeSet::from_iter(self.dangers.iter().map(|one| one.cluster.clone()));
        clusters.retain(|cluster| is_undeployed(cluster));
        self.dangers.retain(|one| !clusters.contains(&one.cluster));
    }

    pub(crate) fn lacks_consent(&self) -> bool {
        self.dangers.iter().any(|danger| danger.allowed.is_none())
    }

    /// Whether something changes outside the generated files: a consent, or a sealed secret.
    pub(crate) fn has_other_changes(&self) -> bool {
        !self.sealed_changes.is_empty() || !self.other_consents.is_empty()
    }

    /// Whether another version of Lurus wrote the earlier files of a cluster.
    pub(super) fn upgrades_lurus(&self, cluster: &str) -> bool {
        let own = self.clusters.iter().filter(|one| one.name == cluster);
        own.flat_map(|one| &one.settings).any(is_lurus_version)
    }
}

impl ClusterReport {
    fn compare_settings(
        &mut self,
        compiled: &Compiled,
        comparison: &Comparison,
        diffs: &[&FileDiff],
    ) {
        let recorded = comparison.old_text(&format!("{}/{}", self.name, settings::NAME));
        self.state = match recorded {
            Some(_) => State::Changed,
            None if comparison.had_files(&self.name) => State::Unknown,
            None => State::Added,
        };
        if self.state == State::Unknown {
            return;
        }
        let (old, new) = (
            Record::parse(&recorded.unwrap_or_default()),
            &compiled.record,
        );
        self.settings = leaf_changes(&old, new);
        let [before, after] =
            [&old, new].map(|record| BTreeSet::from_iter(record.subjects().cloned()));
        self.added_or_removed = &before ^ &after;
        if self.state == State::Changed {
            self.unexplained =
                unexplained_files(compiled, &self.settings, diffs, &comparison.changes.edited);
            for change in old.changes(new) {
                if let Some(why) = new.irreversible_reason(&change) {
                    self.irreversible.push(format!("{change}: {why}"));
                }
            }
        }
    }

    fn compare_guarantees(&mut self, compiled: &Compiled, diffs: &[&FileDiff]) {
        let path = format!("{}/{}", self.name, guarantees::NAME);
        if let Some(diff) = diffs.iter().find(|diff| diff.path.as_str() == path) {
            let before = Guarantees::parse(diff.before.as_deref().unwrap_or_default());
            self.guarantees = compiled.guarantees.changes_since(&before);
            self.lacks_guarantees = before.facts().next().is_none();
        }
    }
}

fn is_lurus_version(change: &Change) -> bool {
    change.subject == Subject::Cluster && change.option == LURUS_VERSION
}

fn count_files_by_target(diffs: &[&FileDiff]) -> BTreeMap<&'static str, usize> {
    let mut files = BTreeMap::new();
    for diff in diffs {
        let first = diff.path.as_str().split('/').nth(1).unwrap_or_default();
        // The lists in the cluster's folder have their own parts of the report.
        if !first.ends_with(".txt") {
            let mut targets = TARGETS.iter().map(|target| target.name());
            let target = targets.find(|target| *target == first);
            *files.entry(target.unwrap_or("runbook")).or_default() += 1;
        }
    }
    files
}

#[cfg(test)]
mod tests;
