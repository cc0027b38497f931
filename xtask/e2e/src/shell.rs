//! Types the commands of the cluster's runbook, as an operator copies them.
//!
//! In: a command, and the words that a reader puts in place of others. Out: what it printed. This module does not know what a
//! command is for.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use tokio::process::Command;

use crate::process;

/// The folder in which commands run.
pub struct LocalShell(pub PathBuf);

/// The time limit for one command.
pub const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);

impl LocalShell {
    /// Runs a command that must succeed. Whoever asks before data is overwritten gets `yes` for an answer.
    pub async fn run_command(&self, line: &str) -> Result<String> {
        eprintln!("    $ {line}");
        let script = format!("printf 'yes\\nyes\\n' | {{\n{line}\n}}");
        let mut command = Command::new("sh");
        command.args(["-ec", &script]).current_dir(&self.0);
        process::run(line, command, COMMAND_TIMEOUT).await
    }
}

/// A command with other words in place of some.
pub fn substitute_words(line: &str, words: &[(&str, &str)]) -> String {
    let filled = line.split(' ').map(|word| {
        let mut words = words.iter();
        let other = words.find(|(known, _)| *known == word);
        other.map_or(word, |(_, other)| *other)
    });
    filled.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_give_way() {
        let line = "docker compose exec -T pg-1 sh /pg-1/one-table.sh DATABASE TABLE";
        let filled = substitute_words(line, &[("pg-1", "pg-2"), ("TABLE", "orders")]);
        let expected = "docker compose exec -T pg-2 sh /pg-1/one-table.sh DATABASE orders";
        assert_eq!(filled, expected);
    }

    #[tokio::test]
    async fn a_question_is_answered_and_a_failure_is_one() {
        let shell = LocalShell("/".into());
        let asked = shell
            .run_command("pwd; read -r answer; echo \"$answer\"")
            .await;
        assert_eq!(asked.unwrap(), "/\nyes\n");
        let failed = shell.run_command("echo no >&2; false").await.unwrap_err();
        assert!(failed.to_string().ends_with("failed: no"), "{failed}");
    }
}
