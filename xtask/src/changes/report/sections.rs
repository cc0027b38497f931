//! The lines that the terminal and the comment have in common. What several clusters or subjects share stands once.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::guarantees;
use lurus_spec::settings::{Change, NAME, Subject};

use super::{ClusterReport, Report, State, is_lurus_version};
use crate::changes::danger::{Kind as DangerKind, allow_command, allow_generated_command};
use crate::changes::effect::join_ranges;
use crate::changes::excerpt::{abridge_pair, escape_control_chars};
use crate::system::terminal::pluralize;

/// Lines under a title. Only the lines have users' text.
pub(super) struct Section {
    pub(super) title: String,
    pub(super) lines: Vec<String>,
}

impl Section {
    /// `None` without lines.
    fn new(title: &str, lines: impl IntoIterator<Item = String>) -> Option<Self> {
        let lines = Vec::from_iter(lines.into_iter().map(|line| escape_control_chars(&line)));
        (!lines.is_empty()).then(|| Self {
            title: title.to_owned(),
            lines,
        })
    }
}

/// The values of each key, in the order in which the keys first appear.
fn group_by_key<K: Ord + Clone, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut indices = BTreeMap::new();
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        let index = *indices.entry(key.clone()).or_insert(groups.len());
        match groups.get_mut(index) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

fn join_names<'n>(names: impl IntoIterator<Item = &'n str>) -> String {
    join_ranges(&Vec::from_iter(BTreeSet::from_iter(names)))
}

impl Report {
    /// What a reviewer must not miss. No format cuts these.
    pub(super) fn risks(&self) -> Vec<Section> {
        let mut sections = self.guarantees(true);
        for (title, kind) in [
            ("Data is in danger", DangerKind::Data),
            ("Defaults change", DangerKind::ChangedDefault),
        ] {
            sections.extend(Section::new(title, self.danger_lines(kind)));
        }
        sections.extend(Section::new(
            "Consent to other dangers",
            self.other_consents.clone(),
        ));
        sections.extend(Section::new(
            "Sealed secrets change",
            self.sealed_changes.clone(),
        ));
        let secrets = self
            .clusters
            .iter()
            .filter_map(|one| one.new_secrets.clone());
        sections.extend(Section::new("Kubernetes needs new Secrets", secrets));
        sections
    }

    /// Each danger once, after all its places. Those with the same consent and advice stand together, above these.
    fn danger_lines(&self, kind: DangerKind) -> Vec<String> {
        let of_kind = || self.dangers.iter().filter(|danger| danger.kind == kind);
        let dangers = of_kind().map(|danger| {
            let consent = match danger.allowed.as_ref().map(|allowed| &allowed.reason) {
                Some(Some(reason)) => format!("allowed: {reason}"),
                Some(None) => "allowed, without a reason".to_owned(),
                None => "not allowed: this change comes with no consent".to_owned(),
            };
            let obstacle = danger.obstacle.as_ref().map(ToString::to_string);
            let notes = [Some(consent), danger.advice.clone(), obstacle];
            ((notes, danger.dedup_key()), danger.place_and_text())
        });
        let dangers = group_by_key(dangers)
            .into_iter()
            .map(|((notes, _), alike)| {
                let places = join_names(alike.iter().map(|(place, _)| *place));
                (notes, format!("{places}: {}", alike[0].1))
            });
        let mut lines = Vec::new();
        for (notes, texts) in group_by_key(dangers) {
            lines.extend(texts);
            lines.extend(notes.iter().flatten().map(|note| format!("  {note}")));
        }
        let missing = of_kind().filter(|danger| danger.allowed.is_none());
        for (cluster, dangers) in
            group_by_key(missing.map(|danger| (danger.cluster.as_str(), danger)))
        {
            lines.push(format!(
                "To allow this for {cluster}, run this and commit consent/:"
            ));
            lines.push(match self.has_base {
                true => format!("  {}", allow_generated_command(&dangers)),
                false => format!("  {}", allow_command([cluster])),
            });
        }
        lines
    }

