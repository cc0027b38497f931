//! What all commands have in common: the cluster comes first, lists have JSON, and a wrong guess gets the line to type.

use std::process::Command;

use serde_json::Value;

use crate::place::{CommandOutput, Fixture};

/// The rows of a list.
#[track_caller]
pub(crate) fn rows(end: &CommandOutput) -> Vec<Value> {
    let rows = end
        .stdout
        .lines()
        .map(|line| serde_json::from_str(line).expect(line));
    rows.collect()
}

#[test]
fn check_and_verify_take_one_cluster() {
    let fixture = Fixture::empty_with("clickhouse small");
    fixture.run("check", 0).assert_prints("minimal");
    fixture.run("check small", 0).assert_not_printed("minimal");
    fixture.run("gen minimal", 0);
    fixture
        .run("verify small", 1)
        .assert_prints("small is empty: run `cargo xtask gen` first");
}

#[test]
fn lists_have_json() {
    let fixture = Fixture::empty_with("pg");
    for (list, key, value) in [
        ("explain", "code", "L0204"),
        ("options", "type", "Patroni"),
        ("pins", "name", "patroni"),
        ("run minimal", "procedure", "rebuild"),
        ("secrets list minimal", "owner", "pg"),
    ] {
        // The exit code of `pins` depends on the day.
        let mut command = fixture.command(&format!("{list} --message-format json"));
        let stdout = String::from_utf8(command.output().unwrap().stdout).unwrap();
        let rows = rows(&CommandOutput {
            stdout,
            combined: String::new(),
        });
        assert!(rows.iter().any(|row| row[key] == value), "{list}: {rows:?}");
    }
}

#[test]
fn a_component_is_found_by_its_type() {
    let fixture = Fixture::empty();
    let page = |name: &str| fixture.run(&format!("options {name}"), 0).stdout;
    assert_eq!(page("RedisCluster"), page("redis-cluster"));
}

#[test]
fn a_guess_from_another_tool_gets_the_line_to_type() {
    let fixture = Fixture::empty();
    for (guess, lines) in [
        ("deploy", &["rollout CLUSTER"][..]),
        ("deploy minimal --yes", &["rollout minimal"]),
        ("apply --on=local minimal", &["rollout minimal --on local"]),
        (
            "plan minimal --on k3s",
            &["diff minimal", "rollout minimal --on k3s --plan"],
        ),
        (
            "rollback minimal",
            &["rollout minimal", "rollout minimal --roll-back"],
        ),
    ] {
        let output = fixture.run(guess, 2).combined;
        let advised = output
            .lines()
            .filter_map(|line| line.strip_prefix("  cargo xtask "));
        assert_eq!(Vec::from_iter(advised), lines, "{output}");
        for line in lines {
            // An unknown command or option fails before `--help` is read.
            fixture.run(&format!("{line} --help"), 0);
        }
    }
    fixture
        .run("history minimal --json", 2)
        .assert_prints("`--message-format json`");
    fixture
        .run("gen --cluster minimal", 2)
        .assert_prints("the cluster is the first argument");
    fixture.run("rolout", 2).assert_prints("'rollout'");
    assert!(!fixture.dir().exists());
}

#[test]
fn bash_completes_commands_verbs_and_values() {
    let fixture = Fixture::empty();
    let script = fixture.root.path().join("lurus.bash");
    std::fs::write(&script, fixture.run("completions bash", 0).stdout).unwrap();
    let complete = r#"source "$0"; COMP_WORDS=(lurus "$@"); COMP_CWORD=$#
        _lurus lurus "${COMP_WORDS[$#]}" "${COMP_WORDS[$# - 1]}"; echo "${COMPREPLY[*]}""#;
    for (command_line, completed) in [
        ("roll", "rollout\n"),
        ("secrets li", "list\n"),
        ("secrets add-reader --he", "--help\n"),
        ("rollout shop --roll", "--roll-back\n"),
        ("status shop --on l", "local\n"),
    ] {
        let mut bash = Command::new("bash");
        bash.args(["-c", complete])
            .arg(&script)
            .args(command_line.split(' '));
        assert_eq!(
            CommandOutput::of(&mut bash, 0).stdout,
            completed,
            "{command_line}"
        );
    }
    for shell in ["zsh", "fish"] {
        fixture
            .run(&format!("completions {shell}"), 0)
            .assert_prints("roll-back");
    }
}
