//! Whether a member may stop or start, by the holds on its hosts and the health of its peers. The replay adds what a stop costs.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lurus_spec::plan::{Kind, Member, Plan, Workload};
use lurus_spec::targets::hosts::holds::Hold;

use super::state::is_store;
use super::{Holds, Refusal, Risk, State};
use crate::observe::hosts::Observed;
use crate::step::{Action, DowntimePurpose, Effect, EffectKind, Instance, RestartReason, Stage};
use crate::system::target::On;

/// What speaks against giving the hosts other files. Whatever is stopped would then start, also without a step that says so.
pub(crate) fn deploy_refusals(plan: &Plan, on: On, observed: &Observed) -> Vec<Refusal> {
    let holds = Holds::of(plan, on, observed);
    let guards = holds
        .abandoned
        .into_iter()
        .chain(holds.awaiting_restore.into_values());
    let mut found = holds.unfinished.map_or(guards.collect(), |only| vec![only]);
    found.extend(holds.out_of_service.keys().map(|host| {
        Refusal::new(
            Risk::Held(Hold::Maintenance),
            format!("{host} is in maintenance, or its reboot is unfinished"),
            format!(
                "`cargo xtask maintenance {} {host} --end` puts it back; \
                 on hosts, `--without {host}` leaves it out",
                plan.folder
            ),
        )
    }));
    found
}

/// A serving member that a stage of a rolling restart stops.
pub(super) struct Interruption<'p> {
    pub(super) group: &'p Workload,
    pub(super) member: Instance,
    pub(super) reason: RestartReason,
}

pub(super) struct Rules<'a> {
    pub(super) plan: &'a Plan,
    pub(super) on: On,
    /// The whole plan, as it was proposed.
    pub(super) stages: &'a [Stage],
}

impl<'a> Rules<'a> {
    pub(super) fn actions(&self) -> impl Iterator<Item = &'a Action> + use<'a> {
        let steps = self.stages.iter().flat_map(|stage| &stage.steps);
        steps.map(|step| &step.action)
    }

