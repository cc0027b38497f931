//! Tells a file as `gen` wrote it from one that was edited by hand, without any digest in git.
//!
//! The digests of the last run are in the directory's lock file, which every repository ignores. A version that a pull, a merge or a
//! checkout has brought is recognised by its commit. That includes a committed edit, which stays in the history.

use std::io::{self, ErrorKind, Write as _};

use camino::Utf8Path;
use fs_err as fs;

use super::folders::sibling_path;
use crate::repo::manifest::Manifest;

/// The digests that were recorded in this clone.
pub(super) fn read_recorded(dir: &Utf8Path) -> io::Result<Manifest> {
    let unavailable = [ErrorKind::NotFound, ErrorKind::PermissionDenied];
    match fs::read(sibling_path(dir, "lock")) {
        Ok(text) => Ok(Manifest::parse(&String::from_utf8_lossy(&text))),
        Err(error) if unavailable.contains(&error.kind()) => Ok(Manifest::default()),
        Err(error) => Err(error),
    }
}

/// Records the digests of the files that `write` puts in place. The old ones stay until it has succeeded, so both trees are recognised
/// after a kill. The file is changed in place, because the caller holds the lock on its inode.
pub(super) fn record<E: From<io::Error>>(
    dir: &Utf8Path,
    manifest: &Manifest,
    write: impl FnOnce() -> Result<(), E>,
) -> Result<(), E> {
    let (path, text) = (
        sibling_path(dir, "lock"),
        format!("\n{}", manifest.digests()),
    );
    let mut file = fs::OpenOptions::new().append(true).open(&path)?;
    file.write_all(text.as_bytes())?;
    write()?;
    // This only drops outdated lines, so a failure loses nothing.
    let _ = fs::OpenOptions::new()
        .write(true)
        .open(&path)
        .and_then(|mut file| {
            file.write_all(text.as_bytes())?;
            file.set_len(text.len() as u64)
        });
    Ok(())
}
