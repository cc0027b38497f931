//! A running cluster is compared with its files, on an engine that is a script.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use crate::place::{CommandOutput, Fixture};

#[track_caller]
fn check(docker: &str, code: i32, expected: &str) {
    let fixture = Fixture::with_parts("clickhouse small");
    let tools = fixture.root.path().join("tools");
    fs::create_dir(&tools).unwrap();
    fs::write(tools.join("docker"), format!("#!/bin/sh\n{docker}\n")).unwrap();
    fs::set_permissions(tools.join("docker"), Permissions::from_mode(0o755)).unwrap();
    let others = std::env::var("PATH").unwrap();
    let mut status = fixture.command("status small --on local");
    status.env("PATH", format!("{}:{others}", tools.display()));
    CommandOutput::of(&mut status, code)
        .assert_prints("target: small on local (Docker on this machine)\n")
        .assert_prints(expected);
}

#[test]
fn a_cluster_that_does_not_run_differs() {
    let expected = "not ready: nothing of small runs here; if it runs on its hosts, use `--on hosts`\n    cargo xtask up small\n";
    check("true", 1, expected);
}

#[test]
fn an_engine_that_does_not_answer_is_no_difference() {
    let expected = "unknown: Docker does not answer: out of order\n";
    check(
        "[ \"$1\" != ps ] || { echo out of order; exit 1; }",
        2,
        expected,
    );
}
