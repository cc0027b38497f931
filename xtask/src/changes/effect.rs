//! Finds out how a change affects running services. Input: the old and the new compose project, and the changed files.
//! Output: a line for each step.
//!
//! Compose files are compared service by service, because the whole file changes whenever one of its services does. This
//! module must not depend on any product: each component defines what a change of its files costs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::repo::sync::{FileDiff, Kind};
use lurus_spec::file_tree::Impact;
use lurus_spec::plan::Cost;
use lurus_spec::targets::compose::{ComposeFile, ComposeService};
use serde_json::Value;

use super::key_costs::costs;

/// A compose file, or all compose files of a folder together.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProjectFiles {
    services: BTreeMap<String, ComposeService>,
    networks: BTreeMap<String, Value>,
    /// The cost of giving services other addresses.
    pub(super) address_costs: BTreeMap<String, Cost>,
    /// The cost of changing single keys, if it is more than a new container.
    costs: BTreeMap<String, Cost>,
}

/// One line of the list of steps.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Line {
    pub(super) severity: Severity,
    /// The affected services, the cause and the instructions.
    pub(super) text: String,
    /// Whether only a person can do it.
    pub(super) is_manual: bool,
}

impl Line {
    pub(super) fn new(severity: Severity, text: String) -> Self {
        Self {
            severity,
            text,
            is_manual: severity == Severity::Procedure,
        }
    }
}

/// The kinds of steps, from the most dangerous to the mildest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    /// Data or identity would be lost, emptied or split.
    Danger,
    /// Steps across the whole cluster, in a fixed order.
    Procedure,
    /// Containers that are stopped and not started again, and objects that are no longer described.
    Removed,
    Recreate,
    Restart,
    Reload,
    /// Objects and files that take effect while everything keeps running.
    Apply,
    New,
    /// Files that no running program reads.
    Nothing,
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Severity::Danger => "danger",
            Severity::Procedure => "procedure",
            Severity::Removed => "removed",
            Severity::Recreate => "recreate",
            Severity::Restart => "restart",
            Severity::Reload => "reload",
            Severity::Apply => "apply",
            Severity::New => "new",
            Severity::Nothing => "no effect",
        })
    }
}

/// The end of the name of the label that holds the digest of a compose service's files.
pub(super) const DIGEST_LABEL_SUFFIX: &str = ".config";

impl ProjectFiles {
    /// Reads a compose file. The error is the message of the parser.
    pub(crate) fn read(text: &str) -> Result<Self, String> {
        let mut file =
            ComposeFile::parse(&without_hints(&crate::system::ports::without_offset(text)))?;
        // Compose keeps a container whose pull policy changes.
        for service in file.services.values_mut() {
            if let Some(keys) = service.0.as_object_mut() {
                keys.remove("pull_policy");
            }
        }
        Ok(Self {
            services: file.services,
            networks: file.networks,
            ..Self::default()
        })
    }

    /// Combines compose files that are started together.
    pub(super) fn combine<'a>(files: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut whole = Self::default();
        for file in files.into_iter().cloned() {
            whole.services.extend(file.services);
            whole.networks.extend(file.networks);
            whole.address_costs.extend(file.address_costs);
            whole.costs.extend(file.costs);
        }
        whole
    }

    /// Adds the known costs of single keys of one of the project's files.
    pub(super) fn with_costs(mut self, impact: &Impact) -> Self {
        self.costs.extend(impact.keys.clone());
        self
    }

    /// Whether this project has a service that is new or changed compared with `before`.
    pub(super) fn recreates(&self, before: &Self, service: &str) -> bool {
        let now = self.services.get(service);
        now.is_some() && now != before.services.get(service)
    }

    /// Whether this project has another definition of a service that `before` has too.
    pub(super) fn replaces(&self, before: &Self) -> bool {
        let mut known = before.services.keys();
        known.any(|service| self.recreates(before, service))
    }

    /// Whether the image of a service is built from this file.
    pub(super) fn builds_from(&self, service: &str, path: &str) -> bool {
        let service = self.services.get(service);
        let folder = service.and_then(|service| service.0["build"]["context"].as_str());
        let inside = folder.and_then(|folder| path.strip_prefix(folder.trim_start_matches("./")));
        inside.is_some_and(|path| path.starts_with('/'))
    }

    /// The components of services that are added, removed or changed in `after`.
    pub(super) fn changed_components(&self, after: &Self) -> BTreeSet<String> {
        self.components(after, |name| {
            self.services.get(name) != after.services.get(name)
        })
    }

    /// The components whose services have different volumes in `after`.
    pub(super) fn endangered_components(&self, after: &Self) -> BTreeSet<String> {
        let volumes = |files: &Self, name: &str| -> BTreeSet<String> {
            let mounts = files.services.get(name).into_iter();
            let mounts = mounts.flat_map(ComposeService::mounts);
            mounts.map(|mount| mount.source.to_owned()).collect()
        };
        self.components(after, |name| volumes(self, name) != volumes(after, name))
    }

    fn components(&self, after: &Self, is_selected: impl Fn(&str) -> bool) -> BTreeSet<String> {
        let services = self.services.iter().chain(&after.services);
        let selected = services.filter(|(name, _)| is_selected(name));
        let components = selected.filter_map(|(_, service)| service.component());
        components.map(str::to_owned).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.services.is_empty()
    }

    pub(super) fn has(&self, service: &str) -> bool {
        self.services.contains_key(service)
    }

    /// The services that `other` does not have.
    pub(super) fn without(&self, other: &Self) -> Vec<&str> {
        let services = self.services.keys().map(String::as_str);
        services.filter(|name| !other.has(name)).collect()
    }
}

