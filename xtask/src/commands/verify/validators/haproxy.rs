//! HAProxy checks its file. A warning counts as a failure.

use super::{DEFAULTS, expect_success, fail_on_errors, to_strings};
use crate::commands::verify::case::{Checks, Source, Subject, Termination, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "haproxy -c",
    programs: &["haproxy"],
    install_hint: "haproxy",
    checks: Checks::Services(|service| {
        let config = service.flag(&["-f"])?;
        (service.program() == Some("haproxy")).then(|| Subject::File(config.to_owned()))
    }),
    check_command: |setting| to_strings(&["haproxy", "-c", "-f", &setting.config]).collect(),
    evaluate,
    ..DEFAULTS
};

fn evaluate(source: &Source, end: &Termination) -> Result<(), String> {
    expect_success(end)?;
    let Termination::Exited(_, output) = end else {
        return Ok(());
    };
    let warnings = output.lines().filter(|line| line.contains("[WARNING]"));
    // A program on the PATH may be newer than the pin, and then misses a setting that the pinned release does not have.
    let is_too_new =
        |line: &str| *source == Source::Path && line.contains("tune.lua.bool-sample-conversion");
    fail_on_errors(warnings.filter(|line| !is_about_sandbox(line) && !is_too_new(line)))
}

/// Whether a line is about the test environment: without a network, HAProxy cannot reach a name server.
fn is_about_sandbox(line: &str) -> bool {
    line.contains("can't connect socket for nameserver")
}

#[cfg(test)]
mod tests {
    use std::process::ExitStatus;

    use super::*;

    #[test]
    fn a_warning_is_a_refusal_unless_it_is_of_the_place() {
        let read = |output: &str| {
            evaluate(
                &Source::Path,
                &Termination::Exited(ExitStatus::default(), output.to_owned()),
            )
        };
        let place = "[WARNING]  (1) : config : resolvers 'dns': can't connect socket for nameserver '127.0.0.1'.";
        let file = "[WARNING]  (1) : config : missing timeouts for frontend 'f'.";
        assert_eq!(read("[NOTICE]   (1) : haproxy version is 2.8.10"), Ok(()));
        assert_eq!(read(place), Ok(()));
        let newer = r#"[WARNING]  (1) : config : hlua: please set "tune.lua.bool-sample-conversion" tunable"#;
        assert_eq!(read(newer), Ok(()));
        let end = Termination::Exited(ExitStatus::default(), newer.to_owned());
        assert!(evaluate(&Source::Image("haproxy:3.2".to_owned()), &end).is_err());
        assert_eq!(read(&[place, "\n", file].concat()), Err(file.to_owned()));
    }
}
