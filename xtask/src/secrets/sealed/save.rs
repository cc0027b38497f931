//! Seals what has changed in the working copy, and sees that it gets committed. None of this needs a key.

use std::collections::BTreeSet;

use lurus_spec::Compiled;

use super::super::file::read;
use super::super::tls;
use super::folder::{Drafts, Items, SealedFolder};
use super::history::History;
use super::index::Index;
use super::item::is_secret;
use super::label::{Label, id};
use super::merge::ensure_no_readmission;
use super::{key, working_copy};
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::safety::{Refusal, Risk};
use crate::system::outcome::Failure;
use crate::system::terminal::{WARNING, eprint, pluralize};

/// Seals what has changed in the working copy since it was merged.
pub(crate) fn save(workspace: &Workspace, compiled: &Compiled, _: &Lock) -> Result<(), Failure> {
    let folder = SealedFolder::of(workspace, compiled);
    if !folder.exists() || workspace.is_scratch() {
        return Ok(());
    }
    let (mut index, mut items) = (Index::read(&folder)?, working_copy::read(&folder)?);
    let removed = index.items.keys().filter(|name| !items.contains_key(*name));
    // The end of a rotation deletes files; no command deletes a value.
    let removed: Vec<String> = removed.filter(|name| !is_secret(name)).cloned().collect();
    // The same value encrypts to another file each time, which would be noise in the diff.
    items.retain(|name, content| !index.has_content(name, content));
    let drafts = drafts(&folder, &index, items)?;
    for (name, (sealed, label)) in folder.write(&index.recipient, &drafts)? {
        index.record(&name, sealed.as_bytes(), &drafts[&name].0);
        index.lineages.insert(name, label.lineage);
    }
    for name in removed {
        folder.remove(&name)?;
        index.items.remove(&name);
        index.lineages.remove(&name);
    }
    index.write(&folder)?;
    label_certificates(&folder)
}

/// Each new version replaces what this clone has seen of its item.
fn drafts(folder: &SealedFolder<'_>, index: &Index, items: Items) -> Result<Drafts, Failure> {
    let mut drafts = Drafts::new();
    if items.is_empty() {
        return Ok(drafts);
    }
    let history = History::read(folder)?;
    for (name, content) in items {
        let mut lineage = index.lineage(&name);
        // It has not seen what a `git pull` has brought while the command ran.
        if history
            .file(None, &name)?
            .is_none_or(|file| index.has_file(&name, &file))
        {
            lineage.extend(history.merged_lineage(&name));
        }
        drafts.insert(name, (content, Label::for_new_version(lineage)));
    }
    Ok(drafts)
}

/// Notes the CA and the names of each member's certificate, on the targets where one of them is new.
fn label_certificates(folder: &SealedFolder<'_>) -> Result<(), Failure> {
    for files in tls::sealed_files(folder.workspace, folder.compiled) {
        let mut labels = Vec::new();
        for name in files.members.keys().chain([&files.ca]) {
            labels.extend(folder.label(name)?.map(|label| (name, label)));
        }
        let ca = read(&folder.working_dir().join(&files.ca))?.unwrap_or_default();
        let ca = id(ca.as_bytes());
        labels.retain(|(_, label)| label.ca != ca);
        if labels.is_empty() {
            continue;
        }
        let mut issued = files.issued_names()?;
        issued.insert(files.ca.clone(), BTreeSet::new());
        for (name, label) in labels {
            if let Some(names) = issued.remove(name) {
                folder.write_label(
                    name,
                    &Label {
                        ca: ca.clone(),
                        names,
                        ..label
                    },
                )?;
            }
        }
    }
    Ok(())
}

/// Seals the first value of a secret, which needs no key. Returns `false` if the cluster is not sealed, or the secret has a value.
pub(crate) fn save_first_value(
    workspace: &Workspace,
    compiled: &Compiled,
    name: &str,
    value: &str,
) -> Result<bool, Failure> {
    let folder = SealedFolder::of(workspace, compiled);
    if !folder.exists()
        || folder.file(name).exists()
        || working_copy::read(&folder)?.contains_key(name)
    {
        return Ok(false);
    }
    let history = History::read(&folder)?;
    history.ensure_no_conflicts()?;
    ensure_no_readmission(&folder, &history, &Index::read(&folder)?)?;
    if let Some(commit) = history.last_commit(name)? {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} {name} had a value before; if data depends on it, `{} --take {name}@{commit}` restores it\n",
            folder.command("seal")
        ));
    }
    let content = format!("{name}={value}\n").into_bytes();
    let item = (
        name.to_owned(),
        (
            content,
            Label::for_new_version(history.merged_lineage(name)),
        ),
    );
    folder.write(&key::read_public_key(&folder)?, &[item].into())?;
    Ok(true)
}

/// What only this clone has: nobody else could operate a cluster that runs with those secrets.
pub(crate) fn unshared_items(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<Option<Refusal>, Failure> {
    let folder = SealedFolder::of(workspace, compiled);
    if !folder.exists() {
        return Ok(None);
    }
    let (index, items) = (Index::read(&folder)?, working_copy::read(&folder)?);
    let mut edited = items
        .iter()
        .filter(|(name, now)| !index.has_content(name, now));
    let (cluster, display_path) = (&compiled.name, folder.display_path());
    if let Some((name, _)) = edited.next() {
        return Ok(Some(Refusal::new(
            Risk::Uncommitted,
            format!("{name} was changed in this clone, and is not sealed"),
            format!("run `cargo xtask secrets seal {cluster}`, and commit {display_path}"),
        )));
    }
    Ok((folder.uncommitted_count()? > 0).then(|| {
        Refusal::new(
            Risk::Uncommitted,
            format!("{display_path} has changes that are not committed"),
            "commit and push them, so that others have the secrets that run",
        )
    }))
}

/// Says so if sealed files wait for a commit.
pub(crate) fn remind_to_commit(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let folder = SealedFolder::of(workspace, compiled);
    if folder.exists()
        && let files @ 1.. = folder.uncommitted_count()?
    {
        eprint(&format!(
            "{WARNING}commit and push{WARNING:#} {}: until then, only this clone has the changes to {}\n",
            folder.display_path(),
            pluralize(files, "file")
        ));
    }
    Ok(())
}
