//! Turns the acts of a procedure's step into shell lines for a target.

use lurus_spec::plan::automation::{AutomatedStep, Effect};
use lurus_spec::plan::{Kind, Member, MemberAction, Plan, Text, Workload};
use lurus_spec::targets::Access;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::k3s::K3s;

use super::runtime;
use crate::step::{Restart, RestartReason};
use crate::system::target::On;

/// The functions that these lines call.
pub(crate) const FUNCTIONS: &str = include_str!("procedure.sh");

/// An act with the member that it is for.
pub(crate) type BoundAction<'p> = (&'p Workload, &'p Member, MemberAction);

pub(crate) struct Lines<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) target: On,
}

impl Lines<'_> {
    pub(crate) fn of(
        &self,
        step: &AutomatedStep,
        actions: &[BoundAction<'_>],
    ) -> Result<Vec<String>, String> {
        let runtime = runtime::for_target(self.target, self.plan);
        let ready = |one: Restart<'_>| runtime.wait(&[one]).into_iter().map(|line| quietly(&line));
        let mut lines = Vec::new();
        if step.effect != Effect::Check {
            lines.extend(
                actions
                    .iter()
                    .filter_map(|action| self.remove_leftover(action)),
            );
        }
        let mut starting: Vec<Restart<'_>> = Vec::new();
        for &(workload, member, ref action) in actions {
            if matches!(action, MemberAction::Run(_) | MemberAction::RunOneOff(_)) {
                lines.extend(starting.drain(..).flat_map(ready));
            }
            starting.retain(|one| one.member != member);
            if *action == MemberAction::Start && workload.kind == Kind::Service {
                starting.push(Restart {
                    workload,
                    member,
                    reason: RestartReason::Requested,
                    is_running: false,
                });
            }
            let line = self.line(workload, member, action)?;
            lines.extend(line.map(|line| match &step.stop_marker {
                Some(text) => quietly(&shell_line(&[
                    "once",
                    &self.plan.identity().project(),
                    member.host.as_str(),
                    member.name.as_str(),
                    text,
                    &line,
                ])),
                None if step.must_fail => {
                    shell_line(&["must_fail", &step.title, member.name.as_str(), &line])
                }
                None if step.effect == Effect::Wait => shell_line(&["until_done", &line]),
                None => line,
            }));
            if step.effect == Effect::StopClients && *action == MemberAction::Pause {
                lines.push(quietly(&self.stop_running_task(workload, member)));
            }
        }
        // A store may take hours, and has a step of its own for that.
        starting.retain(|one| one.workload.connections.is_some());
        lines.extend(starting.into_iter().flat_map(ready));
        Ok(lines)
    }

    /// `None` for what a target has no need of, such as a pause without a scheduler. Only the product's own programs are heard.
    fn line(
        &self,
        workload: &Workload,
        member: &Member,
        action: &MemberAction,
    ) -> Result<Option<String>, String> {
        let (plan, target) = (self.plan, self.target.target());
        let command = |action: &MemberAction| target.command(plan, member, action);
        let needed = |line: Option<String>| {
            line.map(Some)
                .ok_or_else(|| format!("{} cannot run this step in {}", target.name(), member.name))
        };
        match action {
            MemberAction::Run(args) => needed(target.access(
                plan,
                member,
                Access::Exec {
                    argv: &literal(args),
                    terminal: false,
                },
            )),
            MemberAction::RunOneOff(_) | MemberAction::OnHost(_) => needed(command(action)),
            // The runbook's command applies all manifests, which would start what the procedure has stopped.
            MemberAction::Rerun
                if self.target == On::K3s && matches!(workload.kind, Kind::Task { .. }) =>
            {
                Ok(Some(quietly(&K3s::rerun(plan, workload))))
            }
            MemberAction::Rerun => needed(command(action).map(|line| {
                // systemd says only that it has failed.
                let log = command(&MemberAction::Logs).filter(|_| self.target == On::Hosts);
                let log = log.map(|log| format!("{log} | last_run"));
                shell_line(&["quietly", &line, &log.unwrap_or_default()])
            })),
            // Resuming a timer that runs would fail.
            MemberAction::Resume => Ok(command(&MemberAction::Pause)
                .zip(command(action))
                .map(|(pause, resume)| quietly(&format!("{pause}\n{resume}")))),
            MemberAction::Stop
            | MemberAction::Start
            | MemberAction::Restart
            | MemberAction::Pause
            | MemberAction::EraseVolumes
            | MemberAction::ClearElectionState => Ok(command(action).map(|line| quietly(&line))),
            MemberAction::Logs | MemberAction::LastRun => Ok(command(action)),
            MemberAction::AbandonRuns | MemberAction::PortForward(_) => needed(None),
        }
    }

    /// The host whose Docker runs a member, which is empty for this machine.
    fn docker_host<'m>(&self, member: &'m Member) -> Option<&'m str> {
        match self.target {
            On::Hosts => Some(member.host.as_str()),
            On::Local => Some(""),
            On::K3s => None,
        }
    }

    /// A pause only prevents further runs.
    fn stop_running_task(&self, workload: &Workload, member: &Member) -> String {
        let container = format!("{}-{}", self.plan.identity().project(), member.name);
        match self.docker_host(member) {
            Some(host) => shell_line(&["end_run", host, &container]),
            None => K3s::end_runs_command(self.plan, workload),
        }
    }

    /// Removes the container of an interrupted `instead`, which may still write to the same data. Kubernetes attaches to it again.
    fn remove_leftover(&self, (_, member, action): &BoundAction<'_>) -> Option<String> {
        let host = self.docker_host(member)?;
        let project = self.plan.identity().project();
        matches!(action, MemberAction::RunOneOff(_)).then(|| {
            quietly(&shell_line(&[
                "end_one_off",
                host,
                &project,
                member.name.as_str(),
            ]))
        })
    }
}

fn quietly(line: &str) -> String {
    shell_line(&["quietly", line])
}

pub(crate) fn literal(args: &[String]) -> Vec<Text> {
    args.iter().map(|word| Text::literal(word)).collect()
}
