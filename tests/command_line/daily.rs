//! `logs`, `exec` and `psql` choose their members, on a Docker and a Kubernetes that are scripts.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use crate::place::{CommandOutput, Fixture};

/// Runs a command while `docker`, `kubectl` and `ssh` are this script.
#[track_caller]
fn run(script: &str, command_line: &str, code: i32) -> CommandOutput {
    let fixture = Fixture::empty();
    let tools = fixture.root.path().join("tools");
    fs::create_dir(&tools).unwrap();
    for tool in ["docker", "kubectl", "ssh"] {
        fs::write(tools.join(tool), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(tools.join(tool), Permissions::from_mode(0o755)).unwrap();
    }
    let path = format!("{}:{}", tools.display(), std::env::var("PATH").unwrap());
    CommandOutput::of(fixture.command(command_line).env("PATH", path), code)
}

#[test]
fn logs_name_every_instance_on_every_target() {
    for (on, expected_tool) in [("local", "docker"), ("hosts", "ssh"), ("k3s", "kubectl")] {
        for follow in ["", "--follow"] {
            let command_line = format!("logs minimal pg pg-1 --on {on} -n 7 {follow}");
            let out = run("echo \"${0##*/} $*\" >&2", &command_line, 0).stdout;
            let mut lines: Vec<&str> = out.lines().collect();
            lines.sort_unstable();
            assert_eq!(lines.len(), 3, "{out}");
            for (number, line) in (1..).zip(lines) {
                assert!(
                    line.starts_with(&format!("pg-{number} | {expected_tool} ")),
                    "{line}"
                );
                assert!(line.contains(&format!("logs --tail 7 {follow}")), "{line}");
            }
        }
    }
}

#[test]
fn a_host_that_is_down_hides_no_other_log() {
    let ssh = "case $* in *node-2*) echo no route >&2; exit 255 ;; esac; echo started";
    run(ssh, "logs minimal etcd", 1)
        .assert_prints("etcd-1 | started\netcd-2 | no route\netcd-3 | started\n")
        .assert_prints("cannot read the log of etcd-2");
}

#[test]
fn the_console_opens_on_the_primary() {
    let ssh = "case $* in *pg-2*in_recovery*) ;; *in_recovery*) exit 1 ;; *) echo \"$*\" ;; esac";
    run(ssh, "psql minimal -- -l", 0)
        .assert_prints("member: pg-2")
        .assert_prints("pg-2-1 psql --set=HISTFILE=/dev/null --dbname=orders -l");
    run(ssh, "psql minimal pg-3", 0).assert_prints("pg-3-1 psql");
    run("echo refused; exit 1", "psql minimal", 1)
        .assert_prints("no member of pg is the primary")
        .assert_prints("pg-3: refused");
}

#[test]
fn a_host_that_does_not_answer_is_not_called_down() {
    let down = "echo No route to host >&2; exit 255";
    for command_line in ["psql minimal", "exec minimal pg -- true"] {
        run(down, command_line, 1)
            .assert_prints("no member of pg answers")
            .assert_prints("pg-1: No route to host");
    }
    let docker = "echo Cannot connect to the Docker daemon >&2; exit 1";
    run(docker, "exec minimal nats -- true", 1).assert_prints("no member of nats answers");
    let one_down = format!("case $* in *node-2*) {down} ;; esac; exit 1");
    run(&one_down, "psql minimal", 1).assert_prints(
        "cannot tell which member of pg is the primary, without an answer from pg-2",
    );
}

#[test]
fn a_command_runs_in_an_instance_that_is_up_and_keeps_its_exit_code() {
    let docker = "case $* in top*nats-1*) exit 1 ;; exec*) echo \"$*\"; exit 7 ;; esac";
    run(docker, "exec minimal nats --on local -- echo $HOME;", 7)
        .assert_prints("nats-2-1 echo $HOME;\n");
}

#[test]
fn a_wrong_name_says_what_to_type() {
    for (command_line, expected) in [
        ("logs minimal natz", "did you mean `nats`?"),
        ("exec minimal nats-streams", "nats-streams is a task"),
        ("psql minimal etcd", "etcd has no psql: name pg"),
        ("psql small --on local", "no member of small has psql"),
        ("logs small cache --on k3s", "`--on local`"),
    ] {
        run("exit 1", command_line, 2).assert_prints(expected);
    }
}
