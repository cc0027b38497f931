//! Replaces a directory with a new tree in one step.
//!
//! Some files and folders are next to the directory `generated`, and git ignores them: the lock `.generated.lock`; during a
//! run, the new tree `.generated.new`, which is the old tree after the exchange; and, only if a file system cannot exchange,
//! `.generated.old` for a moment. They are siblings and not in `target/`, because an exchange does not work across file
//! systems, and because two runs with different target directories must use the same lock.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::file_tree::{FileTree, TreePath};
use rustix::fs::{Access, access};
use rustix::io::Errno;
use walkdir::WalkDir;

use super::SyncError;
use super::compare::{Changes, DirSnapshot, DiskEntry, paths, preserved_files, relative_path};
use super::folders::{parent, same_inode, sibling_path, swap_folders};
use super::mounted::restore_folders;

/// The right to replace a directory, or to read all of it, until it is dropped.
#[derive(Debug)]
pub struct Lock {
    dir: Utf8PathBuf,
    /// The kernel releases the lock when this file is closed, even by a kill.
    _file: std::fs::File,
}

/// How a directory replaces another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Swap {
    /// In one step; if the file system does not support this, as [`Swap::TwoRenames`].
    Exchange,
    /// The old one is moved away, then the new one is moved in. A kill in between leaves no directory, and the next run
    /// restores the old one.
    TwoRenames,
}

impl Lock {
    /// Waits until no other run writes or reads `dir`, and removes the leftovers of a killed run.
    ///
    /// # Errors
    /// The disk refuses the lock.
    pub fn exclusive(dir: &Utf8Path) -> Result<Lock, SyncError> {
        if let Some(parent) = dir.parent().filter(|parent| !parent.as_str().is_empty()) {
            fs::create_dir_all(parent)?;
        }
        let lock = Lock::acquire(dir, std::fs::File::lock)?;
        lock.clear_leftovers()?;
        Ok(lock)
    }

