//! Why members cannot join their stores, or move to other hosts. Each text says what works instead.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Plan, Workload};

use super::state::is_store;
use super::{Refusal, Risk, Waivers};
use crate::backend::answer::Answer;
use crate::changes::relocated::{is_rebuilt, obstacle, transport};
use crate::observe::departures::{Departure, Departures, is_user_facing, misplaced_members};
use crate::observe::hosts::Observed;
use crate::observe::member_lists;
use crate::system::outcome::Failure;

/// Why stores whose lists are unknown cannot get their members.
pub(super) fn unknown_list_refusals(
    plan: &Plan,
    observed: &Observed,
    departures: &Departures<'_>,
    known: &[&Name],
) -> Vec<String> {
    let unknown = member_lists::stores(plan)
        .filter(|(group, _)| group.members.len() > 1 && !known.contains(&&group.name));
    let refusals = unknown.filter_map(|(group, _)| {
        let was_deployed = |one: &&Member| observed.is_established(one) && observed.has_volumes(group, one);
        let is_empty = |one: &&Member| observed.hosts.contains_key(one.host.as_str()) && !observed.has_volumes(group, one);
        let (name, cluster) = (&group.name, &plan.folder);
        let mut moving = departures.early.iter().map(|one| one.workload).chain(departures.orphaned.iter().map(|(group, ..)| *group));
        let running = group.members.iter().filter(|one| observed.is_running(one)).count();
        match group.members.iter().filter(was_deployed).min_by_key(|one| !observed.is_running(one)) {
            Some(survivor) if group.members.iter().any(|one| is_empty(&one)) && running > 0 && running * 2 <= group.members.len() => Some(no_quorum_message(plan, group, survivor)),
            _ if moving.any(|other| other.name == *name) => Some(format!(
                "members of {name} can move only while one that stays tells its member list: move one host at a time, and see `cargo xtask status {cluster} --on hosts`"
            )),
            _ => None,
        }
    });
    refusals.collect()
}

fn no_quorum_message(plan: &Plan, group: &Workload, survivor: &Member) -> String {
    let recovery = member_lists::recovery_command(plan, group, survivor);
    let recovery = recovery.map(|line| format!(", or if they are lost for good, run `{line}`"));
    format!(
        "{} has no quorum, so no member can join it: bring its other members back{}",
        group.name,
        recovery.unwrap_or_default()
    )
}

/// Without a quorum, empty members could outvote the survivors, and erase their data.
pub(crate) fn quorum_refusals(
    plan: &Plan,
    observed: &Observed,
    departures: &Departures<'_>,
) -> Vec<String> {
    let refusals = plan.workloads.iter().filter_map(|group| {
        let members = group.members.iter();
        let survivors = members.filter(|one| observed.hosts.contains_key(one.host.as_str()));
        survivors
            .clone()
            .find(|one| departures.starts_empty(observed, group, one))?;
        let survivors =
            survivors.filter(|one| observed.is_established(one) && observed.has_container(one));
        let survivor = survivors.min_by_key(|one| !observed.is_running(one))?;
        if observed.is_running(survivor) {
            return match observed.quorums.get(&group.name)? {
                Answer::Yes => None,
                Answer::No => Some(no_quorum_message(plan, group, survivor)),
                Answer::Unknown(why) => Some(format!(
                    "cannot tell whether {} has a quorum, because {why}: \
                         check it with `cargo xtask status {} --on hosts`, and try again",
                    group.name, plan.folder
                )),
            };
        }
        is_outnumbered(observed, group).then(|| {
            format!(
                "{0} has the data of {1}, and does not run: \
                     start it first, with `ssh {2} sudo docker start {3}-{0}-1`",
                survivor.name,
                group.name,
                survivor.host,
                plan.identity().project()
            )
        })
    });
    refusals.collect()
}

/// Whether at least half of a store with a quorum are on hosts that lack them.
pub(super) fn is_outnumbered(observed: &Observed, group: &Workload) -> bool {
    let absent = group.members.iter().filter(|one| {
        let mut machines = observed.machines();
        observed.hosts.contains_key(one.host.as_str())
            && !observed.has_volumes(group, one)
            && !machines.any(|(_, facts)| facts.has_container(one.name.as_str()))
    });
    group.membership.quorum_check.is_some() && absent.count() * 2 >= group.members.len()
}

