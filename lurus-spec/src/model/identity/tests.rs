//! What every target calls a cluster whose description chose another prefix, or none.

use crate::compile::compile;
use crate::component::Cluster;
use crate::fixture::{NODES, SIX_NODES, cluster_of_six, codes, with_pods_target};
use crate::model::{Certificate, Identity, ImageRef, Prefix};
use crate::plan::checked;
use crate::product::alertmanager::Alertmanager;
use crate::product::caddy::Caddy;
use crate::product::clickhouse::ClickHouse;
use crate::product::consul::Consul;
use crate::product::etcd::Etcd;
use crate::product::grafana::Grafana;
use crate::product::haproxy::HaProxy;
use crate::product::nats::{Nats, Stream};
use crate::product::nginx::{Nginx, Route, VirtualHost};
use crate::product::node_exporter::NodeExporter;
use crate::product::pgbouncer::PgBouncer;
use crate::product::postgres::Patroni;
use crate::product::prometheus::Prometheus;
use crate::product::redis::RedisCluster;
use crate::product::service::Service;
use crate::product::vip::Vip;
use crate::{ip, name};

/// Most of what there is, on every target, and nothing that its author calls `lurus`.
fn everything(cluster: Cluster) -> Cluster {
    let mut cluster = with_pods_target(cluster);
    let (first, others) = SIX_NODES.split_at(3);
    let here = || first.iter().copied();
    let there = || others.iter().copied();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("orders"));
    cluster.add(HaProxy::new("haproxy").on(there()).postgres(&pg));
    let pool = cluster.add(PgBouncer::new("pgbouncer").on(there()).postgres(&pg));
    let redis = cluster.add(RedisCluster::new("redis").on(here()).shards(3).replicas(1));
    let stream = Stream::new("EVENTS").subject("events.>").max_bytes("1GiB");
    let nats = cluster.add(Nats::new("nats").on(here()).stream(stream));
    cluster.add(Consul::new("consul").on(here()).agents(there()));
    let logs = cluster.add(ClickHouse::new("logs").on([SIX_NODES[5]]).disk("10GiB"));
    let web = cluster.add(
        Service::new("shop", ImageRef::new("app"))
            .on(there())
            .user(1000)
            .port("http", 8000)
            .env("PG_DSN", pool.primary().dsn("orders"))
            .env("REDIS_ADDRS", redis.addresses())
            .env("NATS_URL", nats.url())
            .env("LOG_DSN", logs.dsn())
            // What a pod is told of itself is told by variables of the target's own.
            .env("ACME_NAME", crate::component::Own::Name)
            .metrics("/metrics"),
    );
    cluster.add(
        Service::new("report", ImageRef::new("app"))
            .on([SIX_NODES[4]])
            .user(1000)
            .schedule("03:00"),
    );
    let caddy = cluster.add(
        Caddy::new("caddy")
            .on(there())
            .with(Route::new("/v1/", web.http()).streaming()),
    );
    let nginx = cluster.add(
        Nginx::new("nginx")
            .on(there())
            .certificate(Certificate::new("shop").covers("*.example.com"))
            .serves(VirtualHost::new("api.example.com").with(Route::new("/v1/", caddy.http())))
            .serves(VirtualHost::new("www.example.com").route("/", web.http())),
    );
    let vip = cluster.add(
        Vip::new("vip", ip!("10.0.1.100"))
            .on(there())
            .leads_to(&nginx)
            .interface("eth0"),
    );
    cluster.omit(&vip, "local").omit(&vip, "k3s");
    cluster.add(NodeExporter::new("node-exporter").on(SIX_NODES));
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(here()));
    let prometheus = cluster.add(
        Prometheus::new("prometheus")
            .on(here().take(2))
            .alertmanager(&alertmanager),
    );
    cluster.add(
        Grafana::new("grafana")
            .on([SIX_NODES[2]])
            .port(3001)
            .datasource(&prometheus),
    );
    cluster
}

/// Lines and paths that have the word, without what is of an image that somebody else called so.
fn leaks(cluster: &Cluster) -> Vec<String> {
    let compiled = compile(cluster).unwrap_or_else(|_| panic!("{:?}", codes(cluster)));
    assert_eq!(compiled.plans.len(), 3);
    let files = compiled.tree.iter();
    let texts = files.flat_map(|(path, file)| {
        let lines = file.text.lines().map(move |line| format!("{path}: {line}"));
        std::iter::once(path.to_string()).chain(lines)
    });
    texts
        .filter(|text| {
            let text = text.to_lowercase().replace("ghcr.io/lurus/", "");
            // A move in progress has this schema, whatever the prefix.
            let text = text.replace("'lurus_move'", "");
            // Existing `.env` files quote a final backslash with this empty variable.
            text.replace("${lurus_nothing:-}", "").contains("lurus")
        })
        .collect()
}

#[test]
fn a_cluster_of_another_prefix_says_lurus_nowhere() {
    let acme = leaks(&everything(cluster_of_six().prefix("acme")));
    assert!(acme.is_empty(), "{}", acme.join("\n"));
    let none = leaks(&everything(cluster_of_six().without_prefix()));
    assert!(none.is_empty(), "{}", none.join("\n"));
    // What is looked for is there by default.
    assert!(!leaks(&everything(cluster_of_six())).is_empty());
}

#[test]
fn a_prefix_stays_a_name_with_all_that_it_begins() {
    let check = |cluster: Cluster, expected: &[&str]| assert_eq!(codes(&cluster), expected);
    let named = |name| {
        let mut cluster = cluster_of_six();
        cluster.name.value = checked(name);
        cluster
    };
    check(cluster_of_six().prefix("acme"), &[]);
    check(cluster_of_six().prefix("Acme Shop"), &["error L0102"]);
    check(cluster_of_six().prefix("3scale"), &["error L0101"]);
    check(
        cluster_of_six().prefix("seventeen-letters"),
        &["error L0101"],
    );
    // Namespaces and tables of others.
    check(named("default"), &[]);
    check(named("default").without_prefix(), &["error L0101"]);
    check(named("kube-system").without_prefix(), &["error L0101"]);
    check(named("shop").without_prefix(), &[]);
}

#[test]
fn a_cluster_is_told_from_others_by_its_prefix() {
    let cluster = name!("shop");
    let check = |prefix: Prefix, expected: &str| {
        let identity = Identity {
            prefix: &prefix,
            cluster: &cluster,
        };
        let names = [
            identity.project(),
            identity.label("host"),
            identity.kubernetes_label("part"),
            identity.ansible_variable("units"),
            identity.reserved_env_prefix().to_owned(),
        ];
        assert_eq!(names.join(" "), expected);
    };
    let usual = "lurus-shop lurus.host lurus/part lurus_units LURUS_";
    check(Prefix::default(), usual);
    let acme = "acme-eu-shop acme-eu.host acme-eu/part acme_eu_units MEMBER_";
    check(Prefix::Custom(name!("acme-eu")), acme);
    let alone = "shop shop.host shop/part shop_units MEMBER_";
    check(Prefix::Nothing, alone);
}
