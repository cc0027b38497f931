//! Secrets that are committed, encrypted by the `age` program, in `secrets/<cluster>/`.
//!
//! | there | is |
//! |---|---|
//! | `readers` | the public keys of people and pipelines |
//! | `cluster-key.age`, `cluster-key.pub` | the cluster's own key, encrypted to the readers, and its public half |
//! | `NAME.age`, `provided/….age` | one secret or file each, encrypted to the cluster's key |
//!
//! `.env` and `provided/` stay the working copy, so the rest of `secrets` works the same without this folder. A command calls [`open`]
//! before it reads them, and [`save`] after each change. Both do nothing for a cluster that is not sealed.

mod age;
mod envelope;
mod folder;
mod identity;
mod index;
mod key;
mod leaver;
mod lint;
mod merge;
mod readers;
mod team;
mod working;

use lurus_spec::ir::Compiled;

use self::folder::Folder;
pub(super) use self::index::INDEX;
use self::index::Index;
use self::key::Keyring;
pub(crate) use self::lint::lint;
pub(crate) use self::merge::Conflicts;
pub(crate) use self::team::{add_reader, remove_reader, seal};
use crate::outcome::Failure;
use crate::sync::Lock;
use crate::terminal::{WARNING, count, eprint};
use crate::workspace::Workspace;

pub(crate) fn is_sealed(workspace: &Workspace, compiled: &Compiled) -> bool {
    Folder::of(workspace, compiled).exists()
}

/// The names of the readers, if the cluster is sealed.
pub(super) fn reader_names(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<Option<String>, Failure> {
    let folder = Folder::of(workspace, compiled);
    let listed = folder.exists().then(|| folder.readers()).transpose()?;
    Ok(listed.as_ref().map(readers::names))
}

/// Brings the working copy up to the sealed files. It needs a reader's key only if they have changed, and generates nothing.
pub(crate) fn open(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let folder = Folder::of(workspace, compiled);
    if !folder.exists() {
        return Ok(());
    }
    let lock = Lock::exclusive(&workspace.generated)?;
    merge::merge(&folder, &lock, &mut Keyring::default(), Conflicts::Refused)
}

/// Seals what has changed in the working copy since [`open`]. It needs no key.
pub(crate) fn save(workspace: &Workspace, compiled: &Compiled, _: &Lock) -> Result<(), Failure> {
    let folder = Folder::of(workspace, compiled);
    if !folder.exists() || workspace.is_scratch {
        return Ok(());
    }
    let (mut index, mut items) = (Index::read(&folder)?, working::read(&folder)?);
    let gone = index.items.keys().filter(|name| !items.contains_key(*name));
    // The end of a rotation deletes files; no command deletes a value.
    let gone: Vec<String> = gone
        .filter(|name| !working::is_secret(name))
        .cloned()
        .collect();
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
pub(super) fn save_first(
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
