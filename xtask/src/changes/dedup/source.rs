//! Chooses the changed files that a reviewer has to read, and says who gets each.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::targets::compose::is_compose_file;

use super::Class;
use super::changed::{Source, group};
use super::hunk::{self, Hunk};
use super::recipient::Recipient;
use super::renumbered::mask_numbers;
use crate::changes::Report;
use crate::changes::cause::{Components, components};
use crate::changes::effect::DIGEST_LABEL_SUFFIX;
use crate::repo::sync::{Comparison, FileDiff};

/// The targets, from the one that is most likely production.
const TARGETS: [&str; 3] = ["hosts", "k3s", "local"];

/// The sources of the first target that changes, and those of components that only later targets run.
pub(super) fn sources<'a>(
    compiled: &'a Compiled,
    comparison: &'a Comparison,
    report: &Report,
) -> Vec<Source<'a>> {
    let components = components(compiled);
    let mut covered = BTreeSet::new();
    let mut all = Vec::new();
    for name in TARGETS {
        let Some(plan) = compiled.plans.get(name) else {
            continue;
        };
        let target = Target {
            cluster: compiled.name.as_str(),
            name,
            plan,
            components: &components,
            report,
        };
        let folder = format!("{}/{name}/", compiled.name);
        let is_first = all.is_empty();
        let copies = per_member_copies(compiled, comparison, &folder);
        for diff in &comparison.diffs {
            let Some(path) = diff.path.as_str().strip_prefix(&folder) else {
                continue;
            };
            if copies.contains(diff.path.as_str()) {
                continue;
            }
            let mut owners = readers(diff)
                .filter_map(|reader| components.get(reader))
                .flatten();
            if is_first || owners.any(|owner| !covered.contains(owner.as_str())) {
                all.extend(target.sources(path, diff));
            }
        }
        covered.extend(
            plan.workloads
                .iter()
                .map(|workload| workload.component.as_str()),
        );
    }
    mask_numbers(&mut all);
    all
}

/// The files that only come or go with a member: another member of its group has the same text before and after.
fn per_member_copies<'a>(
    compiled: &Compiled,
    comparison: &'a Comparison,
    folder: &str,
) -> BTreeSet<&'a str> {
    let role = |path: &str| {
        let (member, file) = path
            .strip_prefix(folder)?
            .split_once("config/")?
            .1
            .split_once('/')?;
        Some((group(member).to_owned(), file.to_owned()))
    };
    let mut diffs = Vec::from_iter(
        comparison
            .diffs
            .iter()
            .filter(|diff| diff.before.is_none() || diff.after.is_none()),
    );
    let roles = BTreeSet::from_iter(diffs.iter().filter_map(|diff| role(diff.path.as_str())));
    let (mut old, mut new) = (BTreeSet::new(), BTreeSet::new());
    for (path, file) in compiled.tree.iter() {
        if let Some(role) = role(path.as_str()).filter(|role| roles.contains(role)) {
            old.extend(
                comparison
                    .old_text(path.as_str())
                    .map(|text| (role.clone(), text.to_string())),
            );
            new.insert((role, file.text.clone()));
        }
    }
    old.extend(
        diffs
            .iter()
            .filter_map(|diff| role(diff.path.as_str()).zip(diff.before.clone())),
    );
    diffs.retain(|diff| {
        let file = role(diff.path.as_str()).zip(diff.before.clone().or_else(|| diff.after.clone()));
        file.is_some_and(|file| old.contains(&file) && new.contains(&file))
    });
    diffs.iter().map(|diff| diff.path.as_str()).collect()
}

fn readers(diff: &FileDiff) -> impl Iterator<Item = &str> {
    diff.impact
        .iter()
        .flat_map(|impact| &impact.workloads)
        .map(String::as_str)
}

struct Target<'a, 'r> {
    cluster: &'a str,
    name: &'static str,
    plan: &'a Plan,
    components: &'r Components<'a>,
    report: &'r Report,
}

