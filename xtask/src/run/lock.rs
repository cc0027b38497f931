//! The lock on each host that keeps two people from changing a cluster at the same time. It is a file, so it outlives a reboot.
//!
//! It is taken after the operator has agreed, so that an open prompt blocks nobody. The host's [history](crate::observe::history) then tells
//! whether the plan still holds.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::SystemTime;

use lurus_spec::file_tree::digest;
use lurus_spec::plan::Plan;
use lurus_spec::targets::hosts::holds::Hold;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use crate::backend::shell::Shell;
use crate::observe::history::{Deployment, History, missing_commits};
use crate::repo::commit::Checkout;
use crate::system::account::{SHELL_ACCOUNT, is_abandoned, shell_expand};
use crate::system::interrupt::{self, InterruptGuard};
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::{last_line, parallel_map};
use crate::system::terminal::{WARNING, eprint};

/// Shell words for the time, and for the person who started a CI job.
const SHELL_NOW: &str = "$(date -u '+%F %T')";
const SHELL_CI_USER: &str = "${GITHUB_ACTOR:-${GITLAB_USER_LOGIN:-$(id -un)}} on $(uname -n)";

/// The statuses of `lock` in `lock.sh`.
const EXIT_HELD: u8 = 10;
const EXIT_REFUSED: u8 = 11;

pub(crate) struct HostLock<'a> {
    pub(crate) plan: &'a Plan,
    pub(super) shell: &'a Shell<'a>,
    /// None for `local`.
    hosts: Vec<&'a str>,
    /// The command that holds it: `rollout`.
    pub(crate) command: &'a str,
    pub(crate) deployment: Deployment,
    /// The ID of its entry in the history.
    id: String,
    /// The last entry of each host when the plan was made.
    last_entries: BTreeMap<&'a str, String>,
    /// Whether the command has `--without`.
    has_workaround: bool,
}

impl<'a> HostLock<'a> {
    pub(crate) fn new(
        plan: &'a Plan,
        shell: &'a Shell<'a>,
        hosts: Vec<&'a str>,
        command: &'a str,
    ) -> Self {
        let unique = format!("{} {:?}", std::process::id(), SystemTime::now());
        Self {
            plan,
            shell,
            hosts,
            command,
            deployment: Deployment::default(),
            id: digest(unique.as_bytes())[..16].to_owned(),
            last_entries: BTreeMap::new(),
            has_workaround: false,
        }
    }

    /// The same lock for another entry in the history, whatever has run since the plan.
    pub(super) fn with_new_entry(&self) -> Self {
        Self::new(self.plan, self.shell, self.hosts.clone(), self.command)
            .with_workaround(self.has_workaround)
            .with_deployment(self.deployment.clone())
    }

    /// If the work fails and hosts have died meanwhile, the failure names `--without`.
    pub(crate) fn with_workaround(self, has_workaround: bool) -> Self {
        Self {
            has_workaround,
            ..self
        }
    }

    pub(crate) fn with_deployment(self, deployment: Deployment) -> Self {
        Self { deployment, ..self }
    }

