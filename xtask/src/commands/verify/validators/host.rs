//! Files of a host's operating system: the firewall, the settings of keepalived, which moves a floating address, and
//! the units of systemd. The first two programs need the same rights as in production.

use std::os::unix::process::ExitStatusExt as _;

use super::{DEFAULTS, to_strings};
use crate::commands::verify::case::{Checks, Privileges, Termination, Validator};

pub(super) const FIREWALL: Validator = Validator {
    label: "nft -c",
    programs: &["nft"],
    install_hint: "nft on the PATH (package nftables)",
    privileges: Privileges::Root,
    checks: Checks::Files(|file| file.file_name() == Some("nftables.conf")),
    check_command: |setting| to_strings(&["nft", "-c", "-f", &setting.config]).collect(),
    ..DEFAULTS
};

pub(super) const ADDRESS: Validator = Validator {
    label: "keepalived -t",
    programs: &["keepalived"],
    install_hint: "keepalived on the PATH (package keepalived)",
    privileges: Privileges::Root,
    checks: Checks::Files(|file| file.file_name() == Some("keepalived.conf")),
    check_command: |setting| to_strings(&["keepalived", "-t", "-f", &setting.config]).collect(),
    evaluate: |_, end| check_output(end),
    ..DEFAULTS
};

pub(super) const UNIT: Validator = Validator {
    label: "systemd-analyze verify",
    programs: &["systemd-analyze", "sh"],
    install_hint: "systemd-analyze 250 or later on the PATH (package systemd)",
    checks: Checks::Files(|file| {
        let folder = file.parent();
        folder.is_some_and(|folder| folder.ends_with("etc/systemd/system"))
    }),
    check_command: |setting| {
        to_strings(&["sh", "-c", VERIFY_SCRIPT, "sh", &setting.config]).collect()
    },
    ..DEFAULTS
};

/// Argument: the unit. With the option, a setting that systemd would ignore is a failure, but only in this unit, not in those
/// of this machine. A release that does not know the option cannot judge: the exit code is then 126.
const VERIFY_SCRIPT: &str = r#"systemd-analyze --recursive-errors=no --version > /dev/null || exit 126
exec systemd-analyze --recursive-errors=no verify "$1""#;

/// The signal with which keepalived 2.2 ends itself after a test, whatever the result.
const SIGTERM: i32 = 15;
/// The exit code of later releases if an interface is missing.
const NO_INTERFACE_EXIT_CODE: i32 = 5;

/// Accepts the file if all messages are about the test environment. The exit status alone says little.
fn check_output(end: &Termination) -> Result<(), String> {
    let Termination::Exited(status, output) = end else {
        return Ok(());
    };
    let errors: Vec<&str> = output
        .lines()
        .filter(|line| !line.trim().is_empty() && !is_about_sandbox(line))
        .collect();
    let tested = status.success()
        || status.signal() == Some(SIGTERM)
        || status.code() == Some(NO_INTERFACE_EXIT_CODE);
    if tested && errors.is_empty() {
        return Ok(());
    }
    Err(if errors.is_empty() {
        format!("ended without a word: {status}")
    } else {
        errors.join("\n")
    })
}

/// Whether a line is about this machine, which has other network interfaces than the host.
fn is_about_sandbox(line: &str) -> bool {
    (line.contains("WARNING - interface ") && line.ends_with("doesn't exist"))
        || line == "Non-existent interface specified in configuration"
}

#[cfg(test)]
mod tests {
    use std::process::ExitStatus;

    use super::*;

    #[test]
    fn a_file_is_judged_by_what_the_program_prints() {
        let read = |raw: i32, output: &str| {
            check_output(&Termination::Exited(
                ExitStatus::from_raw(raw),
                output.to_owned(),
            ))
        };
        let sandbox_error = "(k.conf: Line 22) WARNING - interface eth0 for vrrp_instance vip doesn't exist\nNon-existent interface specified in configuration\n";
        let file_error = "(k.conf: Line 24) Unknown keyword 'prioriti'";
        assert_eq!(read(SIGTERM, ""), Ok(()));
        assert_eq!(read(0, "\n"), Ok(()));
        assert_eq!(read(NO_INTERFACE_EXIT_CODE << 8, sandbox_error), Ok(()));
        for raw in [0, SIGTERM, NO_INTERFACE_EXIT_CODE << 8] {
            let output = format!("{sandbox_error}{file_error}\n");
            assert_eq!(read(raw, &output), Err(file_error.to_owned()));
        }
        // It crashed.
        assert!(read(11, "").is_err());
        assert!(read(127 << 8, "").is_err());
    }
}
