//! Finds the program for a check: the image of the service, or a program on the PATH.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use tempfile::TempDir;

use super::case::{Case, Privileges, Source};
use super::service::{Project, Service, placeholder_value};
use crate::backend::docker::succeeds;
use crate::system::outcome::Failure;
use crate::system::terminal::eprint;

/// The images and programs on this machine.
pub(super) struct AvailablePrograms {
    /// The images that the engine has; `None` without an engine.
    images: Option<BTreeSet<String>>,
    /// Whether `docker compose` is installed, with or without an engine.
    has_compose: bool,
    path: Vec<PathBuf>,
    /// Whether checks run with the rights of root, including administration of the network.
    is_root: bool,
    /// The temporary folder of this run, deleted at its end.
    scratch: TempDir,
}

impl AvailablePrograms {
    /// Finds out which images of these projects the engine has.
    pub(super) fn inspect(projects: &[Project]) -> Result<AvailablePrograms, Failure> {
        let scratch = tempfile::Builder::new().prefix("lurus-verify-").tempdir()?;
        if Utf8Path::from_path(scratch.path()).is_none() {
            return Err(Failure::Machine(format!(
                "the name of {} is not UTF-8: set TMPDIR to another directory",
                scratch.path().display()
            )));
        }
        let has_engine = succeeds(&["version", "--format", "{{.Server.Version}}"]);
        let images = services(projects).map(|service| service.image.clone());
        let mut images: BTreeSet<String> = images.collect();
        images.retain(|image| has_engine && succeeds(&["image", "inspect", image]));
        let path = std::env::var_os("PATH").unwrap_or_default();
        let places = AvailablePrograms {
            images: has_engine.then_some(images),
            has_compose: succeeds(&["compose", "version"]),
            path: std::env::split_paths(&path).collect(),
            is_root: fs::read_to_string("/proc/self/status").is_ok_and(|status| is_root(&status)),
            scratch,
        };
        let names = projects.iter().flat_map(|project| &project.variables);
        let names: BTreeSet<&String> = names.collect();
        let lines = names
            .iter()
            .map(|name| format!("{name}={}\n", placeholder_value(name)));
        fs::write(places.env_file(), lines.collect::<String>())?;
        Ok(places)
    }

    /// Pulls or builds missing images. If an image is not available, its checks are skipped later.
    pub(super) fn fetch(&mut self, projects: &[Project]) -> Result<(), Failure> {
        let Some(images) = &mut self.images else {
            return Err(Failure::Machine(format!(
                "Docker does not answer: {DOCKER}"
            )));
        };
        let mut tried = BTreeSet::new();
        for service in services(projects) {
            if images.contains(&service.image) || !tried.insert(&service.image) {
                continue;
            }
            let is_fetched = match &service.dockerfile {
                Some(path) => {
                    let dockerfile = fs::read_to_string(path)?;
                    crate::system::images::build(&[(&*service.image, &*dockerfile)].into(), None)
                        .is_ok()
                }
                None => {
                    eprint(&format!("fetching {}\n", service.image));
                    let mut pull = Command::new("docker");
                    pull.args(["pull", &service.image]).stdin(Stdio::null());
                    pull.status().is_ok_and(|status| status.success())
                }
            };
            if is_fetched {
                images.insert(service.image.clone());
            }
        }
        Ok(())
    }

    /// The program for this case: the image if possible, because it has the program that will run; otherwise the PATH. The
    /// error says how to get one.
    pub(super) fn find(&self, case: &Case) -> Result<Source, String> {
        if let (Some(service), Some(images)) = (case.service, &self.images)
            && images.contains(&service.image)
        {
            return Ok(Source::Image(service.image.clone()));
        }
        let missing = case
            .validator
            .programs
            .iter()
            .find(|program| !self.is_on_path(program));
        let judges_outside = !case.validator.programs.is_empty() && missing.is_none();
        // A plugin of docker is not on the PATH itself.
        if judges_outside && (case.validator.programs != ["docker"] || self.has_compose) {
            return match case.validator.privileges {
                Privileges::Root if !self.is_root => Err(ROOT.to_owned()),
                Privileges::Any | Privileges::Root => Ok(Source::Path),
            };
        }
        Err(self.install_hint(case))
    }

    /// How to get a program for this case.
    pub(super) fn install_hint(&self, case: &Case) -> String {
        let Some(service) = case.service else {
            return case.validator.install_hint.to_owned();
        };
        let fetch = format!("`cargo xtask verify --fetch` for {}", service.image);
        let fetch = match &self.images {
            None => format!("{DOCKER}, then {fetch}"),
            Some(_) => fetch,
        };
        if case.validator.programs.is_empty() {
            return fetch;
        }
        format!(
            "{fetch}, or put {} on the PATH",
            case.validator.install_hint
        )
    }

    fn is_on_path(&self, program: &str) -> bool {
        self.path.iter().any(|dir| dir.join(program).is_file())
    }

    /// The file with the made-up values, as compose reads it.
    pub(super) fn env_file(&self) -> Utf8PathBuf {
        self.scratch().join("made-up.env")
    }

    pub(super) fn scratch(&self) -> &Utf8Path {
        Utf8Path::from_path(self.scratch.path()).expect("`look` checks it")
    }
}

const DOCKER: &str =
    "install and start Docker with Compose v2 (https://docs.docker.com/engine/install/)";

const ROOT: &str =
    "run `cargo xtask verify` as root, with the right to administer the network (CAP_NET_ADMIN)";

/// Whether a process runs as root and may administer the network, according to its status in Linux (proc_pid_status(5)).
fn is_root(status: &str) -> bool {
    /// The bit of CAP_NET_ADMIN in the set of capabilities (capabilities(7), linux/capability.h).
    const NET_ADMIN: u32 = 12;
    let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name));
    // Real, effective, saved and file system user.
    let effective = field("Uid:").and_then(|ids| ids.split_whitespace().nth(1));
    let capabilities = field("CapEff:").and_then(|set| u64::from_str_radix(set.trim(), 16).ok());
    effective == Some("0") && capabilities.is_some_and(|set| set & (1 << NET_ADMIN) != 0)
}

fn services(projects: &[Project]) -> impl Iterator<Item = &Service> {
    projects.iter().flat_map(|project| &project.services)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_without_the_network_is_not_enough() {
        let status = |user: &str, set: &str| {
            format!("Name:\tx\nUid:\t1000\t{user}\t0\t0\nCapPrm:\t00000000\nCapEff:\t{set}\n")
        };
        assert!(is_root(&status("0", "000001ffffffffff")));
        assert!(is_root(&status("0", "0000000000001000")));
        // The default capabilities of a container.
        assert!(!is_root(&status("0", "00000000a80425fb")));
        assert!(!is_root(&status("1000", "000001ffffffffff")));
        assert!(!is_root(""));
    }
}
