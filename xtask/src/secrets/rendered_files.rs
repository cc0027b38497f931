//! Files with secrets. The generated script writes them, so they are the same with and without Cargo.

use std::process::Stdio;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::targets::compose::{FILL_SECRETS_SCRIPT, FILLED_SECRETS_DIR};

use crate::system::environment;
use crate::system::outcome::Failure;

/// The script's exit code if a secret has no value yet. The commands report that themselves, with where to get it.
const EXIT_INCOMPLETE: i32 = 3;

/// Brings the files of a folder in line with its `.env`.
pub(super) fn refresh(folder: &Utf8Path) -> Result<(), Failure> {
    let (script, filled) = (
        folder.join(FILL_SECRETS_SCRIPT),
        folder.join(FILLED_SECRETS_DIR),
    );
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
    if matches!(output.status.code(), Some(0 | EXIT_INCOMPLETE)) {
        return Ok(());
    }
    let why = String::from_utf8_lossy(&output.stderr);
    Err(Failure::Machine(format!(
        "`sh {script}` failed: {}",
        why.trim()
    )))
}
