//! What a rollout waits for before it restarts the next member: the steps of a component's check that the component declares as gates.

use crate::literal::Name;
use crate::plan::{Instruction, MemberAction, Plan, Procedure, ProcedureKind};

/// Declares that a rollout repeats a step of a check until it prints its expected output.
///
/// A gate passes once each expected line is among the printed lines, in any order, and at least as often. `…` matches any text, and
/// a member's name or a host's address matches any other. The exit status is not read. Tables and messages change between versions,
/// so print a documented field, or turn the status into a line: `["sh", "-c", "store check && echo ok"]`. A gate also runs in members
/// that still have their old files, so it cannot rely on a new script.
///
/// If a component declares no gate, every step of its checks that has only commands and an expected output is a gate. All but the
/// first of them are [`only_after_rollout`](Gate::only_after_rollout).
///
/// ```
/// use lurus_spec::name;
/// use lurus_spec::plan::{Gate, Instruction};
///
/// let step = Instruction::run("Ask the first server:", &name!("store-1"), ["store", "ping"])
///     .expect("pong")
///     .gate(Gate::new("the first server responds"));
/// assert!(step.gate.is_some());
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Gate {
    /// What the output proves, as a rollout says it while it waits: `one server is the leader`.
    pub claim: String,
    /// Whether it holds only once every member runs with the new settings.
    pub only_after_rollout: bool,
    /// The expected output while some members run an older image, if that differs.
    pub mixed_version_output: Option<String>,
}

impl Gate {
    /// A gate that holds between any two restarts.
    pub fn new(claim: impl Into<String>) -> Self {
        Self {
            claim: claim.into(),
            only_after_rollout: false,
            mixed_version_output: None,
        }
    }

    /// The gate is skipped until every member runs with the new settings.
    #[must_use]
    pub fn only_after_rollout(mut self) -> Self {
        self.only_after_rollout = true;
        self
    }

    /// The gate expects this output while some members run an older image.
    #[must_use]
    pub fn mixed_version_output(mut self, output: impl Into<String>) -> Self {
        self.mixed_version_output = Some(output.into());
        self
    }
}

/// A gate with the step that it belongs to.
#[derive(Clone, Debug)]
pub struct GatedStep<'p> {
    /// The commands, each with its member.
    pub actions: &'p [(Name, MemberAction)],
    /// What they print.
    pub expect: &'p str,
    /// When that holds.
    pub gate: Gate,
}

impl Instruction {
    /// The step as a gate of rollouts. It needs an expected output and only commands, and counts only in a [`ProcedureKind::Check`].
    #[must_use]
    pub fn gate(mut self, gate: Gate) -> Self {
        self.gate = Some(gate);
        self
    }

    /// The expected output, if a program can run the step and compare it.
    fn comparable_output(&self) -> Option<&str> {
        let mut actions = self.actions.iter();
        let runs = actions
            .all(|(_, action)| matches!(action, MemberAction::Run(_) | MemberAction::OnHost(_)));
        self.expect.as_deref().filter(|_| runs)
    }
}

impl Plan {
    /// The gates of a component, in the order of its runbook.
    pub fn gates(&self, component: &Name) -> Vec<GatedStep<'_>> {
        gates(self.operations.get(component).map_or(&[], Vec::as_slice))
    }
}

fn gates(procedures: &[Procedure]) -> Vec<GatedStep<'_>> {
    let steps: Vec<_> = comparable_steps(procedures).collect();
    let declares = steps.iter().any(|(_, step, _)| step.gate.is_some());
    let gated = steps.into_iter().enumerate();
    let gated = gated.filter_map(|(at, (check, step, expect))| {
        let gate = match declares {
            true => step.gate.clone()?,
            false => implicit_gate(check, at == 0),
        };
        Some(GatedStep {
            actions: &step.actions,
            expect,
            gate,
        })
    });
    gated.collect()
}

fn comparable_steps(
    procedures: &[Procedure],
) -> impl Iterator<Item = (&Procedure, &Instruction, &str)> {
    let checks = procedures.iter();
    let checks = checks.filter(|procedure| procedure.kind == ProcedureKind::Check);
    checks.flat_map(|check| {
        let steps = check.steps.iter();
        steps.filter_map(move |step| Some((check, step, step.comparable_output()?)))
    })
}

/// The gate of a component that declares none. Only users' components come here.
fn implicit_gate(check: &Procedure, is_first: bool) -> Gate {
    Gate {
        claim: check.title.to_string(),
        only_after_rollout: !is_first,
        mixed_version_output: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name;

    fn step(output: &str) -> Instruction {
        Instruction::run("Ask:", &name!("store-1"), ["ask"]).expect(output)
    }

    fn check(steps: Vec<Instruction>) -> [Procedure; 1] {
        let check = Procedure::new(ProcedureKind::Check, "It is up", "");
        [steps.into_iter().fold(check, Procedure::step)]
    }

    #[test]
    fn only_declared_steps_are_gates_wherever_they_stand() {
        let (early, late) = (Gate::new("a").only_after_rollout(), Gate::new("c"));
        let check = check(vec![
            step("a 0 |").gate(early.clone()),
            step("b"),
            step("c").gate(late.clone()),
        ]);
        let found: Vec<_> = gates(&check).into_iter().map(|step| step.gate).collect();
        assert_eq!(found, [early, late]);
    }

    #[test]
    fn without_declarations_each_step_with_an_output_is_a_gate() {
        let log = Instruction::show_exit_log(&name!("store-1")).expect("ready");
        let check = check(vec![log, step("| a | 0 |"), step("b")]);
        let found: Vec<_> = gates(&check).into_iter().map(|step| step.gate).collect();
        let first = Gate::new("It is up");
        let second = Gate::new("It is up").only_after_rollout();
        assert_eq!(found, [first, second]);
    }
}
