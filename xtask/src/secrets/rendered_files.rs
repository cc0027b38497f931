//! Files with secrets. The generated script writes them, so they are the same with and without Cargo.

use std::process::Stdio;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::targets::compose::{FILL_SECRETS, FILLED};

use crate::system::environment;
use crate::system::outcome::Failure;

/// The script's exit code if a secret has no value yet. The commands report that themselves, with where to get it.
const INCOMPLETE: i32 = 3;

/// Brings the files of a folder in line with its `.env`.
pub(super) fn refresh(folder: &Utf8Path) -> Result<(), Failure> {
    let (script, filled) = (folder.join(FILL_SECRETS), folder.join(FILLED));
    if !script.exists() {
        if filled.exists() {
            fs::remove_dir_all(filled)?;
        }
        return Ok(());
    }
    let output = environment::sh()
        .arg(&script)
        .stdin(Stdio::null())
        .output()?;
    if matches!(output.status.code(), Some(0 | INCOMPLETE)) {
        return Ok(());
    }
    let why = String::from_utf8_lossy(&output.stderr);
    Err(Failure::Machine(format!(
        "`sh {script}` failed: {}",
        why.trim()
    )))
}
