//! The one way to change a cluster: all phases are shown, the operator agrees, the hosts are locked, and the stages run.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Instant;

use camino::Utf8Path;
use fs_err as fs;

use super::Consent;
use super::journal::{JournalFiles, JournalRecorder};
use super::lock::HostLock;
use super::operation::{Operation, Phase, SimpleOperation};
use super::pause::{LeaderDowntime, watch_leaders};
use super::script::script;
use super::stage::{StepFailure, run_stage};
use crate::planner::procedure::Abandonment;
use crate::safety::CheckedPlan;
use crate::step::{Stage, StepKind};
use crate::system::interrupt;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{ERROR, HEADING, SUCCESS, confirm, eprint, pluralize, print};

/// Takes the place of the shell: it gets a stage with the secrets of its phase, and returns the output.
pub(crate) type Simulator<'a> = dyn Fn(&Stage, &[&str]) -> Result<String, StepFailure> + 'a;

pub(crate) struct Runner<'a> {
    /// It also has the shell.
    pub(crate) lock: HostLock<'a>,
    pub(crate) consent: &'a Consent,
    /// What the operator is asked: `deploy shop?` Without a question, only `--plan` shows the steps.
    pub(crate) prompt: Option<String>,
    /// What is printed before the seconds at the end: `rolled out`.
    pub(crate) success_message: Option<&'a str>,
    /// The cluster whose data it overwrites. The operator then has to type that name.
    pub(crate) overwritten_cluster: Option<(&'a str, On)>,
    /// Keeps the journal, if its phases have checkpoints.
    pub(crate) recorder: Option<&'a JournalRecorder<'a>>,
    /// For tests.
    pub(crate) simulator: Option<&'a Simulator<'a>>,
}

impl<'a> Runner<'a> {
    pub(crate) fn new(lock: HostLock<'a>, consent: &'a Consent) -> Self {
        Self {
            lock,
            consent,
            prompt: None,
            success_message: None,
            overwritten_cluster: None,
            recorder: None,
            simulator: None,
        }
    }

    /// Runs an operation of one phase. `advice` is what the operator can do if a step fails.
    pub(crate) fn run_plan(&self, plan: CheckedPlan, advice: &str) -> Result<(), Failure> {
        self.run(&[Phase::of(plan)], &mut SimpleOperation(advice))
            .map(drop)
    }

    /// Returns whether the phases have run, and were not only shown.
    pub(crate) fn run(
        &self,
        phases: &[Phase],
        operation: &mut dyn Operation,
    ) -> Result<bool, Failure> {
        if !self.confirm(phases, operation)? {
            return Ok(false);
        }
        let mut run = Run {
            runner: self,
            operation,
            start: Instant::now(),
            downtime: LeaderDowntime::default(),
            is_undone: false,
        };
        let numbered = Vec::from_iter(phases.iter().enumerate());
        for row in numbered.chunk_by(|one, next| one.1.needs_lock == next.1.needs_lock) {
            let mut work = || {
                row.iter().try_for_each(|&(index, phase)| {
                    let result = run.run_phase(index, phase);
                    result
                        .map_err(|failure| run.operation.add_advice(index, failure, run.is_undone))
                })
            };
            match row[0] {
                (_, first) if !first.needs_lock || self.simulator.is_some() => work()?,
                (0, _) => self.lock.with_lock(work)?,
                // Other commands were free to run meanwhile.
                _ => self.lock.with_new_entry().with_lock(work)?,
            }
        }
        let (cluster, seconds) = (self.cluster(), run.start.elapsed().as_secs());
        let pauses = run.downtime.text();
        match self.success_message {
            Some(done) => print(&format!(
                "{SUCCESS}{done}:{SUCCESS:#} {cluster} after {seconds} s\n{pauses}"
            ))?,
            None => eprint(&pauses),
        }
        Ok(true)
    }

