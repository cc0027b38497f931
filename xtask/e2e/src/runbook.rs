//! The procedures of a cluster's runbook, with the commands that an operator copies from it.
//!
//! In: a plan, and the target whose commands are typed. Out: [`RunbookStep`]s.

mod follow;

use lurus_commands::tool::ExpectedOutput;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Index, Instruction, MemberAction, Plan, Procedure, ProcedureKind};
use lurus_spec::targets::Target;

/// A step of a procedure.
#[derive(Clone, Debug, Default)]
pub struct RunbookStep {
    /// The description of the step, which is printed.
    pub description: String,
    /// The commands, one per line.
    pub lines: Vec<Line>,
    /// The expected output, with `…` for omitted parts.
    pub expect: Option<String>,
    /// Compares outputs for the step's cluster.
    pub outputs: ExpectedOutput,
    /// The Compose project of that cluster.
    pub project: String,
}

/// A command, and the member that it is about.
#[derive(Clone, Debug)]
pub struct Line {
    pub member: String,
    pub command: String,
    /// The text after which a program in the foreground is ended.
    pub stop_text: Option<String>,
}

impl RunbookStep {
    pub fn new(target: &dyn Target, plan: &Plan, step: &Instruction) -> Self {
        let index = Index::of(plan);
        // A person looks at pages, and the command lasts as long.
        let actions = step.actions.iter();
        let actions = actions.filter(|(_, action)| !matches!(action, MemberAction::PortForward(_)));
        let lines = actions.filter_map(|(name, action)| {
            let command = target.command(plan, index.find_member(name)?, action)?;
            let in_foreground = matches!(action, MemberAction::RunOneOff(_));
            Some(Line {
                stop_text: step.stop_marker.clone().filter(|_| in_foreground),
                ..Line::new(name, command)
            })
        });
        Self {
            description: step.description.to_string(),
            lines: lines.collect(),
            expect: step.expect.clone(),
            outputs: ExpectedOutput::of(plan),
            project: plan.identity().project(),
        }
    }
}

impl Line {
    /// A command that ends by itself.
    pub fn new(member: &Name, command: String) -> Self {
        Self {
            member: member.to_string(),
            command,
            stop_text: None,
        }
    }
}

/// The steps of a component's procedures of one kind.
pub fn steps(
    target: &dyn Target,
    plan: &Plan,
    component: &str,
    kind: ProcedureKind,
) -> Vec<RunbookStep> {
    let matching = procedures(plan, component).filter(|procedure| procedure.kind == kind);
    let steps = matching.flat_map(|procedure| &procedure.steps);
    steps
        .map(|step| RunbookStep::new(target, plan, step))
        .collect()
}

/// The procedures of a component.
pub fn procedures<'p>(
    plan: &'p Plan,
    component: &str,
) -> impl Iterator<Item = &'p Procedure> + use<'p> {
    let mut operations = plan.operations.iter();
    let matching = operations.find(|(name, _)| name.as_str() == component);
    matching.into_iter().flat_map(|(_, procedures)| procedures)
}

/// The procedure with this identifier.
pub fn procedure<'p>(plan: &'p Plan, component: &str, id: &str) -> Option<&'p Procedure> {
    procedures(plan, component).find(|procedure| procedure.id == id)
}
