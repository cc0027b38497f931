//! Relates changed files to components, and finds those that no changed setting explains.
//!
//! Only a compilation with each change alone could tell which one caused a file, so no file is attributed to a change. This
//! module must not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::file_tree::TreePath;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Build, Plan};
use lurus_spec::settings::{Change, Subject};

use super::effect::ProjectFiles;
use crate::repo::sync::FileDiff;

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
pub(super) fn owning_components(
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

/// The changed files of a cluster that `changes` do not explain: all if there are none, those that are known to be `edited` by
/// hand, and the files of members on hosts that have nothing to do with a changed component.
pub(super) fn unexplained_files(
    compiled: &Compiled,
    changes: &[Change],
    diffs: &[&FileDiff],
    edited: &BTreeSet<TreePath>,
) -> Vec<String> {
    let components = components(compiled);
    let reach = affected_components(compiled, changes);
    let is_unrelated = |diff: &FileDiff| {
        let parts = Vec::from_iter(diff.path.as_str().split('/'));
        let ([_, "hosts", _, "config", member, ..], Some(reach)) = (&parts[..], &reach) else {
            return false;
        };
        let (Some(owners), Some(before), Some(after)) =
            (components.get(member), &diff.before, &diff.after)
        else {
            return false;
        };
        let is_named = |name: &String| before.contains(name) || after.contains(name);
        !owners.iter().any(|owner| reach.contains(owner.as_str())) && !reach.iter().any(is_named)
    };
    let found = diffs
        .iter()
        .filter(|diff| changes.is_empty() || edited.contains(&diff.path) || is_unrelated(diff));
    found.map(|diff| diff.path.to_string()).collect()
}

/// The components that these changes may affect; `None` if they may affect any.
fn affected_components(compiled: &Compiled, changes: &[Change]) -> Option<BTreeSet<String>> {
    let plans = || compiled.plans.values();
    let (mut changed, mut reach) = (BTreeSet::new(), BTreeSet::new());
    for change in changes {
        match &change.subject {
            Subject::Image(name) => reach.extend(plans().flat_map(|plan| image_users(plan, name))),
            // The plan does not have the connections that a removed value had.
            Subject::Component(name) if change.after.is_some() => {
                changed.insert(name.clone());
            }
            Subject::Component(_) | Subject::Cluster | Subject::Host(_) | Subject::Network(_) => {
                return None;
            }
        }
    }
    // Twice, because a proxy may stand between a client and its store.
    for _ in 0..2 {
        let near = Vec::from_iter(plans().flat_map(|plan| connected_components(plan, &changed)));
        changed.extend(near);
    }
    Some(&reach | &changed)
}

/// The components that run the image that is pinned under this name, or one that is built from it.
fn image_users<'p>(plan: &'p Plan, image: &str) -> impl Iterator<Item = String> + use<'p> {
    let image = plan.inventory.image(image).map(|pin| &pin.image);
    plan.workloads
        .iter()
        .filter(move |workload| {
            let mut bases = workload.build.iter().flat_map(Build::base_images);
            Some(&workload.image) == image || bases.any(|base| Some(&base) == image)
        })
        .map(|workload| workload.component.to_string())
}

/// The components that connect to one of these, or to which one of these connects.
fn connected_components(plan: &Plan, components: &BTreeSet<String>) -> BTreeSet<String> {
    let of_group = |group: &Name| Some(plan.declared_groups.get(group)?.component.as_str());
    let flows = plan.flows.iter();
    let ends = flows.filter_map(|flow| Some((of_group(&flow.from)?, of_group(&flow.to)?)));
    ends.flat_map(|(from, to)| [(from, to), (to, from)])
        .filter(|(one, _)| components.contains(*one))
        .map(|(_, other)| other.to_owned())
        .collect()
}
