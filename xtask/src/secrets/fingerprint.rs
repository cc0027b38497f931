//! Keeps a clone from replacing unsealed secrets, without asking the cluster: `secrets/CLUSTER.fingerprint` is committed.
//!
//! It has one digest of all generated secrets together, so a weak value cannot be guessed by itself, and one of each CA certificate.
//! A clone notes each line that has matched its own secrets. It may replace those lines, as after a rotation or a revert, and no others.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::file_tree::digest;

use super::advice::fetch_command;
use super::declared::declared_secrets;
use super::file::{parent, read, remove_with_folders, write_private};
use super::provided::{FOLDER, create_private_dir};
use super::scope::Scope;
use super::{copies, guard, tls};
use crate::repo::commit::{Git, may_be_shared};
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

/// The lines that this clone has matched, below `provided/`.
const MATCHED_FILE: &str = "fingerprints.txt";

const HEADER: &str = "# Written by `cargo xtask secrets`. It reveals no secret, and keeps other clones from replacing them.\n";

/// The subject of the line about generated secrets. That of a CA is its target.
const PASSWORDS_SUBJECT: &str = "passwords";

/// `SUBJECT DIGEST NAME…`
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Line {
    subject: String,
    digest: String,
    names: Vec<String>,
}

/// The fingerprint of a cluster that is not sealed, and what this clone has.
pub(crate) struct Fingerprint<'a> {
    workspace: &'a Workspace,
    compiled: &'a Compiled,
    values: BTreeMap<String, String>,
    /// The CA certificate of each target that needs one.
    ca_certificates: BTreeMap<&'static str, Option<String>>,
    recorded: BTreeSet<Line>,
    matched: BTreeSet<Line>,
}

impl<'a> Fingerprint<'a> {
    pub(crate) fn read(workspace: &'a Workspace, compiled: &'a Compiled) -> Result<Self, Failure> {
        let folder = guard::secrets_dir(workspace, compiled);
        let mut ca_certificates = BTreeMap::new();
        for files in tls::sealed_files(workspace, compiled) {
            ca_certificates.insert(files.store.target, read(&folder.join(&files.ca))?);
        }
        let values = guard::values(workspace, compiled)?;
        // A clone that has lost its values is no better than a new one.
        let mut copies = copies::required_copies(compiled).into_keys();
        let has_copies = copies.any(|inside| {
            Scope::Deployed.has(&inside) && folder.join(inside).join(".env").exists()
        });
        let recorded = read(&folder.join(FOLDER).join(MATCHED_FILE))?;
        let mut recorded = parse(&recorded.unwrap_or_default());
        recorded
            .retain(|line| line.subject != PASSWORDS_SUBJECT || has_copies || !values.is_empty());
        Ok(Self {
            workspace,
            compiled,
            values,
            ca_certificates,
            recorded: parse(&read(&path(workspace, compiled))?.unwrap_or_default()),
            matched: recorded,
        })
    }

    /// Fails if the cluster has secrets for this target that this clone never had.
    pub(crate) fn ensure_matches(&self, on: Option<On>) -> Result<(), Failure> {
        let is_needed = |line: &&Line| {
            line.subject == PASSWORDS_SUBJECT || on.is_none_or(|on| on.name() == line.subject)
        };
        let foreign = self.foreign_lines().filter(is_needed);
        let foreign = foreign.map(|line| match line.subject.as_str() {
            PASSWORDS_SUBJECT => "passwords".to_owned(),
            target => format!("a CA for {target}"),
        });
        let foreign = Vec::from_iter(BTreeSet::from_iter(foreign));
        if foreign.is_empty() {
            return Ok(());
        }
        Err(self.refusal(&format!(
            "{} has {} that this clone lacks, according to {}",
            self.compiled.name,
            foreign.join(" and "),
            self.display_path()
        )))
    }

    /// Fails if a cluster without a fingerprint may run on Kubernetes, and this clone has none of its secrets. Hosts refuse other secrets
    /// by themselves, whereas `kubectl` and Flux overwrite them. COMPAT(0.6.0): a running cluster may have no fingerprint.
    pub(super) fn ensure_first_deployment(&self) -> Result<(), Failure> {
        let cluster = &self.compiled.name;
        let is_first = self.recorded.is_empty()
            && self
                .local_lines()
                .all(|line| line.subject != PASSWORDS_SUBJECT)
            && self.compiled.plans.contains_key(On::K3s.name());
        let folder = self.workspace.generated.join(cluster.as_str());
        let manifests = folder.join(On::K3s.name());
        let is_in_git = || matches!(Git(&manifests).try_run(&["rev-parse", "HEAD"]), Ok(Ok(_)));
        if is_first && is_in_git() && may_be_shared(&manifests) {
            return Err(self.refusal(&format!(
                "{cluster} may already run on Kubernetes: other clones can have its manifests, and {} is missing",
                self.display_path()
            )));
        }
        Ok(())
    }

    /// Lets this clone replace the recorded lines: those of a target whose secrets it is known to have, or else all.
    pub(crate) fn adopt(&mut self, on: Option<On>) {
        let lines = self.recorded.iter().filter(|line| {
            line.subject == PASSWORDS_SUBJECT || on.is_none_or(|on| on.name() == line.subject)
        });
        self.matched.extend(lines.cloned());
    }

