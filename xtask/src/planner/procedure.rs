//! Plans a procedure of a runbook. It knows no product: components declare the parameters and the steps.
//!
//! [`Procedure::start`] decides where it begins or resumes, and [`Procedure::outline`] gives the checked phases that the operator
//! confirms. [`Procedure::stages`] plans each step just before it runs, because the primary may have moved, and earlier steps find values.

mod hosts_down;
#[cfg(test)]
mod plans;
mod resume;
mod stages;

use std::collections::BTreeSet;

use camino::Utf8Path;
use lurus_spec::plan::automation::{AutomatedStep, Automation, Effect, Values};
use lurus_spec::plan::{Member, MemberAction, Plan};

pub(crate) use self::resume::{Abandonment, Start, match_journal};
pub(crate) use self::stages::{STOPPED_BEFORE_KEY, StepObservation, label};
use crate::observe::journal::Journals;
use crate::safety::{CheckedPlan, Exception, Holds, State, check};
use crate::step::Stage;
use crate::system::outcome::Failure;
use crate::system::target::On;

/// One procedure on one cluster, as the operator has asked for it.
pub(crate) struct Procedure<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) on: On,
    pub(crate) automation: &'a Automation,
    pub(crate) journals: &'a Journals,
    /// The ID, the title and the command line of its journal.
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) command: &'a str,
    /// The hosts that the operator has declared down; `None` for a command that has no `--without`.
    pub(crate) down_hosts: Option<&'a [String]>,
    /// The file on this machine that takes its stream.
    pub(crate) stream_file: Option<&'a Utf8Path>,
}

/// One phase of a procedure, without its lines.
pub(crate) struct PhaseOutline<'a> {
    /// `None` for a phase that only updates the journal.
    pub(crate) step: Option<&'a AutomatedStep>,
    pub(crate) plan: CheckedPlan,
    pub(crate) needs_lock: bool,
    pub(crate) checkpoint: Checkpoint,
}

/// What the journal says when a phase begins.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Checkpoint {
    /// How many steps have succeeded.
    pub(crate) completed_steps: usize,
    /// Whether the hosts need the journal by now.
    pub(crate) is_recorded: bool,
    /// Whether there is nothing to resume if the product refuses this step.
    pub(crate) may_be_refused: bool,
}

