//! What the checker knows of a cluster: the health of each member, and the holds on its hosts.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Kind, Member, Plan, Workload};
use lurus_spec::targets::hosts::holds::Hold;

use super::survival::shards;
use super::{Cluster, Group, Refusal, Risk};
use crate::backend::answer::Answer;
use crate::backend::runtime::{MemberState, Readiness, States, Unready};
use crate::changes::relocated::is_rebuilt;
use crate::observe::alerts::Alerts;
use crate::observe::facts::group_of;
use crate::observe::hosts::{LOCAL_HOST, Observed};
use crate::observe::journal::{Journal, Journals};
use crate::step::{DowntimePurpose, Instance};
use crate::system::target::On;

/// Sets of components have their names.
#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    pub(super) groups: Cluster,
    /// By member, why it is not healthy.
    pub(super) problems: BTreeMap<String, String>,
    /// The members that may be why their store fails its check: they have missed a rotation, or a failed rollout has changed them.
    pub(super) suspect_members: BTreeSet<String>,
    /// The members of stores that a rollout still has to create. They are not unhealthy, and the replay knows that they do not serve.
    pub(super) missing: BTreeSet<String>,
    /// The members that have not said whether they are primaries.
    pub(super) unknown_roles: BTreeSet<String>,
    /// Whether no running member has been replaced yet, so that a new alert has another cause.
    pub(super) is_untouched: bool,
    pub(crate) holds: Holds,
    /// The hosts that the operator has declared down.
    pub(crate) skipped_hosts: Vec<String>,
    /// The critical alerts that fired before; `None` if new ones say nothing about this change.
    pub(crate) alerts: Option<Alerts>,
    /// The components whose members may still be catching up, after an earlier phase or an interrupted run.
    pub(crate) restarted: BTreeSet<String>,
    /// Those with members that run an older image.
    pub(crate) with_older_image: BTreeSet<String>,
    /// Those with new settings from an interrupted run, which have not reached every member.
    pub(crate) with_pending_settings: BTreeSet<String>,
    /// Whether the command applies no settings, so that those which wait for a restart are not its concern.
    pub(crate) skips_settings: bool,
    /// Those whose check was seen to fail.
    pub(crate) failing_components: BTreeSet<String>,
    /// Those whose standalone server gets peers. They form a cluster without it until it has restarted.
    pub(crate) forming_components: BTreeSet<String>,
}

/// What keeps commands away from hosts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Holds {
    pub(super) unfinished: Option<Refusal>,
    pub(super) abandoned: Vec<Refusal>,
    /// By member, why it waits for the restore of a store.
    pub(super) awaiting_restore: BTreeMap<String, Refusal>,
    /// By host.
    pub(super) out_of_service: BTreeMap<String, DowntimePurpose>,
    /// The hosts whose members are unknown, each with the reason.
    pub(super) unreachable: BTreeMap<String, String>,
}

impl Holds {
    pub(crate) fn of(plan: &Plan, on: On, observed: &Observed) -> Self {
        let mut holds = match Journals::of(plan, on, observed) {
            Ok(journals) => Self {
                unfinished: journals.unfinished.as_ref().map(|journal| {
                    let risk = Risk::Held(Hold::Restore);
                    Refusal::new(risk, journal.summary(), journal.resume_advice())
                }),
                ..Self::abandoned(&journals.abandoned)
            },
            Err(why) => Self {
                unfinished: Some(Refusal::new(
                    Risk::Held(Hold::Restore),
                    "a procedure may be unfinished",
                    why,
                )),
                ..Self::default()
            },
        };
        for (host, facts) in &observed.hosts {
            holds
                .out_of_service
                .extend(facts.maintenance_reason().map(|why| (host.clone(), why)));
        }
        for (host, why) in observed.unknown_hosts() {
            if host != LOCAL_HOST {
                holds.unreachable.insert(host.to_owned(), why.to_owned());
            }
        }
        holds
    }

    /// It refuses every plan, and explains whatever else is wrong.
    pub(crate) fn unfinished(&self) -> Option<Refusal> {
        self.unfinished.clone()
    }

