//! Plans the rotation of [`passwords`] and of [`certificates`].
//!
//! A rotation is a list of rounds, and a [`Planner`] turns one after the other into a checked plan. That happens twice: for the
//! operator, and again just before each round runs, because a restart may have moved a primary.

pub(crate) mod certificates;
mod change;
mod order;
pub(crate) mod passwords;
mod steps;
mod temporary;

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, MemberAction, Plan, Workload};
use lurus_spec::targets::hosts::Hosts;

pub(crate) use self::change::Change;
use super::restart::RollingRestart;
use crate::backend::drain;
use crate::backend::runtime::{self, HostsRuntime, Runtime};
use crate::observe::skipped_hosts;
use crate::safety::rotation::Situation;
use crate::safety::{CheckedPlan, Exception, State, Waivers, check, health_gate};
use crate::step::{Action, Restart, RestartReason, Stage};
use crate::system::outcome::Failure;
use crate::system::remote::Root;
use crate::system::target::On;

#[derive(Clone)]
pub(crate) struct Planner<'p> {
    plan: &'p Plan,
    on: On,
    pub(crate) observed: Situation,
    /// Whether an earlier run was interrupted.
    pub(crate) is_resumed: bool,
    waivers: Waivers,
    /// The cluster after the rounds so far.
    state: State,
    /// The components of which members have restarted.
    restarted: BTreeSet<Name>,
    /// What the operator has to know about hosts that are left out.
    pub(crate) warnings: Vec<String>,
}

impl<'p> Planner<'p> {
    pub(crate) fn new(
        plan: &'p Plan,
        on: On,
        observed: Situation,
        is_resumed: bool,
        waivers: Waivers,
    ) -> Self {
        let mut state = State::new(plan, &observed.states, &observed.unready, &observed.leaders);
        (state.holds, state.alerts) = (observed.holds.clone(), observed.alerts.clone());
        (state.skipped_hosts, state.skips_settings) = (observed.down_hosts.clone(), true);
        let mut exception = Exception::Rotation;
        if is_resumed {
            let components = plan
                .order
                .iter()
                .map(|start_step| start_step.component.to_string());
            (state.restarted, exception) = (components.collect(), Exception::BegunRotation);
        }
        Self {
            plan,
            on,
            state,
            observed,
            is_resumed,
            waivers: waivers.with_exception(exception),
            restarted: BTreeSet::new(),
            warnings: Vec::new(),
        }
    }

    /// The planner for the run itself, which must not be refused half-way. The runner asks about an outage that was not shown.
    pub(crate) fn for_confirmed_run(&self) -> Self {
        Self {
            waivers: self.waivers.with_exception(Exception::BegunRotation),
            ..self.clone()
        }
    }

    fn checked(&mut self, mut stages: Vec<Stage>) -> Result<CheckedPlan, Failure> {
        stages.retain(|stage| !stage.is_empty());
        let state = std::mem::take(&mut self.state);
        let checked = check(self.plan, self.on, state, stages, self.waivers)?;
        self.state = checked.state_after();
        Ok(checked)
    }

    /// Comes before the first change, so that no host can miss one unnoticed. The next rollout catches it up.
    fn mark_skipped(&mut self) -> Vec<Stage> {
        let (plan, down) = (self.plan, &self.observed.down_hosts);
        if down.is_empty() {
            return Vec::new();
        }
        self.warnings.push(format!(
            "{} keeps the old values: \
             run `cargo xtask rollout {}` as soon as it is back or replaced",
            down.join(", "),
            plan.folder
        ));
        let (mut hosts, mut routed) = (BTreeSet::new(), Vec::new());
        for (group, member) in plan.members() {
            if self.observed.is_participating(member) {
                hosts.insert(member.host.as_str());
            } else if group.kind == Kind::Service {
                routed.extend(drain::is_routed(plan, group).then_some(member));
                if group.leads.is_some() {
                    self.warnings.push(format!(
                        "if {} becomes the primary before that, the old values count again",
                        member.name
                    ));
                }
            }
        }
        let marks = hosts.into_iter().flat_map(|host| {
            down.iter()
                .map(move |down| Root(host).run(&["touch", &skipped_hosts::path(plan, down)]))
        });
        let note = Stage::single_step(Action::NoteMissed(down.clone()), marks.collect());
        let mut keep_out = drain::keep_drained(&Hosts, plan, &routed, down);
        self.warnings.append(&mut keep_out.notes);
        vec![note, keep_out]
    }

    /// The rolling restart of members of one component. `login` is that of [`HostsRuntime::temporary_login`].
    fn restart(
        &mut self,
        members: &[(&Workload, &Member)],
        reason: RestartReason,
        login: Option<String>,
    ) -> Vec<Stage> {
        let Some(&(group, _)) = members.first() else {
            return Vec::new();
        };
        let mut restarts = Vec::new();
        for &(workload, member) in members {
            restarts.push(Restart {
                workload,
                member,
                reason,
                is_running: workload.kind == Kind::Service && !self.observed.is_stopped(member),
            });
            if let Some(state) = self.observed.states.get_mut(member.name.as_str()) {
                state.is_running = true;
            }
        }
        let component = &group.component;
        self.restarted.insert(component.clone());
        let rolling = RollingRestart {
            runtime: &*runtime_of(self.plan, self.on, &self.observed, login),
            component,
            leaders: &self.observed.leaders,
            // Not even `--anyway` lets a rotation stop a primary that has not handed over.
            waivers: Waivers::default(),
        };
        rolling.stages(&restarts)
    }

    /// The line that runs a command in a member.
    fn exec_command(&self, member: &Member, command: &[String]) -> Result<String, Failure> {
        let action = MemberAction::Run(command.to_vec());
        let line = self.on.target().command(self.plan, member, &action);
        line.ok_or_else(|| {
            Failure::Machine(format!("{}: no command can be run in it", member.name))
        })
    }
}

/// The stage in which these components pass their checks.
fn health_check_stage<'n>(components: impl Iterator<Item = &'n Name>) -> Stage {
    Stage::of(
        components
            .flat_map(|name| health_gate(name).steps)
            .collect(),
    )
}

fn runtime_of<'p>(
    plan: &'p Plan,
    on: On,
    situation: &Situation,
    login: Option<String>,
) -> Box<dyn Runtime + 'p> {
    if on != On::Hosts {
        return runtime::for_target(on, plan);
    }
    let mut runtime = HostsRuntime::new(plan, None).without_hosts(&situation.down_hosts);
    runtime.unready.clone_from(&situation.unready);
    runtime.temporary_login = login;
    Box::new(runtime)
}

/// The command that rotates these secrets, or resumes an interrupted rotation. A flag may stand in place of names.
pub(crate) fn rotate_command(cluster: &str, names: &[&str], target: &str) -> String {
    let names = String::from_iter(names.iter().map(|name| format!(" {name}")));
    format!("cargo xtask secrets rotate {cluster}{names} --on {target}")
}
