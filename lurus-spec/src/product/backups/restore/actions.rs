//! What the steps of a restore do to members, and the programs that they call there.

use std::fmt::Display;

use crate::localization::Words;
use crate::plan::Instruction;
use crate::plan::runbook_line::{parse_action, tokenize};
use crate::product::backups::lower::TASK_PROGRAM;

/// The words of an act. `<name>` stands for a parameter of the command.
pub(super) type ActionLine = Vec<String>;

/// The first words of a command.
pub(super) type Program = &'static [&'static str];

pub(super) const BACKUPS: Program = &["python3", TASK_PROGRAM];
pub(super) const RESTORE: Program = &["python3", "/etc/pgbackrest/restore.py"];

/// [`RESTORE`] for the first check of a command. COMPAT(0.4.0): members get new scripts only by a rollout.
pub(super) const RESTORE_IF_CURRENT: Program = &[
    "sh",
    "-c",
    "test -e /etc/pgbackrest/past.py || { echo \"The members have the scripts of an earlier \
     release: roll out first, or restore from the commit that they run.\"; exit 1; }; exec \"$@\"",
    "sh",
    RESTORE[0],
    RESTORE[1],
];

/// What the reader replaces with the recovery target.
pub(super) const TIME_PLACEHOLDER: &str = "'DATE TIME+00'";

/// A step of the runbook.
pub(super) fn manual_instruction(
    description: Words,
    lines: impl IntoIterator<Item = ActionLine>,
) -> Instruction {
    let actions = lines
        .into_iter()
        .map(|line| parse_action(line).expect("a valid act"));
    Instruction {
        actions: actions.collect(),
        ..Instruction::text_only(description)
    }
}

/// Runs a program in a member. `arguments` are split at spaces outside of quotes.
pub(super) fn run(
    member: impl Display,
    program: &[&str],
    arguments: impl AsRef<str>,
) -> ActionLine {
    action_line("run", member, program, arguments.as_ref())
}

/// Runs a program in place of a stopped member.
pub(super) fn run_one_off(
    member: impl Display,
    program: &[&str],
    arguments: impl AsRef<str>,
) -> ActionLine {
    action_line("instead", member, program, arguments.as_ref())
}

fn action_line(verb: &str, member: impl Display, program: &[&str], arguments: &str) -> ActionLine {
    let mut args = vec![verb.to_owned(), member.to_string()];
    args.extend(program.iter().map(ToString::to_string));
    args.extend(tokenize(arguments).concat());
    args
}

/// Defines a function for each act that takes only a member.
macro_rules! acts {
    ($($verb:ident),*) => {
        $(pub(super) fn $verb(member: impl Display) -> ActionLine {
            vec![stringify!($verb).to_owned(), member.to_string()]
        })*
    };
}

acts!(start, stop, pause, resume, repeat, erase, forget, logs);
