//! The command of an operation, and what it has to bring about.

use std::collections::BTreeSet;

use crate::machines::Host;
use crate::output::with_confirmation;

#[derive(Default)]
pub(crate) struct Intent {
    /// `None` if there is nothing to type.
    pub(crate) command_line: Option<String>,
    /// What `diff` has named, if the files change.
    pub(crate) named_by_diff: Option<BTreeSet<String>>,
    /// The hosts that reboot or are replaced.
    pub(crate) hosts: Vec<Host>,
    /// The time to which a restore returns.
    pub(crate) restore_target: Option<f64>,
}

impl Intent {
    pub(super) fn from_command(words: &str) -> Self {
        Self {
            command_line: Some(with_confirmation(&format!("cargo xtask {words}"))),
            ..Self::default()
        }
    }
}