    /// Ends an unfinished procedure without running its steps.
    pub(crate) fn abandon(
        &self,
        files: &JournalFiles<'_>,
        abandonment: &Abandonment<'_>,
    ) -> Result<(), Failure> {
        self.lock.with_lock(|| files.abandon(abandonment))
    }

    fn cluster(&self) -> &str {
        self.lock.plan.folder.as_str()
    }

    fn confirm(&self, phases: &[Phase], operation: &dyn Operation) -> Result<bool, Failure> {
        if let Some(file) = self.consent.script_path() {
            return self.write_script(file, &stages_of(phases)).map(|()| false);
        }
        if self.prompt.is_none() && self.consent.plan.is_none() {
            return Ok(true);
        }
        print(&preview(self.cluster(), phases, operation))?;
        if let Some((name, on)) = self.overwritten_cluster
            && self.consent.plan.is_none()
            && !self.consent.yes
        {
            return super::consent::prompt_for_name(name, on).map(|()| true);
        }
        self.consent
            .confirm(self.prompt.as_deref().unwrap_or_default())
    }

    /// Asks about a phase that does more harm than the operator was shown.
    fn reconfirm(&self, checked_plan: &CheckedPlan, now: &CheckedPlan) -> Result<(), Failure> {
        if self.prompt.is_none() || is_covered(checked_plan, now) {
            return Ok(());
        }
        let steps = listing(self.cluster(), now.stages());
        print(&format!(
            "the next phase has an outage or a lasting step that was not shown\n{steps}"
        ))?;
        if self.consent.yes || confirm("go on?").unwrap_or(false) {
            return Ok(());
        }
        Err(Failure::Machine(
            "stopped before this phase, because it was not confirmed".to_owned(),
        ))
    }

    fn write_script(&self, file: &Utf8Path, stages: &[Stage]) -> Result<(), Failure> {
        let prelude = format!("{}\n{}", self.lock.shell.prelude, self.lock.script());
        let command = format!("{} {}", self.lock.command, self.cluster());
        fs::write(file, script(&command, &prelude, stages))?;
        let notes = stages.iter().flat_map(|stage| &stage.notes);
        let notes: String = notes.map(|note| format!("{note}\n")).collect();
        let steps = pluralize(stages.len(), "step");
        print(&format!(
            "{notes}{SUCCESS}written:{SUCCESS:#} {file}, {steps}; nothing was changed\n"
        ))
    }
}

/// An operation to which the operator has agreed.
struct Run<'a> {
    runner: &'a Runner<'a>,
    operation: &'a mut dyn Operation,
    start: Instant,
    downtime: LeaderDowntime,
    is_undone: bool,
}

