//! Generated files as they were before, in a directory or in a commit, and how a tree changes them.
//!
//! This module writes nothing. It reads only files that `gen` wrote; other files of a directory are known by name only.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::PathBuf;

use camino::{Utf8Path, Utf8PathBuf};
use lurus_spec::file_tree::{FileTree, TreePath};

use super::compare::{Changes, DirSnapshot, DiskEntry, FileDiff, as_path, compare, diff};
use super::{Lock, Scope, SyncError, groups, with_metadata};
use crate::repo::manifest::{self, Manifest};

/// The files that `gen` wrote before.
#[derive(Debug, Default)]
pub struct Baseline {
    disk: DirSnapshot,
    /// The directory, whose manifest is compared too; `None` for a commit, whose manifest adds nothing to its files.
    dir: Option<Utf8PathBuf>,
}

/// The changes that a tree makes to these files.
#[derive(Debug)]
pub struct Comparison {
    /// The files that differ; empty if all of them match the tree.
    pub changes: Changes,
    /// How each of them differs. The ConfigMaps of a Kubernetes group are part of the diff of its workload.
    pub diffs: Vec<FileDiff>,
    old_files: DirSnapshot,
}

impl Baseline {
    /// The files of a directory. Waits for a run that writes to it; a missing directory counts as empty.
    ///
    /// # Errors
    /// The disk refuses, or the path is not a folder.
    pub fn in_directory(tree: &FileTree, dir: &Utf8Path) -> Result<Baseline, SyncError> {
        let _lock = Lock::shared(dir)?;
        let manifest = DirSnapshot::manifest(dir)?;
        let disk = DirSnapshot::read(dir, tree, manifest)?;
        Ok(Baseline {
            disk,
            dir: Some(dir.to_owned()),
        })
    }

    /// The files of a commit, with their content and whether they are executable. Files that `gen` did not write are left
    /// out.
    pub fn from_commit(files: impl IntoIterator<Item = (TreePath, Vec<u8>, bool)>) -> Baseline {
        let mut files: Vec<_> = files.into_iter().collect();
        let mut all = files.iter();
        let manifest = all.find(|(path, ..)| path.as_str() == manifest::FILE_NAME);
        let named = manifest.map(|(_, text, _)| Manifest::parse(&String::from_utf8_lossy(text)));
        files.retain(|(path, ..)| match &named {
            Some(named) => named.contains(path),
            None => path.as_str().contains('/'),
        });
        let previous_manifest = Manifest::listing(files.iter().map(|(path, ..)| path));
        let entries = files.into_iter().map(|(path, content, executable)| {
            let found = DiskEntry::File {
                content,
                executable,
            };
            (as_path(&path).to_owned(), found)
        });
        Baseline {
            disk: DirSnapshot {
                exists: true,
                entries: entries.collect(),
                manifest: previous_manifest,
                is_committed: true,
            },
            dir: None,
        }
    }

    /// The text of a file, if there was one.
    pub fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        self.disk.text(path)
    }

    /// The folders in which `gen` wrote, one for each cluster.
    pub fn clusters(&self) -> BTreeSet<&str> {
        let paths = self.disk.manifest.paths();
        paths
            .filter(|path| self.disk.entries.contains_key(as_path(path)))
            .filter_map(|path| Some(path.as_str().split_once('/')?.0))
            .collect()
    }

    /// Treats the files in one folder as files in another.
    pub fn rename(&mut self, from: &str, to: &str) {
        let moved = |path: PathBuf| match path.strip_prefix(from) {
            Ok(rest) => PathBuf::from(to).join(rest),
            Err(_) => path,
        };
        let entries = std::mem::take(&mut self.disk.entries).into_iter();
        self.disk.entries = entries.map(|(path, found)| (moved(path), found)).collect();
        self.disk.manifest = std::mem::take(&mut self.disk.manifest).renamed(from, to);
    }

    /// Compares the files in `scope` with a tree.
    ///
    /// # Errors
    /// The tree has a file at the path of the manifest: a bug of a target.
    pub fn compare_with_diffs(
        self,
        tree: &FileTree,
        scope: &Scope,
    ) -> Result<Comparison, SyncError> {
        self.compare(tree, scope, true)
    }

    /// Unless it `with_diffs`, the unified diffs stay empty: they take most of the time.
    pub(crate) fn compare(
        mut self,
        tree: &FileTree,
        scope: &Scope,
        with_diffs: bool,
    ) -> Result<Comparison, SyncError> {
        let (ours, others) = self.disk.manifest.split(|path| scope.contains(path));
        self.disk.manifest = ours;
        let full_tree = match &self.dir {
            Some(dir) => Cow::Owned(with_metadata(tree, dir, others)?),
            None => Cow::Borrowed(tree),
        };
        let changes = compare(&full_tree, &self.disk);
        // An edited file stays on the disk, but leaves the cluster all the same, with any volumes that it has.
        let mut leaving = changes.clone();
        leaving.stray.extend(changes.preserved.iter().cloned());
        Ok(Comparison {
            diffs: groups::merge_by_group(
                diff(&full_tree, &self.disk, &leaving, with_diffs),
                &full_tree,
                &self.disk,
            ),
            changes,
            old_files: self.disk,
        })
    }
}

impl Comparison {
    /// The text of a file as it was, if there was one.
    pub fn old_text(&self, path: &str) -> Option<Cow<'_, str>> {
        self.old_files.text(path)
    }

    /// Whether there were files in a folder.
    pub fn had_files(&self, folder: &str) -> bool {
        let mut paths = self.old_files.entries.keys();
        paths.any(|path| path.starts_with(folder))
    }
}
