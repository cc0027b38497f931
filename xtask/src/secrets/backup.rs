//! Keeps the secrets that a command replaces, in a numbered folder that git ignores and that only its owner can enter.

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;

use super::file::{parent, read, write_private, write_private_bytes};
use super::provided::{FOLDER, create_private_dir};
use crate::system::outcome::Failure;

/// The backup of one run. Its folder is created when the first file needs it.
pub(super) struct Backup {
    cluster: Utf8PathBuf,
    folder: Utf8PathBuf,
}

impl Backup {
    /// A backup for files in the folder of a cluster.
    pub(super) fn of(cluster: &Utf8Path) -> Self {
        // No provided certificate has a dot in its name.
        let all = cluster.join(FOLDER).join("backup.d");
        let mut number = 1;
        while all.join(number.to_string()).exists() {
            number += 1;
        }
        Self {
            cluster: cluster.to_owned(),
            folder: all.join(number.to_string()),
        }
    }

    /// Its folder, if anything was kept.
    pub(super) fn folder(&self) -> Option<&Utf8Path> {
        self.folder.exists().then_some(&self.folder)
    }

    /// Keeps a copy of a file.
    pub(super) fn copy(&self, path: &Utf8Path) -> Result<(), Failure> {
        write_private_bytes(&self.destination(path)?, &fs::read(path)?).map(drop)
    }

    /// Moves a folder into the backup.
    pub(super) fn move_in(&self, path: &Utf8Path) -> Result<(), Failure> {
        Ok(fs::rename(path, self.destination(path)?)?)
    }

    /// Writes a file below `provided/`, and keeps what it had if that differs.
    pub(super) fn replace(&self, path: &Utf8Path, text: &str) -> Result<(), Failure> {
        if read(path)?.is_some_and(|before| before != text) {
            self.copy(path)?;
        }
        create_private_dir(&self.cluster.join(FOLDER), parent(path))?;
        write_private(path, text).map(drop)
    }

    fn destination(&self, path: &Utf8Path) -> Result<Utf8PathBuf, Failure> {
        let destination_path = self.folder.join(path.strip_prefix(&self.cluster)?);
        create_private_dir(&self.cluster.join(FOLDER), parent(&destination_path))?;
        Ok(destination_path)
    }
}
