//! The order in which components are started and changed.
//!
//! In: dependencies between components, and which components monitor others. Out: every component
//! once, after its dependencies. The runbook prints this order, `diff` sorts changes by it, and the
//! end-to-end test on hosts follows it.

use std::collections::{BTreeMap, BTreeSet};

use super::Workload;
use super::migration::transitive_dependencies;
use crate::literal::Name;

/// A component in the start order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartStep {
    /// The component.
    pub component: Name,
    /// Components that must be serving first, by name.
    pub after: Vec<Name>,
    /// Whether it monitors others. Its check passes only when all of them are running.
    pub watches: bool,
}

/// Makes each component start after the owners of the volumes that it shares, unless they need it: where volumes are claimed, one
/// exists only once its owner does.
pub(crate) fn order_after_volume_owners(steps: &mut [StartStep], workloads: &[Workload]) {
    let sharing = workloads
        .iter()
        .filter(|workload| !workload.shared_volumes.is_empty());
    for sharing in sharing {
        let component = &sharing.component;
        let owners = workloads.iter().filter(|owner| {
            let mut shared = sharing.shared_volumes.iter();
            owner.component != *component && shared.any(|volume| volume.group == owner.name)
        });
        for owner in owners.map(|owner| &owner.component) {
            let is_cycle = transitive_dependencies(steps, owner).contains(component);
            let step = steps.iter_mut().find(|step| step.component == *component);
            if let Some(step) = step.filter(|step| !is_cycle && !step.after.contains(owner)) {
                step.after.push(owner.clone());
                step.after.sort();
            }
        }
    }
}

/// Dependencies first. Ties go by name; monitoring goes last.
pub(crate) fn order(start_steps: impl IntoIterator<Item = StartStep>) -> Vec<StartStep> {
    let mut waiting: BTreeMap<Name, (usize, StartStep)> = start_steps
        .into_iter()
        .map(|start_step| {
            (
                start_step.component.clone(),
                (start_step.after.len(), start_step),
            )
        })
        .collect();
    let mut needed_by: BTreeMap<Name, Vec<Name>> = BTreeMap::new();
    let mut ready = BTreeSet::new();
    for (name, (missing, start_step)) in &waiting {
        for need in &start_step.after {
            needed_by
                .entry(need.clone())
                .or_default()
                .push(name.clone());
        }
        if *missing == 0 {
            ready.insert((start_step.watches, name.clone()));
        }
    }
    let mut order = Vec::new();
    while let Some((_, next)) = ready.pop_first() {
        let Some((_, start_step)) = waiting.remove(&next) else {
            continue;
        };
        order.push(start_step);
        for dependent in needed_by.get(&next).into_iter().flatten() {
            if let Some((missing, start_step)) = waiting.get_mut(dependent) {
                *missing -= 1;
                if *missing == 0 {
                    ready.insert((start_step.watches, dependent.clone()));
                }
            }
        }
    }
    // Components in a dependency cycle have no order. They come last, so that none is lost.
    order.extend(waiting.into_values().map(|(_, start_step)| start_step));
    order
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_order_follows_needs_and_has_every_component() {
        let name = |text: &str| -> Name { text.parse().unwrap() };
        let start_step = |component: &str, after: &[&str]| StartStep {
            component: name(component),
            after: after.iter().map(|need| name(need)).collect(),
            watches: component == "metrics",
        };
        let start_steps = [
            start_step("app", &["balancer", "redis"]),
            start_step("balancer", &["pg"]),
            start_step("board", &["metrics"]),
            start_step("chicken", &["egg"]),
            start_step("egg", &["chicken"]),
            start_step("etcd", &[]),
            start_step("metrics", &[]),
            start_step("pg", &["etcd"]),
            start_step("redis", &[]),
        ];
        let order = order(start_steps);
        let order: Vec<&str> = order
            .iter()
            .map(|start_step| start_step.component.as_str())
            .collect();
        assert_eq!(
            order,
            [
                "etcd", "pg", "balancer", "redis", "app", "metrics", "board", "chicken", "egg"
            ]
        );
    }
}
