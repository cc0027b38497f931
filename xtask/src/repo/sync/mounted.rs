//! Keeps the folders that running containers have mounted.
//!
//! Input: the new directory, and the old one next to it. Output: the same files in the new directory, in the folders of the
//! old one if possible. A container sees the current content of a folder that it has mounted, and would see nothing after
//! the folder is deleted.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use camino::Utf8Path;
use fs_err as fs;

use super::compare::{Changes, DirSnapshot, DiskEntry, as_path};
use super::folders::{same_inode, swap_folders};

/// Exchanges new folders for the old ones: folders without changes, and folders without subfolders after they got the new
/// files. Both folders have the same files at that moment, so readers do not notice the exchange. Returns the outermost
/// folders that are the same as before. If an exchange fails, the folder is simply a new one.
pub(super) fn restore_folders(
    dir: &Utf8Path,
    old: &Utf8Path,
    disk: &DirSnapshot,
    changes: &Changes,
) -> BTreeSet<PathBuf> {
    let changed: BTreeSet<&Path> = changes.touched_paths().map(as_path).collect();
    let touched: BTreeSet<&Path> = changed.iter().flat_map(|path| path.ancestors()).collect();
    let mut same = BTreeSet::<PathBuf>::new();
    for (path, found) in &disk.entries {
        let inside_another = || path.ancestors().any(|folder| same.contains(folder));
        if *found != DiskEntry::Folder || inside_another() {
            continue;
        }
        let (new, old) = (dir.as_std_path().join(path), old.as_std_path().join(path));
        let is_equal = !touched.contains(path.as_path())
            || replace_contents(&old, &new, |name| {
                changed.contains(path.join(name).as_path())
            })
            .is_ok();
        if is_equal && swap_folders(&new, &old).is_ok() {
            same.insert(path.clone());
        }
    }
    same
}

/// Gives a folder the files of another one, and removes files of `gen` that the other one does not have. Files that other
/// programs saved in it during the run stay.
fn replace_contents(
    folder: &Path,
    new: &Path,
    is_ours: impl Fn(&OsString) -> bool,
) -> io::Result<()> {
    let names = files(new)?;
    for name in files(folder)?.difference(&names) {
        if is_ours(name) {
            fs::remove_file(folder.join(name))?;
        }
    }
    let next = folder.with_extension("next");
    for name in &names {
        let (from, to) = (new.join(name), folder.join(name));
        let is_same_file = fs::symlink_metadata(&to)
            .is_ok_and(|old| fs::symlink_metadata(&from).is_ok_and(|new| same_inode(&old, &new)));
        if !is_same_file {
            // The file is replaced in one step, so that it is never missing for a reader.
            std::fs::hard_link(&from, &next)?;
            fs::rename(&next, &to).inspect_err(|_| drop(fs::remove_file(&next)))?;
        }
    }
    Ok(())
}

/// The file names in a folder; fails if the folder has subfolders.
fn files(folder: &Path) -> io::Result<BTreeSet<OsString>> {
    let mut names = BTreeSet::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            return Err(io::Error::from(io::ErrorKind::IsADirectory));
        }
        names.insert(entry.file_name());
    }
    Ok(names)
}
