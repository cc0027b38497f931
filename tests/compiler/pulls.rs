//! Which built images a registry may supply. `servers/pipeline.rs` tries it with a real one.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::component::pushed_images::pushed_pin;
use lurus_spec::model::requirements::with_patroni_requirements;
use lurus_spec::model::{Described as _, ImagePin, Mirrors, Setting};
use lurus_spec::prelude::*;
use lurus_spec::report::Origin;
use lurus_spec::targets::compose::ComposeFile;

use crate::compiled::{compiled, read};
use crate::compiler::images::inventory;
use crate::rules::site::{NODES, empty};

/// PostgreSQL with backups, whose images are named after this repository.
pub(crate) fn built_as(repository: &str, mirror: Option<&str>) -> Cluster {
    let image = format!("{repository}:4.1.6-pg16-backrest2.60.1");
    let mut cluster = empty().target("k3s");
    cluster.inventory = inventory(&[("patroni", &image)]).behind(Mirrors {
        every: mirror.map(|mirror| Setting::new(mirror.parse().unwrap(), Origin::caller())),
        ..Mirrors::default()
    });
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    let backups = Backups::new("backups").on([NODES[0]]).disk("30GiB");
    cluster.add(backups.passphrase_stored("a safe").of(&pg));
    cluster
}

#[track_caller]
fn check(cluster: &Cluster, is_pulled: bool) {
    let compiled = compiled(cluster);
    for folder in ["test/local/", "test/hosts/node-1/"] {
        let start = format!("{folder}docker-compose.");
        let files = compiled
            .tree
            .iter()
            .filter(|(path, _)| path.as_str().starts_with(&start));
        let services = files.flat_map(|(_, file)| ComposeFile::parse(&file.text).unwrap().services);
        let services: Vec<_> = services.collect();
        assert!(services.iter().any(|(_, service)| service.is_built()));
        for (name, service) in services {
            let never = service.0["pull_policy"] == "never";
            assert_eq!(never, service.is_built() && !is_pulled, "{folder}{name}");
        }
    }
    for group in compiled
        .plans
        .get("k3s")
        .iter()
        .flat_map(|plan| &plan.workloads)
    {
        let manifest = read(&compiled, &format!("test/k3s/groups/{}.yaml", group.name));
        let never = manifest.contains("imagePullPolicy: Never");
        assert_eq!(never, group.build.is_some() && !is_pulled, "{}", group.name);
    }
}

#[test]
fn a_built_image_is_only_pulled_from_a_registry_that_the_team_has_named() {
    let mirror = Some("registry.example.com/proxy");
    check(&built_as("ghcr.io/lurus/patroni", None), false);
    check(&built_as("ghcr.io/lurus/patroni", mirror), false);
    check(&built_as("team/patroni", None), false);
    check(&built_as("ghcr.io/team/patroni", None), true);
    check(&built_as("registry.example.com/team/patroni", mirror), true);

    let mut beside_its_base = empty();
    beside_its_base.inventory =
        inventory(&[("postgres", "docker.io/library/postgres:18.1-bookworm")]);
    beside_its_base.add(Streaming::new("pg").on(NODES).database("app"));
    check(&beside_its_base, false);
}

#[test]
fn the_template_compiles_with_digests_and_builds_on_them() {
    let mut cluster = shop::clusters().remove(0);
    let (site, digest) = (&cluster.inventory, format!("@sha256:{}", "a".repeat(64)));
    let pinned = site.images().iter().map(|pin| match pin.name.as_str() {
        "patroni" => pin.clone(),
        _ => ImagePin::new(
            pin.name.clone(),
            format!("{}{digest}", pin.image).parse().unwrap(),
        ),
    });
    cluster.inventory = Inventory::new(
        site.networks().into(),
        site.hosts().into(),
        pinned.collect(),
    );
    for workload in &compiled(&cluster).plans["hosts"].workloads {
        assert_eq!(workload.image.digest().is_some(), workload.build.is_none());
        for base in workload
            .build
            .iter()
            .flat_map(lurus_spec::plan::Build::base_images)
        {
            assert!(base.digest().is_some(), "{base}");
        }
    }
}

