//! The dangers that somebody has allowed, in `consent/CLUSTER/` beside the generated files.
//!
//! Each consent is a file of its own, so branches merge, and a revert takes it away. No generated file depends on one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::file_tree::digest;
use lurus_spec::settings::Record;
use walkdir::WalkDir;

use super::term::{DangerKey, Edit};
use super::undeployed::{MARK, was_removed};
use super::{Allowed, Danger};
use crate::repo::commit::Commit;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

const HEADER: &str =
    "# Written by `cargo xtask gen --allow-danger`. It lets `rollout` make this change.\n";

/// One file.
#[derive(Debug, Default)]
struct Consent {
    terms: BTreeSet<DangerKey>,
    /// The edits that led to its effects. Reverting them withdraws it.
    causes: Vec<Edit>,
    reason: Option<String>,
}

impl Consent {
    fn read(path: &Utf8Path) -> Result<Self, Failure> {
        let mut consent = Self::default();
        for (number, line) in (1..).zip(fs::read_to_string(path)?.lines()) {
            let invalid = || {
                Failure::Machine(format!(
                    "{path}:{number}: `gen --allow-danger` writes no such line: restore the file from git, or delete it"
                ))
            };
            match line.split_once(' ') {
                Some(("allow", term)) => {
                    consent.terms.insert(term.parse().map_err(|_| invalid())?);
                }
                Some(("cause", edit)) => {
                    consent.causes.push(Edit::parse(edit).ok_or_else(invalid)?)
                }
                Some(("reason", reason)) => consent.reason = Some(reason.to_owned()),
                _ if line.trim().is_empty() || line.starts_with('#') => {}
                _ => return Err(invalid()),
            }
        }
        Ok(consent)
    }

    fn text(&self) -> String {
        let mut text = HEADER.to_owned();
        text.extend(self.terms.iter().map(|term| format!("allow {term}\n")));
        text.extend(self.causes.iter().map(|edit| format!("cause {edit}\n")));
        text.extend(self.reason.iter().map(|why| format!("reason {why}\n")));
        text
    }

    fn is_obsolete(&self, compiled: &Compiled) -> bool {
        let record = &compiled.record;
        let is_reverted =
            !self.causes.is_empty() && self.causes.iter().all(|edit| edit.is_reverted(record));
        self.terms.iter().all(|term| match term {
            DangerKey::Setting(edit) => edit.is_obsolete(record),
            DangerKey::Effect(_) => is_reverted,
            DangerKey::Abandoned => compiled.name.as_str() == compiled.deployed_name(),
        })
    }
}

/// All files, by path. The folder of a cluster has the name that its machines use, so it survives a renaming.
#[derive(Debug, Default)]
pub(crate) struct Consents {
    files: BTreeMap<Utf8PathBuf, Consent>,
    /// The clusters that had never been deployed at the commit that is compared with.
    undeployed: BTreeSet<String>,
}

impl Consents {
    pub(crate) fn folder(generated: &Utf8Path) -> Utf8PathBuf {
        generated.with_file_name("consent")
    }

    pub(crate) fn read(generated: &Utf8Path) -> Result<Self, Failure> {
        let (folder, mut all) = (Self::folder(generated), Self::default());
        if !folder.is_dir() {
            return Ok(all);
        }
        for entry in WalkDir::new(folder).min_depth(2).max_depth(2) {
            let entry = entry.map_err(std::io::Error::from)?;
            let path = Utf8PathBuf::try_from(entry.into_path())?;
            let is_hidden = path.file_name().is_some_and(|name| name.starts_with('.'));
            if path.extension() == Some("allow") && !is_hidden {
                let consent = Consent::read(&path)?;
                all.files.insert(path, consent);
            }
        }
        Ok(all)
    }

    /// Those that were given since a commit. Without one there are none, because `gen` asks for every danger that it would write.
    pub(crate) fn given_since(
        workspace: &Workspace,
        base: Option<&Commit>,
    ) -> Result<Self, Failure> {
        let generated = &workspace.generated;
        let Some(base) = base else {
            return Ok(Self::default());
        };
        let (folder, mut all) = (Self::folder(generated), Self::read(generated)?);
        for (path, ..) in Commit::find(&folder, &base.revision)?.files()? {
            all.files.remove(&folder.join(path.as_str()));
            if let Some((cluster, MARK)) = path.as_str().split_once('/')
                && !was_removed(generated, cluster, &base.revision)
            {
                all.undeployed.insert(cluster.to_owned());
            }
        }
        Ok(all)
    }

    pub(super) fn was_undeployed(&self, cluster: &str) -> bool {
        self.undeployed.contains(cluster)
    }

