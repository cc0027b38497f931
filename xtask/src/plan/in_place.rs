//! The plans and refusals of the commands that change no file: `restart`, `stop`, `start`, `switchover`, `reboot` and `maintenance`.

use std::collections::BTreeSet;

use lurus_spec::ir::Plan;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Workload};

use super::fail_back::fail_back;
use super::maintenance::Maintenance;
use super::maintenance::state::HostState;
use super::restart::RollingRestart;
use crate::backend::checks::When;
use crate::backend::members::step_down;
use crate::backend::runtime::{self, Runtime, States};
use crate::check::{CheckedPlan, Cluster, check, in_place};
use crate::observe::alerts::Alerts;
use crate::observe::hosts::{LOCAL, Observed};
use crate::observe::journal::Journals;
use crate::step::{Action, Purpose, Reason, Restart, Stage, Step, Watch};
use crate::system::outcome::{Failure, refuse};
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
    pub(crate) silent: Vec<(String, String)>,
    /// Or a sentence for each Docker or Kubernetes that does not answer.
    pub(crate) states: Result<States, Vec<String>>,
    pub(crate) leaders: BTreeSet<String>,
    pub(crate) alerts: Option<Alerts>,
    pub(crate) journals: Journals,
    /// Whether the operator accepts an outage.
    pub(crate) anyway: bool,
}

impl<'a> InPlace<'a> {
    pub(crate) fn of(
        plan: &'a Plan,
        on: On,
        observed: &Observed,
        anyway: bool,
    ) -> Result<Self, Failure> {
        let mut silent = observed.unknown_hosts();
        silent.remove(LOCAL);
        let hosts = observed
            .hosts
            .iter()
            .filter(|(name, _)| *name != LOCAL && !silent.contains_key(name.as_str()));
        let hosts = Vec::from_iter(hosts.map(|(name, facts)| HostState::of(name, facts)));
        let states = match on {
            On::Hosts => Ok(observed.states(plan)),
            On::Local | On::K3s => observed.all_states(plan),
        };
        // A member that is stuck, or whose host is out, may not answer. Each is asked again before it stops.
        let is_tolerant = anyway
            || hosts.iter().any(|host| host.out.is_some())
            || states
                .iter()
                .flatten()
                .any(|(name, state)| state.problem.is_some() && observed.roles.contains_key(name));
        let down = Vec::from_iter(silent.keys().map(ToString::to_string));
        let silent = silent
            .into_iter()
            .map(|(host, why)| (host.to_owned(), why.to_owned()));
        Ok(Self {
            plan,
            on,
            runtime: runtime::with_unready(on, plan, &down, observed.unready()),
            hosts,
            silent: silent.collect(),
            states,
            leaders: observed.leaders(plan, on, is_tolerant, plan.members())?,
            alerts: observed.alerts.clone(),
            journals: Journals::of(plan, on, observed)?,
            anyway,
        })
    }

    pub(crate) fn restart(&self, names: &[&Name]) -> Result<CheckedPlan, Failure> {
        self.must_reach(names)?;
        let (plan, runtime, anyway) = (self.plan, &*self.runtime, self.anyway);
        let states = self.states.as_ref();
        let states = states.map_err(|silent| Failure::Machine(silent.join("\n")))?;
        let mut stages = Vec::new();
        for turn in &plan.order {
            let own = plan.members().filter(|(group, _)| {
                group.component == turn.component && group.kind == Kind::Service
            });
            let (chosen, others): (Vec<_>, Vec<_>) =
                own.partition(|(_, one)| names.contains(&&one.name));
            if chosen.is_empty() {
                continue;
            }
            let all = chosen
                .iter()
                .chain(&others)
                .map(|(_, one)| one.name.as_str());
            let sick: Vec<&str> = all
                .filter(|name| {
                    states
                        .get(*name)
                        .is_none_or(|state| state.problem.is_some())
                })
                .collect();
            // Restarting the one member that is stuck costs a store nothing; restarting another one may cost its quorum.
            let is_remedy =
                matches!(&chosen[..], [(_, only)] if sick.contains(&only.name.as_str()));
            let has_data = chosen.iter().any(|(group, _)| !group.volumes.is_empty());
            self.must_be_fit_to_start(chosen.iter().map(|(group, _)| *group))?;
            if has_data && !sick.is_empty() && !is_remedy && !anyway {
                refuse(vec![format!(
                    "{} is not healthy ({}): restart only the member that is stuck, or add `--anyway` to accept an outage",
                    turn.component,
                    sick.join(", ")
                )])?;
            }
            let members = chosen.iter().map(|&(workload, member)| Restart {
                workload,
                member,
                reason: Reason::Requested,
                is_running: states
                    .get(member.name.as_str())
                    .is_some_and(|state| state.is_running),
            });
            let leads = self.leaders.contains(chosen[0].1.name.as_str());
            let rolling = RollingRestart {
                runtime,
                component: &turn.component,
                leaders: &self.leaders,
                check: (!anyway && (has_data || sick.is_empty())).then_some(When::SETTLED),
                alerts: self.alerts.as_ref(),
                is_resumed: sick.is_empty(),
                anyway: anyway || is_remedy && !leads,
            };
            stages.extend(rolling.stages(&members.collect::<Vec<_>>()));
            stages.push(rolling.healthy());
            stages.extend((!anyway).then(|| fail_back(runtime, &chosen)));
        }
        stages.retain(|stage| !stage.is_empty());
        check(plan, self.on, self.cluster(&self.leaders), stages, anyway)
    }

