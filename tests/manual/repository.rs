//! What a contributor reads and runs first.

use std::fs;
use std::process::{Command, Output, Stdio};

fn read(path: &str) -> String {
    fs::read_to_string(format!("../{path}")).unwrap()
}

fn run_outside_ci(argument: &str) -> Output {
    let mut command = Command::new("bash");
    command.args(["../.ci/run", argument]).env_remove("CI");
    command.stdin(Stdio::null()).output().unwrap()
}

#[test]
fn the_architecture_names_each_package_and_each_module_of_the_commands() {
    let (page, lock) = (read("ARCHITECTURE.md"), read("Cargo.lock"));
    let own = lock.split("[[package]]").skip(1);
    for package in own.filter(|package| !package.contains("source = ")) {
        let name = package.split('"').nth(1).unwrap();
        assert!(page.contains(&format!("` | `{name}` |")), "{name}");
    }
    let (_, commands) = page.split_once("## Layers of the commands").unwrap();
    let rows = commands.lines().filter_map(|line| line.split('|').nth(1));
    let named: String = rows.collect();
    for entry in fs::read_dir("../xtask/src").unwrap() {
        let file = entry.unwrap().file_name().into_string().unwrap();
        if let Some(module) = file.strip_suffix(".rs") {
            assert!(named.contains(&format!("`{module}`")), "{module}");
        }
    }
}

#[test]
fn contributing_lists_each_long_step() {
    let page = read("CONTRIBUTING.md");
    let steps = String::from_utf8(run_outside_ci("--long-steps").stdout).unwrap();
    assert!(steps.contains("kubernetes"), "{steps}");
    for step in steps.lines() {
        assert!(page.contains(&format!("| `bash .ci/run {step}`")), "{step}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_step_fails_at_a_skip_that_no_list_allows() {
    const SCRIPT: &str = r#"set -euo pipefail; . ../.ci/lanes.sh
        allow_skip '^one: grafana ' 'it has no package'
        chosen=" $0 "; step "$0" echo "$1""#;
    for (step, printed, passes, reported) in [
        (
            "one",
            "  left out: grafana (no image)",
            true,
            "it has no package",
        ),
        (
            "two",
            "  left out: grafana (no image)",
            false,
            "SKIPPED: grafana",
        ),
        (
            "one",
            "test a ...   left out: nft (missing)",
            false,
            "SKIPPED: nft",
        ),
        // What `rollout --without` tells an operator is no skip.
        (
            "one",
            "left out: node-3, until the next rollout",
            true,
            "passed",
        ),
    ] {
        let output = Command::new("bash")
            .args(["-c", SCRIPT, step, printed])
            .output()
            .unwrap();
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.success(), passes, "{stdout}");
        assert!(stdout.contains(reported), "{stdout}");
    }
}

#[test]
fn a_step_that_changes_the_system_needs_consent() {
    let output = run_outside_ci("engine");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains("restart Docker") && output.stdout.is_empty());
}
