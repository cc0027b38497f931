//! PgBouncer can only check a file by loading it: it is started with the file. If the file is good, PgBouncer exits only
//! because its address does not exist here.

use super::{PLAIN, unless, words};
use crate::commands::verify::case::{Checks, End, Program, Subject};

pub(super) const PROGRAM: Program = Program {
    judge: "pgbouncer",
    programs: &["pgbouncer"],
    get: "pgbouncer",
    checks: Checks::Services(|service| service.mounted("pgbouncer.ini").map(Subject::File)),
    asks: |setting| words(&["pgbouncer", &setting.config]).collect(),
    until: Some("process up"),
    reads: |_, end| reads(end),
    ..PLAIN
};

/// The message that it prints after it has read the whole file.
const LOADED: &str = "kernel file descriptor limit";

fn reads(end: &End) -> Result<(), String> {
    let End::Exited(_, said) = end else {
        return Ok(());
    };
    let complaints = said.lines();
    let complaints = complaints.filter(|line| line.contains(" ERROR ") || line.contains(" FATAL "));
    unless(complaints.filter(|line| !is_of_the_place(line)))?;
    match said.contains(LOADED) {
        true => Ok(()),
        false => Err(said.trim().to_owned()),
    }
}

/// Whether a line is about the test environment: the list of users is written when the container starts, and the address
/// belongs to a host.
fn is_of_the_place(line: &str) -> bool {
    line.contains("could not open auth_file") || line.contains("failed to listen on any address")
}

#[cfg(test)]
mod tests {
    use std::process::ExitStatus;

    use super::*;

    #[test]
    fn a_complaint_is_a_refusal_unless_it_is_of_the_place() {
        let read = |said: &str| reads(&End::Exited(ExitStatus::default(), said.to_owned()));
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