    /// What the change means for users: during the rollout, and when a host fails. No format cuts these either.
    pub(super) fn user_impact(&self) -> Vec<Section> {
        let outages = self.clusters.iter().flat_map(|cluster| {
            let changes = cluster.guarantees.iter();
            let outages = changes.filter_map(guarantees::Change::new_outage);
            outages.map(|outage| format!("{}: {outage}", cluster.name))
        });
        let outages = Section::new("Outages that the claims accept", outages);
        self.rollout_impact().into_iter().chain(outages).collect()
    }

    /// A line for the clusters whose users will feel the same.
    fn rollout_impact(&self) -> Option<Section> {
        let clusters = self.clusters.iter().filter_map(|cluster| {
            let closed = cluster
                .guarantees
                .iter()
                .filter(|change| change.starts_maintenance());
            let closed = closed.filter_map(|change| change.subject.split_once('/'));
            let mut clauses = Vec::from_iter(
                closed.map(|(_, site)| format!("{site} answers 503 until its maintenance ends")),
            );
            let changes_k3s = cluster.state == State::Changed && cluster.files.contains_key("k3s");
            if cluster.user_impact.is_none() && !changes_k3s {
                return None;
            }
            clauses.extend(cluster.user_impact.iter().flatten().cloned());
            let revoked = cluster.guarantees.iter().filter(|one| revokes_access(one));
            let revoked = BTreeSet::from_iter(revoked.map(|change| &change.subject));
            clauses.extend(
                revoked
                    .iter()
                    .map(|name| format!("who may connect to {name} changes")),
            );
            let access = cluster
                .guarantees
                .iter()
                .filter(|change| change.changes_access());
            let sites = access.filter_map(|change| Some(change.subject.split_once('/')?.1));
            let sites = BTreeSet::from_iter(sites);
            clauses.extend(
                sites
                    .iter()
                    .map(|site| format!("who may use {site} changes")),
            );
            if changes_k3s {
                if clauses.is_empty() && cluster.user_impact.is_some() {
                    clauses.push("nothing on hosts".to_owned());
                }
                clauses.push("on k3s, only `rollout --plan` can tell".to_owned());
            }
            let line = if clauses.is_empty() {
                "nothing".to_owned()
            } else {
                clauses.join("; ")
            };
            Some((line, cluster.name.as_str()))
        });
        let lines = group_by_key(clusters).into_iter();
        Section::new(
            "What users will feel",
            lines.map(|(line, clusters)| format!("{}: {line}", join_names(clusters))),
        )
    }

    pub(super) fn manual_steps(&self) -> Option<Section> {
        let steps = self.clusters.iter().flat_map(|cluster| {
            // Each host has the same step for its own member.
            let alike = cluster
                .manual_steps
                .iter()
                .map(|step| step.split_once(' ').unwrap_or_default());
            let alike = group_by_key(alike.map(|(member, step)| (step, member))).into_iter();
            alike.map(|(step, members)| {
                (
                    format!("{} {step}", join_names(members)),
                    cluster.name.as_str(),
                )
            })
        });
        let lines = group_by_key(steps).into_iter();
        Section::new(
            "Manual work",
            lines.map(|(step, clusters)| format!("{}: {step}", join_names(clusters))),
        )
    }

