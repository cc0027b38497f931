//! The program `lurus`: creates a repository of clusters, and runs `cargo xtask` inside one.

mod layout;
mod new;
mod source;

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::{Parser, Subcommand};

use crate::layout::Layout;
use crate::source::Source;

/// Compiles clusters that are described in typed Rust into the files that their hosts need.
///
/// `lurus new` creates a repository of clusters. Inside one, `lurus gen` runs `cargo xtask gen`, and so does every other command.
#[derive(Parser)]
#[command(
    name = "lurus",
    version,
    after_help = "\
Examples:
  lurus new shop           create a repository with an example cluster in the folder shop
  cd shop
  lurus gen                compile it, like `cargo xtask gen`
  lurus help               list the commands of the current repository"
)]
struct CommandLine {
    #[command(subcommand)]
    command: Option<Word>,
}

#[derive(Subcommand)]
// `help` is a command of the repository.
#[command(disable_help_subcommand = true)]
enum Word {
    New(New),
    #[command(external_subcommand)]
    OfRepository(Vec<OsString>),
}

/// Create a repository with an example cluster: three hosts, PostgreSQL, a cache, a service behind HTTPS, monitoring, and a staging
/// cluster
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  lurus new shop
  lurus new shop --hosts 1                                one server, with uploads and an off-site copy
  lurus new db --postgres-only                            PostgreSQL for clients on other machines
  lurus new .                                             in this folder, beside existing files
  lurus new shop --lurus 0.8.0                            with this release
  lurus new shop --lurus https://example.com/lurus.git#v0.8.0
  lurus new shop --lurus ../lurus                         with a clone

It asks no questions and overwrites no files.")]
struct New {
    /// The folder; its name becomes the cluster's name
    folder: PathBuf,
    /// The number of production hosts; three have failover
    #[arg(long, value_name = "NUMBER", value_parser = ["1", "3"], default_value = "3")]
    hosts: String,
    /// Only PostgreSQL with its backups and monitoring: no application, cache or edge
    #[arg(long)]
    postgres_only: bool,
    /// The Lurus to compile with: a version, a git URL, or a folder [default: the source of this program]
    #[arg(long, value_name = "SOURCE")]
    lurus: Option<String>,
}

fn main() -> ExitCode {
    let done = match CommandLine::parse().command {
        Some(Word::New(new)) => create_repository(&new),
        Some(Word::OfRepository(words)) => exec_xtask(&words),
        None => exec_xtask(&["help".into()]),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("error: {why}");
            ExitCode::from(2)
        }
    }
}

fn create_repository(new: &New) -> Result<(), String> {
    let source = match &new.lurus {
        Some(text) => Source::parse(text)?,
        None => Source::of_this_program()?,
    };
    let layout = Layout {
        one_server: new.hosts == "1",
        postgres_only: new.postgres_only,
    };
    new::write(&new.folder, &source, layout)
}

/// Replaces this process with `cargo xtask` and these arguments.
fn exec_xtask(args: &[OsString]) -> Result<(), String> {
    let current_dir = std::env::current_dir().map_err(|error| error.to_string())?;
    let mut folders = current_dir.ancestors();
    if !folders.any(is_repository) {
        return Err(format!(
            "neither {} nor a folder above it describes clusters (spec/lib.rs is missing)\n\n\
             lurus new shop    creates a repository with a cluster in the folder shop\n\
             lurus --help      shows all options",
            current_dir.display()
        ));
    }
    // `exec` returns only if the program cannot be started.
    let error = Command::new("cargo").arg("xtask").args(args).exec();
    Err(format!("cannot run cargo: {error}"))
}

fn is_repository(folder: &Path) -> bool {
    folder.join("spec/lib.rs").is_file()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_command_line_is_consistent() {
        <super::CommandLine as clap::CommandFactory>::command().debug_assert();
    }
}