    /// Those of a procedure, which has the only unfinished journal itself.
    pub(crate) fn abandoned(journals: &[Journal]) -> Self {
        let mut holds = Self::default();
        for journal in journals {
            let refusal = |risk| Refusal::new(risk, journal.danger(), journal.abandon_advice());
            match journal.empty_store() {
                Some(_) => {
                    let clients = journal.stopped_clients().map(str::to_owned);
                    holds
                        .awaiting_restore
                        .extend(clients.map(|one| (one, refusal(Risk::EmptyStore))));
                }
                None => holds
                    .abandoned
                    .push(refusal(Risk::Held(Hold::AbandonedRestore))),
            }
        }
        holds
    }
}

impl State {
    /// A cluster whose members are where the description has them. The `unready` ones run, and are not known to serve.
    pub(crate) fn new(
        plan: &Plan,
        states: &States,
        unready: &Unready,
        leaders: &BTreeSet<String>,
    ) -> Self {
        let mut state = Self::default();
        for workload in checked_groups(plan) {
            let mut group = Group::described(plan, workload);
            for member in &workload.members {
                let name = member.name.as_str();
                let running = states
                    .get(name)
                    .filter(|member_state| member_state.is_running);
                let is_healthy = running.is_some_and(|member_state| member_state.problem.is_none());
                let is_unanswered =
                    running.is_some() && unready.get(name) == Some(&Readiness::Unknown);
                for (set, is_in) in [
                    (&mut group.running, running.is_some()),
                    (&mut group.ready, is_healthy && !unready.contains_key(name)),
                    (&mut group.readiness_unknown, is_unanswered),
                    (&mut group.primaries, leaders.contains(name)),
                ] {
                    set.extend(is_in.then(|| Instance::of(member)));
                }
            }
            state.groups.insert(workload.name.to_string(), group);
        }
        for (name, member_state) in states {
            let problem = member_state.problem.clone();
            state
                .problems
                .extend(problem.map(|why| (name.clone(), why)));
        }
        state
    }

    /// The same, if all members that run are healthy.
    pub(crate) fn assume_healthy(
        plan: &Plan,
        runs: impl Fn(&Workload, &Member) -> bool,
        leaders: &BTreeSet<String>,
    ) -> Self {
        let states = plan.members().map(|(group, member)| {
            let state = MemberState {
                is_running: runs(group, member),
                ..MemberState::default()
            };
            (member.name.to_string(), state)
        });
        Self::new(plan, &states.collect(), &Unready::new(), leaders)
    }

    /// The same, as it was observed.
    pub(crate) fn of(plan: &Plan, on: On, observed: &Observed, leaders: &BTreeSet<String>) -> Self {
        let mut state = Self {
            holds: Holds::of(plan, on, observed),
            alerts: observed.alerts.clone(),
            ..Self::new(plan, &observed.states(plan), &observed.unready(), leaders)
        };
        if let Some(Err(why)) = &observed.ready_pods {
            let problem = format!("Kubernetes does not answer: {why}");
            state.problems.insert(String::new(), problem);
        }
        state.with_roles(observed)
    }

    pub(crate) fn with_roles(mut self, observed: &Observed) -> Self {
        let roles = observed.roles.iter();
        let unknown = roles.filter(|(_, answer)| matches!(answer, Answer::Unknown(_)));
        self.unknown_roles = unknown.map(|(member, _)| member.clone()).collect();
        self
    }

    /// The same before a rollout on hosts, when members may be on any machine, described or not.
    pub(crate) fn before_rollout(
        plan: &Plan,
        observed: &Observed,
        leaders: &BTreeSet<String>,
    ) -> Self {
        let mut state = Self::of(plan, On::Hosts, observed, leaders);
        state.is_untouched = true;
        // All hosts have answered, or are left out. The rollout repairs a Docker that has not.
        state.holds.unreachable.clear();
        state.groups = observed_cluster(plan, observed, leaders);
        let states = observed.states(plan);
        for (group, member) in plan.members() {
            let name = member.name.as_str();
            let Some(facts) = observed.hosts.get(member.host.as_str()) else {
                continue;
            };
            if is_store(group) && !facts.has_container(name) {
                state.missing.insert(name.to_owned());
            }
            let is_redefined = facts.described_services.services.get(name)
                != facts.running_services.services.get(name);
            let is_outdated = states
                .get(name)
                .is_some_and(|container| container.is_outdated);
            let was_changed = is_redefined != is_outdated || facts.recreated_members.contains(name);
            if facts.is_running(name)
                && (facts.has_missed_rotation || facts.is_unfinished && was_changed)
            {
                state.suspect_members.insert(name.to_owned());
            }
            let mut containers = facts.containers.iter();
            if containers.any(|container| {
                container.container.service == name && container.image != group.image.to_string()
            }) {
                state.with_older_image.insert(group.component.to_string());
            }
        }
        state
    }

