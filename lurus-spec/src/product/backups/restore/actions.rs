//! What the steps of a restore do to members, and the programs that they call there.

use std::fmt::Display;

use crate::localization::Words;
use crate::plan::Instruction;
use crate::plan::runbook_line::{act, tokenize};
use crate::product::backups::lower::PROGRAM_OF_TASKS;

/// The words of an act. `<name>` stands for a parameter of the command.
pub(super) type Line = Vec<String>;

/// The first words of a command.
pub(super) type Program = &'static [&'static str];

pub(super) const BACKUPS: Program = &["python3", PROGRAM_OF_TASKS];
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
pub(super) const TIME: &str = "'DATE TIME+00'";

/// A step of the runbook.
pub(super) fn manual(description: Words, lines: impl IntoIterator<Item = Line>) -> Instruction {
    let acts = lines
        .into_iter()
        .map(|line| act(line).expect("a valid act"));
    Instruction {
        actions: acts.collect(),
        ..Instruction::text_only(description)
    }
}

/// Runs a program in a member. `arguments` are split at spaces outside of quotes.
pub(super) fn run(member: impl Display, program: &[&str], arguments: impl AsRef<str>) -> Line {
    line("run", member, program, arguments.as_ref())
}

/// Runs a program in place of a stopped member.
pub(super) fn instead(member: impl Display, program: &[&str], arguments: impl AsRef<str>) -> Line {
    line("instead", member, program, arguments.as_ref())
}

fn line(verb: &str, member: impl Display, program: &[&str], arguments: &str) -> Line {
    let mut args = vec![verb.to_owned(), member.to_string()];
    args.extend(program.iter().map(ToString::to_string));
    args.extend(tokenize(arguments).concat());
    args
}

/// Defines a function for each act that takes only a member.
macro_rules! acts {
    ($($verb:ident),*) => {
        $(pub(super) fn $verb(member: impl Display) -> Line {
            vec![stringify!($verb).to_owned(), member.to_string()]
        })*
    };
}

acts!(start, stop, pause, resume, repeat, erase, forget, logs);
