//! The plans of the commands that change no file: `restart`, `stop`, `start`, `switchover`, `reboot` and `maintenance`.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Plan, Workload};

use super::fail_back::fail_back_stage;
use super::maintenance::Maintenance;
use super::maintenance::state::HostState;
use super::restart::RollingRestart;
use crate::backend::members::step_down;
use crate::backend::runtime::{self, Runtime, States};
use crate::observe::hosts::{LOCAL_HOST, Observed};
use crate::safety::{
    CheckedPlan, Exception, Risk, State, Waivers, admission, check, health_gate, primaries,
};
use crate::step::{LeaderWatch, Restart, RestartReason, Stage, Step};
use crate::system::outcome::Failure;
use crate::system::target::On;

/// The backend's `stop` or `start`.
pub(crate) type Toggle = fn(&dyn Runtime, &Workload, &Member) -> Option<Step>;

/// A cluster whose members are where the description has them, as it was observed.
pub(crate) struct InPlace<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) on: On,
    pub(crate) runtime: Box<dyn Runtime + 'a>,
    pub(crate) hosts: Vec<HostState>,
    /// The other hosts, each with the reason.
    pub(crate) unreachable: Vec<(String, String)>,
    /// Or a sentence for each Docker or Kubernetes that does not answer.
    pub(crate) states: Result<States, Vec<String>>,
    pub(crate) leaders: BTreeSet<String>,
    observed: Observed,
    waivers: Waivers,
}

impl<'a> InPlace<'a> {
    pub(crate) fn of(
        plan: &'a Plan,
        on: On,
        observed: &Observed,
        waivers: Waivers,
    ) -> Result<Self, Failure> {
        let mut unreachable = observed.unknown_hosts();
        unreachable.remove(LOCAL_HOST);
        let hosts = observed
            .hosts
            .iter()
            .filter(|(name, _)| *name != LOCAL_HOST && !unreachable.contains_key(name.as_str()));
        let hosts = Vec::from_iter(hosts.map(|(name, facts)| HostState::of(name, facts)));
        let states = match on {
            On::Hosts => Ok(observed.states(plan)),
            On::Local | On::K3s => observed.all_states(plan),
        };
        // A member that is stuck, or whose host is out, may not answer. Each is asked again before it stops.
        let is_tolerant = waivers.covers(Risk::UnknownPrimary)
            || hosts.iter().any(|host| host.out_of_service.is_some())
            || states
                .iter()
                .flatten()
                .any(|(name, state)| state.problem.is_some() && observed.roles.contains_key(name));
        let down = Vec::from_iter(unreachable.keys().map(ToString::to_string));
        let unreachable = unreachable
            .into_iter()
            .map(|(host, why)| (host.to_owned(), why.to_owned()));
        Ok(Self {
            plan,
            on,
            runtime: runtime::with_unready(on, plan, &down, observed.unready()),
            hosts,
            unreachable: unreachable.collect(),
            states,
            leaders: primaries::primaries_among(observed, plan, on, is_tolerant, plan.members())
                .map_err(primaries::add_waiver_hint)?,
            observed: observed.clone(),
            waivers,
        })
    }

    pub(crate) fn restart(&self, names: &[&Name]) -> Result<CheckedPlan, Failure> {
        let (plan, runtime) = (self.plan, &*self.runtime);
        let states = admission::ensure_states_known(&self.states)?;
        let mut stages = Vec::new();
        for start_step in &plan.order {
            let chosen = Vec::from_iter(plan.members().filter(|(group, one)| {
                group.component == start_step.component
                    && group.kind == Kind::Service
                    && names.contains(&&one.name)
            }));
            if chosen.is_empty() {
                continue;
            }
            let state = |member: &Member| states.get(member.name.as_str());
            let members = chosen.iter().map(|&(workload, member)| Restart {
                workload,
                member,
                reason: RestartReason::Requested,
                is_running: state(member).is_some_and(|state| state.is_running),
            });
            // A replica that is stuck cannot say that it is none.
            let is_stuck = matches!(chosen[..], [(_, only)]
                if state(only).is_some_and(|state| state.problem.is_some())
                    && !self.leaders.contains(only.name.as_str()));
            let rolling = RollingRestart {
                runtime,
                component: &start_step.component,
                leaders: &self.leaders,
                waivers: self
                    .waivers
                    .with_exception(is_stuck.then_some(Exception::Repair)),
            };
            stages.extend(rolling.stages(&members.collect::<Vec<_>>()));
            stages.push(health_gate(&start_step.component));
            // It needs a healthy component.
            if !self.waivers.covers(Risk::SkippedCheck) {
                stages.push(fail_back_stage(runtime, &chosen));
            }
        }
        stages.retain(|stage| !stage.is_empty());
        self.check(stages, &self.leaders, self.waivers)
    }

