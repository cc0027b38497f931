//! A procedure while hosts are down. Steps give the first member of a replicated store a part of its own, so another one stands in for it.

use std::collections::BTreeMap;

use lurus_spec::plan::automation::{AutomatedStep, Automation, Effect, MemberSelector, Values};
use lurus_spec::plan::{Member, MemberAction, Plan, Workload};

use super::{
    Procedure, acts_on_clients, is_point_of_no_return, is_rollout, stops_members, stops_store,
};
use crate::observe::journal::Journal;
use crate::observe::skipped_hosts;
use crate::safety::procedure;
use crate::system::outcome::Failure;
use crate::system::target::On;

/// The value with the hosts that were left out at the beginning. No parameter can have this name.
const SKIPPED_HOSTS: &str = "left out";

pub(super) fn record_skipped_hosts(values: &mut Values, without: &[String]) {
    if !without.is_empty() {
        values.insert(SKIPPED_HOSTS.to_owned(), without.join(" "));
    }
}

/// Whether steps can do without a member: it is an application, or gets its data from the others when it returns.
pub(super) fn is_skippable(group: &Workload) -> bool {
    is_replicated(group) || group.connections.is_some() && group.volumes.is_empty()
}

/// Whether a step is the new backup at the end of a restore. The data is back without it, and its host may have taken the backups along.
pub(super) fn is_follow_up(plan: &Plan, automation: &Automation, step: &AutomatedStep) -> bool {
    let is_job_of_another = |(_, name, action): &(_, _, MemberAction)| {
        let component = plan.member(name).map(|(group, _)| group.component.as_str());
        matches!(action, MemberAction::Rerun) && component != Some(&automation.subject)
    };
    let actions = step.actions(&Values::new()).unwrap_or_default();
    automation.verb == "restore"
        && automation.steps.last() == Some(step)
        && step.effect == Effect::Change
        && automation.steps.iter().any(is_point_of_no_return)
        && !actions.is_empty()
        && actions.iter().all(is_job_of_another)
}

fn is_replicated(group: &Workload) -> bool {
    group.members.len() > 1 && group.membership.may_miss_a_restore
}

/// The member that takes the steps of the named one. The choice lasts until the end, even if the host returns.
pub(super) fn acting_member<'p>(
    group: &'p Workload,
    named: &'p Member,
    values: &Values,
) -> &'p Member {
    let Some(skipped) = values.get(SKIPPED_HOSTS).filter(|_| is_replicated(group)) else {
        return named;
    };
    let first = &group.members[0];
    match group
        .members
        .iter()
        .find(|one| skipped.split(' ').all(|host| host != one.host.as_str()))
    {
        Some(stand_in) if named == first => stand_in,
        Some(stand_in) if named == stand_in => first,
        Some(_) | None => named,
    }
}

