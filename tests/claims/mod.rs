//! Compares the claims of random clusters with their generated files: see `README.md`.

mod case;
mod describe;
mod generate;
mod layout;
mod reported;

use std::io::Write as _;
use std::process::{Command, Stdio};

use layout::Layout;

#[test]
#[ignore = "needs Python with PyYAML; .ci/run has them"]
fn accepted_claims_hold_and_refused_ones_do_not() {
    if let Ok(line) = std::env::var("CLAIM_LAYOUT") {
        return validate_with("judge.py", [line]);
    }
    let seeds = std::env::var("CLAIM_SEEDS").map_or(300, |seeds| seeds.parse().expect("a number"));
    let known = causes().map(|(_, line)| line.to_owned());
    validate_with("judge.py", known.chain((1..=seeds).map(generate::layout)));
}

#[test]
#[ignore = "needs Python with PyYAML; .ci/run has them"]
fn the_reader_notices_spoiled_files() {
    let known = causes().map(|(_, line)| line.to_owned());
    validate_with("spoil.py", known.chain((1..=100).map(generate::layout)));
}

#[test]
fn each_known_cause_has_its_verdict() {
    for (expected, line) in causes() {
        let layout = Layout::parse(line);
        let report = crate::compiled::found(&describe::describe(&layout, &layout.claims()));
        let errors = report
            .iter()
            .filter(|it| it.severity == lurus_spec::report::Severity::Error);
        let mut codes = Vec::from_iter(errors.filter_map(|it| Some(it.code?.as_str())));
        codes.dedup();
        let verdict = if codes.is_empty() {
            "accepted".to_owned()
        } else {
            codes.join(",")
        };
        assert_eq!(verdict, expected, "{line}\n{report:#?}");
    }
}

/// The verdict and the layout of each line of `causes.txt`.
fn causes() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = include_str!("causes.txt").lines();
    lines
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(' '))
}

/// Gives a script of this folder one line of JSON for each layout.
fn validate_with(script: &str, lines: impl IntoIterator<Item = String>) {
    let mut python = Command::new("python3")
        .args(["-B", &format!("claims/{script}")])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("Python");
    let mut input = python.stdin.take().expect("a pipe");
    for line in lines {
        let case = case::case(&Layout::parse(&line)).to_string();
        writeln!(input, "{case}").unwrap_or_else(|_| panic!("{script} has ended before {line}"));
    }
    drop(input);
    let output = python.wait_with_output().expect("its output");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{printed}");
    print!("{printed}");
}