    /// Whether a member runs and is healthy. The checker does not follow groups that nothing depends on.
    pub(super) fn is_ready(&self, group: &str, member: &Instance) -> bool {
        let group = self.groups.get(group);
        group.is_none_or(|group| group.ready.contains(member))
    }

    /// Whether a member runs, and has not said whether it serves.
    pub(super) fn is_readiness_unknown(&self, group: &str, member: &Instance) -> bool {
        let group = self.groups.get(group);
        group.is_some_and(|group| group.readiness_unknown.contains(member))
    }

    /// Why the members of a host take no part; `None` if they do. Kubernetes also runs them on hosts that ssh does not reach.
    pub(super) fn absence_reason(&self, on: On, host: &str) -> Option<String> {
        let is_silent = on != On::K3s && self.holds.unreachable.contains_key(host);
        if is_silent || self.skipped_hosts.iter().any(|down| down == host) {
            return Some(format!("{host} is down"));
        }
        let is_out = self.holds.out_of_service.contains_key(host);
        is_out.then(|| format!("{host} is out of service"))
    }
}

fn observed_cluster(plan: &Plan, observed: &Observed, leaders: &BTreeSet<String>) -> Cluster {
    let mut cluster = Cluster::from_iter(checked_groups(plan).map(|workload| {
        let entries = observed
            .member_lists
            .get(&workload.name)
            .into_iter()
            .flatten();
        let voters = entries.filter(|entry| entry.is_voter);
        let group = Group {
            voters: voters.map(|entry| observed.instance_of(entry)).collect(),
            ..Group::described(plan, workload)
        };
        (workload.name.to_string(), group)
    }));
    for (host, facts) in observed.machines() {
        let containers = facts.containers.iter().map(|made| &made.container.service);
        for name in BTreeSet::from_iter(containers.chain(facts.running_services.services.keys())) {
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
            let is_ready = facts.is_ready(name) && !observed.drained.contains(name);
            let is_unanswered = facts.unready.get(name) == Some(&Readiness::Unknown)
                && !observed.drained.contains(name);
            let leads = facts.is_running(name) && leaders.contains(name);
            for (set, is_in) in [
                (&mut group.running, facts.is_running(name)),
                (&mut group.ready, is_ready),
                (&mut group.readiness_unknown, is_unanswered),
                (&mut group.primaries, leads),
                (&mut group.with_data, facts.has_volumes(workload, &member)),
            ] {
                set.extend(is_in.then(|| Instance::new(name, host)));
            }
        }
    }
    cluster
}

/// Whether its members keep data. Applications and edges may have volumes too.
pub(super) fn is_store(group: &Workload) -> bool {
    let is_edge = group.draining.is_some() || !group.sites.is_empty();
    group.kind == Kind::Service
        && !group.volumes.is_empty()
        && group.connections.is_none()
        && !is_edge
}

/// The groups that the checker follows: those that their components need to survive, and those with data to lose. As in
/// `survives(…)`, a component that declares no condition needs all of its groups.
pub(super) fn checked_groups(plan: &Plan) -> impl Iterator<Item = &Workload> {
    let all = &plan.survival_conditions;
    let counted = BTreeSet::from_iter(all.iter().flat_map(|one| &one.of));
    plan.workloads.iter().filter(move |group| {
        let is_needed = group.members.iter().any(|one| counted.contains(&one.name))
            || all.iter().all(|one| one.component != group.component);
        group.kind == Kind::Service && (is_needed || !group.volumes.is_empty())
    })
}

impl Group {
    /// Without any member that runs.
    pub(crate) fn described(plan: &Plan, workload: &Workload) -> Self {
        let preferred = workload.membership.settle.keys();
        let members = workload.members.iter();
        Self {
            described: members.map(|one| one.name.to_string()).collect(),
            has_volumes: !workload.volumes.is_empty(),
            is_replicated: is_rebuilt(plan, workload),
            can_switch_over: workload.switchover.is_some(),
            is_application: workload.connections.is_some(),
            shards: shards(plan, workload),
            preferred_primaries: preferred.map(ToString::to_string).collect(),
            ..Self::default()
        }
    }
}
