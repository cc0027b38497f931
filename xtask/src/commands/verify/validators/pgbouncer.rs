//! PgBouncer can only check a file by loading it: it is started with the file. If the file is good, PgBouncer exits only
//! because its address does not exist here.

use super::{DEFAULTS, fail_on_errors, to_strings};
use crate::commands::verify::case::{Checks, Subject, Termination, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "pgbouncer",
    programs: &["pgbouncer"],
    install_hint: "pgbouncer",
    checks: Checks::Services(|service| service.mounted_file("pgbouncer.ini").map(Subject::File)),
    check_command: |setting| to_strings(&["pgbouncer", &setting.config]).collect(),
    ready_text: Some("process up"),
    evaluate: |_, end| evaluate(end),
    ..DEFAULTS
};

/// The message that it prints after it has read the whole file.
const LOADED_MESSAGE: &str = "kernel file descriptor limit";

fn evaluate(end: &Termination) -> Result<(), String> {
    let Termination::Exited(_, output) = end else {
        return Ok(());
    };
    let errors = output.lines();
    let errors = errors.filter(|line| line.contains(" ERROR ") || line.contains(" FATAL "));
    fail_on_errors(errors.filter(|line| !is_about_sandbox(line)))?;
    match output.contains(LOADED_MESSAGE) {
        true => Ok(()),
        false => Err(output.trim().to_owned()),
    }
}

/// Whether a line is about the test environment: the list of users is written when the container starts, and the address
/// belongs to a host.
fn is_about_sandbox(line: &str) -> bool {
    line.contains("could not open auth_file") || line.contains("failed to listen on any address")
}

#[cfg(test)]
mod tests {
    use std::process::ExitStatus;

    use super::*;

    #[test]
    fn a_complaint_is_a_refusal_unless_it_is_of_the_place() {
        let read = |output: &str| {
            evaluate(&Termination::Exited(
                ExitStatus::default(),
                output.to_owned(),
            ))
        };
        let place =
            "… [1] ERROR could not open auth_file /tmp/userlist.txt: No such file or directory
… [1] LOG kernel file descriptor limit: 20000 (hard: 20000)
… [1] FATAL failed to listen on any address in listen_addr list: 10.0.1.11";
        let key = "… [1] ERROR unknown parameter: pgbouncer/qury_wait_timeout";
        let end = "… [1] FATAL cannot load config file";
        assert_eq!(read(place), Ok(()));
        let wrong = [key, end].join("\n");
        assert_eq!(read(&wrong), Err(wrong.clone()));
        assert_eq!(read("killed"), Err("killed".to_owned()));
    }
}
