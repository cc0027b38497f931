//! Has the [checker](crate::deploy::safety) replay a plan on what was observed.

use std::collections::BTreeSet;

use lurus_spec::ir::Plan;
use lurus_spec::plan::Member;

use super::departures::{group_of, has_volumes, is_served};
use super::observe::Observed;
use super::refuse;
use crate::changes::relocated::{Transport, transport};
use crate::deploy::safety::{Cluster, Group, Harm, replay};
use crate::deploy::stage::{Instance, Stage};
use crate::outcome::Failure;

/// Refuses a plan that does harm, and adds a note to each stage with an outage that cannot be avoided, or that the operator accepts.
pub(super) fn check(
    plan: &Plan,
    mut cluster: Cluster,
    stages: &mut [Stage],
    anyway: bool,
) -> Result<(), Failure> {
    let mut refusals = Vec::new();
    let status = format!("cargo xtask status {} --on hosts", plan.folder);
    for violation in replay(&mut cluster, stages) {
        let (stage, text) = (&mut stages[violation.stage], violation.text);
        let title = &stage.steps[0].title;
        match violation.harm {
            Harm::DataLoss => refusals.push(format!(
                "at \"{title}\", {text}: move one host at a time, while `{status}` shows the others healthy; `--anyway` does not override this"
            )),
            Harm::Outage if !anyway => refusals.push(format!("at \"{title}\", {text}: first fix what `{status}` reports, or accept it with `--anyway`")),
            Harm::Outage | Harm::UnavoidableOutage => stage.notes.push(text),
        }
    }
    refuse(refusals)
}

/// The checker's view of the machines that have answered.
pub(super) fn cluster(plan: &Plan, observed: &Observed, leaders: &BTreeSet<String>) -> Cluster {
    let served = plan.workloads.iter().filter(|workload| is_served(workload));
    let mut cluster = Cluster::from_iter(served.map(|workload| {
        let voters = observed
            .lists
            .get(&workload.name)
            .into_iter()
            .flatten()
            .filter(|entry| entry.votes);
        let group = Group {
            described: workload
                .members
                .iter()
                .map(|one| one.name.to_string())
                .collect(),
            has_volumes: !workload.volumes.is_empty(),
            is_replicated: transport(plan, workload) == Some(Transport::Rebuilt),
            can_switch_over: workload.switchover.is_some(),
            is_application: workload.connections.is_some(),
            voters: voters.map(|entry| observed.instance_of(entry)).collect(),
            ..Group::default()
        };
        (workload.name.to_string(), group)
    }));
    for (host, facts) in observed.machines() {
        let containers = facts.containers.iter().map(|made| &made.container.service);
        for name in BTreeSet::from_iter(containers.chain(facts.before.services.keys())) {
            let Some(workload) = group_of(plan, name, host) else {
                continue;
            };
            let (Some(group), Some(like), Ok(member)) = (
                cluster.get_mut(workload.name.as_str()),
                workload.members.first(),
                name.parse(),
            ) else {
                continue;
            };
            let member = Member {
                name: member,
                ..like.clone()
            };
            for (set, is_in) in [
                (&mut group.running, facts.runs(name)),
                (
                    &mut group.ready,
                    facts.is_ready(name) && !observed.drained.contains(name),
                ),
                (
                    &mut group.primaries,
                    facts.runs(name) && leaders.contains(name),
                ),
                (&mut group.with_data, has_volumes(facts, workload, &member)),
            ] {
                set.extend(is_in.then(|| Instance::new(name, host)));
            }
        }
    }
    cluster
}
