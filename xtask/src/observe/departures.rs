//! Finds the members that are on a machine on which the description does not have them.

use std::collections::BTreeSet;

use lurus_spec::plan::{Kind, Member, Plan, Transfer, Workload};
use lurus_spec::settings::Record;

use crate::changes::relocated::{is_rebuilt, relocations};
use crate::observe::facts::{HostFacts, group_of};
use crate::observe::former_hosts::with_aliases;
use crate::observe::hosts::Observed;

#[derive(Clone, Debug)]
pub(crate) struct Departure<'p> {
    pub(crate) workload: &'p Workload,
    /// With the host and the address that it has now.
    pub(crate) member: Member,
    /// The described member of its name.
    pub(crate) successor: Option<&'p Member>,
    pub(crate) is_running: bool,
    /// Whether its host leaves the cluster.
    pub(crate) is_on_former_host: bool,
    /// Whether its successor gets its volumes.
    pub(crate) transfers_volumes: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Departures<'p> {
    /// Those that stop before other members change, or just before their successors start.
    pub(crate) early: Vec<Departure<'p>>,
    /// Those that serve until their host leaves, at the end.
    pub(crate) late: Vec<Departure<'p>>,
    /// Those without a successor, wherever and whenever they stop.
    pub(crate) surplus: Vec<Departure<'p>>,
    /// The members with volumes whose predecessors are on a dead host, each with that host.
    pub(crate) orphaned: Vec<(&'p Workload, &'p Member, String)>,
    /// The hosts that serve until the end, because the others could not stand in for them.
    pub(crate) needed_hosts: BTreeSet<String>,
}

impl Departure<'_> {
    pub(crate) fn host(&self) -> &str {
        self.member.host.as_str()
    }

    pub(crate) fn name(&self) -> &str {
        self.member.name.as_str()
    }

    pub(crate) fn moves_data(&self) -> bool {
        self.successor.is_some() && !self.workload.volumes.is_empty()
    }

    /// Whether it leaves a store for good, which may make it the primary for as long as it runs.
    pub(crate) fn is_spare_replica(&self) -> bool {
        self.successor.is_none()
            && self.workload.leads.is_some()
            && self.workload.membership.transfer == Some(Transfer::Rebuilt)
            && !leaves_last(self.workload)
    }
}

impl<'p> Departures<'p> {
    pub(crate) fn of(plan: &'p Plan, now: &Record, observed: &Observed) -> Self {
        let all = misplaced_members(plan, observed);
        let orphaned = orphaned_members(plan, now, observed);
        let moves = Vec::from_iter(all.iter().filter(|one| one.moves_data()));
        let arrivals = moves
            .iter()
            .filter_map(|one| one.successor)
            .chain(orphaned.iter().map(|(_, one, _)| *one));
        // On the hosts between which data moves, other members may get new names too, and their successors need their ports.
        let busy = BTreeSet::from_iter(
            arrivals
                .map(|new| new.host.as_str())
                .chain(moves.iter().map(|one| one.host())),
        );
        // Without data to move, successors can start first. They do if the others could not stand in for those that leave.
        let is_needed = |one: &&Departure<'_>| {
            let group = one.workload;
            let is_short = is_user_facing(group) && few_are_ready(observed, group);
            let flows = plan.flows.iter().filter(|flow| flow.to == group.name);
            let mut callers = flows
                .filter_map(|flow| plan.workload(&flow.from))
                .filter(|caller| caller.connections.is_some());
            let is_beside = |caller: &Workload| {
                all.iter()
                    .any(|other| other.workload.name == caller.name && other.host() == one.host())
            };
            // No load balancer takes it out for applications on other hosts.
            one.is_running && (is_short || group.volumes.is_empty() && !callers.all(is_beside))
        };
        let mut needed = BTreeSet::from_iter(all.iter().filter(is_needed).map(Departure::host));
        needed.retain(|host| !busy.contains(host));
        // The proxies then reload first, and forget such a replica. The only member of a store restarts without a switchover.
        let is_move = !observed.former_hosts.is_empty() || !busy.is_empty();
        let must_not_lead = |one: &Departure<'_>| {
            one.is_spare_replica()
                && (is_move || one.workload.switchover.is_none())
                && !few_are_ready(observed, one.workload)
        };
        let is_early = |one: &Departure<'_>| {
            // Other stores hand their data over, or forget a member, only while it runs.
            let can_stop = one.workload.volumes.is_empty()
                || is_rebuilt(plan, one.workload) && !leaves_last(one.workload);
            one.moves_data()
                || must_not_lead(one)
                || can_stop
                    && (one.is_on_former_host || busy.contains(one.host()))
                    && !needed.contains(one.host())
        };
        let (mut early, mut late): (Vec<_>, Vec<_>) = all.iter().cloned().partition(is_early);
        // Clients before their stores.
        early.sort_by_key(|one| {
            (
                plan.order
                    .iter()
                    .rev()
                    .position(|start_step| start_step.component == one.workload.component),
                one.member.host.clone(),
            )
        });
        late.retain(|one| one.is_on_former_host);
        Self {
            early,
            late,
            surplus: Vec::from_iter(all.iter().filter(|one| one.successor.is_none()).cloned()),
            orphaned,
            needed_hosts: needed.into_iter().map(str::to_owned).collect(),
        }
    }

    /// Whether members are missing for a part of the rollout.
    pub(crate) fn leaves_members_missing(&self) -> bool {
        !self.early.is_empty() || !self.orphaned.is_empty()
    }

    /// Whether a member gets neither volumes of its own nor those of its predecessor.
    pub(crate) fn starts_empty(
        &self,
        observed: &Observed,
        group: &Workload,
        member: &Member,
    ) -> bool {
        let mut predecessors = self.early.iter();
        let keeps_data = match predecessors.find(|one| one.member.name == member.name) {
            Some(predecessor) => predecessor.transfers_volumes,
            None => observed.has_volumes(group, member),
        };
        !keeps_data && !observed.has_container(member)
    }
}

