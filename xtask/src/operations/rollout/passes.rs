//! A rollout as an operation, on any target: one phase, or one for each pass.
//!
//! Only the first pass can be planned from what runs. The others are shown as forecasts, and planned when their turn comes.

mod files;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use self::files::IntermediatePass;
use crate::planner::encryption::Pass;
use crate::repo::description::Description;
use crate::repo::workspace::Workspace;
use crate::run::session::listing;
use crate::run::{Operation, Phase, Runner, StepFailure};
use crate::safety::CheckedPlan;
use crate::step::{Action, Stage};
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{HEADING, WARNING, print};

/// What one pass deploys.
#[derive(Clone, Copy)]
pub(crate) struct PassGoal<'a> {
    pub(crate) workspace: &'a Workspace,
    pub(crate) description: &'a Description,
    pub(crate) pass: &'a Pass,
}

/// A target's part in a rollout.
pub(crate) trait DeployTarget {
    /// The plan from what runs now. `has_begun` says that an earlier pass has run, under the lock that is still held.
    fn plan(&self, goal: PassGoal<'_>, has_begun: bool) -> Result<CheckedPlan, Failure>;

    /// What follows the stages of each pass.
    fn finish(&self, _goal: PassGoal<'_>) -> Result<(), Failure> {
        Ok(())
    }

    /// The values that nothing printed may show.
    fn secrets(&self) -> Vec<String> {
        Vec::new()
    }

    /// What the operator can do if a step fails.
    fn advice(&self) -> String;
}

pub(crate) struct Passes<'a> {
    target: &'a dyn DeployTarget,
    on: On,
    workspace: &'a Workspace,
    description: &'a Description,
    /// At least one.
    pub(super) passes: Vec<Pass>,
    /// One for each but the last, which has the committed files.
    intermediate_passes: Vec<IntermediatePass>,
    phases: Vec<Phase>,
}

impl<'a> Passes<'a> {
    /// Plans and checks all of them. Without `passes`, it is an ordinary rollout.
    pub(crate) fn plan(
        target: &'a dyn DeployTarget,
        on: On,
        workspace: &'a Workspace,
        description: &'a Description,
        mut passes: Vec<Pass>,
    ) -> Result<Self, Failure> {
        let (cluster, last) = (description.compiled[0].name.as_str(), passes.pop());
        let intermediate = passes
            .iter()
            .map(|pass| IntermediatePass::of(pass, workspace, cluster));
        let intermediate = intermediate.collect::<Result<_, _>>()?;
        passes.push(last.unwrap_or_default());
        let mut all = Self {
            target,
            on,
            workspace,
            description,
            passes,
            intermediate_passes: intermediate,
            phases: Vec::new(),
        };
        let mut first = all.plan_pass(0, false)?;
        // On `local`, Compose may have work in a pass without steps.
        if first.stages().is_empty() && all.passes.len() > 1 && on != On::Local {
            all.passes.remove(0);
            all.intermediate_passes.remove(0);
            first = all.plan_pass(0, false)?;
        }
        all.add_phase(first);
        // The rollout after the restore takes the other passes.
        if all.awaits_restore() {
            all.passes.truncate(1);
        }
        for index in 1..all.passes.len() {
            let [before, after] =
                [index - 1, index].map(|at| &all.goal(at).description.compiled[0].plans[on.name()]);
            let forecast = all.passes[index].forecast(on, before, after)?;
            all.add_phase(forecast);
        }
        Ok(all)
    }

    pub(crate) fn awaits_restore(&self) -> bool {
        crate::planner::rollout::awaits_restore(self.phases[0].plan.stages())
    }

    /// Whether no step is needed.
    pub(crate) fn is_empty(&self) -> bool {
        matches!(&self.phases[..], [only] if only.plan.stages().is_empty())
    }

    pub(crate) fn run(mut self, runner: &Runner<'_>) -> Result<bool, Failure> {
        let has_run = runner.run(&self.phases.clone(), &mut self)?;
        // On `local`, members of an interrupted pass still have its files mounted.
        let are_unused = match self.on {
            On::Local => has_run,
            On::Hosts | On::K3s => !self.is_ordinary(),
        };
        if are_unused {
            files::delete_pass_files(self.workspace, self.cluster())?;
        }
        Ok(has_run)
    }

