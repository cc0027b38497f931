//! Implements `lurus new`. In: a folder and the source of Lurus. Out: a repository with a cluster, or an error and no files.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use lurus_inventory::RUST_KEYWORDS;
use lurus_literal::Name;
use tempfile::TempDir;

use crate::layout::Layout;
use crate::source::Source;

/// The files of a new repository, with their text for a repository named [`TEMPLATE_NAME`]. `tests/shop` builds it unchanged.
const FILES: [(&str, &str); 28] = [
    (
        ".github/workflows/images.yml",
        include_str!("../template/github-images.yml"),
    ),
    ("consent/shop/never-deployed", NEVER_DEPLOYED),
    ("consent/shop-staging/never-deployed", NEVER_DEPLOYED),
    (
        ".cargo/config.toml",
        include_str!("../template/cargo-config.toml"),
    ),
    (
        ".cargo/xtask.toml",
        include_str!("../template/cargo-xtask.toml"),
    ),
    (
        ".github/workflows/lurus.yml",
        include_str!("../template/github.yml"),
    ),
    (
        ".github/workflows/release.yml",
        include_str!("../template/github-release.yml"),
    ),
    (
        ".github/workflows/rollout.yml",
        include_str!("../template/github-rollout.yml"),
    ),
    (".gitattributes", include_str!("../template/gitattributes")),
    (".gitignore", include_str!("../template/gitignore")),
    (".gitlab-ci.yml", include_str!("../template/gitlab.yml")),
    ("Cargo.toml", include_str!("../template/manifest.toml")),
    ("README.md", include_str!("../template/README.md")),
    ("build.rs", include_str!("../template/build.rs")),
    ("ci/deploy.sh", include_str!("../template/ci/deploy.sh")),
    (
        "ci/keep-program.sh",
        include_str!("../template/ci/keep-program.sh"),
    ),
    ("ci/known_hosts", include_str!("../template/ci/known_hosts")),
    ("ci/push.sh", include_str!("../template/ci/push.sh")),
    (
        "ci/run-program.sh",
        include_str!("../template/ci/run-program.sh"),
    ),
    (
        "ci/try-images.sh",
        include_str!("../template/ci/try-images.sh"),
    ),
    ("renovate.json", include_str!("../template/renovate.json")),
    (TOOLCHAIN, include_str!("../template/toolchain.toml")),
    (
        "spec/images.toml",
        include_str!("../template/spec/images.toml"),
    ),
    ("spec/lib.rs", include_str!("../template/spec/lib.rs")),
    ("spec/main.rs", include_str!("../template/spec/main.rs")),
    (
        "spec/production.toml",
        include_str!("../template/spec/production.toml"),
    ),
    (
        "spec/staging.toml",
        include_str!("../template/spec/staging.toml"),
    ),
    (
        "tests/description.rs",
        include_str!("../template/tests/description.rs"),
    ),
];

const NEVER_DEPLOYED: &str = include_str!("../template/never-deployed");

const TOOLCHAIN: &str = "rust-toolchain.toml";

/// The cluster's name in the template.
const TEMPLATE_NAME: &str = "shop";

/// Names of crates that would conflict with a package of the same name.
const RESERVED_NAMES: [&str; 7] = [
    "alloc",
    "core",
    "lurus",
    "proc-macro",
    "std",
    "test",
    "xtask",
];

/// Creates the repository, and prints the next steps.
///
/// # Errors
/// The reason, with a way to fix it. No files were written.
pub(crate) fn write(folder: &Path, source: &Source, layout: Layout) -> Result<(), String> {
    let folder =
        std::path::absolute(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let name = cluster_name(&folder)?;
    let existing = existing_files(&folder, &name);
    if !existing.is_empty() {
        return Err(format!(
            "{} has {} already, and nothing is overwritten: choose another folder, or move these files away",
            folder.display(),
            existing.join(", ")
        ));
    }
    let existed = folder.exists();
    fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let write_result = write_files(&folder, &name, source, layout);
    if write_result.is_err() && !existed {
        // Removes only the folder that it created, and only if it is empty.
        let _ = fs::remove_dir(&folder);
    }
    write_result?;
    println!(
        "{name} is a repository with two clusters, {name} and {name}-staging.\n\n  cd {}\n  cargo xtask gen && cargo test\n\nREADME.md describes the next steps.",
        folder.display()
    );
    Ok(())
}

/// Writes all files into a temporary folder, and moves them into place after cargo has found the Lurus that they name.
fn write_files(folder: &Path, name: &Name, source: &Source, layout: Layout) -> Result<(), String> {
    let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
    let new = TempDir::with_prefix_in(".lurus-new-", folder).map_err(failed)?;
    for (path, text) in FILES {
        let text = layout.apply(path, text);
        let path = new.path().join(path.replace(TEMPLATE_NAME, name.as_str()));
        fs::create_dir_all(path.parent().unwrap_or(new.path())).map_err(failed)?;
        fs::write(&path, render_template(&text, name, source)).map_err(failed)?;
        if text.starts_with("#!/") {
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).map_err(failed)?;
        }
    }
    // With the pin in place, rustup would download a toolchain here without showing progress, or fail offline.
    let (pin, moved_pin) = (new.path().join(TOOLCHAIN), new.path().join("pin"));
    fs::rename(&pin, &moved_pin).map_err(failed)?;
    generate_lockfile(new.path(), source)?;
    fs::rename(&moved_pin, &pin).map_err(failed)?;
    for file in paths(name) {
        let path = folder.join(&file);
        fs::create_dir_all(path.parent().unwrap_or(folder)).map_err(failed)?;
        fs::rename(new.path().join(&file), path).map_err(failed)?;
    }
    let git =
        |arguments: &[&str]| succeeds(Command::new("git").args(arguments).current_dir(folder));
    if !git(&["rev-parse", "--git-dir"]) && !git(&["init", "--quiet", "--initial-branch=main"]) {
        eprintln!(
            "note: cannot create a git repository, which `cargo xtask diff --base` needs to compare with earlier commits"
        );
    }
    Ok(())
}

