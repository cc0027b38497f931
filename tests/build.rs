//! Writes the handles for the hosts, networks and images of the sample, of the cases in `ui/`, and of earlier releases.
//!
//! A mistake in the data fails the build and names the line. This script only reads and writes files; `lurus-inventory`
//! interprets them.

use std::error::Error;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs};

use lurus_inventory::{File, MAX_BYTES, RULES_DIR};
use walkdir::WalkDir;

/// The commits in `releases/` that have a description.
const RELEASES: [&str; 6] = [
    "82207c0", "ffced69d", "46e084a9", "87ff35ca", "23861955", "ca06fb8a",
];

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    fs::create_dir_all(out.join("site"))?;
    let own = [(".", "inventory.rs"), ("ui", "site/inventory.rs")];
    let own = own.map(|(root, module)| (root.to_owned(), module.to_owned()));
    let released = RELEASES.map(|commit| (format!("releases/{commit}"), format!("{commit}.rs")));
    for (root, module) in own.into_iter().chain(released) {
        let files = data_files(Path::new(&root))?;
        match lurus_inventory::compile(&files) {
            Ok(code) => fs::write(out.join(module), code)?,
            Err(report) => {
                eprint!(
                    "in {root}:\n{}",
                    lurus_inventory::render_errors(&files, &report)
                );
                return Ok(ExitCode::FAILURE);
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Those of the folder `spec` in `root`.
fn data_files(root: &Path) -> Result<Vec<File>, Box<dyn Error>> {
    let spec = root.join("spec");
    // Cargo watches every file in the folder and below, and notices new ones.
    println!("cargo:rerun-if-changed={}", spec.display());
    let mut files = Vec::new();
    for entry in WalkDir::new(spec).max_depth(2).sort_by_file_name() {
        let entry = entry?;
        let path = path_of(entry.path().strip_prefix(root)?)?;
        if is_data(&path) {
            files.push(read(root, path)?);
        }
    }
    Ok(files)
}

/// Whether a file is a data file: a table directly in `spec/`, or rules.
fn is_data(path: &str) -> bool {
    let extension = path.rsplit_once('.').map(|(_, extension)| extension);
    let below = |folder: &str| {
        path.strip_prefix(folder)
            .is_some_and(|name| !name.contains('/'))
    };
    match extension {
        Some("toml") => below("spec/"),
        // The longer extension too, so that such a file is refused and not ignored.
        Some("yml" | "yaml") => below(RULES_DIR),
        Some(_) | None => false,
    }
}

/// A relative path as text, with `/` between its parts.
fn path_of(path: &Path) -> Result<String, Box<dyn Error>> {
    let parts: Option<Vec<&str>> = path.iter().map(|part| part.to_str()).collect();
    let parts = parts.ok_or_else(|| format!("the name of {} is not UTF-8", path.display()))?;
    Ok(parts.join("/"))
}

fn read(root: &Path, path: String) -> Result<File, Box<dyn Error>> {
    let mut bytes = Vec::new();
    // One byte more than the limit shows that a file is too long, without reading all of it.
    let limit = u64::try_from(MAX_BYTES)? + 1;
    fs::File::open(root.join(&path))
        .and_then(|file| file.take(limit).read_to_end(&mut bytes))
        .map_err(|error| format!("cannot read {path}: {error}"))?;
    Ok(File { path, bytes })
}
