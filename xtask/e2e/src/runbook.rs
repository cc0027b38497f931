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
    pub types: String,
    /// The text after which a program in the foreground is ended.
    pub until: Option<String>,
}

impl RunbookStep {
    pub fn new(target: &dyn Target, plan: &Plan, step: &Instruction) -> Self {
        let index = Index::of(plan);
        // A person looks at pages, and the command lasts as long.
        let acts = step.actions.iter();
        let acts = acts.filter(|(_, act)| !matches!(act, MemberAction::Visit(_)));
        let lines = acts.filter_map(|(name, act)| {
            let types = target.command(plan, index.find_member(name)?, act)?;
            let in_foreground = matches!(act, MemberAction::Instead(_));
            Some(Line {
                until: step.until.clone().filter(|_| in_foreground),
                ..Line::new(name, types)
            })
        });
        Self {
            description: step.says.to_string(),
            lines: lines.collect(),
            expect: step.expect.clone(),
            outputs: ExpectedOutput::of(plan),
            project: plan.identity().project(),
        }
    }
}

impl Line {
    /// A command that ends by itself.
    pub fn new(member: &Name, types: String) -> Self {
        Self {
            member: member.to_string(),
            types,
            until: None,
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
    let own = procedures(plan, component).filter(|procedure| procedure.kind == kind);
    let steps = own.flat_map(|procedure| &procedure.steps);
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
    let own = operations.find(|(name, _)| name.as_str() == component);
    own.into_iter().flat_map(|(_, procedures)| procedures)
}

/// The procedure with this identifier.
pub fn procedure<'p>(plan: &'p Plan, component: &str, id: &str) -> Option<&'p Procedure> {
    procedures(plan, component).find(|procedure| procedure.id == id)
}
