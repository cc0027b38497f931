//! Compares a cluster's folder on a host with the one that this clone has for it: generated files, secrets and certificates.
//!
//! A difference in secrets does not say which side is right, so no hint for it replaces those of the host.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::file_tree::digest;
use lurus_spec::plan::Plan;
use lurus_spec::targets::CertificateHolder;
use lurus_spec::targets::compose::FILLED_SECRETS_DIR;
use walkdir::WalkDir;

use super::{Finding, Kind, abbreviate, rollout_command};
use crate::observe::facts::HostFacts;
use crate::system::outcome::Failure;
use crate::system::stray_files::is_stray;

const SECRETS_FILE: &str = ".env";
/// `rollout` puts this file of the whole cluster beside those of each host.
const SETTINGS_FILE: &str = "settings.txt";

/// The folder that this clone has for a host.
#[derive(Debug, Default)]
pub(super) struct Folder {
    /// The digest of each file, by its path in the folder.
    pub(super) files: BTreeMap<String, String>,
    /// The digest of each line of its `.env`, by the name of the variable.
    pub(super) secrets: BTreeMap<String, String>,
}

impl Folder {
    pub(super) fn read(folder: &Utf8Path) -> Result<Self, Failure> {
        let mut read = Self::default();
        for entry in WalkDir::new(folder) {
            let entry = entry?;
            if entry.file_type().is_file() && !is_stray(entry.path()) {
                let path = entry.path().strip_prefix(folder)?.display().to_string();
                let bytes = fs::read(entry.path())?;
                if path == SECRETS_FILE {
                    read.secrets = line_digests(&String::from_utf8_lossy(&bytes));
                }
                read.files.insert(path, digest(&bytes));
            }
        }
        Ok(read)
    }

    /// The secrets and certificates that both sides have, with different contents.
    pub(super) fn secret_drift(&self, plan: &Plan, host: &str, facts: &HostFacts) -> Vec<Finding> {
        let cluster = &plan.folder;
        let fetch = format!("cargo xtask secrets fetch {cluster}");
        let mut findings = Vec::new();
        let mut found = |message: String, fix_commands: Vec<String>| {
            let kind = Kind::Drifted;
            findings.push(Finding {
                subject: None,
                kind,
                message,
                fix_commands,
            });
        };
        let values = conflicts(&self.secrets, &facts.secrets);
        if !values.is_empty() {
            let message = format!(
                "{host} has other values than this clone: {}; if you changed them here, run `cargo xtask secrets rotate {cluster} NAME --on hosts` for each, or a rollout for a third-party value; otherwise run `git pull`, or, if they are not sealed, copy those of the hosts",
                abbreviate(&values)
            );
            found(message, vec![fetch.clone()]);
        }
        let mut files = conflicts(&self.files, &facts.files);
        files.retain(|path| is_certificate(path));
        if files.iter().any(|path| path.ends_with("/ca.crt")) {
            let message = format!(
                "{host} trusts another CA than this clone has; run `git pull`, or, if the secrets are not sealed, copy those of the hosts"
            );
            found(message, vec![fetch]);
        } else if !files.is_empty() {
            let message = format!(
                "{host} has other certificates than this clone: {}; if they were renewed on another machine, run `git pull`, or `{fetch}` if they are not sealed; if here, run `cargo xtask rollout {cluster}`",
                abbreviate(&files)
            );
            found(message, Vec::new());
        }
        findings
    }

    /// The files that a rollout would add, replace or delete, without those that [`secret_drift`](Self::secret_drift) reports.
    pub(super) fn drift(&self, plan: &Plan, host: &str, facts: &HostFacts) -> Option<Finding> {
        let remote = &facts.files;
        let has_other_values = !conflicts(&self.secrets, &facts.secrets).is_empty();
        let mut others = conflicts(&self.files, &facts.files);
        others.retain(|path| is_certificate(path));
        let changed = self.files.iter().filter(|(path, local)| {
            let is_reported = others.contains(&path.as_str())
                || ((*path == SECRETS_FILE || path.starts_with(FILLED_SECRETS_DIR)) && has_other_values)
                // It follows from the certificates.
                || (path.ends_with(CertificateHolder::EXPIRY_FILE) && !others.is_empty());
            remote.get(path.as_str()) != Some(*local) && !is_reported
        });
        let deployed_files = facts.mark_text("brought").lines();
        let deployed_files = deployed_files.map(|path| path.trim_start_matches("./"));
        let stale = deployed_files.filter(|path| {
            // A clone without secrets can compare all other files.
            let is_private = *path == SECRETS_FILE || path.starts_with("provided/");
            let is_wanted = self.files.contains_key(*path) || *path == SETTINGS_FILE;
            remote.contains_key(*path) && !is_wanted && !is_private
        });
        let differ: BTreeSet<&str> = stale.chain(changed.map(|(path, _)| &**path)).collect();
        let differ = Vec::from_iter(differ);
        (!differ.is_empty()).then(|| Finding {
            subject: None,
            kind: Kind::Drifted,
            message: format!(
                "files on {host} differ from the committed ones: {}",
                abbreviate(&differ)
            ),
            fix_commands: rollout_command(plan),
        })
    }
}

fn is_certificate(path: &str) -> bool {
    path.starts_with("provided/")
        && !path.starts_with(FILLED_SECRETS_DIR)
        && !path.ends_with(CertificateHolder::EXPIRY_FILE)
}

/// The names that have one digest here and another on the host.
fn conflicts<'h>(
    local: &'h BTreeMap<String, String>,
    remote: &BTreeMap<String, String>,
) -> Vec<&'h str> {
    let local = local.iter().map(|(name, sum)| (name.as_str(), sum));
    let other = local.filter(|(name, sum)| remote.get(*name).is_some_and(|remote| remote != *sum));
    other.map(|(name, _)| name).collect()
}

/// The digest of each line of a `.env`, by the name of its variable, as a host computes them.
pub(crate) fn line_digests(text: &str) -> BTreeMap<String, String> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let digests = lines.filter_map(|line| {
        let (name, _) = line.split_once('=')?;
        Some((name.to_owned(), digest(line.as_bytes())))
    });
    digests.collect()
}
