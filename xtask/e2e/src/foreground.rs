//! Runs a member in the foreground until it prints a text, as a procedure of the runbook says.
//!
//! In: the command that an operator types, and the text. Out: a command that also ends the member.

/// A command that runs `line`, which starts a member of `project`, and stops this member as soon as it has printed `text`. It fails
/// if the text does not come. Ctrl-C, which an operator would press, only reaches a member through a terminal.
pub fn run_until_printed(line: &str, text: &str, project: &str) -> String {
    let project_filter = format!("--filter label=com.docker.compose.project={project}");
    let members =
        format!("docker ps --quiet {project_filter} --filter label=com.docker.compose.oneoff=True");
    let waits = format!("timeout --foreground 120 grep --quiet --fixed-strings '{text}'");
    let stops = format!("for member in $({members}); do docker stop \"$member\"; done");
    // An error quotes what comes on standard error.
    format!(
        "{line} 2>&1 | tee /dev/stderr | {{ found=0; {waits} || found=$?; {stops}; exit $found; }}"
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use anyhow::Result;
    use tokio::process::Command;

    use super::*;
    use crate::process;

    /// Runs a member on an engine that writes the file `stopped` when it stops one.
    async fn outcome(member: &str) -> Result<String> {
        let folder = tempfile::tempdir()?;
        let engine =
            "docker() { case $1 in ps) echo etcd-1 ;; stop) echo \"$2\" | tee stopped ;; esac; }";
        let line = run_until_printed(member, "ready to serve", "e2e");
        let mut command = Command::new("sh");
        command
            .args(["-ec", &format!("{engine}\n{line}")])
            .current_dir(folder.path());
        process::run("it", command, Duration::from_secs(60)).await
    }

    #[tokio::test]
    async fn a_member_is_ended_after_what_it_prints() {
        let member = "{ echo ready to serve; until [ -e stopped ]; do sleep 0.1; done; }";
        assert_eq!(outcome(member).await.unwrap(), "etcd-1\n");
    }

    #[tokio::test]
    async fn a_member_that_does_not_print_it_is_quoted() {
        let why = outcome("echo no space left").await.unwrap_err();
        assert_eq!(why.to_string(), "`it` failed: no space left");
    }
}
