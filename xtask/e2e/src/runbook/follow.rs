//! Follows a manual step of the runbook, for every test. Its output is compared by the functions with which a rollout waits at a gate.

use anyhow::Result;
use fs_err as fs;
use lurus_commands::tool::ExpectedOutput;
use tokio::process::Command;

use super::{Line, RunbookStep};
use crate::shell::COMMAND_TIMEOUT;
use crate::{foreground, process};

impl RunbookStep {
    /// Gives each command to `run_command`, once and in order. Returns what they have printed together, which has to be what the step shows.
    pub async fn execute(
        &self,
        mut run_command: impl AsyncFnMut(&Line) -> Result<String>,
    ) -> Result<String> {
        let mut printed = String::new();
        for mut line in self.lines.iter().cloned() {
            if let Some(until) = &line.stop_text {
                line.command = foreground::run_until_printed(&line.command, until, &self.project);
            }
            // Some programs do not end their last line.
            printed += run_command(&line).await?.trim_end();
            printed.push('\n');
        }
        if let Some(expect) = &self.expect {
            self.check_output(&printed, expect).await?;
        }
        Ok(printed)
    }

    /// Fails unless the expected lines are among the printed ones.
    pub async fn check_output(&self, printed: &str, expect: &str) -> Result<()> {
        let folder = tempfile::tempdir()?;
        fs::write(folder.path().join("printed"), printed)?;
        let script = ExpectedOutput::FUNCTIONS.to_owned()
            + &self.outputs.poll_command("0", "cat printed", expect);
        let mut command = Command::new("sh");
        command.args(["-c", &script]).current_dir(folder.path());
        process::run("the comparison", command, COMMAND_TIMEOUT)
            .await
            .map(drop)
    }
}

#[cfg(test)]
mod tests {
    use lurus_spec::name;

    use super::*;
    use crate::shell::LocalShell;

    async fn outcome(commands: &[&str], expect: &str) -> String {
        let lines = commands
            .iter()
            .map(|&line| Line::new(&name!("pg-1"), line.to_owned()));
        let step = RunbookStep {
            lines: lines.collect(),
            expect: Some(expect.to_owned()),
            ..RunbookStep::default()
        };
        let shell = LocalShell("/".into());
        let followed = step
            .execute(async |line| shell.run_command(&line.command).await)
            .await;
        followed.unwrap_or_else(|why| format!("{why:#}"))
    }

    #[tokio::test]
    async fn a_step_is_held_to_what_it_shows() {
        assert_eq!(
            outcome(&["printf f", "echo 3 rows"], "f\n… rows").await,
            "f\n3 rows\n"
        );
        let other = outcome(&["echo not"], "t").await;
        assert!(other.ends_with("this output: t"), "{other}");
        let failed = outcome(&["echo no >&2; exit 3", "echo t"], "t").await;
        assert!(failed.ends_with("failed: no"), "{failed}");
    }
}