    /// Stops or starts instances.
    pub(crate) fn stop_or_start(
        &self,
        members: &[(&Workload, &Member)],
        step: Toggle,
    ) -> Result<CheckedPlan, Failure> {
        let mut stages = Vec::new();
        for (workload, member) in members {
            let Some(step) = step(&*self.runtime, workload, member) else {
                let (name, on) = (&member.name, self.on.name());
                return Err(Failure::Usage(format!(
                    "{name} is a task that has no schedule on {on}"
                )));
            };
            stages.push(step.into_stage());
        }
        self.check(stages, &self.leaders, Exception::Stop.into())
    }

    pub(crate) fn switchover(
        &self,
        group: &Workload,
        primary: &Member,
    ) -> Result<CheckedPlan, Failure> {
        let (plan, on) = (self.plan, self.on);
        let step = step_down(&*self.runtime, group, primary);
        let mut stage = step
            .ok_or_else(|| no_switchover_error(&group.component))?
            .into_stage();
        stage.leader_watch = LeaderWatch::of(on.target(), plan, &group.component, true);
        self.check(vec![stage], &self.leaders, Waivers::default())
    }

    /// The hosts with these names. Fails unless they answer, and at least one host does.
    pub(crate) fn resolve_hosts(&self, named: &[String]) -> Result<Vec<&HostState>, Failure> {
        let (name, hosts, unreachable) = (&self.plan.folder, &self.hosts, &self.unreachable);
        let known = hosts.iter().map(|host| host.name.as_str());
        let known: Vec<&str> = known
            .chain(unreachable.iter().map(|(host, _)| host.as_str()))
            .collect();
        if let Some(unknown) = named.iter().find(|host| !known.contains(&host.as_str())) {
            return Err(Failure::Usage(format!(
                "{name} has no host `{unknown}`; it has: {}",
                known.join(", ")
            )));
        }
        let lost = unreachable
            .iter()
            .filter(|(host, _)| hosts.is_empty() || named.contains(host));
        admission::ensure_reachable(lost)?;
        Ok(hosts
            .iter()
            .filter(|host| named.contains(&host.name))
            .collect())
    }

    pub(crate) fn reboot(
        &self,
        chosen: &[&HostState],
        updates: bool,
    ) -> Result<CheckedPlan, Failure> {
        self.check_hosts(self.maintenance(updates).reboot_stages(chosen))
    }

    pub(crate) fn begin_maintenance(&self, host: &HostState) -> Result<CheckedPlan, Failure> {
        self.check_hosts(self.maintenance(false).begin(host))
    }

    pub(crate) fn end_maintenance(&self, host: &HostState) -> Result<CheckedPlan, Failure> {
        let mut others = self.hosts.iter().filter(|other| other.name != host.name);
        // A host that was replaced meanwhile gets its members from a rollout, which needs this one back first.
        let is_empty = |other: &HostState| {
            let mut members = self.plan.members();
            self.on == On::Hosts
                && other.containers.is_empty()
                && members.any(|(_, one)| one.host.as_str() == other.name)
        };
        let is_last = self.unreachable.is_empty()
            && others.all(|other| other.out_of_service.is_none() && !is_empty(other));
        self.check_hosts(self.maintenance(false).end(host, is_last))
    }

    fn check_hosts(&self, stages: Vec<Stage>) -> Result<CheckedPlan, Failure> {
        let is_out_of_service = self.hosts.iter().any(|host| host.out_of_service.is_some());
        let waivers = self
            .waivers
            .with_exception(is_out_of_service.then_some(Exception::HostIsOut));
        // Each member is asked for its role when its host's turn comes.
        self.check(stages, &BTreeSet::new(), waivers)
    }

    fn check(
        &self,
        stages: Vec<Stage>,
        leaders: &BTreeSet<String>,
        waivers: Waivers,
    ) -> Result<CheckedPlan, Failure> {
        let state = State::of(self.plan, self.on, &self.observed, leaders);
        check(self.plan, self.on, state, stages, waivers)
    }

    fn maintenance(&self, installs_updates: bool) -> Maintenance<'_> {
        Maintenance {
            runtime: &*self.runtime,
            on: self.on,
            leaders: self.leaders.clone(),
            waivers: self.waivers,
            installs_updates,
        }
    }
}

pub(crate) fn no_switchover_error(component: &Name) -> Failure {
    Failure::Usage(format!(
        "{component} has no automatic switchover: see \"Maintenance\" on its runbook page"
    ))
}
