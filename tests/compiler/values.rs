//! What an application can say about itself: the parts of its connections, its keys, its image, its ports and its volumes.

use std::collections::BTreeSet;

use lurus_spec::model::{Described as _, Host, KeyFormat};
use lurus_spec::prelude::*;
use serde_json::Value as Json;

use crate::compiled::{codes, compiled, found, read};
use crate::rules::site::{
    DATA, NODE_1, NODE_2, NODE_3, NODES, data, empty, hosts, images, ready_for_backups,
};

const APP: ImageRef = ImageRef::new("app");

fn web() -> Service {
    Service::new("web", APP).on(NODES)
}

/// A generated file of a host.
pub(super) fn on_host(cluster: &Cluster, host: &str, file: &str) -> String {
    read(&compiled(cluster), &format!("test/hosts/{host}/{file}")).to_owned()
}

/// The compose service of a member.
pub(super) fn container(cluster: &Cluster, host: &str, member: &str) -> Json {
    let compose = on_host(cluster, host, "docker-compose.yml");
    lurus_spec::yaml::value(&compose).unwrap()["services"][member].take()
}

/// A variable of a container, with `<NAME>` for each secret.
pub(super) fn variable(container: &Json, name: &str) -> String {
    let text = container["environment"][name].as_str().expect(name);
    let text = text.replace(":?run cargo xtask secrets test}", ">");
    text.replace("${", "<")
}

/// PostgreSQL and Redis, and a service whose variables come from them.
fn with_stores(state: Encryption, service: fn(&Stores) -> Service) -> Cluster {
    let mut cluster = empty().encryption(state);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let cache = cluster.add(Redis::new("cache").on([NODE_3]));
    cluster.add(service(&(pg.primary(), cache)));
    cluster
}

type Stores = (
    lurus_spec::product::postgres::SqlEndpoint,
    lurus_spec::product::redis::RedisRef,
);

/// The forms of `docs/application.md`.
fn urls((db, cache): &Stores) -> Service {
    let login = db.user_name() + ":" + db.password();
    let server = db.host() + ":" + db.port() + "/" + db.database("app");
    let verified = cache.if_tls("?ssl_cert_reqs=required&ssl_ca_certs=", "");
    web()
        .env("JDBC", db.jdbc("app"))
        .env(
            "ASYNCPG",
            "postgresql+asyncpg://" + login + "@" + server + "?ssl=" + db.ssl_mode(),
        )
        .env("CELERY", cache.database_url(1) + verified + cache.ca_file())
        .env(
            "REDIS",
            cache.host() + " " + cache.port() + " " + cache.tls(),
        )
}

#[test]
fn urls_have_the_forms_of_their_drivers() {
    let ca = lurus_spec::plan::Tls::AUTHORITY;
    let forms = |state| {
        let web = container(&with_stores(state, urls), "node-2", "web-2");
        ["JDBC", "ASYNCPG", "CELERY", "REDIS"].map(|name| variable(&web, name))
    };
    assert_eq!(
        forms(Encryption::Off),
        [
            "jdbc:postgresql://10.0.1.12:5000/app?sslmode=disable",
            "postgresql+asyncpg://app:<PG_APP_PASSWORD>@10.0.1.12:5000/app?ssl=disable",
            "redis://default:<CACHE_PASSWORD>@10.0.1.13:6379/1",
            "10.0.1.13 6379 false",
        ]
    );
    assert_eq!(
        forms(Encryption::Required),
        [
            &format!("jdbc:postgresql://node-2-data:5000/app?sslmode=verify-full&sslrootcert={ca}"),
            "postgresql+asyncpg://app:<PG_APP_PASSWORD>@node-2-data:5000/app?ssl=verify-full",
            &format!(
                "rediss://default:<CACHE_PASSWORD>@node-3-data:6389/1?ssl_cert_reqs=required&ssl_ca_certs={ca}"
            ),
            "node-3-data 6389 true",
        ]
    );
}

