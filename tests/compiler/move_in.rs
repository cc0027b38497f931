//! What follows from the source of a database, on hosts and K3S. `tests/cluster` runs a move on the local Docker.

use lurus_spec::Compiled;
use lurus_spec::prelude::*;
use lurus_spec::targets::k3s::parse_objects;
use serde_json::json;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, empty};

const MANIFEST: &str = "test/k3s/groups/pg.yaml";

fn with(database: SqlDatabase) -> Compiled {
    let mut cluster = empty().target("k3s");
    cluster.omit(TargetFeature::Networks, "k3s");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database(database));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    compiled(&cluster)
}

#[test]
fn members_reach_the_source_only_while_it_is_described() {
    let shop = || SqlDatabase::new("shop");
    let moving = with(shop().source("postgresql://mover@192.0.2.7:6543/legacy"));
    for (compiled, is_moving) in [(moving, true), (with(shop()), false)] {
        for path in ["test/hosts/node-3/docker-compose.yml", MANIFEST] {
            for text in ["SOURCE_SHOP_PASSWORD", "/etc/patroni/move.sh"] {
                assert_eq!(
                    read(&compiled, path).contains(text),
                    is_moving,
                    "{path}: {text}"
                );
            }
        }
        let objects = parse_objects(read(&compiled, MANIFEST)).unwrap().unwrap();
        let policy = &objects[&("NetworkPolicy".to_owned(), "pg".to_owned())]["spec"];
        let rule = json!({
            "to": [{"ipBlock": {"cidr": "192.0.2.7/32"}}],
            "ports": [{"protocol": "TCP", "port": 6543}],
        });
        assert_eq!(
            policy["egress"].as_array().unwrap().contains(&rule),
            is_moving
        );
    }
}

#[test]
fn the_source_is_verified_unless_its_url_says_otherwise() {
    let (public, own) = (
        "/etc/ssl/certs/ca-certificates.crt",
        "/etc/patroni/source-shop.crt",
    );
    for (parameter, mode, ca) in [
        ("", "verify-full", Some(public)),
        ("?sslmode=verify-full", "verify-full", Some(public)),
        ("", "verify-full", Some(own)),
        ("?sslmode=require", "require", None),
        ("?sslmode=disable", "disable", None),
    ] {
        let url = format!("postgresql://mover@192.0.2.7/legacy{parameter}");
        let mut shop = SqlDatabase::new("shop").source(url);
        if ca == Some(own) {
            shop = shop.source_ca("-----BEGIN CERTIFICATE-----");
        }
        let compiled = with(shop);
        let path = "test/hosts/node-1/config/pg-1/patroni/sources.json";
        let sources: serde_json::Value = serde_json::from_str(read(&compiled, path)).unwrap();
        let connection = &sources["sources"]["shop"]["connection"];
        assert_eq!(connection["sslmode"], mode, "{parameter}");
        assert_eq!(connection["sslrootcert"].as_str(), ca, "{parameter}");
    }
}

#[test]
fn an_upgrade_asks_before_it_verifies_the_source_of_a_move() {
    let changed = |url: &str| {
        let compiled = with(SqlDatabase::new("shop").source(url.to_owned()));
        let released =
            read(&compiled, "test/settings.txt").replace(env!("CARGO_PKG_VERSION"), "0.7.0");
        let changes = lurus_spec::settings::Record::parse(&released).changes(&compiled.record);
        let defaults = changes
            .iter()
            .filter_map(|change| change.changed_default.as_ref());
        let own =
            defaults.filter(|it| ["sslmode", "log_parameter_max_length"].contains(&it.option));
        Vec::from_iter(own.map(|default| default.needs_consent))
    };
    let url = "postgresql://mover@192.0.2.7/legacy";
    assert_eq!(changed(url).iter().filter(|asks| **asks).count(), 1);
    assert_eq!(changed(&format!("{url}?sslmode=require")), [false]);
}

#[test]
fn a_move_has_its_steps_and_knows_the_new_connection_string() {
    let compiled = with(SqlDatabase::new("shop").source("postgresql://mover@192.0.2.7/legacy"));
    let sources = read(
        &compiled,
        "test/hosts/node-1/config/pg-1/patroni/sources.json",
    );
    assert!(sources.contains("postgresql://app:PASSWORD@"), "{sources}");
    assert!(sources.contains("PASSWORD is PG_APP_PASSWORD"), "{sources}");
    let files = read(&compiled, "test/k3s/configmaps/pg.yaml");
    assert!(files.contains("postgresql://app:PASSWORD@test-pg."));
    let page = read(&compiled, "test/book/hosts/components/pg.md");
    for step in "check start status switch dump back finish abort".split(' ') {
        assert!(
            page.contains(&format!("cargo xtask move test {step} ")),
            "{step}"
        );
    }
}
