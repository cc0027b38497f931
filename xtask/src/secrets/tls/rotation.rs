//! What a rotation changes in the store, and how far it has come.

use std::collections::BTreeSet;

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::CertificateHolder;
use lurus_spec::targets::hosts::Hosts;

use super::super::advice::fetch_command;
use super::super::file::{read, write_private};
use super::ca::{CERTIFICATE_FILE, CertificateAuthority};
use super::store::{CA, CERTIFICATES, CURRENT_DIR, NEXT_DIR, Store};
use super::sync_folder;
use crate::planner::rotation::certificates::{Phase, StoredState};
use crate::system::outcome::Failure;

pub(super) const ROTATION_FILE: &str = "rotation.txt";
/// A line of that file, among the members: the phase has handed out weak certificates before.
const WEAK_MARKER: &str = "# repeated because of weak certificates";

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
            Self::TrustBoth | Self::Switch | Self::TrustNext => CA,
        }
    }
}

/// The files that the canary's copy had before its trial.
pub(crate) struct CanaryBackup {
    copy: Utf8PathBuf,
    old: Vec<(&'static str, String)>,
}

impl CanaryBackup {
    pub(crate) fn undo(self) -> Result<(), Failure> {
        sync_folder(&self.copy, &self.old, false).map(drop)
    }
}

impl Store<'_> {
    /// What the rotation with this first phase has to know. Fails if it can neither begin nor go on.
    pub(crate) fn rotation_state(&self, first: Phase, now: i64) -> Result<StoredState, Failure> {
        let cluster = &self.plan.folder;
        if self.holders.is_empty() {
            return Err(Failure::Usage(format!(
                "no member of {cluster} has a certificate: write `.encryption(Encryption::Required)` on the cluster, and run `cargo xtask rollout {cluster}`"
            )));
        }
        if !self.folder.join(CERTIFICATE_FILE).exists() {
            let next_step = match self.target == Hosts.name() {
                true => format!("run `{}`", fetch_command(cluster)),
                false => "it is on the machine from which the cluster was started".to_owned(),
            };
            return Err(self.refusal(&self.folder, &format!("there is no CA: {next_step}")));
        }
        match self.progress()? {
            Some((begun, _)) if begun.replaces() != first.replaces() => {
                Err(Failure::Machine(format!(
                    "the rotation of the {} is unfinished: first run `{}`",
                    begun.noun(),
                    self.rotate_command(begun.replaces())
                )))
            }
            progress => Ok(StoredState {
                has_expired: self
                    .earliest_expiry(now)?
                    .is_some_and(|(_, expires_at)| expires_at <= now),
                has_served_weak: self.has_served_weak(now)?,
                // `prepare` creates a next CA that is missing, and says what is wrong with another.
                has_same_roots: (progress.is_some() || self.folder.join(NEXT_DIR).exists())
                    && self.has_same_roots(now).unwrap_or(false),
                progress,
            }),
        }
    }

    /// Makes or examines all certificates that a rotation hands out, before any member learns of it.
    pub(crate) fn prepare(&self, first: Phase, now: i64) -> Result<(), Failure> {
        if first == Phase::Renew {
            return self.issue_missing(&self.issuer(first, now)?, true, now);
        }
        let current = self.load_ca(CURRENT_DIR, false, now)?;
        let next = self.folder.join(NEXT_DIR);
        if !current.is_unconstrained && !next.exists() {
            let next = self.workspace.display_path(&next);
            let why = format!(
                "this CA is your own, so put the new one into {next}; if that folder is empty, Lurus creates one"
            );
            return Err(self.refusal(&current.folder, &why));
        }
        let mut ca = self.load_ca(NEXT_DIR, true, now)?;
        // No member trusts it yet.
        if ca.is_unconstrained && ca.weakness.is_some() {
            ca = CertificateAuthority::create(&next, self.plan.cluster.as_str(), now)?;
        }
        self.issue_missing(&ca, true, now)
    }

