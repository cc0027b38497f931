//! How a secret of a running cluster is rotated.
//!
//! In: a component's knowledge of its product. Out: steps that keep its clients connected, or that
//! say how long they are not. The runbook prints them, and `cargo xtask secrets rotate` follows
//! them.

use crate::literal::{Name, SecretName};
use crate::localization::Words;

/// The steps by which a secret changes while everything runs.
///
/// Every step is idempotent: an interrupted rotation starts again from the first one. The old value
/// is kept until the last step has finished.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rotation {
    /// The secret.
    pub secret: SecretName,
    /// What clients notice and for how long, in whole sentences: `Both passwords work until every client has the new one.`
    pub explanation: Words,
    /// The steps, in order. Empty if the secret cannot change while there is data; `explains` then says what to do.
    pub steps: Vec<RotationStep>,
}

/// One step of a [`Rotation`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RotationStep {
    /// Runs a command in each of these members, one at a time. It reads the new value from the
    /// first line of its input, and the old one from the second. It exits with 0 if the member has
    /// done it, or had done it before.
    Exec {
        /// What it does: `Let every member accept both passwords`.
        description: Words,
        /// The members. One that does not run is an error: nobody knows which value it has.
        members: Vec<Name>,
        /// The command, word by word, without a shell.
        command: Vec<String>,
    },
    /// Recreates these members with the new value in a rolling restart: each waits until the
    /// previous one is ready.
    Recreate {
        /// What it does: `Give the new password to the members`.
        description: Words,
        /// The members.
        members: Vec<Name>,
    },
    /// Recreates every member that reads the secret and that no `Recreate` of this rotation names,
    /// in the order of the cluster, one at a time.
    RecreateClients,
}
