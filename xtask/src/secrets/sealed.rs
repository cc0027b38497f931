//! Secrets that are committed, encrypted by the `age` program, in `secrets/<cluster>/`.
//!
//! | there | is |
//! |---|---|
//! | `readers` | the public keys of people and pipelines |
//! | `cluster-key.age`, `cluster-key.pub` | the cluster's own key, encrypted to the readers, and its public half |
//! | `NAME.age`, `provided/….age` | one secret or file each, encrypted to the cluster's key |
//! | `….version` | the [`label`] of each encrypted file, by which [`winner`] decides between versions |
//!
//! `.env` and `provided/` stay the working copy, so the rest of `secrets` works the same without this folder. A command calls [`open`]
//! before it reads them, and [`save()`] after each change. Both do nothing for a cluster that is not sealed.

mod age;
mod envelope;
mod folder;
mod history;
mod identity;
mod index;
mod item;
mod key;
mod label;
mod lint;
mod merge;
mod offboarding;
mod readers;
mod recover;
mod resolve;
mod save;
mod team;
mod winner;
mod working_copy;

use lurus_spec::Compiled;

use self::folder::SealedFolder;
pub(super) use self::index::INDEX_FILE;
use self::key::Keyring;
pub(crate) use self::lint::lint;
pub(super) use self::recover::recover;
pub(crate) use self::save::{remind_to_commit, save, save_first_value, unshared_items};
pub(crate) use self::team::{add_reader, remove_reader, seal};
pub(crate) use self::winner::ConflictPolicy;
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

pub(crate) fn is_sealed(workspace: &Workspace, compiled: &Compiled) -> bool {
    SealedFolder::of(workspace, compiled).exists()
}

/// The names of the readers, if the cluster is sealed.
pub(super) fn reader_names(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<Option<String>, Failure> {
    let folder = SealedFolder::of(workspace, compiled);
    let listed = folder.exists().then(|| folder.readers()).transpose()?;
    Ok(listed.as_ref().map(readers::format_names))
}

/// Brings the working copy up to the sealed files. It needs a reader's key only if they have changed, and generates nothing.
pub(crate) fn open(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let folder = SealedFolder::of(workspace, compiled);
    if !folder.exists() {
        return Ok(());
    }
    let lock = Lock::exclusive(&workspace.generated)?;
    merge::merge(
        &folder,
        &lock,
        &mut Keyring::default(),
        ConflictPolicy::Refused,
    )
}
