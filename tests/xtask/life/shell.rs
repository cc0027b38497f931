//! Types the commands of an operator: those of the runbook, and `cargo xtask` with the description of the current stage.
//!
//! In: a command. Out: what it printed, or an error that quotes the end of it. This module does not know what a command is for.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use lurus_e2e::book::RunbookStep;
use lurus_e2e::process;
use tokio::process::Command;

use super::STAGE;

/// Runs commands in the folder of the cluster.
#[derive(Clone, Debug)]
pub(super) struct OperatorShell {
    directory: PathBuf,
    /// This program, which is what `cargo xtask` runs.
    program: PathBuf,
    /// The stage that is described now.
    pub(super) stage: usize,
}

/// What a command printed.
#[derive(Debug)]
pub(super) struct Printed {
    pub(super) out: String,
    pub(super) errors: String,
    pub(super) succeeded: bool,
}

/// Makes `cargo xtask` run this program.
const CARGO: &str = r#"cargo() { shift; "$LURUS_E2E_PROGRAM" --generated "$PWD/generated" "$@"; }"#;

/// The time limit for one command. To change all secrets takes longest.
const LINE: Duration = Duration::from_secs(1200);

/// How long a command is typed again if it fails, because others may have to be ready first.
const SOON: Duration = Duration::from_secs(60);

/// The time between two tries.
const PAUSE: Duration = Duration::from_secs(2);

/// The number of lines that an error quotes.
const QUOTED: usize = 20;

impl OperatorShell {
    pub(super) fn new(directory: PathBuf) -> Result<Self> {
        Ok(Self {
            directory,
            program: std::env::current_exe()?,
            stage: 0,
        })
    }

    /// Runs a command, which may fail.
    pub(super) async fn output(&self, line: &str) -> Result<Printed> {
        eprintln!("    $ {line}");
        let mut command = Command::new("sh");
        command
            .args(["-ec", &format!("{CARGO}\n{line}")])
            .current_dir(&self.directory)
            .env("LURUS_E2E_PROGRAM", &self.program)
            .env(STAGE, self.stage.to_string())
            .env("NO_COLOR", "1");
        let output = process::output(line, line, command, LINE).await?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Ok(Printed {
            out: text(&output.stdout),
            errors: text(&output.stderr),
            succeeded: output.status.success(),
        })
    }

    /// Runs a command that must succeed, and returns its standard output.
    pub(super) async fn types(&self, line: &str) -> Result<String> {
        self.output(line).await?.must_succeed(line)
    }

    /// Runs a command until it succeeds.
    async fn insists(&self, line: &str) -> Result<String> {
        let start = Instant::now();
        loop {
            let printed = self.output(line).await?;
            // A member that is new has no data to delete.
            if printed.errors.contains("no such volume") {
                return Ok(printed.out);
            }
            if printed.succeeded || start.elapsed() > SOON {
                return printed.must_succeed(line);
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Runs the commands of a step. If it shows an output, one of the members prints that, and which one is only known now. Returns the
    /// output.
    pub(super) async fn does(&self, step: &RunbookStep) -> Result<String> {
        let Some(expect) = &step.expect else {
            let followed = step.follow(async |line| match line.until {
                Some(_) => self.types(&line.types).await,
                None => self.insists(&line.types).await,
            });
            return followed.await;
        };
        let start = Instant::now();
        loop {
            let mut said = String::new();
            for line in &step.lines {
                let printed = self.output(&line.types).await?.everything();
                if step.compare(&printed, expect).await.is_ok() {
                    return Ok(printed);
                }
                said += &printed;
            }
            ensure!(
                start.elapsed() <= SOON,
                "no member printed `{expect}` ({}), but:\n{}",
                step.says,
                end_of(&said)
            );
            tokio::time::sleep(PAUSE).await;
        }
    }
}

impl Printed {
    /// Standard output and errors.
    pub(super) fn everything(&self) -> String {
        format!("{}{}", self.out, self.errors)
    }

    pub(super) fn must_succeed(self, line: &str) -> Result<String> {
        let said = self.everything();
        ensure!(self.succeeded, "`{line}` failed:\n{}", end_of(&said));
        Ok(self.out)
    }
}

/// The last lines of a text.
fn end_of(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(QUOTED)..].join("\n")
}

#[cfg(test)]
mod tests {
    use lurus_e2e::book::Line;
    use lurus_spec::name;

    use super::*;

    fn shell() -> OperatorShell {
        OperatorShell {
            directory: "/".into(),
            program: "echo".into(),
            stage: 3,
        }
    }

    #[tokio::test]
    async fn commands_of_cargo_run_this_program_at_the_current_stage() {
        let typed = shell()
            .types("echo $LURUS_E2E_STAGE; cargo xtask status shop")
            .await;
        assert_eq!(typed.unwrap(), "3\n--generated //generated status shop\n");
    }

    #[tokio::test]
    async fn a_failure_quotes_the_end_of_the_output() {
        let why = shell().types("seq 30; echo why >&2; false").await;
        let why = why.unwrap_err().to_string();
        assert!(
            why.ends_with("\n30\nwhy") && !why.contains("\n11\n"),
            "{why}"
        );
    }

    #[tokio::test]
    async fn the_member_that_prints_what_is_expected_is_the_right_one() {
        let lines = [
            "echo no; false",
            "echo It took 3 seconds.",
            "echo It took 4 seconds.",
        ];
        let lines = lines.map(|line| Line::new(&name!("pg-1"), line.to_owned()));
        let step = RunbookStep {
            says: "Check:".to_owned(),
            lines: lines.into(),
            expect: Some("It took … seconds.".to_owned()),
            ..RunbookStep::default()
        };
        assert_eq!(shell().does(&step).await.unwrap(), "It took 3 seconds.\n");
    }
}
