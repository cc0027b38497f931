//! A default that a release changes under a running cluster is shown, and stops `gen` once.

use crate::place::{End, Fixture};

const SETTINGS: &str = "minimal/settings.txt";
const CONFIGURATION: &str = "minimal/hosts/node-1/config/pool-1/pgbouncer/pgbouncer.ini";

#[track_caller]
fn run(place: &Fixture, pool: &str, typed: &str, code: i32) -> End {
    End::of(place.command(typed).env("POOL", pool), code)
}

/// A deployed cluster with a PgBouncer at its defaults, as 0.7.0 recorded it.
fn released() -> Fixture {
    let place = Fixture::empty_with("pg");
    run(&place, "default", "gen", 0);
    let version = format!("version = \"{}\"", env!("CARGO_PKG_VERSION"));
    let settings = place
        .read(SETTINGS)
        .replace(&version, "version = \"0.7.0\"");
    place.write(SETTINGS, &settings);
    place.git(&["init", "--quiet"]);
    place.git(&["remote", "add", "origin", "https://git.example.com/shop"]);
    place.commit();
    place
}

#[test]
fn the_new_value_needs_consent_once() {
    let place = released();
    run(&place, "default", "diff", 1)
        .assert_prints("Defaults change")
        .assert_prints("pool session_mode false → true, the new default")
        .assert_prints("`.session_mode(false)` keeps the old value")
        .hides("Data is in danger");
    run(&place, "default", "gen", 1)
        .assert_prints("error: Lurus 0.8.0 changes a default of pool in minimal")
        .assert_prints("PgBouncer::new(\"pool\")")
        .assert_prints("to keep the old value, write `.session_mode(false)`")
        .assert_prints("write `.ignore_startup_options(true)`")
        .assert_prints("run `cargo xtask gen --allow-danger=minimal`")
        .hides("is in danger");
    run(&place, "default", "gen --allow-danger=minimal", 0).assert_prints("recorded: ");
    assert!(place.read(CONFIGURATION).contains("pool_mode = session"));
    run(&place, "default", "gen", 0)
        .assert_prints("fresh: ")
        .hides("withdrawn");
    // `rollout` compares with the deployed settings in the same way.
    run(&place, "default", "diff --base HEAD --deny-dangers", 0);
    // The author goes back to the old values after all.
    run(&place, "kept", "gen", 0).assert_prints("withdrawn: ");
}

#[test]
fn the_printed_calls_keep_the_old_values_without_consent() {
    let place = released();
    run(&place, "kept", "gen", 0).hides("recorded: ");
    let configuration = place.read(CONFIGURATION);
    for line in ["pool_mode = transaction", "extra_float_digits,options"] {
        assert!(configuration.contains(line), "{configuration}");
    }
    run(&place, "kept", "diff --base HEAD --deny-dangers", 0).hides("Defaults change");
    // Hosts that still run the last release would get the new defaults.
    run(&place, "default", "gen", 0);
    run(&place, "default", "diff --base HEAD --deny-dangers", 1).assert_prints("Defaults change");
}

#[test]
fn a_plaintext_cluster_chooses_its_encryption_once() {
    let place = released();
    let settings = place.read(SETTINGS);
    let lines = settings.split_inclusive('\n');
    let unset = lines.filter(|line| !line.contains(" encryption = "));
    place.write(SETTINGS, &String::from_iter(unset));
    place.commit();
    let unwritten = |typed, code| {
        let mut command = place.command(typed);
        End::of(
            command.env("POOL", "kept").env("DEFAULT_ENCRYPTION", ""),
            code,
        )
    };
    unwritten("gen", 1)
        .assert_prints("error: Lurus 0.8.0 changes a default of the cluster minimal")
        .assert_prints("to keep the old value, write `.encryption(Encryption::Off)`");
    unwritten("gen --allow-danger=minimal", 0).assert_prints("recorded: ");
    assert!(
        place
            .read(SETTINGS)
            .contains("pg encryption = \"required\"")
    );
    unwritten("gen", 0).hides("withdrawn");
    unwritten("diff --base HEAD --deny-dangers", 0);
    run(&place, "kept", "gen", 0).assert_prints("withdrawn: ");
    run(&place, "kept", "diff --base HEAD --deny-dangers", 0);
}
