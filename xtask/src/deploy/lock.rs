//! The lock on each host that keeps two people from changing a cluster at the same time. It is a file, so it outlives a reboot.

use std::process::Command;

use lurus_spec::ir::Plan;
use lurus_spec::targets::hosts::{Hosts, quoted};

use super::runner::Shell;
use super::session::refuse;
use crate::outcome::Failure;
use crate::remote::each;
use crate::terminal::{WARNING, eprint};

pub(crate) struct HostLock<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) shell: &'a Shell<'a>,
    /// None for `local`.
    pub(crate) hosts: Vec<&'a str>,
}

impl HostLock<'_> {
    /// Does the work while this process has the lock on all hosts.
    pub(crate) fn during<T>(
        &self,
        work: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        self.take()?;
        let done = work();
        self.release(&self.hosts);
        done
    }

    fn take(&self) -> Result<(), Failure> {
        let (state, cluster) = (Hosts::state_folder(self.plan), &self.plan.folder);
        let by = format!("{}{}", me(), self.commit());
        let taken = each(&self.hosts, |host| {
            let lock = quoted(&["lock", &state, host, &by]);
            match self.shell.ask(&lock) {
                Err(holder) if is_abandoned(&holder) => {
                    self.shell.ask(&format!("unlock {state} {host} && {lock}"))
                }
                other => other,
            }
        });
        let (mut own, mut refused) = (Vec::new(), Vec::new());
        for (host, taken) in self.hosts.iter().zip(taken) {
            match taken {
                Ok(_) => own.push(*host),
                Err(by) if by.contains(" (process ") => refused.push(format!(
                    "{host} is locked by {by}; if that has ended, `cargo xtask rollout {cluster} --unlock` removes the lock"
                )),
                Err(why) => refused.push(format!("{host} cannot be locked: {why}")),
            }
        }
        if !refused.is_empty() {
            self.release(&own);
        }
        refuse(refused)
    }

    /// Removes the lock from these hosts, whoever has it.
    pub(crate) fn release(&self, hosts: &[&str]) {
        let state = Hosts::state_folder(self.plan);
        let freed = each(hosts, |host| {
            self.shell.ask(&format!("unlock {state} {host}"))
        });
        for (host, freed) in hosts.iter().zip(freed) {
            if let Err(why) = freed {
                eprint(&format!(
                    "{WARNING}warning:{WARNING:#} {host} keeps its lock, {state}/lock: {why}\n"
                ));
            }
        }
    }

    /// The lines with which a script takes the same lock, and releases it however it ends.
    pub(super) fn script(&self) -> String {
        if self.hosts.is_empty() {
            return String::new();
        }
        let (state, cluster) = (Hosts::state_folder(self.plan), &self.plan.folder);
        let (hosts, commit) = (self.hosts.join(" "), self.commit());
        format!(
            r#"locked=
trap 'for host in $locked; do unlock {state} "$host" || true; done' EXIT
trap 'exit 1' HUP INT TERM
for host in {hosts}; do
    lock {state} "$host" "$(id -un) on $(uname -n) (process $$){commit}" || {{
        echo "nothing was changed: $host cannot be locked; if the rollout named above has ended, run: cargo xtask rollout {cluster} --unlock" >&2
        exit 1
    }}
    locked="$locked $host"
done
"#
        )
    }

    /// What is deployed, for whoever finds the lock.
    fn commit(&self) -> String {
        let commit = self.shell.ask("git rev-parse --short HEAD");
        let commit = commit.map(|commit| format!(", with commit {},", commit.trim()));
        commit.unwrap_or_default()
    }
}

/// What a line prints in a shell of this machine; `None` if it fails. macOS has neither /proc nor /etc/hostname.
fn here(line: &str) -> Option<String> {
    let output = Command::new("sh").args(["-c", line]).output().ok()?;
    let printed = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    output.status.success().then_some(printed)
}

/// Who takes the lock, for whoever finds it.
fn me() -> String {
    let who = here(r#"echo "$(id -un) on $(uname -n)""#);
    let who = who.unwrap_or_else(|| "somebody".to_owned());
    format!("{who} (process {})", std::process::id())
}

/// Whether a lock is of this user and machine, and its process has ended.
pub(crate) fn is_abandoned(lock: &str) -> bool {
    let me = me();
    let (who, process) = lock.split_once(" (process ").unwrap_or((lock, ""));
    let is_same = me
        .rsplit_once(" (process ")
        .is_some_and(|(me, _)| me == who);
    let process = process.split(')').next().unwrap_or_default();
    let has_ended = |process: u32| here(&format!("! kill -0 {process}")).is_some();
    is_same && process.parse().is_ok_and(has_ended)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lock_whose_process_has_ended_here_is_taken_over() {
        let lock = format!("{}, with commit 1f2e3d4, since 2026-12-25 23:00 UTC", me());
        let other = format!("process {}", here("echo $$").unwrap());
        let ended = lock.replace(&format!("process {}", std::process::id()), &other);
        assert!(!is_abandoned(&lock) && is_abandoned(&ended));
        assert!(!is_abandoned(&format!("other-{ended}")));
    }
}
