//! A shell must not stay between the stop signal and the program.

use std::os::unix::process::CommandExt;
use std::process::Command;

use lurus_spec::prelude::*;

use super::habits::{finds, is_fine};
use super::site::{NODES, empty};

const FORWARD: &str = r#"trap 'trap "" TERM; kill 0; wait' TERM; "#;

fn worker() -> Service {
    Service::new("worker", ImageRef::new("app")).on(NODES)
}

fn with(service: Service) -> Cluster {
    let mut cluster = empty();
    cluster.add(service);
    cluster
}

/// Two commands, of which the second keeps running.
pub(crate) fn l1280() -> Cluster {
    with(worker().command(["sh", "-c", "worker prepare && worker run"]))
}

#[test]
fn the_help_has_the_line_to_write() {
    let forwarded = format!("{FORWARD}producer | consumer & wait");
    for (script, fixed) in [
        (
            "worker prepare && worker run",
            "worker prepare && exec worker run",
        ),
        (
            "worker run 2>&1 | tee /tmp/worker.log",
            "exec worker run 2>&1",
        ),
        ("exec worker run | tee /tmp/worker.log", "exec worker run"),
        ("worker", "exec worker"),
        (
            "exec worker prepare && worker run",
            "worker prepare && exec worker run",
        ),
        (
            "exec worker prepare && exec worker run",
            "worker prepare && exec worker run",
        ),
        ("producer | consumer", forwarded.as_str()),
        (
            "cd /app; A='b; exec c' worker \"$(a | b)\";",
            "cd /app; A='b; exec c' exec worker \"$(a | b)\"",
        ),
        (
            "exec 2>&1\n. ./env &&\n  worker # exec it\n",
            "exec 2>&1\n. ./env &&\n  exec worker",
        ),
        (
            "trap 'rm pid' EXIT; worker é",
            "trap 'rm pid' EXIT; exec worker é",
        ),
    ] {
        let help = format!("`{fixed:?}`");
        finds(
            with(worker().command(["sh", "-c", script])),
            "Error L1280",
            &help,
        );
        is_fine(with(worker().command(["sh", "-c", fixed])));
    }
}

#[test]
fn a_shell_is_found_wherever_it_is_named() {
    let script = "worker prepare && worker run";
    for service in [
        worker().entrypoint(["/bin/sh", "-c", script]),
        worker().entrypoint(["/bin/sh", "-ec"]).command([script]),
        worker().command(["tini", "--", "bash", "-o", "pipefail", "-c", script]),
    ] {
        finds(with(service), "Error L1280", "&& exec worker run");
    }
    let piped = worker().entrypoint(["/bin/sh", "-c", "worker run 2>&1 | tee /tmp/worker.log"]);
    finds(with(piped), "Error L1280", "exec worker run 2>&1");
}

#[test]
fn a_script_that_keeps_running_needs_a_trap() {
    for script in ["while true; do job; sleep 60; done", "worker || sleep 5"] {
        finds(
            with(worker().command(["sh", "-c", script])),
            "Error L1280",
            "trap 'exit 0' TERM;",
        );
        let fixed = format!("trap 'exit 0' TERM; {script}");
        is_fine(with(worker().command(["sh", "-c", &fixed])));
    }
}

#[test]
fn programs_in_the_background_need_the_signal_passed_on() {
    for script in ["a & b & wait", "trap 'exit 0' TERM; a & b & wait"] {
        let cluster = with(worker().command(["sh", "-c", script]));
        finds(cluster, "Error L1280", &format!("`{FORWARD:?}`"));
    }
    let pausing = "trap 'exit 0' TERM; while true; do job; sleep 60 & wait; done";
    for script in [format!("{FORWARD}a & b & wait").as_str(), pausing] {
        is_fine(with(worker().command(["sh", "-c", script])));
    }
}

#[test]
fn the_advised_trap_lets_each_program_finish() {
    // The last program to start sends the signal, to the first shell alone.
    let programs = r#"program() { trap "sleep 0.2; echo $1 >&2; exit" TERM; : >"$1"; while :; do sleep 0.05; done; }
        last() { (until [ -e a ] && [ -e b ]; do sleep 0.05; done; kill $$) & program b; }"#;
    for script in ["program a | last & wait", "program a & last & wait"] {
        let folder = tempfile::tempdir().expect("a folder");
        let output = Command::new("sh")
            .args([
                "-c",
                &format!("{programs}\n{FORWARD}{script}\necho end >&2"),
            ])
            .current_dir(&folder)
            .process_group(0)
            .output();
        let printed = String::from_utf8(output.expect("a shell").stderr).expect("text");
        let lines = printed.lines().filter(|line| !line.contains("Terminated"));
        let lines = Vec::from_iter(lines);
        assert!(
            matches!(lines[..], ["a", "b", "end"] | ["b", "a", "end"]),
            "{printed}"
        );
    }
}

#[test]
fn the_help_keeps_the_values_of_a_command() {
    let command = args!["sh", "-c", "worker --name " + Own::Name];
    let help = r#"`"exec worker --name …"`, with your values in place of `…`"#;
    finds(with(worker().command(command)), "Error L1280", help);
}

#[test]
fn commands_that_get_the_signal_or_run_to_their_end_are_fine() {
    for script in [
        "if [ -n \"$A\" ]; then exec a; else exec b; fi",
        "case $ROLE in web) exec web ;; *) exec worker ;; esac",
        "helper & exec worker",
        "cat >/tmp/a <<END\nit's\nEND\nexec worker",
    ] {
        is_fine(with(worker().command(["sh", "-c", script])));
    }
    let both = ["sh", "-c", "report build && report send"];
    for service in [
        worker().command(["bash", "-c", "worker run"]),
        worker().command(["sh", "/app/start.sh", "-c", "app.conf"]),
        worker().schedule("03:00").command(both),
        worker().migrate(both).setup(both),
    ] {
        is_fine(with(service));
    }
}