#[test]
fn a_host_gets_the_rules_and_the_names_of_a_url() {
    let of = |service: fn(&Stores) -> Service| {
        let cluster = with_stores(Encryption::Required, service).target("k3s");
        let flows = compiled(&cluster).plans["k3s"].flows.clone();
        let names = container(&cluster, "node-1", "web-1")["extra_hosts"].take();
        assert!(!names.is_null());
        (
            on_host(&cluster, "node-3", "system/etc/nftables.conf"),
            names,
            flows,
        )
    };
    assert_eq!(
        of(|(db, cache)| web()
            .env("A", db.host() + ":" + db.port())
            .env("B", cache.host() + ":" + cache.port())),
        of(|(db, cache)| web().env("A", db.dsn("app")).env("B", cache.url())),
    );
}

#[test]
fn a_password_from_outside_is_encoded_only_inside_a_url() {
    let mut cluster = empty();
    cluster.secret("mail");
    let password = || Value::from(secret!("mail"));
    let url = "smtp://shop:" + password() + "@mail.example.com";
    cluster.add(web().env("URL", url).env("LOGIN", "shop:" + password()));
    let web = container(&cluster, "node-1", "web-1");
    assert_eq!(
        variable(&web, "URL"),
        "smtp://shop:<MAIL_IN_URL>@mail.example.com"
    );
    assert_eq!(variable(&web, "LOGIN"), "shop:<MAIL>");
}

#[test]
fn a_password_in_joined_texts_is_refused() {
    let mut cluster = empty();
    cluster.add(web().env("URL", Value::from("smtp://shop:") + "hunter2" + "@mail"));
    assert!(codes(&found(&cluster)).contains("L1213"));
}

#[test]
fn only_an_optional_host_lets_the_store_fail() {
    let survives = |service: fn(&Stores) -> Service| {
        let claim = Loss::of(1).hosts().except(&Redis::new("cache").reference());
        let cluster = with_stores(Encryption::Off, service).survives(claim);
        !codes(&found(&cluster)).contains("L0204")
    };
    assert!(!survives(|(_, cache)| web()
        .env("A", cache.host())
        .env("B", cache.port())));
    assert!(survives(|(_, cache)| {
        web()
            .env("A", cache.host().optional())
            .env("B", cache.port())
    }));
    assert!(survives(|(_, cache)| {
        let optional = cache.url().optional();
        web().env("A", optional.host()).env("B", optional.port())
    }));
}

#[test]
fn metrics_may_be_on_any_port() {
    let with = |port| {
        let mut cluster = empty();
        let web = web().port("http", 8000).port("admin", 8100);
        cluster.add(web.metrics_at(port, "/stats"));
        cluster.add(Prometheus::new("prometheus").on([NODE_1]));
        cluster
    };
    let compiled = compiled(&with("admin"));
    let files = compiled.tree.iter();
    let mut files = files.filter(|(path, _)| path.as_str().contains("/config/prometheus-1/"));
    assert!(files.any(|(_, file)| file.text.contains("10.0.1.12:8100")));
    assert!(codes(&found(&with("amdin"))).contains("L1214"));
}

#[test]
fn a_key_has_its_form_and_no_steps_to_rotate_it() {
    let mut cluster = empty();
    let key = cluster.key("web-key", Key::hex(64).never_rotated());
    cluster.add(web().env("KEY", key));
    let compiled = compiled(&cluster);
    let plan = &compiled.plans["hosts"];
    assert_eq!(plan.secrets[0].form, Some(KeyFormat::Hex(64)));
    assert!(plan.rotations[&secret!("web-key")].steps.is_empty());

    cluster.key("short", Key::hex(8));
    assert!(codes(&found(&cluster)).contains("L0102"));
}

#[test]
fn a_cluster_runs_another_image() {
    let mut cluster = empty().image(APP, ImageRef::new("redis"));
    cluster.add(web());
    let redis = cluster.inventory.image("redis").unwrap().image.to_string();
    assert_eq!(container(&cluster, "node-1", "web-1")["image"], redis);

    let cluster = empty().image(APP, ImageRef::new("absent"));
    assert!(codes(&found(&cluster)).contains("L0102"));
}

