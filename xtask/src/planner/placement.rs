//! Splits a move into passes, in each of which a replicated store leaves at most one host.
//!
//! A pass is an ordinary rollout, of the description with the other members still on their former hosts. So firewalls, peers and
//! clients know where each member is at all times.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::{HostName, Name};
use lurus_spec::model::Host;
use lurus_spec::plan::Plan;
use lurus_spec::prelude::Cluster;
use lurus_spec::settings::pinned_members::{pin_member, pinned_host, recorded_host};
use lurus_spec::settings::{NAME, Record};

use crate::changes::relocated::{is_numbered, is_rebuilt};
use crate::observe::departures::{Departure, leaves_last, misplaced_members};
use crate::observe::hosts::Observed;

/// The members of one component that leave one host.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Batch {
    component: Name,
    from: Host,
    /// With their exporters and tasks.
    members: Vec<Name>,
    /// `redis-1 → node-4`, for each that has data.
    moves: Vec<String>,
}

/// Where members are after one pass. By default, all are as described.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Placement {
    moves: Vec<String>,
    pinned: Vec<Batch>,
}

impl Placement {
    /// Turns the description into that of this pass.
    pub(crate) fn apply(&self, cluster: &mut Cluster) {
        for batch in &self.pinned {
            for member in &batch.members {
                pin_member(cluster, &batch.component, member, &batch.from);
            }
        }
    }

    pub(crate) fn text(&self) -> String {
        match self.moves.is_empty() {
            true => "everything but the moves that follow".to_owned(),
            false => self.moves.join(", "),
        }
    }
}

/// Empty if one pass is enough.
pub(crate) fn passes(plan: &Plan, observed: &Observed) -> Vec<Placement> {
    let mut by_component: BTreeMap<&Name, Vec<Departure<'_>>> = BTreeMap::new();
    for one in misplaced_members(plan, observed) {
        let own = by_component.entry(&one.workload.component);
        own.or_default().push(one);
    }
    let mut passes = Vec::new();
    for (component, departures) in by_component {
        let batches = batches(plan, observed, &departures);
        let Some(first) = batches.first() else {
            continue;
        };
        let waits = is_resizing(plan, observed, component, &departures)
            || is_held_by_unfinished_pass(observed, first);
        for (turn, batch) in (usize::from(waits)..).zip(batches) {
            passes.resize(passes.len().max(turn + 1), Placement::default());
            passes[turn].moves.extend(batch.moves.iter().cloned());
            for earlier in &mut passes[..turn] {
                earlier.pinned.push(batch.clone());
            }
        }
    }
    if passes.len() == 1 {
        passes.clear();
    }
    passes
}

/// Those of one component, in the order in which they move.
fn batches(plan: &Plan, observed: &Observed, departures: &[Departure<'_>]) -> Vec<Batch> {
    let is_pending = |one: &&Departure<'_>| {
        one.successor
            .is_some_and(|new| !observed.has_container(new))
    };
    let pending = || departures.iter().filter(is_pending);
    let mut stores = Vec::from_iter(pending().filter(|one| {
        one.workload.members.len() > 1 && one.workload.membership.transfer.is_some()
    }));
    // A member that is down costs nothing more, and one that an interrupted rollout has started may not have caught up.
    stores.sort_by_key(|one| {
        (
            one.is_running,
            observed.is_established(&one.member),
            one.member.index,
        )
    });
    let mut seen_hosts = BTreeSet::new();
    let first_per_host = stores.iter().filter(|one| seen_hosts.insert(one.host()));
    let batches = first_per_host.filter_map(|first| {
        let members = pending().filter(|one| one.host() == first.host());
        let moves = stores.iter().filter(|one| one.host() == first.host());
        let moves = moves.filter_map(|one| one.successor);
        Some(Batch {
            component: first.workload.component.clone(),
            from: host(plan, observed, &first.member.host)?,
            members: Vec::from_iter(members.map(|one| one.member.name.clone())),
            moves: Vec::from_iter(moves.map(|new| format!("{} → {}", new.name, new.host))),
        })
    });
    batches.collect()
}

/// `None` if a new machine has taken its name: no description can have both.
fn host(plan: &Plan, observed: &Observed, name: &HostName) -> Option<Host> {
    plan.inventory.host_named(name).cloned().or_else(|| {
        let mut settings = observed.machine(name.as_str())?.settings.iter();
        settings.find_map(|text| recorded_host(&Record::parse(text), name))
    })
}

/// Whether members of a store have to join or leave, so that it cannot spare another one yet.
fn is_resizing(
    plan: &Plan,
    observed: &Observed,
    component: &Name,
    departures: &[Departure<'_>],
) -> bool {
    let is_joining = plan.members().any(|(group, member)| {
        group.component == *component
            && is_rebuilt(plan, group)
            && is_numbered(group, member)
            && observed.hosts.contains_key(member.host.as_str())
            && !(observed.has_container(member) && observed.is_established(member))
            && departures.iter().all(|one| one.member.name != member.name)
    });
    let mut leaving = departures.iter().filter(|one| one.successor.is_none());
    is_joining || leaving.any(|one| leaves_last(one.workload))
}

/// The members that an interrupted pass has moved may not have caught up.
fn is_held_by_unfinished_pass(observed: &Observed, batch: &Batch) -> bool {
    let unfinished = observed.hosts.values().filter(|facts| facts.is_unfinished);
    let installed = unfinished.filter_map(|facts| facts.attempted_files.first()?.get(NAME));
    installed.map(|text| Record::parse(text)).any(|record| {
        let mut members = batch.members.iter();
        members.any(|member| pinned_host(&record, &batch.component, member).is_some())
    })
}
