//! The clusters of shop: production, and a smaller staging cluster with the same programs.
#![no_std]

use lurus::prelude::*;

lurus::inventory!();

use inventory::{images, production, production::networks, staging};

/// Every cluster that `cargo xtask gen` compiles.
pub fn clusters() -> Vec<Cluster> {
    // Only your own servers may be on this network: requests behind the edge travel in plaintext.
    let production = Cluster::new("shop", production::inventory()).trusts(networks::LAN);
    // Its data may be lost: it needs no backups, and `cargo xtask copy` may overwrite it.
    let staging = Cluster::new("shop-staging", staging::inventory()).disposable();
    vec![
        system(production, &production::hosts::ALL, "shop.example.com"),
        system(staging, &staging::hosts::ALL, "staging.shop.example.com"),
    ]
}

/// Adds the programs to a cluster, on the given hosts. `cargo xtask options` lists all components.
#[lurus::description] // Reports slips with their fix, such as a component without `cluster.add`.
pub fn system(mut cluster: Cluster, hosts: &[HostRef], domain: &'static str) -> Cluster {
    // PostgreSQL on the first three hosts, with failover. HAProxy routes clients to the primary.
    let etcd = cluster.add(Etcd::new("etcd").on(hosts.take(3)));
    let pg = cluster.add(
        Patroni::new("pg")
            .on(hosts.take(3))
            .etcd(&etcd)
            .database("app")
            .memory_share("50% above 4GiB") // Its settings follow the size of the hosts.
            .disk_share("50% above 20GiB"),
    );
    let haproxy = cluster.add(HaProxy::new("haproxy").on(hosts).postgres(&pg));

    // A cache, which the application can do without. When it is full, it evicts keys with a TTL.
    let cache = Redis::new("cache").on(hosts.take(1));
    let cache = cache.policy(Eviction::VolatileLru);
    let cache = cluster.add(cache.may_be_lost("the application fills it again"));

    // The application. It may use 256MiB; Rails, Django and Java usually need `.memory("1GiB")`.
    let web = cluster.add(
        Service::new("web", images::WEB)
            .on(hosts)
            .user(10001) // Any number but 0, or that of the image's own user.
            .port("http", 8000)
            .env("PORT", Own::port("http"))
            .command(["sh", "-c", "exec busybox httpd -f -p $PORT -h /www"])
            .file("/www/index.html", "It runs.\n")
            .env("DATABASE_URL", pg.primary().dsn("app"))
            .env("REDIS_URL", cache.url().optional())
            .env("REDIS_CA_FILE", cache.url().ca_file())
            .readiness(Check::http("/")),
    );
    // HTTPS, with a certificate from Let's Encrypt once the domain points to these hosts.
    let edge = cluster.add(
        Nginx::new("edge")
            .on(hosts.take(3))
            .acme(Certificate::new("web").covers(domain))
            .serves(VirtualHost::new(domain).route("/", web.http())),
    );

    // Monitoring and alerts. To get notified, add a receiver: `cargo xtask options alertmanager`.
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(hosts.take(3)));
    let prometheus = Prometheus::new("prometheus").on(hosts.take(2));
    let prometheus = cluster.add(prometheus.alertmanager(&alertmanager));
    let node_exporter = cluster.add(NodeExporter::new("node-exporter").on(hosts));

    if cluster.disposable.is_none() {
        let backups = cluster.add(
            Backups::new("backups")
                .on(hosts.take(3).last())
                .of(&pg) // With two weeks of point-in-time recovery.
                .data("1GiB") // How much your stores hold. The time of a restore follows from it.
                .disk("30GiB")
                .passphrase_stored("the password manager of the team"),
        );
        // The compiler checks these claims: the RPO and RTO of a restore, and the time of a failover.
        cluster = cluster
            .recovers(Recovery::to(&backups).losing("1m").within("30m"))
            .survives_within(Loss::of(1).hosts().except(&cache).except(&backups), "30s");
    }
    cluster
}
