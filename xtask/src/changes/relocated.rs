//! Finds members with data that a change puts on another machine, and says how their data gets there.

use std::collections::BTreeSet;
use std::fmt;

use lurus_spec::Compiled;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Plan, Platform as _, Transfer, Workload};
use lurus_spec::settings::pinned_members::pinned_host;
use lurus_spec::settings::{Change, Record, Subject};
use lurus_spec::targets::hosts::Hosts;

/// A member that was on another host, or at another address.
pub(crate) struct Relocation<'p> {
    pub(crate) workload: &'p Workload,
    pub(crate) member: &'p Member,
    /// The host that had it.
    pub(crate) from: String,
}

impl Relocation<'_> {
    /// Whether only the address is new. The description cannot tell whether that is the same machine.
    pub(crate) fn keeps_host_name(&self) -> bool {
        self.from == self.member.host.as_str()
    }
}

impl fmt::Display for Relocation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Member {
            name,
            host,
            address,
            ..
        } = self.member;
        match self.keeps_host_name() {
            true => write!(f, "{name} from the former {host} to {address}"),
            false => write!(f, "{name} from {} to {host}", self.from),
        }
    }
}

/// The members with volumes that `before` has elsewhere. A renamed host with the same addresses is the same machine.
pub(crate) fn relocations<'p>(
    plan: &'p Plan,
    before: &Record,
    now: &Record,
) -> Vec<Relocation<'p>> {
    let changes = before.changes(now);
    let numbered = plan
        .members()
        .filter(|(workload, member)| !workload.volumes.is_empty() && is_numbered(workload, member));
    let found = numbered.filter_map(|(workload, member)| {
        let pinned_host_in = |record| pinned_host(record, &workload.component, &member.name);
        let from = match pinned_host_in(before).or(pinned_host_in(now)) {
            Some(host) => Some(host).filter(|host| *host != member.host.as_str())?,
            None => changes
                .iter()
                .find_map(|change| former_host(change, now, workload, member))?,
        };
        Some(Relocation {
            workload,
            member,
            from: from.to_owned(),
        })
    });
    found.collect()
}

/// A member that is named after its host has no namesake elsewhere.
pub(crate) fn is_numbered(group: &Workload, member: &Member) -> bool {
    member.name.as_str() == format!("{}-{}", group.name, member.index)
}

/// The host from which this change takes the member, if it does.
fn former_host<'c>(
    change: &'c Change,
    now: &Record,
    workload: &Workload,
    member: &Member,
) -> Option<&'c str> {
    let (before, after) = (change.before.as_ref()?, change.after.as_ref()?);
    let host = member.host.as_str();
    match &change.subject {
        Subject::Host(name) => (name == host && change.option == "address").then_some(name),
        Subject::Component(name) if name == workload.component.as_str() => {
            let mut pairs = before.split(", ").zip(after.split(", "));
            let (from, _) = pairs.find(|(from, to)| *to == host && from != to)?;
            // A store that grows beyond the hosts of `on` lists the others in an option of its own.
            let is_further_host = workload.resizing.is_some()
                && workload.members.len() > now.member_count(workload)
                && workload
                    .members
                    .iter()
                    .all(|peer| peer.host.as_str() != from);
            (change.option == "on" || is_further_host).then_some(from)
        }
        Subject::Cluster | Subject::Component(_) | Subject::Image(_) | Subject::Network(_) => None,
    }
}

/// `None` if other members remember its address.
pub(crate) fn transport(plan: &Plan, workload: &Workload) -> Option<Transfer> {
    let stores = plan
        .workloads
        .iter()
        .filter(|group| group.component == workload.component && !group.volumes.is_empty());
    let stores = Vec::from_iter(stores);
    let is_store = |name: &Name| stores.iter().any(|group| group.name == *name);
    let has_peers = stores
        .iter()
        .map(|group| group.members.len())
        .sum::<usize>()
        > 1
        && plan
            .flows
            .iter()
            .any(|flow| is_store(&flow.from) && is_store(&flow.to));
    // Instances that call each other still have only one volume.
    let mut shared = workload.shared_volumes.iter();
    match has_peers && shared.all(|volume| volume.group != workload.name) {
        true => workload.membership.transfer,
        false => Some(Transfer::Copied),
    }
}

/// Whether a member that starts empty gets its data from the others.
pub(crate) fn is_rebuilt(plan: &Plan, workload: &Workload) -> bool {
    transport(plan, workload) == Some(Transfer::Rebuilt)
}

/// Why members of this group cannot move, and what works instead.
pub(crate) fn obstacle(plan: &Plan, workload: &Workload) -> Option<String> {
    match transport(plan, workload) {
        Some(Transfer::Copied) => None,
        Some(_) => workload.membership.only_copy.clone(),
        None => Some(format!(
            "the other members of {} remember its address; undo this change, \
             run `cargo xtask maintenance {} HOST` if that host lives, power it off for good, \
             give the new machine its name and addresses, and roll out",
            workload.component, plan.folder
        )),
    }
}

/// Whether a rollout moves members of this group, among all of a change, without being told more than the description.
pub(crate) fn is_routine(
    plan: &Plan,
    before: &Record,
    group: &Workload,
    all: &[Relocation<'_>],
) -> bool {
    let peers = Vec::from_iter(all.iter().filter(|one| one.workload.name == group.name));
    // Usually a host has left the middle of a list.
    let is_shifted = peers.iter().any(|one| {
        !one.keeps_host_name()
            && peers
                .iter()
                .any(|other| other.from == one.member.host.as_str())
    });
    keeps_a_host(plan, before, all) && !is_shifted && obstacle(plan, group).is_none()
}

/// Only a host that stays knows of the others.
fn keeps_a_host(plan: &Plan, before: &Record, all: &[Relocation<'_>]) -> bool {
    let is_new = |host: &str| {
        !before.has_members_on(host)
            || all
                .iter()
                .any(|one| one.keeps_host_name() && one.from == host)
    };
    plan.members()
        .any(|(_, member)| !is_new(member.host.as_str()))
}

/// What whoever allows these moves in `gen` has to know about their rollout.
pub(crate) fn cautions(compiled: &Compiled, before: &Record) -> BTreeSet<String> {
    let Some(plan) = compiled.plans.get(Hosts.name()) else {
        return BTreeSet::new();
    };
    let mut all = relocations(plan, before, &compiled.record);
    let is_known = keeps_a_host(plan, before, &all);
    all.retain(|moved| !moved.keeps_host_name());
    let obstacles = all
        .iter()
        .filter_map(|moved| obstacle(plan, moved.workload));
    let mut notes =
        BTreeSet::from_iter(obstacles.map(|why| format!("`rollout` refuses this move: {why}")));
    if let Some(moved) = all.first().filter(|_| !is_known && notes.is_empty()) {
        notes.insert(format!(
            "no host stays: once this is allowed, `cargo xtask rollout {} --from {}` takes the data along",
            plan.folder, moved.from
        ));
    }
    notes
}
