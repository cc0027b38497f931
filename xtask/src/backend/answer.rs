//! The answer to a yes-or-no question. `ask` of `calls.sh` decides it, so that a script decides as the command does.

use lurus_spec::targets::hosts::shell_line;

use crate::backend::shell::Shell;

#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum Answer {
    Yes,
    No,
    /// Several tries got no answer; the last one for this reason.
    Unknown(String),
}

impl Answer {
    /// The answer of a line that runs a test in a member.
    pub(crate) fn from_probe(shell: &Shell<'_>, line: &str) -> Self {
        Self::parse(
            shell
                .query(&Self::probe_line(line))
                .as_deref()
                .map_err(String::as_str),
        )
    }

    /// The line that prints `yes` or `no` for such a test, or fails.
    pub(crate) fn probe_line(test: &str) -> String {
        shell_line(&["ask", test]) + "; case $? in 0) echo yes ;; 1) echo no ;; *) exit 1 ;; esac"
    }

    pub(crate) fn parse(printed: Result<&str, &str>) -> Self {
        match printed.map(str::trim) {
            Ok("yes") => Self::Yes,
            Ok("no") => Self::No,
            Ok(why) | Err(why) => Self::Unknown(why.to_owned()),
        }
    }
}

/// Whether a test that has failed with this exit code and output has said nothing, as `ask` of `calls.sh` has it. A member that is
/// stopped says no.
pub(crate) fn is_inconclusive(code: Option<i32>, printed: &str) -> bool {
    const STOPPED: [&str; 6] = [
        "is not running",
        "is restarting",
        "No such container",
        "(NotFound)",
        "container not found",
        "not have a host assigned",
    ];
    // sudo, Docker and kubectl exit with 1 for their own errors too.
    const TRANSPORT_ERRORS: [&str; 5] = [
        "sudo: ",
        " daemon",
        "docker.sock",
        "Error from server",
        " to the server",
    ];
    let contains = |needles: &[&str]| needles.iter().any(|word| printed.contains(word));
    // Where a host's name is not in its /etc/hosts, sudo warns and goes on.
    let is_warning = printed.contains("sudo: unable to resolve host");
    !contains(&STOPPED)
        && (is_unknown(code) || contains(&TRANSPORT_ERRORS[usize::from(is_warning)..]))
}

/// Whether an exit code means that no answer came, as `is_unknown` of `calls.sh` has it.
pub(crate) fn is_unknown(code: Option<i32>) -> bool {
    code.is_none_or(|code| code == 75 || code >= 124)
}