    /// Records the secrets of this clone, except where another one has recorded its own.
    pub(crate) fn record(&self) -> Result<(), Failure> {
        if self.workspace.is_scratch() {
            return Ok(());
        }
        let foreign = BTreeSet::from_iter(self.foreign_lines().map(|line| line.subject.as_str()));
        let local = Vec::from_iter(
            self.local_lines()
                .filter(|line| !foreign.contains(&*line.subject)),
        );
        let (replaced, kept): (Vec<&Line>, Vec<&Line>) = (self.recorded.iter())
            .partition(|line| local.iter().any(|new| new.subject == line.subject));
        if local.is_empty() {
            return Ok(());
        }
        let provided = guard::secrets_dir(self.workspace, self.compiled).join(FOLDER);
        create_private_dir(&provided, &provided)?;
        let recorded = self.matched.iter().chain(replaced).chain(&local);
        write_private(&provided.join(MATCHED_FILE), &text(recorded))?;
        let lines = BTreeSet::from_iter(kept.into_iter().chain(&local));
        if lines.iter().copied().ne(&self.recorded) {
            let path = path(self.workspace, self.compiled);
            fs::create_dir_all(parent(&path))?;
            fs::write(path, format!("{HEADER}{}", text(lines)))?;
            eprint(&format!(
                "{WARNING}commit{WARNING:#} {}: it keeps other clones from replacing these secrets\n",
                self.display_path()
            ));
        }
        Ok(())
    }

    /// The lines of what this clone has.
    fn local_lines(&self) -> impl Iterator<Item = Line> {
        let mut secrets = declared_secrets(self.compiled, Scope::Deployed);
        secrets.retain(|name, secret| secret.given.is_none() && self.values.contains_key(name));
        let names = Vec::from_iter(secrets.into_keys());
        let authorities = self.ca_certificates.keys();
        let authorities = authorities.filter_map(|target| self.line(target, &[]));
        self.line(PASSWORDS_SUBJECT, &names)
            .into_iter()
            .chain(authorities)
    }

    /// This clone's line about a subject; `None` if it lacks a value.
    fn line(&self, subject: &str, names: &[String]) -> Option<Line> {
        let content = match subject {
            PASSWORDS_SUBJECT if names.is_empty() => return None,
            PASSWORDS_SUBJECT => {
                let values = names.iter().map(|name| self.values.get(name).cloned());
                values.collect::<Option<Vec<_>>>()?.join("\n")
            }
            target => String::from_iter(
                self.ca_certificates
                    .get(target)?
                    .as_ref()?
                    .split_whitespace(),
            ),
        };
        Some(Line {
            subject: subject.to_owned(),
            digest: digest(content.as_bytes()),
            names: names.to_vec(),
        })
    }

    /// The recorded lines that the description needs, and that this clone has never matched.
    fn foreign_lines(&self) -> impl Iterator<Item = &Line> {
        self.recorded.iter().filter(|line| {
            (line.subject == PASSWORDS_SUBJECT
                || self.ca_certificates.contains_key(line.subject.as_str()))
                && !self.matched.contains(line)
                && self.line(&line.subject, &line.names).as_ref() != Some(line)
        })
    }

    fn refusal(&self, why: &str) -> Failure {
        let cluster = &self.compiled.name;
        let fetch = match self.compiled.plans.contains_key(On::Hosts.name()) {
            true => format!(
                "\nif it runs on hosts, `{}` gets them",
                fetch_command(cluster)
            ),
            false => String::new(),
        };
        Failure::Machine(format!(
            "nothing was changed, because {why}\n\
             copy generated/{cluster}/.env and generated/{cluster}/provided from whoever has its secrets, or ask them to run `cargo xtask secrets seal {cluster}`{fetch}\n\
             for a cluster that has never run, or whose secrets are lost for good, see `cargo xtask secrets --help`"
        ))
    }

    fn display_path(&self) -> String {
        format!("secrets/{}.fingerprint", self.compiled.deployed_name())
    }
}

/// Deletes the fingerprint of a cluster whose sealed files take its place.
pub(super) fn remove(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    remove_with_folders(&path(workspace, compiled))
}

/// Like its volumes, it keeps the first name of a renamed cluster.
fn path(workspace: &Workspace, compiled: &Compiled) -> Utf8PathBuf {
    let name = format!("{}.fingerprint", compiled.deployed_name());
    workspace.secrets_dir().join(name)
}

/// Both sides of a merge conflict count, and its markers do not.
fn parse(text: &str) -> BTreeSet<Line> {
    let lines = text.lines().filter_map(|line| {
        let mut words = line.split_whitespace().map(str::to_owned);
        let subject = words
            .next()
            .filter(|word| word.starts_with(char::is_alphabetic))?;
        Some(Line {
            subject,
            digest: words.next().unwrap_or_default(),
            names: words.collect(),
        })
    });
    lines.collect()
}

fn text<'l>(lines: impl IntoIterator<Item = &'l Line>) -> String {
    let lines = BTreeSet::from_iter(lines).into_iter().map(|line| {
        let words = format!("{} {} {}", line.subject, line.digest, line.names.join(" "));
        format!("{}\n", words.trim_end())
    });
    lines.collect()
}
