//! `generated/` of each release, with its `.manifest`, `settings.txt` and `guarantees.txt`.

use lurus_spec::guarantees::Guarantees;
use lurus_spec::settings::Record;
use lurus_spec::settings::full_diff::{LURUS_VERSION, leaf_changes};
use serde_json::Value;

use crate::descriptions::{ALL, Release, V0_1, V0_2, V0_3, V0_4, V0_5, V0_6, V0_7};
use crate::identities::assert_data_is_kept;
use crate::repository::Repository;

/// The example of 0.1.0, after the upgrade of Prometheus that 0.8.0 requires. That has no way back, and needs a consent of its own.
fn example_with_newer_prometheus() -> Repository {
    let repository = Repository::of(V0_1);
    let script = "for file in generated/*/settings.txt; do
            sed 's/prometheus:v2.48.1/prometheus:v3.13.5/' $file >edited; mv edited $file
        done";
    repository.run(script, 0);
    repository
}

#[test]
fn the_clusters_of_0_1_and_0_2_keep_every_volume_stream_and_password() {
    for repository in [example_with_newer_prometheus(), Repository::of(V0_2)] {
        assert_data_is_kept(&repository.path("generated"), || {
            repository.upgrade();
        });
    }
}

/// The template keeps its data and its edge, and gets no new finding.
fn assert_upgrade_is_safe(release: Release) {
    let repository = Repository::of(release);
    let services = || {
        let text = repository.read("generated/shop/hosts/node-1/docker-compose.yml");
        serde_yaml::from_str::<Value>(&text).unwrap()["services"].take()
    };
    let mut before = services();
    assert_data_is_kept(&repository.path("generated"), || {
        let text = repository.upgrade();
        // A team keeps its pins, and later releases know more of their bugs.
        let others = text.replace("warning[L0804]", "");
        assert!(!others.contains("warning["), "{text}");
    });
    let after = services();
    assert!(before["edge-1"].is_object());
    if before["edge-1"]["logging"]["driver"] != "journald" {
        // These templates get the journal and buffers on disk as changed defaults, and nothing else.
        let edge = &mut before["edge-1"];
        edge["logging"] = after["edge-1"]["logging"].clone();
        let volumes = edge["volumes"].as_array_mut().unwrap();
        volumes.insert(1, "/var/tmp".into());
    }
    let why = "a new container would refuse requests";
    assert_eq!(after["edge-1"], before["edge-1"], "{why}");
    let [before, after] = [&before, &after].map(|all| &all["edge-acme-1"]["volumes"]);
    assert_eq!(after, before, "they have the ACME state");
}

#[test]
fn the_template_of_0_3_upgrades_safely() {
    assert_upgrade_is_safe(V0_3);
}

#[test]
fn the_template_of_0_4_upgrades_safely() {
    assert_upgrade_is_safe(V0_4);
}

#[test]
fn the_template_of_0_5_upgrades_safely() {
    assert_upgrade_is_safe(V0_5);
}

#[test]
fn the_template_of_0_6_upgrades_safely() {
    assert_upgrade_is_safe(V0_6);
}

#[test]
fn the_template_of_0_7_upgrades_safely() {
    assert_upgrade_is_safe(V0_7);
}

#[test]
fn the_secrets_that_data_stores_are_known() {
    let compiled = lurus_spec::compile_plans(&(V0_1.clusters)()[0]).unwrap();
    let secrets = compiled.plans["local"].secrets.iter();
    let stored = secrets.filter(|secret| secret.is_stored_in_data);
    let names: Vec<&str> = stored.map(|secret| secret.name.as_str()).collect();
    let expected = [
        "grafana-admin-password",
        "grafana-secret-key",
        "pg-app-password",
        "pg-monitor-password",
        "pg-replication-password",
        "pg-rewind-password",
        "pg-superuser-password",
        "pgbouncer-lookup-password",
    ];
    assert_eq!(names, expected);
}

#[test]
fn diff_shows_the_new_version_and_its_cost() {
    let output = example_with_newer_prometheus().run("xtask diff --summary", 1);
    assert!(
        output.contains("\n    Lurus 0.5.0 or earlier → "),
        "{output}"
    );
    assert!(!output.contains("in danger"), "{output}");
    let tls = "the cluster encryption off → required, the new default";
    assert!(output.contains(tls), "{output}");
    // Every change of a host's files has a cost.
    assert!(output.contains("minimal/hosts/"), "{output}");
}

#[test]
fn only_the_version_and_changed_defaults_differ_from_each_record() {
    // The upgrade steps of the changelog have changed these in descriptions before 0.5.0.
    const EDITED: [&str; 5] = [
        "development",
        "disposable",
        "ignore_startup_options",
        "may_be_lost",
        "session_mode",
    ];
    for release in ALL {
        let repository = Repository::of(release);
        for cluster in (release.clusters)() {
            let now = lurus_spec::compile_plans(&cluster).unwrap();
            let text = repository.read(&format!("generated/{}/settings.txt", now.name));
            let changed = |text: &str| {
                let mut changes = leaf_changes(&Record::parse(text), &now.record);
                // The upgrade step for a Prometheus that cannot log in to Alertmanager.
                changes
                    .retain(|change| change.before.as_deref() != Some("prom/prometheus:v2.48.1"));
                changes.retain(|change| {
                    change.changed_default.is_none() && !EDITED.contains(&change.option.as_str())
                });
                // A store that had the old default now has a line for the new one.
                changes.retain(|change| change.option != "encryption" || change.before.is_some());
                Vec::from_iter(changes.into_iter().map(|change| change.option))
            };
            assert_eq!(changed(&text), [LURUS_VERSION], "{}", release.commit);
            let edited = text.replacen(" cores = \"", " cores = \"1", 1);
            assert_eq!(changed(&edited), [LURUS_VERSION, "cores"]);
        }
    }
}

/// The reader skips what it does not know, and a weaker guarantee would then pass a review.
#[test]
fn every_line_of_the_guarantees_is_read() {
    for release in [V0_6, V0_7] {
        let text = Repository::of(release).read("generated/shop/guarantees.txt");
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        let facts = Vec::from_iter(lines.filter(|line| line.contains(": ")));
        assert!(facts.len() > 50, "{text}");
        let read = Guarantees::parse(&text);
        assert_eq!(read.facts().count(), facts.len(), "{}", release.commit);
        assert!(read.implies("pg recovery: ensures RPO <= 1m"));
    }
}
