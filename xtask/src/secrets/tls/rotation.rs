//! What a rotation changes in the store, and how far it has come.

use std::collections::BTreeSet;

use fs_err as fs;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;

use super::super::advice::fetch_command;
use super::super::file::{put, read};
use super::authority::CERTIFICATE;
use super::store::{CURRENT, NEXT, Store};
use crate::outcome::Failure;

/// The two things that can be replaced, as the label `of` of the expiry metric has them.
pub(super) const CERTIFICATES: &str = "certificates";
pub(super) const AUTHORITY: &str = "authority";

/// The option of `rotate` that replaces one of these.
pub(super) fn option(what: &str) -> &'static str {
    match what {
        AUTHORITY => "--ca",
        _ => "--certificates",
    }
}

pub(super) const ROTATION: &str = "rotation.txt";

/// A part of a rotation. Every member is through with one before the next begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    /// Members get new certificates of the same authority.
    Renew,
    /// Members trust the next authority too.
    TrustBoth,
    /// Members get certificates of the next authority.
    Switch,
    /// Members trust only the next authority.
    TrustNext,
}

impl Phase {
    const ALL: [Self; 4] = [Self::Renew, Self::TrustBoth, Self::Switch, Self::TrustNext];

    fn as_str(self) -> &'static str {
        match self {
            Self::Renew => "renew",
            Self::TrustBoth => "trust-both",
            Self::Switch => "switch",
            Self::TrustNext => "trust-next",
        }
    }

    /// The option of `rotate` that begins its rotation.
    pub(crate) fn option(self) -> &'static str {
        option(self.replaces())
    }

    /// What its rotation replaces, in a sentence.
    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::Renew => "certificates",
            Self::TrustBoth | Self::Switch | Self::TrustNext => "CA",
        }
    }

    /// What its rotation replaces.
    pub(crate) fn replaces(self) -> &'static str {
        match self {
            Self::Renew => CERTIFICATES,
            Self::TrustBoth | Self::Switch | Self::TrustNext => AUTHORITY,
        }
    }
}

impl Store<'_> {
    /// The phase in which the rotation with this first one was interrupted. Fails if it can neither begin nor go on.
    pub(crate) fn must_allow(&self, first: Phase) -> Result<Option<Phase>, Failure> {
        let cluster = &self.plan.folder;
        if self.holders.is_empty() {
            return Err(Failure::Usage(format!(
                "no member of {cluster} has a certificate: write `.encryption(Encryption::Required)` on the cluster, and run `cargo xtask rollout {cluster}`"
            )));
        }
        if !self.folder.join(CERTIFICATE).exists() {
            let then = match self.target == Hosts.name() {
                true => format!("run `{}`", fetch_command(cluster)),
                false => "it is on the machine from which the cluster was started".to_owned(),
            };
            return Err(self.refusal(&self.folder, &format!("there is no CA: {then}")));
        }
        match self.progress()? {
            Some((begun, _)) if begun.replaces() != first.replaces() => {
                Err(Failure::Machine(format!(
                    "the rotation of the {} is unfinished: first run `{}`",
                    begun.noun(),
                    self.rotate(begun.replaces())
                )))
            }
            progress => Ok(progress.map(|(begun, _)| begun)),
        }
    }

    /// Makes or examines all certificates that a rotation hands out, before any member learns of it.
    pub(crate) fn prepare(&self, first: Phase, now: i64) -> Result<(), Failure> {
        let current = self.authority(CURRENT, false, now)?;
        if first == Phase::Renew {
            // Nobody brings certificates of a CA that Lurus made, so members would get the ones that they have.
            if current.is_plain && !current.signs {
                return Err(self.refusal(&current.folder, &self.without_key()));
            }
            return self.complete(&current, true, now);
        }
        let next = self.folder.join(NEXT);
        if !current.is_plain && !next.exists() {
            let next = self.workspace.shown(&next);
            let why = format!(
                "this CA is your own, so put the new one into {next}; if that folder is empty, Lurus creates one"
            );
            return Err(self.refusal(&current.folder, &why));
        }
        self.complete(&self.authority(NEXT, true, now)?, true, now)
    }

    /// Whether members trust the same before and after the authority is replaced.
    pub(crate) fn keeps_roots(&self, now: i64) -> Result<bool, Failure> {
        // Only the end of a rotation moves a folder, and then every member is through.
        if [CURRENT, NEXT]
            .iter()
            .any(|name| !self.folder.join(name).exists())
        {
            return Ok(true);
        }
        let roots = |name| self.authority(name, false, now).map(|own| own.roots);
        Ok(roots(CURRENT)? == roots(NEXT)?)
    }

    /// The phase of a rotation that has begun, and the members that are through with it.
    pub(crate) fn progress(&self) -> Result<Option<(Phase, BTreeSet<String>)>, Failure> {
        let path = self.folder.join(ROTATION);
        let Some(text) = read(&path)? else {
            return Ok(None);
        };
        let mut lines = text.lines();
        let first = lines.next();
        let mut phases = Phase::ALL.into_iter();
        let phase = phases.find(|phase| Some(phase.as_str()) == first);
        let phase = phase.ok_or_else(|| {
            let all = Phase::ALL.map(Phase::as_str).join(", ");
            self.refusal(
                &path,
                &format!("its first line must be one of {all}: undo the edit"),
            )
        })?;
        Ok(Some((phase, lines.map(str::to_owned).collect())))
    }

    /// Remembers what [`Store::progress`] returns.
    pub(crate) fn record(&self, phase: Phase, done: &BTreeSet<String>) -> Result<(), Failure> {
        let done: String = done.iter().map(|member| format!("{member}\n")).collect();
        put(
            &self.folder.join(ROTATION),
            &format!("{}\n{done}", phase.as_str()),
        )
        .map(drop)
    }

    /// Ends a rotation. Each of its moves may be the last before an interruption.
    pub(crate) fn finish(&self) -> Result<(), Failure> {
        let [former, current, next] = ["former", CURRENT, NEXT].map(|name| self.folder.join(name));
        let is_replaced = matches!(self.progress()?, Some((Phase::TrustNext, _)));
        if is_replaced && next.exists() {
            if current.exists() {
                if former.exists() {
                    fs::remove_dir_all(&former)?;
                }
                fs::rename(&current, former)?;
            }
            fs::rename(next, current)?;
        }
        Ok(fs::remove_file(self.folder.join(ROTATION))?)
    }
}
