//! Checks that the texts of a plan reach the programs that read them unchanged.

use crate::check::plan::workload_error;
use crate::component::{Check, Rule};
use crate::plan::{Piece, Plan, Text};
use crate::report::Report;

pub(super) const CONTROL_CHARACTERS_RULE: Rule = Rule {
    code: "L1009",
    ensures: "Ensure commands and environment variables contain no control characters.",
    explain: r"Environment variables and arguments end at a NUL byte, so a text that contains one arrives truncated. Other
control characters are dropped by some readers and kept by others. A text that readers would understand differently is
refused, not changed. Only a variable may have line feeds and tabs.

Remove the character. Put a script of several lines into a file, and run that.",
    source: "POSIX, execve(): arguments and environment; YAML 1.2 section 5.1 (character set)",
    check: Check::Planned(check_control_characters),
};

fn check_control_characters(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        let mut check = |place: String, text: &Text, allowed: &str| {
            if let Some(bad) = control_character(text, allowed) {
                let (name, bad) = (&workload.name, bad.escape_default());
                let title = format!("{place} of `{name}` contains the control character `{bad}`");
                let finding = workload_error(&CONTROL_CHARACTERS_RULE, workload, title);
                report.push(finding.help("remove it, or write the text into a file"));
            }
        };
        for text in &workload.command {
            check("the command".to_owned(), text, "");
        }
        for text in workload.health.iter().flat_map(|health| &health.command) {
            check("the health check".to_owned(), text, "");
        }
        for (name, text) in &workload.env {
            check(format!("the variable `{name}`"), text, "\n\t");
        }
    }
}

fn control_character(text: &Text, allowed: &str) -> Option<char> {
    text.pieces().iter().find_map(|piece| match piece {
        Piece::Literal(text) => text
            .chars()
            .find(|c| c.is_control() && !allowed.contains(*c)),
        Piece::Placeholder(_) => None,
    })
}
