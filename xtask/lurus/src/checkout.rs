//! Notices when cargo runs a program that was compiled from other files than those of this checkout.
//!
//! Cargo knows a package by its path inside the workspace, and takes a file for unchanged if it is older than the last build. So
//! checkouts that share a target folder share the compiled description too, and a file that was put back with its old date
//! goes unnoticed. The build script therefore notes what it saw, and cargo hands that note to every program that it runs.

use std::fs;
use std::hash::{DefaultHasher, Hasher as _};
use std::path::Path;

use walkdir::WalkDir;

/// The folder of the description, from the root of its repository.
pub(crate) const SPEC_DIR: &str = "spec";

/// The variable with the note.
const NOTE_VARIABLE: &str = "LURUS_COMPILED_FROM";

/// The line with which the build script hands its note to cargo.
pub(crate) fn cargo_note_line(root: &Path) -> String {
    format!("cargo:rustc-env={NOTE_VARIABLE}={}", spec_digest(root))
}

/// The digest of the files in `spec/`, and the folder that has them.
fn spec_digest(root: &Path) -> String {
    let root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
    let mut digest = DefaultHasher::new();
    let files = WalkDir::new(root.join(SPEC_DIR)).sort_by_file_name();
    // Hidden files belong to editors, which change them at any time.
    let is_shown = |name: &std::ffi::OsStr| !name.as_encoded_bytes().starts_with(b".");
    let files = files
        .into_iter()
        .filter_entry(|one| is_shown(one.file_name()));
    for file in files.flatten() {
        let content = fs::read(file.path()).unwrap_or_default();
        for part in [file.file_name().as_encoded_bytes(), &content] {
            digest.write_usize(part.len());
            digest.write(part);
        }
    }
    format!("{:016x} {}", digest.finish(), root.display()).replace('\n', " ")
}

/// Compiles the description again and starts over, if this process was compiled from other files than those of its checkout. `word`
/// is the command of cargo that started it: `run` or `test`.
///
/// # Errors
/// The reason why that is impossible, with what to type.
#[cfg(feature = "commands")]
pub fn rebuild_if_stale(word: &str) -> Result<(), String> {
    // A program that was started without cargo has no checkout.
    let root = std::env::var_os("CARGO_MANIFEST_DIR");
    let (Ok(noted), Some(root)) = (std::env::var(NOTE_VARIABLE), root) else {
        return Ok(());
    };
    let now = spec_digest(Path::new(&root));
    if noted == now {
        return Ok(());
    }
    let folder = |seen: &str| seen.split_once(' ').map(|(_, folder)| folder.to_owned());
    let from = folder(&noted).filter(|from| Some(from) != folder(&now).as_ref());
    Err(lurus_commands::rebuild_and_reexec(word, from.as_deref()))
}
