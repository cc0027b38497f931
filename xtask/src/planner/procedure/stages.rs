//! The stages of one step of a procedure.

use std::collections::BTreeSet;

use lurus_spec::plan::automation::{AutomatedStep, Effect, MemberSelector, Values};
use lurus_spec::plan::{Kind, Member, MemberAction, Workload};
use lurus_spec::targets::hosts::shell_line;

use super::hosts_down::{acting_member, is_follow_up, is_skippable};
use super::{Procedure, acts_on_clients};
use crate::backend::checks::{CheckTiming, health_check};
use crate::backend::procedure::{BoundAction, Lines, literal};
use crate::backend::runtime;
use crate::observe::drift::abbreviate;
use crate::observe::selectors::primary_test;
use crate::observe::skipped_hosts::can_be_checked;
use crate::planner::restart::RollingRestart;
use crate::safety::Waivers;
use crate::step::{Action, Restart, RestartReason, Stage, Step, StepKind, Subject};
use crate::system::target::On;

/// The time of a step grows with the data, so only the operator can tell a slow one from one that hangs.
const STEP_TIMEOUT: u64 = 7 * 24 * 3600;

/// The value with the instances that were stopped when the procedure began. No parameter can have this name.
pub(crate) const STOPPED_BEFORE_KEY: &str = "stopped before";

/// A member as a step names it.
type NamedMember<'p> = (MemberSelector, &'p Workload, &'p Member);

/// What was observed just before a step.
#[derive(Default)]
pub(crate) struct StepObservation<'p> {
    /// The member that was found for each of the step's [`member_selectors`](Procedure::member_selectors).
    pub(crate) selected_members: Vec<(MemberSelector, &'p Member, Option<&'p Member>)>,
    /// For a rolling restart, the members that run.
    pub(crate) running: BTreeSet<String>,
    /// For a stream from another cluster, the line that sends it.
    pub(crate) sender_command: Option<String>,
}

impl<'p> StepObservation<'p> {
    /// The named member, if nobody was asked.
    fn selected_member(&self, pick: MemberSelector, named: &'p Member) -> Option<&'p Member> {
        let mut all = self.selected_members.iter();
        all.find(|(asked, member, _)| *asked == pick && *member == named)
            .map_or(Some(named), |(.., found)| *found)
    }
}

impl<'a> Procedure<'a> {
    /// The members that have to be found before this step is planned.
    pub(crate) fn member_selectors(
        &self,
        step: &AutomatedStep,
        values: &Values,
    ) -> Result<Vec<NamedMember<'a>>, String> {
        let (mut picks, actions): (Vec<_>, Vec<_>) =
            self.applicable_actions(step, values)?.into_iter().unzip();
        if actions.iter().all(|action| *action == MemberAction::Stop) {
            let mut groups = Vec::from_iter(picks.iter().map(|(_, group, _)| *group));
            groups.retain(|group| primary_test(group).is_some());
            groups.dedup_by_key(|group| group.name.clone());
            picks.extend(
                groups
                    .into_iter()
                    .map(|group| (MemberSelector::Primary, group, &group.members[0])),
            );
        }
        Ok(picks)
    }

