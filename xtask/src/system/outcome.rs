//! The end of a command: turns its result into an exit code and a last message.

use std::error::Error;

/// The result of a command that did its work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// No findings: exit code 0.
    Success,
    /// There are findings, or something is stale; the command has printed it: exit code 1.
    Findings,
}

impl Verdict {
    pub(crate) fn ok_if(is_ok: bool) -> Self {
        if is_ok { Self::Success } else { Self::Findings }
    }
}

/// The reason why a command could not do its work. Texts are lowercase, name the problem and say what to type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The user asked for something that does not exist, or that cannot be found out: exit code 2.
    Usage(String),
    /// The machine refused: exit code 1.
    Machine(String),
    /// The description has errors, which are already printed: exit code 1.
    Refused,
}

impl Failure {
    /// The same failure, with what to do next.
    pub(crate) fn with_advice(self, next: &str) -> Self {
        match self {
            Self::Machine(why) | Self::Usage(why) => Self::Machine(format!("{why}\n{next}")),
            Self::Refused => Self::Refused,
        }
    }
}

/// Fails with all of these problems, if there are any.
pub(crate) fn refuse(problems: Vec<String>) -> Result<(), Failure> {
    match problems.as_slice() {
        [] => Ok(()),
        [only] => Err(Failure::Machine(format!("nothing was changed: {only}"))),
        many => Err(Failure::Machine(format!(
            "nothing was changed:\n  {}",
            many.join("\n  ")
        ))),
    }
}

/// An error of the machine, with its own text.
impl<E: Error> From<E> for Failure {
    fn from(error: E) -> Failure {
        Failure::Machine(error.to_string())
    }
}
