//! Files of a host's operating system: the firewall, the settings of keepalived, which moves a floating address, and
//! the units of systemd. The first two programs need the same rights as in production.

use std::os::unix::process::ExitStatusExt as _;

use super::{PLAIN, words};
use crate::commands::verify::case::{Checks, End, Program, Rights};

pub(super) const PACKET_FILTER: Program = Program {
    judge: "nft -c",
    programs: &["nft"],
    get: "nft on the PATH (package nftables)",
    rights: Rights::Root,
    checks: Checks::Files(|file| file.file_name() == Some("nftables.conf")),
    asks: |setting| words(&["nft", "-c", "-f", &setting.config]).collect(),
    ..PLAIN
};

pub(super) const ADDRESS: Program = Program {
    judge: "keepalived -t",
    programs: &["keepalived"],
    get: "keepalived on the PATH (package keepalived)",
    rights: Rights::Root,
    checks: Checks::Files(|file| file.file_name() == Some("keepalived.conf")),
    asks: |setting| words(&["keepalived", "-t", "-f", &setting.config]).collect(),
    reads: |_, end| heard(end),
    ..PLAIN
};

pub(super) const UNIT: Program = Program {
    judge: "systemd-analyze verify",
    programs: &["systemd-analyze", "sh"],
    get: "systemd-analyze 250 or later on the PATH (package systemd)",
    checks: Checks::Files(|file| {
        let folder = file.parent();
        folder.is_some_and(|folder| folder.ends_with("etc/systemd/system"))
    }),
    asks: |setting| words(&["sh", "-c", VERIFY, "sh", &setting.config]).collect(),
    ..PLAIN
};

/// Argument: the unit. With the option, a setting that systemd would ignore is a failure, but only in this unit, not in those
/// of this machine. A release that does not know the option cannot judge: the exit code is then 126.
const VERIFY: &str = r#"systemd-analyze --recursive-errors=no --version > /dev/null || exit 126
exec systemd-analyze --recursive-errors=no verify "$1""#;

/// The signal with which keepalived 2.2 ends itself after a test, whatever the result.
const TERM: i32 = 15;
/// The exit code of later releases if an interface is missing.
const NO_INTERFACE: i32 = 5;

/// Accepts the file if all messages are about the test environment. The exit status alone says little.
fn heard(end: &End) -> Result<(), String> {
    let End::Exited(status, said) = end else {
        return Ok(());
    };
    let complaints: Vec<&str> = said
        .lines()
        .filter(|line| !line.trim().is_empty() && !is_of_the_place(line))
        .collect();
    let tested =
        status.success() || status.signal() == Some(TERM) || status.code() == Some(NO_INTERFACE);
    if tested && complaints.is_empty() {
        return Ok(());
    }
    Err(if complaints.is_empty() {
        format!("ended without a word: {status}")
    } else {
        complaints.join("\n")
    })
}

/// Whether a line is about this machine, which has other network interfaces than the host.
fn is_of_the_place(line: &str) -> bool {
    (line.contains("WARNING - interface ") && line.ends_with("doesn't exist"))
        || line == "Non-existent interface specified in configuration"
}

#[cfg(test)]
mod tests {
    use std::process::ExitStatus;

    use super::*;

    #[test]
    fn a_file_is_judged_by_what_the_program_prints() {
        let read =
            |raw: i32, said: &str| heard(&End::Exited(ExitStatus::from_raw(raw), said.to_owned()));
        let of_the_place = "(k.conf: Line 22) WARNING - interface eth0 for vrrp_instance vip doesn't exist\nNon-existent interface specified in configuration\n";
        let of_the_file = "(k.conf: Line 24) Unknown keyword 'prioriti'";
        assert_eq!(read(TERM, ""), Ok(()));
        assert_eq!(read(0, "\n"), Ok(()));
        assert_eq!(read(NO_INTERFACE << 8, of_the_place), Ok(()));
        for raw in [0, TERM, NO_INTERFACE << 8] {
            let said = format!("{of_the_place}{of_the_file}\n");
            assert_eq!(read(raw, &said), Err(of_the_file.to_owned()));
        }
        // It crashed.
        assert!(read(11, "").is_err());
        assert!(read(127 << 8, "").is_err());
    }
}