    /// The stages of a step, and a warning about what they leave out.
    pub(crate) fn stages(
        &self,
        step: &AutomatedStep,
        values: &Values,
        observation: &StepObservation<'a>,
    ) -> Result<(Vec<Stage>, Option<String>), String> {
        let actions = self.bind_actions(step, values, observation)?;
        let skipped = |why: &str| Ok((Vec::new(), Some(format!("{why}: {}", step.title))));
        if step.effect == Effect::Restart {
            return Ok(self.restart_stages(&actions, &observation.running));
        }
        if is_follow_up(self.plan, self.automation, step)
            && actions.iter().any(|(_, member, _)| self.is_down(member))
        {
            return skipped("skipped, because its host is down");
        }
        let mut lines = self.lines(step, values, observation)?;
        if step.effect == Effect::Healthy
            && lines.is_empty()
            && !self.unavailable_hosts().is_empty()
        {
            return skipped("not checked, because a host is down");
        }
        if step.effect == Effect::Stream {
            let line = lines.join(" && ");
            lines = vec![match (self.stream_file, &observation.sender_command) {
                (Some(file), _) => shell_line(&["into_file", file.as_str(), &line]),
                (None, Some(sender)) => shell_line(&["piped", sender, &line]),
                (None, None) => return Err("only `copy` runs a step with a stream".to_owned()),
            }];
        }
        let mut planned = Step::new(action(step, &actions), lines).with_extra_time(STEP_TIMEOUT);
        // On Kubernetes, a repeated command attaches to the pod of the interrupted one.
        planned.is_attached = step.is_attached && self.on != On::K3s;
        let mut warning = None;
        if step.effect == Effect::StartClients {
            let all = step
                .actions(values)?
                .into_iter()
                .map(|(_, name, _)| name.to_string());
            let omitted = Vec::from_iter(
                all.filter(|name| actions.iter().all(|(_, one, _)| one.name.as_str() != name)),
            );
            warning = (!omitted.is_empty()).then(|| {
                format!(
                    "not started, because stopped before or unreachable: {}",
                    abbreviate(&omitted)
                )
            });
        }
        Ok((vec![planned.into_stage()], warning))
    }

    /// What a step will do, as far as that is known before the earlier ones have run.
    pub(super) fn expected_stages(
        &self,
        step: &AutomatedStep,
        values: &Values,
        running: &BTreeSet<String>,
    ) -> Vec<Stage> {
        let mut actions = self
            .bind_actions(step, values, &StepObservation::default())
            .unwrap_or_default();
        actions.retain(|(_, member, _)| !self.is_down(member));
        match step.effect == Effect::Restart {
            true => self.restart_stages(&actions, running).0,
            false => vec![Stage::single_step(action(step, &actions), Vec::new())],
        }
    }

    pub(crate) fn lines(
        &self,
        step: &AutomatedStep,
        values: &Values,
        observation: &StepObservation<'a>,
    ) -> Result<Vec<String>, String> {
        let (plan, target) = (self.plan, self.on);
        let actions = self.bind_actions(step, values, observation)?;
        if step.effect != Effect::Healthy {
            return Lines { plan, target }.of(step, &actions);
        }
        let mut components =
            BTreeSet::from_iter(actions.iter().map(|(group, ..)| &group.component));
        components.retain(|component| can_be_checked(plan, &self.unavailable_hosts(), component));
        let check =
            |component| health_check(target.target(), plan, component, CheckTiming::SETTLED);
        Ok(components.into_iter().flat_map(check).collect())
    }

    /// The acts of a step, without those for members that are down and can be spared.
    fn applicable_actions(
        &self,
        step: &AutomatedStep,
        values: &Values,
    ) -> Result<Vec<(NamedMember<'a>, MemberAction)>, String> {
        let mut actions = Vec::new();
        for (pick, name, action) in step.actions(values)? {
            let Some((group, member)) = self.plan.member(&name) else {
                return Err(format!("the procedure names {name}, which is no member"));
            };
            let member = acting_member(group, member, values);
            let is_spared = if step.effect == Effect::Restart {
                false
            } else if acts_on_clients(step) {
                self.is_down(member) || was_stopped(values, member)
            } else {
                pick == MemberSelector::Named && self.is_down(member) && is_skippable(group)
            };
            if !is_spared {
                actions.push(((pick, group, member), action));
            }
        }
        Ok(actions)
    }

