//! The stages of one step of a procedure.

use std::collections::BTreeSet;

use lurus_spec::plan::automation::{AutomatedStep, Effect, MemberSelector, Values};
use lurus_spec::plan::{Kind, Member, MemberAction, Workload};
use lurus_spec::targets::hosts::quoted;

use super::hosts_down::{acting, is_follow_up, is_skippable};
use super::{Procedure, is_of_clients};
use crate::backend::checks::{CheckTiming, health_check};
use crate::backend::procedure::{BoundAction, Lines, literal};
use crate::backend::runtime;
use crate::observe::drift::abbreviate;
use crate::observe::selectors::primary_test;
use crate::observe::skipped_hosts::can_be_checked;
use crate::planner::restart::RollingRestart;
use crate::safety::Waivers;
use crate::step::{Action, Reason, Restart, Stage, Step, StepKind, Subject};
use crate::system::target::On;

/// The time of a step grows with the data, so only the operator can tell a slow one from one that hangs.
const STEP_TIMEOUT: u64 = 7 * 24 * 3600;

/// The value with the instances that were stopped when the procedure began. No parameter can have this name.
pub(crate) const STOPPED_BEFORE: &str = "stopped before";

/// A member as a step names it.
type NamedMember<'p> = (MemberSelector, &'p Workload, &'p Member);

/// What was observed just before a step.
#[derive(Default)]
pub(crate) struct StepObservation<'p> {
    /// The member that was found for each of the step's [`picks`](Procedure::picks).
    pub(crate) picked: Vec<(MemberSelector, &'p Member, Option<&'p Member>)>,
    /// For a rolling restart, the members that run.
    pub(crate) running: BTreeSet<String>,
    /// For a stream from another cluster, the line that sends it.
    pub(crate) sender: Option<String>,
}

