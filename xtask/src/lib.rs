//! The command line: a line for each command, and the exit codes.
//!
//! This library does not depend on `spec/`: the program calls [`run`] with the description as an argument. So an edit of
//! `spec/` recompiles only the description and links the program again, but does not recompile the commands.

mod backend;
mod changes;
mod commands;
#[cfg(test)]
mod fixture;
mod migrations;
mod observe;
mod operations;
mod planner;
mod program;
mod repo;
mod run;
mod safety;
mod secrets;
mod step;
mod system;

// A test of sequences includes the example, which looks for its inventory here.
#[cfg(test)]
use sample::inventory;

use std::ffi::OsString;
use std::process::ExitCode;

use camino::Utf8PathBuf;
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use lurus_spec::component::Cluster;

use crate::commands::{diff, e2e, explain, r#gen, graph, local, options, pins, status, verify};
pub use crate::program::reexec::rebuild_and_reexec;
pub use crate::program::tool;
use crate::program::tool::Tool;
use crate::program::{completions, guesses, help};
use crate::repo::alias;
pub use crate::repo::change;
use crate::repo::change::Change;
pub use crate::repo::description_tests;
pub use crate::repo::manifest;
pub use crate::repo::sync;
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::exit_code;

/// The description in this repository.
#[derive(Clone, Copy, Debug)]
pub struct Spec {
    /// Returns every cluster of `spec/`, in the order in which `gen` lists them.
    pub clusters: fn() -> Vec<Cluster>,
    /// The change that the end-to-end test makes to a cluster that runs on hosts.
    pub change: Change,
}

impl Default for Spec {
    fn default() -> Self {
        Self {
            clusters: Vec::new,
            change: change::MORE_MEMORY,
        }
    }
}

/// Compiles the clusters of `spec/` into the files that their hosts need.
///
/// The exit code is 0 for success, 1 for findings, stale files or a failure of the machine, and 2 for wrong usage.
#[derive(Parser)]
#[command(name = "xtask", bin_name = "cargo xtask", version)]
struct CommandLine {
    /// The directory of the generated files [default: generated/ of this workspace]
    #[arg(long, global = true, value_name = "DIR")]
    generated: Option<Utf8PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Gen(r#gen::Arguments),
    Diff(diff::Arguments),
    Check(commands::check::Arguments),
    Explain(explain::Arguments),
    Options(options::Arguments),
    Pins(pins::Arguments),
    Graph(graph::Arguments),
    Secrets(commands::secrets::Arguments),
    Up(local::Up),
    Down(local::Down),
    Rollout(commands::rollout::Arguments),
    Images(commands::images::Arguments),
    SetImage(commands::set_image::Arguments),
    Status(status::Arguments),
    History(commands::history::Arguments),
    Logs(commands::logs::Arguments),
    Exec(commands::exec::Exec),
    Psql(commands::exec::Client),
    Queries(commands::exec::Queries),
    Tunnel(commands::tunnel::Arguments),
    Restart(commands::restart::Arguments),
    /// Stop the instances of a service, after their running requests
    Stop(commands::stop::Arguments),
    /// Start the instances of a service again
    Start(commands::stop::Arguments),
    Switchover(commands::switchover::Arguments),
    Backup(commands::backup::Arguments),
    Restore(commands::restore::Arguments),
    Copy(commands::copy::Arguments),
    Move(commands::move_in::Arguments),
    Run(commands::run::Arguments),
    Reboot(commands::reboot::Reboot),
    Maintenance(commands::reboot::Service),
    E2e(e2e::Arguments),
    Verify(verify::Arguments),
    Completions(completions::Arguments),
}

/// Runs the command that the arguments of the process name. `tools` are those that are built into this program; others are
/// built when a command needs them.
pub fn run(spec: Spec, tools: &'static [Tool]) -> ExitCode {
    dispatch(spec, tools, std::env::args_os())
}

/// Like [`run`], with these arguments. The first one stands for the program.
pub fn run_from(spec: Spec, arguments: impl Iterator<Item = OsString>) -> ExitCode {
    dispatch(spec, &[], arguments)
}

fn parse(spec: Spec, arguments: impl Iterator<Item = OsString>) -> CommandLine {
    let mut command = help::with_grouped_commands(CommandLine::command());
    // `--help` works without a repository. Every command reports that failure later.
    if let Ok(workspace) = Workspace::new(spec, None)
        && let Some(target) = workspace.default_target
    {
        command = target.set_as_default(command);
    }
    let words = Vec::from_iter(arguments);
    command
        .try_get_matches_from(&words)
        .and_then(|matches| CommandLine::from_arg_matches(&matches))
        .unwrap_or_else(|error| guesses::suggest_correction(error, &words, spec.clusters).exit())
}

fn dispatch(
    spec: Spec,
    tools: &'static [Tool],
    arguments: impl Iterator<Item = OsString>,
) -> ExitCode {
    let CommandLine { generated, command } = parse(spec, arguments);
    let workspace = Workspace::new(spec, generated);
    if let Ok(workspace) = &workspace {
        alias::write_quiet_alias(&workspace.root);
    }
    let outcome = workspace.and_then(|workspace| {
        let outcome = execute_command(&workspace, tools, command);
        // Several commands create or fetch secrets, also before they fail.
        changes::danger::remove_outdated_marks(&workspace);
        outcome
    });
    exit_code(outcome)
}

fn execute_command(
    workspace: &Workspace,
    tools: &'static [Tool],
    command: Command,
) -> Result<Verdict, Failure> {
    match command {
        Command::Gen(arguments) => r#gen::run(workspace, &arguments),
        Command::Diff(arguments) => diff::run(workspace, &arguments),
        Command::Check(arguments) => commands::check::run(workspace, &arguments),
        Command::Explain(arguments) => explain::run(workspace, &arguments),
        Command::Options(arguments) => options::run(workspace, &arguments),
        Command::Pins(arguments) => pins::run(workspace, &arguments),
        Command::Graph(arguments) => graph::run(workspace, &arguments),
        Command::Secrets(arguments) => commands::secrets::run(workspace, &arguments),
        Command::Up(arguments) => local::up(workspace, &arguments),
        Command::Down(arguments) => local::down(workspace, &arguments),
        Command::Rollout(arguments) => commands::rollout::run(workspace, &arguments),
        Command::Images(arguments) => commands::images::run(workspace, &arguments),
        Command::SetImage(arguments) => commands::set_image::run(workspace, &arguments),
        Command::Status(arguments) => status::run(workspace, &arguments),
        Command::History(arguments) => commands::history::run(workspace, &arguments),
        Command::Logs(arguments) => commands::logs::run(workspace, &arguments),
        Command::Exec(arguments) => commands::exec::run(workspace, &arguments),
        Command::Psql(arguments) => commands::exec::open_console(workspace, "psql", &arguments),
        Command::Queries(arguments) => commands::exec::queries(workspace, &arguments),
        Command::Tunnel(arguments) => commands::tunnel::run(workspace, &arguments),
        Command::Restart(arguments) => commands::restart::run(workspace, &arguments),
        Command::Stop(arguments) => commands::stop::stop(workspace, &arguments),
        Command::Start(arguments) => commands::stop::start(workspace, &arguments),
        Command::Switchover(arguments) => commands::switchover::run(workspace, &arguments),
        Command::Backup(arguments) => commands::backup::run(workspace, &arguments),
        Command::Restore(arguments) => commands::restore::run(workspace, &arguments),
        Command::Copy(arguments) => commands::copy::run(workspace, &arguments),
        Command::Move(arguments) => commands::move_in::run(workspace, &arguments),
        Command::Run(arguments) => commands::run::run(workspace, &arguments),
        Command::Reboot(arguments) => commands::reboot::reboot(workspace, &arguments),
        Command::Maintenance(arguments) => commands::reboot::maintenance(workspace, &arguments),
        Command::E2e(arguments) => e2e::run(workspace, tools, &arguments),
        Command::Verify(arguments) => verify::run(workspace, &arguments),
        Command::Completions(arguments) => completions::run(CommandLine::command(), &arguments),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_command_line_is_consistent() {
        <super::CommandLine as clap::CommandFactory>::command().debug_assert();
    }

    #[test]
    fn commands_in_the_sentences_of_a_runbook_name_their_cluster_and_target() {
        let root = <super::CommandLine as clap::CommandFactory>::command();
        let defaults_to_production = |name: &str| {
            let mut options = root.find_subcommand(name).expect(name).get_arguments();
            options.any(|one| one.get_long() == Some("on") && !one.get_default_values().is_empty())
        };
        let files = crate::fixture::minimal().tree.iter();
        let pages = files.filter(|(path, _)| path.as_str().contains("/components/"));
        let spans = pages.flat_map(|(_, page)| page.text.split('`'));
        let lines = spans.filter_map(|span| span.strip_prefix("cargo xtask "));
        let lines = std::collections::BTreeSet::from_iter(lines);
        assert!(
            lines.contains("logs minimal MEMBER --on local"),
            "{lines:#?}"
        );
        for line in lines {
            let words = Vec::from_iter(line.split(' '));
            assert!(!words.contains(&"CLUSTER"), "{line}");
            if defaults_to_production(words[0]) {
                assert!(words.contains(&"--on") && words[1] == "minimal", "{line}");
                let parsed = root
                    .clone()
                    .try_get_matches_from(["xtask"].iter().chain(&words));
                parsed.expect(line);
            }
        }
    }

    #[test]
    fn the_cluster_is_the_first_argument() {
        let root = <super::CommandLine as clap::CommandFactory>::command();
        let verbs = root.get_subcommands().flat_map(|one| one.get_subcommands());
        let others = root.get_subcommands().chain(verbs).filter(|command| {
            let first = command
                .get_positionals()
                .next()
                .map(|first| first.get_id().as_str());
            // `secrets` has `words`, and `copy` begins with its source cluster.
            !matches!(first, Some("cluster" | "words" | "source"))
        });
        assert_eq!(
            Vec::from_iter(others.map(clap::Command::get_name)),
            ["explain", "options", "pins", "set-image", "completions"],
            "only these are about no single cluster"
        );
    }
}
