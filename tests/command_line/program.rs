//! The commands with two small clusters, because tests start them some hundred times.

mod ledger;

use std::process::ExitCode;

use lurus_spec::model::{Mirrors, Setting};
use lurus_spec::prelude::*;
use lurus_spec::report::Origin;
use sample::inventory::minimal::{hosts, inventory, networks};

const NODES: [HostRef; 3] = [hosts::NODE_1, hosts::NODE_2, hosts::NODE_3];

fn clusters() -> Vec<Cluster> {
    match std::env::var("TEAM") {
        Ok(name) => vec![team(&name)],
        Err(_) if std::env::var("LARGE").is_ok() => vec![stores().without_target("local"), cache()],
        Err(_) if std::env::var("OPEN").is_ok() => vec![open_cache()],
        Err(_) if std::env::var("KEYS").is_ok() => vec![keys()],
        Err(_) if std::env::var("LEDGER").is_ok() => {
            vec![bank("bank"), bank("bank-staging").disposable()]
        }
        Err(_) if std::env::var("SAFEGUARDS").is_ok() => {
            vec![
                shop("shop"),
                shop("shop-staging").without_target("local").disposable(),
            ]
        }
        Err(_) if std::env::var("RELEASE").is_ok() => vec![shop("shop")],
        Err(_) if has_part("small") => vec![stores(), cache()],
        Err(_) => vec![stores()],
    }
}

/// Whether the test has asked for this store, target or cluster with `Fixture::with_parts`.
fn has_part(part: &str) -> bool {
    let parts = std::env::var("PARTS").unwrap_or_default();
    parts.is_empty() || parts.split(' ').any(|requested| requested == part)
}

/// A cluster with one warning.
fn open_cache() -> Cluster {
    let mut cluster = empty("open").disposable();
    cluster.add(Redis::new("cache").on([hosts::NODE_1]).open_to("0.0.0.0/0"));
    if std::env::var("OPEN").is_ok_and(|how| how == "accepted") {
        cluster.accept("L0114", "a public demo");
    }
    cluster
}

/// `shop`, or the same under a new name, with one secret of each kind.
fn team(name: &str) -> Cluster {
    let mut cluster = empty(name)
        .disposable()
        .may_be_lost("only tests write to it")
        .encryption(Encryption::Required);
    if name != "shop" {
        cluster = cluster.formerly("shop");
    }
    cluster.add(Redis::new("cache").on([hosts::NODE_1]));
    cluster.secret("mail-token");
    let key = cluster.key("data-key", Key::any().never_rotated());
    let web = Service::new("web", sample::inventory::images::GATEWAY).on([hosts::NODE_1]);
    cluster.add(web.env("KEY", key).env("TOKEN", secret!("mail-token")));
    for feature in std::env::var("FEATURES")
        .unwrap_or_default()
        .split_whitespace()
    {
        let service = Service::new(feature, sample::inventory::images::GATEWAY).on([hosts::NODE_1]);
        match feature {
            "forum" => drop(cluster.add(service.secret("SESSION", "session"))),
            "vault" => {
                let key = cluster.key("files-key", Key::any().never_rotated());
                cluster.add(service.env("KEY", key));
            }
            "queue" => drop(cluster.add(Redis::new("queue").on([hosts::NODE_2]))),
            "moved-queue" => drop(cluster.add(Redis::new("queue").on([hosts::NODE_3]))),
            "registry" => {
                cluster.registry_login("docker.io", "deploy", "hub-token");
            }
            other => panic!("there is no feature {other}"),
        }
    }
    cluster
}

/// Every form of key, a third-party secret inside a URL, and every kind of certificate.
fn keys() -> Cluster {
    let (node, domain) = ([hosts::NODE_1], "shop.example.com");
    let mut cluster = empty("keys")
        .disposable()
        .may_be_lost("only tests write to it")
        .encryption(Encryption::Required);
    let cache = cluster.add(Redis::new("cache").on(node));
    let pg = cluster.add(
        ManagedPostgres::new("pg")
            .host("pg.example.com")
            .database("app"),
    );
    let mut web = Service::new("web", sample::inventory::images::GATEWAY)
        .on(node)
        .port("http", 8000)
        .env("DATABASE_URL", pg.primary().dsn("app"))
        .env("REDIS_URL", cache.url())
        .env("REDIS_CA_FILE", cache.url().ca_file());
    for (variable, name, key) in [
        ("A", "data-key", Key::any().never_rotated()),
        ("B", "hex", Key::hex(64)),
        ("C", "letters", Key::alphanumeric(200)),
        ("D", "bytes", Key::base64(64)),
        ("E", "url-bytes", Key::base64_url(200)),
    ] {
        web = web.env(variable, cluster.key(name, key));
    }
    let web = cluster.add(web);
    cluster.add(
        Nginx::new("edge")
            .on(node)
            .certificate(Certificate::new("web").covers(domain))
            .serves(VirtualHost::new(domain).route("/", web.http())),
    );
    cluster.add(Prometheus::new("prometheus").on(node));
    cluster.add(NodeExporter::new("node-exporter").on(node));
    cluster
}

