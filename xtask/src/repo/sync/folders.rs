//! Names, compares and exchanges folders.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use camino::{Utf8Path, Utf8PathBuf};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

/// Puts each of two folders in the place of the other.
pub(super) fn swap_folders(one: &Path, other: &Path) -> Result<(), Errno> {
    renameat_with(CWD, one, CWD, other, RenameFlags::EXCHANGE)
}

pub(super) fn same_inode(one: &std::fs::Metadata, other: &std::fs::Metadata) -> bool {
    (one.dev(), one.ino()) == (other.dev(), other.ino())
}

/// `.generated.lock` for `generated` and `lock`.
pub(super) fn sibling_path(dir: &Utf8Path, what: &str) -> Utf8PathBuf {
    let name = dir.file_name().unwrap_or("generated");
    parent(dir).join(format!(".{name}.{what}"))
}

pub(super) fn parent(path: &Utf8Path) -> &Utf8Path {
    match path.parent() {
        Some(parent) if !parent.as_str().is_empty() => parent,
        Some(_) | None => Utf8Path::new("."),
    }
}