    /// An unfinished or abandoned restore may have left a member with half of its data.
    fn must_be_fit_to_start<'w>(
        &self,
        mut groups: impl Iterator<Item = &'w Workload>,
    ) -> Result<(), Failure> {
        match self.on == On::Hosts && groups.any(|group| !group.volumes.is_empty()) {
            true => self.journals.must_be_finished(),
            false => Ok(()),
        }
    }

    /// The groups with a member on one of these hosts.
    fn groups_on(&self, hosts: &[&HostState]) -> impl Iterator<Item = &Workload> {
        let members = self.plan.members();
        members
            .filter(|(_, one)| hosts.iter().any(|host| host.name == one.host.as_str()))
            .map(|(group, _)| group)
    }

    fn must_reach(&self, names: &[&Name]) -> Result<(), Failure> {
        let (plan, on, hosts, silent) = (self.plan, self.on, &self.hosts, &self.silent);
        let mut problems = Vec::new();
        for (_, member) in plan
            .members()
            .filter(|(_, member)| names.contains(&&member.name))
        {
            let (name, host) = (&member.name, member.host.as_str());
            // A team may reach Kubernetes by `kubectl` alone.
            let lost = silent
                .iter()
                .find(|(lost, _)| lost == host && on != On::K3s);
            problems.extend(
                lost.map(|(_, why)| format!("{name} is on {host}, which does not answer: {why}")),
            );
            let out = hosts
                .iter()
                .find(|own| own.name == host)
                .and_then(|own| own.out);
            let out = out.map(|purpose| purpose.explain(plan, on, host));
            problems.extend(out.map(|(says, command)| {
                format!(
                    "{name} cannot restart, because {says}: run `{command}`, or name other members"
                )
            }));
        }
        refuse(problems)
    }

    /// Stops or starts instances.
    pub(crate) fn toggle(
        &self,
        members: &[(&Workload, &Member)],
        step: Toggle,
    ) -> Result<CheckedPlan, Failure> {
        let (plan, on, hosts, silent) = (self.plan, self.on, &self.hosts, &self.silent);
        let is_used = |host: &str| {
            on == On::Hosts && members.iter().any(|(_, one)| one.host.as_str() == host)
        };
        let lost = silent.iter().filter(|(host, _)| is_used(host));
        let lost = lost.map(|(host, why)| format!("{host} does not answer: {why}"));
        let out = hosts.iter().filter(|host| is_used(&host.name));
        let out = out.filter_map(|host| Some(host.out?.explain(plan, on, &host.name).0));
        refuse(lost.chain(out).collect())
            .map_err(|failure| failure.then("name the instances on other hosts"))?;
        let mut stages = Vec::new();
        for (workload, member) in members {
            let Some(step) = step(&*self.runtime, workload, member) else {
                let (name, on) = (&member.name, on.name());
                return Err(Failure::Usage(format!(
                    "{name} is a task that has no schedule on {on}"
                )));
            };
            if matches!(step.action, Action::Start(_)) {
                self.must_be_fit_to_start([*workload].into_iter())?;
            }
            stages.push(step.alone());
        }
        // An outage is what the operator asks for, so it is only announced.
        check(plan, on, self.cluster(&self.leaders), stages, true)
    }

    pub(crate) fn switchover(
        &self,
        group: &Workload,
        primary: &Member,
    ) -> Result<CheckedPlan, Failure> {
        let (plan, on) = (self.plan, self.on);
        let step = step_down(&*self.runtime, group, primary);
        let mut stage = step.ok_or_else(|| no_switchover(&group.component))?.alone();
        stage.watch = Watch::of(on.target(), plan, &group.component, true);
        check(plan, on, self.cluster(&self.leaders), vec![stage], false)
    }

    /// The hosts with these names. Fails unless they answer, and at least one host does.
    pub(crate) fn named(&self, named: &[String]) -> Result<Vec<&HostState>, Failure> {
        let (name, hosts, silent) = (&self.plan.folder, &self.hosts, &self.silent);
        let known = hosts.iter().map(|host| host.name.as_str());
        let known: Vec<&str> = known
            .chain(silent.iter().map(|(host, _)| host.as_str()))
            .collect();
        if let Some(unknown) = named.iter().find(|host| !known.contains(&host.as_str())) {
            return Err(Failure::Usage(format!(
                "{name} has no host `{unknown}`; it has: {}",
                known.join(", ")
            )));
        }
        let lost = silent
            .iter()
            .filter(|(host, _)| hosts.is_empty() || named.contains(host));
        refuse(
            lost.map(|(host, why)| format!("{host} does not answer: {why}"))
                .collect(),
        )?;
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
        self.must_be_fit_to_start(self.groups_on(chosen))?;
        self.must_afford(chosen)?;
        self.check_hosts(self.maintenance(updates).reboots(chosen))
    }

    pub(crate) fn begin_maintenance(&self, host: &HostState) -> Result<CheckedPlan, Failure> {
        self.must_afford(&[host])?;
        self.check_hosts(self.maintenance(false).begin(host))
    }

    pub(crate) fn end_maintenance(&self, host: &HostState) -> Result<CheckedPlan, Failure> {
        self.must_be_fit_to_start(self.groups_on(&[host]))?;
        let mut others = self.hosts.iter().filter(|other| other.name != host.name);
        // A host that was replaced meanwhile gets its members from a rollout, which needs this one back first.
        let is_empty = |other: &HostState| {
            let mut members = self.plan.members();
            self.on == On::Hosts
                && other.containers.is_empty()
                && members.any(|(_, one)| one.host.as_str() == other.name)
        };
        let is_last =
            self.silent.is_empty() && others.all(|other| other.out.is_none() && !is_empty(other));
        self.check_hosts(self.maintenance(false).end(host, is_last))
    }

    /// Fails if taking the chosen hosts out, one at a time, would leave the cluster short of more than that one.
    fn must_afford(&self, chosen: &[&HostState]) -> Result<(), Failure> {
        let silent = self.silent.iter();
        let mut problems: Vec<String> = silent
            .map(|(host, why)| format!("{host} does not answer: {why}"))
            .collect();
        for host in &self.hosts {
            let Some(purpose) = host.out else { continue };
            let is_chosen = chosen.iter().any(|own| own.name == host.name);
            if !is_chosen || purpose == Purpose::Maintenance && chosen.len() > 1 {
                let (says, command) = purpose.explain(self.plan, self.on, &host.name);
                problems.push(format!("{says}: run `{command}` first"));
            }
        }
        if problems.is_empty() && chosen.iter().all(|host| host.out.is_none()) {
            problems = match &self.states {
                Ok(states) => states
                    .values()
                    .filter_map(|state| state.problem.clone())
                    .collect(),
                Err(silent) => silent.clone(),
            };
            problems.dedup();
        }
        if self.anyway || problems.is_empty() {
            return Ok(());
        }
        problems.push("to accept an outage, add `--anyway`".to_owned());
        refuse(problems)
    }

    fn check_hosts(&self, stages: Vec<Stage>) -> Result<CheckedPlan, Failure> {
        // Each member is asked for its role when its host's turn comes.
        let mut cluster = self.cluster(&BTreeSet::new());
        // The warnings of the hosts already name the groups that are on only one.
        for Workload { name, members, .. } in &self.plan.workloads {
            if members.iter().all(|one| one.host == members[0].host) {
                cluster.remove(name.as_str());
            }
        }
        // A refusal would leave that host out of service.
        let is_resumed = self.hosts.iter().any(|host| host.out.is_some());
        check(
            self.plan,
            self.on,
            cluster,
            stages,
            self.anyway || is_resumed,
        )
    }

    fn cluster(&self, leaders: &BTreeSet<String>) -> Cluster {
        match &self.states {
            Ok(states) => in_place(&*self.runtime, states, leaders),
            Err(_) => Cluster::new(),
        }
    }

    fn maintenance(&self, updates: bool) -> Maintenance<'_> {
        Maintenance {
            runtime: &*self.runtime,
            on: self.on,
            leaders: self.leaders.clone(),
            alerts: self.alerts.as_ref(),
            anyway: self.anyway,
            updates,
        }
    }
}

pub(crate) fn no_switchover(component: &Name) -> Failure {
    Failure::Usage(format!(
        "{component} has no automatic switchover: see \"Maintenance\" on its runbook page"
    ))
}
