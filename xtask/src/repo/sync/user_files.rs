//! Moves the files that people put next to the files of a cluster when it is renamed: values of secrets, certificates,
//! notes.

use std::io;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::file_tree::TreePath;
use walkdir::WalkDir;

use super::compare::{DirSnapshot, relative_path};
use super::{Lock, SyncError};

impl Lock {
    /// Moves every file that `gen` did not write from the folder of one cluster to that of another, and returns the new
    /// paths. A file is not moved if the other folder already has one at that path.
    ///
    /// # Errors
    /// The disk refuses. Each file is then in one of the two folders, and the next run moves the rest.
    pub fn move_user_files(&self, from: &str, to: &str) -> Result<Vec<TreePath>, SyncError> {
        let dir = self.dir();
        let (old, new) = (dir.join(from), dir.join(to));
        if !old.is_dir() {
            return Ok(Vec::new());
        }
        let manifest = DirSnapshot::manifest(dir)?;
        let mut moved = Vec::new();
        for entry in WalkDir::new(&old).min_depth(1).contents_first(true) {
            let entry = entry.map_err(io::Error::from)?;
            if entry.file_type().is_dir() {
                // This only works, as intended, if the folder is empty.
                let _ = std::fs::remove_dir(entry.path());
                continue;
            }
            let inside = Utf8Path::from_path(relative_path(entry.path(), &old));
            let path = |cluster: &str| TreePath::new(&format!("{cluster}/{}", inside?)).ok();
            let (Some(before), Some(after)) = (path(from), path(to)) else {
                continue;
            };
            let destination = dir.join(after.as_str());
            if manifest.contains(&before) || fs::symlink_metadata(&destination).is_ok() {
                continue;
            }
            fs::create_dir_all(destination.parent().unwrap_or(&new))?;
            fs::rename(entry.path(), &destination)?;
            moved.push(after);
        }
        let _ = std::fs::remove_dir(&old);
        moved.sort();
        Ok(moved)
    }
}
