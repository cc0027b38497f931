//! `promtool` checks the configuration of Prometheus with all rule files, and runs the tests of the rules. `amtool` checks
//! the configuration of Alertmanager.

use camino::absolute_utf8;
use fs_err as fs;

use super::{DEFAULTS, rule_tests, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};
use crate::commands::verify::service::Service;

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
        service
            .mounted_file("promtool.tests.yml")
            .map(Subject::File)
    }),
    check_command: |setting| {
        to_strings(&["/bin/sh", "-c", include_str!("rule_tests.sh"), "sh"])
            .chain(to_strings(&[setting.scratch.as_str(), &setting.config]))
            .collect()
    },
    input: |setting| {
        let file = &setting.case.file;
        let read = |name: &str| fs::read_to_string(file.with_file_name(name)).ok();
        let seen = absolute_utf8(&setting.config).ok()?;
        rule_tests::split(&read(file.file_name()?)?, read, seen.parent()?)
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