impl<'a> Target<'a, '_> {
    /// `path` is relative to the target's folder.
    fn sources(&self, path: &'a str, diff: &'a FileDiff) -> Vec<Source<'a>> {
        let (host, path) = match path.split_once('/') {
            Some((host, path)) if self.name == "hosts" => (Some(host), path),
            Some(_) | None => (None, path),
        };
        let member = path
            .strip_prefix("config/")
            .and_then(|path| Some(path.split_once('/')?.0));
        let class = self.class(path, member, diff);
        let place = diff.path.as_str().strip_suffix(path).unwrap_or_default();
        // Its settings say more about a new or a removed host than its hundreds of files do.
        let is_new = self
            .report
            .undeployed_places
            .contains(place.trim_end_matches('/'));
        let is_gone = host.is_some_and(|host| self.plan.inventory.find_host(host).is_none());
        let is_copy = path.starts_with("connections/")
            || path == "clients.json"
            || path.starts_with("README");
        if is_copy || is_gone || (is_new && class != Class::Own) {
            return Vec::new();
        }
        let name = path.rsplit('/').next().unwrap_or(path);
        let file = match path.strip_prefix("system") {
            Some(path) => path.replace(self.plan.cluster.as_str(), "CLUSTER"),
            None if member.is_some() || class == Class::Program => name.to_owned(),
            None => path.to_owned(),
        };
        let source = |member: Option<&'a str>, action: &'static str, mut hunks: Vec<Hunk>| {
            if hunks.is_empty() {
                hunks.push(Hunk::default());
            }
            Source {
                class,
                file: file.clone(),
                action,
                path: diff.path.as_str(),
                recipient: self.recipient(host, member),
                hunks,
            }
        };
        let (before, after) = (diff.before.as_deref(), diff.after.as_deref());
        if member.is_none() && is_compose_file(diff.path.as_str()) {
            let changed = changed_services(before, after).into_iter();
            return changed
                .map(|(service, action, hunks)| source(service, action, hunks))
                .collect();
        }
        let hunks = match (class, after) {
            (Class::Own, _) => vec![hunk::full_hunk(&diff.unified, after.unwrap_or_default())],
            // The texts of a group are two manifests, and its unified diff numbers their lines apart.
            (Class::Configuration, Some(after)) if self.name == "k3s" => {
                hunk::hunks_between(before.unwrap_or_default(), after)
            }
            (Class::Configuration, Some(after)) => hunk::changed_runs(&diff.unified, after),
            (Class::Configuration | Class::Program, _) => Vec::new(),
        };
        vec![source(member, action(before, after), hunks)]
    }

    fn recipient(&self, host: Option<&'a str>, member: Option<&'a str>) -> Recipient<'a> {
        let addresses = match host.and_then(|host| self.plan.inventory.find_host(host)) {
            Some(host) => host
                .addresses
                .iter()
                .map(|matching_members| matching_members.ip.to_string())
                .collect(),
            None => {
                let members = self.plan.members();
                let matching_members = members.filter(|(_, one)| Some(one.name.as_str()) == member);
                matching_members
                    .map(|(_, one)| one.address.to_string())
                    .collect()
            }
        };
        Recipient {
            cluster: self.cluster,
            place: host.unwrap_or(self.name),
            member,
            addresses,
        }
    }

    fn class(&self, path: &str, member: Option<&str>, diff: &FileDiff) -> Class {
        let text = diff
            .after
            .as_deref()
            .or(diff.before.as_deref())
            .unwrap_or_default();
        let owners = member.and_then(|member| self.components.get(member));
        let owners = owners.into_iter().flatten();
        let mut settings = owners
            .filter_map(|owner| self.plan.settings.get(*owner))
            .flatten();
        let name = path.rsplit('/').next().unwrap_or(path);
        let is_own = settings.any(|set| set.option == "file" && set.value.contains(name));
        let extension = name.rsplit('.').next();
        // The firewall rules begin with `#!` too.
        let is_script = (text.starts_with("#!") && extension != Some("conf"))
            || matches!(extension, Some("sh" | "py" | "lua" | "sql"));
        // With the same Lurus, a member's script changes only by the values in it.
        let has_values = member.is_some()
            && diff.before.is_some()
            && diff.after.is_some()
            && !self.report.upgrades_lurus(self.cluster);
        let is_dashboard = path.contains("-dashboards/");
        let is_rule_test = path.ends_with(".tests.yml");
        if is_own || (name.starts_with("own.") && !is_script) {
            Class::Own
        } else if (is_script && !has_values) || is_dashboard || is_rule_test {
            Class::Program
        } else {
            Class::Configuration
        }
    }
}

fn action(before: Option<&str>, after: Option<&str>) -> &'static str {
    match (before, after) {
        (None, _) => "added",
        (_, None) => "removed",
        (Some(_), Some(_)) => "changed",
    }
}

/// Services look so much alike that a diff of the whole file would match the lines of one with those of another.
fn changed_services<'t>(
    before: Option<&'t str>,
    after: Option<&'t str>,
) -> Vec<(Option<&'t str>, &'static str, Vec<Hunk>)> {
    let [before, after] = [before, after].map(|text| services(text.unwrap_or_default()));
    let names = BTreeSet::from_iter(before.keys().chain(after.keys()).copied());
    let mut changed = Vec::new();
    for name in names {
        let [old, new] = [&before, &after].map(|all| all.get(&name).map(String::as_str));
        if old != new {
            // Of one more member, only what sets it apart is news.
            let peer = before
                .iter()
                .find(|(other, _)| other.map(group) == name.map(group));
            let base = old.or(peer.map(|(_, text)| text.as_str()));
            let hunks = new.map(|new| hunk::hunks_between(base.unwrap_or_default(), new));
            changed.push((name, action(old, new), hunks.unwrap_or_default()));
        }
    }
    changed
}

/// The text of each service of a compose file, without the digest of its files. The rest of the file has no name.
fn services(text: &str) -> BTreeMap<Option<&str>, String> {
    let mut parts: BTreeMap<Option<&str>, String> = BTreeMap::new();
    let (mut is_in_services, mut service) = (false, None);
    let mut part = parts.entry(None).or_default();
    for line in text.split_inclusive('\n') {
        if service.is_some()
            && let Some(inner) = line.strip_prefix("    ")
        {
            let key = inner.split_once(':').map(|(key, _)| key);
            if !key.is_some_and(|key| key.ends_with(DIGEST_LABEL_SUFFIX)) {
                part.push_str(inner);
            }
            continue;
        }
        if !line.starts_with([' ', '\n', '#']) {
            (is_in_services, service) = (line == "services:\n", None);
            part = parts.entry(None).or_default();
        }
        match line.strip_circumfix("  ", ":\n") {
            Some(name) if is_in_services => {
                service = Some(name);
                part = parts.entry(service).or_default();
            }
            Some(_) | None => part.push_str(line),
        }
    }
    parts
}
