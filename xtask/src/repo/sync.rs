//! Updates a directory to match a rendered tree, or only compares them.
//!
//! **All or nothing.** The complete new tree is built next to the directory, flushed to disk, and exchanged with the
//! directory in one step of the file system. After a kill, a full disk or two runs at once, the directory has the old tree
//! or the new one, never a mix. A lock never stays behind, because the kernel releases it when its process ends.
//!
//! **Files that `gen` did not write are never lost.** The [manifest] lists the files that `gen` wrote. Any other file (the
//! git-ignored `.env` with the values of secrets, an operator's notes) is carried into the new tree. The rules for each
//! file:
//!
//! | on disk | in the new tree | not in the new tree |
//! |---|---|---|
//! | as `gen` wrote it | replaced if it differs | deleted |
//! | written by `gen`, then edited by hand | replaced and reported: edit the description instead | kept and reported: its content exists nowhere else |
//! | not written by `gen` | equal: adopted; different: refused, and nothing is changed | kept |
//!
//! **Unchanged files are not touched.** They keep their inode and modification time, and folders stay the same folders. So a
//! container that has a folder mounted still sees its files, including new ones. Only a folder that has subfolders is
//! replaced when something changes in it: a container that mounted such a folder sees an empty folder until it is recreated.
//! A container that is not described any more loses its files; it runs on until `up` removes it.
//!
//! **Reviews do not show the manifest.** If the directory has no `.gitattributes`, one is written that tells git and forges to
//! hide it. From then on the file belongs to the owner of the directory.
//!
//! This module must not print: it returns the changes as data, and the commands print them.

use std::fmt;
use std::io;

use camino::{Utf8Path, Utf8PathBuf};
use lurus_spec::file_tree::{File, FileTree, TreeError, TreePath};

pub use self::baseline::{Baseline, Comparison};
pub use self::compare::{Changes, FileDiff, Kind};
use self::compare::{DirSnapshot, compare};
pub(crate) use self::modes::make_mounts_readable;
pub use self::replace::Lock;
use self::replace::Swap;
use crate::repo::manifest::{self, Manifest};

mod baseline;
mod compare;
mod digests;
mod folders;
mod groups;
mod modes;
mod mounted;
mod replace;
mod user_files;

/// How to handle the differences between a tree and a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Make the directory equal to the tree.
    Write,
    /// Only say which files differ.
    Check,
}

/// The part of a directory that a tree describes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Scope {
    /// The whole directory: files that `gen` wrote earlier and that are not in the tree any more are stray.
    All,
    /// One folder, which contains every file of the tree. Files that `gen` wrote elsewhere stay, also in the manifest.
    Folder(TreePath),
}

impl Scope {
    /// Whether a path belongs to this part.
    pub fn contains(&self, path: &TreePath) -> bool {
        match self {
            Scope::All => true,
            Scope::Folder(folder) => path
                .as_str()
                .strip_prefix(folder.as_str())
                .is_some_and(|rest| rest.starts_with('/')),
        }
    }
}

/// The differences that were found and, in [`Mode::Write`], removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The directory already matched the tree; nothing was touched, in every mode.
    UpToDate,
    /// [`Mode::Write`]: the directory had these differences, and now matches the tree.
    Written(Changes),
    /// [`Mode::Check`]: these are the differences.
    Stale(Changes),
}

/// The reason why a directory could not be read or written. The directory is unchanged, except after
/// [`SyncError::UserFileNotMoved`].
#[derive(Debug)]
pub enum SyncError {
    /// The disk refused; the error names the path.
    Io(io::Error),
    /// There is something other than a folder where the directory should be.
    NotAFolder(Utf8PathBuf),
    /// The directory may not be changed.
    ReadOnly(Utf8PathBuf),
    /// Files that `gen` did not write are where it has to write.
    Conflict {
        /// The directory.
        dir: Utf8PathBuf,
        /// The files, relative to it.
        paths: Vec<String>,
    },
    /// The new tree is in place, but a file that another program saved during the run could not be moved into it.
    UserFileNotMoved {
        /// The folder that has the file until the next run.
        old: Utf8PathBuf,
        /// Names the file.
        error: io::Error,
    },
    /// The tree has a file or folder at the path of the manifest: a bug of a target.
    Reserved(TreeError),
}

