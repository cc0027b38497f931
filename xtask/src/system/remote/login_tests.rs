//! Tests of `login.sh`. `tests/cluster/hosts/logins.sh` has real shells behind a real sshd.

use std::process::{Command, Output};

/// Runs a line against a host whose login runs `profile` first.
fn run(profile: &str, line: &str) -> Output {
    let folder = tempfile::tempdir().unwrap();
    let script = format!(
        "{}inventory_id=1\nplain_ssh() (shift; {profile}; sh -c \"$*\")\nset -e\n{line}",
        include_str!("login.sh")
    );
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &script])
        .env("LURUS_RUN_DIR", folder.path())
        .env("SHELL", "/bin/sh");
    shell.current_dir(folder.path()).output().unwrap()
}

#[test]
fn input_output_and_status_pass_any_login_unchanged() {
    for profile in [
        ":",
        "echo Welcome; echo",
        "printf 'no newline'",
        "echo 'no terminal' >&2",
        "SHELL=/bin/tcsh; case $* in *!*) exit 1 ;; esac",
    ] {
        let output = run(
            profile,
            r"printf 'a\0\377\nb' | ssh host 'cat; echo failed! >&2; exit 3'",
        );
        assert_eq!(output.stdout, b"a\0\xff\nb", "{profile}");
        assert_eq!(output.stderr, b"failed!\n", "{profile}");
        assert_eq!(output.status.code(), Some(3), "{profile}");
    }
}

#[test]
fn only_root_does_without_sudo() {
    for (user, status) in [(0, 0), (1000, 127)] {
        let tools = format!(
            "for tool in sh env base64; do ln -s \"$(command -v $tool)\" .; done; printf '#!/bin/sh\necho {user}' >id; chmod +x id"
        );
        let output = run("PATH=$PWD", &format!("{tools}; ssh host sudo -n id"));
        assert_eq!(output.status.code(), Some(status), "{output:?}");
    }
}

#[test]
fn a_lost_connection_keeps_its_reason() {
    let profile = "if [ -e down ]; then echo 'No route' >&2; exit 255; fi; echo Welcome";
    for before in [":", "ssh host true"] {
        let output = run(profile, &format!("{before}; touch down; ssh host true"));
        assert_eq!(output.stderr, b"No route\n");
        assert_eq!(output.status.code(), Some(255));
    }
}

#[test]
fn a_host_is_probed_once() {
    let output = run(
        "printf x >>calls",
        "ssh host true; ssh host true; cat calls",
    );
    assert_eq!(output.stdout, b"xxx");
}

/// That is where the script of `--plan` releases its lock.
#[test]
fn a_call_works_in_the_exit_trap_of_a_script_that_failed() {
    for profile in [":", "echo Welcome"] {
        let output = run(
            profile,
            "ssh host true; trap 'ssh host echo unlocked && echo yes' EXIT; exit 1",
        );
        assert_eq!(output.stdout, b"unlocked\nyes\n", "{profile}");
    }
}
