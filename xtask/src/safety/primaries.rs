//! What has to be known about the primaries before members stop.

use std::collections::BTreeSet;

use lurus_spec::plan::{Member, Plan, Workload};

use crate::backend::answer::Answer;
use crate::observe::hosts::Observed;
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;

/// The primaries among these members. Fails if one has not said, unless the operator goes on `anyway`.
pub(crate) fn primaries_among<'m>(
    observed: &Observed,
    plan: &Plan,
    on: On,
    anyway: bool,
    members: impl IntoIterator<Item = (&'m Workload, &'m Member)>,
) -> Result<BTreeSet<String>, Failure> {
    let mut leaders = BTreeSet::new();
    for (group, Member { name, .. }) in members {
        match observed.roles.get(name.as_str()) {
            Some(Answer::Yes) => drop(leaders.insert(name.to_string())),
            Some(Answer::Unknown(why)) if !anyway && group.members.len() > 1 => {
                let logs = format!("cargo xtask logs {} {name} --on {}", plan.folder, on.name());
                return Err(Failure::Machine(format!(
                    "cannot tell whether {name} is the primary: {why}\n\
                     the order of restarts depends on it: see `{logs}`, \
                     and run the command again"
                )));
            }
            Some(Answer::No | Answer::Unknown(_)) | None => {}
        }
    }
    Ok(leaders)
}

/// Adds the flag to a refusal of [`primaries_among`], for the commands that have it.
pub(crate) fn add_waiver_hint(refusal: Failure) -> Failure {
    refusal.with_advice("to go on without its answer, add `--anyway=unknown-primary`")
}

/// Refuses to start replicas empty while their store has no known primary. Each comes with the host that it leaves.
pub(crate) fn ensure_primary_known<'m>(
    plan: &Plan,
    leaders: &BTreeSet<String>,
    moving: impl Iterator<Item = (&'m Workload, &'m Member, &'m str)>,
) -> Result<(), Failure> {
    let is_leader = |one: &Member| leaders.contains(one.name.as_str());
    let leaderless = moving.filter(|(group, ..)| !group.members.iter().any(is_leader));
    let refusals = leaderless.map(|(group, member, host)| {
        format!(
            "no member of {} that answers is the primary, so {} on {host} may still be, \
             or have the newest data: if {host} is dead, see that it is off, \
             and wait for the failover; else see `cargo xtask status {} --on hosts`",
            group.name, member.name, plan.folder
        )
    });
    refuse(refusals.collect())
}

/// Refuses to leave a replica as the `last` member of its store.
pub(crate) fn ensure_primary_stays<'m>(
    plan: &Plan,
    leaders: &BTreeSet<String>,
    last: impl Iterator<Item = (&'m Workload, &'m Member)>,
) -> Result<(), Failure> {
    let replicas = last.filter(|(_, one)| !leaders.contains(one.name.as_str()));
    let refusals = replicas.map(|(group, Member { name, .. })| {
        format!(
            "{name} has to be the primary of {} before all other members leave: \
             revert this change, finish any rollout, run `cargo xtask switchover {} {0} --to {name}`, \
             and make the change again; if {name} moves too, move it in a later rollout",
            group.component, plan.folder
        )
    });
    refuse(refusals.collect())
}
