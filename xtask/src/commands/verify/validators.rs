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

use super::case::{Case, Checks, Privileges, Subject, Termination, Validator};
use super::service::Project;

static PROGRAMS: [Validator; 22] = [
    COMPOSE,
    SCHEMA,
    SHELL,
    INVENTORY,
    manifest::OBJECTS,
    manifest::KUSTOMIZATION,
    host::FIREWALL,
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
const DEFAULTS: Validator = Validator {
    label: "",
    programs: &[],
    install_hint: "",
    privileges: Privileges::Any,
    checks: Checks::Files(|_| false),
    check_command: |_| Vec::new(),
    input: |_| None,
    ready_text: None,
    evaluate: |_, end| expect_success(end),
};

const COMPOSE: Validator = Validator {
    label: "docker compose config",
    programs: &["docker"],
    install_hint: "Compose v2 for the docker command (https://docs.docker.com/compose/install/)",
    checks: Checks::Files(|file| is_compose_file(file.as_str())),
    check_command: |setting| {
        let env_file = setting.env_file.as_str();
        to_strings(&["docker", "compose", "--env-file", env_file, "-f"])
            .chain(to_strings(&[&setting.config, "config", "--quiet"]))
            .collect()
    },
    // Compose only warns about a variable that has no value.
    evaluate: |_, end| expect_no_output(end),
    ..DEFAULTS
};

const SCHEMA: Validator = Validator {
    label: "check-jsonschema",
    programs: &["check-jsonschema"],
    install_hint: "pip install check-jsonschema",
    checks: Checks::Files(|file| is_compose_file(file.as_str())),
    check_command: |setting| {
        to_strings(&["check-jsonschema", "--builtin-schema"])
            .chain(to_strings(&["vendor.compose-spec", &setting.config]))
            .collect()
    },
    ..DEFAULTS
};

const SHELL: Validator = Validator {
    label: "sh -n",
    programs: &["sh"],
    install_hint: "a POSIX shell as sh on the PATH",
    checks: Checks::Files(|file| file.extension() == Some("sh")),
    check_command: |setting| to_strings(&["sh", "-n", &setting.config]).collect(),
    ..DEFAULTS
};

const INVENTORY: Validator = Validator {
    label: "ansible-inventory --list",
    programs: &["ansible-inventory"],
    install_hint: "pip install ansible-core",
    checks: Checks::Files(|file| file.file_name() == Some("inventory.yml")),
    // By default it only warns about a file that it cannot read.
    check_command: |setting| {
        to_strings(&["env", "ANSIBLE_INVENTORY_UNPARSED_FAILED=1"])
            .chain(to_strings(&["ansible-inventory", "--list", "-i"]))
            .chain([setting.config.clone()])
            .collect()
    },
    ..DEFAULTS
};

impl Case<'_> {
    /// Cases with equal values have the same answer. Only tests of alerts have a value: they are slow, read only the
    /// rule files, and are the same for every Prometheus of a cluster.
    pub(super) fn cache_key(&self) -> Option<CacheKey> {
        if self.validator.label != prometheus::TESTS.label {
            return None;
        }
        let rules = self.service?.host_path(self.container_path.as_ref()?)?;
        let mut files = BTreeMap::from([(String::new(), fs::read(&self.file).ok()?)]);
        for entry in rules.read_dir_utf8().ok()? {
            let path = entry.ok()?.into_path();
            files.insert(path.file_name()?.to_owned(), fs::read(&path).ok()?);
        }
        Some((self.service?.image.clone(), files))
    }
}

/// The image that runs the check, and the files that it reads, by name.
pub(super) type CacheKey = (String, BTreeMap<String, Vec<u8>>);

/// All checks of these files and services, in the order of the files.
pub(super) fn cases<'a>(
    root: &Utf8Path,
    files: &[Utf8PathBuf],
    projects: &'a [Project],
) -> Vec<Case<'a>> {
    let display_path = |file: &Utf8Path| file.strip_prefix(root).unwrap_or(file).to_string();
    let mut cases = Vec::new();
    for validator in &PROGRAMS {
        let reads_of = match validator.checks {
            Checks::Services(reads_of) => reads_of,
            Checks::Files(is_read) => {
                for file in files.iter().filter(|file| is_read(file)) {
                    cases.push(Case {
                        validator,
                        artifact: display_path(file),
                        file: file.clone(),
                        container_path: None,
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
                    (
                        format!("{} {}", display_path(&file), service.name),
                        file,
                        None,
                    )
                }
                Some(Subject::Tests(file, inside)) => {
                    let artifact = format!("{} {}", display_path(&file), service.name);
                    (artifact, file, Some(inside.to_owned()))
                }
                Some(Subject::File(inside)) => {
                    let Some(file) = service.host_path(&inside) else {
                        continue;
                    };
                    (display_path(&file), file, Some(inside))
                }
            };
            cases.push(Case {
                validator,
                artifact,
                file,
                container_path: inside,
                service: Some(service),
            });
        }
    }
    cases.sort_by(|a, b| (&a.artifact, a.validator.label).cmp(&(&b.artifact, b.validator.label)));
    cases
}

fn to_strings<'a>(args: &'a [&'a str]) -> impl Iterator<Item = String> + 'a {
    args.iter().map(|word| (*word).to_owned())
}

/// Accepts a program that exited with 0, whatever it printed.
fn expect_success(termination: &Termination) -> Result<(), String> {
    match termination {
        Termination::Printed => Ok(()),
        Termination::Exited(status, _) if status.success() => Ok(()),
        Termination::Exited(status, output) => Err(if output.trim().is_empty() {
            format!("exited without a message: {status}")
        } else {
            output.trim().to_owned()
        }),
    }
}

/// Accepts a program that exited with 0 and printed nothing.
fn expect_no_output(termination: &Termination) -> Result<(), String> {
    expect_success(termination)?;
    match termination {
        Termination::Exited(_, said) if !said.trim().is_empty() => Err(said.trim().to_owned()),
        Termination::Exited(..) | Termination::Printed => Ok(()),
    }
}

/// Refuses a file because of these messages, if there are any.
fn fail_on_errors<'m>(errors: impl Iterator<Item = &'m str>) -> Result<(), String> {
    let errors: Vec<&str> = errors.collect();
    match errors.is_empty() {
        true => Ok(()),
        false => Err(errors.join("\n")),
    }
}