/// Removes the hints for missing variables from a compose file: for running services, `${A:?run this}` equals `${A}`.
fn without_hints(text: &str) -> String {
    let mut parts = text.split(":?");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_variable = out.rfind("${").is_some_and(|at| !out[at..].contains('}'));
        match part.find('}').filter(|_| is_variable) {
            Some(end) => out += &part[end..],
            None => out.extend([":?", part]),
        }
    }
    out
}

/// Whether a recipe that existed builds something else now: comments build nothing, and members work as well with a program more than they
/// need.
pub(super) fn changes_image(diff: &FileDiff) -> bool {
    let instructions = |text: &Option<String>| -> Vec<String> {
        let lines = text.iter().flat_map(|text| text.lines());
        let lines = lines.filter(|line| !line.starts_with('#'));
        lines.map(str::to_owned).collect()
    };
    let (mut before, after) = (instructions(&diff.before), instructions(&diff.after));
    before.retain(|line| !line.starts_with("COPY --from=") || after.contains(line));
    diff.before.is_some() && before != after
}

/// The steps that a place needs, the most dangerous first. `files` are the changed files other than compose files, each with
/// its path relative to the folder of the compose files.
pub(super) fn effects(
    old: &ProjectFiles,
    new: &ProjectFiles,
    files: &[(&str, &FileDiff)],
) -> Vec<Line> {
    let mut lines = network_changes(old, new);
    let mut by_service: BTreeMap<&str, BTreeMap<Cost, BTreeSet<String>>> = BTreeMap::new();
    let mut steps: BTreeMap<(&str, Cost), BTreeSet<String>> = BTreeMap::new();
    let mut told: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    let mut applied: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    let mut unread = BTreeSet::new();
    let built = new
        .services
        .iter()
        .filter(|(_, service)| !service.0["build"].is_null());
    let built: Vec<&String> = built.map(|(name, _)| name).collect();
    for (path, diff) in files {
        let name = path.rsplit('/').next().unwrap_or(path).to_owned();
        let is_built = name == "Dockerfile" && diff.before.is_some() && diff.after.is_some();
        if is_built && !changes_image(diff) {
            unread.insert((*path).to_owned());
            continue;
        }
        let mut readers: BTreeMap<&str, Cost> = BTreeMap::new();
        for service in &built {
            if new.builds_from(service, path) {
                readers.insert(service, Cost::Recreate);
            }
        }
        let mut is_told;
        match &diff.impact {
            Some(impact) => {
                // A new service says enough about the files that only it has.
                let is_new = |service: &String| {
                    !old.services.contains_key(service) && new.services.contains_key(service)
                };
                is_told = !impact.workloads.is_empty() && impact.workloads.iter().all(is_new);
                for (cost, keys) in costs(diff, impact) {
                    // Such a file needs no step because its readers load it on each use.
                    let is_applied = cost == Cost::Nothing && impact.cost == Cost::Nothing;
                    is_told |= cost != Cost::Nothing;
                    for workload in &impact.workloads {
                        if is_applied && !is_new(workload) && !old.is_empty() {
                            applied.entry(workload).or_default().insert(name.clone());
                            is_told = true;
                        }
                        // The service exists but did not have this file before, so it needs a new container and not the
                        // steps for a changed file.
                        let is_first = diff.kind == Kind::Added
                            && old.services.contains_key(workload)
                            && new.services.contains_key(workload);
                        let cost = match is_first {
                            true => cost.clone().min(Cost::Recreate),
                            false => cost.clone(),
                        };
                        if keys.is_empty() || !has_steps(&cost) {
                            let whole = readers.entry(workload).or_default();
                            *whole = whole.clone().max(cost);
                        } else {
                            let keys = keys.iter().map(|key| format!("{key} in {name}"));
                            let severity = steps.entry((workload.as_str(), cost));
                            severity.or_default().extend(keys);
                            told.entry(workload).or_default().insert(name.clone());
                        }
                    }
                    if impact.workloads.is_empty() && cost != Cost::Nothing {
                        lines.push(cost_line(&cost, path, ""));
                    }
                }
            }
            // The folder of a deleted file names the service that read it.
            None => {
                is_told = path.split('/').any(|part| old.services.contains_key(part));
                let remain = path
                    .split('/')
                    .filter(|part| new.services.contains_key(*part));
                readers.extend(remain.map(|service| (service, Cost::Recreate)));
            }
        }
        readers.retain(|_, cost| *cost != Cost::Nothing);
        if readers.is_empty() && !is_told {
            unread.insert((*path).to_owned());
        }
        for (reader, cost) in readers {
            let costs = by_service.entry(reader).or_default();
            costs.entry(cost).or_default().insert(name.clone());
        }
    }
    for (service, definition) in &new.services {
        let Some(before) = old.services.get(service) else {
            continue;
        };
        if before != definition {
            let costs = by_service.entry(service).or_default();
            let mut causes = changed_keys(&before.0, &definition.0);
            if causes.is_empty() && costs.is_empty() {
                // Only the digest of its files changed, and the steps for these files are listed separately.
                causes = told.remove(service.as_str()).unwrap_or_default();
            }
            let moved = new.address_costs.get(service).cloned();
            let whole = moved.unwrap_or(Cost::Recreate);
            costs.entry(whole.clone()).or_default();
            for cause in causes {
                let key = format!("services.{service}.environment.{cause}");
                let cost = new.costs.get(&key).unwrap_or(&whole);
                costs.entry(cost.clone()).or_default().insert(cause);
            }
        }
    }
    let (added, removed) = (new.without(old), old.without(new));
    for (severity, services) in [(Severity::New, &added), (Severity::Removed, &removed)] {
        if !services.is_empty() {
            lines.push(Line::new(severity, join_ranges(services)));
        }
    }
    // A new container reads its files anyway.
    let mut groups: BTreeMap<(Cost, BTreeSet<String>), Vec<&str>> = BTreeMap::new();
    let steps = steps
        .into_iter()
        .map(|((service, cost), causes)| (service, (cost, causes)));
    let files = by_service.into_iter().flat_map(|(service, costs)| {
        let costs = merge_costs(costs).into_iter();
        costs.map(move |key| (service, key))
    });
    for (service, key) in files.chain(steps) {
        if !added.contains(&service) {
            groups.entry(key).or_default().push(service);
        }
    }
    for ((cost, causes), services) in groups {
        let causes: Vec<String> = causes.into_iter().collect();
        let because = format!(" ({})", causes.join(", "));
        lines.push(cost_line(&cost, &join_ranges(&services), &because));
    }
    applied.retain(|service, _| !new.recreates(old, service));
    lines.extend(no_restart_lines(applied));
    if !unread.is_empty() {
        let paths: Vec<String> = unread.into_iter().collect();
        lines.push(Line::new(Severity::Nothing, paths.join(", ")));
    }
    lines.sort_by_key(|line| line.severity);
    lines
}

