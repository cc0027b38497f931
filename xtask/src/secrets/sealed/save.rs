//! Seals what has changed in the working copy, and sees that it gets committed. None of this needs a key.

use lurus_spec::ir::Compiled;

use super::folder::Folder;
use super::index::Index;
use super::item::is_secret;
use super::{key, working};
use crate::outcome::Failure;
use crate::sync::Lock;
use crate::terminal::{WARNING, count, eprint};
use crate::workspace::Workspace;

/// Seals what has changed in the working copy since it was merged.
pub(crate) fn save(workspace: &Workspace, compiled: &Compiled, _: &Lock) -> Result<(), Failure> {
    let folder = Folder::of(workspace, compiled);
    if !folder.exists() || workspace.is_scratch {
        return Ok(());
    }
    let (mut index, mut items) = (Index::read(&folder)?, working::read(&folder)?);
    let gone = index.items.keys().filter(|name| !items.contains_key(*name));
    // The end of a rotation deletes files; no command deletes a value.
    let gone: Vec<String> = gone.filter(|name| !is_secret(name)).cloned().collect();
    // The same value encrypts to another file each time, which would be noise in the diff.
    items.retain(|name, content| !index.has(name, content));
    for (name, sealed) in folder.write(&index.recipient, &items)? {
        index.record(&name, &sealed, &items[&name]);
    }
    for name in gone {
        folder.remove(&name)?;
        index.items.remove(&name);
    }
    index.write(&folder)
}

/// Seals the first value of a secret, which needs no key. Returns `false` if the cluster is not sealed, or the secret has a value.
pub(crate) fn save_first(
    workspace: &Workspace,
    compiled: &Compiled,
    name: &str,
    value: &str,
) -> Result<bool, Failure> {
    let folder = Folder::of(workspace, compiled);
    if !folder.exists() || folder.file(name).exists() || working::read(&folder)?.contains_key(name)
    {
        return Ok(false);
    }
    let item = (name.to_owned(), format!("{name}={value}\n").into_bytes());
    folder.write(&key::published(&folder)?, &[item].into())?;
    Ok(true)
}

/// Refuses secrets that only this clone has: nobody else could operate a cluster that runs with them.
pub(crate) fn must_be_shared(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let folder = Folder::of(workspace, compiled);
    if !folder.exists() {
        return Ok(());
    }
    let (index, items) = (Index::read(&folder)?, working::read(&folder)?);
    let mut edited = items.iter().filter(|(name, now)| !index.has(name, now));
    let (cluster, shown) = (&compiled.name, folder.shown());
    if let Some((name, _)) = edited.next() {
        return Err(Failure::Machine(format!(
            "{name} was changed in this clone, and is not sealed: run `cargo xtask secrets seal {cluster}`, and commit {shown}"
        )));
    }
    match folder.uncommitted()? {
        0 => Ok(()),
        _ => Err(Failure::Machine(format!(
            "{shown} has changes that are not committed: commit and push them, so that others have the secrets that run, or add `--anyway`"
        ))),
    }
}

/// Says so if sealed files wait for a commit.
pub(crate) fn remind(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let folder = Folder::of(workspace, compiled);
    if folder.exists()
        && let files @ 1.. = folder.uncommitted()?
    {
        eprint(&format!(
            "{WARNING}commit and push{WARNING:#} {}: until then, only this clone has the changes to {}\n",
            folder.shown(),
            count(files, "file")
        ));
    }
    Ok(())
}
