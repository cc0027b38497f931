//! Reads generated files.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

pub fn read(path: &Path) -> Result<String> {
    std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

/// The files and folders in a folder, sorted.
pub fn sorted_entries(directory: &Path) -> Result<Vec<PathBuf>> {
    // A path without a folder is in the current folder.
    let directory = match directory.as_os_str().is_empty() {
        true => Path::new("."),
        false => directory,
    };
    let what = || format!("{} cannot be listed", directory.display());
    let entries = std::fs::read_dir(directory).with_context(what)?;
    let paths = entries.map(|entry| Ok(entry.with_context(what)?.path()));
    let mut paths = paths.collect::<Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}
