//! Compares a new tree with a snapshot of a directory, and returns lists and diffs.
//!
//! Only [`DirSnapshot::read`] reads the disk; all other functions depend only on the tree and the snapshot.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::file_tree::{File, FileTree, Impact, TreePath};
use similar::TextDiff;
use walkdir::WalkDir;

use super::{SyncError, digests};
use crate::repo::commit::committed_versions;
use crate::repo::manifest::{self, Manifest};

/// The files that differ between a directory and a tree.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Changes {
    /// In both, with a different text or mode.
    pub stale: BTreeSet<TreePath>,
    /// In the tree only.
    pub missing: BTreeSet<TreePath>,
    /// Written by an earlier `gen`, unedited, and no longer in the tree: to be deleted.
    pub stray: BTreeSet<TreePath>,
    /// Those of `stale` that were edited by hand. The edits are lost when the files are replaced.
    pub edited: BTreeSet<TreePath>,
    /// Written by an earlier `gen`, no longer in the tree, but edited by hand: kept, and no longer treated as written by
    /// `gen`.
    pub preserved: BTreeSet<TreePath>,
    /// Files that `gen` did not write, where it has to write.
    pub conflicts: BTreeSet<PathBuf>,
}

impl Changes {
    /// Whether the directory matches the tree.
    pub fn is_empty(&self) -> bool {
        // A kept file is in the old manifest but not in the new one, so the manifest is stale then.
        self.stale.is_empty()
            && self.missing.is_empty()
            && self.stray.is_empty()
            && self.conflicts.is_empty()
    }

    /// The paths that a write changes.
    pub(super) fn touched_paths(&self) -> impl Iterator<Item = &TreePath> {
        self.stale.iter().chain(&self.missing).chain(&self.stray)
    }
}

/// How one file differs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileDiff {
    /// Its path in the tree.
    pub path: TreePath,
    /// What happens to it.
    pub kind: Kind,
    /// A unified diff with three lines of context and a header as git writes it; a change of mode is a line of its own.
    pub unified: String,
    /// The old text; `None` for a new file.
    pub before: Option<String>,
    /// The new text; `None` for a deleted file.
    pub after: Option<String>,
    /// The cost of the change; `None` for a deleted file, because only the new tree has costs.
    pub impact: Option<Impact>,
}

/// What happens to a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// It is new.
    Added,
    /// Its text or its mode changes.
    Changed,
    /// It is deleted.
    Deleted,
}

/// The content of a directory, by path relative to it.
#[derive(Debug, Default)]
pub(super) struct DirSnapshot {
    /// Whether the directory exists.
    pub(super) exists: bool,
    /// Everything in it, folders too, in the order of the paths.
    pub(super) entries: BTreeMap<PathBuf, DiskEntry>,
    /// The files that `gen` wrote there.
    pub(super) manifest: Manifest,
    /// Committed files count as written by `gen`, even if they were edited: no work in them can be lost.
    pub(super) is_committed: bool,
}

/// The entry at one path.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DiskEntry {
    /// A real folder.
    Folder,
    /// A regular file that `gen` wrote or wants to write.
    File { content: Vec<u8>, executable: bool },
    /// Any other file, a link or something else. Its content is not needed here and may be secret, so it is not read.
    Unread,
}

impl DirSnapshot {
    /// The files that `gen` wrote in a directory, according to its manifest.
    pub(super) fn manifest(dir: &Utf8Path) -> Result<Manifest, SyncError> {
        // `read` reports a path that is not a folder.
        let missing = [ErrorKind::NotFound, ErrorKind::NotADirectory];
        match fs::read(dir.join(manifest::FILE_NAME)) {
            Ok(text) => {
                let mut manifest = Manifest::parse(&String::from_utf8_lossy(&text));
                manifest.add_digests(digests::read_recorded(dir)?);
                Ok(manifest)
            }
            Err(error) if missing.contains(&error.kind()) => Ok(Manifest::default()),
            Err(error) => Err(error.into()),
        }
    }