impl<'p> StepObservation<'p> {
    /// The named member, if nobody was asked.
    fn pick(&self, pick: MemberSelector, named: &'p Member) -> Option<&'p Member> {
        let mut all = self.picked.iter();
        all.find(|(asked, member, _)| *asked == pick && *member == named)
            .map_or(Some(named), |(.., found)| *found)
    }
}

impl<'a> Procedure<'a> {
    /// The members that have to be found before this step is planned.
    pub(crate) fn picks(
        &self,
        step: &AutomatedStep,
        values: &Values,
    ) -> Result<Vec<NamedMember<'a>>, String> {
        let (mut picks, acts): (Vec<_>, Vec<_>) = self.named(step, values)?.into_iter().unzip();
        if acts.iter().all(|act| *act == MemberAction::Stop) {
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
        seen: &StepObservation<'a>,
    ) -> Result<(Vec<Stage>, Option<String>), String> {
        let acts = self.bind_actions(step, values, seen)?;
        let left_out = |why: &str| Ok((Vec::new(), Some(format!("{why}: {}", step.title))));
        if step.effect == Effect::Restart {
            return Ok(self.restarts(&acts, &seen.running));
        }
        if is_follow_up(self.plan, self.automation, step)
            && acts.iter().any(|(_, member, _)| self.is_down(member))
        {
            return left_out("skipped, because its host is down");
        }
        let mut lines = self.lines(step, values, seen)?;
        if step.effect == Effect::Healthy && lines.is_empty() && !self.down().is_empty() {
            return left_out("not checked, because a host is down");
        }
        if step.effect == Effect::Stream {
            let line = lines.join(" && ");
            lines = vec![match (self.file, &seen.sender) {
                (Some(file), _) => quoted(&["into_file", file.as_str(), &line]),
                (None, Some(sender)) => quoted(&["piped", sender, &line]),
                (None, None) => return Err("only `copy` runs a step with a stream".to_owned()),
            }];
        }
        let mut planned = Step::new(action(step, &acts), lines).allowing(STEP_TIMEOUT);
        // On Kubernetes, a repeated command attaches to the pod of the interrupted one.
        planned.is_attached = step.is_attached && self.on != On::K3s;
        let mut warning = None;
        if step.effect == Effect::StartClients {
            let all = step
                .actions(values)?
                .into_iter()
                .map(|(_, name, _)| name.to_string());
            let left = Vec::from_iter(
                all.filter(|name| acts.iter().all(|(_, one, _)| one.name.as_str() != name)),
            );
            warning = (!left.is_empty()).then(|| {
                format!(
                    "not started, because stopped before or unreachable: {}",
                    abbreviate(&left)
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
        let mut acts = self
            .bind_actions(step, values, &StepObservation::default())
            .unwrap_or_default();
        acts.retain(|(_, member, _)| !self.is_down(member));
        match step.effect == Effect::Restart {
            true => self.restarts(&acts, running).0,
            false => vec![Stage::single_step(action(step, &acts), Vec::new())],
        }
    }

    pub(crate) fn lines(
        &self,
        step: &AutomatedStep,
        values: &Values,
        seen: &StepObservation<'a>,
    ) -> Result<Vec<String>, String> {
        let (plan, on) = (self.plan, self.on);
        let acts = self.bind_actions(step, values, seen)?;
        if step.effect != Effect::Healthy {
            return Lines { plan, on }.of(step, &acts);
        }
        let mut components = BTreeSet::from_iter(acts.iter().map(|(group, ..)| &group.component));
        components.retain(|component| can_be_checked(plan, &self.down(), component));
        let check = |component| health_check(on.target(), plan, component, CheckTiming::SETTLED);
        Ok(components.into_iter().flat_map(check).collect())
    }

    /// The acts of a step, without those for members that are down and can be spared.
    fn named(
        &self,
        step: &AutomatedStep,
        values: &Values,
    ) -> Result<Vec<(NamedMember<'a>, MemberAction)>, String> {
        let mut acts = Vec::new();
        for (pick, name, act) in step.actions(values)? {
            let Some((group, member)) = self.plan.member(&name) else {
                return Err(format!("the procedure names {name}, which is no member"));
            };
            let member = acting(group, member, values);
            let is_spared = if step.effect == Effect::Restart {
                false
            } else if is_of_clients(step) {
                self.is_down(member) || was_stopped(values, member)
            } else {
                pick == MemberSelector::Named && self.is_down(member) && is_skippable(group)
            };
            if !is_spared {
                acts.push(((pick, group, member), act));
            }
        }
        Ok(acts)
    }

    fn bind_actions(
        &self,
        step: &AutomatedStep,
        values: &Values,
        seen: &StepObservation<'a>,
    ) -> Result<Vec<BoundAction<'a>>, String> {
        let mut acts = Vec::new();
        for ((pick, group, named), act) in self.named(step, values)? {
            match (seen.pick(pick, named), act) {
                (Some(member), act) => acts.push((group, member, act)),
                (None, _) if matches!(pick, MemberSelector::Running | MemberSelector::Stopped) => {}
                (None, MemberAction::Run(words))
                    if !matches!(
                        pick,
                        MemberSelector::Primary | MemberSelector::RecoveryServer
                    ) =>
                {
                    acts.push((group, named, MemberAction::Instead(literal(&words))));
                }
                (None, _) => {
                    let (group, cluster, on) = (&group.name, &self.plan.folder, self.on.name());
                    return Err(format!(
                        "{group} has no primary: see `cargo xtask status {cluster} --on {on}`"
                    ));
                }
            }
        }
        if acts.iter().all(|(_, _, act)| *act == MemberAction::Stop) {
            // The primary stops last, or a replica would be promoted.
            acts.sort_by_key(|&(group, member, _)| {
                primary_test(group).is_some()
                    && seen.pick(MemberSelector::Primary, &group.members[0]) == Some(member)
            });
        }
        Ok(acts)
    }

    /// The rolling restart of the instances of services among these members. One that somebody has stopped stays so.
    fn restarts(
        &self,
        members: &[BoundAction<'_>],
        running: &BTreeSet<String>,
    ) -> (Vec<Stage>, Option<String>) {
        let plan = self.plan;
        let runtime = runtime::without(self.on, plan, &self.down());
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
                reason: Reason::Requested,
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
    let stopped = values.get(STOPPED_BEFORE);
    stopped.is_some_and(|names| names.split(' ').any(|name| name == member.name.as_str()))
}

pub(crate) fn label(step: &AutomatedStep) -> String {
    Step::new(action(step, &[]), Vec::new()).label()
}

fn action(step: &AutomatedStep, acts: &[BoundAction<'_>]) -> Action {
    let kind = match step.effect {
        Effect::Check => StepKind::Check,
        Effect::Wait | Effect::Healthy => StepKind::Wait,
        Effect::Destroy => StepKind::Removal,
        Effect::Restart => StepKind::Restart,
        Effect::Change
        | Effect::StopClients
        | Effect::StartClients
        | Effect::Trial
        | Effect::Stream
        | Effect::SetUp
        | Effect::Deploy
        | Effect::Scratch => StepKind::Change,
    };
    let (mut stops, mut starts) = (Vec::new(), Vec::new());
    for (group, member, act) in acts {
        let member = Subject::of(group, member);
        if matches!(
            act,
            MemberAction::Stop | MemberAction::Erase | MemberAction::Restart
        ) {
            starts.retain(|started| *started != member);
            stops.push(member.clone());
        }
        if matches!(act, MemberAction::Start | MemberAction::Restart) {
            starts.push(member);
        }
    }
    let declared = Action::Declared(step.id.clone(), kind, step.title.clone());
    match stops.is_empty() && starts.is_empty() {
        true => declared,
        false => Action::DeclaredRestart(Box::new(declared), stops, starts),
    }
}