impl Run<'_> {
    fn run_phase(&mut self, index: usize, phase: &Phase) -> Result<(), Failure> {
        let recorder = self.runner.recorder;
        if let Some(recorder) = recorder {
            recorder.begin_phase(phase, self.operation.journal_values())?;
        }
        let newer = self.operation.begin(index).or_else(|failure| {
            recorder.map_or(Ok(()), |recorder| recorder.record_refusal(phase))?;
            Err(failure)
        })?;
        let plan = newer.as_ref().unwrap_or(&phase.plan);
        if !self.operation.shows_removals() || !plan.outages().is_subset(phase.plan.outages()) {
            self.runner.reconfirm(&phase.plan, plan)?;
        }
        let secrets = self.operation.secrets(index);
        let secrets = Vec::from_iter(secrets.iter().map(String::as_str));
        for (at, stage) in (1..).zip(plan.stages()) {
            super::prediction::record(plan, at)?;
            let number = phase.number.clone();
            let number = number.unwrap_or_else(|| format!("{at}/{}", plan.stages().len()));
            let stopped = match self.run_stage(phase, &number, stage, &secrets) {
                Ok(output) => {
                    self.operation.on_stage_success(index, stage, &output)?;
                    continue;
                }
                Err(stopped) => stopped,
            };
            let failure = Failure::Machine(format!("stopped at step {number}, {}", stopped.reason));
            if let Err(failure) = self
                .operation
                .on_stage_failure(index, stage, &stopped, failure)
            {
                let is_undecided = stage.is_read_only() && stopped.is_outcome_unknown;
                if !stage.undo.is_empty() && !is_undecided && !interrupt::is_requested() {
                    self.undo(phase, stage, &secrets);
                }
                if let Some(recorder) = recorder.filter(|_| !stopped.is_outcome_unknown) {
                    recorder.record_refusal(phase)?;
                }
                return Err(failure);
            }
        }
        self.operation.end(index)
    }

    fn undo(&mut self, phase: &Phase, stage: &Stage, secrets: &[&str]) {
        match self.run_stage(phase, "undo", &Stage::of(stage.undo.clone()), secrets) {
            Ok(_) => self.is_undone = true,
            Err(StepFailure { reason, .. }) => eprint(&format!(
                "{ERROR}not undone:{ERROR:#} stopped at step undo, {reason}\n"
            )),
        }
    }

    fn run_stage(
        &mut self,
        phase: &Phase,
        number: &str,
        stage: &Stage,
        secrets: &[&str],
    ) -> Result<String, StepFailure> {
        if let Some(simulator) = self.runner.simulator {
            return simulator(stage, secrets);
        }
        let shell = self.runner.lock.shell;
        let shell = &shell.in_folder(phase.folder.as_deref().unwrap_or(shell.folder));
        let watch = stage.leader_watch.as_ref();
        let (result, pause) = watch_leaders(shell, watch, || {
            run_stage(shell, self.start, number, stage, secrets)
        });
        self.downtime.record(watch, pause);
        result
    }
}

/// Whether a plan has no outage, removal or migration beyond those of the one that was shown.
fn is_covered(checked_plan: &CheckedPlan, now: &CheckedPlan) -> bool {
    let irreversible_steps = |plan: &CheckedPlan| {
        let steps = plan.stages().iter().flat_map(|stage| &stage.steps);
        let steps = steps
            .filter(|step| matches!(step.action.kind(), StepKind::Removal | StepKind::Migration));
        BTreeSet::from_iter(steps.map(|step| step.action.id()))
    };
    now.outages().is_subset(checked_plan.outages())
        && irreversible_steps(now).is_subset(&irreversible_steps(checked_plan))
}

fn stages_of(phases: &[Phase]) -> Vec<Stage> {
    Vec::from_iter(phases.iter().flat_map(|phase| phase.plan.stages()).cloned())
}

/// What the operator confirms, and what `--plan` shows.
pub(crate) fn preview(cluster: &str, phases: &[Phase], operation: &dyn Operation) -> String {
    let stages = stages_of(phases);
    let mut text = operation
        .overview()
        .unwrap_or_else(|| listing(cluster, &stages));
    for note in BTreeSet::from_iter(stages.iter().flat_map(|stage| &stage.notes)) {
        if !text.contains(note) {
            text += &format!("{note}\n");
        }
    }
    text
}

/// The steps, for whoever has to agree.
pub(crate) fn listing(cluster: &str, stages: &[Stage]) -> String {
    let steps = pluralize(stages.len(), "step");
    let mut out = format!("{HEADING}{cluster}{HEADING:#} needs {steps}\n");
    for (number, stage) in (1..).zip(stages) {
        out += &stage_listing(&number.to_string(), stage);
    }
    out
}

pub(crate) fn stage_listing(mut number: &str, stage: &Stage) -> String {
    let mut out = String::new();
    for step in &stage.steps {
        out += &format!("{:>5}  {}\n", std::mem::take(&mut number), step.label());
    }
    if let Some(watch) = stage
        .leader_watch
        .as_ref()
        .filter(|watch| watch.is_switchover())
    {
        let component = &watch.component;
        out += &format!(
            "{:>9}switchover to another member: writes to {component} wait a few seconds\n",
            ""
        );
    }
    out.extend(stage.notes.iter().map(|note| format!("{:>9}{note}\n", "")));
    out
}