/// The lines for files that take effect as soon as they are delivered. `applied` has their names by reader.
fn no_restart_lines(applied: BTreeMap<&str, BTreeSet<String>>) -> Vec<Line> {
    let mut readers: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (reader, names) in applied {
        readers
            .entry(Vec::from_iter(names).join(", "))
            .or_default()
            .push(reader);
    }
    let lines = readers.into_iter().map(|(names, readers)| {
        let text = format!(
            "{} ({names}): takes effect without a restart",
            join_ranges(&readers)
        );
        Line::new(Severity::Apply, text)
    });
    lines.collect()
}

/// Combines the costs of one service. The highest cost covers the others, except costs with their own instructions:
/// procedures, dangers, and reloads if no cost is higher.
fn merge_costs(mut costs: BTreeMap<Cost, BTreeSet<String>>) -> Vec<(Cost, BTreeSet<String>)> {
    match costs.keys().next_back() {
        None | Some(Cost::Nothing | Cost::Reload(_)) => costs.into_iter().collect(),
        Some(
            Cost::Restart
            | Cost::Recreate
            | Cost::Steps(_)
            | Cost::Procedure(_)
            | Cost::DataDanger(_),
        ) => {
            let Some((highest_cost, mut causes)) = costs.pop_last() else {
                return Vec::new();
            };
            let (own, covered): (Vec<_>, Vec<_>) =
                costs.into_iter().partition(|(cost, _)| has_steps(cost));
            causes.extend(covered.into_iter().flat_map(|(_, causes)| causes));
            own.into_iter().chain([(highest_cost, causes)]).collect()
        }
    }
}

