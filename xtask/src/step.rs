//! What a command does to a cluster, step by step, as data: a person reads the list, a script has it, and the command carries
//! it out. Stages run in order.

mod action;
mod purpose;
mod restart;
mod subject;
mod watch;

use std::mem::take;
use std::time::Duration;

use lurus_spec::literal::Name;
use lurus_spec::targets::hosts::shell_line;

pub(crate) use self::action::Action;
pub(crate) use self::purpose::DowntimePurpose;
pub(crate) use self::restart::{Restart, RestartReason};
pub(crate) use self::subject::{Effect, EffectKind, Instance, OutgoingMember, Subject};
pub(crate) use self::watch::{LeaderWatch, leader_check};

/// Steps that are done at the same time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stage {
    pub(crate) steps: Vec<Step>,
    /// Who leads the component whose members are replaced.
    pub(crate) leader_watch: Option<LeaderWatch>,
    /// What the operator has to know before agreeing to it.
    pub(crate) notes: Vec<String>,
    /// The members that have restarted once it has succeeded, for a command that notes its progress.
    pub(crate) restarts: Vec<Name>,
    /// What is done if one of its steps fails, before the command stops.
    pub(crate) undo: Vec<Step>,
    /// What its steps share, such as one drain for all. No check may come between these and the stage, so they are
    /// [unfolded](Self::expand) only after the checks are in place.
    pub(crate) shared_setup: Vec<Stage>,
    pub(crate) shared_teardown: Vec<Stage>,
}

impl Stage {
    /// Whether it has nothing to run.
    pub(crate) fn is_empty(&self) -> bool {
        self.steps.iter().all(Step::is_empty)
    }

    /// Whether it only asks. If it then gets no answer, there is no reason to undo anything.
    pub(crate) fn is_read_only(&self) -> bool {
        self.steps
            .iter()
            .all(|step| matches!(step.action.kind(), StepKind::Wait | StepKind::Check))
    }

    pub(crate) fn effects(&self) -> Vec<Effect> {
        Vec::from_iter(self.steps.iter().flat_map(|step| step.action.effects()))
    }

    /// Adds the steps of a stage that restarts no running member.
    pub(crate) fn merge(&mut self, other: Self) {
        self.steps.extend(other.steps);
        self.notes.extend(other.notes);
        self.restarts.extend(other.restarts);
    }

    /// The stages that run for it. Its members have restarted only when the last has succeeded.
    pub(crate) fn expand(mut self) -> Vec<Self> {
        let (mut all, mut after) = (
            take(&mut self.shared_setup),
            take(&mut self.shared_teardown),
        );
        if let Some(last) = after.last_mut() {
            last.restarts = take(&mut self.restarts);
        }
        all.push(self);
        all.extend(after);
        all
    }

    pub(crate) fn of(steps: Vec<Step>) -> Self {
        Self {
            steps,
            ..Self::default()
        }
    }

    /// A stage of one step.
    pub(crate) fn single_step(action: Action, lines: Vec<String>) -> Self {
        Step::new(action, lines).into_stage()
    }
}

/// What a step does to the cluster. It decides what the runner may do when the step gets no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepKind {
    /// Changes nothing, and ends when the condition in its title holds.
    Wait,
    /// Changes nothing, and fails unless the condition in its title holds.
    Check,
    /// Copies, builds or validates files and images that nothing uses yet.
    Prepare,
    /// Changes a host or the settings of a component.
    Change,
    /// Stops or starts members.
    Restart,
    /// Runs a program of the application, which may not be safe to run twice.
    Migration,
    /// Removes members or their files.
    Removal,
}

impl StepKind {
    /// Whether a command is repeated after a lost connection, although its first run may not have ended.
    fn is_retried(self) -> bool {
        matches!(self, Self::Wait | Self::Check | Self::Prepare)
    }

    /// The time for a step with so many commands. It is longer than the limits of their own waits, which give better messages.
    fn deadline(self, commands: usize) -> Duration {
        let (first, further) = match self {
            // A large replica may need an hour to resync, and an image longer on a slow link.
            Self::Wait => (65, 60),
            Self::Prepare => (120, 30),
            Self::Change | Self::Removal | Self::Migration => (60, 15),
            Self::Restart => (35, 2),
            Self::Check => (5, 5),
        };
        Duration::from_secs(60 * (first + further * (commands as u64).saturating_sub(1)))
    }
}

/// Something that is done on one host. Running the command again repeats it.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) action: Action,
    /// Lines for a shell in the folder with `generated`. The step has succeeded once the last one has.
    pub(crate) lines: Vec<String>,
    /// The time for all lines together. After it, the runner stops them and the step fails.
    pub(crate) deadline: Duration,
    /// Whether its lines get a lifeline as their input: that word, and then a newline every few seconds.
    pub(crate) is_attached: bool,
}

impl Step {
    pub(crate) fn new(action: Action, lines: Vec<String>) -> Self {
        Self {
            deadline: action.kind().deadline(lines.len()),
            action,
            lines,
            is_attached: false,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty() && !self.is_placeholder_check()
    }

    /// Whether it is a check that has no lines yet. Only the [checker](crate::safety) adds those.
    pub(crate) fn is_placeholder_check(&self) -> bool {
        self.lines.is_empty() && matches!(self.action, Action::Healthy(_) | Action::AllHealthy)
    }

    /// Extends the deadline by a time that the description or the operator has set.
    pub(crate) fn with_extra_time(mut self, seconds: u64) -> Self {
        self.deadline = self.deadline.saturating_add(Duration::from_secs(seconds));
        self
    }

    /// A stage of only this step.
    pub(crate) fn into_stage(self) -> Stage {
        Stage::of(vec![self])
    }

    /// Its name while it has not succeeded.
    pub(crate) fn label(&self) -> String {
        let title = self.action.title();
        match self.action.kind() {
            StepKind::Wait => format!("wait until {title}"),
            StepKind::Check => format!("check that {title}"),
            StepKind::Prepare
            | StepKind::Change
            | StepKind::Restart
            | StepKind::Migration
            | StepKind::Removal => title,
        }
    }

    /// What a shell runs for one of its lines.
    pub(crate) fn command(&self, line: &str) -> String {
        match self.action.kind().is_retried() {
            true => shell_line(&["retried", line]),
            false => line.to_owned(),
        }
    }
}
