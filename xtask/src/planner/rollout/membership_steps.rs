//! The stages in which stores run the commands of their membership contracts, around the stops and starts of a rollout.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Membership, Plan, Text, Workload};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::compose::ServiceKind;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use crate::backend::runtime::{HostsRuntime, wait_ready};
use crate::observe::departures::{Departure, Departures};
use crate::observe::hosts::Observed;
use crate::planner::fail_back::fail_back_stage;
use crate::step::{Action, Stage, Step, Subject};

/// The seconds for which a command is repeated: if it waits for data to be copied, and if not.
const DATA_COPY_TIMEOUT: u64 = 3600;
const CONSENSUS_TIMEOUT: u64 = 300;

pub(crate) struct MembershipChange<'a, 'p> {
    pub(crate) plan: &'p Plan,
    pub(crate) observed: &'a Observed,
    pub(crate) departures: &'a Departures<'p>,
}

/// The stages of a component that gets empty members.
#[derive(Clone, Debug, Default)]
pub(crate) struct JoinStages {
    pub(crate) before_start: Vec<Stage>,
    /// No other member may restart before these.
    pub(crate) after_start: Vec<Stage>,
    pub(crate) when_healthy: Vec<Stage>,
}

impl<'p> MembershipChange<'_, 'p> {
    fn outgoing_members(&self) -> impl Iterator<Item = &Departure<'p>> {
        let moving = self.departures.early.iter();
        let moving = moving.filter(|one| one.successor.is_some() && !one.transfers_volumes);
        moving.chain(&self.departures.surplus)
    }

    /// No member stops while one that stays is behind.
    pub(crate) fn wait_for_peers(&self) -> Stage {
        let groups = self
            .plan
            .workloads
            .iter()
            .filter(|group| self.loses_a_member(group));
        Stage::of(groups.flat_map(|group| self.wait_for_all(group)).collect())
    }

    fn loses_a_member(&self, group: &Workload) -> bool {
        let mut outgoing = self.outgoing_members();
        outgoing.any(|one| one.is_running && one.workload.name == group.name)
    }

    fn wait_for_all(&self, group: &'p Workload) -> Vec<Step> {
        let peers = self.established_peers(group);
        peers
            .filter_map(|one| self.catch_up_step(group, one))
            .collect()
    }

    /// Those of the members that are not removed by name.
    pub(crate) fn handovers(&self) -> Vec<Stage> {
        self.handovers_of(|one| one.successor.is_some() || one.workload.membership.remove.is_none())
    }

    pub(super) fn handovers_of(&self, is_selected: impl Fn(&Departure<'_>) -> bool) -> Vec<Stage> {
        let running = self
            .outgoing_members()
            .filter(|one| one.is_running && is_selected(one));
        let steps = running.filter_map(|one| {
            let command = one.workload.membership.hand_over.as_ref()?;
            let action = Action::HandOver(Subject::of(one.workload, &one.member));
            self.retry_step(
                action,
                &one.member,
                command,
                "hand over its data",
                DATA_COPY_TIMEOUT,
            )
        });
        steps.map(Step::into_stage).collect()
    }

    /// By component. An interrupted run may have left the `resumed` members halfway.
    pub(crate) fn join_stages(&self, resumed: &BTreeSet<String>) -> BTreeMap<Name, JoinStages> {
        let mut all: BTreeMap<Name, JoinStages> = BTreeMap::new();
        for group in &self.plan.workloads {
            let contract = &group.membership;
            let peers = self.established_peers(group);
            let Some(peer) = peers.min_by_key(|one| !self.observed.is_ready(one)) else {
                continue;
            };
            let new = Vec::from_iter(self.reachable_members(group).filter(|one| {
                !self.observed.has_container(one)
                    || resumed.contains(one.name.as_str()) && !self.observed.is_established(one)
            }));
            if new.is_empty() {
                continue;
            }
            let empty = new
                .iter()
                .filter(|one| self.departures.starts_empty(self.observed, group, one));
            let mut before_start = Vec::new();
            // Empty members could outvote a survivor.
            if empty.clone().count() > 0 && !self.loses_a_member(group) {
                before_start.push(Stage::of(self.wait_for_all(group)));
            }
            let releases = empty.filter_map(|one| self.release_step(group, one, peer));
            before_start.extend(releases.map(Step::into_stage));
            let joins = new.iter().filter_map(|one| {
                let action = Action::Enlist(Subject::of(group, one));
                self.retry_step(
                    action,
                    one,
                    contract.join.as_ref()?,
                    "join",
                    CONSENSUS_TIMEOUT,
                )
            });
            let mut after_start = Vec::from_iter(joins.map(Step::into_stage));
            let waits = new.iter().filter_map(|one| self.catch_up_step(group, one));
            after_start.push(Stage::of(waits.collect()));
            // Members that leave are still on the lists, and may run until the end.
            after_start.extend((!self.has_surplus(group)).then(|| self.forget(group)));
            if before_start.iter().chain(&after_start).all(Stage::is_empty) {
                continue;
            }
            let members = Vec::from_iter(self.reachable_members(group).map(|one| (group, one)));
            let arrival = all.entry(group.component.clone()).or_default();
            arrival.before_start.extend(before_start);
            arrival.after_start.extend(after_start);
            let settle = fail_back_stage(&HostsRuntime::new(self.plan, None), &members);
            arrival.when_healthy.push(settle);
        }
        for (component, arrival) in &mut all {
            arrival.after_start.push(self.wait_for_tasks(component));
        }
        all
    }

    /// A task may be moving data, which a switchover would disturb. It cannot end while a host is left out.
    fn wait_for_tasks(&self, component: &Name) -> Stage {
        let members = || {
            self.plan
                .members()
                .filter(|(group, _)| group.component == *component)
        };
        if members().any(|(_, one)| !self.observed.hosts.contains_key(one.host.as_str())) {
            return Stage::default();
        }
        let tasks = members().filter(|(group, _)| matches!(group.kind, Kind::Task { .. }));
        let lines = tasks.filter_map(|(_, one)| {
            wait_ready(
                self.plan,
                one.host.as_str(),
                &[one.name.as_str()],
                &[ServiceKind::Task],
            )
        });
        Stage::single_step(Action::AwaitTasks, lines.collect())
    }

    /// The tasks that run again, because they may be what lets new members in.
    pub(crate) fn rerun_tasks(&self) -> Vec<String> {
        let arrivals = self.join_stages(&BTreeSet::new());
        let tasks = self.plan.members().filter(|(group, _)| {
            matches!(group.kind, Kind::Task { .. }) && arrivals.contains_key(&group.component)
        });
        tasks.map(|(_, one)| one.name.to_string()).collect()
    }

    /// Once the members that leave have stopped. `has_shrunk` also knows of those that are dead.
    pub(crate) fn post_removal_stages(&self, has_shrunk: impl Fn(&Workload) -> bool) -> Vec<Stage> {
        let groups = self.plan.workloads.iter();
        let groups = groups.filter(|group| self.has_surplus(group) || has_shrunk(group));
        groups.map(|group| self.forget(group)).collect()
    }

    fn has_surplus(&self, group: &Workload) -> bool {
        let mut surplus = self.departures.surplus.iter();
        surplus.any(|one| one.workload.name == group.name)
    }

    fn reachable_members(&self, group: &'p Workload) -> impl Iterator<Item = &'p Member> {
        let members = group.members.iter();
        members.filter(|one| self.observed.hosts.contains_key(one.host.as_str()))
    }

    /// None at the first start of a group.
    fn established_peers(&self, group: &'p Workload) -> impl Iterator<Item = &'p Member> {
        let peers = self.reachable_members(group);
        peers.filter(|one| self.observed.is_running(one) && self.observed.is_established(one))
    }

    fn release_step(&self, group: &Workload, member: &Member, peer: &Member) -> Option<Step> {
        let mut command = group.membership.release.clone()?;
        for word in &mut command {
            if word.tokens() == Membership::NAME {
                *word = Text::literal(member.name.as_str());
            }
        }
        let action = Action::Release(Subject::of(group, member));
        self.retry_step(
            action,
            peer,
            &command,
            "release the name",
            CONSENSUS_TIMEOUT,
        )
    }

    fn catch_up_step(&self, group: &Workload, member: &Member) -> Option<Step> {
        let command = group.membership.caught_up.as_ref()?;
        let action = Action::CaughtUp(Subject::of(group, member));
        self.retry_step(action, member, command, "catch up", DATA_COPY_TIMEOUT)
    }

    /// One member at a time: it may have to find its peers again.
    fn forget(&self, group: &'p Workload) -> Stage {
        let action = || Action::ForgetFormerMembers(group.name.to_string());
        let steps = self.reachable_members(group).filter_map(|one| {
            let command = group.membership.forget.as_ref()?;
            self.retry_step(
                action(),
                one,
                command,
                "forget former members",
                CONSENSUS_TIMEOUT,
            )
        });
        let lines = steps.flat_map(|step| step.lines).collect();
        Step::new(action(), lines)
            .with_extra_time(CONSENSUS_TIMEOUT)
            .into_stage()
    }

    fn retry_step(
        &self,
        action: Action,
        member: &Member,
        command: &[Text],
        goal: &str,
        seconds: u64,
    ) -> Option<Step> {
        let line = shell_line(&[
            "serves",
            &seconds.to_string(),
            &self.plan.identity().project(),
            member.host.as_str(),
            member.name.as_str(),
            goal,
            &Hosts.query_command(self.plan, member, command)?,
        ]);
        Some(Step::new(action, vec![line]).with_extra_time(seconds))
    }
}
