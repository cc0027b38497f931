//! Writes stages as the script of `--plan FILE`, with the lines, deadlines and retries of the runner.

use std::fmt::Write as _;

use lurus_spec::targets::hosts::shell_line;

use crate::step::{Stage, Step};
use crate::system::environment::PRELUDE;

/// The stages as a script for a shell in the folder with `generated`. It begins with `prelude`, and stops at the first failure.
pub(crate) fn script(command: &str, prelude: &str, stages: &[Stage]) -> String {
    let mut out = format!(
        "#!/bin/sh\n\
         # What `cargo xtask {command}` would do now. Run it in the folder that contains `generated`. It stops at the first failure,\n\
         # and may be repeated. Write it again if the hosts have changed since.\n\
         set -e\n\n{PRELUDE}{}{}\n{}\nset +e\n",
        PROCESS_FUNCTIONS,
        include_str!("script.sh"),
        prelude.replacen(PROCESS_FUNCTIONS, "", 1),
    );
    for (at, stage) in (1..).zip(stages) {
        out.push('\n');
        for note in &stage.notes {
            let _ = writeln!(out, "# {}", note.replace('\n', " "));
        }
        let labels: Vec<String> = stage.steps.iter().map(Step::label).collect();
        let title = format!("{at}/{} {}", stages.len(), labels.join("; "));
        let _ = writeln!(out, "echo {}", shell_line(&[&title]));
        let run = define_step_functions(&mut out, "step", &stage.steps);
        let undo = define_step_functions(&mut out, "undo", &stage.undo);
        let failed = match (stage.undo.is_empty(), stage.is_read_only()) {
            (true, _) => String::new(),
            (false, true) => format!("1) {undo}; exit 1 ;; "),
            (false, false) => format!("1 | 75) {undo}; exit 1 ;; "),
        };
        let _ = writeln!(out, "{run}\ncase $? in 0) ;; {failed}*) exit 1 ;; esac");
    }
    out
}

/// These come first, because the lock in a prelude already needs the connections that they close.
const PROCESS_FUNCTIONS: &str = include_str!("../system/remote/processes.sh");

/// Writes a function for each step, and returns the command that runs them.
fn define_step_functions(out: &mut String, name: &str, steps: &[Step]) -> String {
    let mut call = "together".to_owned();
    for (at, step) in (1..).zip(steps).filter(|(_, step)| !step.lines.is_empty()) {
        let _ = writeln!(out, "{name}_{at}() {{ # {:?}", step.action.kind());
        for line in &step.lines {
            let _ = writeln!(out, "    ( {} ) </dev/null; checked", step.command(line));
        }
        out.push_str("}\n");
        let _ = write!(call, " {} {name}_{at}", step.deadline.as_secs());
    }
    call
}
