//! What Cargo knows of the repository, and how it builds this program again with the end-to-end test.

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, io};

use camino::Utf8Path;
use serde::Deserialize;

use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

/// The feature of the package `lurus` that includes the test.
const FEATURE: &str = "e2e";

/// Replaces this process with the same program, started with the same arguments, that includes the test. Returns only if this fails,
/// with the reason.
pub(crate) fn reexec_with_feature(workspace: &Workspace) -> Failure {
    match feature_run_command(workspace) {
        Ok(mut cargo) => cargo_missing_error(cargo.exec()),
        Err(why) => why,
    }
}

/// The command with which cargo builds this program with the test, and runs it.
fn feature_run_command(workspace: &Workspace) -> Result<Command, Failure> {
    let metadata = Metadata::of(workspace)?;
    // The name that the program was started with, because its file may have been rebuilt with the test since then.
    let mut arguments = env::args_os();
    let program = PathBuf::from(arguments.next().unwrap_or_default());
    let (package, dependency) = metadata.program_package(&program).ok_or_else(|| {
        Failure::Machine(format!(
            "no package of {} both builds this program and depends on `lurus`: run it with `cargo xtask`",
            workspace.root
        ))
    })?;
    let feature = format!("{dependency}/{FEATURE}");
    let mut cargo = workspace.cargo();
    cargo
        .args(["run", "--quiet", "--package", &package.id])
        .args(["--manifest-path", &package.manifest_path])
        .args(["--bin", &stem(&program), "--features", &feature, "--"])
        .args(arguments)
        // Some of them may be paths.
        .current_dir(env::current_dir()?);
    Ok(cargo)
}

/// The output of `cargo metadata`.
#[derive(Deserialize)]
pub(crate) struct Metadata {
    packages: Vec<Package>,
}

#[derive(Deserialize)]
pub(crate) struct Package {
    pub(crate) id: String,
    pub(crate) manifest_path: String,
    targets: Vec<Target>,
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
pub(crate) struct Target {
    pub(crate) name: String,
    kind: Vec<String>,
    pub(crate) src_path: String,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    rename: Option<String>,
    kind: Option<String>,
}

impl Metadata {
    /// The metadata of the workspace.
    pub(crate) fn of(workspace: &Workspace) -> Result<Metadata, Failure> {
        let mut cargo = workspace.cargo();
        cargo.args(["metadata", "--no-deps", "--format-version=1"]);
        let output = cargo.output().map_err(cargo_missing_error)?;
        if !output.status.success() {
            let stderr = String::from_utf8_lossy(&output.stderr);
            return Err(Failure::Machine(format!(
                "cargo metadata: {}",
                stderr.trim()
            )));
        }
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// The first file of everything that the workspace builds, or only of what the package in this folder does.
    pub(crate) fn sources(&self, only: Option<&Utf8Path>) -> impl Iterator<Item = &str> {
        let only = only.map(|folder| folder.join("Cargo.toml"));
        let packages = self.packages.iter();
        packages
            .filter(move |package| {
                only.as_ref()
                    .is_none_or(|only| package.manifest_path == *only)
            })
            .flat_map(|package| package.targets.iter())
            .map(|target| target.src_path.as_str())
    }

    /// The package in this folder, with its library.
    pub(crate) fn library_in(&self, folder: &Utf8Path) -> Option<(&Package, &Target)> {
        let manifest = folder.join("Cargo.toml");
        let mut packages = self.packages.iter();
        let package = packages.find(|package| package.manifest_path == manifest.as_str())?;
        let library = package
            .targets
            .iter()
            .find(|target| target.has_kind("lib"))?;
        Some((package, library))
    }

    /// The package that builds a program, and the name of its dependency on Lurus.
    fn program_package(&self, program: &Path) -> Option<(&Package, &str)> {
        let bin = stem(program);
        self.packages.iter().find_map(|package| {
            let builds = |target: &Target| target.name == bin && target.has_kind("bin");
            if !package.targets.iter().any(builds) {
                return None;
            }
            let normal = |dependency: &&Dependency| dependency.kind.is_none();
            let lurus = |dependency: &&Dependency| dependency.name == "lurus";
            let found = package.dependencies.iter().filter(normal).find(lurus)?;
            Some((package, found.rename.as_deref().unwrap_or(&found.name)))
        })
    }
}

impl Target {
    /// Whether it is of this kind, such as `bin` or `lib`.
    fn has_kind(&self, kind: &str) -> bool {
        self.kind.iter().any(|own| own == kind)
    }
}

pub(crate) fn cargo_missing_error(error: io::Error) -> Failure {
    Failure::Machine(format!("cannot run cargo: {error}"))
}

pub(crate) fn stem(program: &Path) -> String {
    let stem = program.file_stem().unwrap_or_default();
    stem.to_string_lossy().into_owned()
}
