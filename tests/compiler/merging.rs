//! Branches of the template's repository, merged by plain git as a forge does it.

use std::process::Command;

use lurus_commands::sync::{Mode, Outcome, Scope, sync};
use lurus_spec::file_tree::FileTree;
use lurus_spec::model::{Described as _, ImagePin};
use lurus_spec::prelude::*;
use lurus_spec::settings::Record;

use crate::compiled::{compiled, read};

fn with_pin(mut cluster: Cluster, name: &str, image: &str) -> Cluster {
    let site = &cluster.inventory;
    let mut images = site.images().to_vec();
    images.retain(|pin| pin.name.as_str() != name);
    images.push(ImagePin::new(name.parse().unwrap(), image.parse().unwrap()));
    cluster.inventory = Inventory::new(site.networks().into(), site.hosts().into(), images);
    cluster
}

const CHANGES: [&str; 8] = [
    "web",
    "redis",
    "redis-exporter",
    "nginx",
    "variable",
    "memory",
    "cache",
    "service",
];

/// The files of production with a worker and a queue, after some of the [`CHANGES`].
fn files(changes: &[&str]) -> FileTree {
    let has = |change| changes.contains(&change);
    let mut cluster = shop::clusters().remove(0);
    cluster.survives.clear();
    cluster.recovers.clear();
    for (name, image) in [
        ("web", "busybox:1.37.1"),
        ("redis", "redis:7.2.18-alpine"),
        ("redis-exporter", "oliver006/redis_exporter:v1.97.1-alpine"),
        ("nginx", "nginx:1.30.10-alpine"),
    ] {
        if has(name) {
            cluster = with_pin(cluster, name, image);
        }
    }
    let hosts = ["node-1", "node-2", "node-3"].map(HostRef::new);
    let size = |change| if has(change) { "128MiB" } else { "64MiB" };
    let worker = Service::new("worker", ImageRef::new("web")).on(hosts);
    let database = Patroni::new("pg").reference().primary().dsn("app");
    let worker = worker.memory(size("memory")).env("DATABASE_URL", database);
    cluster.add(if has("variable") {
        worker.env("QUEUES", "mail")
    } else {
        worker
    });
    cluster.add(Redis::new("queue").on([hosts[1]]).max_memory(size("cache")));
    let mut cluster = with_pin(cluster, "mailer", "registry.example.com/mailer:1.0.0");
    if has("service") {
        cluster.add(Service::new("mailer", ImageRef::new("mailer")).on(hosts));
    }
    compiled(&cluster).tree
}

#[test]
fn branches_that_change_different_things_merge_and_are_fresh() {
    let root = tempfile::tempdir().unwrap();
    let dir = format!("{}/generated", root.path().display());
    let run = |changes: &[&str], mode| {
        sync(&files(changes), dir.as_str().into(), &Scope::All, mode).unwrap()
    };
    let git = |typed: &str| {
        let mut git = Command::new("git");
        git.args(["-c", "user.name=a", "-c", "user.email=a@example.com"]);
        git.env("GIT_CONFIG_GLOBAL", "/dev/null").current_dir(&root);
        let output = git.args(typed.split(' ')).output().unwrap();
        match output.status.success() {
            true => Ok(()),
            false => Err(format!("git {typed}: {output:?}")),
        }
    };
    let commit = |changes: &[&str]| {
        let Outcome::Written(written) = run(changes, Mode::Write) else {
            panic!("{changes:?} changes nothing")
        };
        assert!(written.edited.is_empty(), "{written:?}");
        git("add --all").and(git("commit --message=x")).unwrap();
    };
    let ignored = include_str!("../../xtask/lurus/template/gitignore");
    std::fs::write(root.path().join(".gitignore"), ignored).unwrap();
    git("init --initial-branch=main").unwrap();
    commit(&[]);
    for change in CHANGES {
        git(&format!("checkout -b {change} main")).unwrap();
        commit(&[change]);
    }
    let mut failed = Vec::new();
    for (at, one) in CHANGES.iter().enumerate() {
        for other in &CHANGES[..at] {
            git(&format!("checkout --force --detach {one}")).unwrap();
            let merged = git(&format!("merge --no-edit {other}"));
            let merged = merged.map(|()| run(&[one, other], Mode::Check));
            if merged != Ok(Outcome::UpToDate) {
                failed.push(format!("{one} and {other}: {merged:?}"));
            }
        }
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn a_release_for_staging_changes_nothing_of_production() {
    let described = |at: usize, image| with_pin(shop::clusters().remove(at), "web-staging", image);
    let tags = ["busybox:1.37.0", "busybox:1.37.1"];
    let [before, after] = tags.map(|image| compiled(&described(0, image)));
    assert_eq!(before.tree.digest(), after.tree.digest());
    // Earlier releases recorded every pin.
    assert!(
        Record::of(&described(0, tags[0]))
            .changes(&after.record)
            .is_empty()
    );
    for pin in shop::clusters()[0].inventory.images() {
        let line = format!("image {} = ", pin.name);
        let is_recorded = read(&after, "shop/settings.txt").contains(&line);
        assert_eq!(is_recorded, pin.name.as_str() != "k3s", "{line}");
    }

    let [web, own] = ["web", "web-staging"].map(ImageRef::new);
    let [before, after] = tags.map(|image| compiled(&described(1, image).image(web, own)));
    let changes = before.record.changes(&after.record);
    let changes: Vec<String> = changes.iter().map(ToString::to_string).collect();
    assert_eq!(changes, ["image web busybox:1.37.0 → busybox:1.37.1"]);
}