    fn for_cluster<'c>(
        &'c self,
        cluster: &'c str,
    ) -> impl Iterator<Item = (&'c Utf8PathBuf, &'c Consent)> {
        let all = self.files.iter();
        all.filter(move |(path, _)| path.parent().and_then(Utf8Path::file_name) == Some(cluster))
    }

    /// The hosts on which a cluster was allowed to leave a volume behind, each with that volume.
    pub(crate) fn abandoned_volumes<'c>(
        &'c self,
        cluster: &'c str,
    ) -> impl Iterator<Item = (&'c str, &'c str)> {
        let terms = self
            .for_cluster(cluster)
            .flat_map(|(_, consent)| &consent.terms);
        terms.filter_map(|term| {
            let DangerKey::Effect(text) = term else {
                return None;
            };
            let text = text.strip_circumfix("hosts/", " any more")?;
            text.split_once(": nothing uses volume ")
        })
    }

    /// Marks the dangers of a cluster that are allowed. `record` has its described settings.
    pub(crate) fn apply(&self, cluster: &str, record: &Record, dangers: &mut [Danger]) {
        let cluster_consents =
            Vec::from_iter(self.for_cluster(cluster).map(|(_, consent)| consent));
        for danger in dangers {
            let used = danger.terms.iter().map(|term| match term {
                DangerKey::Setting(edit) => shortest_consent_chain(&cluster_consents, edit, record),
                DangerKey::Effect(_) | DangerKey::Abandoned => {
                    let found = cluster_consents
                        .iter()
                        .find(|consent| consent.terms.contains(term));
                    found.map(|consent| vec![*consent])
                }
            });
            danger.allowed = used.collect::<Option<Vec<_>>>().map(|used| {
                let used = used.into_iter().flatten();
                let mut reasons = Vec::from_iter(
                    used.filter_map(|cluster_consents| cluster_consents.reason.as_deref()),
                );
                reasons.dedup();
                Allowed {
                    reason: (!reasons.is_empty()).then(|| reasons.join("; ")),
                }
            });
        }
    }

    /// What the files allow beyond these dangers, each after its folder and with its reason.
    pub(crate) fn unused(&self, dangers: &[Danger]) -> Vec<String> {
        let allowed = dangers.iter().filter(|danger| danger.allowed.is_some());
        let used = BTreeSet::from_iter(allowed.flat_map(|danger| {
            danger
                .terms
                .iter()
                .map(|term| (danger.cluster.as_str(), term))
        }));
        let mut lines = Vec::new();
        for (path, consent) in &self.files {
            let cluster = path
                .parent()
                .and_then(Utf8Path::file_name)
                .unwrap_or_default();
            let reason = consent.reason.as_deref().unwrap_or("no reason given");
            for term in &consent.terms {
                if !used.contains(&(cluster, term)) {
                    lines.push(format!("{cluster}: {term} ({reason})"));
                }
            }
        }
        lines
    }

    /// The files whose changes the description has undone.
    pub(crate) fn obsolete_files(&self, compiled: &Compiled) -> Vec<Utf8PathBuf> {
        let consents = self.for_cluster(compiled.deployed_name());
        let obsolete = consents.filter(|(_, consent)| consent.is_obsolete(compiled));
        obsolete.map(|(path, _)| path.clone()).collect()
    }

    /// Writes a file for each setting, and one for all other terms. Returns their paths.
    pub(crate) fn write(
        folder: &Utf8Path,
        terms: &BTreeSet<DangerKey>,
        causes: &[Edit],
        reason: Option<&str>,
    ) -> Result<Vec<Utf8PathBuf>, Failure> {
        let mut files: BTreeMap<Option<&Edit>, Consent> = BTreeMap::new();
        for term in terms {
            let edit = match term {
                DangerKey::Setting(edit) => Some(edit),
                DangerKey::Effect(_) | DangerKey::Abandoned => None,
            };
            files.entry(edit).or_default().terms.insert(term.clone());
        }
        let mut written = Vec::new();
        for (edit, mut consent) in files {
            consent.reason = reason.map(|reason| reason.replace(char::is_control, " "));
            if edit.is_none() {
                consent.causes = causes.to_vec();
            }
            let about = match edit.or(causes.first()) {
                Some(edit) => format!("{} {}", edit.subject, edit.option),
                None => "data".to_owned(),
            };
            let about = about
                .trim()
                .replace(|c: char| !c.is_ascii_alphanumeric(), "-");
            let text = consent.text();
            let mut hash = digest(text.as_bytes());
            let path = |hash: &str| folder.join(format!("{about}-{hash:.8}.allow"));
            // A change that is allowed again gets a new file, so that its pull request has one.
            while path(&hash).exists() {
                hash = digest(hash.as_bytes());
            }
            fs::create_dir_all(folder)?;
            fs::write(path(&hash), text)?;
            written.push(path(&hash));
        }
        Ok(written)
    }
}

/// The fewest consents that lead from the old value to the new one, with only harmless edits between them.
fn shortest_consent_chain<'c>(
    all: &[&'c Consent],
    wanted: &Edit,
    record: &Record,
) -> Option<Vec<&'c Consent>> {
    let mut unused = Vec::new();
    for &consent in all {
        for term in &consent.terms {
            if let DangerKey::Setting(edit) = term
                && (&edit.subject, &edit.option) == (&wanted.subject, &wanted.option)
            {
                unused.push((edit, consent));
            }
        }
    }
    // The consent to this very change has the reason that fits best.
    unused.sort_by_key(|(edit, _)| *edit != wanted);
    let mut reached = VecDeque::from([(&wanted.before, Vec::new())]);
    while let Some((value, used)) = reached.pop_front() {
        let next = unused.extract_if(.., |(edit, _)| {
            wanted.is_harmless(record, value, &edit.before)
        });
        for (edit, consent) in next {
            let mut used = used.clone();
            used.push(consent);
            if wanted.is_harmless(record, &edit.after, &wanted.after) {
                return Some(used);
            }
            reached.push_back((&edit.after, used));
        }
    }
    None
}
