//! `promtool` checks the configuration of Prometheus with all rule files, and runs the tests of the rules. `amtool` checks
//! the configuration of Alertmanager.

use camino::{Utf8Path, absolute_utf8};
use fs_err as fs;

use super::{DEFAULTS, rule_tests, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};
use crate::commands::verify::service::Service;

/// Where a server has its rule files.
const RULES: &str = "/etc/prometheus-rules";

/// The configuration, and the rule files that it names.
pub(super) const CONFIGURATION: Validator = Validator {
    label: "promtool check config",
    programs: &["promtool"],
    install_hint: "promtool, which comes with Prometheus",
    checks: Checks::Services(|service| subject_by_path(service, "/etc/prometheus/prometheus.yml")),
    check_command: |setting| {
        // Outside the service's container, the rule files are not at the paths in the configuration.
        let inside = setting.case.container_path.as_deref() == Some(setting.config.as_str());
        let depth: &[&str] = if inside { &[] } else { &["--syntax-only"] };
        to_strings(&["promtool", "check", "config"])
            .chain(to_strings(depth))
            .chain(to_strings(&[&setting.config]))
            .collect()
    },
    ..DEFAULTS
};

/// Every alert, with a series that fires it and one that does not.
pub(super) const TESTS: Validator = Validator {
    label: "promtool test rules",
    programs: &["promtool"],
    install_hint: "promtool, which comes with Prometheus",
    checks: Checks::Services(|service| {
        service.host_path(RULES)?;
        let name = format!("promtool.{}.tests.yml", service.component.as_ref()?);
        // It is in the target's folder, which on hosts is above that of the compose file.
        let folders = service.file.ancestors().skip(1).take(2);
        let file = folders
            .map(|folder| folder.join(&name))
            .find(|file| file.is_file())?;
        Some(Subject::Tests(file, RULES))
    }),
    check_command: |setting| {
        to_strings(&["/bin/sh", "-c", include_str!("rule_tests.sh"), "sh"])
            .chain([setting.scratch.to_string()])
            .collect()
    },
    input: |setting| {
        let folder = absolute_utf8(setting.case.service?.host_path(RULES)?).ok()?;
        let read = |name: &str| fs::read_to_string(folder.join(name)).ok();
        let seen = match setting.config == RULES {
            true => Utf8Path::new(RULES),
            false => &folder,
        };
        rule_tests::split(&fs::read_to_string(&setting.case.file).ok()?, read, seen)
    },
    ..DEFAULTS
};

/// Routes and receivers.
pub(super) const ALERTMANAGER: Validator = Validator {
    label: "amtool check-config",
    programs: &["amtool"],
    install_hint: "amtool, which comes with Alertmanager",
    checks: Checks::Services(|service| {
        subject_by_path(service, "/etc/alertmanager/alertmanager.yml")
    }),
    check_command: |setting| to_strings(&["amtool", "check-config", &setting.config]).collect(),
    ..DEFAULTS
};

/// A file by its path, because a rule file is named after its component and may have the same name.
fn subject_by_path(service: &Service, file: &str) -> Option<Subject> {
    let exists = service.host_path(file).is_some_and(|file| file.is_file());
    exists.then(|| Subject::File(file.to_owned()))
}
