//! Targets: the platforms that a cluster can run on. A target decides addresses, ports and the form of files, and knows no
//! product.
//!
//! In: a checked [`Plan`]. Out: a [`FileTree`].
//!
//! # Adding a target
//!
//! 1. A folder here with `mod.rs` (a unit struct that implements [`Target`]), `render.rs`, `tests.rs`.
//! 2. A line in [`TARGETS`].
//! 3. `cargo xtask gen`. `CONTRIBUTING.md` has what its commands need.

mod access;
mod client_auth;
mod clients;
pub mod compose;
mod connections;
mod dockerfile;
pub mod encryption;
mod file_content;
pub mod hosts;
pub mod k3s;
pub mod local;
mod migration;
mod nftables;
mod numbers;
mod persistent_volumes;
mod referents;
mod shell;
#[cfg(test)]
mod tests;
mod tls;

use std::borrow::Cow;

use crate::component::{Check, Rule};
use crate::file_tree::FileTree;
use crate::localization::Words;
use crate::model::Upgrade;
use crate::plan::{Cost, Member, MemberAction, Plan, Platform, Text};
use crate::report::Report;

pub use access::Access;
pub use nftables::AllowedCallers;
pub use persistent_volumes::PersistentVolumes;
pub use tls::{CertificateHolder, Names, holders};

/// A platform that can run a plan: its properties, and how it writes the files.
pub trait Target: Platform {
    /// What it is, in one sentence, for the book.
    fn summary(&self) -> Words;

    /// How to start the cluster on it, step by step, for the book.
    fn start(&self, plan: &Plan) -> Vec<RunbookStep>;

    /// How to change the addresses of hosts while everything keeps running, step by step, for the book. Empty if members are
    /// addressed by name.
    fn address_change_steps(&self, _plan: &Plan) -> Vec<RunbookStep> {
        Vec::new()
    }

    /// The command that makes a running member read a changed file; `how` is the command for its program (`sh -c 'kill -HUP
    /// 1'`). `None` if only a new container sees a changed file.
    fn reload(&self, _plan: &Plan, _member: &Member, _how: &str) -> Option<String> {
        None
    }

    /// The command that an operator types in the root of the repository to act on a member; `None` if this target cannot do it.
    fn command(&self, plan: &Plan, member: &Member, act: &MemberAction) -> Option<String>;

    /// The commands for all acts of one step, in order. A target that can do the same to several members at once has fewer
    /// commands than there are acts.
    fn commands(&self, plan: &Plan, actions: &[(&Member, &MemberAction)]) -> Vec<String> {
        command_per_action(actions, |member, action| self.command(plan, member, action))
    }

    /// The command that runs these words of a workload in one of its members, for a program that asks again and again; `None` if
    /// this target cannot.
    fn query_command(&self, _plan: &Plan, _member: &Member, _words: &[Text]) -> Option<String> {
        None
    }

    /// The command that reads the log of a member or runs something in it; `None` if this target cannot.
    fn access(&self, _plan: &Plan, _member: &Member, _access: Access<'_>) -> Option<String> {
        None
    }

    /// Which copies of the secrets of a cluster it reads.
    fn secrets(&self) -> SecretCopies;

    /// Every host name and address by which it reaches each member, for certificates.
    fn names<'p>(&self, plan: &'p Plan) -> Names<'p>;

    /// How far the versions of its own images may change in one step.
    fn upgrades(&self) -> &'static [Upgrade] {
        &[]
    }

    /// Rules about what this target can express and place, by code. Each checks a plan for this target.
    fn rules(&self) -> &'static [Rule];

    /// Findings about what this target cannot express or place.
    fn check(&self, plan: &Plan) -> Report {
        check_rules(self.rules(), plan)
    }

    /// Writes the files of a plan that passed every check.
    fn render(&self, plan: &Plan) -> FileTree;

    /// The file that starts the cluster, or its first host, relative to the target's folder. The cluster's README links to it.
    fn start_file(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// The folder with a member's configuration, relative to the target's folder; `None` if manifests contain it. The README links to it.
    fn config_folder(&self, _member: &Member) -> Option<String> {
        None
    }

    /// Reads from one of its generated files where a running cluster keeps its data. `path` is below the target's folder. `gen`
    /// uses this to refuse new files that would leave data behind.
    ///
    /// # Errors
    /// The reason why the file cannot be read. It may have been edited by hand.
    fn read_storage(&self, path: &str, text: &str) -> Result<PersistentVolumes, String>;
}

fn check_rules(rules: &[Rule], plan: &Plan) -> Report {
    let mut report = Report::default();
    for rule in rules {
        match rule.check {
            Check::Planned(check) => check(plan, &mut report),
            Check::Described(_)
            | Check::Accepted(_)
            | Check::CrossCluster(_)
            | Check::Deployed(_) => {}
        }
    }
    report
}

/// A command for each act that the target can do.
fn command_per_action(
    actions: &[(&Member, &MemberAction)],
    command: impl Fn(&Member, &MemberAction) -> Option<String>,
) -> Vec<String> {
    let actions = actions.iter();
    actions
        .filter_map(|(member, action)| command(member, action))
        .collect()
}

/// The copies of the secrets of a cluster that a target reads. Each is a file `.env` beside generated ones, which git ignores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretCopies {
    /// One with all secrets, for `docker compose` on this machine.
    Compose,
    /// One for each host with those of its members, for `docker compose` there.
    ComposeOnHosts,
    /// One with all secrets, for `kubectl create secret --from-env-file`.
    Kubectl,
}

/// Something to do on a command line, in the root of the repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunbookStep {
    /// One or more sentences that say what it does.
    pub description: Words,
    /// What to type.
    pub command: String,
}

impl RunbookStep {
    /// A step with its text in English and in Chinese.
    fn new(
        english: impl Into<Cow<'static, str>>,
        chinese: impl Into<Cow<'static, str>>,
        command: impl Into<String>,
    ) -> Self {
        Self {
            description: Words::new(english, chinese),
            command: command.into(),
        }
    }

    /// The command that does all other steps.
    fn rollout(plan: &Plan, options: &str) -> Self {
        Self::new(
            "One command starts fresh hosts, and applies each later change. It shows the steps, and asks before it begins; `--plan FILE` writes them as a script instead. If it stops, it says at which step and why, and whatever has not changed yet runs as before. Fix the cause and run it again, or roll out the commit that ran before:",
            "以下命令既能启动全新的主机，也能应用之后的每次变更：它先显示步骤并询问，然后执行；`--plan FILE` 则把这些步骤写成脚本。如果中途停止，它会说明停在哪一步及其原因，尚未变更的部分照常运行。排除原因后重复执行即可，也可以重新部署之前运行的提交：",
            format!("cargo xtask rollout {}{options}", plan.folder),
        )
    }
}

/// The cost of a change in a file of a host: the file is copied there, and this command applies it.
fn upload_cost(command: &str) -> Cost {
    Cost::Procedure(Words::new(
        format!("copy it to the host and run `{command}`"),
        format!("复制到主机并运行 `{command}`"),
    ))
}

/// Every target, by name.
pub const TARGETS: &[&dyn Target] = &[&hosts::Hosts, &k3s::K3s, &local::Local];
