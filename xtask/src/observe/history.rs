//! Each host's record of who changed the cluster, when, and to which commit.
//!
//! An entry is one line of tab-separated fields. It arrives with the lock, and moves to the file `history` when the lock is
//! removed. So it costs no connection, and a command that was killed is recorded too.

use std::collections::BTreeMap;

use lurus_spec::plan::Plan;
use lurus_spec::targets::hosts::{Hosts, shell_line};
use serde::{Deserialize, Serialize};

use crate::backend::shell::Shell;
use crate::repo::commit::{Ancestry, Checkout, Revision};
use crate::system::remote::parallel_map;

/// The command whose entries say which commit a host runs.
pub(crate) const ROLLOUT: &str = "rollout";

/// One command that locked a host.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Entry {
    /// `done`, `failed`, `interrupted`, or `running` while it holds the lock.
    pub(crate) result: String,
    /// The same on all hosts.
    pub(crate) id: String,
    pub(crate) command: String,
    /// When it began, in UTC: `2026-12-25 23:00:00`.
    pub(crate) time: String,
    pub(crate) by: String,
    #[serde(flatten)]
    pub(crate) deployment: Deployment,
}

/// What a rollout deploys, or the title of a procedure.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Deployment {
    pub(crate) commit: Option<Revision>,
    /// Such as `web 1.1.0 → 1.2.0`.
    pub(crate) changes: Vec<String>,
}

/// Entries of one host, the oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct History(pub(crate) Vec<Entry>);

impl History {
    /// The shell line with which root prints a host's last `count` entries, and its last rollout.
    pub(crate) fn query(plan: &Plan, count: usize) -> String {
        let state = Hosts::state_folder(plan);
        format!(
            r#"{{ cat {state}/history; awk '{{ print "running\t" $0 }}' {state}/lock/entry; }} 2>/dev/null | awk -F '\t' '
    NF > 5 {{ line[++all] = $0; if ($3 == "{ROLLOUT}") last = all }}
    END {{ for (at = 1; at <= all; at++) if (at == last || at > all - {count}) print line[at] }}'"#
        )
    }

    /// The history of each of these hosts, or why it does not answer.
    pub(crate) fn fetch(
        plan: &Plan,
        shell: &Shell<'_>,
        hosts: &[&str],
        count: usize,
    ) -> Vec<Result<Self, String>> {
        let query = shell_line(&["sudo", "-n", "sh", "-c", &Self::query(plan, count)]);
        parallel_map(hosts, |host| {
            let answer = shell.query(&shell_line(&["read_history", host, &query]));
            let answer = answer.map_err(|why| format!("{host} does not answer: {why}"))?;
            Ok(Self::read(&answer))
        })
    }

    pub(crate) fn read(text: &str) -> Self {
        let entries = text.lines().filter_map(|line| {
            let mut fields = line.split('\t').map(str::to_owned);
            Some(Entry {
                result: fields.next()?,
                id: fields.next()?,
                command: fields.next()?,
                time: fields.next()?,
                by: fields.next()?,
                deployment: serde_json::from_str(&fields.next()?).unwrap_or_default(),
            })
        });
        Self(entries.collect())
    }

    /// Changes with every command that locks the host.
    pub(crate) fn last_id(&self) -> &str {
        self.0.last().map_or("none", |entry| &entry.id)
    }

    /// The last rollout with its commit. One that failed counts, because its migration or some of its members may have run.
    pub(crate) fn last_deployment(&self) -> Option<(&Entry, &Revision)> {
        let entry = self.0.iter().rfind(|entry| entry.command == ROLLOUT)?;
        Some((entry, entry.deployment.commit.as_ref()?))
    }
}

/// A message, with what to type, for each deployed commit that a checkout does not contain.
pub(crate) fn missing_commits<'h>(
    cluster: &str,
    checkout: &Checkout,
    histories: impl IntoIterator<Item = &'h History>,
) -> Vec<String> {
    let deployed = histories.into_iter().filter_map(History::last_deployment);
    let deployed: BTreeMap<_, _> = deployed.map(|both| (&both.1.hash, both)).collect();
    let missing = deployed.into_values().filter_map(|(entry, commit)| {
        let problem = match checkout.contains_after_fetch(commit) {
            Ancestry::Contained => return None,
            Ancestry::Missing => {
                "which this checkout does not contain: run `git pull`, or merge that commit"
                    .to_owned()
            }
            Ancestry::Unknown(why) => format!("which this checkout may lack, because {why}"),
        };
        let Entry { by, time, .. } = entry;
        let has = match entry.result.as_str() {
            "done" => "runs",
            _ => "has an unfinished rollout of",
        };
        Some(format!(
            "{cluster} {has} commit {} ({:?}, deployed by {by} at {time} UTC), {problem}",
            commit.short(),
            commit.subject
        ))
    });
    missing.collect()
}