    /// The lock for a plan that holds only while the hosts have these histories.
    pub(crate) fn with_histories<'h>(
        self,
        histories: impl IntoIterator<Item = &'h History>,
    ) -> Self {
        let ids = histories
            .into_iter()
            .map(|history| history.last_id().to_owned());
        let last_entries = self.hosts.iter().copied().zip(ids).collect();
        Self {
            last_entries,
            ..self
        }
    }

    /// The same with the histories that they have now. A command that delivers files names their checkout, which has to contain the
    /// deployed commit.
    pub(crate) fn with_current_histories(
        self,
        checkout: Option<&Checkout>,
    ) -> Result<Self, Failure> {
        let answers = History::fetch(self.plan, self.shell, &self.hosts, 1);
        let unreachable = answers.iter().filter_map(|answer| answer.as_ref().err());
        refuse(unreachable.cloned().collect())?;
        if let Some(checkout) = checkout {
            let cluster = self.plan.folder.as_str();
            refuse(missing_commits(cluster, checkout, answers.iter().flatten()))?;
        }
        Ok(self.with_histories(answers.iter().flatten()))
    }

    /// Does the work while this process has the lock on all hosts. A signal stops the work, and not the release.
    pub(super) fn with_lock<T>(
        &self,
        work: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let signals = InterruptGuard::begin()?;
        let time = shell_expand(SHELL_NOW);
        let holder = self.holder_info(&current_process(), &time);
        if let Err(failure) = self.acquire(&holder, &time) {
            // Also where it seems to have failed: only the answer may have been lost.
            signals.run_uninterruptible(|| drop(self.release("unused", &holder)));
            return Err(failure);
        }
        let done = work();
        let result = match &done {
            Ok(_) => "done",
            Err(_) if interrupt::is_requested() => "interrupted",
            Err(_) => "failed",
        };
        let mut unreachable = Vec::new();
        let was_interrupted = signals.run_uninterruptible(|| {
            for (host, unreleased) in self.release(result, &holder) {
                unreachable.push(host);
                eprint(&format!("{WARNING}warning:{WARNING:#} {unreleased}\n"));
            }
        });
        if was_interrupted && done.is_ok() {
            // The command may have another pass to begin.
            let why = "interrupted: the same command does whatever is left";
            return Err(Failure::Machine(why.to_owned()));
        }
        let others_answer = (1..self.hosts.len()).contains(&unreachable.len());
        done.map_err(|failure| match self.has_workaround && others_answer {
            true => failure.with_advice(&crate::observe::skipped_hosts::workaround(&unreachable)),
            false => failure,
        })
    }

    fn acquire(&self, holder: &str, time: &str) -> Result<(), Failure> {
        let (state, cluster) = (Hosts::state_folder(self.plan), &self.plan.folder);
        let entry = [
            &self.id,
            self.command,
            time,
            &shell_expand(SHELL_CI_USER),
            &self.json(),
        ]
        .join("\t");
        let refused = parallel_map(&self.hosts, |host| {
            let lock = shell_line(&[
                "lock",
                &state,
                host,
                holder,
                &entry,
                self.last_entry(host),
                &blocking_marks(),
            ]);
            let mut answer = self.status_of(&lock);
            if answer.0 == EXIT_HELD && is_abandoned(&answer.1) {
                let unlock = shell_line(&["unlock", &state, host, "interrupted", &answer.1]);
                answer = self.status_of(&format!("{unlock} && {lock}"));
            }
            match answer {
                (0, _) => None,
                (EXIT_HELD, by) => Some(format!(
                    "{host} is locked by {by}; if that has ended, `cargo xtask rollout {cluster} --unlock` removes the lock"
                )),
                (EXIT_REFUSED, why) => Some(why),
                (_, why) => Some(format!("{host} cannot be locked: {why}")),
            }
        });
        let refused: BTreeSet<String> = refused.into_iter().flatten().collect();
        refuse(refused.into_iter().collect())
    }

    /// The exit status of a line, and the last that it has printed.
    fn status_of(&self, line: &str) -> (u8, String) {
        let answer = self.shell.query(&shell_line(&["with_status", line]));
        let answer = answer.unwrap_or_else(|why| format!("255 {why}"));
        let (status, text) = answer.split_once(' ').unwrap_or_default();
        (
            status.parse().unwrap_or(255),
            last_line(text).unwrap_or("no answer").to_owned(),
        )
    }

    /// Removes the lock, whoever has it.
    pub(crate) fn force_release(&self) -> Result<(), Failure> {
        match self.release("interrupted", "").as_slice() {
            [] => Ok(()),
            unreleased => Err(Failure::Machine(
                Vec::from_iter(unreleased.iter().map(|(_, why)| why.as_str())).join("\n"),
            )),
        }
    }

    /// Returns a message for each host that keeps the lock.
    fn release(&self, result: &str, holder: &str) -> Vec<(&'a str, String)> {
        let state = Hosts::state_folder(self.plan);
        let unreleased = parallel_map(&self.hosts, |host| {
            let unlock = shell_line(&["unlock", &state, host, result, holder]);
            let why = self.shell.query(&unlock).err()?;
            Some((*host, format!("{host} keeps its lock, {state}/lock: {why}")))
        });
        unreleased.into_iter().flatten().collect()
    }

    /// The lines with which a script takes the same lock, and releases it however it ends.
    pub(crate) fn script(&self) -> String {
        if self.hosts.is_empty() {
            return String::new();
        }
        let (state, cluster) = (Hosts::state_folder(self.plan), &self.plan.folder);
        let hosts = self.hosts.iter();
        let hosts = hosts.map(|host| shell_line(&[&format!("{host}:{}", self.last_entry(host))]));
        let hosts = hosts.collect::<Vec<_>>().join(" ");
        let holder = self.holder_info(&format!("{SHELL_ACCOUNT} (process $$)"), "$lock_time");
        let holds = blocking_marks();
        let (head, json) = (
            shell_line(&[&self.id, self.command]),
            shell_line(&[&self.json()]),
        );
        format!(
            r#"{}lock_time={SHELL_NOW}
lock_holder="{holder}"
lock_holds='{holds}'
lock_entry=$(printf '%s\t%s\t%s\t%s\t%s' {head} "$lock_time" "{SHELL_CI_USER}" {json})
lock_hosts {cluster} {state} {hosts}
"#,
            include_str!("script_lock.sh")
        )
    }

    fn last_entry(&self, host: &str) -> &str {
        self.last_entries.get(host).map_or("any", String::as_str)
    }

    fn json(&self) -> String {
        serde_json::json!(self.deployment).to_string()
    }

    /// What others are told when they find the lock.
    fn holder_info(&self, process: &str, time: &str) -> String {
        let commit = self.deployment.commit.as_ref();
        let commit = commit.map(|commit| format!(", with commit {},", commit.short()));
        format!("{process}{} since {time} UTC", commit.unwrap_or_default())
    }
}

/// The marks at which the lock is refused. They may have appeared since the plan was checked.
fn blocking_marks() -> String {
    let blocking = Hold::ALL.into_iter().filter(|hold| hold.blocks_commands());
    Vec::from_iter(blocking.map(Hold::pattern)).join(" ")
}

/// This process, for whoever finds its lock.
fn current_process() -> String {
    format!(
        "{} (process {})",
        shell_expand(SHELL_ACCOUNT),
        std::process::id()
    )
}