/// Why members cannot move, each with what works instead.
pub(super) fn move_refusals(
    plan: &Plan,
    observed: &Observed,
    departures: &Departures<'_>,
    without: &[String],
) -> Vec<String> {
    let mut found = BTreeSet::new();
    for one in departures.early.iter().filter(|one| one.moves_data()) {
        let Some(new) = one.successor.filter(|new| !observed.has_container(new)) else {
            continue;
        };
        found.extend(
            obstacle(plan, one.workload)
                .map(|why| format!("{} cannot move to {}: {why}", new.name, new.host)),
        );
        if !observed.hosts.contains_key(new.host.as_str()) {
            found.insert(format!("members cannot move to {} while it is down: bring it back, or revert the move and roll out with the same options", new.host));
        }
    }
    for one in departures
        .early
        .iter()
        .filter(|one| one.moves_data() && !is_rebuilt(plan, one.workload))
    {
        if let Some(new) = one.successor.filter(|new| observed.has_container(new)) {
            found.insert(format!(
                    "both {} and {} have a {2}, and either may have the newer data: on the host whose data you do not need, run `sudo docker rm --force {3}-{2}-1`, which keeps its volumes",
                    one.host(), new.host, new.name, plan.identity().project()
                ));
        }
    }
    for (group, new, host) in &departures.orphaned {
        found.extend(
            // An only copy has died with its host.
            obstacle(plan, group)
                .filter(|_| transport(plan, group).is_none())
                .map(|why| format!("{} cannot move to {}: {why}", new.name, new.host)),
        );
        if !without.contains(host) {
            let mut previous = observed
                .former_hosts
                .iter()
                .filter(|one| one.name() == host);
            let why = previous
                .find_map(|one| one.facts.as_ref().err())
                .cloned()
                .unwrap_or_default();
            found.insert(format!(
                    "{host} has members that move, and does not answer: {why}; if it is dead, make sure that it stays off, and add `--without {host}`"
                ));
        } else if group.leads.is_some()
            && !observed.has_volumes(group, new)
            && group
                .members
                .iter()
                .any(|peer| observed.has_volumes(group, peer))
            && !group.members.iter().any(|peer| observed.is_running(peer))
        {
            found.insert(format!(
                    "{} would start empty, because none of its peers runs: bring {host} back, or see `cargo xtask status {} --on hosts`",
                    new.name, plan.folder
                ));
        }
    }
    found.into_iter().collect()
}

/// Refuses a move that stops all instances of a service, or all edges, before their successors start. Returns the notes on what is waived.
pub(crate) fn ensure_serving(
    plan: &Plan,
    observed: &Observed,
    departures: &Departures<'_>,
    waivers: Waivers,
) -> Result<Vec<String>, Failure> {
    // If no host stays, the outage cannot be avoided, and the plan announces it.
    if departures.early.is_empty() || !observed.has_survivors() {
        return Ok(Vec::new());
    }
    let (all, groups) = (misplaced_members(plan, observed), plan.workloads.iter());
    let served = groups.filter(|group| is_user_facing(group) && !is_store(group));
    waivers.ensure_waived(served.filter_map(|group| {
        let running = |departures: &[Departure<'_>]| {
            let group_departures = departures
                .iter()
                .filter(|one| one.workload.name == group.name);
            group_departures.filter(|one| one.is_running).count()
        };
        let is_down = running(&all) > 1
            && running(&all) == running(&departures.early)
            && !group.members.iter().any(|one| observed.is_running(one));
        is_down.then(|| {
            Refusal::new(
                Risk::Outage,
                format!(
                    "all instances of {} stop before their successors start",
                    group.name
                ),
                "keep one on its host until the next rollout, or accept the outage with `--anyway`",
            )
        })
    }))
}

/// The stores whose files would be copied to a host with another processor architecture. One that is mixed already may keep running.
pub(crate) fn mixed_architectures(plan: &Plan, observed: &Observed) -> Vec<Refusal> {
    let stores = plan.workloads.iter();
    let stores = stores.filter(|group| group.internal.needs_one_architecture);
    let refusals = stores.filter_map(|group| {
        let mut members = group.members.iter();
        members.find(|one| {
            observed.hosts.contains_key(one.host.as_str()) && !observed.has_volumes(group, one)
        })?;
        let machines = observed.machines().filter(|(host, facts)| {
            let has = |one: &Member| one.host.as_str() == *host || facts.has_container(one.name.as_str());
            !facts.architecture().is_empty() && group.members.iter().any(has)
        });
        let kinds = BTreeMap::from_iter(machines.map(|(host, facts)| (facts.architecture(), host)));
        let examples = Vec::from_iter(kinds.iter().map(|(kind, host)| format!("{host} is {kind}")));
        (kinds.len() > 1).then(|| {
            Refusal::new(
                Risk::MixedArchitectures,
                format!(
                    "{} would copy its files between architectures, which can corrupt indexes ({})",
                    group.name,
                    examples.join(", ")
                ),
                "place it on hosts of one architecture, or add `--anyway`, and rebuild its indexes on the new primary",
            )
        })
    });
    refusals.collect()
}
