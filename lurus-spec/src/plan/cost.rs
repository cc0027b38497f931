//! The effect on a running cluster when a file or a setting changes.
//!
//! A component states the cost where it states the setting, because only it knows its product. Targets, the hash that rolls a pod and
//! `cargo xtask diff` read the same value. This module must not know any product.

use std::fmt;

use crate::localization::Words;

/// The action that puts a change into effect, from the mildest to the most dangerous.
///
/// The order of the variants is their severity, so the cost of several changes together is their maximum.
///
/// One rule applies to every container: changing a flag, an environment value or a mount is [`Cost::Recreate`], even if
/// the program could reload it. If another key in the same file can make the program reject the whole reload, the
/// change does not count as a reload.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Cost {
    /// No running program reads it, or programs read it again on each use.
    #[default]
    Nothing,
    /// The program loads it while running. Contains the command to run inside the container, as a shell reads it. For a
    /// signal, see [`Cost::signal`].
    Reload(String),
    /// The program reads it only when it starts; the container itself stays.
    Restart,
    /// The container is recreated: a short stop, in an order that keeps every quorum. Volumes keep their data.
    Recreate,
    /// It needs steps across the component, which `cargo xtask rollout` can do.
    Steps(Steps),
    /// It needs steps across the whole cluster in a given order. Contains these steps, such as "standbys first, then
    /// the leader".
    Procedure(Words),
    /// It affects identity or data: a plain edit would lose, empty or split data. Contains what is in danger.
    DataDanger(Words),
}

/// Steps across a component, in a form that a program can carry out.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Steps {
    /// The same steps in words, for doing them by hand.
    pub description: Words,
    /// A command for one running member, before anything else, as a shell reads it.
    pub first: Option<String>,
    /// Whether a rolling restart follows, primary last.
    pub needs_restart: bool,
    /// A command for one running member at the end.
    pub post_command: Option<String>,
}

impl Steps {
    /// A rolling restart, primary last.
    pub fn rolling_restart(description: Words) -> Self {
        Self {
            description,
            first: None,
            needs_restart: true,
            post_command: None,
        }
    }
}

/// After the key of a [`KeyCost`]: the cost of removing a part of that key while no other part is added. `apply.sh` cannot tell, and ignores it.
pub const REMOVAL_SUFFIX: &str = " (only removed)";

/// The cost of changing one part of a YAML file, if it differs from the cost of the whole file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyCost {
    /// The file's name.
    pub file: &'static str,
    /// The key with its parent keys: `bootstrap.dcs.ttl`. It covers everything below it, unless a longer key matches.
    pub key: String,
    /// The cost of changing its value.
    pub cost: Cost,
}

impl Cost {
    /// A reload by this signal, such as `HUP`, to the first process. A shell sends it, because many images have no
    /// `kill` program. Images without a shell need their own way. In a pod, an init process drops the signal: a workload with one
    /// needs `Lowering::kill_command`.
    pub fn signal(signal: &str) -> Cost {
        Cost::Reload(format!("sh -c 'kill -{signal} 1'"))
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cost::Nothing => f.write_str("nothing"),
            Cost::Reload(how) => write!(f, "reload: {how}"),
            Cost::Restart => f.write_str("restart"),
            Cost::Recreate => f.write_str("recreate the container"),
            Cost::Steps(steps) => write!(f, "procedure: {}", steps.description),
            Cost::Procedure(steps) => write!(f, "procedure: {steps}"),
            Cost::DataDanger(what) => write!(f, "danger to data: {what}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn severity_is_the_order_of_the_variants() {
        let mildest_first = [
            Cost::Nothing,
            Cost::Reload("kill -HUP 1".into()),
            Cost::Restart,
            Cost::Recreate,
            Cost::Steps(Steps::rolling_restart("one by one".into())),
            Cost::Procedure("standbys first".into()),
            Cost::DataDanger("the volume is emptied".into()),
        ];
        assert!(mildest_first.is_sorted());
    }
}
