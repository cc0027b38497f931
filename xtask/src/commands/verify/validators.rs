//! The checks. Input: generated files and services. Output: the programs to run on them. The table has a row for each kind of
//! file that a program reads. The files decide which rows apply, so every cluster is checked, even one with a team's own
//! components.

mod caddy;
mod clickhouse;
mod consul;
mod etcd;
mod haproxy;
mod host;
mod manifest;
mod nats;
mod nginx;
mod patroni;
mod pgbouncer;
mod prometheus;
mod redis;
mod rule_tests;

use std::collections::BTreeMap;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::targets::compose::is_compose_file;

use super::case::{Case, Checks, End, Program, Rights, Subject};
use super::service::Project;

static PROGRAMS: [Program; 22] = [
    COMPOSE,
    SCHEMA,
    SHELL,
    INVENTORY,
    manifest::OBJECTS,
    manifest::KUSTOMIZATION,
    host::PACKET_FILTER,
    host::ADDRESS,
    host::UNIT,
    caddy::PROGRAM,
    clickhouse::PROGRAM,
    consul::PROGRAM,
    etcd::PROGRAM,
    haproxy::PROGRAM,
    nats::PROGRAM,
    nginx::PROGRAM,
    patroni::PROGRAM,
    pgbouncer::PROGRAM,
    prometheus::ALERTMANAGER,
    prometheus::CONFIGURATION,
    prometheus::TESTS,
    redis::PROGRAM,
];

/// What most programs have in common: they need no rights, end by themselves, and exit with 0 if they accept the file.
const PLAIN: Program = Program {
    judge: "",
    programs: &[],
    get: "",
    rights: Rights::Any,
    checks: Checks::Files(|_| false),
    asks: |_| Vec::new(),
    input: |_| None,
    until: None,
    reads: |_, end| succeeded(end),
};

const COMPOSE: Program = Program {
    judge: "docker compose config",
    programs: &["docker"],
    get: "Compose v2 for the docker command (https://docs.docker.com/compose/install/)",
    checks: Checks::Files(|file| is_compose_file(file.as_str())),
    asks: |setting| {
        let env_file = setting.env_file.as_str();
        words(&["docker", "compose", "--env-file", env_file, "-f"])
            .chain(words(&[&setting.config, "config", "--quiet"]))
            .collect()
    },
    // Compose only warns about a variable that has no value.
    reads: |_, end| silent(end),
    ..PLAIN
};

const SCHEMA: Program = Program {
    judge: "check-jsonschema",
    programs: &["check-jsonschema"],
    get: "pip install check-jsonschema",
    checks: Checks::Files(|file| is_compose_file(file.as_str())),
    asks: |setting| {
        words(&["check-jsonschema", "--builtin-schema"])
            .chain(words(&["vendor.compose-spec", &setting.config]))
            .collect()
    },
    ..PLAIN
};

const SHELL: Program = Program {
    judge: "sh -n",
    programs: &["sh"],
    get: "a POSIX shell as sh on the PATH",
    checks: Checks::Files(|file| file.extension() == Some("sh")),
    asks: |setting| words(&["sh", "-n", &setting.config]).collect(),
    ..PLAIN
};

const INVENTORY: Program = Program {
    judge: "ansible-inventory --list",
    programs: &["ansible-inventory"],
    get: "pip install ansible-core",
    checks: Checks::Files(|file| file.file_name() == Some("inventory.yml")),
    // By default it only warns about a file that it cannot read.
    asks: |setting| {
        words(&["env", "ANSIBLE_INVENTORY_UNPARSED_FAILED=1"])
            .chain(words(&["ansible-inventory", "--list", "-i"]))
            .chain([setting.config.clone()])
            .collect()
    },
    ..PLAIN
};

impl Case<'_> {
    /// Cases with equal values have the same answer. Only tests of alerts have a value: they are slow, read only the
    /// files next to them, and are the same for every Prometheus of a cluster.
    pub(super) fn same_answer(&self) -> Option<SameAnswer> {
        if self.by.judge != prometheus::TESTS.judge {
            return None;
        }
        let mut files = BTreeMap::new();
        for entry in self.file.parent()?.read_dir_utf8().ok()? {
            let path = entry.ok()?.into_path();
            files.insert(path.file_name()?.to_owned(), fs::read(&path).ok()?);
        }
        Some((self.service?.image.clone(), files))
    }
}

/// The image that runs the check, and the files that it reads, by name.
pub(super) type SameAnswer = (String, BTreeMap<String, Vec<u8>>);

/// All checks of these files and services, in the order of the files.
pub(super) fn cases<'a>(
    root: &Utf8Path,
    files: &[Utf8PathBuf],
    projects: &'a [Project],
) -> Vec<Case<'a>> {
    let shown = |file: &Utf8Path| file.strip_prefix(root).unwrap_or(file).to_string();
    let mut cases = Vec::new();
    for by in &PROGRAMS {
        let reads_of = match by.checks {
            Checks::Services(reads_of) => reads_of,
            Checks::Files(is_read) => {
                for file in files.iter().filter(|file| is_read(file)) {
                    cases.push(Case {
                        by,
                        artifact: shown(file),
                        file: file.clone(),
                        inside: None,
                        service: None,
                    });
                }
                continue;
            }
        };
        for service in projects.iter().flat_map(|project| &project.services) {
            let (artifact, file, inside) = match reads_of(service) {
                None => continue,
                Some(Subject::Command) => {
                    let file = service.file.clone();
                    (format!("{} {}", shown(&file), service.name), file, None)
                }
                Some(Subject::File(inside)) => {
                    let Some(file) = service.on_disk(&inside) else {
                        continue;
                    };
                    (shown(&file), file, Some(inside))
                }
            };
            cases.push(Case {
                by,
                artifact,
                file,
                inside,
                service: Some(service),
            });
        }
    }
    cases.sort_by(|a, b| (&a.artifact, a.by.judge).cmp(&(&b.artifact, b.by.judge)));
    cases
}

fn words<'a>(words: &'a [&'a str]) -> impl Iterator<Item = String> + 'a {
    words.iter().map(|word| (*word).to_owned())
}

/// Accepts a program that exited with 0, whatever it printed.
fn succeeded(end: &End) -> Result<(), String> {
    match end {
        End::Said => Ok(()),
        End::Exited(status, _) if status.success() => Ok(()),
        End::Exited(status, said) => Err(if said.trim().is_empty() {
            format!("exited without a message: {status}")
        } else {
            said.trim().to_owned()
        }),
    }
}

/// Accepts a program that exited with 0 and printed nothing.
fn silent(end: &End) -> Result<(), String> {
    succeeded(end)?;
    match end {
        End::Exited(_, said) if !said.trim().is_empty() => Err(said.trim().to_owned()),
        End::Exited(..) | End::Said => Ok(()),
    }
}

/// Refuses a file because of these messages, if there are any.
fn unless<'m>(complaints: impl Iterator<Item = &'m str>) -> Result<(), String> {
    let complaints: Vec<&str> = complaints.collect();
    match complaints.is_empty() {
        true => Ok(()),
        false => Err(complaints.join("\n")),
    }
}
