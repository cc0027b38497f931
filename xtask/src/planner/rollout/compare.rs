//! How today's files differ from those that the hosts run with.
//!
//! In: the hosts as they answered. Out: the same comparison that `diff` makes of two commits.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::file_tree::TreePath;
use lurus_spec::plan::{Cost, Platform as _, Steps};
use lurus_spec::settings::{NAME, Record};
use lurus_spec::targets::compose::{ComposeFile, ComposeService, is_compose_file};
use lurus_spec::targets::hosts::Hosts;

use crate::changes::{Compose, automatic_steps, compose_files, manual_steps};
use crate::observe::facts::{COMPOSE_FILE, HostFacts};
use crate::observe::former_hosts::with_aliases;
use crate::observe::hosts::Observed;
use crate::repo::description::Description;
use crate::repo::sync::{Baseline, Comparison};
use crate::system::outcome::Failure;

/// All that a plan needs of the files, read and compared once. It depends only on each host's `runs`, `attempts`, `applied` and mark `first`,
/// and on the names of former hosts.
pub(crate) struct Differences {
    pub(super) comparison: Comparison,
    pub(super) compose: BTreeMap<TreePath, Compose>,
    /// The steps that only a person can do.
    pub(super) manual_steps: BTreeSet<String>,
    /// By member, the commands for its changed settings.
    pub(super) settings_commands: BTreeMap<String, BTreeSet<Steps>>,
    /// The description that the hosts were deployed with.
    pub(super) deployed_record: Record,
    /// For each host with an unfinished rollout, today's Compose file, and whether that rollout was of another description.
    pub(super) unfinished: BTreeMap<String, (ComposeFile, bool)>,
}

impl Differences {
    pub(crate) fn of(description: &Description, observed: &Observed) -> Result<Self, Failure> {
        let compiled = &description.compiled[0];
        let mut comparison = compare(description, observed, false)?;
        let mut compose = compose_files(description, &compiled.tree, &comparison);
        let manual = manual_steps(description, &compose, &comparison, &hosts_prefix(compiled));
        let unfinished = observed
            .hosts
            .iter()
            .filter(|(_, facts)| facts.is_unfinished);
        let unfinished = BTreeMap::from_iter(unfinished.map(|(host, facts)| {
            let installed = facts
                .attempted_files
                .first()
                .and_then(|files| files.get(NAME));
            let was_other = installed
                .is_some_and(|text| !Record::parse(text).changes(&compiled.record).is_empty());
            (host.clone(), (compose_file(compiled, host), was_other))
        }));
        if has_other_attempts(compiled, observed) {
            comparison = compare(description, observed, true)?;
            compose = compose_files(description, &compiled.tree, &comparison);
        }
        let before = comparison.old_text(&format!("{}/{NAME}", compiled.name));
        let before = Record::parse(&before.unwrap_or_default());
        Ok(Self {
            settings_commands: automatic_steps(&comparison, &hosts_prefix(compiled)),
            comparison,
            compose,
            manual_steps: manual,
            deployed_record: before,
            unfinished,
        })
    }
}

/// Whether an unfinished rollout has installed another version of a file than today's.
fn has_other_attempts(compiled: &Compiled, observed: &Observed) -> bool {
    let prefix = hosts_prefix(compiled);
    compiled.tree.iter().any(|(path, today)| {
        let relative_path = path.as_str().strip_prefix(&prefix);
        let Some((host, relative_path)) = relative_path.and_then(|path| path.split_once('/'))
        else {
            return false;
        };
        let mut attempts = observed
            .hosts
            .get(host)
            .into_iter()
            .flat_map(|facts| &facts.attempted_files);
        attempts.any(|files| {
            files
                .get(relative_path)
                .is_some_and(|text| *text != today.text)
        })
    })
}

/// The beginning of the paths of the hosts' files.
pub(super) fn hosts_prefix(compiled: &Compiled) -> String {
    format!("{}/{}/", compiled.name, Hosts.name())
}