impl Procedure<'_> {
    pub(super) fn skipped_hosts(&self) -> &[String] {
        self.down_hosts.unwrap_or_default()
    }

    /// The hosts whose members take no part. Kubernetes also runs members on hosts that ssh does not reach.
    pub(crate) fn unavailable_hosts(&self) -> Vec<String> {
        let absent = self.journals.absent_hosts.iter().map(|(host, _)| host);
        match self.on {
            On::Hosts => absent.chain(self.skipped_hosts()).cloned().collect(),
            On::Local | On::K3s => Vec::new(),
        }
    }

    pub(crate) fn is_down(&self, member: &Member) -> bool {
        self.unavailable_hosts().contains(&member.host.to_string())
    }

    /// Whether `--without` lets it go on while a host is down.
    pub(crate) fn has_workaround(&self) -> bool {
        self.down_hosts.is_some() && self.on == On::Hosts && !self.sets_up_hosts()
    }

    /// Whether the member with the restored data is left out while steps remain that rely on it.
    pub(super) fn has_lost_its_progress(&self, journal: &Journal) -> bool {
        let plan = self.plan;
        let mut stores = plan.workloads.iter().filter(|group| {
            group.component.as_str() == self.automation.subject && is_replicated(group)
        });
        // Once the others have been seen healthy, they have its data, and clients have written since.
        let is_shared = self.steps()[..journal.done]
            .iter()
            .any(|step| step.effect == Effect::Healthy);
        self.steps().iter().any(stops_members)
            && !is_shared
            && stores.any(|group| {
                self.skipped_hosts().contains(
                    &acting_member(group, &group.members[0], &journal.values)
                        .host
                        .to_string(),
                )
            })
    }

    /// The way out for the restore of a site, with these steps left. Before the data is back, a rollout would start empty stores.
    fn site_advice(&self, steps: &[AutomatedStep]) -> &'static str {
        if self.journals.unfinished.is_none() {
            "this runs on empty hosts, and needs all of them: bring the host back, or replace it"
        } else if steps.iter().any(is_rollout) && steps[0].effect != Effect::Deploy {
            "this needs all hosts: bring the host back; or add `--abandon`, \
             and begin again on empty hosts, but keep the disk with the backups"
        } else {
            "the data is restored: bring the host back; \
             or add `--abandon`, replace the host, and run `rollout`"
        }
    }

    /// Refuses steps for members that cannot take part. One that missed a restore would come back with the old data.
    pub(super) fn ensure_reachable(&self, steps: &[AutomatedStep]) -> Result<(), Failure> {
        // A team may reach Kubernetes by `kubectl` alone.
        if self.on == On::K3s && !steps.iter().any(is_point_of_no_return) {
            return Ok(());
        }
        let (plan, journals) = (self.plan, self.journals);
        // The attached steps read the backups, without naming their member.
        let is_restored =
            journals.unfinished.is_some() && !steps.iter().any(|step| step.is_attached);
        // Whether the steps can do without each host on which they name a member.
        let mut named = BTreeMap::new();
        // A host that does not answer may still run clients, so the operator has to declare it down.
        let stops_clients =
            |step: &AutomatedStep| step.effect == Effect::StopClients && self.on == On::Hosts;
        for step in steps
            .iter()
            .filter(|step| !acts_on_clients(step) || stops_clients(step))
        {
            let may_skip =
                stops_clients(step) || is_restored && is_follow_up(plan, self.automation, step);
            for (pick, name, _) in step.actions(&Values::new()).unwrap_or_default() {
                if let Some((group, member)) =
                    plan.member(&name).filter(|_| pick == MemberSelector::Named)
                {
                    *named.entry(member.host.as_str()).or_insert(true) &=
                        may_skip || is_skippable(group);
                }
            }
        }
        let is_spare = |host: &str| self.has_workaround() && named.get(host) != Some(&false);
        let is_unresponsive = journals.remote_hosts().is_empty();
        let rolls_out = steps.iter().any(is_rollout);
        let mut absent = journals.absent_hosts.clone();
        if self.has_workaround() {
            let empty = journals.remote_hosts().into_iter().filter(|host| {
                !journals.deployed_hosts.contains(*host) && !journals.deployed_hosts.is_empty()
            });
            absent.extend(empty.map(|host| (host.to_owned(), format!("{host} is empty"))));
        }
        absent.retain(|(host, _)| {
            let is_skipped = self.skipped_hosts().contains(host) && is_spare(host);
            is_unresponsive || rolls_out || named.contains_key(host.as_str()) && !is_skipped
        });
        let hosts = Vec::from_iter(absent.iter().map(|(host, _)| host.as_str()));
        let advice = if is_unresponsive {
            self.on.other_target_hint().trim().to_owned()
        } else if self.sets_up_hosts() {
            self.site_advice(steps).to_owned()
        } else if hosts.iter().all(|host| is_spare(host)) {
            skipped_hosts::workaround(&hosts)
        } else if journals.unfinished.is_some() || !journals.abandoned.is_empty() {
            let stops = |step: &AutomatedStep| stops_store(plan, self.automation, step);
            let flags = match self.steps().iter().any(stops) {
                true => "--abandon --anyway",
                false => "--abandon",
            };
            format!(
                "the procedure has steps there: bring the host back; or add `{flags}`, replace the host, run `rollout`, and begin again"
            )
        } else {
            "the procedure has steps there: bring the host back, or replace it and run `rollout`"
                .to_owned()
        };
        procedure::ensure_reachable(&absent, &advice)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::template::TEMPLATE;

    #[test]
    fn only_the_new_backup_follows_up_on_a_restore() {
        let plan = &TEMPLATE.compiled[0].plans["hosts"];
        let mut found = Vec::new();
        for (_, automation) in plan.automations() {
            let steps = automation.steps.iter();
            let steps = steps.filter(|step| is_follow_up(plan, automation, step));
            found.extend(steps.map(|step| format!("{}: {}", automation.subject, step.id)));
        }
        assert_eq!(found, ["pg: new-backup:pg"]);
    }

    #[test]
    fn the_first_member_that_is_up_swaps_its_steps_with_the_first() {
        let plan = &TEMPLATE.compiled[0].plans["hosts"];
        let acting = |group: &str, without: &[&str]| {
            let (group, mut values) = (
                plan.workload(&group.parse().unwrap()).unwrap(),
                Values::new(),
            );
            record_skipped_hosts(
                &mut values,
                &Vec::from_iter(without.iter().map(ToString::to_string)),
            );
            Vec::from_iter(
                group
                    .members
                    .iter()
                    .map(|one| acting_member(group, one, &values).index),
            )
        };
        assert_eq!(acting("pg", &["node-1"]), [2, 1, 3]);
        assert_eq!(acting("pg", &["node-1", "node-2"]), [3, 2, 1]);
        assert_eq!(acting("pg", &["node-2"]), [1, 2, 3]);
        assert_eq!(acting("web", &["node-1"]), [1, 2, 3]);
    }
}
