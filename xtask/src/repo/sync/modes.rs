//! Keeps the files that containers mount readable for their users. Git writes files with the operator's umask, and does not track that.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt as _;

use camino::Utf8Path;
use fs_err as fs;

use super::SyncError;
use super::compare::DirSnapshot;

/// Lets everybody read what `gen` has written into `config` and `lib` folders. It has no secrets, and the folders above keep their modes.
pub(crate) fn make_mounts_readable(dir: &Utf8Path) -> Result<(), SyncError> {
    let manifest = DirSnapshot::manifest(dir)?;
    let paths = manifest
        .paths()
        .flat_map(|path| Utf8Path::new(path.as_str()).ancestors());
    let mounted: BTreeSet<&Utf8Path> = paths
        .filter(|path| {
            path.iter()
                .skip(2)
                .any(|part| matches!(part, "config" | "lib"))
        })
        .collect();
    for path in mounted.into_iter().map(|path| dir.join(path)) {
        let metadata = match fs::symlink_metadata(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            metadata => metadata?,
        };
        let mode = metadata.permissions().mode();
        let readable = mode | if metadata.is_dir() { 0o555 } else { 0o444 };
        if mode != readable && !metadata.is_symlink() {
            fs::set_permissions(&path, Permissions::from_mode(readable))?;
        }
    }
    Ok(())
}
