//! Where a cluster runs, as commands take it on their command line.

use camino::Utf8Path;
use clap::{Command, ValueEnum};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::k3s::K3s;
use lurus_spec::targets::local::Local;
use toml::de::{DeTable, DeValue};

use crate::system::outcome::Failure;
use crate::system::terminal::eprint;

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
    /// What to add to the failure of a command that may have been meant for `local`.
    pub(crate) fn other_target_hint(self) -> &'static str {
        match self {
            Self::Hosts => {
                "\nfor the cluster that `up` has started on this machine, add `--on local`"
            }
            Self::Local | Self::K3s => "",
        }
    }

    /// The default of all commands, if the `Cargo.toml` in this folder sets one.
    pub(crate) fn configured_default(root: &Utf8Path) -> Result<Option<On>, Failure> {
        let path = root.join("Cargo.toml");
        if !path.exists() {
            return Ok(None);
        }
        default_of(&fs_err::read_to_string(&path)?)
            .map_err(|why| Failure::Usage(format!("{path}: {why}")))
    }

    /// Makes it the default of each `--on` that has one, in a command and its subcommands.
    pub(crate) fn set_as_default(self, command: Command) -> Command {
        command
            .mut_args(|option| {
                match option.get_long() == Some("on") && !option.get_default_values().is_empty() {
                    true => option.default_value(self.name()),
                    false => option,
                }
            })
            .mut_subcommands(|subcommand| self.set_as_default(subcommand))
    }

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

    /// Names the target on standard error before a command contacts it, so that a missing `--on` is noticed.
    pub(crate) fn announce(self, cluster: &str) {
        let description = match self {
            On::Local => "Docker on this machine",
            On::Hosts => "its servers, by ssh",
            On::K3s => "Kubernetes",
        };
        eprint(&format!(
            "target: {cluster} on {} ({description})\n",
            self.name()
        ));
    }
}

fn default_of(manifest: &str) -> Result<Option<On>, String> {
    let document = DeTable::parse(manifest).map_err(|error| error.to_string())?;
    let document = DeValue::Table(document.into_inner());
    let settings = ["package", "metadata", "lurus"]
        .into_iter()
        .try_fold(&document, |table, key| Some(table.get(key)?.get_ref()));
    let mut default = None;
    for (key, value) in settings.and_then(DeValue::as_table).into_iter().flatten() {
        let refuse = |why: &str| {
            let line = manifest[..key.span().end].lines().count();
            Err(format!(
                "line {line}: {why}; write `default-target = \"hosts\"`, or \"k3s\""
            ))
        };
        if key.get_ref() != "default-target" {
            return refuse("Lurus has no such setting");
        }
        default = match value
            .get_ref()
            .as_str()
            .and_then(|name| On::from_str(name, false).ok())
        {
            Some(on @ (On::Hosts | On::K3s)) => Some(on),
            Some(On::Local) => {
                return refuse(
                    "`local` cannot be the default, because the pipeline and printed advice leave out `--on` for the servers",
                );
            }
            None => return refuse("there is no such target"),
        };
    }
    Ok(default)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use lurus_spec::targets::TARGETS;

    use super::*;

    #[test]
    fn new_repositories_default_to_their_hosts() {
        let template = include_str!("../../lurus/template/manifest.toml").replace("LURUS,", "");
        assert_eq!(default_of(&template), Ok(Some(On::Hosts)));
    }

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