/// Whether a cost has its own steps, which a higher cost does not replace.
fn has_steps(cost: &Cost) -> bool {
    match cost {
        Cost::Steps(_) | Cost::Procedure(_) | Cost::DataDanger(_) => true,
        Cost::Nothing | Cost::Reload(_) | Cost::Restart | Cost::Recreate => false,
    }
}

/// The line for a cost, with the affected services and the cause.
pub(super) fn cost_line(cost: &Cost, what: &str, because: &str) -> Line {
    let (severity, how) = match cost {
        Cost::Nothing => (Severity::Nothing, None),
        Cost::Reload(how) => (Severity::Reload, Some(how.clone())),
        Cost::Restart => (Severity::Restart, None),
        Cost::Recreate => (Severity::Recreate, None),
        Cost::Steps(steps) => (Severity::Procedure, Some(steps.description.to_string())),
        Cost::Procedure(how) => (Severity::Procedure, Some(how.to_string())),
        Cost::DataDanger(how) => (Severity::Danger, Some(how.to_string())),
    };
    let how = how.map_or_default(|how| format!(": {how}"));
    let line = Line::new(severity, format!("{what}{because}{how}"));
    Line {
        is_manual: line.is_manual && !matches!(cost, Cost::Steps(_)),
        ..line
    }
}

/// Networks that change. An engine cannot change a network while containers are connected to it.
fn network_changes(old: &ProjectFiles, new: &ProjectFiles) -> Vec<Line> {
    let all = new.networks.iter();
    let changed = all.filter(|(name, now)| old.networks.get(*name).is_some_and(|old| old != *now));
    let lines = changed.map(|(network, _)| {
        let why = "run `down` and `up`, because every service has to disconnect from it first";
        Line::new(
            Severity::Procedure,
            format!("network {network} is recreated: {why}"),
        )
    });
    lines.collect()
}

/// The keys in which two definitions of a service differ; for variables and labels, their names. The digest of the files is
/// left out, because the changed files are listed anyway.
fn changed_keys(before: &Value, after: &Value) -> BTreeSet<String> {
    let mut keys = BTreeSet::new();
    for key in keys_of(before).chain(keys_of(after)) {
        let (before, after) = (&before[key], &after[key]);
        if before == after {
            continue;
        }
        match key {
            "environment" | "labels" => keys.extend(
                keys_of(before)
                    .chain(keys_of(after))
                    .filter(|name| {
                        before[*name] != after[*name] && !name.ends_with(DIGEST_LABEL_SUFFIX)
                    })
                    .map(str::to_owned),
            ),
            key => drop(keys.insert(key.to_owned())),
        }
    }
    keys
}

fn keys_of(value: &Value) -> impl Iterator<Item = &str> {
    value
        .as_object()
        .into_iter()
        .flatten()
        .map(|(key, _)| key.as_str())
}

/// Joins names with consecutive numbers: `redis-1..redis-6, redis-form`.
pub(super) fn join_ranges(names: &[impl AsRef<str>]) -> String {
    let parts = names.iter().map(|name| {
        let name = name.as_ref();
        let numbered = name.rsplit_once('-');
        let numbered = numbered.and_then(|(stem, last)| Some((stem, last.parse::<u32>().ok()?)));
        numbered.map_or((name, None), |(stem, number)| (stem, Some(number)))
    });
    let mut parts: Vec<(&str, Option<u32>)> = parts.collect();
    parts.sort_unstable();
    let runs = parts.chunk_by(|(stem, number), (next_stem, next)| {
        stem == next_stem && number.is_some_and(|number| *next == number.checked_add(1))
    });
    let format_name = |(stem, number): &(&str, Option<u32>)| match number {
        Some(number) => format!("{stem}-{number}"),
        None => (*stem).to_owned(),
    };
    let runs = runs.map(|run| match run {
        [first, _, .., last] => format!("{}..{}", format_name(first), format_name(last)),
        few => few.iter().map(format_name).collect::<Vec<_>>().join(", "),
    });
    runs.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
pub(super) fn texts(lines: &[Line]) -> Vec<String> {
    let lines = lines.iter();
    lines
        .map(|line| format!("{}: {}", line.severity, line.text))
        .collect()
}

#[cfg(test)]
mod tests;
