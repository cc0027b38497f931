//! Runs the scripts of a host for its scheduled tasks. The programs that they call are doubles.

use std::fs;

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

/// Writes down what it is told. The timer of `paused` is disabled.
const MOCK_SYSTEMCTL: &str = r#"#!/bin/sh
case $* in *is-enabled*paused*) exit 1 ;; *is-enabled*) exit ;; esac
echo "$*" >> told
"#;

/// An engine with the files of the host, in which there is one task. Its newest container is from `docker run`, and names no files.
const MOCK_DOCKER: &str = r#"#!/bin/sh
case $* in
    *working_dir*) echo 'name: lurus-test' > docker-compose.yml; printf '\n%s\n' "$PWD" ;;
    *--services*) echo report ;;
esac
"#;

/// A script of node-1, which has a task, with its folders in that of the test.
fn script(name: &str, folder: &str) -> String {
    let mut cluster = empty();
    let report = Service::new("report", ImageRef::new("app")).on([NODES[0]]);
    cluster.add(report.schedule("03:00"));
    let compiled = compiled(&cluster);
    let text = read(
        &compiled,
        &format!("test/hosts/node-1/system/etc/lurus-test/{name}"),
    );
    let text = text.replace("/var/lib/systemd/timers", folder);
    let text = text.replace("/etc/tmpfiles.d", folder);
    text.replace("/var/lib/lurus-test", folder)
}

/// systemd 252 starts a run at once if a timer is restarted with a time that has passed since its last run, unless its state is
/// deleted in between.
#[test]
fn a_timer_starts_without_the_past_and_a_paused_one_stays_paused() {
    let folder = folder(&[
        ("systemctl", MOCK_SYSTEMCTL),
        ("stamp-lurus-test-report.timer", ""),
        ("stamp-lurus-test-paused.timer", ""),
    ]);
    let path = folder.path().join("start");
    let root = folder.path().display().to_string();
    fs::write(path, script("start-timers", &root)).expect("the script");
    let timers = ["report", "paused", "new"].map(|task| format!("lurus-test-{task}.timer"));
    let output = shell(&folder, "start").args(&timers).output();
    let output = output.expect("a shell");
    assert!(output.status.success(), "{output:?}");
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(stdout, "lurus-test-paused.timer stays paused\n");
    let calls = fs::read_to_string(folder.path().join("told")).expect("what systemd was told");
    let started = [&timers[0], &timers[2]]
        .map(|timer| format!("stop {timer}\nclean --what=state {timer}\nenable --now {timer}\n"));
    assert_eq!(calls, started.concat());
}

/// Each boot would create its file of metrics again, with the time of the boot, and `TaskLate` would fire for ever.
#[test]
fn nothing_is_left_of_a_task_that_moved_to_another_host() {
    let line = |folder: &str, task: &str| format!("f {folder}/{task}.prom 0644 root root - 0\n");
    let folder = folder(&[
        ("systemctl", MOCK_SYSTEMCTL),
        ("docker", MOCK_DOCKER),
        ("compose.yml", ""),
    ]);
    let root = folder.path().display().to_string();
    let conf = folder.path().join("lurus-test.conf");
    let lines = ["moved", "moved-2", "report"].map(|task| line(&root, task));
    fs::write(&conf, lines.concat()).expect("the settings");
    fs::write(folder.path().join("moved.prom"), "").expect("its metrics");
    fs::write(folder.path().join("run"), script("run-task", &root)).expect("the script");
    let output = shell(&folder, "run")
        .arg("moved")
        .output()
        .expect("a shell");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(
        fs::read_to_string(conf).expect("the settings"),
        lines[1..].concat()
    );
    assert!(!folder.path().join("moved.prom").exists());
    let calls = fs::read_to_string(folder.path().join("told")).expect("what systemd was told");
    let timer = "lurus-test-moved.timer";
    assert_eq!(
        calls,
        format!("disable --now {timer}\nclean --what=state {timer}\n")
    );
}
