//! `promtool` checks the configuration of Prometheus with all rule files, and runs the tests of the rules. `amtool` checks
//! the configuration of Alertmanager.

use camino::absolute_utf8;
use fs_err as fs;

use super::{PLAIN, rule_tests, words};
use crate::commands::verify::case::{Checks, Program, Subject};
use crate::commands::verify::service::Service;

/// The configuration, and the rule files that it names.
pub(super) const CONFIGURATION: Program = Program {
    judge: "promtool check config",
    programs: &["promtool"],
    get: "promtool, which comes with Prometheus",
    checks: Checks::Services(|service| own(service, "/etc/prometheus/prometheus.yml")),
    asks: |setting| {
        // Outside the service's container, the rule files are not at the paths in the configuration.
        let inside = setting.case.inside.as_deref() == Some(setting.config.as_str());
        let depth: &[&str] = if inside { &[] } else { &["--syntax-only"] };
        words(&["promtool", "check", "config"])
            .chain(words(depth))
            .chain(words(&[&setting.config]))
            .collect()
    },
    ..PLAIN
};

/// Every alert, with a series that fires it and one that does not.
pub(super) const TESTS: Program = Program {
    judge: "promtool test rules",
    programs: &["promtool"],
    get: "promtool, which comes with Prometheus",
    checks: Checks::Services(|service| service.mounted("promtool.tests.yml").map(Subject::File)),
    asks: |setting| {
        words(&["/bin/sh", "-c", include_str!("rule_tests.sh"), "sh"])
            .chain(words(&[setting.scratch.as_str(), &setting.config]))
            .collect()
    },
    input: |setting| {
        let file = &setting.case.file;
        let read = |name: &str| fs::read_to_string(file.with_file_name(name)).ok();
        let seen = absolute_utf8(&setting.config).ok()?;
        rule_tests::split(&read(file.file_name()?)?, read, seen.parent()?)
    },
    ..PLAIN
};

/// Routes and receivers.
pub(super) const ALERTMANAGER: Program = Program {
    judge: "amtool check-config",
    programs: &["amtool"],
    get: "amtool, which comes with Alertmanager",
    checks: Checks::Services(|service| own(service, "/etc/alertmanager/alertmanager.yml")),
    asks: |setting| words(&["amtool", "check-config", &setting.config]).collect(),
    ..PLAIN
};

/// A file by its path, because a rule file is named after its component and may have the same name.
fn own(service: &Service, file: &str) -> Option<Subject> {
    let exists = service.on_disk(file).is_some_and(|file| file.is_file());
    exists.then(|| Subject::File(file.to_owned()))
}
