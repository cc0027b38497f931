//! Builds the generated Dockerfile on PostgreSQL 18, and creates a database on a new volume.

use std::fs;
use std::process::Command;

use lurus_spec::prelude::*;
use tempfile::TempDir;

use super::inventory;
use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, empty};

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn postgres_18_writes_to_a_new_volume_and_gets_no_anonymous_one() {
    let pin = include_str!("pins.toml").split('"').nth(1).expect("a pin");
    let mut cluster = empty();
    cluster.inventory = inventory(&[("postgres", pin)]);
    let pg = cluster.add(Streaming::new("pg").on(NODES).database("orders"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let compiled = compiled(&cluster.journal("0B"));
    let folder = TempDir::new().expect("a folder");
    for (path, file) in compiled.tree.iter() {
        if let Some(path) = path.as_str().strip_prefix("test/hosts/node-1/") {
            let path = folder.path().join(path);
            fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
            fs::write(path, &file.text).expect("a file");
        }
    }
    let offline = "services: {pg-1: {network_mode: none}}";
    fs::write(folder.path().join("docker-compose.override.yml"), offline).expect("a file");
    let secrets = read(&compiled, "test/hosts/node-1/docker-compose.yml").split("${");
    let secrets = secrets.skip(1).filter_map(|text| text.split_once(":?"));
    let secrets: Vec<_> = secrets.map(|(name, _)| (name, "unused")).collect();
    let project = format!("new-volume-{}", std::process::id());
    let compose = |args: &[&str]| {
        let mut docker = Command::new("docker");
        docker.args(["compose", "-p", &project]).args(args);
        docker.current_dir(&folder).envs(secrets.iter().copied());
        docker.output().expect("Docker")
    };
    let script = "initdb --no-sync /var/lib/postgresql/data/pgdata && cat /proc/mounts";
    let build = compose(&["build", "pg-1"]);
    let run = compose(&["run", "--rm", "-T", "pg-1", "sh", "-c", script]);
    compose(&["down", "--volumes"]);
    assert!(build.status.success(), "{build:?}");
    assert!(run.status.success(), "{run:?}");
    let mounts = String::from_utf8_lossy(&run.stdout);
    assert!(mounts.contains(" /var/lib/postgresql tmpfs "), "{mounts}");
}