    fn bind_actions(
        &self,
        step: &AutomatedStep,
        values: &Values,
        observation: &StepObservation<'a>,
    ) -> Result<Vec<BoundAction<'a>>, String> {
        let mut actions = Vec::new();
        for ((pick, group, named), action) in self.applicable_actions(step, values)? {
            match (observation.selected_member(pick, named), action) {
                (Some(member), action) => actions.push((group, member, action)),
                (None, _) if matches!(pick, MemberSelector::Running | MemberSelector::Stopped) => {}
                (None, MemberAction::Run(words))
                    if !matches!(
                        pick,
                        MemberSelector::Primary | MemberSelector::RecoveryServer
                    ) =>
                {
                    actions.push((group, named, MemberAction::RunOneOff(literal(&words))));
                }
                (None, _) => {
                    let (group, cluster, on) = (&group.name, &self.plan.folder, self.on.name());
                    return Err(format!(
                        "{group} has no primary: see `cargo xtask status {cluster} --on {on}`"
                    ));
                }
            }
        }
        if actions
            .iter()
            .all(|(_, _, action)| *action == MemberAction::Stop)
        {
            // The primary stops last, or a replica would be promoted.
            actions.sort_by_key(|&(group, member, _)| {
                primary_test(group).is_some()
                    && observation.selected_member(MemberSelector::Primary, &group.members[0])
                        == Some(member)
            });
        }
        Ok(actions)
    }

    /// The rolling restart of the instances of services among these members. One that somebody has stopped stays so.
    fn restart_stages(
        &self,
        members: &[BoundAction<'_>],
        running: &BTreeSet<String>,
    ) -> (Vec<Stage>, Option<String>) {
        let plan = self.plan;
        let runtime = runtime::without_hosts(self.on, plan, &self.unavailable_hosts());
        let instances = members
            .iter()
            .filter(|(group, ..)| group.connections.is_some() && group.kind == Kind::Service);
        let (running, stopped): (Vec<_>, Vec<_>) =
            instances.partition(|(_, member, _)| running.contains(member.name.as_str()));
        let stages = plan.order.iter().flat_map(|start_step| {
            let own = running
                .iter()
                .filter(|(group, ..)| group.component == start_step.component);
            let own = own.map(|&&(workload, member, _)| Restart {
                workload,
                member,
                reason: RestartReason::Requested,
                is_running: true,
            });
            let rolling = RollingRestart {
                runtime: &*runtime,
                component: &start_step.component,
                leaders: &BTreeSet::new(),
                waivers: Waivers::default(),
            };
            rolling.stages(&Vec::from_iter(own))
        });
        let mut stages = Vec::from_iter(stages);
        // As such they get no checks: instances may be unhealthy until they have restarted, and the outage has raised alerts.
        for step in stages.iter_mut().flat_map(|stage| &mut stage.steps) {
            step.action = Action::RestartClient(Box::new(step.action.clone()));
        }
        let stopped = Vec::from_iter(stopped.iter().map(|(_, member, _)| member.name.as_str()));
        let warning = format!(
            "not restarted, because stopped or unreachable: {}",
            abbreviate(&stopped)
        );
        (stages, (!stopped.is_empty()).then_some(warning))
    }
}

fn was_stopped(values: &Values, member: &Member) -> bool {
    let stopped = values.get(STOPPED_BEFORE_KEY);
    stopped.is_some_and(|names| names.split(' ').any(|name| name == member.name.as_str()))
}

pub(crate) fn label(step: &AutomatedStep) -> String {
    Step::new(action(step, &[]), Vec::new()).label()
}

fn action(step: &AutomatedStep, actions: &[BoundAction<'_>]) -> Action {
    let kind = match step.effect {
        Effect::Check => StepKind::Check,
        Effect::Wait | Effect::Healthy => StepKind::Wait,
        Effect::Destroy => StepKind::Removal,
        Effect::Restart => StepKind::Restart,
        Effect::Change
        | Effect::StopClients
        | Effect::StartClients
        | Effect::Precaution
        | Effect::Stream
        | Effect::SetUp
        | Effect::Deploy
        | Effect::Scratch => StepKind::Change,
    };
    let (mut stops, mut starts) = (Vec::new(), Vec::new());
    for (group, member, action) in actions {
        let member = Subject::of(group, member);
        if matches!(
            action,
            MemberAction::Stop | MemberAction::EraseVolumes | MemberAction::Restart
        ) {
            starts.retain(|started| *started != member);
            stops.push(member.clone());
        }
        if matches!(action, MemberAction::Start | MemberAction::Restart) {
            starts.push(member);
        }
    }
    let declared = Action::Declared(step.id.clone(), kind, step.title.clone());
    match stops.is_empty() && starts.is_empty() {
        true => declared,
        false => Action::DeclaredRestart(Box::new(declared), stops, starts),
    }
}
