//! Finds out why files change. Input: the old and the new record of a description, and the changed files. Output: each
//! change of the description, with the number of files and objects of each target that follow from it.
//!
//! A file follows from the changes of the component that owns it. If that component has none, the file follows from the
//! changes of components that its owner is connected with. If these have none either, or if no component owns the file, it
//! follows from any change. If several changes may have caused a file, the module does not guess: the file is counted under
//! all of them together. This module must not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::ir::{Compiled, Plan};
use lurus_spec::literal::Name;
use lurus_spec::plan::Build;
use lurus_spec::record::{Change, NAME, Record, Subject};
use lurus_spec::targets::TARGETS;

use super::danger::gives_room;
use super::effect::ProjectFiles;
use super::objects::Objects;
use crate::sync::FileDiff;
use crate::terminal::count;

/// Changes of the description, and the files that follow from any of them.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Cause {
    /// The changes as text; empty if the description did not change.
    pub(super) changes: Vec<String>,
    /// Whether these are all the changes, and more than one.
    pub(super) everything: bool,
    /// The number of files and objects by target: `hosts: 9 files on 3 hosts; k3s: 1 ConfigMap; local: 7 files`.
    pub(super) files: String,
}

/// A changed file, with the components that own the changed parts.
pub(super) struct Owned<'a> {
    /// The path relative to the folder of the cluster.
    pub(super) path: &'a str,
    pub(super) owners: BTreeSet<String>,
    /// The objects that change in it; `None` if the file does not hold objects.
    pub(super) objects: Option<Objects>,
}

/// The component of each member and group.
pub(super) type Components<'c> = BTreeMap<&'c str, BTreeSet<&'c Name>>;

pub(super) fn components(compiled: &Compiled) -> Components<'_> {
    let mut all = Components::new();
    for plan in compiled.plans.values() {
        let members = plan.members().map(|(of, one)| (&one.name, &of.component));
        // A target that writes a group as one object uses the group's name.
        let groups = plan.workloads.iter().map(|of| (&of.name, &of.component));
        let of_hosts = plan.host_services.iter();
        let of_hosts = of_hosts.map(|service| (&service.member.name, &service.component));
        for (name, component) in members.chain(groups).chain(of_hosts) {
            all.entry(name.as_str()).or_default().insert(component);
        }
    }
    all
}

/// The components that own the changed parts of a file; empty if it does not belong to specific components.
pub(super) fn owners(
    components: &Components<'_>,
    diff: &FileDiff,
    before: &ProjectFiles,
    after: &ProjectFiles,
) -> BTreeSet<String> {
    let of_services = before.changed_components(after);
    if !of_services.is_empty() {
        return of_services;
    }
    let members: BTreeSet<&str> = match &diff.impact {
        Some(impact) => impact.workloads.iter().map(String::as_str).collect(),
        // The folder of a deleted file names the member that read it.
        None => diff.path.as_str().split('/').collect(),
    };
    let known = members.iter().filter_map(|member| components.get(member));
    known.flatten().map(ToString::to_string).collect()
}

