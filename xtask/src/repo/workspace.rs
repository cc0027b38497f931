//! Finds the repository whose clusters are described, its sources and its generated files.
//!
//! All paths are found when the program runs. Paths from the time of compilation may be wrong, because the checkout may have
//! been moved or copied since then, together with its build output.

use std::process::Command;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::report::{Report, Style, render};

use crate::Spec;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::eprint;

/// The repository, what it describes, and the directory of generated files.
#[derive(Clone, Debug)]
pub(crate) struct Workspace {
    pub(crate) spec: Spec,
    /// The folder that contains `spec/`, absolute.
    pub(crate) root: Utf8PathBuf,
    /// The directory of generated files, absolute.
    pub(crate) generated: Utf8PathBuf,
    /// The default of `--on` for all commands, if the repository sets one.
    pub(crate) default_target: Option<On>,
    /// In a temporary copy, the directory of generated files that git has.
    pub(crate) original_generated: Option<Utf8PathBuf>,
}

/// The file that every repository of clusters has.
const DESCRIPTION_FILE: &str = "spec/lib.rs";

impl Workspace {
    /// The folder in which the runbook's commands are typed: they name the generated files from there.
    pub(crate) fn runbook_root(&self, command: &str) -> Result<&Utf8Path, Failure> {
        let root = self.generated.parent();
        let root = root.filter(|_| self.generated.file_name() == Some("generated"));
        root.ok_or_else(|| {
            Failure::Usage(format!(
                "`{command}` needs generated files in a folder called `generated`"
            ))
        })
    }

    /// Finds the repository of the package that cargo runs, or else the one that contains the working directory. `generated`
    /// replaces its directory of generated files.
    pub(crate) fn new(spec: Spec, generated: Option<Utf8PathBuf>) -> Result<Workspace, Failure> {
        let current_dir = camino::absolute_utf8(Utf8Path::new("."))
            .map_err(|error| Failure::Usage(format!("the working directory: {error}")))?;
        let package = std::env::var("CARGO_MANIFEST_DIR").unwrap_or_default();
        let package = camino::absolute_utf8(package).unwrap_or_else(|_| current_dir.clone());
        let root = find_root(&package);
        let root = root.or_else(|| find_root(&current_dir)).ok_or_else(|| {
            Failure::Usage(format!(
                "neither {current_dir} nor a folder above it has {DESCRIPTION_FILE}, where clusters are described: change to a repository that has it"
            ))
        })?;
        let generated = match generated {
            None => root.join("generated"),
            Some(dir) => camino::absolute_utf8(&dir)
                .map_err(|error| Failure::Usage(format!("--generated {dir}: {error}")))?,
        };
        Ok(Workspace {
            spec,
            root: root.to_owned(),
            generated,
            default_target: On::configured_default(root)?,
            original_generated: None,
        })
    }

    /// The same repository with another directory of generated files.
    pub(crate) fn with_generated_dir(&self, generated: Utf8PathBuf) -> Workspace {
        Workspace {
            generated,
            ..self.clone()
        }
    }

    /// The folder that contains the generated files, whatever their own folder is called.
    pub(crate) fn generated_parent(&self) -> &Utf8Path {
        self.generated.parent().unwrap_or(&self.root)
    }

    /// Whether it is a temporary copy, in which nothing that is written lasts.
    pub(crate) fn is_scratch(&self) -> bool {
        self.original_generated.is_some()
    }

    /// The folder with the sealed secrets of all clusters.
    pub(crate) fn secrets_dir(&self) -> Utf8PathBuf {
        self.generated.with_file_name("secrets")
    }

    /// A path for messages: relative to the root of the repository if it is inside.
    pub(crate) fn display_path<'a>(&self, path: &'a Utf8Path) -> &'a Utf8Path {
        path.strip_prefix(&self.root).unwrap_or(path)
    }

    /// The source text of a file that a finding points to. Paths of data files are relative to the root of the repository.
    /// Paths of sources are those of rustc: relative to the root of cargo's workspace, which may be a folder above.
    pub(crate) fn source(&self, file: &str) -> Option<String> {
        let mut folders = self.root.ancestors();
        folders.find_map(|folder| fs::read_to_string(folder.join(file)).ok())
    }

    /// Prints findings on standard error.
    pub(crate) fn print_findings(&self, report: &Report) {
        eprint(&render(report, &|file| self.source(file), Style::Colour));
    }

    /// Cargo, run in the root of the repository: the cargo that started this program, if there is one. The variables that it
    /// set for this program's package are removed, because build scripts that read them would run again.
    pub(crate) fn cargo(&self) -> Command {
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        let variables = std::env::vars_os().map(|(name, _)| name);
        for name in variables.filter(|name| {
            let name = name.to_string_lossy();
            name.starts_with("CARGO_PKG_")
                || name.starts_with("CARGO_MANIFEST_")
                || name.starts_with("LURUS_COMPILED_")
                || name == "OUT_DIR"
        }) {
            cargo.env_remove(name);
        }
        cargo.current_dir(&self.root);
        cargo
    }
}

/// The nearest folder with a description, from this folder upwards.
fn find_root(folder: &Utf8Path) -> Option<&Utf8Path> {
    let mut folders = folder.ancestors();
    folders.find(|folder| folder.join(DESCRIPTION_FILE).is_file())
}
