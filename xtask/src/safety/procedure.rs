//! What keeps a procedure from beginning, resuming or being abandoned.

use lurus_spec::plan::Plan;

use crate::observe::journal::{Journal, Journals};
use crate::system::outcome::{Failure, refuse};

pub(crate) fn ensure_unlocked(plan: &Plan, journals: &Journals) -> Result<(), Failure> {
    let cluster = &plan.folder;
    refuse(Vec::from_iter(journals.lock_holder.iter().map(|holder| {
        format!(
            "{cluster} is being changed by {holder}; if that has ended, \
             `cargo xtask rollout {cluster} --unlock` removes the lock"
        )
    })))
}

pub(crate) fn ensure_skipped_are_down(
    journals: &Journals,
    skipped: &[String],
) -> Result<(), Failure> {
    let answering = skipped.iter().filter(|&host| {
        let is_absent = journals.absent_hosts.iter().any(|(down, _)| down == host);
        journals.deployed_hosts.contains(host) && !is_absent
    });
    refuse(Vec::from_iter(answering.map(|host| {
        format!("{host} answers, and its members would keep running: leave `--without {host}` out")
    })))
}

/// Refuses to resume a run unless the command continues it, and this checkout has its steps.
pub(crate) fn ensure_resumable(
    unfinished: &Journal,
    is_same_run: bool,
    has_its_steps: bool,
) -> Result<(), Failure> {
    refuse(match (is_same_run, has_its_steps) {
        (true, true) => Vec::new(),
        (false, _) => vec![unfinished.refusal()],
        (true, false) => vec![format!(
            "{}, but this checkout has other steps for it: use the commit with which it began; \
             or add `--abandon`, which undoes nothing, and begin again",
            unfinished.summary()
        )],
    })
}

/// The guard of an abandoned restore is lifted only `anyway`.
pub(crate) fn may_lift(abandoned: &Journal, anyway: bool) -> Result<(), Failure> {
    refuse(Vec::from_iter((!anyway).then(|| abandoned.consequences())))
}

/// Refuses steps on these hosts, each of which has a sentence about its absence.
pub(crate) fn ensure_reachable(absent: &[(String, String)], advice: &str) -> Result<(), Failure> {
    let sentences = absent.iter().map(|(_, why)| why.clone());
    refuse(sentences.collect()).map_err(|failure| failure.with_advice(advice))
}