/// The cluster's name, which is the name of the folder.
fn cluster_name(folder: &Path) -> Result<Name, String> {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let refused = |why: &str| {
        format!(
            "the folder's name becomes the cluster's name, and {name:?} cannot be one: {why}; choose another folder, such as `lurus new shop`"
        )
    };
    let parsed: Name = name
        .parse()
        .map_err(|error: lurus_literal::LiteralError| refused(&error.to_string()))?;
    if RESERVED_NAMES.contains(&&*name) || RUST_KEYWORDS.contains(&&*name) {
        return Err(refused("the word is reserved by Rust or cargo"));
    }
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) {
        return Err(refused("a Rust package name must begin with a letter"));
    }
    Ok(parsed)
}

/// The paths of all files of a new repository.
fn paths(name: &Name) -> impl Iterator<Item = String> {
    let files = FILES.iter().map(|(path, _)| *path).chain(["Cargo.lock"]);
    files.map(|path| path.replace(TEMPLATE_NAME, name.as_str()))
}

/// The files of the template that already exist in the folder.
fn existing_files(folder: &Path, name: &Name) -> Vec<String> {
    paths(name)
        .filter(|path| folder.join(path).symlink_metadata().is_ok())
        .collect()
}

/// The template's text with the name and the Lurus of the new repository.
fn render_template(text: &str, name: &Name, source: &Source) -> String {
    let module = name.as_str().replace('-', "_");
    // The name goes first: the other replacements may contain that of the template.
    text.replace(TEMPLATE_NAME, name.as_str())
        .replace(&format!("{name}::clusters"), &format!("{module}::clusters"))
        .replace("LURUS,", &format!("{source},"))
        .replace("ORIGIN", &source.repository())
}

/// Lets cargo resolve all versions and write the lock file. This way a missing Lurus is noticed before any file is written.
fn generate_lockfile(folder: &Path, source: &Source) -> Result<(), String> {
    let cargo = |arguments: &[&str]| -> Result<Output, String> {
        let mut command = Command::new("cargo");
        command.arg("generate-lockfile").args(arguments);
        let output = command.current_dir(folder).stdin(Stdio::null()).output();
        output.map_err(|error| {
            format!("cannot run cargo: {error}: install Rust from https://rustup.rs")
        })
    };
    let online = cargo(&["--quiet"])?;
    // Without a network, crates from earlier builds are enough.
    if online.status.success() || cargo(&["--quiet", "--offline"])?.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&online.stderr);
    Err(format!(
        "cargo cannot find Lurus with `{source}`: nothing was written\n\n{}\n\n`lurus new --help` shows how to choose another source",
        stderr.trim()
    ))
}

fn succeeds(command: &mut Command) -> bool {
    let quiet = command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    quiet.status().is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_is_the_folders_and_one_that_a_cluster_can_have() {
        let name = |folder: &str| cluster_name(Path::new(folder)).map(|name| name.to_string());
        assert_eq!(name("/srv/my-shop").unwrap(), "my-shop");
        for invalid in [
            "/srv/My Shop",
            "/srv/a_b",
            "/srv/test",
            "/srv/3scale",
            "/",
            "/srv/-a",
        ] {
            let why = name(invalid).unwrap_err();
            assert!(why.contains("cannot be one"), "{invalid}");
        }
    }

    #[test]
    fn another_name_is_one_everywhere() {
        let source = Source::Version("0.2.0".to_owned());
        let name = "my-cafe".parse().unwrap();
        for (path, text) in FILES {
            let keys = text.matches("LURUS_KEY").count();
            let text = render_template(text, &name, &source);
            assert_eq!(text.matches("LURUS_KEY").count(), keys, "{path}");
            let text = text.replace("LURUS_KEY", "");
            for old in [TEMPLATE_NAME, "LURUS", "ORIGIN", "my-cafe::"] {
                assert!(!text.contains(old), "{path}: {text}");
            }
        }
    }

    #[test]
    fn postgres_alone_names_nothing_of_an_application() {
        let layout = Layout {
            postgres_only: true,
            ..Layout::default()
        };
        for (path, text) in FILES {
            if path.starts_with("spec/") || path == "README.md" {
                let text = layout.apply(path, text).to_lowercase();
                let text = text.split("## manual").next().unwrap_or_default();
                for word in ["redis", "nginx", "cache", "domain"] {
                    assert!(!text.contains(word), "{path} has {word}");
                }
            }
        }
    }

    #[test]
    fn a_name_may_contain_that_of_the_template() {
        let source = Source::Version("0.2.0".to_owned());
        let text = render_template("shop shop::clusters", &"my-shop".parse().unwrap(), &source);
        assert_eq!(text, "my-shop my_shop::clusters");
    }

    #[test]
    fn what_is_there_is_named_and_stays() {
        let folder = TempDir::with_prefix("cafe-").unwrap();
        let cafe = folder.path().join("cafe");
        fs::create_dir(&cafe).unwrap();
        fs::write(cafe.join("README.md"), "mine").unwrap();
        let why = write(
            &cafe,
            &Source::Version("0.2.0".to_owned()),
            Layout::default(),
        )
        .unwrap_err();
        assert!(why.contains("has README.md already"), "{why}");
        assert_eq!(fs::read_to_string(cafe.join("README.md")).unwrap(), "mine");
        assert_eq!(fs::read_dir(&cafe).unwrap().count(), 1);
    }
}