#[test]
fn limits_reach_the_container() {
    let mut cluster = empty();
    let slow = web().start_timeout("10m").open_files(65_535);
    cluster.add(slow.probe_with(ProbeTool::command(["true"])));
    let web = container(&cluster, "node-1", "web-1");
    assert_eq!(web["healthcheck"]["start_period"], "600s");
    assert_eq!(web["ulimits"]["nofile"], 65_535);
}

#[test]
fn only_the_public_port_is_open_at_the_public_address() {
    let mut hosts: Vec<Host> = hosts();
    hosts[0] = hosts[0].clone().public(ip!("203.0.113.7"));
    let inventory = Inventory::new(vec![data()], hosts, images());
    let mut cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    let mail = web().port("http", 8000).port("smtp", 2525).public("smtp");
    cluster.add(mail.clone());
    let firewall = on_host(&cluster, "node-1", "system/etc/nftables.conf");
    assert!(
        firewall.contains("ip daddr 203.0.113.7 tcp dport { 2525 } accept"),
        "{firewall}"
    );
    assert!(!firewall.contains("8000"), "{firewall}");

    cluster.components.clear();
    cluster.add(mail.fixed_port("smtp", 25));
    assert!(codes(&found(&cluster)).contains("L1222"));
}

#[test]
fn a_volume_counts_in_both_claims() {
    let findings = |backups_on: HostRef, is_backed_up: bool, may_stop: bool| {
        let mut cluster = ready_for_backups([]);
        let web = web().on([NODE_1]).user(1000);
        let web = cluster.add(web.volume("uploads", "/uploads", "1GiB"));
        let cache = cluster.add(Redis::new("cache").on([NODE_2]));
        let backups = Backups::new("backups").on([backups_on]).of(&cache);
        let backups = if is_backed_up {
            backups.of(&web)
        } else {
            backups
        };
        let backups = cluster.add(backups.passphrase_stored("the safe"));
        let loss = Loss::of(1).hosts().except(&backups).except(&cache);
        let loss = if may_stop { loss.except(&web) } else { loss };
        let recovery = Recovery::to(&backups).losing("1d").within("1h");
        let cluster = cluster.survives(loss).recovers(recovery);
        let mut found = found(&cluster);
        if !found.has_errors() {
            found = crate::compiled::deployed(&cluster);
        }
        let errors = found
            .iter()
            .filter(|finding| finding.severity == lurus_spec::report::Severity::Error);
        let codes = errors.filter_map(|finding| Some(finding.code?.as_str()));
        Vec::from_iter(codes.collect::<BTreeSet<_>>())
    };
    assert_eq!(findings(NODE_3, true, true), [""; 0]);
    assert_eq!(findings(NODE_3, true, false), ["L0204"]);
    assert_eq!(findings(NODE_3, false, true), ["L0222"]);
    assert_eq!(findings(NODE_1, true, true), ["L0218"]);
}

#[test]
fn a_mistake_that_services_share_is_reported_once_at_its_line() {
    let findings = |error: fn(Service) -> Service| {
        let mut cluster = with_stores(Encryption::Off, |_| web().env("A", secret!("mail-token")));
        cluster.secret("mail-token");
        for name in ["one", "two"] {
            cluster.add(error(Service::new(name, APP).on(NODES)));
        }
        found(&cluster).into_iter().collect::<Vec<_>>()
    };
    let errors: [fn(Service) -> Service; 4] = [
        |service| service.env("A", Patroni::new("pg").reference().primary().dsn("ap")),
        |service| service.env("A_TOKEN", "hunter2"),
        |service| service.env("DB_HOST", "10.0.1.11"),
        |service| service.env("A", secret!("mail-tokn")),
    ];
    let found = errors.map(findings);
    assert_eq!(found.each_ref().map(Vec::len), [1; 4], "{found:#?}");
    let typo = format!("{:?}", found[3]);
    assert!(typo.contains("did you mean `mail-token`?"), "{typo}");
}