    /// The CA whose certificates members get in a phase.
    fn issuer(&self, phase: Phase, now: i64) -> Result<CertificateAuthority, Failure> {
        let name = if phase == Phase::Renew {
            CURRENT_DIR
        } else {
            NEXT_DIR
        };
        let ca = self.load_ca(name, false, now)?;
        // Nobody brings certificates of a CA that Lurus made, so members would get the ones that they have.
        if ca.is_unconstrained && !ca.can_sign {
            return Err(self.refusal(&ca.folder, &self.missing_key_advice()));
        }
        Ok(ca)
    }

    /// Puts a certificate like those of this phase into one member's copy. The store
    /// does not keep it, so no other command can hand it out.
    pub(crate) fn begin_canary(
        &self,
        phase: Phase,
        holder: &CertificateHolder<'_>,
        now: i64,
    ) -> Result<CanaryBackup, Failure> {
        let ca = self.issuer(phase, now)?;
        if phase == Phase::Renew {
            self.ensure_not_expiring(&ca, now)?;
        }
        // Provided certificates have to pass all checks of a renewal first.
        self.issue_missing(&ca, !ca.can_sign, now)?;
        let new = ca.canary_files(holder.name.as_str(), &holder.names, now)?;
        let (copy, mut old) = (self.copy_of(holder), Vec::new());
        for (name, _) in &new {
            old.extend(read(&copy.join(name))?.map(|text| (*name, text)));
        }
        sync_folder(&copy, &new, false)?;
        Ok(CanaryBackup { copy, old })
    }

    /// Forgets which members are through with the current phase, if it has given them certificates that turned out weak.
    pub(super) fn repeat_phase(&self) -> Result<(), Failure> {
        match self.progress()? {
            None | Some((Phase::TrustBoth, _)) => Ok(()),
            Some((phase, _)) => self.record_progress(phase, &[WEAK_MARKER.to_owned()].into()),
        }
    }

    /// Whether members may have loaded weak certificates.
    pub(crate) fn has_served_weak(&self, now: i64) -> Result<bool, Failure> {
        if self
            .progress()?
            .is_some_and(|(_, done)| done.contains(WEAK_MARKER))
        {
            return Ok(true);
        }
        match self.active_ca(now)? {
            Some(ca) => Ok(!self.weak_members(&ca, now)?.is_empty()),
            None => Ok(false),
        }
    }

    /// Begins or resumes a phase: updates the members' copies, and returns who is through with it.
    pub(crate) fn enter_phase(&self, phase: Phase, now: i64) -> Result<BTreeSet<String>, Failure> {
        let (begun, mut done) = self.progress()?.unwrap_or((phase, BTreeSet::new()));
        done.retain(|line| begun == phase || line == WEAK_MARKER);
        self.record_progress(phase, &done)?;
        self.provide(now)?;
        Ok(self.progress()?.map_or(done, |(_, done)| done))
    }

    /// Whether members trust the same before and after the authority is replaced.
    pub(crate) fn has_same_roots(&self, now: i64) -> Result<bool, Failure> {
        // Only the end of a rotation moves a folder, and then every member is through.
        if [CURRENT_DIR, NEXT_DIR]
            .iter()
            .any(|name| !self.folder.join(name).exists())
        {
            return Ok(true);
        }
        let roots = |name| self.load_ca(name, false, now).map(|own| own.roots);
        Ok(roots(CURRENT_DIR)? == roots(NEXT_DIR)?)
    }

    /// The phase of a rotation that has begun, and the members that are through with it.
    pub(crate) fn progress(&self) -> Result<Option<(Phase, BTreeSet<String>)>, Failure> {
        let path = self.folder.join(ROTATION_FILE);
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
    pub(crate) fn record_progress(
        &self,
        phase: Phase,
        done: &BTreeSet<String>,
    ) -> Result<(), Failure> {
        let done: String = done.iter().map(|member| format!("{member}\n")).collect();
        write_private(
            &self.folder.join(ROTATION_FILE),
            &format!("{}\n{done}", phase.as_str()),
        )
        .map(drop)
    }

    /// Ends a rotation. Each of its moves may be the last before an interruption.
    pub(crate) fn finish(&self) -> Result<(), Failure> {
        let [former, current, next] =
            ["former", CURRENT_DIR, NEXT_DIR].map(|name| self.folder.join(name));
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
        Ok(fs::remove_file(self.folder.join(ROTATION_FILE))?)
    }
}
