//! The one definition of a danger, for `gen`, `diff`, `rollout` and `up`: a change by which data would be lost, emptied, split or
//! given to a program that cannot read it, or a changed default that could lock clients out or starve them.
//!
//! A cluster that was never written has no data. This module must not depend on any product.

mod consent;
mod files;
mod finding;
mod setting;
mod term;
mod undeployed;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use lurus_spec::Compiled;
use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::report::Diagnostic;
use lurus_spec::settings::{Record, Subject};
use lurus_spec::targets::hosts::shell_line;

pub(crate) use self::consent::Consents;
use self::files::Effects;
pub(crate) use self::files::step_danger;
pub(crate) use self::setting::{image_dangers, is_danger, setting_dangers};
pub(crate) use self::term::{DangerKey, Edit};
pub(crate) use self::undeployed::{is_undeployed, remove_outdated_marks};
use super::renamed::Renamed;
use super::resized::previous_settings;
use super::{Compose, compose_files, relocated};
use crate::repo::description::Description;
use crate::repo::sync::{Comparison, FileDiff};

/// What a danger comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Data,
    ChangedDefault,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Data => "danger to data",
            Self::ChangedDefault => "changed default",
        })
    }
}

/// One change that needs consent.
#[derive(Clone, Debug)]
pub(crate) struct Danger {
    pub(crate) kind: Kind,
    /// The name to allow it with. For a renamed cluster this is the old name, which has the data.
    pub(crate) cluster: String,
    /// `backups keep 14d → 8d`
    pub(crate) text: String,
    /// What happens to the data, or how to keep it.
    pub(crate) advice: Option<String>,
    pub(crate) obstacle: Option<Obstacle>,
    pub(crate) allowed: Option<Allowed>,
    /// What a consent has to name.
    pub(crate) terms: Vec<DangerKey>,
}

impl Danger {
    /// The folder of the target that it is found in, or else its cluster; and its text without that.
    pub(crate) fn place_and_text(&self) -> (&str, &str) {
        let is_placed =
            |(place, _): &(&str, &str)| place.starts_with(&format!("{}/", self.cluster));
        let placed = self.text.split_once(": ").filter(is_placed);
        placed.unwrap_or((&self.cluster, &self.text))
    }

    /// `None` if all targets have it.
    fn target(&self) -> Option<&str> {
        self.place_and_text().0.split('/').nth(1)
    }

    /// What it has in common with the same danger on other hosts and targets, and in other clusters.
    pub(crate) fn dedup_key(&self) -> Vec<String> {
        let terms = self.terms.iter().map(|term| match term {
            DangerKey::Effect(text) => text
                .split_once(": ")
                .map_or(text.as_str(), |(_, rest)| rest)
                .to_owned(),
            DangerKey::Setting(_) | DangerKey::Abandoned => self.text.clone(),
        });
        terms.collect()
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Allowed {
    pub(crate) reason: Option<String>,
}

/// Why consent is not enough for a rollout, with the steps that work.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Obstacle {
    /// The operator prepares the change.
    Manual(String),
    /// It would break the cluster.
    Impossible(String),
}

impl Obstacle {
    pub(crate) fn steps(&self) -> &str {
        let (Self::Manual(steps) | Self::Impossible(steps)) = self;
        steps
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self {
            Self::Manual(_) => "this needs manual steps, and then `rollout --anyway=manual-step`",
            Self::Impossible(_) => "`rollout` refuses this even if it is allowed",
        };
        write!(f, "{what}: {}", self.steps())
    }
}

/// The dangers of one cluster.
pub(crate) struct ClusterDangers {
    /// As in [`Danger::cluster`].
    pub(crate) cluster: String,
    /// The folder of its consents.
    pub(crate) deployed_name: String,
    pub(crate) dangers: Vec<Danger>,
    pub(crate) causes: Vec<Edit>,
    /// What the operator has to know about members that move.
    pub(crate) cautions: BTreeSet<String>,
    pub(crate) findings: Vec<Diagnostic>,
}

/// All dangers of a comparison, allowed or not.
pub(crate) fn dangers(
    description: &Description,
    tree: &FileTree,
    comparison: &Comparison,
    renamed: &[Renamed],
    consents: &Consents,
) -> Vec<Danger> {
    let found = dangers_by_cluster(description, tree, comparison, renamed);
    with_consents(description, found, consents)
}

pub(super) fn with_consents(
    description: &Description,
    found: Vec<ClusterDangers>,
    consents: &Consents,
) -> Vec<Danger> {
    let (mut all, none) = (Vec::new(), Record::default());
    for mut compiled_cluster in found {
        if consents.was_undeployed(&compiled_cluster.cluster) {
            continue;
        }
        let record = find_compiled(description, &compiled_cluster.cluster)
            .map_or(&none, |compiled_cluster| &compiled_cluster.record);
        consents.apply(
            &compiled_cluster.deployed_name,
            record,
            &mut compiled_cluster.dangers,
        );
        all.extend(compiled_cluster.dangers);
    }
    all
}

/// The dangers by cluster, regardless of consents.
pub(crate) fn dangers_by_cluster(
    description: &Description,
    tree: &FileTree,
    comparison: &Comparison,
    renamed: &[Renamed],
) -> Vec<ClusterDangers> {
    let compose = compose_files(description, tree, comparison);
    dangers_by_cluster_in(description, comparison, renamed, &compose, &BTreeSet::new())
}

/// The same for a caller that has read the compose files, and has found no dangerous step in the clusters `cleared`.
pub(super) fn dangers_by_cluster_in(
    description: &Description,
    comparison: &Comparison,
    renamed: &[Renamed],
    compose: &BTreeMap<TreePath, Compose>,
    cleared: &BTreeSet<&str>,
) -> Vec<ClusterDangers> {
    let earlier = previous_settings(description, comparison);
    let mut by_cluster: BTreeMap<&str, Vec<&FileDiff>> = BTreeMap::new();
    for diff in &comparison.diffs {
        let cluster = diff.path.as_str().split('/').next().unwrap_or_default();
        by_cluster.entry(cluster).or_default().push(diff);
    }
    by_cluster.retain(|cluster, _| comparison.had_files(cluster));
    let all = by_cluster.into_iter().filter_map(|(cluster, diffs)| {
        let compiled = find_compiled(description, cluster);
        let found = match cleared.contains(cluster) {
            true => Effects::default(),
            false => Effects::of(compiled, compose, &diffs, &earlier),
        };
        let has_data = !found.steps.is_empty();
        let Some(compiled) = compiled else {
            let finding = finding::removed_cluster_finding(cluster, &found);
            return has_data
                .then(|| ClusterDangers::abandoned(cluster, "is no longer described", finding));
        };
        if let Some(renamed) = renamed
            .iter()
            .find(|renaming| renaming.to == cluster && !renaming.keeps_name)
        {
            let finding = finding::empty_start_finding(
                renamed,
                &found,
                description.all_clusters.get(cluster),
            );
            let how = format!("is now called {cluster}");
            return has_data.then(|| ClusterDangers::abandoned(&renamed.from, &how, finding));
        }
        ClusterDangers::of(
            compiled,
            earlier.get(cluster).map(|(before, _)| before),
            &found,
        )
    });
    all.collect()
}

fn find_compiled<'d>(description: &'d Description, cluster: &str) -> Option<&'d Compiled> {
    let mut all = description.compiled.iter();
    all.find(|compiled| compiled.name.as_str() == cluster)
}

