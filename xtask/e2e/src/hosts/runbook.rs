//! Runs the commands of the cluster's runbook, as an operator copies them, on a machine that reaches every host by `ssh`.
//!
//! In: steps of the runbook. Out: an error if one of them fails, or does not print what the runbook shows. This module does not know
//! any product.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use tokio::process::Command;

use crate::process::{self, last_lines};
use crate::runbook::RunbookStep;

impl RunbookStep {
    /// Whether it runs scheduled tasks now, and waits for their end.
    pub(super) fn runs_tasks(&self) -> bool {
        let mut lines = self.lines.iter();
        lines.any(|line| line.command.contains(" systemctl start "))
    }
}

/// Runs commands of the runbook.
pub(super) struct SshShell {
    /// A folder with a replacement for `ssh`.
    tools: Utf8PathBuf,
}

/// The time limit for a command: the longest stop grace period plus the slowest start.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);

impl SshShell {
    /// Reaches hosts through `program`. Fills `tools`, which the hosts have to be able to read.
    pub(super) async fn new(tools: Utf8PathBuf, program: &Path) -> Result<Self> {
        fs::create_dir_all(&tools)?;
        let doubles = tools.join("doubles.sh");
        fs::write(&doubles, include_str!("doubles.sh"))?;
        let mut command = Command::new("sh");
        command.args([&doubles, &tools]).arg(program);
        process::run("doubles.sh", command, COMMAND_TIMEOUT).await?;
        Ok(Self { tools })
    }

    /// The folder with the `ssh` that reaches the hosts.
    pub(super) fn tools(&self) -> &Utf8Path {
        &self.tools
    }

    /// Runs a command, and returns its output and whether it succeeded.
    async fn output(&self, line: &str) -> Result<(String, bool)> {
        let path = std::env::var("PATH").unwrap_or_default();
        let mut command = Command::new("sh");
        command.args(["-c", line]);
        command.env("PATH", format!("{}:{path}", self.tools));
        let output = process::output(line, line, command, COMMAND_TIMEOUT).await?;
        let mut printed = String::from_utf8_lossy_owned(output.stdout);
        if !output.status.success() {
            printed += &String::from_utf8_lossy(&output.stderr);
        }
        Ok((printed, output.status.success()))
    }

    /// Runs a command that must succeed.
    pub(super) async fn run_command(&self, line: &str) -> Result<String> {
        let (printed, succeeded) = self.output(line).await?;
        let last = last_lines(printed.lines());
        ensure!(succeeded, "`{line}` failed: {last}");
        Ok(printed)
    }

    /// Runs a step, and compares its output with the runbook. If the runbook shows an output, the command may fail: then only the
    /// output counts.
    pub(super) async fn run_step(&self, step: &RunbookStep) -> Result<()> {
        let followed = step.execute(async |line| match step.expect {
            Some(_) => Ok(self
                .output(&format!("exec 2>&1\n{}", line.command))
                .await?
                .0),
            None => self.run_command(&line.command).await,
        });
        followed.await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use lurus_commands::tool::ExpectedOutput;
    use lurus_spec::name;

    use super::*;
    use crate::runbook::Line;

    #[tokio::test]
    async fn a_host_is_asked_by_the_commands_of_the_runbook() {
        let compiled = lurus_spec::compile(&sample::clusters().swap_remove(0)).unwrap();
        let tools = tempfile::tempdir().unwrap();
        // It calls `exec HOST COMMAND…`, and has one interface.
        let program = tools.path().join("program");
        let script = "#!/bin/sh\nshift 2\nexec \"$@\"\n";
        std::fs::write(&program, script).unwrap();
        let ip = tools.path().join("ip");
        std::fs::write(&ip, "#!/bin/sh\necho 'eth0@if7  UP  10.0.0.11/24'\n").unwrap();
        for file in [&program, &ip] {
            std::fs::set_permissions(file, Permissions::from_mode(0o755)).unwrap();
        }
        let expected_output = ExpectedOutput::of(&compiled.plans["hosts"]);
        let folder = Utf8Path::from_path(tools.path()).unwrap();
        let shell = SshShell::new(folder.to_owned(), &program).await.unwrap();
        let line = Line::new(
            &name!("vip-1"),
            "ssh node-1 'sudo ip -brief address'".to_owned(),
        );
        let step = |expect: &str| RunbookStep {
            description: "Look:".to_owned(),
            lines: vec![line.clone()],
            expect: Some(expect.to_owned()),
            outputs: expected_output.clone(),
            ..RunbookStep::default()
        };
        let missing = shell.run_command("ssh node-1 sudo systemctl start no-such-task");
        let why = missing.await.unwrap_err().to_string();
        assert!(why.contains("/no-such-task.service"), "{why}");
        shell.run_step(&step("eth0 UP 10.0.0.12/…")).await.unwrap();
        let why = shell.run_step(&step("eth0 DOWN …")).await.unwrap_err();
        assert!(why.to_string().contains("this output: eth0 DOWN"), "{why}");
    }
}