    /// Reads a directory, with the content of the manifest and of the files that `tree` or the manifest lists.
    pub(super) fn read(
        dir: &Utf8Path,
        tree: &FileTree,
        manifest: Manifest,
    ) -> Result<DirSnapshot, SyncError> {
        match fs::symlink_metadata(dir) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(DirSnapshot::default()),
            Err(error) => return Err(error.into()),
            // A link is refused too, because the link would be replaced, and not its target.
            Ok(metadata) if !metadata.is_dir() => {
                return Err(SyncError::NotAFolder(dir.to_owned()));
            }
            Ok(_) => {}
        }
        let mut to_read = paths(tree, manifest.paths());
        to_read.insert(Path::new(manifest::FILE_NAME));
        let mut entries = BTreeMap::new();
        for entry in WalkDir::new(dir).min_depth(1) {
            let entry = entry.map_err(io::Error::from)?;
            let path = relative_path(entry.path(), dir);
            let found = if entry.file_type().is_dir() {
                DiskEntry::Folder
            } else if entry.file_type().is_file() && to_read.contains(path) {
                let metadata = fs::symlink_metadata(entry.path())?;
                DiskEntry::File {
                    content: fs::read(entry.path())?,
                    executable: metadata.permissions().mode() & 0o100 != 0,
                }
            } else {
                DiskEntry::Unread
            };
            entries.insert(path.to_owned(), found);
        }
        let mut disk = DirSnapshot {
            exists: true,
            entries,
            manifest,
            is_committed: false,
        };
        disk.manifest
            .add_digests(committed_digests(dir, tree, &disk));
        Ok(disk)
    }

    /// The content of a file that was read.
    pub(super) fn content(&self, path: &TreePath) -> Option<&[u8]> {
        self.entry_at(path)?.content()
    }

    /// The text of a file that was read.
    pub(super) fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        let content = self.entries.get(Path::new(path))?.content();
        content.map(String::from_utf8_lossy)
    }

    fn entry_at(&self, path: &TreePath) -> Option<&DiskEntry> {
        self.entries.get(as_path(path))
    }
}

/// A path of a walk, relative to the folder where the walk began.
pub(super) fn relative_path<'a>(path: &'a Path, dir: &Utf8Path) -> &'a Path {
    path.strip_prefix(dir).expect("a walk stays below its root")
}

pub(super) fn as_path(path: &TreePath) -> &Path {
    Path::new(path.as_str())
}

/// The paths of a tree, and of other files.
pub(super) fn paths<'a>(
    tree: &'a FileTree,
    others: impl IntoIterator<Item = &'a TreePath>,
) -> BTreeSet<&'a Path> {
    let paths = tree.iter().map(|(path, _)| path);
    paths.chain(others).map(as_path).collect()
}

/// The differences between the directory and the tree.
pub(super) fn compare(tree: &FileTree, disk: &DirSnapshot) -> Changes {
    let mut changes = Changes::default();
    for (path, file) in tree.iter() {
        match disk.entry_at(path) {
            // Files that stay in such a folder are reported as in the way below.
            None | Some(DiskEntry::Folder) => {
                changes.missing.insert(path.clone());
            }
            Some(found) if found.matches_file(file) => {}
            Some(found) => {
                // The manifest always belongs to `gen`, and no work can be lost in it.
                let is_lost = path.as_str() != manifest::FILE_NAME && !found.has_text_of(file);
                if is_lost && !disk.manifest.contains(path) {
                    changes.conflicts.insert(as_path(path).to_owned());
                    continue;
                }
                if is_lost && !found.is_unmodified(path, disk) {
                    changes.edited.insert(path.clone());
                }
                changes.stale.insert(path.clone());
            }
        }
    }
    for path in disk
        .manifest
        .paths()
        .filter(|path| tree.get(path).is_none())
    {
        match disk.entry_at(path) {
            None | Some(DiskEntry::Folder) => {}
            Some(found) if found.is_unmodified(path, disk) => {
                changes.stray.insert(path.clone());
            }
            Some(_) => {
                changes.preserved.insert(path.clone());
            }
        }
    }
    // A path cannot be both a file and a folder: files that stay cannot be inside a written file, nor the other way round.
    let files = paths(tree, []);
    let folders = files.iter().flat_map(|path| path.ancestors().skip(1));
    let folders: BTreeSet<&Path> = folders.collect();
    for path in preserved_files(tree, disk, &changes) {
        let mut above = path.ancestors().skip(1);
        if folders.contains(path) || above.any(|folder| files.contains(folder)) {
            changes.conflicts.insert(path.to_owned());
        }
    }
    changes
}

