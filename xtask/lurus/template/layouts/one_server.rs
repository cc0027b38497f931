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
    // PostgreSQL, with failover once there are three hosts. HAProxy routes clients to the primary.
    let etcd = cluster.add(Etcd::new("etcd").on(hosts.take(3)).memory("256MiB"));
    let pg = cluster.add(
        Patroni::new("pg")
            .on(hosts.take(3))
            .etcd(&etcd)
            .database("app")
            // For a server of 8GiB. On a larger one, replace both lines with `.memory_share("50% above 8GiB")`.
            .memory("1280MiB")
            .max_connections(100)
            .disk_share("50% above 40GiB"),
    );
    let haproxy = cluster.add(HaProxy::new("haproxy").on(hosts).postgres(&pg));

    // A cache, which the application can do without. When it is full, it evicts keys with a TTL.
    let cache = Redis::new("cache").on(hosts.take(1)).max_memory("64MiB");
    let cache = cache.policy(Eviction::VolatileLru);
    let cache = cluster.add(cache.may_be_lost("the application fills it again"));

    // The application. A second instance serves while the first is replaced, each on its own `PORT`.
    let web = cluster.add(
        Service::new("web", images::WEB)
            .on(hosts.take(1))
            .replicas(2)
            .memory("1GiB")
            .user(10001) // Any number but 0, or that of the image's own user.
            .port("http", 8000)
            .env("PORT", Own::port("http"))
            .command(["sh", "-c", "exec busybox httpd -f -p $PORT -h /www"])
            .file("/www/index.html", "It runs.\n")
            .env("DATABASE_URL", pg.primary().dsn("app"))
            .env("REDIS_URL", cache.url().optional())
            .env("REDIS_CA_FILE", cache.url().ca_file())
            .volume("uploads", "/app/uploads", "10GiB")
            .instances_share_volumes()
            .readiness(Check::http("/")),
    );
    let edge = cluster.add(
        Nginx::new("edge")
            .on(hosts.take(3))
            // From Let's Encrypt, once the domain points to these hosts.
            .acme(Certificate::new("web").covers(domain))
            .serves(VirtualHost::new(domain).route("/", web.http())),
    );

    // Monitoring and alerts. To get notified, add a receiver: `cargo xtask options alertmanager`.
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(hosts.take(3)));
    let prometheus = Prometheus::new("prometheus").on(hosts.take(2));
    let prometheus = cluster.add(prometheus.memory("384MiB").alertmanager(&alertmanager));
    let node_exporter = cluster.add(NodeExporter::new("node-exporter").on(hosts));

    if cluster.disposable.is_none() {
        let backups = cluster.add(
            Backups::new("backups")
                .on(hosts.take(3).last())
                .of(&pg) // With two weeks of point-in-time recovery.
                .of(&web)
                // A copy that outlives the server: put your bucket here.
                .offsite(Bucket::new("https://s3.example.com", "shop-offsite"))
                .survives_break_in()
                .data("1GiB") // How much your stores hold. The time of a restore follows from it.
                .disk("26GiB")
                .passphrase_stored("the password manager of the team"),
        );
        // The compiler checks these claims: the RPO and RTO of a restore.
        cluster = cluster
            .recovers(Recovery::to(&backups).losing("3m").within("30m"))
            // Uploads are backed up on a schedule, so restored rows may refer to missing files.
            .recovers(Recovery::to(&backups).of(&web).losing("10h").within("30m"));
        // With three hosts, PostgreSQL fails over. The uploads stay on the first, and the site stops with it.
        let loss = Loss::of(1).hosts().except(&cache).except(&backups);
        cluster = match hosts.len() {
            1 => cluster.without_failover(),
            _ => cluster.survives_within(loss.except(&web).except(&edge), "30s"),
        };
    }
    cluster
}