/// The stores whose data the tests put in danger, on every target.
fn stores() -> Cluster {
    let mut cluster = empty("minimal")
        .may_be_lost("only tests write to it")
        .book(Language::English);
    let has_stacks = has_part("redis") || has_part("nats");
    if has_stacks {
        cluster.omit(TargetFeature::Stacks, "hosts");
    }
    if has_part("k3s") {
        cluster = cluster.target("k3s");
        cluster.omit(TargetFeature::Networks, "k3s");
        if has_stacks {
            cluster.omit(TargetFeature::Stacks, "k3s");
        }
    }
    if !has_part("local") {
        cluster = cluster.without_target("local");
    }
    if has_part("pg") {
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = Patroni::new("pg").on(NODES).etcd(&etcd);
        let pg = cluster.add(pg.role("app").database("orders"));
        if let Ok(mode) = std::env::var("POOL") {
            cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
            let pool = PgBouncer::new("pool").on(NODES).postgres(&pg);
            cluster.add(match mode.as_str() {
                "kept" => pool.session_mode(false).ignore_startup_options(true),
                _ => pool,
            });
        }
    }
    if has_part("redis") {
        cluster.add(
            RedisCluster::new("redis")
                .stack("redis-cluster")
                .on(NODES)
                .shards(3)
                .replicas(1)
                .max_memory("256MiB"),
        );
    }
    if has_part("nats") {
        cluster.add(
            Nats::new("nats")
                .stack("nats-cluster")
                .on(NODES)
                .stream(Stream::new("EVENTS").subject("events.>").max_bytes("64MiB")),
        );
    }
    if has_part("clickhouse") {
        cluster.add(
            ClickHouse::new("clickhouse")
                .on([hosts::NODE_3])
                .retention("30d")
                .disk("10GiB")
                .memory("2GiB"),
        );
    }
    cluster
}

/// PostgreSQL with everything that commands can do to it, and a service.
fn shop(name: &str) -> Cluster {
    let mut cluster = empty(name).book(Language::English);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let database = SqlDatabase::new("app").source("postgresql://mover@old.example.com/app");
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database(database));
    let backups = Backups::new("backups").on([hosts::NODE_1]).of(&pg);
    cluster.add(backups.passphrase_stored("the safe"));
    let web = Service::new("web", sample::inventory::images::GATEWAY).on(NODES);
    let web = web.port("http", 8000).readiness(Check::http("/"));
    if std::env::var("RELEASE").is_err() {
        cluster.add(web);
        return cluster;
    }
    // All that adds calls to a release: a migration, edges to drain, and alerts to watch.
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let web = web.env("DATABASE_URL", pg.primary().dsn("app"));
    let web = cluster.add(web.migrate(["migrate"]));
    cluster.add(
        Nginx::new("edge")
            .on(NODES)
            .certificate(Certificate::new("web").covers("shop.example.com"))
            .serves(VirtualHost::new("shop.example.com").route("/", web.http())),
    );
    cluster.add(Prometheus::new("prometheus").on([hosts::NODE_1]));
    cluster
}

/// A component with procedures of its own, on every target.
fn bank(name: &str) -> Cluster {
    let mut cluster = empty(name).target("k3s").book(Language::English);
    cluster.add(ledger::Ledger::new("ledger").on(NODES));
    if std::env::var("DATA_KEY").is_ok() {
        let key = cluster.key("data-key", Key::hex(64).never_rotated());
        let vault = Service::new("vault", sample::inventory::images::GATEWAY);
        cluster.add(vault.on([hosts::NODE_1]).env("KEY", key));
    }
    cluster.add(Service::new("web", sample::inventory::images::GATEWAY).on([hosts::NODE_1]));
    cluster
}

fn empty(name: &str) -> Cluster {
    // With this, `images --pin` asks only the test's own registry.
    let mirror = std::env::var("LURUS_TEST_MIRROR").ok();
    let inventory = inventory().behind(Mirrors {
        every: mirror.map(|text| Setting::new(text.parse().expect("a mirror"), Origin::caller())),
        ..Mirrors::default()
    });
    let cluster = Cluster::new(name, inventory).network(networks::DATA);
    let cluster = cluster.trusts(networks::DATA);
    match std::env::var_os("DEFAULT_ENCRYPTION") {
        Some(_) => cluster,
        None => cluster.encryption(Encryption::Off),
    }
}

fn cache() -> Cluster {
    // It names the same hosts, and both only ever run on one engine.
    let mut cluster = empty("small")
        .disposable()
        .may_be_lost("only tests write to it");
    cluster.add(Redis::new("cache").on([hosts::NODE_1]));
    cluster
}

fn main() -> ExitCode {
    lurus::run(clusters)
}