/// All files on disk that are carried over, because `gen` neither writes nor deletes them.
pub(super) fn preserved_files<'a>(
    tree: &FileTree,
    disk: &'a DirSnapshot,
    changes: &Changes,
) -> BTreeSet<&'a Path> {
    let removed = paths(tree, &changes.stray);
    disk.entries
        .iter()
        .filter(|(path, found)| **found != DiskEntry::Folder && !removed.contains(path.as_path()))
        .map(|(path, _)| path.as_path())
        .collect()
}

impl DiskEntry {
    fn content(&self) -> Option<&[u8]> {
        match self {
            DiskEntry::File { content, .. } => Some(content),
            DiskEntry::Folder | DiskEntry::Unread => None,
        }
    }

    fn matches_file(&self, file: &File) -> bool {
        matches!(self, DiskEntry::File { executable, .. } if *executable == file.executable)
            && self.has_text_of(file)
    }

    fn has_text_of(&self, file: &File) -> bool {
        self.content() == Some(file.text.as_bytes())
    }

    fn is_unmodified(&self, path: &TreePath, disk: &DirSnapshot) -> bool {
        let content = self.content();
        content.is_some_and(|content| disk.is_committed || disk.manifest.has_content(path, content))
    }
}

/// The diff of each changed file, in the order of the paths. The manifest only repeats the other files, so it is left out
/// unless it is the only change.
pub(super) fn diff(
    tree: &FileTree,
    disk: &DirSnapshot,
    changes: &Changes,
    with_diffs: bool,
) -> Vec<FileDiff> {
    let paths: BTreeSet<&TreePath> = changes.touched_paths().collect();
    let manifest_alone = paths
        .iter()
        .all(|path| path.as_str() == manifest::FILE_NAME);
    paths
        .into_iter()
        .filter(|path| manifest_alone || path.as_str() != manifest::FILE_NAME)
        .map(|path| {
            let (old, new) = (disk.entry_at(path), tree.get(path));
            let old = match old {
                Some(DiskEntry::File {
                    content,
                    executable,
                }) => Some((String::from_utf8_lossy(content), *executable)),
                // A link or a folder has no text, so the file that replaces it appears as new.
                Some(DiskEntry::Folder | DiskEntry::Unread) | None => None,
            };
            FileDiff {
                path: path.clone(),
                kind: match (&old, new) {
                    (Some(_), Some(_)) => Kind::Changed,
                    (Some(_), None) => Kind::Deleted,
                    (None, _) => Kind::Added,
                },
                unified: match with_diffs {
                    true => unified_diff(path, old.as_ref(), new),
                    false => String::new(),
                },
                before: old.map(|(text, _)| text.into_owned()),
                after: new.map(|file| file.text.clone()),
                impact: new.map(|file| file.impact.clone()),
            }
        })
        .collect()
}

fn unified_diff(path: &TreePath, old: Option<&(Cow<'_, str>, bool)>, new: Option<&File>) -> String {
    let mode = |executable| if executable { "100755" } else { "100644" };
    let name = |side: &str, exists| match exists {
        true => format!("{side}/{path}"),
        false => "/dev/null".to_owned(),
    };
    let mut text = String::new();
    if let (Some((_, old)), Some(new)) = (old, new)
        && *old != new.executable
    {
        let (old, new) = (mode(*old), mode(new.executable));
        text += &format!("old mode {old}\nnew mode {new}\n");
    }
    let before = old.map_or("", |(text, _)| text);
    let after = new.map_or("", |file| file.text.as_str());
    text += &TextDiff::from_lines(before, after)
        .unified_diff()
        .context_radius(3)
        .header(&name("a", old.is_some()), &name("b", new.is_some()))
        .to_string();
    text
}

/// The digests of the committed versions of those files that would otherwise count as edited.
pub(super) fn committed_digests(dir: &Utf8Path, tree: &FileTree, disk: &DirSnapshot) -> Manifest {
    let is_unknown = |path: &&TreePath| {
        disk.content(path).is_some_and(|content| {
            let is_fresh = tree
                .get(path)
                .is_some_and(|file| file.text.as_bytes() == content);
            !is_fresh && !disk.manifest.has_content(path, content)
        })
    };
    let unknown: Vec<&TreePath> = disk.manifest.paths().filter(is_unknown).collect();
    let versions = committed_versions(dir, &unknown);
    Manifest::of_contents(versions.iter().map(|(path, text)| (*path, &text[..])))
}