    /// Waits until no other run writes `dir`. Returns `None` if no lock can be created: then no other run can write either.
    pub(super) fn shared(dir: &Utf8Path) -> Result<Option<Lock>, SyncError> {
        let cannot = [
            io::ErrorKind::PermissionDenied,
            io::ErrorKind::ReadOnlyFilesystem,
            io::ErrorKind::NotFound,
        ];
        match Lock::acquire(dir, std::fs::File::lock_shared) {
            Ok(lock) => Ok(Some(lock)),
            Err(error) if cannot.contains(&error.kind()) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// The directory that is locked.
    pub(super) fn dir(&self) -> &Utf8Path {
        &self.dir
    }

    fn acquire(
        dir: &Utf8Path,
        lock: impl Fn(&std::fs::File) -> io::Result<()>,
    ) -> io::Result<Lock> {
        let path = sibling_path(dir, "lock");
        loop {
            let file = fs::OpenOptions::new()
                .create(true)
                .truncate(false)
                .write(true)
                .open(&path)?
                .into_file();
            lock(&file)?;
            // If the file was deleted while we waited (`git clean`), no other run will use this lock, so we take a new one.
            if fs::metadata(&path)
                .is_ok_and(|named| file.metadata().is_ok_and(|held| same_inode(&named, &held)))
            {
                return Ok(Lock {
                    dir: dir.to_owned(),
                    _file: file,
                });
            }
        }
    }

    fn clear_leftovers(&self) -> io::Result<()> {
        let old = sibling_path(&self.dir, "old");
        if old.exists() && fs::symlink_metadata(&self.dir).is_err() {
            fs::rename(&old, &self.dir)?;
        }
        remove_folder(&old)?;
        remove_folder(&sibling_path(&self.dir, "new"))
    }

    /// Makes the directory equal to `tree` in one step, and carries over the files that `gen` did not write.
    pub(super) fn replace(
        &self,
        tree: &FileTree,
        disk: &DirSnapshot,
        changes: &Changes,
        swap: Swap,
    ) -> Result<(), SyncError> {
        if disk.exists && access(self.dir.as_str(), Access::WRITE_OK | Access::EXEC_OK).is_err() {
            return Err(SyncError::ReadOnly(self.dir.clone()));
        }
        let staging = sibling_path(&self.dir, "new");
        let replaced = self
            .build(&staging, tree, disk, changes)
            .and_then(|()| swap_in(&staging, &self.dir, disk.exists, swap));
        let old = match replaced {
            Ok(old) => old,
            Err(error) => {
                // The first error is reported; the next run removes the leftovers.
                let _ = remove_folder(&staging);
                return Err(error.into());
            }
        };
        // The new tree is in place. If a kill or the disk prevents one of the remaining steps, the next run does it, or it
        // is not needed.
        let _ = sync_folder(parent(&self.dir).as_std_path());
        if let Some(old) = old {
            let same = restore_folders(&self.dir, &old, disk, changes);
            self.move_concurrent_writes(&old, tree, changes, &same)
                .map_err(|error| SyncError::UserFileNotMoved {
                    old: old.clone(),
                    error,
                })?;
            let _ = remove_folder(&old);
        }
        Ok(())
    }

    /// Builds the complete new directory at `staging`, and flushes it to disk.
    fn build(
        &self,
        staging: &Utf8Path,
        tree: &FileTree,
        disk: &DirSnapshot,
        changes: &Changes,
    ) -> io::Result<()> {
        fs::create_dir(staging)?;
        let touched: BTreeSet<&TreePath> = changes.touched_paths().collect();
        let mut written = Vec::new();
        for (path, file) in tree.iter() {
            let (from, to) = (self.dir.join(path.as_str()), staging.join(path.as_str()));
            fs::create_dir_all(parent(&to))?;
            // The same inode keeps the modification time, and the file that a container has mounted.
            if !touched.contains(path) && std::fs::hard_link(&from, &to).is_ok() {
                continue;
            }
            let mut handle = fs::File::create_new(&to)?;
            handle.write_all(file.text.as_bytes())?;
            let mode = if file.executable { 0o755 } else { 0o644 };
            handle.set_permissions(Permissions::from_mode(mode))?;
            written.push(to);
        }
        for path in preserved_files(tree, disk, changes) {
            let [from, to] = [self.dir.as_path(), staging].map(|dir| dir.as_std_path().join(path));
            link_or_copy(&from, &to)?;
        }
        let folders = disk.entries.iter();
        for (path, _) in folders.filter(|(_, found)| **found == DiskEntry::Folder) {
            let in_staging = staging.as_std_path().join(path);
            if is_empty_folder(path, disk) && !tree_has_file_above(tree, path) {
                fs::create_dir_all(&in_staging)?;
            }
            if in_staging.is_dir() {
                // A folder that its owner may not enter could neither be filled nor removed later.
                let old = fs::metadata(self.dir.as_std_path().join(path))?.permissions();
                fs::set_permissions(&in_staging, Permissions::from_mode(old.mode() | 0o700))?;
            }
        }
        let root = match disk.exists {
            true => fs::metadata(&self.dir)?.permissions().mode(),
            false => 0o755,
        };
        fs::set_permissions(staging, Permissions::from_mode(root | 0o700))?;
        // The files are flushed after all of them are written, because one large batch is faster than many small ones.
        for path in &written {
            fs::File::open(path)?.sync_all()?;
        }
        for entry in WalkDir::new(staging) {
            let entry = entry?;
            if entry.file_type().is_dir() {
                sync_folder(entry.path())?;
            }
        }
        Ok(())
    }

    /// Moves files into the new tree that other programs wrote into the old one after it was read, for example a `.env` that
    /// was saved at that moment.
    pub(super) fn move_concurrent_writes(
        &self,
        old: &Utf8Path,
        tree: &FileTree,
        changes: &Changes,
        same: &BTreeSet<PathBuf>,
    ) -> io::Result<()> {
        let ours = paths(tree, &changes.stray);
        let mut walk = WalkDir::new(old).min_depth(1).into_iter();
        while let Some(entry) = walk.next() {
            let entry = entry?;
            let path = relative_path(entry.path(), old);
            if entry.file_type().is_dir() {
                if same.contains(path) {
                    walk.skip_current_dir();
                }
                continue;
            }
            let now = self.dir.as_std_path().join(path);
            let is_preserved = fs::symlink_metadata(&now).is_ok_and(|new| {
                fs::symlink_metadata(entry.path()).is_ok_and(|old| same_inode(&old, &new))
            });
            if !ours.contains(path) && !is_preserved {
                fs::create_dir_all(now.parent().unwrap_or(self.dir.as_std_path()))?;
                fs::rename(entry.path(), &now)?;
            }
        }
        Ok(())
    }
}

/// Moves `staging` to `dir`, and returns the new path of the old directory, if there was one.
fn swap_in(
    staging: &Utf8Path,
    dir: &Utf8Path,
    exists: bool,
    swap: Swap,
) -> io::Result<Option<Utf8PathBuf>> {
    if !exists {
        return fs::rename(staging, dir).map(|()| None);
    }
    match swap {
        Swap::Exchange => match swap_folders(staging.as_std_path(), dir.as_std_path()) {
            Ok(()) => Ok(Some(staging.to_owned())),
            Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => {
                swap_in(staging, dir, exists, Swap::TwoRenames)
            }
            Err(error) => {
                let error = io::Error::from(error);
                let hint = "a mount point, or a folder of an image's layer, cannot be replaced";
                let why = format!("cannot replace {dir} with {staging}: {error} ({hint})");
                Err(io::Error::new(error.kind(), why))
            }
        },
        Swap::TwoRenames => {
            let aside = sibling_path(dir, "old");
            fs::rename(dir, &aside)?;
            if let Err(error) = fs::rename(staging, dir) {
                fs::rename(&aside, dir)?;
                return Err(error);
            }
            Ok(Some(aside))
        }
    }
}

/// Creates a hard link to a file that is not ours, or if that is not possible, a copy with the same mode.
fn link_or_copy(from: &Path, to: &Path) -> io::Result<()> {
    if let Some(folder) = to.parent() {
        fs::create_dir_all(folder)?;
    }
    let Err(refused) = std::fs::hard_link(from, to) else {
        return Ok(());
    };
    let kind = fs::symlink_metadata(from)?.file_type();
    if kind.is_symlink() {
        fs_err::os::unix::fs::symlink(fs::read_link(from)?, to)
    } else if kind.is_file() {
        fs::copy(from, to)?;
        fs::File::open(to)?.sync_all()
    } else {
        let from = from.display();
        let why = format!(
            "cannot keep {from}, which is neither a file nor a link: {refused}; move it away"
        );
        Err(io::Error::new(refused.kind(), why))
    }
}

fn is_empty_folder(path: &Path, disk: &DirSnapshot) -> bool {
    let mut after = disk.entries.range(path.to_owned()..).skip(1);
    after.next().is_none_or(|(next, _)| !next.starts_with(path))
}

fn tree_has_file_above(tree: &FileTree, path: &Path) -> bool {
    path.ancestors()
        .filter_map(|folder| TreePath::new(folder.to_str()?).ok())
        .any(|folder| tree.get(&folder).is_some())
}

/// Deletes a folder, if it exists, including subfolders that were made read-only.
fn remove_folder(path: &Utf8Path) -> io::Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            // The walk returns a folder before it enters it, so the new mode applies in time.
            for entry in WalkDir::new(path) {
                let entry = entry?;
                if entry.file_type().is_dir() {
                    fs::set_permissions(entry.path(), Permissions::from_mode(0o700))?;
                }
            }
            fs::remove_dir_all(path)
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

fn sync_folder(path: &Path) -> io::Result<()> {
    fs::File::open(path)?.sync_all()
}
