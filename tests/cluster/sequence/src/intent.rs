//! The command of an operation, and what it has to bring about.

use std::collections::BTreeSet;

use crate::machines::Host;
use crate::output::confirmed;

#[derive(Default)]
pub(crate) struct Intent {
    /// `None` if there is nothing to type.
    pub(crate) line: Option<String>,
    /// What `diff` has named, if the files change.
    pub(crate) named: Option<BTreeSet<String>>,
    /// The hosts that reboot or are replaced.
    pub(crate) hosts: Vec<Host>,
    /// The time to which a restore returns.
    pub(crate) target: Option<f64>,
}

impl Intent {
    pub(super) fn typing(words: &str) -> Self {
        Self {
            line: Some(confirmed(&format!("cargo xtask {words}"))),
            ..Self::default()
        }
    }
}
