//! What an operator does with a member every day: read its log, and run a command in it.

use crate::plan::{Member, Plan, Symbol, Text};
use crate::targets::shell;

/// A way into a member.
#[derive(Clone, Copy, Debug)]
pub enum Access<'a> {
    /// Prints the end of its log.
    Log {
        /// How many lines.
        lines: u32,
        /// Whether new lines follow until it stops.
        follow: bool,
    },
    /// Runs a command in it, which reads the operator's input.
    Exec {
        /// The command, word by word.
        argv: &'a [Text],
        /// Whether the command gets a terminal.
        terminal: bool,
    },
    /// Succeeds if it runs, and needs no program of its image.
    Probe,
}

impl Access<'_> {
    /// The Docker command for the container of a member. `fill` fills the symbols of the member.
    pub(super) fn docker(
        self,
        plan: &Plan,
        member: &Member,
        fill: &dyn Fn(&Symbol) -> String,
    ) -> String {
        let container = format!("{}-{}-1", plan.identity().project(), member.name);
        match self {
            Self::Log { lines, follow } => {
                format!("docker logs {} {container}", logs_options(lines, follow))
            }
            Self::Exec {
                argv: args,
                terminal,
            } => {
                let args = shell::line(args.iter().map(|word| word.resolve(fill)));
                format!("docker exec {} {container} {args}", exec_options(terminal))
            }
            Self::Probe => format!("docker top {container}"),
        }
    }
}

/// The options of `docker logs` and `kubectl logs`.
pub(super) fn logs_options(lines: u32, follow: bool) -> String {
    let follow = if follow { " --follow" } else { "" };
    format!("--tail {lines}{follow}")
}

/// The options of `docker exec` and `kubectl exec`.
pub(super) fn exec_options(terminal: bool) -> &'static str {
    if terminal { "-it" } else { "-i" }
}
