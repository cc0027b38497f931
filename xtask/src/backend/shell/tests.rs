use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use lurus_spec::targets::hosts::shell_line;

use super::FUNCTIONS;

/// Runs a line. `connection` is what a call does, with the host's command in `"$@"`. Returns the status, the file `did`, and the errors.
fn run(connection: &str, line: &str) -> (i32, String, String) {
    let folder = tempfile::tempdir().unwrap();
    let docker = folder.path().join("docker");
    fs::write(&docker, "#!/bin/sh\necho running:7\n").unwrap();
    fs::set_permissions(docker, Permissions::from_mode(0o755)).unwrap();
    let script = format!(
        "{FUNCTIONS}PATH=$PWD:$PATH LURUS_RUN_DIR=$PWD
        sleep() {{ :; }}
        ssh() {{ echo call >>did; shift 2; {connection}; }}
        {line}"
    );
    let mut shell = Command::new("sh");
    let output = shell.args(["-c", &script]).current_dir(&folder).output();
    let output = output.unwrap();
    let did = fs::read_to_string(folder.path().join("did")).unwrap();
    (
        output.status.code().unwrap(),
        did.trim_end().replace('\n', ", "),
        String::from_utf8(output.stderr).unwrap(),
    )
}

const WORKS: &str = r#""$@""#;
const RELEASE: &str = "on_host a 60 'echo take >>did' 'echo up >>did' -- 'echo wait >>did'";

#[test]
fn one_call_changes_polls_and_brings_back_the_restart_count() {
    let hostile = "a 'b' \"$(c)\" \\n %s *";
    let write = format!(
        "{} >>did",
        shell_line(&["sudo", "printf", "%s\\n", hostile])
    );
    let polls = "ssh a 'echo poll >>did; [ $(grep -c poll did) = 2 ]'";
    let line = shell_line(&[
        "on_host",
        "a",
        "60",
        &shell_line(&["ssh", "a", &write]),
        // It must not read the rest of the script.
        "ssh a cat",
        "--",
        &shell_line(&["serves", "600", "shop", "a", "web-1", "answer", polls]),
        "note_restarts shop a web-1",
    ]);
    let (status, did, output) = run(WORKS, &format!("{line} && cat restarts.shop.web-1 >>did"));
    let expected = format!("call, {hostile}, poll, poll, 7");
    assert_eq!((status, did), (0, expected), "{output}");
    assert!(output.contains("for web-1 to answer"), "{output}");
}

#[test]
fn a_line_that_fails_on_the_host_ends_the_call_with_its_status() {
    for (lines, expected) in [
        ("'exit 3' 'echo up >>did' -- true", 3),
        ("-- 'exit 75' 'echo wait >>did'", 75),
    ] {
        let (status, did, _) = run(WORKS, &format!("on_host a 60 {lines}"));
        assert_eq!((status, &*did), (expected, "call"));
    }
    // A login that runs no commands has not said yes.
    assert_eq!(run("cat >/dev/null", RELEASE).0, 75);
}

#[test]
fn after_a_lost_connection_only_waits_are_repeated() {
    let breaks_once = r#""$@"; [ -e again ] || { : >again; return 255; }"#;
    let (status, did, _) = run(breaks_once, RELEASE);
    assert_eq!((status, &*did), (0, "call, take, up, wait, call, wait"));
    // The old container would pass the waits too.
    let (status, did, _) = run("return 255", RELEASE);
    assert_eq!((status, &*did), (255, "call"));
    assert_eq!(run("return 255", "on_host a 0 -- true").0, 255);
}

#[test]
fn a_host_begins_no_further_change_once_the_caller_has_gone() {
    let hangs_up = r#"mkfifo gone; "$@" | { exec <&-; echo >gone; }; return 255"#;
    let line = RELEASE.replace("echo take", "cat gone >/dev/null; echo take");
    assert_eq!(run(hangs_up, &line).1, "call, take");
}

#[test]
fn an_instance_is_watched_on_its_host() {
    for (noted, expected) in [(7, 0), (6, 1)] {
        let line = format!("save_restarts shop.web-1 {noted}; keeps_running shop a web-1 1");
        let (status, did, output) = run(r#"sed 's/sleep 3/sleep 0.2/' | "$@""#, &line);
        assert_eq!((status, &*did), (expected, "call"), "{output}");
    }
}
