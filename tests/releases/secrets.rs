//! The secrets as 0.2.0 and 0.7.0 stored them. `command_line/sealed.rs` opens the sealed ones of 0.3.0 and 0.4.0.

use std::collections::BTreeSet;

use crate::descriptions::{V0_2, V0_7};
use crate::repository::{Repository, unpack};

const SECRETS: &str = "xtask secrets shop --on hosts --ignore-unreachable";
/// The fixture's certificates of members expire, and are then renewed.
const CA: &str = "cat $(find generated/shop/provided -name ca.key -o -name ca.crt | sort)";

/// A clone with the working copy of the secrets, before the upgrade.
fn clone(fixture: &str) -> Repository {
    let repository = Repository::of(V0_7);
    unpack(fixture, &repository.path(""));
    repository.run("commit", 0);
    repository
}

/// The passwords of the cluster and of each host, and the CA.
fn secrets(repository: &Repository) -> BTreeSet<String> {
    let script = "grep '^[A-Z]' generated/shop/.env generated/shop/hosts/*/.env";
    let passwords = repository.run(script, 0);
    assert!(passwords.contains("/.env:BACKUPS_PASS="), "{passwords}");
    let ca = repository.run(CA, 0);
    assert!(ca.contains("PRIVATE KEY"), "{ca}");
    passwords.lines().map(str::to_owned).chain([ca]).collect()
}

#[track_caller]
fn assert_has(repository: &Repository, before: &BTreeSet<String>) {
    let after = secrets(repository);
    let lost = Vec::from_iter(before.difference(&after));
    assert!(lost.is_empty(), "{lost:#?}");
}

/// It had one store for all targets.
#[test]
fn the_passwords_and_cas_of_0_2_stay_on_hosts_and_on_local() {
    const ALL: &str = "cd generated/stores; grep '^[A-Z]' .env local/.env hosts/*/.env
        cksum provided/tls.d/*/current/ca.*";
    let repository = Repository::of(V0_2);
    unpack("ffced69d-tls-secrets", &repository.path(""));
    let before = repository.run(ALL, 0);
    assert!(before.lines().count() > 60, "{before}");
    repository.upgrade();
    let output = repository.run("commit; xtask secrets stores --ignore-unreachable", 0);
    assert!(
        output.contains("`local` still shares 13 secrets"),
        "{output}"
    );

    let after = repository.run(ALL, 0);
    let own = repository.read("generated/stores/local/secrets/.env");
    for line in before.lines() {
        assert!(
            after.lines().any(|line_after| line_after == line),
            "{line} is lost"
        );
        if let Some(password) = line.strip_prefix("local/.env:") {
            assert!(
                own.lines().any(|line_after| line_after == password),
                "{line}: {own}"
            );
        }
    }
}

#[test]
fn unsealed_secrets_stay_and_match_their_fingerprint() {
    let repository = clone("dc31c1b1-secrets");
    let before = secrets(&repository);
    repository.upgrade();
    // Without this clone's note, only the digests can show that the secrets are the recorded ones.
    repository.run("rm generated/shop/provided/fingerprints.txt", 0);
    repository.run(SECRETS, 0);
    assert_has(&repository, &before);
}

#[test]
fn the_fingerprint_keeps_another_clone_from_replacing_the_secrets() {
    let repository = clone("dc31c1b1-secrets");
    repository.upgrade();
    let refusal = repository.run(&format!("commit; git clean -fdxq; {SECRETS}"), 1);
    let why = "passwords that this clone lacks, according to secrets/shop.fingerprint";
    assert!(refusal.contains(why), "{refusal}");
    assert!(!repository.path("generated/shop/.env").exists());
}

#[test]
#[ignore = "needs age"]
fn sealed_secrets_open_in_a_clone_that_has_only_a_key() {
    let repository = clone("dc31c1b1-sealed");
    let before = secrets(&repository);
    repository.run("git clean -fdxq", 0);
    repository.upgrade();
    repository.run(&format!("export LURUS_KEY_FILE=reader.key; {SECRETS}"), 0);
    assert_has(&repository, &before);
}
