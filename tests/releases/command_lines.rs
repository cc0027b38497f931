//! The command lines that the docs of the last release show.

use std::process::Command;

use tempfile::TempDir;

/// Outside a repository, a line that parses goes no further than the search for `spec/`.
#[test]
fn every_documented_command_line_parses() {
    let nowhere = TempDir::new().unwrap();
    let answer = |line: &str| {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", &format!("\"$0\" {line}")]);
        shell.arg(env!("CARGO_BIN_EXE_upgraded"));
        shell.current_dir(&nowhere).env_clear();
        shell.env("PATH", nowhere.path());
        shell.env("RELEASE", crate::descriptions::V0_7.commit);
        let output = shell.output().unwrap();
        let errors = String::from_utf8(output.stderr).unwrap();
        (output.status.code(), errors)
    };
    let (parsed, help) = (answer("check"), (Some(0), String::new()));
    assert!(parsed.1.contains("spec/lib.rs"), "{parsed:?}");
    assert_ne!(answer("check --no-such-option"), parsed);

    let lines = include_str!("../frozen/commands.txt").lines();
    let refused = Vec::from_iter(
        lines
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| {
                let expected = if line.ends_with("--help") {
                    &help
                } else {
                    &parsed
                };
                let found = answer(line);
                (found != *expected).then(|| format!("cargo xtask {line}\n{}", found.1))
            }),
    );
    assert!(refused.is_empty(), "{}", refused.join("\n"));
}
