//! `cargo xtask restore` for the cluster of the test.
//!
//! That cluster has another prefix than the described one. So this program starts itself again, with a first argument that sets the
//! prefix. A program that does not know the argument refuses it, and never restores a developer's own cluster.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Result, ensure};
use lurus_commands::Spec;
use lurus_e2e::process;
use lurus_e2e::shell::COMMAND_TIMEOUT;
use lurus_spec::targets::hosts::shell_line;
use tokio::process::Command;

use super::setup::test_cluster;

/// The first argument. No command has this name.
const TEST_MARKER_ARG: &str = "for-e2e-recovery";

/// Runs the command that follows [`TEST_MARKER_ARG`], if this process was started with that argument.
pub(crate) fn run_as_xtask() -> Option<ExitCode> {
    let spec = Spec {
        clusters: || {
            lurus_example::clusters()
                .into_iter()
                .map(test_cluster)
                .collect()
        },
        ..Spec::default()
    };
    let has_marker = std::env::args_os().nth(1)? == TEST_MARKER_ARG;
    has_marker.then(|| lurus_commands::run_from(spec, std::env::args_os().skip(1)))
}

pub(super) struct RestoreCommand {
    pub(super) program: PathBuf,
    pub(super) generated: PathBuf,
    pub(super) cluster: String,
}

impl RestoreCommand {
    /// Returns everything that the command prints. So does its error.
    pub(super) async fn run(&self, store: &str, options: &[&str]) -> Result<String> {
        let mut args = vec!["restore", &self.cluster, store, "--on", "local", "--yes"];
        args.extend(options);
        let display = format!("cargo xtask {}", shell_line(&args));
        eprintln!("    $ {display}");
        let mut command = Command::new(&self.program);
        command
            .args([TEST_MARKER_ARG, "--generated"])
            .arg(&self.generated);
        command.args(args).env("NO_COLOR", "1");
        let output = process::output(&display, "cargo xtask", command, COMMAND_TIMEOUT).await?;
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8_lossy_owned(printed);
        ensure!(output.status.success(), "`{display}` failed:\n{printed}");
        Ok(printed)
    }
}