impl<'a> Procedure<'a> {
    /// The checks at its beginning.
    pub(crate) fn checks(&self) -> &'a [AutomatedStep] {
        &self.automation.steps[..first_step(self.automation)]
    }

    /// What follows them.
    pub(crate) fn steps(&self) -> &'a [AutomatedStep] {
        &self.automation.steps[first_step(self.automation)..]
    }

    /// Whether a step changes nothing that clients or other commands use.
    pub(crate) fn has_no_side_effects(&self, step: &AutomatedStep) -> bool {
        step.effect == Effect::Scratch
            || step.effect == Effect::Stream && self.stream_file.is_some()
    }

    /// Whether any step from this one on overwrites data.
    pub(crate) fn overwrites_data(&self, from: usize) -> bool {
        let mut remaining = self.steps()[from..].iter();
        remaining.any(|step| {
            matches!(step.effect, Effect::Destroy | Effect::Stream)
                && !self.has_no_side_effects(step)
        })
    }

    pub(crate) fn sets_up_hosts(&self) -> bool {
        self.steps().iter().any(|step| step.effect == Effect::SetUp)
    }

    pub(crate) fn stops_clients(&self) -> bool {
        self.steps()
            .iter()
            .any(|step| step.effect == Effect::StopClients)
    }

    /// Whether its outages depend on which members run.
    pub(crate) fn interrupts_members(&self) -> bool {
        let interrupts =
            |step| stops_any(step) || member_actions(step).contains(&MemberAction::Restart);
        !self.sets_up_hosts() && self.steps().iter().any(interrupts)
    }

    /// The phases from the step with the index `from` on. `running` names the members that run now.
    pub(crate) fn outline(
        &self,
        from: usize,
        values: &Values,
        running: &BTreeSet<String>,
    ) -> Result<Vec<PhaseOutline<'a>>, Failure> {
        let mut cluster = self.cluster(running);
        let mut phases = Vec::new();
        let mut is_committed = self.journals.unfinished.is_some();
        let (mut is_recorded, mut is_locked) = (is_committed, false);
        let journal_only = |checkpoint| PhaseOutline {
            step: None,
            plan: CheckedPlan::default(),
            needs_lock: true,
            checkpoint,
        };
        for (completed_steps, step) in self.steps().iter().enumerate().skip(from) {
            is_locked |= !self.has_no_side_effects(step);
            // After a precaution such as a backup, the checks would find other values.
            is_recorded |= step.effect == Effect::Precaution || is_point_of_no_return(step);
            let checkpoint = Checkpoint {
                completed_steps,
                is_recorded,
                may_be_refused: !is_committed && !is_rollout(step) && is_atomic(step),
            };
            is_committed |= is_point_of_no_return(step);
            // A rollout takes the lock itself. Around it, the journal keeps other commands out.
            phases.extend(is_rollout(step).then(|| journal_only(checkpoint)));
            let plan = self.check(cluster, self.expected_stages(step, values, running))?;
            cluster = plan.state_after();
            phases.push(PhaseOutline {
                step: Some(step),
                plan,
                needs_lock: is_locked && !is_rollout(step),
                checkpoint,
            });
        }
        if is_locked || is_recorded {
            phases.push(journal_only(Checkpoint {
                completed_steps: self.steps().len(),
                is_recorded: false,
                may_be_refused: false,
            }));
        }
        Ok(phases)
    }

    pub(crate) fn check(&self, state: State, stages: Vec<Stage>) -> Result<CheckedPlan, Failure> {
        let exception = match self.automation.verb.starts_with("restore") {
            true => Exception::Restore,
            false => Exception::Procedure,
        };
        check(self.plan, self.on, state, stages, exception.into())
    }

    /// Members that run count as healthy: they may be unhealthy only because of what the procedure repairs.
    pub(crate) fn cluster(&self, running: &BTreeSet<String>) -> State {
        let runs = |_: &_, member: &Member| running.contains(member.name.as_str());
        let mut state = State::assume_healthy(self.plan, runs, &BTreeSet::new());
        state.holds = Holds::abandoned(&self.journals.abandoned);
        state
    }
}

/// The index of the first step that is not a check.
fn first_step(automation: &Automation) -> usize {
    let steps = automation.steps.iter();
    steps
        .take_while(|step| step.effect == Effect::Check)
        .count()
}

pub(crate) fn is_rollout(step: &AutomatedStep) -> bool {
    matches!(step.effect, Effect::SetUp | Effect::Deploy)
}

fn member_actions(step: &AutomatedStep) -> Vec<MemberAction> {
    let actions = step.actions(&Values::new()).unwrap_or_default();
    actions.into_iter().map(|(_, _, action)| action).collect()
}

/// Whether a step stops other members than the clients of a store.
fn stops_members(step: &AutomatedStep) -> bool {
    step.effect != Effect::StopClients && stops_any(step)
}

/// Whether a step of a restore stops the members that have the data. Those of a service with volumes are also its clients.
fn stops_store(plan: &Plan, automation: &Automation, step: &AutomatedStep) -> bool {
    let actions = step.actions(&Values::new()).unwrap_or_default();
    let mut members = actions.iter().filter_map(|(_, name, _)| plan.member(name));
    automation.verb == "restore"
        && stops_any(step)
        && members.any(|(group, _)| group.component.as_str() == automation.subject)
}

/// Whether a step acts on the clients of a store, and so can do without those on a host that is down.
fn acts_on_clients(step: &AutomatedStep) -> bool {
    matches!(
        step.effect,
        Effect::Restart | Effect::StopClients | Effect::StartClients
    )
}

fn stops_any(step: &AutomatedStep) -> bool {
    let stops = |action: &MemberAction| {
        matches!(
            action,
            MemberAction::Stop | MemberAction::Pause | MemberAction::EraseVolumes
        )
    };
    member_actions(step).iter().any(stops)
}

/// Whether a step that fails has changed nothing. Of several destructive commands, the first may have succeeded.
fn is_atomic(step: &AutomatedStep) -> bool {
    !stops_any(step) && (step.effect != Effect::Destroy || member_actions(step).len() == 1)
}

/// Whether the procedure has to be finished once this step has begun.
fn is_point_of_no_return(step: &AutomatedStep) -> bool {
    matches!(step.effect, Effect::Destroy | Effect::SetUp) || stops_any(step)
}
