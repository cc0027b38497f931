//! `consent/` of 0.6.0, and of 0.7.0, which added `never-deployed`.

use fs_err as fs;
use walkdir::WalkDir;

use crate::descriptions::{Release, V0_6, V0_7};
use crate::repository::Repository;

fn fixture(release: Release) -> String {
    format!("releases/{}/consent", release.commit)
}

/// An upgraded repository, whose last commit had the older Redis of the consent.
fn with_older_redis(release: Release) -> Repository {
    let repository = Repository::of(release);
    repository.upgrade();
    let script = "for file in generated/*/settings.txt; do
            sed 's/redis:7[.]2[.][0-9]*/redis:7.0.15/' $file >edited; mv edited $file
        done; commit";
    repository.run(script, 0);
    repository
}

fn add(repository: &Repository, release: Release, clusters: &str) {
    let from = fs::canonicalize(fixture(release)).unwrap();
    let script = format!(
        "mkdir -p consent; to=$PWD/consent; cd '{}'; cp -R {clusters} \"$to\"",
        from.display()
    );
    repository.run(&script, 0);
}

/// `reason` is that of the consent to the newer Redis.
fn assert_every_consent_counts(release: Release, reason: &str) {
    let repository = with_older_redis(release);
    let diff = "xtask diff shop --base HEAD --deny-dangers";
    repository.run(diff, 1);
    add(&repository, release, "shop queue");
    let output = repository.run(diff, 0);
    assert!(output.contains(reason), "{output}");

    // A review lists the consents that no change uses.
    let output = repository.run("xtask diff --base HEAD --markdown || true", 0);
    let files = WalkDir::new(fixture(release))
        .into_iter()
        .map(Result::unwrap);
    let files = files.filter(|file| file.path().extension().is_some_and(|it| it == "allow"));
    let text = String::from_iter(files.map(|file| fs::read_to_string(file.path()).unwrap()));
    let terms = text.lines().filter_map(|line| line.strip_prefix("allow "));
    let unused = Vec::from_iter(terms.filter(|term| !term.starts_with("image redis")));
    assert!(unused.len() > 1, "{text}");
    for term in unused {
        assert!(output.contains(term), "no `{term}` in {output}");
    }
}

#[test]
fn every_consent_of_0_6_allows_its_change_and_keeps_its_reason() {
    assert_every_consent_counts(V0_6, "the \"cache\" is empty");
}

#[test]
fn every_consent_of_0_7_allows_its_change_and_keeps_its_reason() {
    assert_every_consent_counts(V0_7, "the \"gallery\" has moved");
}

#[test]
fn a_cluster_that_was_never_deployed_needs_no_consent() {
    let repository = with_older_redis(V0_7);
    repository.run(
        "git remote add origin .; git fetch -q; git checkout HEAD -- generated",
        0,
    );
    let refusal = repository.run("xtask gen", 1);
    assert!(refusal.contains("--allow-danger=shop"), "{refusal}");
    // `lurus new` writes the same file for both clusters.
    add(&repository, V0_7, "shop-staging");
    repository.run("cp -R consent/shop-staging consent/shop; xtask gen", 0);
}