/// Compares `scope` of `dir` with `tree`, and in [`Mode::Write`] makes it equal. The documentation of the module says which
/// files are kept, replaced and refused.
///
/// Waits until another run on the same directory ends. A missing directory counts as empty.
///
/// # Errors
/// [`SyncError`]; the directory is then as it was, except for [`SyncError::UserFileNotMoved`].
pub fn sync(
    tree: &FileTree,
    dir: &Utf8Path,
    scope: &Scope,
    mode: Mode,
) -> Result<Outcome, SyncError> {
    sync_with_swap(tree, dir, scope, mode, Swap::Exchange)
}

fn sync_with_swap(
    tree: &FileTree,
    dir: &Utf8Path,
    scope: &Scope,
    mode: Mode,
    swap: Swap,
) -> Result<Outcome, SyncError> {
    let lock = match mode {
        Mode::Write => Some(Lock::exclusive(dir)?),
        Mode::Check => Lock::shared(dir)?,
    };
    // Files that `gen` wrote outside of the scope stay like those of others, and the new manifest still lists them.
    let (ours, others) = DirSnapshot::manifest(dir)?.split(|path| scope.contains(path));
    let full_tree = with_metadata(tree, dir, others.clone())?;
    let disk = DirSnapshot::read(dir, &full_tree, ours)?;
    let changes = compare(&full_tree, &disk);
    if changes.is_empty() {
        return Ok(Outcome::UpToDate);
    }
    let (Mode::Write, Some(lock)) = (mode, lock) else {
        return Ok(Outcome::Stale(changes));
    };
    if !changes.conflicts.is_empty() {
        let paths = changes.conflicts.iter();
        return Err(SyncError::Conflict {
            dir: dir.to_owned(),
            paths: paths.map(|path| path.display().to_string()).collect(),
        });
    }
    let manifest = Manifest::of(tree).merged_with(others);
    digests::record(dir, &manifest, || {
        lock.replace(&full_tree, &disk, &changes, swap)
    })?;
    make_mounts_readable(dir)?;
    Ok(Outcome::Written(changes))
}

/// The file that says what git and forges leave out of a reviewed diff.
const ATTRIBUTES_FILE: &str = ".gitattributes";

/// The folder of each cluster has generated attributes of its own.
const GENERATED_ATTRIBUTES: &str = "\
# Created once by `cargo xtask gen`; you may edit it. A pull request shows these files folded, or not at all.
.manifest -diff linguist-generated gitlab-generated
";

/// The tree with the files that describe all of it: the manifest, which keeps the entries of `others`, and `.gitattributes`
/// if there is none.
fn with_metadata(tree: &FileTree, dir: &Utf8Path, others: Manifest) -> Result<FileTree, SyncError> {
    let mut full_tree = tree.clone();
    let mut add = |name: &str, file| {
        TreePath::new(name)
            .and_then(|path| full_tree.insert(path, file))
            .map_err(SyncError::Reserved)
    };
    add(
        manifest::FILE_NAME,
        Manifest::of_paths(tree).merged_with(others).to_file(),
    )?;
    if fs_err::symlink_metadata(dir.join(ATTRIBUTES_FILE)).is_err() {
        add(ATTRIBUTES_FILE, File::text(GENERATED_ATTRIBUTES))?;
    }
    Ok(full_tree)
}

impl From<io::Error> for SyncError {
    fn from(error: io::Error) -> SyncError {
        SyncError::Io(error)
    }
}

impl fmt::Display for SyncError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            SyncError::Io(error) => format!("{error}; nothing was changed"),
            SyncError::NotAFolder(dir) => format!(
                "{dir} is not a folder; move it away (`mv {dir} {dir}.old`) and run the command again"
            ),
            SyncError::ReadOnly(dir) => format!(
                "{dir} is read-only, so nothing was changed; make it writable (`chmod u+rwx {dir}`, or mount its file system for writing) and run the command again"
            ),
            SyncError::Conflict { dir, paths } => {
                let paths = paths.iter().map(|path| format!("\n  {dir}/{path}"));
                format!(
                    "nothing was changed, because files that `gen` did not write are where it has to write:{}\nmove or delete them, and run the command again",
                    paths.collect::<String>()
                )
            }
            SyncError::UserFileNotMoved { old, error } => format!(
                "the new files are in place, but a file that was saved during the run is still in {old}: {error}; move it before the next run"
            ),
            SyncError::Reserved(error) => {
                format!("the manifest cannot be added to the rendered files: {error}")
            }
        })
    }
}

impl std::error::Error for SyncError {}

#[cfg(test)]
mod tests;
