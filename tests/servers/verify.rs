//! Tests `verify` on generated files: each judge refuses only files that its program would refuse. Tests that need the
//! programs themselves are ignored by default, so that a commit has the same result on every machine: `.ci/run` runs
//! them.

use std::io::Write as _;

use fs_err as fs;
use tempfile::TempDir;

use crate::command;
use crate::doubles::folder;

/// The refused files: the file, the judge, and the change that breaks the file.
const BROKEN_FILES: [(&str, &str, Corruption); 12] = [
    (
        "minimal/local/docker-compose.nobody.yml",
        "docker compose config",
        Corruption::Append("services: { a: { image: \"a:1\", depends_on: [nobody] } }\n"),
    ),
    (
        "minimal/local/docker-compose.misspelt.yml",
        "check-jsonschema",
        Corruption::Append("services: { a: { image: \"a:1\", restrat: always } }\n"),
    ),
    (
        "minimal/local/config/redis-2/redis/start.sh",
        "sh -n",
        Corruption::Append("if\n"),
    ),
    (
        "minimal/local/config/haproxy-2/haproxy/haproxy.cfg",
        "haproxy -c",
        Corruption::Append("  no-such-keyword\n"),
    ),
    (
        "minimal/local/config/nats-2/nats/nats.conf",
        "nats-server -t",
        Corruption::Append("no_such_field: 1\n"),
    ),
    (
        "minimal/local/config/pg-2/patroni/patroni.yml",
        "patroni --validate-config",
        Corruption::Append("restapi: 5\n"),
    ),
    (
        "minimal/local/config/redis-3/redis/redis.conf",
        "redis-server",
        Corruption::Append("no-such-directive 1\n"),
    ),
    (
        "minimal/local/docker-compose.pg-ha.yml etcd-1",
        "etcd",
        Corruption::Replace("--election-timeout=", "--no-such-flag="),
    ),
    (
        "minimal/hosts/node-2/system/etc/nftables.conf",
        "nft -c",
        Corruption::Replace("tcp dport", "tcp no-such-field"),
    ),
    (
        "minimal/hosts/node-2/system/etc/keepalived/keepalived.conf",
        "keepalived -t",
        Corruption::Replace("advert_int", "no_such_keyword"),
    ),
    (
        "minimal/hosts/node-2/system/etc/systemd/system/lurus-minimal.differences.service",
        "systemd-analyze verify",
        Corruption::Replace("TimeoutStartSec", "NoSuchSetting"),
    ),
    (
        "minimal/hosts/node-2/system/etc/systemd/system/lurus-minimal.differences.timer",
        "systemd-analyze verify",
        Corruption::Replace("5min", "no-such-span"),
    ),
];