    /// The guarantees that weaken, or the other changed ones.
    pub(super) fn guarantees(&self, weaken: bool) -> Vec<Section> {
        let mut all = Vec::new();
        for cluster in &self.clusters {
            for change in cluster
                .guarantees
                .iter()
                .filter(|one| one.weakens == weaken && one.new_outage().is_none())
            {
                let sentence = change.to_string();
                let rest = sentence.strip_prefix(&change.subject).unwrap_or(&sentence);
                let rest = match (&change.title, &change.new) {
                    (Some(title), Some(new)) if change.old.is_none() => {
                        format!(": {title} ({})", warning(new))
                    }
                    _ => rest.to_owned(),
                };
                all.push((
                    (change.kind, rest, change.subject.as_str()),
                    cluster.name.as_str(),
                ));
            }
        }
        let all = group_by_key(all).into_iter();
        let all = all
            .map(|((kind, rest, subject), clusters)| ((join_names(clusters), kind, rest), subject));
        let lines = group_by_key(all)
            .into_iter()
            .map(|((clusters, kind, rest), subjects)| {
                (
                    clusters,
                    format!("{kind:<10}  {}{rest}", join_names(subjects)),
                )
            });
        let title = match weaken {
            true => "Guarantees that weaken",
            false => "Other changed guarantees",
        };
        let sections = group_by_key(lines).into_iter();
        sections
            .filter_map(|(clusters, lines)| Section::new(&format!("{title} in {clusters}"), lines))
            .collect()
    }

    /// What happens to whole clusters, every changed setting, and the files that none explains.
    pub(super) fn causes(&self) -> Vec<Section> {
        let notes = self.clusters.iter().flat_map(ClusterReport::notes);
        let unexplained = self.clusters.iter().flat_map(|one| one.unexplained.clone());
        let mut sections = Vec::from_iter(Section::new("Clusters", notes));
        sections.extend(self.settings());
        sections.extend(Section::new(
            "No setting explains these files: look for a hand edit, or for changed code of a component",
            unexplained,
        ));
        sections
    }

    fn settings(&self) -> Vec<Section> {
        let mut all = Vec::new();
        for cluster in &self.clusters {
            for change in &cluster.settings {
                let words =
                    SettingChange::of(change, cluster.added_or_removed.contains(&change.subject));
                all.push(((words, &change.subject), (cluster.name.as_str(), change)));
            }
        }
        let all = group_by_key(all)
            .into_iter()
            .flat_map(|((words, _), found)| {
                let clusters = join_names(found.iter().map(|(cluster, _)| *cluster));
                let key = (clusters, words);
                found
                    .into_iter()
                    .map(move |(_, change)| (key.clone(), change))
            });
        let lines = group_by_key(all).into_iter();
        let lines = lines.map(|((clusters, words), changes)| (clusters, words.line(&changes)));
        let sections = group_by_key(lines).into_iter();
        sections
            .filter_map(|(clusters, lines)| Section::new(&format!("Settings of {clusters}"), lines))
            .collect()
    }
}

/// `L1412 for parameter[autovacuum]`, with the reason if it is accepted. The title says more than the remark of another one.
fn warning(statement: &str) -> String {
    let (text, remark) = statement.split_once("  # ").unwrap_or((statement, ""));
    let text = text.split_once("warning ").map_or(text, |(_, rest)| rest);
    match text.strip_suffix(" as accepted") {
        Some(text) => format!("{text}, accepted: {remark}"),
        None => text.to_owned(),
    }
}

/// A changed setting without its subject's name and its place.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct SettingChange {
    /// `host `
    kind: &'static str,
    /// ` memory 8GiB → 16GiB`
    difference: String,
    /// `; anna loses its login`. The option's own cost is only its worst case, so the steps have the costs.
    effect: String,
}

impl SettingChange {
    fn of(change: &Change, is_added_or_removed: bool) -> Self {
        let option = &change.option;
        let is_detail = is_added_or_removed && !option.is_empty();
        let difference = match (&change.before, &change.after) {
            _ if is_lurus_version(change) => change.difference(),
            _ if change.changed_default.is_some() => change.display_for(""),
            (None, Some(new)) if is_detail => format!(" {option} = {new}"),
            (Some(old), None) if is_detail => format!(" {option} was {old}"),
            (None, Some(new)) if !option.is_empty() => format!(" {option} added: {new}"),
            (Some(old), None) if !option.is_empty() => format!(" {option} removed: {old}"),
            // The difference of a list has only the items that come and go.
            (Some(old), Some(new)) if option != "on" => {
                let [old, new] = abridge_pair(old, new);
                let space = if option.is_empty() { "" } else { " " };
                format!("{space}{option} {old} → {new}")
            }
            _ => change.display_for(""),
        };
        let note = change.instead.as_ref();
        let effect = note.map_or_default(|note| format!("; {note}"));
        let kind = match change.subject {
            Subject::Cluster if is_lurus_version(change) => "Lurus",
            Subject::Cluster => "cluster",
            Subject::Component(_) => "",
            Subject::Host(_) => "host ",
            Subject::Image(_) => "image ",
            Subject::Network(_) => "network ",
        };
        Self {
            kind,
            difference,
            effect,
        }
    }

