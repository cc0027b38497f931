//! Shows that the backups of a component are of use: they are made, a dropped table comes back, and they are tried.
//!
//! Input: a plan. Output: steps before and after the procedure that the test follows. The commands are those of the book, with the
//! words filled in that a reader replaces. The table is in the database that every server has, so this module need not know others.

use lurus_e2e::runbook::{RunbookStep, procedure};
use lurus_spec::plan::{Instruction, Plan, Procedure};
use lurus_spec::targets::local::Local;

/// What a reader replaces in the command that brings a table back.
const PLACEHOLDERS: &str = "DATABASE TABLE MOMENT";

/// The answer. The position of the moment is in the list that an earlier command has written to this file.
const PLACEHOLDER_VALUES: &str =
    r#"postgres e2e_dropped "$(awk '/ files dropped$/ { print $3; exit }' moments.txt)""#;

/// The first backups, and their restore tests.
pub(super) fn first_backup_steps(plan: &Plan) -> Vec<RunbookStep> {
    [steps(plan, "made"), steps(plan, "proven")].concat()
}

/// The steps before and after a procedure. The restore tests are last, so that they cover what was written since.
pub(super) fn surrounding_steps(plan: &Plan, component: &str) -> [Vec<RunbookStep>; 2] {
    let table = find(plan, &format!("table-dropped-{component}"));
    let before = [steps(plan, "made"), table_restore_steps(plan, table)].concat();
    [before, steps(plan, "proven")]
}

fn find<'p>(plan: &'p Plan, id: &str) -> &'p Procedure {
    procedure(plan, "backups", id).unwrap_or_else(|| panic!("the runbook of `backups` lacks {id}"))
}

fn steps(plan: &Plan, id: &str) -> Vec<RunbookStep> {
    let steps = find(plan, id).steps.iter();
    steps.map(|step| runbook_step(plan, step)).collect()
}

/// Drops a table, and brings it back as the procedure says.
fn table_restore_steps(plan: &Plan, procedure: &Procedure) -> Vec<RunbookStep> {
    let mut actions = procedure.steps.iter().flat_map(|step| &step.actions);
    let (primary, _) = actions.next().expect("the primary says what was dropped");
    let psql = ["psql", "-qAtd", "postgres", "-c"];
    let statements = [
        "CREATE TABLE e2e_dropped AS SELECT generate_series(1, 1000)",
        "-c",
        "DROP TABLE e2e_dropped",
    ];
    let dropped = psql.into_iter().chain(statements);
    let dropped = Instruction::run("Create a table, and drop it:", primary, dropped);
    let counted = psql.into_iter().chain(["SELECT count(*) FROM e2e_dropped"]);
    let counted = Instruction::run("Count the rows that are back:", primary, counted);
    let mut steps = vec![runbook_step(plan, &dropped)];
    for step in &procedure.steps {
        let mut step = runbook_step(plan, step);
        // The output goes into a file.
        step.expect = None;
        for line in &mut step.lines {
            line.command = fill_placeholders(&line.command);
        }
        steps.push(step);
    }
    steps.push(runbook_step(plan, &counted.expect("1000")));
    steps
}

fn fill_placeholders(line: &str) -> String {
    format!(
        "{} >>moments.txt",
        line.replace(PLACEHOLDERS, PLACEHOLDER_VALUES)
    )
}

fn runbook_step(plan: &Plan, step: &Instruction) -> RunbookStep {
    RunbookStep::new(&Local, plan, step)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_fills_in_the_moment() {
        let line = fill_placeholders("sh /etc/pgbackrest/one-table.sh DATABASE TABLE MOMENT");
        let (command, moment) = line.split_once(" \"$(").unwrap();
        assert_eq!(
            command,
            "sh /etc/pgbackrest/one-table.sh postgres e2e_dropped"
        );
        assert!(moment.ends_with(")\" >>moments.txt"), "{moment}");
    }
}
