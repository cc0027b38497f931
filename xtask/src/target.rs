//! Where a cluster runs, as commands take it on their command line.

use clap::ValueEnum;
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::k3s::K3s;
use lurus_spec::targets::local::Local;

use crate::terminal::eprint;

/// Where a cluster runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum On {
    /// Docker on this machine, as `up` started it
    Local,
    /// The hosts of the cluster
    Hosts,
    /// Kubernetes, as `kubectl` reaches it
    K3s,
}

impl On {
    pub(crate) fn target(self) -> &'static dyn Target {
        match self {
            On::Local => &Local,
            On::Hosts => &Hosts,
            On::K3s => &K3s,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        self.target().name()
    }

    /// Names the target on standard error before a command contacts it, because commands differ in the default of `--on`.
    pub(crate) fn announce(self, cluster: &str) {
        let place = match self {
            On::Local => "Docker on this machine",
            On::Hosts => "its servers, by ssh",
            On::K3s => "Kubernetes",
        };
        eprint(&format!("target: {cluster} on {} ({place})\n", self.name()));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use lurus_spec::targets::TARGETS;

    use super::*;

    /// A target that is missing here can have no `status`, and its secrets cannot change while it runs.
    #[test]
    fn every_target_has_a_word_on_the_command_line() {
        let words = On::value_variants().iter().map(|on| {
            let word = on.to_possible_value().expect("none is hidden");
            assert_eq!(word.get_name(), on.name());
            on.name()
        });
        let targets = TARGETS.iter().map(|target| target.name());
        assert_eq!(BTreeSet::from_iter(words), BTreeSet::from_iter(targets));
    }
}
