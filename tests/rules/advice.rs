//! Whoever types what a finding proposes is not refused for it.

use super::collected::prometheus;
use super::edge;
use super::site::{NODE_1, NODES, empty};
use lurus_spec::prelude::*;
use lurus_spec::product::BUILT_IN;
use lurus_spec::report::{Code, Report};
use std::collections::BTreeSet;

use crate::compiled::described;

/// Adds a component on these hosts, with all that it needs.
type Add = fn(&mut Cluster, &[HostRef]);

/// Every kind of component that has members of its own.
const KINDS: &[(&str, Add)] = &[
    ("alertmanager", |cluster, hosts| {
        let receiver = Receiver::webhook("ops", "https://example.com/alerts");
        cluster.add(Alertmanager::new("it").on(on(hosts)).receiver(receiver));
    }),
    ("backups", |cluster, hosts| {
        let nats = cluster.add(Nats::new("nats").on(NODES));
        let backups = Backups::new("it").on(on(hosts)).passphrase_stored("a safe");
        cluster.add(backups.image(ImageRef::new("patroni")).of(&nats));
    }),
    ("caddy", |cluster, hosts| {
        let api = cluster.add(edge::service("api", 3000));
        let caddy = Caddy::new("it").on(on(hosts));
        cluster.add(caddy.with(Route::new("/", api.http())));
    }),
    ("citus", |cluster, hosts| {
        cluster.accept("L0804", "no release of its image is without faults");
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        cluster.add(Citus::new("it").on(on(hosts)).etcd(&etcd).database("shop"));
    }),
    ("clickhouse", |cluster, hosts| {
        cluster.add(ClickHouse::new("it").on(on(hosts)).disk("10GiB"));
    }),
    ("consul", |cluster, hosts| {
        cluster.add(Consul::new("it").on(on(hosts)));
    }),
    ("etcd", |cluster, hosts| {
        cluster.add(Etcd::new("it").on(on(hosts)));
    }),
    ("grafana", |cluster, hosts| {
        let prometheus = prometheus(cluster);
        let prometheus = cluster.add(prometheus);
        cluster.add(Grafana::new("it").on(on(hosts)).datasource(&prometheus));
    }),
    ("haproxy", |cluster, hosts| {
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("shop"));
        cluster.add(HaProxy::new("it").on(on(hosts)).postgres(&pg));
    }),
    ("nats", |cluster, hosts| {
        cluster.add(Nats::new("it").on(on(hosts)));
    }),
    ("nginx", |cluster, hosts| {
        let api = cluster.add(edge::service("api", 3000));
        cluster.add(
            Nginx::new("it")
                .on(on(hosts))
                .certificate(edge::certificate())
                .serves(VirtualHost::new("api.lurus.cn").route("/", api.http())),
        );
    }),
    ("patroni", |cluster, hosts| {
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = Patroni::new("it").on(on(hosts)).etcd(&etcd);
        cluster.add(pg.database("shop"));
    }),
    ("pgbouncer", |cluster, hosts| {
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("shop"));
        cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
        cluster.add(PgBouncer::new("it").on(on(hosts)).postgres(&pg));
    }),
    ("prometheus", |cluster, hosts| {
        let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(NODES));
        let prometheus = Prometheus::new("it").on(on(hosts));
        cluster.add(prometheus.alertmanager(&alertmanager));
    }),
    ("redis", |cluster, hosts| {
        cluster.add(Redis::new("it").on(on(hosts)));
    }),
    ("redis-cluster", |cluster, hosts| {
        cluster.add(RedisCluster::new("it").on(on(hosts)));
    }),
    ("service", |cluster, hosts| {
        cluster.add(edge::service("it", 3000).on(on(hosts)));
    }),
    ("service, several on a host", |cluster, hosts| {
        let service = edge::service("it", 3000).on(on(hosts)).replicas(2);
        cluster.add(service.env("PORT", Own::port("http")));
    }),
    ("service, a singleton", |cluster, hosts| {
        cluster.add(edge::service("it", 3000).on(on(hosts)).singleton());
    }),
    ("postgres-streaming", |cluster, hosts| {
        cluster.add(Streaming::new("it").on(on(hosts)).database("shop"));
    }),
    ("vip", |cluster, hosts| {
        let api = cluster.add(edge::service("api", 3000));
        let nginx = cluster.add(
            Nginx::new("nginx")
                .on(NODES)
                .certificate(edge::certificate())
                .serves(VirtualHost::new("api.lurus.cn").route("/", api.http())),
        );
        let vip = Vip::new("it", ip!("10.0.1.100")).on(on(hosts));
        cluster.add(vip.leads_to(&nginx).interface("eth0"));
    }),
];

