//! What a command hands to the [runner](super::Runner): phases, and what it does on this machine around their stages.

use camino::Utf8PathBuf;
use lurus_spec::plan::automation::Values;

use super::StepFailure;
use crate::planner::procedure::Checkpoint;
use crate::safety::CheckedPlan;
use crate::step::Stage;
use crate::system::outcome::Failure;

/// A part of an operation that is planned as a whole.
#[derive(Clone, Debug)]
pub(crate) struct Phase {
    /// What the operator is shown. It runs unless [`Operation::begin`] has a newer one.
    pub(crate) plan: CheckedPlan,
    /// Whether the hosts are locked. Such phases in a row share one lock.
    pub(crate) needs_lock: bool,
    /// What its progress is numbered with, in place of the numbers of its stages: `2/3`.
    pub(crate) number: Option<String>,
    /// The folder with `generated`, if its files are not the committed ones.
    pub(crate) folder: Option<Utf8PathBuf>,
    /// Where the journal stands when it begins, if the operation has one.
    pub(crate) checkpoint: Option<Checkpoint>,
}

impl Phase {
    pub(crate) fn of(plan: CheckedPlan) -> Self {
        Self {
            plan,
            needs_lock: true,
            number: None,
            folder: None,
            checkpoint: None,
        }
    }
}

/// The runner calls these in this order. `phase` is an index into the phases that it was given.
pub(crate) trait Operation {
    /// What is shown in place of the list of steps. The runner adds each outage and note that it leaves out.
    fn overview(&self) -> Option<String> {
        None
    }

    /// The values that its journal keeps for a resumed run.
    fn journal_values(&self) -> Values {
        Values::new()
    }

    /// Whether the overview names the members that later phases remove. Only a new outage is then asked about again.
    fn shows_removals(&self) -> bool {
        false
    }

    /// Prepares a phase, and may plan it again from what runs now.
    fn begin(&mut self, _phase: usize) -> Result<Option<CheckedPlan>, Failure> {
        Ok(None)
    }

    /// The values that nothing printed may show, and that [`TellSecrets`](crate::step::Action::TellSecrets) reads.
    fn secrets(&self, _phase: usize) -> Vec<String> {
        Vec::new()
    }

    /// A stage has succeeded, and has printed `output`.
    fn on_stage_success(
        &mut self,
        _phase: usize,
        _stage: &Stage,
        _output: &str,
    ) -> Result<(), Failure> {
        Ok(())
    }

    /// A stage has failed, and is not undone yet. With `Ok`, the runner goes on to the next one.
    fn on_stage_failure(
        &mut self,
        _phase: usize,
        _stage: &Stage,
        _stopped: &StepFailure,
        failure: Failure,
    ) -> Result<(), Failure> {
        Err(failure)
    }

    /// All stages of a phase have run.
    fn end(&mut self, _phase: usize) -> Result<(), Failure> {
        Ok(())
    }

    /// Adds what the operator can do about any failure of a phase. `is_undone` says that the undo of a stage has succeeded.
    fn add_advice(&self, _phase: usize, failure: Failure, _is_undone: bool) -> Failure {
        failure
    }
}

/// An operation that has only advice for a failure.
pub(super) struct SimpleOperation<'a>(pub(super) &'a str);

impl Operation for SimpleOperation<'_> {
    fn add_advice(&self, _phase: usize, failure: Failure, _is_undone: bool) -> Failure {
        failure.with_advice(self.0)
    }
}
