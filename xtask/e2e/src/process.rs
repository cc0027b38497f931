//! Runs one program to its end, with a time limit. If nobody waits for it any more, it is ended, together with everything that it
//! has started.

use std::process::{Output, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use tokio::process::Command;

/// The process group of a command, which is ended when this value is dropped.
struct ProcessGroup(u32);

/// Ends a process group. Its programs have two seconds to tidy up. Then those that ignore SIGTERM are killed, even if this program has
/// ended in the meantime.
const KILL_GROUP_SCRIPT: &str = r#"kill -s TERM -- "-$0"; { sleep 2; kill -s KILL -- "-$0"; } &"#;

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // Whoever ended in the meantime needs no signal.
        let _ = std::process::Command::new("sh")
            .args(["-c", KILL_GROUP_SCRIPT, &self.0.to_string()])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
    }
}

/// Runs a command that must succeed, and returns its output. `label` is its name in errors. If it fails, the error has its last
/// lines on standard error.
pub async fn run(label: &str, command: Command, timeout: Duration) -> Result<String> {
    let program = command.as_std().get_program().display().to_string();
    let output = output(label, &program, command, timeout).await?;
    if !output.status.success() {
        let text = String::from_utf8_lossy(&output.stderr);
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        bail!("`{label}` failed: {}", last_lines(lines));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Runs a command, which may fail. `label` is its name if it takes too long, and `program` is its name if it cannot be run.
pub async fn output(
    label: &str,
    program: &str,
    mut command: Command,
    timeout: Duration,
) -> Result<Output> {
    let error_context = || format!("cannot run `{program}`");
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0);
    let child = command.spawn().with_context(error_context)?;
    let group = child.id().map(ProcessGroup);
    let Ok(output) = tokio::time::timeout(timeout, child.wait_with_output()).await else {
        bail!("`{label}` did not end within {} s", timeout.as_secs());
    };
    // The command has ended by itself: what it left running may stay.
    std::mem::forget(group);
    output.with_context(error_context)
}

/// The last few lines of an output, for a message.
pub fn last_lines<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    let lines: Vec<&str> = lines.collect();
    lines[lines.len().saturating_sub(5)..].join("\n    ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts a script from a command, and stops waiting for the command once the script has opened the pipe `words`. Returns what
    /// came through the pipe until every process of the script had ended.
    async fn output_after_abort(script: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let output_file = folder.path().join("words");
        let mut make = std::process::Command::new("mkfifo");
        assert!(make.arg(&output_file).status().unwrap().success());
        let (opened, opens) = tokio::sync::oneshot::channel();
        let reader = std::thread::spawn(move || {
            let output_file = std::fs::File::open(output_file)?;
            let _ = opened.send(());
            std::io::read_to_string(output_file)
        });
        let mut command = Command::new("sh");
        command
            .args(["-c", r#"sh -c "$0" & wait"#, script])
            .current_dir(folder.path());
        tokio::select! {
            ended = output("it", "sh", command, Duration::from_secs(60)) => panic!("{ended:?}"),
            opened = opens => opened.unwrap(),
        }
        reader.join().unwrap().unwrap()
    }

    #[tokio::test]
    async fn a_command_that_nobody_waits_for_ends_with_what_it_started() {
        let script = "trap 'echo tidied up; exit' TERM; exec >words; sleep 60 & wait; echo went on";
        // No shell can trap a signal that was ignored when it began.
        let mut shell = std::process::Command::new("sh");
        let survives = shell.args(["-c", "kill -s TERM $$"]).status().unwrap();
        let expected = match survives.success() {
            true => "",
            false => "tidied up\n",
        };
        assert_eq!(output_after_abort(script).await, expected);
    }

    #[tokio::test]
    async fn a_program_that_ignores_the_request_to_end_is_killed() {
        let script = "trap '' TERM; exec >words; sleep 60; echo went on";
        assert_eq!(output_after_abort(script).await, "");
    }
}
