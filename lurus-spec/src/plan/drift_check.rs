//! How to detect drift: whether a running component still matches the description.
//!
//! In: a component's knowledge of its product. Out: a command for a member, which names every difference. The target turns it
//! into a line for a shell.

use crate::literal::Name;
use crate::localization::Words;

/// A command that compares what runs with what is described, and changes nothing.
///
/// It exits with 0 if it could compare, whether there are differences or not. For each difference
/// it prints one line, such as `role reporting is not there`. A tab may follow, and then a command
/// for a shell in the same member that fixes the difference. Operators paste it, so it must neither
/// delete data nor undo a safeguard. Where only that would help, say so in the text, and print no command.
///
/// If it could not compare, it exits with another code, and its last line says why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DriftCheck {
    /// What is compared: `databases and roles`.
    pub what: Words,
    /// The members that can be asked. The first one that runs is asked; each of them gives the same answer.
    pub members: Vec<Name>,
    /// The command, word by word, without a shell.
    pub command: Vec<String>,
}

impl DriftCheck {
    /// The series with which metrics name a difference, in their label `what`. A host writes it into the file of this name in
    /// [`task_metrics_dir`](crate::plan::task_metrics_dir).
    pub const SERIES: &'static str = "described_differences";
}