/// Whether users notice when a group has no member left.
pub(crate) fn is_user_facing(group: &Workload) -> bool {
    group.kind == Kind::Service
        && (group.connections.is_some() || group.draining.is_some() || !group.volumes.is_empty())
}

fn few_are_ready(observed: &Observed, group: &Workload) -> bool {
    let ready = group.members.iter().filter(|one| observed.is_ready(one));
    ready.count() * 2 < group.members.len()
}

/// Whether a member without a successor has to run until its peers have their new files.
pub(crate) fn leaves_last(group: &Workload) -> bool {
    let contract = &group.membership;
    (contract.remove.is_some() || contract.forget.is_some()) && contract.list.is_none()
}

pub(crate) fn misplaced_members<'p>(plan: &'p Plan, observed: &Observed) -> Vec<Departure<'p>> {
    let described = BTreeSet::from_iter(
        plan.members()
            .map(|(_, one)| (one.name.as_str(), one.host.as_str())),
    );
    let mut found = Vec::new();
    for (host, facts) in observed.machines() {
        let containers = facts.containers.iter().map(|made| &made.container.service);
        let names = BTreeSet::from_iter(containers.chain(facts.running_services.services.keys()));
        let names = names
            .into_iter()
            .filter(|name| !described.contains(&(name.as_str(), host)));
        found.extend(names.filter_map(|name| departure(plan, observed, host, facts, name)));
    }
    found
}

fn departure<'p>(
    plan: &'p Plan,
    observed: &Observed,
    host: &str,
    facts: &HostFacts,
    name: &str,
) -> Option<Departure<'p>> {
    let previous = observed.former_hosts.iter().find(|one| one.name() == host);
    let workload = group_of(plan, name, previous.map_or(host, |one| &one.ssh.host))?;
    let successor = workload
        .members
        .iter()
        .find(|one| one.name.as_str() == name);
    let template_member = successor.or(workload.members.first())?;
    let address = match previous {
        Some(previous) => previous
            .addresses
            .get(template_member.network.as_str())
            .and_then(|address| address.parse().ok()),
        None => {
            let mut addresses = plan.inventory.find_host(host)?.addresses.iter();
            addresses
                .find(|address| address.network == template_member.network)
                .map(|address| address.ip)
        }
    };
    let member = Member {
        name: name.parse().ok()?,
        host: host.parse().ok()?,
        address: address.unwrap_or(template_member.address),
        ..template_member.clone()
    };
    // The old container is removed once the copy is complete, and the new one is created after that. So whoever has the container
    // has the newest data.
    let has_container = facts.has_container(name);
    let lacks_volume = |new: &Member| {
        let new_host_facts = observed.machine(new.host.as_str());
        let mut volumes = workload
            .volumes
            .iter()
            .map(|volume| Workload::volume(new, volume));
        volumes.any(|volume| {
            facts.volumes.contains(&volume)
                && new_host_facts
                    .is_none_or(|new_host_facts| !new_host_facts.volumes.contains(&volume))
        })
    };
    let needs_copy = successor
        .is_some_and(|new| !observed.has_container(new) && (has_container || lacks_volume(new)));
    let transfers_volumes =
        needs_copy && facts.has_volumes(workload, &member) && !is_rebuilt(plan, workload);
    (has_container || transfers_volumes).then(|| Departure {
        workload,
        member,
        successor,
        is_running: facts.is_running(name),
        is_on_former_host: previous.is_some(),
        transfers_volumes,
    })
}

fn orphaned_members<'p>(
    plan: &'p Plan,
    now: &Record,
    observed: &Observed,
) -> Vec<(&'p Workload, &'p Member, String)> {
    let answering = BTreeSet::from_iter(observed.machines().map(|(host, _)| host));
    let mut found = Vec::new();
    for settings in observed.settings() {
        let before = Record::parse(&with_aliases(settings, &observed.former_hosts));
        for moved in relocations(plan, &before, now) {
            let is_dead =
                !answering.contains(moved.from.as_str()) && observed.is_machine(plan, &moved.from);
            if is_dead
                && observed.hosts.contains_key(moved.member.host.as_str())
                && !observed.has_container(moved.member)
            {
                found.push((moved.workload, moved.member, moved.from));
            }
        }
    }
    found.sort_by_key(|(_, member, host)| (&member.name, host.clone()));
    found.dedup_by_key(|(_, member, host)| (&member.name, host.clone()));
    found
}