/// Today's Compose file of a host.
pub(super) fn compose_file(compiled: &Compiled, host: &str) -> ComposeFile {
    let path = TreePath::new(&format!("{}{host}/{COMPOSE_FILE}", hosts_prefix(compiled)));
    let file = path.ok().and_then(|path| compiled.tree.get(&path));
    file.and_then(|file| ComposeFile::parse(&file.text).ok())
        .unwrap_or_default()
}

/// How today's files differ from those of the last finished rollout. `with_attempts`, a file that is the same as then is compared
/// with what unfinished rollouts have installed since.
pub(crate) fn compare(
    description: &Description,
    observed: &Observed,
    with_attempts: bool,
) -> Result<Comparison, Failure> {
    let (compiled, hosts) = (&description.compiled[0], &observed.hosts);
    let (tree, prefix) = (&compiled.tree, hosts_prefix(compiled));
    let record = format!("{}/{NAME}", compiled.name);
    let mut files = Vec::new();
    for (path, file) in tree.iter() {
        let host = path
            .as_str()
            .strip_prefix(&prefix)
            .and_then(|path| path.split_once('/'));
        let is_asked = host.is_some_and(|(host, _)| hosts.contains_key(host));
        if !is_asked && path.as_str() != record {
            files.push((
                path.clone(),
                file.text.clone().into_bytes(),
                file.executable,
            ));
        }
    }
    if let (Some(text), Ok(path)) = (deployed_settings(compiled, hosts), TreePath::new(&record)) {
        let text = with_aliases(&text, &observed.former_hosts);
        files.push((path, text.into_bytes(), false));
    }
    for (host, facts) in hosts {
        for (relative_path, mut text) in
            facts.running_files.iter().filter(|(path, _)| *path != NAME)
        {
            let Ok(path) = TreePath::new(&format!("{prefix}{host}/{relative_path}")) else {
                continue;
            };
            let today = tree.get(&path);
            // The containers themselves show which Compose file they were made from.
            if with_attempts
                && !is_compose_file(relative_path)
                && today.is_some_and(|file| file.text == *text)
            {
                let mut attempts = facts
                    .attempted_files
                    .iter()
                    .filter_map(|files| files.get(relative_path));
                text = attempts.find(|other| *other != text).unwrap_or(text);
            }
            // Whether it may be executed changes nothing that runs.
            let executable = today.is_some_and(|file| file.executable);
            // Without a record of what is loaded, whatever can be reloaded is.
            let is_unknown = facts
                .loaded_files
                .as_ref()
                .is_some_and(|known| known.is_empty())
                && relative_path.starts_with("config/")
                && today.is_some_and(|file| {
                    file.text == *text && matches!(file.impact.cost, Cost::Reload(_))
                });
            let text = if is_unknown { "" } else { text.as_str() };
            files.push((path, text.as_bytes().to_vec(), executable));
        }
    }
    Ok(Baseline::from_commit(files).compare(tree, &description.scope, false)?)
}

/// The settings that the hosts were described with. If somebody has copied the files in another way, they are not there, and those
/// of today stand for them, but for components that no host has.
fn deployed_settings(compiled: &Compiled, hosts: &BTreeMap<String, HostFacts>) -> Option<String> {
    // A new host has only those of the rollout that is bringing it in.
    let mut kept = Vec::from_iter(hosts.values());
    kept.sort_by_key(|facts| facts.marks.contains("first"));
    let kept = kept
        .into_iter()
        .find_map(|facts| facts.running_files.get(NAME).cloned());
    if kept.is_some() {
        return kept;
    }
    let services = hosts
        .values()
        .flat_map(|facts| facts.running_services.services.values());
    let facts: BTreeSet<&str> = services.filter_map(ComposeService::component).collect();
    if facts.is_empty() {
        return None;
    }
    let text = compiled.record.to_string();
    let lines = text.lines().filter(|line| {
        let component = line.strip_prefix("component ");
        let name = component.and_then(|rest| rest.split(' ').next());
        name.is_none_or(|name| facts.contains(name))
    });
    Some(lines.map(|line| format!("{line}\n")).collect())
}
