//! Makes `cargo xtask` quiet after its first build, whose progress people want to see.
//!
//! `.cargo/config.toml` takes the alias from one file, and from a second one if that exists. The second file is among the build
//! output, so that `cargo clean` removes both.

use camino::Utf8Path;
use fs_err as fs;

/// The file with the alias, from the root of the repository.
const ALIAS_FILE: &str = ".cargo/xtask.toml";
/// The file with the quiet one.
const QUIET_ALIAS_FILE: &str = "target/quiet.toml";

/// Writes the second file. A repository without the first one has another alias, and a failure only means that cargo goes on saying
/// what it does.
pub(crate) fn write_quiet_alias(root: &Utf8Path) {
    let (alias, quiet) = (root.join(ALIAS_FILE), root.join(QUIET_ALIAS_FILE));
    if !quiet.exists()
        && let Ok(text) = fs::read_to_string(alias)
    {
        let text = text.replace("\"run ", "\"run --quiet ");
        let _ = fs::create_dir_all(root.join("target")).and_then(|()| fs::write(quiet, text));
    }
}
