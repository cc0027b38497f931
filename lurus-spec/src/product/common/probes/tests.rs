//! No store is without a probe, an alert for it, and a row in `status`. `tests/cluster/hosts/probes.sh` runs them.

use std::collections::BTreeSet;

use crate::component::View;
use crate::fixture::{NODES, cluster};
use crate::model::Described as _;
use crate::plan::ClientProbe;
use crate::prelude::*;
use crate::product::BUILT_IN;

/// A new product counts as a store until it is listed here.
const EXEMPT: &[&str] = &[
    Alertmanager::KIND,
    Backups::KIND,
    Caddy::KIND,
    Grafana::KIND,
    HaProxy::KIND,
    Nginx::KIND,
    NodeExporter::KIND,
    PgBouncer::KIND,
    Prometheus::KIND,
    Service::KIND,
    Vip::KIND,
    // It has no member in which a probe could run.
    ManagedPostgres::KIND,
    // Patroni writes to it every few seconds, and alerts if that fails. Its row comes from its member list.
    Etcd::KIND,
];

/// A monitored cluster with a store of this kind, which is called `store`.
fn with_store(kind: &str) -> Cluster {
    let mut cluster = cluster().disposable();
    cluster.add(Prometheus::new("prometheus").on([NODES[0]]));
    cluster.add(NodeExporter::new("node-exporter").on(NODES));
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let proxy = HaProxy::new("haproxy").on(NODES);
    match kind {
        Citus::KIND => {
            let store = cluster.add(Citus::new("store").on(NODES).etcd(&etcd).database("orders"));
            cluster.add(proxy.postgres(&store));
        }
        Patroni::KIND => {
            let store = cluster.add(
                Patroni::new("store")
                    .on(NODES)
                    .etcd(&etcd)
                    .database("orders"),
            );
            cluster.add(proxy.postgres(&store));
        }
        Streaming::KIND => drop(cluster.add(Streaming::new("store").on(NODES).database("orders"))),
        ClickHouse::KIND => drop(cluster.add(ClickHouse::new("store").on([NODES[0]]))),
        Consul::KIND => drop(cluster.add(Consul::new("store").on(NODES))),
        Nats::KIND => drop(cluster.add(Nats::new("store").on(NODES))),
        Redis::KIND => drop(cluster.add(Redis::new("store").on([NODES[0]]))),
        RedisCluster::KIND => drop(cluster.add(RedisCluster::new("store").on(NODES))),
        other => panic!("describe `{other}` here, or add it to EXEMPT if it is no store"),
    }
    cluster
}

#[test]
fn every_store_has_a_probe_an_alert_and_a_row() {
    let kinds = BUILT_IN.iter().map(|product| product.manual.kind);
    let mut missing = Vec::new();
    for kind in kinds.filter(|kind| !EXEMPT.contains(kind)) {
        let cluster = with_store(kind);
        let checked = crate::check::check_view(&View::new(&cluster)).expect(kind);
        let plan = crate::compile::lower(&checked, crate::fixture::target("hosts"));

        let mut series = BTreeSet::new();
        for probe in &plan.probes {
            assert_eq!(probe.component.as_str(), "store");
            assert!(
                series.insert((&probe.member.host, &probe.description)),
                "{kind}: a host reports one series twice"
            );
        }
        let selector = format!("{}{{component=\"store\"}}", ClientProbe::SERIES);
        let has_alert = checked
            .declarations
            .values()
            .flat_map(|declaration| &declaration.rule_groups)
            .flat_map(|group| &group.alerts)
            .any(|alert| alert.expression.contains(&selector));
        let has_row = plan
            .workloads
            .iter()
            .any(|group| group.component.as_str() == "store" && group.status.is_some());
        for (what, is_there) in [
            ("probe", !series.is_empty()),
            ("alert", has_alert),
            ("row", has_row),
        ] {
            if !is_there {
                missing.push(format!("{kind} has no {what}"));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:?}");
}
