//! The steps that restart, stop and start members, on any target.

use std::collections::BTreeSet;

use lurus_spec::plan::{Kind, Member, MemberAction, Workload};
use lurus_spec::targets::hosts::shell_line;

use super::runtime::{Readiness, Runtime, restart_time};
use super::{crashes, drain};
use crate::step::{
    Action, OutgoingMember, Restart, RestartReason, Stage, Step, Subject, leader_check,
};

pub(crate) struct RestartSteps<'a> {
    pub(crate) runtime: &'a dyn Runtime,
    pub(crate) leaders: &'a BTreeSet<String>,
    /// Whether a primary restarts although its switchover has failed.
    pub(crate) may_fail_switchover: bool,
}

impl RestartSteps<'_> {
    /// The step that starts the former version of an instance whose release has failed; `None` for all but applications. A store may
    /// have changed its data by then.
    pub(crate) fn roll_back(&self, one: &Restart<'_>) -> Option<Step> {
        let runtime = self.runtime;
        let revert = one.is_release().then(|| runtime.revert(one));
        let revert = revert.filter(|lines| !lines.is_empty())?;
        let (target, plan, down) = (runtime.target(), runtime.plan(), runtime.down_hosts());
        // It is serving again if only another instance of its batch has failed.
        let drain_lines = drain::drain(target, plan, &[one.member], down).into_iter();
        let lines = drain_lines
            .map(|line| format!("{line} || true"))
            .chain(revert);
        let lines = lines.chain(drain::undrain(target, plan, &[one.member], down));
        Some(
            Step::new(
                Action::RollBack(Subject::of(one.workload, one.member)),
                lines.collect(),
            )
            .with_extra_time(restart_time(one.workload, runtime.timeout())),
        )
    }

    /// The stage in which these units restart at the same time. Each has members of one host.
    pub(crate) fn stage(&self, units: &[Vec<Restart<'_>>]) -> Stage {
        let routed = units.iter().filter(|unit| !self.drain(unit).is_empty());
        let is_drained_at_once = routed.count() > 1;
        let steps = units.iter().map(|unit| match is_drained_at_once {
            true => self.step(unit, Vec::new(), Vec::new()),
            false => self.step(unit, self.drain(unit), self.undrain(unit)),
        });
        let all = units.concat();
        let mut stage = Stage {
            undo: all.iter().filter_map(|one| self.roll_back(one)).collect(),
            ..Stage::of(steps.collect())
        };
        if is_drained_at_once {
            // A load balancer reloads for each call.
            let serving = Vec::from_iter(all.iter().copied().filter(Restart::is_serving));
            let members = serving.iter().filter(|one| self.drains(one));
            let members = members.map(|one| Subject::of(one.workload, one.member));
            let drain = Step::new(Action::Drain(members.collect()), self.drain(&all));
            let times = all.iter().map(|one| restart_time(one.workload, Some(0)));
            stage.shared_setup.push(Stage {
                undo: vec![self.end_drain(&serving)],
                ..drain.with_extra_time(times.max().unwrap_or(0)).into_stage()
            });
            stage.shared_teardown.push(Stage {
                undo: stage.undo.clone(),
                ..self.end_drain(&all).into_stage()
            });
        }
        stage
    }

    fn drain(&self, members: &[Restart<'_>]) -> Vec<String> {
        let runtime = self.runtime;
        let serving = members
            .iter()
            .filter(|one| one.is_serving() && self.drains(one));
        let serving = Vec::from_iter(serving.map(|one| one.member));
        let (target, plan, down) = (runtime.target(), runtime.plan(), runtime.down_hosts());
        drain::drain(target, plan, &serving, down)
    }

    /// Also those that were down: a failed release may have left them drained.
    fn undrain(&self, members: &[Restart<'_>]) -> Vec<String> {
        let runtime = self.runtime;
        let drained = members.iter().filter(|one| self.drains(one));
        let drained = Vec::from_iter(drained.map(|one| one.member));
        let (target, plan, down) = (runtime.target(), runtime.plan(), runtime.down_hosts());
        drain::undrain(target, plan, &drained, down)
    }

    fn end_drain(&self, members: &[Restart<'_>]) -> Step {
        let drained = members.iter().filter(|one| self.drains(one));
        let names = drained.map(|one| one.name().to_owned());
        Step::new(Action::EndDrain(names.collect()), self.undrain(members))
    }

    /// Everything that happens to the members of one host, with the lines that drain them and those that end that.
    fn step(
        &self,
        unit: &[Restart<'_>],
        drain_lines: Vec<String>,
        undrain_lines: Vec<String>,
    ) -> Step {
        let (runtime, first) = (self.runtime, unit[0]);
        let is_awaited = first.reason != RestartReason::ExpiredCertificates;
        let deliver = runtime.deliver_files(first.host(), first.reason);
        let switchovers = Vec::from_iter(unit.iter().filter_map(|one| self.switchover(one)));
        let (restart, mut waits) = (runtime.restart(unit), Vec::new());
        if is_awaited {
            waits.extend(runtime.wait(unit));
            waits.extend(
                unit.iter()
                    .filter_map(|one| crashes::record_restarts(runtime, one)),
            );
        }
        let mut lines = match unit.iter().find(|one| one.is_release()) {
            Some(released) => {
                let replace = runtime.batch_calls(released, [deliver, restart].concat(), waits);
                [switchovers, drain_lines, replace].concat()
            }
            None => [deliver, switchovers, drain_lines, restart, waits].concat(),
        };
        if is_awaited {
            // Peers and clients need a moment to notice that it is back.
            let running = unit.iter().filter(|one| one.is_running);
            let settles = running.map(|one| one.workload.settle_time.as_secs()).max();
            let settles = settles.filter(|seconds| *seconds > 0);
            lines.extend(settles.map(|seconds| format!("sleep {seconds}")));
            lines.extend(unit.iter().filter_map(|one| self.switch_back(one)));
            lines.extend(undrain_lines);
        }
        let members = unit.iter().map(|one| OutgoingMember {
            member: Subject::of(one.workload, one.member),
            is_running: one.is_running,
            switches_over: self.switchover(one).is_some(),
        });
        let action = Action::Restart(members.collect(), first.reason, Vec::new());
        let times = unit
            .iter()
            .map(|one| restart_time(one.workload, runtime.timeout()));
        times.fold(Step::new(action, lines), Step::with_extra_time)
    }

    /// The proxy of a store takes the instances that use it out with it, but must not put back one that does not serve.
    fn drains(&self, one: &Restart<'_>) -> bool {
        let plan = self.runtime.plan();
        let are_ready = || {
            drain::servers_of(plan, one.member)
                .all(|server| self.runtime.readiness(server.as_str()) != Readiness::Unready)
        };
        one.workload.connections.is_some()
            || drain::is_server(plan, one.workload)
            || one.is_running && are_ready()
    }

    pub(crate) fn is_leader(&self, one: &Restart<'_>) -> bool {
        one.is_serving() && self.leaders.contains(one.name())
    }

    fn switchover(&self, one: &Restart<'_>) -> Option<String> {
        let step = step_down(self.runtime, one.workload, one.member);
        let line = step.filter(|_| one.is_serving())?.lines.pop()?;
        Some(match self.may_fail_switchover {
            true => format!("{line} || true"),
            false => line,
        })
    }

    /// The line that returns the lead to a primary that is meant to have it. `status` would otherwise report drift.
    fn switch_back(&self, one: &Restart<'_>) -> Option<String> {
        let contract = &one.workload.membership;
        let args = contract.settle.get(&one.member.name);
        let args = args.filter(|_| self.is_leader(one) && !self.may_fail_switchover)?;
        let (target, plan) = (self.runtime.target(), self.runtime.plan());
        target.query_command(plan, one.member, args)
    }
}

/// Lets another member take over if this one is the primary. It asks again, because a failover may have happened since the plan.
pub(crate) fn step_down(
    runtime: &dyn Runtime,
    workload: &Workload,
    member: &Member,
) -> Option<Step> {
    let (target, plan) = (runtime.target(), runtime.plan());
    let command = target.query_command(plan, member, workload.switchover.as_ref()?)?;
    let leads = leader_check(target, plan, workload, member)?;
    let line = shell_line(&["if_primary", member.name.as_str(), &leads, &command]);
    let action = Action::StepDown(Subject::of(workload, member));
    Some(Step::new(action, vec![line]))
}

/// Stops an instance or pauses a schedule; `None` for a task without one.
pub(crate) fn stop(runtime: &dyn Runtime, workload: &Workload, member: &Member) -> Option<Step> {
    let (target, plan, down) = (runtime.target(), runtime.plan(), runtime.down_hosts());
    let mut lines = Vec::new();
    if workload.kind == Kind::Service {
        lines.extend(drain::drain(target, plan, &[member], down));
        lines.push(command(runtime, member, &MemberAction::Stop)?);
    } else {
        lines.push(command(runtime, member, &MemberAction::Pause)?);
    }
    let action = Action::Stop(Subject::of(workload, member));
    Some(Step::new(action, lines).with_extra_time(restart_time(workload, None)))
}

/// The reverse of [`stop`].
pub(crate) fn start(runtime: &dyn Runtime, workload: &Workload, member: &Member) -> Option<Step> {
    let (target, plan, down) = (runtime.target(), runtime.plan(), runtime.down_hosts());
    let mut lines = Vec::new();
    if workload.kind == Kind::Service {
        lines.push(command(runtime, member, &MemberAction::Start)?);
        lines.extend(runtime.wait(&[Restart {
            workload,
            member,
            reason: RestartReason::Requested,
            is_running: false,
        }]));
        lines.extend(drain::undrain(target, plan, &[member], down));
    } else {
        // Resuming a timer that runs would fail.
        lines.push(command(runtime, member, &MemberAction::Pause)?);
        lines.push(command(runtime, member, &MemberAction::Resume)?);
    }
    let action = Action::Start(Subject::of(workload, member));
    Some(Step::new(action, lines).with_extra_time(restart_time(workload, None)))
}

fn command(runtime: &dyn Runtime, member: &Member, act: &MemberAction) -> Option<String> {
    let lines = runtime.target().command(runtime.plan(), member, act)?;
    Some(lines.replace('\n', " && "))
}