    fn add_phase(&mut self, plan: CheckedPlan) {
        let is_remote = self.on != On::Local;
        let intermediate = self
            .intermediate_passes
            .get(self.phases.len())
            .filter(|_| is_remote);
        self.phases.push(Phase {
            needs_lock: is_remote,
            folder: intermediate.map(|files| files.workspace.generated_parent().to_owned()),
            ..Phase::of(plan)
        });
    }

    fn plan_pass(&self, index: usize, has_begun: bool) -> Result<CheckedPlan, Failure> {
        if let Some(intermediate) = self.intermediate_passes.get(index) {
            intermediate.write(self.workspace, self.on)?;
        }
        self.target.plan(self.goal(index), has_begun)
    }

    fn goal(&self, index: usize) -> PassGoal<'_> {
        let intermediate = self.intermediate_passes.get(index);
        PassGoal {
            workspace: intermediate.map_or(self.workspace, |files| &files.workspace),
            description: intermediate.map_or(self.description, |files| &files.description),
            pass: &self.passes[index],
        }
    }

    fn is_ordinary(&self) -> bool {
        self.passes == [Pass::default()]
    }

    fn cluster(&self) -> &str {
        self.description.compiled[0].name.as_str()
    }
}

impl Operation for Passes<'_> {
    fn overview(&self) -> Option<String> {
        if self.is_ordinary() {
            return None;
        }
        let cluster = self.cluster();
        let what = match self.shows_removals() {
            true => "moves its stores, one host at a time",
            false => "changes its encryption",
        };
        let mut text =
            format!("{HEADING}{cluster}{HEADING:#} {what}; each pass is a rolling restart\n");
        for (number, (pass, phase)) in (1..).zip(self.passes.iter().zip(&self.phases)) {
            text += &format!("{number:>5}  {}\n", pass.text());
            let notes = phase.plan.stages().iter().flat_map(|stage| &stage.notes);
            for note in BTreeSet::from_iter(notes) {
                text += &format!("{:>9}{note}\n", "");
            }
        }
        if self.passes.iter().any(Pass::switches_clients) {
            text += &format!(
                "{WARNING}note:{WARNING:#} between `offered` and `accepted`, \
                 monitoring may report members as down until it has its new files\n"
            );
        }
        text += &listing("pass 1", self.phases[0].plan.stages());
        if self.passes.len() > 1 {
            text += "each later pass is planned when the one before it is done\n";
        }
        Some(text)
    }

    fn shows_removals(&self) -> bool {
        self.passes.iter().any(Pass::places_members)
    }

    fn begin(&mut self, phase: usize) -> Result<Option<CheckedPlan>, Failure> {
        if !self.is_ordinary() {
            let pass = self.passes[phase].text();
            print(&format!("{HEADING}pass:{HEADING:#} {pass}\n"))?;
        }
        (phase > 0).then(|| self.plan_pass(phase, true)).transpose()
    }

    fn secrets(&self, _phase: usize) -> Vec<String> {
        self.target.secrets()
    }

    fn on_stage_failure(
        &mut self,
        _: usize,
        stage: &Stage,
        _: &StepFailure,
        mut failure: Failure,
    ) -> Result<(), Failure> {
        if self.on != On::Local && matches!(stage.steps[0].action, Action::Healthy(_)) {
            failure = failure.with_advice(
                "if a store has failed its check before any of its members restarted, \
                 and this rollout is the fix, add `--anyway=health-check`",
            );
        }
        Err(failure.with_advice(&self.target.advice()))
    }

    fn end(&mut self, phase: usize) -> Result<(), Failure> {
        self.target.finish(self.goal(phase))
    }

    fn add_advice(&self, phase: usize, failure: Failure, _is_undone: bool) -> Failure {
        match phase {
            0 => failure,
            _ => failure.with_advice("the earlier passes are done: run the same command to resume"),
        }
    }
}
