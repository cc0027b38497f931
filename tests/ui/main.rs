//! What rustc shows when it refuses: each case with its message beside it. After a change that is meant, write the messages anew
//! with `UPDATE=1 cargo test --workspace --test ui`, and read the diff.
//!
//! Cases are compiled against the libraries that this test was built with, so that nothing is built twice.

mod advice;
mod examples;
mod layouts;
mod providers;
mod slips;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::Value;

/// The description that `lurus new` writes.
const TEMPLATE: &str = include_str!("../../xtask/lurus/template/spec/lib.rs");

/// The folder of this file. Messages name a case by its path from there.
const CASES: &str = "ui";

static RUSTC: LazyLock<Rustc> = LazyLock::new(Rustc::of_this_build);

#[test]
fn a_refusal_underlines_what_was_typed() {
    let out = tempfile::tempdir().expect("a folder of its own");
    let site = RUSTC.compile_site(out.path());
    let mut wrong = Vec::new();
    let mut cases = 0;
    for folder in ["literal", "component", "inventory"] {
        let mut files: Vec<PathBuf> = fs::read_dir(Path::new(CASES).join(folder))
            .expect("a folder of cases")
            .map(|entry| entry.expect("it can be read").path())
            .filter(|path| path.extension().is_some_and(|kind| kind == "rs"))
            .collect();
        files.sort();
        for file in files {
            cases += 1;
            wrong.extend(RUSTC.compile(&file, &site));
        }
    }
    assert!(cases > 25, "only {cases} cases");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// rustc, with the libraries that cases name.
struct Rustc {
    libraries: BTreeMap<&'static str, PathBuf>,
    /// Cargo builds each of their dependencies in a folder of its own.
    folders: BTreeSet<PathBuf>,
    /// Where the build script of the template wrote its inventory.
    template_out: PathBuf,
}

impl Rustc {
    /// Asks cargo for them. Everything is built already, since the same command started this test.
    fn of_this_build() -> Self {
        let mut cargo = Command::new(env!("CARGO"));
        // What cargo tells a test of its package would look like a change to build scripts.
        for (name, _) in std::env::vars_os() {
            let cargo_prefixes = ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"];
            let text = name.to_string_lossy();
            if cargo_prefixes
                .iter()
                .any(|cargo_prefixes| text.starts_with(cargo_prefixes))
            {
                cargo.env_remove(&name);
            }
        }
        let output = cargo
            .args("test --workspace --no-run --test ui --message-format json".split(' '))
            .output()
            .expect("cargo runs");
        let mut libraries = BTreeMap::new();
        let mut folders = BTreeSet::new();
        let mut template_out = None;
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            let message: Value = serde_json::from_str(line).expect("cargo prints JSON");
            let package = message["package_id"].as_str().unwrap_or_default();
            if let (true, Some(out)) = (
                package.contains("/tests/shop#"),
                message["out_dir"].as_str(),
            ) {
                template_out = Some(PathBuf::from(out));
            }
            let files = message["filenames"].as_array().into_iter().flatten();
            let files = Vec::from_iter(files.filter_map(Value::as_str));
            let parents = files.iter().filter_map(|file| Path::new(file).parent());
            folders.extend(parents.map(Path::to_owned));
            // Build scripts have their own `lurus`, without the compiler.
            let mut features = message["features"].as_array().into_iter().flatten();
            if message["target"]["name"] == "lurus" && !features.any(|it| it == "compiler") {
                continue;
            }
            for library in ["lurus", "lurus_spec"] {
                let is_library =
                    message["target"]["name"] == library && message["profile"]["test"] == false;
                if is_library && let Some(file) = files.iter().find(|file| file.ends_with(".rlib"))
                {
                    libraries.insert(library, PathBuf::from(file));
                }
            }
        }
        let diagnostics = String::from_utf8_lossy(&output.stderr);
        assert_eq!(libraries.len(), 2, "{diagnostics}");
        Self {
            libraries,
            folders,
            template_out: template_out.expect("the template is built"),
        }
    }

    fn command(&self, source: &Path, out: &Path, libraries: &[&str]) -> Command {
        let mut command = Command::new("rustc");
        command.args("--edition 2024 --color never".split(' '));
        command.arg("--out-dir").arg(out).arg(source);
        for name in libraries {
            let library = format!("{name}={}", self.libraries[name].display());
            command.args(["--extern", &library]);
        }
        for folder in &self.folders {
            command.args(["-L", &format!("dependency={}", folder.display())]);
        }
        command
    }

    /// The command that compiles an edited template as the crate `shop`, in this folder.
    fn template_command(&self, folder: &Path, source: &str) -> Command {
        let file = folder.join("shop.rs");
        fs::write(&file, source).expect("it can be written");
        let mut command = self.command(&file, folder, &["lurus"]);
        // For what tests add to the template. Its own code has only `lurus`.
        let compiler = format!("compiler={}", self.libraries["lurus_spec"].display());
        command.args(["--extern", &compiler, "--diagnostic-width=400"]);
        command.env("OUT_DIR", &self.template_out);
        command
    }

    /// Fails unless an edited template compiles.
    fn compile_template(&self, folder: &Path, source: &str, flags: &[&str]) {
        let output = self
            .template_command(folder, source)
            .args(["--allow", "unused", "--deny", "deprecated"])
            .args(flags)
            .output()
            .expect("rustc runs");
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
    }

    /// Compiles `site.rs` into this folder, and returns the value of `--extern` for it.
    fn compile_site(&self, out: &Path) -> String {
        let mut command = self.command(&Path::new(CASES).join("site.rs"), out, &["lurus_spec"]);
        command.args(["--crate-type=lib", "--emit=metadata"]);
        command.env("OUT_DIR", concat!(env!("OUT_DIR"), "/site"));
        assert!(command.status().expect("rustc runs").success());
        format!("site={}", out.join("libsite.rmeta").display())
    }

    /// Compiles a case; says what is wrong when the end is not as it should be.
    fn compile(&self, case: &Path, site: &str) -> Option<String> {
        let out = tempfile::tempdir().expect("a folder of its own");
        let source = case.strip_prefix(CASES).expect("a case is in that folder");
        let mut command = self.command(source, out.path(), &["lurus_spec"]);
        command.current_dir(CASES).args(["--extern", site]);
        let output = command.arg("--emit=metadata").output().expect("rustc runs");
        let diagnostics = normalize(&String::from_utf8_lossy(&output.stderr));
        let expected = case.with_extension("stderr");
        let name = case.file_name().expect("a case has a name");
        let refused = name.to_string_lossy().starts_with("refuses_") || expected.exists();
        if output.status.success() == refused {
            return Some(format!(
                "{}: {}\n{diagnostics}",
                case.display(),
                output.status
            ));
        }
        if refused && std::env::var_os("UPDATE").is_some() {
            fs::write(&expected, &diagnostics).expect("it can be written");
        }
        let message = fs::read_to_string(&expected).unwrap_or_default();
        (refused && message != diagnostics)
            .then(|| format!("{} says\n{diagnostics}\nand not\n{message}", case.display()))
    }
}

/// What rustc said, without what differs from one machine and one edit to another.
fn normalize(stderr: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent();
    let root = root.expect("it is in the workspace");
    let text = stderr.replace(&format!("{}/", root.display()), "");
    let mut out = String::new();
    for line in text.lines() {
        let is_summary = [
            "error: aborting due to",
            "Some errors have detailed",
            "For more information about",
        ];
        if is_summary.iter().any(|begin| line.starts_with(begin)) {
            continue;
        }
        // Places outside of the case: the compiler's sources, and what a build script wrote into a numbered folder.
        let place = line.rsplit_once(' ').filter(|(_, path)| {
            path.starts_with("lurus-spec/src/") || path.contains("/site/inventory.rs:")
        });
        out += &match place {
            Some((before, path)) => {
                let file = path.rsplit('/').next().unwrap_or(path);
                format!("{before} {}", file.split(':').next().unwrap_or(file))
            }
            None => line.trim_end().to_owned(),
        };
        out.push('\n');
    }
    out.truncate(out.trim_end().len());
    out + "\n"
}