fn on(hosts: &[HostRef]) -> impl Iterator<Item = HostRef> {
    hosts.iter().copied()
}

/// What is found while any host may be lost.
fn found(add: Add, hosts: &[HostRef]) -> Report {
    let mut cluster = empty().survives(Loss::of(1).hosts());
    add(&mut cluster, hosts);
    described(&cluster)
}

/// The hosts in `.on(hosts.take(2))` of a help text.
fn proposed(help: &str) -> Option<Vec<HostRef>> {
    let (_, rest) = help.split_once("`.on(hosts.take(")?;
    let count: usize = rest.split_once(')')?.0.parse().ok()?;
    Some(NODES[..count].to_vec())
}

#[test]
fn more_hosts_are_proposed_to_who_can_use_them() {
    let mut lines = String::new();
    for (kind, add) in KINDS {
        let alone = found(*add, &[NODE_1]);
        let loss = Some(Code::new("L0204"));
        let Some(finding) = alone.iter().find(|finding| finding.code == loss) else {
            lines += &format!("{kind}: survives it, or is refused before\n");
            continue;
        };
        let help = finding.help.as_deref().unwrap_or_default();
        let what = help.split("; or accept").next().unwrap_or_default();
        lines += &format!("{kind}: {what}\n");
        if let Some(hosts) = proposed(help) {
            let then = found(*add, &hosts);
            assert!(then.is_empty(), "{kind} on {hosts:?}: {then:?}");
        }
    }
    insta::assert_snapshot!(lines, @r"
    alertmanager: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    backups: accept the downtime, with `.except(&it)` in the claim: nothing replaces `it-1` automatically
    caddy: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    citus: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    clickhouse: accept the downtime, with `.except(&it)` in the claim: nothing replaces `it-1` automatically
    consul: put `it` on 3 hosts: add node-2 and node-3, as in `.on(hosts.take(3))`
    etcd: put `it` on 3 hosts: add node-2 and node-3, as in `.on(hosts.take(3))`
    grafana: add an instance elsewhere, which has its own users and needs `.sticky()` routes
    haproxy: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    nats: put `it` on 3 hosts: add node-2 and node-3, as in `.on(hosts.take(3))`
    nginx: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    patroni: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    pgbouncer: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    prometheus: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    redis: name three hosts in its `.on([…])`, and put `HaProxy` in front of it
    redis-cluster: put `it` on 3 hosts: add node-2 and node-3, as in `.on(hosts.take(3))`
    service: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    service, several on a host: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    service, a singleton: leave `.singleton()` out to run an instance on each host
    postgres-streaming: accept the downtime, with `.except(&it)` in the claim: nothing replaces `it-1` automatically
    vip: put `it` on 2 hosts: add node-2, as in `.on(hosts.take(2))`
    ");
}

#[test]
fn every_kind_with_members_is_asked() {
    let asked: BTreeSet<&str> = KINDS
        .iter()
        .filter_map(|(kind, _)| kind.split(',').next())
        .collect();
    let known = BUILT_IN.iter().map(|built_in| built_in.manual.kind);
    // The one is outside of the cluster, and the other is on every host.
    let without = ["managed-postgres", "node-exporter"];
    let known: BTreeSet<&str> = known.filter(|kind| !without.contains(kind)).collect();
    assert_eq!(asked, known);
}
