//! Runs the script that stops one member in a shell. Kubernetes and the clock are doubles.

use super::objects::Objects;
use crate::doubles::{folder, shell};

/// Knows a pod on node-3, in the phase of the test.
const MOCK_KUBECTL: &str = r#"#!/bin/sh
case "$*" in
*.status.phase*) echo "$PHASE" ;;
*.spec.nodeName*) echo node-3 ;;
*.terminationGracePeriodSeconds*) echo 30 ;;
esac
"#;

/// Ten seconds pass between two looks at the clock.
const MOCK_DATE: &str = r#"#!/bin/sh
echo look >>looks
echo "$(($(wc -l <looks) * 10))"
"#;

/// Whether a member stops whose pod stays in this phase, and what the script says.
fn stop_member(phase: &str) -> (bool, String) {
    let objects = Objects::of_system();
    let folder = folder(&[
        ("kubectl", MOCK_KUBECTL),
        ("date", MOCK_DATE),
        ("sleep", "#!/bin/sh\n"),
        ("member.sh", objects.file("k3s/member.sh")),
    ]);
    let mut stop = shell(&folder, "member.sh");
    let output = stop.args(["stop", "pg-3"]).env("PHASE", phase).output();
    let output = output.expect("a shell");
    let stderr = String::from_utf8_lossy_owned(output.stderr);
    (output.status.success(), stderr)
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_stop_does_not_wait_for_ever_for_a_lost_host() {
    assert_eq!(stop_member("Failed"), (true, String::new()));
    let (stopped, output) = stop_member("Running");
    assert!(!stopped);
    for expected in [
        "node-3 does not say that pg-3 has ended",
        "out-of-service:NoExecute",
    ] {
        assert!(output.contains(expected), "{output}");
    }
}

/// Knows a task, its runs as the test says, and writes down what it is told.
const MOCK_TASK_KUBECTL: &str = r#"#!/bin/sh
echo "$*" >>told
case "$*" in
*.status.active*) echo "$ACTIVE" ;;
*'patch --local'*) cat ;;
*.metadata.uid*) echo 42 ;;
*.status.conditions*) echo "SuccessCriteriaMet $STATE" ;;
esac
"#;

/// Whether a run of a task succeeds that ends in this state while these runs are active, and what Kubernetes was told.
fn run_task(state: &str, active: &str) -> (bool, String) {
    let objects = Objects::of_system();
    let folder = folder(&[
        ("kubectl", MOCK_TASK_KUBECTL),
        ("sleep", "#!/bin/sh\n"),
        ("member.sh", objects.file("k3s/member.sh")),
    ]);
    let mut run = shell(&folder, "member.sh");
    let run = run.args(["run", "cronjob/report"]);
    let output = run.env("STATE", state).env("ACTIVE", active).output();
    let commands = std::fs::read_to_string(folder.path().join("told"));
    (
        output.expect("a shell").status.success(),
        commands.expect("what it was told"),
    )
}

/// Kubernetes starts a scheduled run beside one that it has not started itself, unless that is in its list.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn no_scheduled_run_begins_beside_one_by_hand() {
    let (is_good, commands) = run_task("Complete", "");
    assert!(is_good, "{commands}");
    let list = r#"patch cronjob/report --subresource=status --type=merge -p {"status":{"active":[{"apiVersion":"batch/v1","kind":"Job","namespace":"lurus-whole","name":"report-"#;
    assert!(commands.contains(list), "{commands}");
    assert!(commands.contains(r#","uid":"42"}]}}"#), "{commands}");
    assert!(!run_task("Failed", "").0);
    let (is_good, commands) = run_task("Complete", "report-29000000");
    assert!(!is_good && !commands.contains("create"), "{commands}");
}