#[test]
fn no_host_builds_a_pushed_image() {
    let mut cluster = built_as("ghcr.io/lurus/patroni", None);
    let (before, site) = (compiled(&cluster), &cluster.inventory);
    let workloads = before.plans.values().flat_map(|plan| &plan.workloads);
    let names = BTreeSet::from_iter(workloads.filter_map(|it| it.required_build().map(pushed_pin)));
    let pushed = names.iter().map(|name| {
        let image = format!("example.com/{name}:1@sha256:{}", "a".repeat(64));
        ImagePin::new(name.parse().unwrap(), image.parse().unwrap())
    });
    let pins = site.images().iter().cloned().chain(pushed).collect();
    cluster.inventory = Inventory::new(site.networks().into(), site.hosts().into(), pins);
    let after = compiled(&cluster);
    assert_eq!(
        after.warnings.iter().count(),
        before.warnings.iter().count()
    );
    for (path, file) in after.tree.iter() {
        let path = path.as_str();
        if path.starts_with("test/local/") {
            assert_eq!(file.text, read(&before, path));
        } else if !path.ends_with("settings.txt") && !path.contains("/book/local/") {
            assert!(!path.ends_with("Dockerfile"), "{path}");
            for part in ["ghcr.io/lurus/", "build/patroni"] {
                assert!(!file.text.contains(part), "{path} has {part}");
            }
        }
    }
}

#[test]
fn the_python_packages_of_a_team_replace_the_built_in_ones() {
    let mut cluster = built_as("ghcr.io/lurus/patroni", None);
    let hash = format!("--hash=sha256:{}", "a".repeat(64));
    let list = format!("patroni==4.1.6 \\\n  {hash}\n  # via it\nsetuptools==80.0 {hash}\n");
    cluster.inventory = with_patroni_requirements(cluster.inventory, list.leak());
    let compiled = compiled(&cluster);
    let dockerfile = read(&compiled, "test/local/build/patroni/Dockerfile");
    assert!(dockerfile.contains(&format!("'patroni==4.1.6 {hash}'")));
    assert!(!dockerfile.contains("urllib3"));
    assert!(read(&compiled, "test/settings.txt").contains("setuptools"));
}

/// The services with a `build` in the files that begin like this. Compose merges those that several files define alike.
fn builders(cluster: &Cluster, start: &str) -> Vec<String> {
    let compiled = compiled(cluster);
    let files = compiled.tree.iter();
    let mut builders = BTreeMap::new();
    for (_, file) in files.filter(|(path, _)| path.as_str().starts_with(start)) {
        let file: serde_json::Value = serde_yaml::from_str(&file.text).unwrap();
        let services = file["services"].as_object().into_iter().flatten();
        for (name, service) in services.filter(|(_, it)| !it["build"].is_null()) {
            assert_eq!(
                builders.entry(name.clone()).or_insert(service.clone()),
                service
            );
        }
    }
    builders.into_keys().collect()
}

#[test]
fn one_service_builds_each_image() {
    let mut cluster = built_as("ghcr.io/lurus/patroni", None);
    for start in [
        "test/local/docker-compose.",
        "test/hosts/node-1/docker-compose.",
    ] {
        assert_eq!(builders(&cluster, start), ["backups-1", "pg-1"]);
    }

    let other = Patroni::new("reports")
        .on(NODES)
        .database("reports")
        .port(5433)
        .rest_port(8009);
    cluster.add(other.etcd(&Etcd::new("etcd").reference()));
    assert_eq!(
        builders(&cluster, "test/local/docker-compose."),
        ["backups-1", "pg_image"]
    );
    assert_eq!(
        builders(&cluster, "test/local/docker-compose.reports."),
        ["pg_image"]
    );
}
