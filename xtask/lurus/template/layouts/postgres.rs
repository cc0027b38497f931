//! The clusters of shop: production, and a smaller staging cluster with the same programs.
#![no_std]

use lurus::prelude::*;

lurus::inventory!();

use inventory::{production, production::networks, staging};

/// Every cluster that `cargo xtask gen` compiles.
pub fn clusters() -> Vec<Cluster> {
    // Only your own servers may be on this network: metrics travel in plaintext.
    let production = Cluster::new("shop", production::inventory()).trusts(networks::LAN);
    // Its data may be lost: it needs no backups, and `cargo xtask copy` may overwrite it.
    let staging = Cluster::new("shop-staging", staging::inventory()).disposable();
    // The last argument is the network of the clients. The firewall admits no others.
    vec![
        system(production, &production::hosts::ALL, "10.0.0.0/24"),
        system(staging, &staging::hosts::ALL, "10.1.0.0/24"),
    ]
}

/// Adds the programs to a cluster, on the given hosts. `cargo xtask options` lists all components.
#[lurus::description] // Reports slips with their fix, such as a component without `cluster.add`.
pub fn system(mut cluster: Cluster, hosts: &[HostRef], clients: &'static str) -> Cluster {
    // PostgreSQL on the first three hosts, with failover. HAProxy routes clients to the primary.
    let etcd = cluster.add(Etcd::new("etcd").on(hosts.take(3)));
    let pg = cluster.add(
        Patroni::new("pg")
            .on(hosts.take(3))
            .etcd(&etcd)
            .database("app")
            .memory_share("50% above 4GiB") // Its settings follow the size of the hosts.
            .disk_share("50% above 40GiB"),
    );
    // "Connect" in generated/shop/README.md has the connection strings.
    let haproxy = HaProxy::new("haproxy").on(hosts).postgres(&pg);
    let haproxy = cluster.add(haproxy.open_to(clients));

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
                // A copy that outlives the servers, which a single server needs:
                // .offsite(Bucket::new("https://s3.example.com", "shop-offsite"))
                .data("1GiB") // How much your stores hold. The time of a restore follows from it.
                .disk("30GiB")
                .passphrase_stored("the password manager of the team"),
        );
        // The compiler checks these claims: the RPO and RTO of a restore, and the time of a failover.
        let recovery = Recovery::to(&backups).within("30m");
        cluster = match hosts.len() {
            1 => cluster.recovers(recovery.losing("3m")).without_failover(),
            _ => cluster
                .recovers(recovery.losing("1m"))
                .survives_within(Loss::of(1).hosts().except(&backups), "30s"),
        };
    }
    cluster
}