    pub(super) fn group(&self, name: &str) -> Option<&'a Workload> {
        let mut groups = self.plan.workloads.iter();
        groups.find(|group| group.name.as_str() == name)
    }

    pub(super) fn interruptions(&self, stage: &Stage) -> Vec<Interruption<'a>> {
        let all = stage.steps.iter().flat_map(|step| step.action.restarts());
        let serving = all.filter(|(_, reason)| *reason != RestartReason::ExpiredCertificates);
        let found = serving.filter_map(|(one, reason)| {
            Some(Interruption {
                group: self.group(&one.group)?,
                member: one.instance.clone(),
                reason,
            })
        });
        found.collect()
    }

    /// The hosts that the plan reboots, or takes out of service.
    pub(super) fn drained_hosts(&self) -> BTreeSet<&'a str> {
        let hosts = self.actions().filter_map(|action| {
            let (Action::TakeOut(host, _) | Action::Unmark(host)) = action else {
                return None;
            };
            Some(host.as_str())
        });
        hosts.collect()
    }

    /// The cluster must lack no more than the one host whose turn it is.
    pub(super) fn drain_refusals(&self, state: &State) -> Vec<Refusal> {
        const ACCEPT_OUTAGE_HINT: &str = "or add `--anyway` to accept an outage";
        let (drained, holds) = (self.drained_hosts(), &state.holds);
        if drained.is_empty() {
            return Vec::new();
        }
        let mut found = Vec::from_iter(holds.unreachable.iter().map(|(host, why)| {
            let fact = format!("{host} does not answer: {why}");
            Refusal::new(
                Risk::HostDown,
                fact,
                format!("bring it back, {ACCEPT_OUTAGE_HINT}"),
            )
        }));
        for (host, purpose) in &holds.out_of_service {
            let stays_out = *purpose == DowntimePurpose::Maintenance && drained.len() > 1;
            if stays_out || !drained.contains(host.as_str()) {
                let (fact, command) = purpose.explain(self.plan, self.on, host);
                let advice = format!("run `{command}` first, {ACCEPT_OUTAGE_HINT}");
                found.push(Refusal::new(Risk::HostDown, fact, advice));
            }
        }
        // The members of a host that is out are stopped, and their peers may miss them.
        if found.is_empty() && holds.out_of_service.is_empty() {
            let advice = format!("fix it, {ACCEPT_OUTAGE_HINT}");
            let problems = state.problems.values();
            found.extend(problems.map(|why| Refusal::new(Risk::Unhealthy, why, &advice)));
        }
        found
    }

    /// What the holds say against one effect of an action.
    pub(super) fn hold_refusals(
        &self,
        state: &State,
        action: &Action,
        effect: &Effect,
    ) -> Vec<Refusal> {
        let Instance { member, host } = &effect.instance;
        let verb = match effect.kind {
            EffectKind::Start => "start",
            EffectKind::Stop => "stop",
            EffectKind::SwitchOver => "step down",
            // These are done on other members.
            EffectKind::Drain
            | EffectKind::Join
            | EffectKind::Leave
            | EffectKind::Forget
            | EffectKind::CopyFrom(_)
            | EffectKind::Abandon => return Vec::new(),
        };
        let (holds, mut found) = (&state.holds, Vec::new());
        // A team may reach Kubernetes by `kubectl` alone.
        if let Some(why) = holds.unreachable.get(host).filter(|_| self.on != On::K3s) {
            let fact = format!("{member} is on {host}, which does not answer: {why}");
            let advice = "name members on other hosts";
            found.push(Refusal::new(Risk::Unreachable, fact, advice));
        }
        let is_of_host = matches!(
            action,
            Action::MovePrimaries(..) | Action::StopHost(..) | Action::PutBack(..)
        );
        // Kubernetes starts no pod on a node that is out.
        let is_scaling = self.on == On::K3s && matches!(action, Action::Stop(_) | Action::Start(_));
        if let Some(purpose) = holds
            .out_of_service
            .get(host)
            .filter(|_| !is_of_host && !is_scaling)
        {
            let (says, command) = purpose.explain(self.plan, self.on, host);
            let restarts = !action.restarts().is_empty();
            let verb = if restarts { "restart" } else { verb };
            found.push(Refusal::new(
                Risk::Held(Hold::Maintenance),
                format!("{member} cannot {verb}, because {says}"),
                format!("run `{command}`, or leave that host out"),
            ));
        }
        // A member with half of its data must neither start nor become the primary.
        let group = self.group(&effect.group);
        let needs_data = effect.kind == EffectKind::Start || matches!(action, Action::StepDown(_));
        if needs_data && group.is_some_and(|group| !group.volumes.is_empty()) {
            found.extend(holds.abandoned.iter().cloned());
        }
        if effect.kind == EffectKind::Start {
            found.extend(holds.awaiting_restore.get(member).cloned());
        }
        found
    }

    /// What its peers say against the stop of a member.
    pub(super) fn stop_refusals(&self, state: &State, one: &Interruption<'_>) -> Vec<Refusal> {
        let Interruption { group, member, .. } = one;
        if group.kind != Kind::Service || self.is_repair(state, one) {
            return Vec::new();
        }
        let absence = |peer: &Member| state.absence_reason(self.on, peer.host.as_str());
        let absent = Vec::from_iter(group.members.iter().filter_map(absence));
        let spare = self
            .plan
            .declared_groups
            .get(&group.name)
            .map(|item| item.tolerated_failures);
        let danger = match group.volumes.is_empty() {
            _ if absent.is_empty() => None,
            false => Some("could lose its quorum or its last copy of the data"),
            true => (1..=absent.len())
                .contains(&spare.unwrap_or(0))
                .then_some("would have too few members left"),
        };
        let mut found = Vec::from_iter(danger.map(|danger| {
            let absent = Vec::from_iter(BTreeSet::from_iter(absent)).join(" and ");
            let name = &group.name;
            Refusal::new(
                Risk::HostDown,
                format!("this restarts {name}, which {danger} while {absent}"),
                "bring the host back first, leave that part out, \
                 or add `--anyway` to accept an outage",
            )
        }));
        let unhealthy = self.unhealthy_peers(state, group, member);
        let unhealthy = unhealthy
            .filter(|peer| absence(peer).is_none() && !state.missing.contains(peer.name.as_str()));
        let (unanswered, unhealthy): (Vec<_>, Vec<_>) = unhealthy.partition(|peer| {
            let peer = Instance::of(peer);
            state
                .groups
                .values()
                .any(|item| item.readiness_unknown.contains(&peer))
        });
        let [unanswered, unhealthy] = [unanswered, unhealthy]
            .map(|peers| Vec::from_iter(peers.iter().map(|peer| peer.name.as_str())).join(", "));
        found.extend((!unanswered.is_empty()).then(|| {
            Refusal::new(
                Risk::Unhealthy,
                format!(
                    "cannot tell whether {} is healthy (no answer from {unanswered})",
                    group.component
                ),
                "try again, or add `--anyway` to accept an outage",
            )
        }));
        found.extend((!unhealthy.is_empty()).then(|| {
            Refusal::new(
                Risk::Unhealthy,
                format!("{} is not healthy ({unhealthy})", group.component),
                "restart only the member that is stuck, or add `--anyway` to accept an outage",
            )
        }));
        found
    }

    /// Restarting the one member that is stuck costs a store nothing; restarting another one may cost its quorum.
    pub(super) fn is_repair(&self, state: &State, one: &Interruption<'_>) -> bool {
        let Interruption { group, member, .. } = one;
        let is_alone = || {
            let all = self.stages.iter().flat_map(|one| self.interruptions(one));
            let mut own = all.filter(|other| other.group.component == group.component);
            own.all(|other| other.member == *member)
        };
        // One that has only not answered may be all that the store has left.
        let is_stuck = !state.is_readiness_unknown(group.name.as_str(), member);
        !state.is_ready(group.name.as_str(), member)
            && (self.unhealthy_peers(state, group, member).next().is_none()
                || is_stuck && is_alone())
    }

    /// The other members of its store; none unless it belongs to one.
    pub(super) fn peers<'s>(
        &'s self,
        of: &'s Workload,
        member: &'s Instance,
    ) -> impl Iterator<Item = (&'a Workload, &'a Member)> + use<'a, 's> {
        let plan = self.plan;
        plan.members().filter(move |(group, peer)| {
            group.component == of.component
                && peer.name.as_str() != member.member
                && is_store(of)
                && is_store(group)
        })
    }

    fn unhealthy_peers<'s>(
        &'s self,
        state: &'s State,
        of: &'s Workload,
        member: &'s Instance,
    ) -> impl Iterator<Item = &'a Member> + use<'a, 's> {
        let unhealthy = self.peers(of, member).filter(move |(group, peer)| {
            // Kubernetes starts a missing pod by itself, and the store's check waits for it.
            let is_awaited = self.on == On::K3s && !state.problems.contains_key(peer.name.as_str());
            !is_awaited && !state.is_ready(group.name.as_str(), &Instance::of(peer))
        });
        unhealthy.map(|(_, peer)| peer)
    }
}
