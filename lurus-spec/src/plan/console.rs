//! The interactive client of a program, which operators open inside a member.

use super::Text;

/// What `cargo xtask exec` opens if it is given no command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Console {
    /// The client and its arguments, to which operators can add their own. It takes its password from the member's environment.
    pub command: Vec<Text>,
    /// A command that succeeds in a member that accepts writes; `None` if all do.
    pub writable_check: Option<Vec<Text>>,
}
