//! A default that a release changes under a running cluster is shown, and stops `gen` once.

use crate::place::{CommandOutput, Fixture};

const SETTINGS: &str = "minimal/settings.txt";
const CONFIGURATION: &str = "minimal/hosts/node-1/config/pool-1/pgbouncer/pgbouncer.ini";

#[track_caller]
fn run(fixture: &Fixture, pool: &str, command_line: &str, code: i32) -> CommandOutput {
    CommandOutput::of(fixture.command(command_line).env("POOL", pool), code)
}

/// A deployed cluster with a PgBouncer at its defaults, as 0.7.0 recorded it.
fn released_fixture() -> Fixture {
    let fixture = Fixture::empty_with("pg");
    run(&fixture, "default", "gen", 0);
    let version = format!("version = \"{}\"", env!("CARGO_PKG_VERSION"));
    let settings = fixture
        .read(SETTINGS)
        .replace(&version, "version = \"0.7.0\"");
    fixture.write(SETTINGS, &settings);
    fixture.git(&["init", "--quiet"]);
    fixture.git(&["remote", "add", "origin", "https://git.example.com/shop"]);
    fixture.commit();
    fixture
}

#[test]
fn the_new_value_needs_consent_once() {
    let fixture = released_fixture();
    run(&fixture, "default", "diff", 1)
        .assert_prints("Defaults change")
        .assert_prints("pool session_mode false → true, the new default")
        .assert_prints("`.session_mode(false)` keeps the old value")
        .assert_not_printed("Data is in danger");
    run(&fixture, "default", "gen", 1)
        .assert_prints("error: Lurus 0.8.0 changes a default of pool in minimal")
        .assert_prints("PgBouncer::new(\"pool\")")
        .assert_prints("to keep the old value, write `.session_mode(false)`")
        .assert_prints("write `.ignore_startup_options(true)`")
        .assert_prints("run `cargo xtask gen --allow-danger=minimal`")
        .assert_not_printed("is in danger");
    run(&fixture, "default", "gen --allow-danger=minimal", 0).assert_prints("recorded: ");
    assert!(fixture.read(CONFIGURATION).contains("pool_mode = session"));
    run(&fixture, "default", "gen", 0)
        .assert_prints("fresh: ")
        .assert_not_printed("withdrawn");
    // `rollout` compares with the deployed settings in the same way.
    run(&fixture, "default", "diff --base HEAD --deny-dangers", 0);
    // The author goes back to the old values after all.
    run(&fixture, "kept", "gen", 0).assert_prints("withdrawn: ");
}

#[test]
fn the_printed_calls_keep_the_old_values_without_consent() {
    let fixture = released_fixture();
    run(&fixture, "kept", "gen", 0).assert_not_printed("recorded: ");
    let configuration = fixture.read(CONFIGURATION);
    for line in ["pool_mode = transaction", "extra_float_digits,options"] {
        assert!(configuration.contains(line), "{configuration}");
    }
    run(&fixture, "kept", "diff --base HEAD --deny-dangers", 0)
        .assert_not_printed("Defaults change");
    // Hosts that still run the last release would get the new defaults.
    run(&fixture, "default", "gen", 0);
    run(&fixture, "default", "diff --base HEAD --deny-dangers", 1).assert_prints("Defaults change");
}

#[test]
fn a_plaintext_cluster_chooses_its_encryption_once() {
    let fixture = released_fixture();
    let settings = fixture.read(SETTINGS);
    let lines = settings.split_inclusive('\n');
    let unset = lines.filter(|line| !line.contains(" encryption = "));
    fixture.write(SETTINGS, &String::from_iter(unset));
    fixture.commit();
    let unwritten = |command_line, code| {
        let mut command = fixture.command(command_line);
        CommandOutput::of(
            command.env("POOL", "kept").env("DEFAULT_ENCRYPTION", ""),
            code,
        )
    };
    unwritten("gen", 1)
        .assert_prints("error: Lurus 0.8.0 changes a default of the cluster minimal")
        .assert_prints("to keep the old value, write `.encryption(Encryption::Off)`");
    unwritten("gen --allow-danger=minimal", 0).assert_prints("recorded: ");
    assert!(
        fixture
            .read(SETTINGS)
            .contains("pg encryption = \"required\"")
    );
    unwritten("gen", 0).assert_not_printed("withdrawn");
    unwritten("diff --base HEAD --deny-dangers", 0);
    run(&fixture, "kept", "gen", 0).assert_prints("withdrawn: ");
    run(&fixture, "kept", "diff --base HEAD --deny-dangers", 0);
}
