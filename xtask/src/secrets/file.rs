//! Reads and writes files that only their owner can read.

use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;

use camino::Utf8Path;
use fs_err as fs;
use fs_err::os::unix::fs::OpenOptionsExt as _;
use walkdir::WalkDir;

use crate::system::outcome::Failure;
use crate::system::stray_files::is_stray;

/// The text of a file; `None` if there is none.
pub(super) fn read(path: &Utf8Path) -> Result<Option<String>, Failure> {
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    String::from_utf8(bytes).map(Some).map_err(|error| {
        let before = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
        Failure::Machine(format!(
            "line {line} of {path} is not UTF-8: save the file as UTF-8"
        ))
    })
}

/// Writes a text to a file that only its owner can read, in one step; returns whether the text changed. A link stays a link.
pub(super) fn write_private(path: &Utf8Path, text: &str) -> Result<bool, Failure> {
    write_private_bytes(path, text.as_bytes())
}

/// The same for any content.
pub(super) fn write_private_bytes(path: &Utf8Path, bytes: &[u8]) -> Result<bool, Failure> {
    let path = &path.canonicalize_utf8().unwrap_or_else(|_| path.to_owned());
    if path.exists() && fs::read(path)? == bytes {
        if fs::metadata(path)?.permissions().mode() & 0o777 != 0o600 {
            fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))?;
        }
        return Ok(false);
    }
    let new = path.with_file_name(".env.new");
    let write = || -> io::Result<()> {
        // A file that a killed run left may have any mode.
        match fs::remove_file(&new) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => {}
        }
        let mut file = fs::OpenOptions::new()
            .create_new(true)
            .write(true)
            .mode(0o600)
            .open(&new)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&new, path)?;
        fs::File::open(parent(path))?.sync_all()
    };
    write()?;
    Ok(true)
}

pub(super) fn parent(path: &Utf8Path) -> &Utf8Path {
    path.parent().expect("a file is in a folder")
}

/// The paths of all files below a folder, from there; none if there is no such folder. A link counts as its target.
pub(super) fn files_below(folder: &Utf8Path) -> Result<Vec<String>, Failure> {
    let mut files = Vec::new();
    for entry in WalkDir::new(folder).follow_links(true) {
        match entry.map_err(io::Error::from) {
            Ok(entry) if entry.file_type().is_file() && !is_stray(entry.path()) => {
                let relative_path = entry.path().strip_prefix(folder)?;
                files.extend(relative_path.to_str().map(str::to_owned));
            }
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
            Ok(_) | Err(_) => {}
        }
    }
    Ok(files)
}

/// Deletes a file if it exists, and the folders that this leaves empty.
pub(super) fn remove_with_folders(file: &Utf8Path) -> Result<(), Failure> {
    if file.exists() {
        fs::remove_file(file)?;
    }
    let mut folder = parent(file);
    while fs::remove_dir(folder).is_ok() {
        folder = parent(folder);
    }
    Ok(())
}
