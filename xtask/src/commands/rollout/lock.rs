//! The lock on each host that keeps two people from rolling out at the same time.

use std::collections::BTreeMap;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::targets::hosts::{Hosts, quoted};

use super::there::There;
use super::{Rollout, refuse};
use crate::outcome::Failure;
use crate::remote::each;
use crate::terminal::{WARNING, eprint};

impl Rollout<'_> {
    /// Keeps others from rolling out at the same time.
    pub(super) fn lock(&self, hosts: &BTreeMap<String, There>) -> Result<(), Failure> {
        let folder = format!("{}/lock", Hosts::rollout_folder(self.plan));
        let commit = self.shell().ask("git rev-parse --short HEAD");
        let commit = commit.map(|commit| format!(", with commit {},", commit.trim()));
        let by = quoted(&[&me(), &commit.unwrap_or_default()]);
        let names: Vec<(&String, &There)> = hosts.iter().collect();
        let taken = each(&names, |(host, there)| {
            // Of a run on this machine that does not live any more.
            let again = if there.lock.is_empty() {
                ""
            } else {
                "rm -rf \"$l\"; "
            };
            let typed = format!(
                "l={folder}; {again}mkdir -p \"$(dirname \"$l\")\" && mkdir \"$l\" 2>/dev/null && printf '%s%s since %s\\n' {by} \"$(date -u '+%F %R UTC')\" > \"$l/by\" || {{ cat \"$l/by\"; exit 1; }}"
            );
            let line = format!("ssh {host} {}", quoted(&[&typed]));
            self.shell().ask(&line).map_err(|why| (host.as_str(), why))
        });
        let refused = taken.iter().filter_map(|taken| taken.as_ref().err());
        let refused: Vec<String> = refused
            .map(|(host, by)| format!("{host} is locked by {by}"))
            .collect();
        if refused.is_empty() {
            return Ok(());
        }
        let own = names.iter().zip(&taken).filter(|(_, taken)| taken.is_ok());
        self.unlock(own.map(|((host, _), _)| host.as_str()))?;
        refuse(refused)
    }

    pub(super) fn unlock<'h>(&self, hosts: impl Iterator<Item = &'h str>) -> Result<(), Failure> {
        let folder = format!("{}/lock", Hosts::rollout_folder(self.plan));
        let hosts: Vec<&str> = hosts.collect();
        let freed = each(&hosts, |host| {
            self.shell().ask(&format!("ssh {host} rm -rf {folder}"))
        });
        for (host, why) in hosts
            .iter()
            .zip(freed)
            .filter_map(|(host, freed)| Some((host, freed.err()?)))
        {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} {host} keeps its lock, {folder}: {why}\n"
            ));
        }
        Ok(())
    }
}

/// Who rolls out, for whoever finds the lock.
fn me() -> String {
    let name = |names: &[&str]| names.iter().find_map(|name| std::env::var(name).ok());
    let user = name(&["USER", "LOGNAME"]).unwrap_or_else(|| "somebody".to_owned());
    let machine = fs::read_to_string("/etc/hostname").unwrap_or_default();
    let machine = machine.trim();
    format!("{user} on {machine} (process {})", std::process::id())
}

/// Whether a lock is of this user and machine, and its process has ended.
pub(super) fn is_own(lock: &str) -> bool {
    let me = me();
    let (who, process) = lock.split_once(" (process ").unwrap_or((lock, ""));
    let is_same = me
        .rsplit_once(" (process ")
        .is_some_and(|(me, _)| me == who);
    let process = process.split(')').next().unwrap_or_default();
    is_same && !process.is_empty() && !Utf8Path::new("/proc").join(process).exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lock_whose_process_has_ended_here_is_taken_over() {
        let lock = format!("{}, with commit 1f2e3d4, since 2026-12-25 23:00 UTC", me());
        let ended = lock.replace(&format!("process {}", std::process::id()), "process 0");
        assert!(!is_own(&lock) && is_own(&ended));
        assert!(!is_own(&format!("other-{ended}")));
    }
}
