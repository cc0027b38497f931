//! The proxies of a store have to know its new members before these start: a switchover or a failover may choose one.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Plan, Workload};
use lurus_spec::settings::Record;

use super::phases::{Update, UpdateStep};

/// Moves their reloads before the start of each store that has more members `now` than in one of the `earlier` descriptions.
pub(crate) fn reload_proxies_first<'r>(
    plan: &Plan,
    now: &Record,
    earlier: impl Iterator<Item = &'r Record> + Clone,
    batches: &mut [UpdateStep<'_>],
) {
    for store in plan.workloads.iter().filter(|group| group.leads.is_some()) {
        let mut sizes = earlier.clone().map(|record| record.member_count(store));
        let smaller = 1..now.member_count(store);
        let starts =
            |batch: &UpdateStep<'_>| batch.starts_members() && *batch.component == store.component;
        if sizes.any(|size| smaller.contains(&size))
            && let Some(start) = batches.iter().position(starts)
        {
            let proxies = BTreeSet::from_iter(clients(plan, store).map(|one| &one.component));
            batches[start..].sort_by_key(|batch| {
                batch.update != Update::Reload || !proxies.contains(batch.component)
            });
        }
    }
}

/// The stores with a primary to which a component passes on connections.
pub(super) fn proxied_stores<'p>(
    plan: &'p Plan,
    proxy: &'p Name,
) -> impl Iterator<Item = &'p Workload> {
    let stores = plan.workloads.iter().filter(|group| group.leads.is_some());
    stores.filter(move |store| {
        clients(plan, store).any(|one| {
            one.component == *proxy && one.connections.is_none() && one.volumes.is_empty()
        })
    })
}

/// Without the monitoring, which would report members as down before they start.
fn clients<'p>(plan: &'p Plan, store: &'p Workload) -> impl Iterator<Item = &'p Workload> {
    let flows = plan.flows.iter().filter(move |flow| flow.to == store.name);
    let clients = flows.filter_map(move |flow| plan.workload(&flow.from));
    clients.filter(move |one| {
        one.component != store.component && !checks_other_components(plan, &one.component)
    })
}

/// Whether the check of a component is about the others.
pub(crate) fn checks_other_components(plan: &Plan, component: &Name) -> bool {
    let mut order = plan.order.iter();
    order.any(|start_step| start_step.watches && start_step.component == *component)
}