enum Corruption {
    /// Appends text to the file, which may be new.
    Append(&'static str),
    /// Replaces the first match.
    Replace(&'static str, &'static str),
}

#[test]
#[ignore = "needs the programs that judge; .ci/run has them"]
fn each_judge_refuses_what_its_program_would_refuse() {
    let dir = copy();
    for (artifact, _, how) in &BROKEN_FILES {
        let file = dir.path().join(artifact.split(' ').next().unwrap());
        let old = fs::read_to_string(&file).unwrap_or_default();
        let new = match how {
            Corruption::Append(text) => format!("{old}{text}"),
            Corruption::Replace(from, to) => old.replacen(from, to, 1),
        };
        assert_ne!(old, new, "{artifact} is not broken");
        fs::write(file, new).unwrap();
    }
    let (code, out, _) = verify(&dir, None, &["--fetch"]);
    let mut refused = 0;
    for (artifact, validator, _) in &BROKEN_FILES {
        match result(&out, artifact, validator) {
            "failed" => {
                let message = format!("failed: {artifact}, checked by {validator}\n  ");
                assert!(
                    out.contains(&message),
                    "{validator} does not say why:\n{out}"
                );
                refused += 1;
            }
            "skipped" => print_skipped(validator),
            result => panic!("{artifact}, broken, is {result} for {validator}:\n{out}"),
        }
    }
    // `sh` is everywhere.
    assert!(refused > 0);
    assert_eq!(code, Some(1));
    for line in out.lines().filter(|line| line.ends_with(" failed")) {
        // The two compose files are refused by both judges of compose files.
        let is_broken = |(artifact, ..): &(&str, &str, Corruption)| line.starts_with(artifact);
        assert!(BROKEN_FILES.iter().any(is_broken), "{line}");
    }
}

/// Prints to the terminal, which the test runner does not capture, so that users see which tests were skipped.
fn print_skipped(validator: &str) {
    let message = format!("  left out: {validator} (`cargo xtask verify` says how to get it)\n");
    std::io::stderr().write_all(message.as_bytes()).unwrap();
}

#[test]
fn skips_count_only_when_strict() {
    let dir = copy();
    // Here no judge is found, not even a shell.
    let none = folder(&[]);
    let (code, out, _) = verify(&dir, Some(&none), &[]);
    assert!(out.contains("\n0 checked, 0 failed, "), "{out}");
    assert!(
        out.contains("to get it: pip install check-jsonschema\n"),
        "{out}"
    );
    assert_eq!(code, Some(0));
    assert_eq!(verify(&dir, Some(&none), &["--strict"]).0, Some(1));
    let (code, _, error) = verify(&dir, Some(&none), &["--fetch"]);
    assert_eq!(code, Some(1));
    // Before this line, a judge may say what else is missing.
    let says = |line: &str| line.starts_with("error: Docker does not answer: install");
    assert!(error.lines().any(says), "{error}");
}

#[test]
fn a_judge_that_cannot_run_here_is_skipped_and_says_why() {
    let dir = copy();
    let file = "minimal/local/docker-compose.nats-cluster.yml";
    // No other judge is available.
    let validated = |code: u8, arguments: &[&str]| {
        let script = format!("#!/bin/sh\necho >&2\necho 'no interpreter' >&2\nexit {code}\n");
        let bin = folder(&[("check-jsonschema", script.as_str())]);
        verify(&dir, Some(&bin), arguments)
    };
    for code in [126, 127] {
        let (lenient, out, _) = validated(code, &[]);
        assert_eq!(result(&out, file, "check-jsonschema"), "skipped", "{out}");
        let expected =
            ", which cannot run here (no interpreter); to get it: pip install check-jsonschema\n";
        assert!(out.contains(expected), "{out}");
        assert_eq!(lenient, Some(0), "{out}");
        assert_eq!(validated(code, &["--strict"]).0, Some(1));
    }
    // Any other exit code is its verdict on the file.
    let (refused, out, _) = validated(1, &[]);
    assert_eq!(result(&out, file, "check-jsonschema"), "failed", "{out}");
    assert_eq!(refused, Some(1));
}

#[test]
fn equal_rules_are_judged_once_and_each_has_the_answer() {
    let dir = copy();
    let asked = || {
        let bin = folder(&[("promtool", "#!/bin/sh\necho \"$1\" >>\"${0%/*}/calls\"\n")]);
        let (_, out, _) = verify(&dir, Some(&bin), &[]);
        let answered = |line: &&str| line.contains("promtool test rules") && line.ends_with(" ok");
        let calls = fs::read_to_string(bin.path().join("calls")).unwrap();
        let calls = calls.lines().filter(|line| *line == "test").count();
        (calls, out.lines().filter(answered).count())
    };
    // Two Prometheus servers that scrape everything, and one that collects aggregates.
    assert_eq!(asked(), (2, 3));
    let rules = "minimal/local/config/prometheus-2/prometheus-rules/redis.yml";
    fs::write(dir.path().join(rules), "groups: []\n").unwrap();
    assert_eq!(asked(), (3, 3));
}

#[test]
fn an_empty_directory_is_no_success() {
    let (code, _, error) = verify(&TempDir::new().unwrap(), None, &[]);
    assert_eq!(code, Some(1));
    assert!(
        error.ends_with("is empty: run `cargo xtask gen` first\n"),
        "{error}"
    );
}

/// The files for one engine, and the system files of the host that makes backups.
fn copy() -> TempDir {
    let (all, to) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let written = command(all.path(), &["gen", "minimal"]).output();
    assert!(written.unwrap().status.success());
    for part in ["minimal/local", "minimal/hosts/node-2/system"] {
        fs::create_dir_all(to.path().join(part).parent().unwrap()).unwrap();
        fs::rename(all.path().join(part), to.path().join(part)).unwrap();
    }
    to
}

/// Runs `verify` with the judges on the PATH, or only with those in a folder. Returns its exit code, its output and its errors.
fn verify(
    generated: &TempDir,
    validators: Option<&TempDir>,
    arguments: &[&str],
) -> (Option<i32>, String, String) {
    let mut command = command(generated.path(), &["verify"]);
    if let Some(folder) = validators {
        command.env("PATH", folder.path());
    }
    let output = command.args(arguments).output().unwrap();
    let [out, error] =
        [output.stdout, output.stderr].map(|printed| String::from_utf8(printed).unwrap());
    (output.status.code(), out, error)
}

/// The last column of a row.
fn result<'a>(out: &'a str, artifact: &str, validator: &str) -> &'a str {
    let row = out.lines().find(|line| {
        let rest = line.strip_prefix(artifact).unwrap_or_default();
        rest.starts_with("  ") && rest.trim_start().starts_with(&format!("{validator}  "))
    });
    let row = row.unwrap_or_else(|| panic!("no row of {validator} on {artifact}:\n{out}"));
    row.rsplit(' ').next().unwrap()
}