/// The causes of the changed files of a cluster, single changes first.
pub(super) fn causes(compiled: &Compiled, old: &Record, files: &[Owned<'_>]) -> Vec<Cause> {
    let sayings = sayings(compiled, &old.changes(&compiled.record));
    let follow_from = |components: &BTreeSet<String>| -> BTreeSet<usize> {
        let may_be = |saying: &Saying| match &saying.about {
            Some(about) => !about.is_disjoint(components),
            None => true,
        };
        let all = sayings.iter().enumerate();
        all.filter(|(_, saying)| may_be(saying))
            .map(|(number, _)| number)
            .collect()
    };
    let of_a_component = |causes: &BTreeSet<usize>| {
        let mut causes = causes.iter();
        causes.any(|number| sayings[*number].about.is_some())
    };
    let mut groups: BTreeMap<BTreeSet<usize>, Vec<&Owned<'_>>> = BTreeMap::new();
    for file in files.iter().filter(|file| file.path != NAME) {
        let mut from = follow_from(&file.owners);
        if !of_a_component(&from) {
            let plans = compiled.plans.values();
            let near = plans.flat_map(|plan| neighbours(plan, &file.owners));
            from = follow_from(&near.collect());
        }
        if !of_a_component(&from) {
            from = (0..sayings.len()).collect();
        }
        groups.entry(from).or_default().push(file);
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(from, _)| from.len());
    groups
        .into_iter()
        .map(|(from, files)| Cause {
            everything: from.len() > 1 && from.len() == sayings.len(),
            changes: from
                .iter()
                .map(|number| sayings[*number].line.clone())
                .collect(),
            files: counted(compiled, &files),
        })
        .collect()
}

/// One change, of one subject or identical for several components.
struct Saying {
    /// `redis max_memory 768MiB → 1GiB (spec/minimal.rs:61); costs a new container`
    line: String,
    /// The components that it may affect; `None` if it may affect any.
    about: Option<BTreeSet<String>>,
}

/// Groups identical changes. A host that is added to a list from which many components are placed is one change, not many.
fn sayings(compiled: &Compiled, changes: &[Change]) -> Vec<Saying> {
    let mut alike: Vec<Vec<&Change>> = Vec::new();
    for change in changes {
        let same = alike.iter_mut().find(|group| {
            let first = group[0];
            let words = |of: &Change| (of.option.clone(), of.difference(), of.cost);
            let of_components = |of: &Change| matches!(of.subject, Subject::Component(_));
            of_components(first) && of_components(change) && words(first) == words(change)
        });
        match same {
            Some(group) => group.push(change),
            None => alike.push(vec![change]),
        }
    }
    let plans = || compiled.plans.values();
    let about = |change: &&Change| match &change.subject {
        // Accepted warnings appear only in the book and affect no component.
        _ if matches!(change.option.as_str(), "omit" | "accept") => Some(BTreeSet::new()),
        Subject::Component(name) => Some(BTreeSet::from([name.clone()])),
        Subject::Image(name) => Some(plans().flat_map(|plan| runners(plan, name)).collect()),
        Subject::Cluster | Subject::Host(_) | Subject::Network(_) => None,
    };
    let saying = |group: Vec<&Change>| Saying {
        line: said(&group),
        about: group
            .iter()
            .map(about)
            .collect::<Option<Vec<_>>>()
            .map(|about| about.into_iter().flatten().collect()),
    };
    alike.into_iter().map(saying).collect()
}

/// `redis max_memory 768MiB → 1GiB (spec/minimal.rs:61); costs a new container`
fn said(changes: &[&Change]) -> String {
    let subjects = changes.iter().map(|change| change.subject.to_string());
    let subjects: Vec<String> = subjects.collect();
    let mut text = changes[0].said_of(&subjects.join(", "));
    let mut places: BTreeMap<&str, BTreeSet<u32>> = BTreeMap::new();
    for origin in changes.iter().filter_map(|change| change.origin.as_ref()) {
        places.entry(&origin.file).or_default().insert(origin.line);
    }
    if !places.is_empty() {
        let places = places.iter().map(|(file, lines)| {
            let lines: Vec<String> = lines.iter().map(u32::to_string).collect();
            format!("{file}:{}", lines.join(", "))
        });
        text += &format!(" ({})", places.collect::<Vec<_>>().join("; "));
    }
    let cost = changes[0].cost.filter(|_| !gives_room(changes[0]));
    if let Some(cost) = cost {
        text += &format!("; costs {}", super::cost(cost));
    }
    if let Some(instead) = &changes[0].instead {
        let mark = if cost.is_some() { ':' } else { ';' };
        text += &format!("{mark} {instead}");
    }
    text
}

/// The components that run the image that is pinned under this name, or one that is built from it.
fn runners<'p>(plan: &'p Plan, image: &str) -> impl Iterator<Item = String> + use<'p> {
    let image = plan.inventory.image(image).map(|pin| &pin.image);
    plan.workloads
        .iter()
        .filter(move |workload| {
            let mut bases = workload.build.iter().flat_map(Build::bases);
            Some(&workload.image) == image || bases.any(|base| Some(&base) == image)
        })
        .map(|workload| workload.component.to_string())
}

/// The components that connect to one of these, or to which one of these connects.
fn neighbours(plan: &Plan, components: &BTreeSet<String>) -> BTreeSet<String> {
    let of_group = |group: &Name| Some(plan.declared.get(group)?.component.as_str());
    let flows = plan.flows.iter();
    let ends = flows.filter_map(|flow| Some((of_group(&flow.from)?, of_group(&flow.to)?)));
    ends.flat_map(|(from, to)| [(from, to), (to, from)])
        .filter(|(one, _)| components.contains(*one))
        .map(|(_, other)| other.to_owned())
        .collect()
}

/// The changes of one target.
#[derive(Default)]
struct Count<'a> {
    files: usize,
    hosts: BTreeSet<&'a str>,
    objects: BTreeMap<&'a str, usize>,
}

/// Counts files by target, and by host if the target has a folder for each host, and objects by kind. The other files are
/// for people.
fn counted(compiled: &Compiled, files: &[&Owned<'_>]) -> String {
    let mut by_target: BTreeMap<&str, Count<'_>> = BTreeMap::new();
    for Owned { path, objects, .. } in files {
        let mut parts = path.split('/');
        let first = parts.next().unwrap_or_default();
        // A target that is no longer described has files, but no plan.
        let mut targets = TARGETS.iter().map(|target| target.name());
        let target = targets.find(|target| *target == first).unwrap_or_default();
        let plan = compiled.plans.get(target);
        let count = by_target.entry(target).or_default();
        if let Some(objects) = objects.as_ref().filter(|objects| !objects.are_same()) {
            for (kind, number) in objects.by_kind() {
                *count.objects.entry(kind).or_default() += number;
            }
            continue;
        }
        count.files += 1;
        let is_host =
            |part: &&str| plan.is_some_and(|plan| plan.inventory.find_host(part).is_some());
        let host = parts.next().filter(is_host);
        count.hosts.extend(host);
    }
    let people = by_target.remove("").map(|count| ("book", count));
    let said = by_target.into_iter().chain(people).map(|(target, found)| {
        let files = count(found.files, "file");
        let files = match (found.files, found.hosts.len()) {
            (0, _) => None,
            (_, 0) => Some(files),
            (_, hosts) => Some(format!("{files} on {}", count(hosts, "host"))),
        };
        let objects = found.objects.iter();
        let objects = objects.map(|(kind, number)| match (kind.strip_suffix('y'), number) {
            (Some(stem), 2..) => format!("{number} {stem}ies"),
            (Some(_) | None, number) => count(*number, kind),
        });
        let all: Vec<String> = files.into_iter().chain(objects).collect();
        format!("{target}: {}", all.join(", "))
    });
    said.collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests;
