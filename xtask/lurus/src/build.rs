//! The build script of a description. In: `spec/*.toml` and the files in `spec/rules/`. Out: the code of their handles.
//!
//! This module only reads and writes files. `lurus-inventory` interprets them.

use std::error::Error;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::{env, fs, process};

use lurus_inventory::{File, FileRole, MAX_BYTES};
use walkdir::WalkDir;

use crate::checkout::{SPEC_DIR, cargo_note_line};

/// Writes the handles with which a description refers to its hosts, networks and images. Call it in the `main` of `build.rs`:
///
/// ```no_run
/// lurus::build();
/// ```
///
/// A mistake in the data fails the build, with its file, line and column.
pub fn build() {
    if let Err(errors) = compile() {
        // Cargo repeats all output of a build script that fails, so a `cargo::error` line would show each mistake again.
        eprint!("{errors}");
        process::exit(1);
    }
    // Cargo watches every file in the folder and below, and notices new ones. It always runs a failed script again.
    println!("cargo:rerun-if-changed={SPEC_DIR}");
    println!("{}", cargo_note_line(Path::new(".")));
}

/// Writes the code, or returns the errors, ready to print.
fn compile() -> Result<(), String> {
    let failed = |error: Box<dyn Error>| format!("error: {error}\n");
    let files = files(Path::new(SPEC_DIR)).map_err(failed)?;
    let code = lurus_inventory::compile(&files)
        .map_err(|report| lurus_inventory::render_errors(&files, &report))?;
    write(&code).map_err(failed)
}

fn write(code: &str) -> Result<(), Box<dyn Error>> {
    let out = env::var_os("OUT_DIR")
        .ok_or("OUT_DIR is not set: call this from `build.rs`, which cargo runs")?;
    Ok(fs::write(PathBuf::from(out).join("inventory.rs"), code)?)
}

/// Every data file.
fn files(folder: &Path) -> Result<Vec<File>, Box<dyn Error>> {
    if !folder.is_dir() {
        return Err(format!(
            "the folder `{SPEC_DIR}` with the description of hosts and clusters is missing here: `lurus new` creates one"
        )
        .into());
    }
    let mut files = Vec::new();
    // Other subfolders of the description are not read.
    let rules = folder.join("rules");
    let walk = WalkDir::new(folder).sort_by_file_name().into_iter();
    for entry in walk.filter_entry(|entry| entry.depth() < 2 || entry.path().starts_with(&rules)) {
        let entry = entry?;
        if entry.file_type().is_dir() {
            continue;
        }
        let path = path_of(entry.path())?;
        match lurus_inventory::role(&path) {
            FileRole::Data => files.push(read(path)?),
            FileRole::Ignored => files.push(File {
                path,
                bytes: Vec::new(),
            }),
            FileRole::Other => {}
        }
    }
    Ok(files)
}

/// A path from the root of the repository as text, with `/` between its parts.
fn path_of(path: &Path) -> Result<String, Box<dyn Error>> {
    let parts: Option<Vec<&str>> = path.iter().map(|part| part.to_str()).collect();
    let parts = parts.ok_or_else(|| format!("the name of {} is not UTF-8", path.display()))?;
    Ok(parts.join("/"))
}

fn read(path: String) -> Result<File, Box<dyn Error>> {
    let mut bytes = Vec::new();
    // One byte more than the limit shows that a file is too long, without reading all of it.
    let limit = u64::try_from(MAX_BYTES)? + 1;
    fs::File::open(&path)
        .and_then(|file| file.take(limit).read_to_end(&mut bytes))
        .map_err(|error| format!("cannot read {path}: {error}"))?;
    Ok(File { path, bytes })
}

#[cfg(test)]
#[cfg(feature = "program")]
mod tests {
    use std::process::Command;
    use std::{env, fs};

    /// `build` exits its process, so the test runs itself again as the build script.
    #[test]
    fn a_mistake_is_printed_once() {
        const AS_SCRIPT: &str = "LURUS_TEST_AS_BUILD_SCRIPT";
        if env::var_os(AS_SCRIPT).is_some() {
            super::build();
            return;
        }
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("spec")).unwrap();
        let site = "[networks.data]\ncidr = \"10.0.1.0/24\"\n[hosts.node-1]\nssh = 2222\n\
                    addresses = { data = \"10.0.1.11\" }\ncores = 4\nmemory = \"16GiB\"\ndisk = \"100GiB\"\n";
        fs::write(root.path().join("spec/production.toml"), site).unwrap();
        let output = Command::new(env::current_exe().unwrap())
            .args(["a_mistake_is_printed_once", "--nocapture"])
            .env(AS_SCRIPT, "1")
            .current_dir(root.path())
            .output()
            .unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(1), "{printed}");
        for once in ["spec/production.toml:4:1", "ssh_port = 2222"] {
            assert_eq!(printed.matches(once).count(), 1, "{printed}");
        }
        assert!(!printed.contains("cargo:"), "{printed}");
    }
}