impl ClusterDangers {
    fn of(compiled: &Compiled, before: Option<&Record>, found: &Effects) -> Option<Self> {
        let changes = before.map(|before| before.changes(&compiled.record));
        let changes = changes.unwrap_or_default();
        let mut dangers = setting_dangers(compiled, &changes);
        let steps = found.steps.iter();
        dangers.extend(steps.map(|(place, step)| step_danger(compiled, place, step)));
        if dangers.is_empty() {
            return None;
        }
        let cluster = compiled.name.as_str();
        let (defaults, changes): (Vec<_>, Vec<_>) = changes
            .into_iter()
            .partition(|change| change.changed_default.is_some());
        let causes = finding::causes(found, &changes);
        // An option that is usually cheap to change may be the only cause.
        let edits = changes.iter().filter(|change| {
            let is_own = matches!(&change.subject, Subject::Component(name) if found.components.contains(name));
            is_own && change.before.is_some()
        });
        let edits = edits
            .filter(|_| causes.is_empty())
            .chain(causes.iter().copied());
        let cautions = before.map(|before| relocated::cautions(compiled, before));
        let cautions = cautions.unwrap_or_default();
        let of_data = dangers
            .iter()
            .any(|danger| danger.kind == Kind::Data)
            .then(|| {
                let finding = finding::endangered_data_finding(cluster, found, &causes, &dangers);
                cautions.iter().cloned().fold(finding, Diagnostic::note)
            });
        let defaults = defaults.iter().filter(|change| is_danger(change));
        let of_defaults =
            defaults.filter_map(|change| finding::changed_default_finding(cluster, change));
        Some(Self {
            cluster: compiled.name.to_string(),
            deployed_name: compiled.deployed_name().to_owned(),
            dangers,
            causes: edits.map(Edit::of).collect(),
            findings: of_data.into_iter().chain(of_defaults).collect(),
            cautions,
        })
    }

    fn abandoned(cluster: &str, how: &str, finding: Diagnostic) -> Self {
        let danger = Danger {
            kind: Kind::Data,
            cluster: cluster.to_owned(),
            text: format!("cluster {cluster} {how}, and its data is left behind"),
            advice: Some("its containers keep running until you stop them".to_owned()),
            obstacle: None,
            allowed: None,
            terms: vec![DangerKey::Abandoned],
        };
        Self {
            cluster: cluster.to_owned(),
            deployed_name: cluster.to_owned(),
            dangers: vec![danger],
            causes: Vec::new(),
            cautions: BTreeSet::new(),
            findings: vec![finding],
        }
    }
}

/// The command that allows changes that endanger the data of these clusters, and of no others.
pub(crate) fn allow_command<'n>(clusters: impl IntoIterator<Item = &'n str>) -> String {
    let clusters: Vec<&str> = clusters.into_iter().collect();
    format!("cargo xtask gen --allow-danger={}", clusters.join(","))
}

/// The command that allows dangers of one cluster whose files `gen` has written already.
pub(crate) fn allow_generated_command(dangers: &[&Danger]) -> String {
    let mut command = allow_command(dangers.first().map(|danger| danger.cluster.as_str()));
    for term in BTreeSet::from_iter(dangers.iter().flat_map(|danger| &danger.terms)) {
        command += &format!(" --change {}", shell_line(&[&term.to_string()]));
    }
    command
}