    /// `redis max_memory 768MiB → 1GiB (spec/minimal.rs:61)`
    fn line(&self, changes: &[&Change]) -> String {
        let names = join_names(
            changes
                .iter()
                .map(|change| kind_and_name(&change.subject).1),
        );
        let Self {
            kind,
            difference,
            effect,
        } = self;
        format!("{kind}{names}{difference}{}{effect}", locations(changes))
    }
}

pub(super) fn kind_and_name(subject: &Subject) -> (&'static str, &str) {
    match subject {
        Subject::Cluster => ("cluster", ""),
        Subject::Component(name) => ("component", name),
        Subject::Host(name) => ("host", name),
        Subject::Image(name) => ("image", name),
        Subject::Network(name) => ("network", name),
    }
}

/// ` (spec/lib.rs:12, 40)`; empty for values that were removed.
fn locations(changes: &[&Change]) -> String {
    const MAX_LISTED: usize = 8;
    let mut files: BTreeMap<&str, BTreeSet<u32>> = BTreeMap::new();
    for origin in changes.iter().filter_map(|change| change.origin.as_ref()) {
        files.entry(&origin.file).or_default().insert(origin.line);
    }
    let places = files.iter().map(|(file, lines)| {
        let first = Vec::from_iter(lines.iter().take(MAX_LISTED).map(u32::to_string)).join(", ");
        match lines.len().saturating_sub(MAX_LISTED) {
            0 => format!("{file}:{first}"),
            more => format!("{file}:{first} and {more} more"),
        }
    });
    match files.is_empty() {
        true => String::new(),
        false => format!(" ({})", Vec::from_iter(places).join("; ")),
    }
}

impl ClusterReport {
    fn notes(&self) -> Vec<String> {
        let name = &self.name;
        let state = match self.state {
            State::Changed => None,
            State::Added => Some(format!("{name} is new")),
            State::Removed => Some(format!("{name} is no longer described")),
            State::Unknown => Some(format!(
                "{name}: its previous settings are unknown: {name}/{NAME} is missing"
            )),
        };
        let renamed = self
            .renamed_from
            .as_ref()
            .map(|was| format!("{name} was called {was}"));
        let guarantees = self.lacks_guarantees.then(|| {
            let file = lurus_spec::guarantees::NAME;
            format!("{name} has no earlier guarantees to compare with: read {name}/{file}")
        });
        [state, renamed, guarantees].into_iter().flatten().collect()
    }

    /// `hosts: 9 files; local: 1 file`
    pub(super) fn file_counts(&self) -> String {
        let files = self.files.iter();
        let files =
            files.map(|(target, number)| format!("{target}: {}", pluralize(*number, "file")));
        Vec::from_iter(files).join("; ")
    }
}

/// Whether a port no longer admits a network outside the cluster: `allows postgresql from 172.22.9.0/24` is gone.
fn revokes_access(change: &guarantees::Change) -> bool {
    let removed = change.old.as_deref().filter(|_| change.new.is_none());
    let source = removed.and_then(|line| line.strip_prefix("allows ")?.split_once(" from "));
    let is_network = |source: &str| source.starts_with("anyone") || source.contains('/');
    !change.subject.contains('/') && source.is_some_and(|(_, source)| is_network(source))
}
