//! Reads what a command has printed, as an operator does: its progress, its advice, and the members that `diff` names.

use std::collections::BTreeSet;

/// Advice to look at something gets nobody out.
const READ_ONLY_COMMANDS: [&str; 5] = ["diff", "explain", "history", "logs", "status"];

/// A command that has ended.
#[derive(Clone, Default)]
pub(crate) struct Outcome {
    pub(crate) command_line: String,
    pub(crate) text: String,
    /// `None` if it was killed.
    pub(crate) exit_code: Option<i32>,
}

/// A line such as `  12 s  3/9  web-1 on node-1`.
pub(crate) struct Stage<'a> {
    pub(crate) number: usize,
    pub(crate) total: usize,
    pub(crate) title: &'a str,
}

impl<'a> Stage<'a> {
    pub(crate) fn parse(line: &'a str) -> Option<Self> {
        let (seconds, rest) = line.trim().split_once(" s  ")?;
        seconds.parse::<u32>().ok()?;
        let (place, title) = rest.trim().split_once("  ")?;
        // Checks and rollbacks have a word in place of numbers.
        let (number, of) = place.split_once('/').unwrap_or(("0", "1"));
        Some(Self {
            number: number.parse().ok()?,
            total: of.parse().ok()?,
            title,
        })
    }
}

/// Whether a stage of a restore leaves clients and their data alone.
pub(crate) fn is_preparation(title: &str) -> bool {
    title.contains(" beside the live ") || title.starts_with("check ")
}

impl Outcome {
    pub(crate) fn succeeded(&self) -> bool {
        self.exit_code == Some(0)
    }

    pub(crate) fn stages(&self) -> impl Iterator<Item = Stage<'_>> {
        self.text.lines().filter_map(Stage::parse)
    }

    /// Whether it has failed before its first stage, or says that it changed nothing.
    pub(crate) fn is_refusal(&self) -> bool {
        let has_begun = self.stages().any(|stage| stage.number > 0);
        self.exit_code.is_some_and(|code| code != 0)
            && (!has_begun || self.text.contains("nothing was changed"))
    }

    /// The commands that it advises, in the order of its text. `--anyway` accepts an outage, so it is no way out.
    pub(crate) fn advised_commands(&self) -> Vec<String> {
        let mut advice = Vec::new();
        for line in self
            .text
            .lines()
            .filter(|line| !line.starts_with("warning"))
        {
            let quoted = line.split('`').skip(1).step_by(2);
            for text in quoted.chain(line.strip_prefix("    ")) {
                if text.starts_with("--without ") {
                    advice.push(format!("{} {text}", self.command_line));
                } else if text.starts_with("ssh ")
                    && !text.ends_with(" true")
                    && !text.ends_with(" ps")
                {
                    advice.push(text.to_owned());
                } else if subcommand_of(text)
                    .is_some_and(|verb| !READ_ONLY_COMMANDS.contains(&verb))
                    && !text.contains(" NAME")
                {
                    advice.push(with_confirmation(text));
                }
            }
            if line.contains("command again") || line.contains("fix that first") {
                advice.push(self.command_line.clone());
            }
        }
        advice
    }

    /// The command that `gen` prints to take changed defaults, if it has stopped for nothing else.
    pub(crate) fn consent_to_defaults(&self) -> Option<&str> {
        let mut errors = self.text.lines().filter(|line| line.starts_with("error"));
        let advice = &self.text[self.text.rfind("cargo xtask gen --allow-danger")?..];
        let command = advice.split(['`', '\n']).next();
        command.filter(|_| errors.all(|line| line.contains(" changes a default of ")))
    }

    /// The runbook's commands for the scheduled backups and restore tests whose last run has failed, if this is a `status`.
    pub(crate) fn backups_to_repeat(&self) -> Vec<String> {
        let commands = self.text.lines().filter_map(|line| {
            let line = line.strip_prefix("not ready: backups-")?;
            let line = line.strip_suffix(": the last run failed")?;
            let (task, host) = line.split_once(" on ")?;
            Some(format!(
                "ssh {host} sudo systemctl start lurus-shop-backups-{task}"
            ))
        });
        commands.collect()
    }
}

/// What a line does: `rollout`, `unlock`, `rotate`, `restore` and so on.
pub(crate) fn subcommand_of(line: &str) -> Option<&str> {
    match line.strip_prefix("cargo xtask ")? {
        rest if rest.contains("--unlock") => Some("unlock"),
        rest if rest.starts_with("secrets rotate") => Some("rotate"),
        rest => rest.split(' ').next(),
    }
}

/// The line with the answer to its question.
pub(crate) fn with_confirmation(line: &str) -> String {
    let answer = match subcommand_of(line) {
        _ if line.contains("--yes") || line.contains("--confirm") => "",
        Some("restore" | "run") => " --confirm shop",
        Some("copy") => " --confirm shop-staging",
        Some("backup" | "gen" | "secrets" | "unlock") | None => "",
        Some(_) => " --yes",
    };
    format!("{line}{answer}")
}

/// The words of a text that may name a member or a host.
pub(crate) fn names(text: &str) -> impl Iterator<Item = String> {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '-');
    words.map(str::to_owned)
}

/// The names in those lines of `diff --summary` that cost a member on the hosts more than a reload.
pub(crate) fn named_by_diff(diff: &str) -> BTreeSet<String> {
    let (mut named, mut is_host) = (BTreeSet::new(), false);
    for line in diff.lines() {
        if !line.starts_with(' ') {
            is_host = line.starts_with("shop/hosts/");
        } else if let Some((cost, members)) = line.trim().split_once("  ")
            && is_host
            && !["reload", "apply", "no effect"].contains(&cost)
        {
            named.extend(names(members));
        }
    }
    named
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_is_what_can_be_typed_and_changes_something() {
        let outcome = Outcome {
            command_line: "cargo xtask rollout shop --yes".into(),
            text: "see `ssh node-2 true`; if it is down, `--without node-2` helps, or `--anyway`
warning: node-1 is small; run `cargo xtask gen`
    cargo xtask logs shop web-2
    cargo xtask restore shop pg --to '10:00 UTC'
fix the cause and run the command again"
                .into(),
            exit_code: Some(1),
        };
        let expected = [
            "cargo xtask rollout shop --yes --without node-2",
            "cargo xtask restore shop pg --to '10:00 UTC' --confirm shop",
            "cargo xtask rollout shop --yes",
        ];
        assert_eq!(outcome.advised_commands(), expected);
        assert!(outcome.is_refusal());
    }

    #[test]
    fn only_failed_backups_are_repeated() {
        let status = Outcome {
            command_line: "cargo xtask status shop --on hosts".into(),
            text: "not ready: backups-nats on node-3: the last run failed
not ready: backups-1 on node-3: fails its readiness check
not ready: report on node-1: the last run failed"
                .into(),
            exit_code: Some(1),
        };
        let expected = ["ssh node-3 sudo systemctl start lurus-shop-backups-nats"];
        assert_eq!(status.backups_to_repeat(), expected);
    }

    #[test]
    fn neither_a_reload_nor_another_target_allows_a_restart() {
        let diff = "shop/hosts/node-1\n   recreate  web-1\n     reload  edge-1\nshop/local\n    restart  pg-1\n";
        assert_eq!(Vec::from_iter(named_by_diff(diff)), ["web-1"]);
    }
}
