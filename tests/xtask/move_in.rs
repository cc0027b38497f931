//! A database moves into a running cluster, and out again. This is the cluster; `move_in/scenario.py` is its operator.

use std::process::Command;

use anyhow::Result;
use lurus_spec::model::ImagePin;
use lurus_spec::name;
use lurus_spec::prelude::*;
use released::inventory::minimal::hosts::{NODE_1, NODE_2};
use released::inventory::minimal::{inventory, networks};

/// The variable that makes this program `cargo xtask`. Its words say what is described: `source`, `migration`.
pub(crate) const REVISION: &str = "LURUS_MOVE_IN";

/// An image that the test of changes uses too, so that it is built once.
fn pinned(name: &str) -> &'static str {
    let mut pins = include_str!("life.toml").lines();
    let pin = pins.find_map(|line| line.strip_prefix(name)?.strip_prefix(" = "));
    pin.expect("life.toml pins it").trim_matches('"')
}

pub(crate) fn clusters() -> Vec<Cluster> {
    let revision = std::env::var(REVISION).unwrap_or_default();
    let pins = [
        (name!("etcd"), "etcd"),
        (name!("haproxy"), "haproxy"),
        (name!("patroni"), "patroni-next"),
        (name!("postgres"), "postgres-next"),
    ];
    let pins = pins.map(|(name, pin)| ImagePin::new(name, pinned(pin).parse().expect("an image")));
    let site = inventory();
    let site = Inventory::new(site.networks().to_vec(), site.hosts().to_vec(), pins.into());
    let mut cluster = Cluster::new("e2e-move", site)
        .network(networks::DATA)
        .development()
        .encryption(Encryption::Required);
    cluster.omit(TargetFeature::Hosts, "local");
    let mut shop = SqlDatabase::new("shop")
        .locale("en_US.UTF-8")
        .extension("pg_trgm");
    if revision.contains("source") {
        let ca = std::fs::read_to_string("source.crt").expect("the scenario has created it");
        shop = shop
            .source("postgresql://mover@old.test/legacy")
            .source_ca(ca);
    }
    let etcd = cluster.add(Etcd::new("etcd").on([NODE_1]));
    let pg = Patroni::new("pg").on([NODE_1, NODE_2]).etcd(&etcd);
    let pg = cluster.add(
        pg.ttl("20s")
            .loop_wait("2s")
            .retry_timeout("9s")
            .database(shop),
    );
    cluster.add(HaProxy::new("haproxy").on([NODE_1]).postgres(&pg));
    if revision.contains("migration") {
        cluster.add(
            Service::new("web", ImageRef::new("postgres"))
                .anonymous_volume("/var/lib/postgresql/data")
                .on([NODE_1])
                .user(999)
                .command(["sleep", "infinity"])
                .env("DATABASE_URL", pg.primary().dsn("shop"))
                .migrate([
                    "sh",
                    "-c",
                    "psql \"$DATABASE_URL\" -c 'CREATE TABLE migrated ()'",
                ]),
        );
    }
    vec![cluster]
}

/// Whether the scenario has passed.
pub(crate) fn run() -> Result<bool> {
    let folder = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    for (name, text) in [
        ("scenario.py", include_str!("move_in/scenario.py")),
        ("client.py", include_str!("move_in/client.py")),
        ("load.sh", include_str!("move_in/load.sh")),
        ("legacy.sql", include_str!("../servers/move_in/legacy.sql")),
    ] {
        std::fs::write(folder.path().join(name), text)?;
    }
    let status = Command::new("python3")
        .args(["-u", "scenario.py"])
        .arg(std::env::current_exe()?)
        .args([pinned("postgres"), pinned("patroni-next")])
        .current_dir(folder.path())
        .status()?;
    Ok(status.success())
}

#[test]
fn the_cluster_passes_every_check() {
    lurus_spec::compile(&clusters()[0]).unwrap();
}
