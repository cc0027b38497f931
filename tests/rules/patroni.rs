//! The smallest clusters that the rules of `patroni` refuse.

use super::lowered;
use super::site::{DATA, NODE_1, NODES, data, empty, hosts, images};
use lurus_spec::model::ImagePin;
use lurus_spec::plan::{Body, Plan};
use lurus_spec::prelude::*;
use lurus_spec::yaml::{map, seq};

/// PostgreSQL with one member, where nothing can replace the primary.
pub(crate) fn l0205() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on([NODE_1]).etcd(&etcd));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster
}

/// Patroni without a store to elect a primary in.
pub(crate) fn l0408() -> Cluster {
    let mut cluster = empty();
    cluster.add(Patroni::new("pg").on(NODES));
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let second = Patroni::new("second").on(NODES).port(5433).rest_port(8009);
    cluster.add(second.etcd(&etcd).etcd_at("http://10.0.5.21:2379"));
    cluster
}

/// A lock of the primary that ends while it is renewed.
pub(crate) fn l0601() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(
        Patroni::new("pg")
            .on(NODES)
            .etcd(&etcd)
            .ttl("29s")
            .loop_wait("10s")
            .retry_timeout("10s"),
    );
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster
}

/// Patroni gives up before its store has elected a leader.
pub(crate) fn l0603() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES).election_timeout("10s"));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster
}

/// An access list of PostgreSQL that lets nobody in.
pub(crate) fn l0701() -> Plan {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let mut plan = lowered::of(&cluster);
    for workload in plan
        .workloads
        .iter_mut()
        .filter(|workload| workload.name.as_str() == "pg")
    {
        let list = seq(["local all postgres peer"]);
        workload.config[0].files[0].body =
            Body::yaml(map([("postgresql", map([("pg_hba", list)]))]));
    }
    plan
}

/// Patroni on a PostgreSQL for which its configuration is not written.
pub(crate) fn l0801() -> Cluster {
    let mut images = images();
    images.retain(|pin| pin.name.as_str() != "postgres");
    images.push(ImagePin::new(
        name!("postgres"),
        image!("postgres:14.18-bookworm"),
    ));
    let inventory = Inventory::new(vec![data()], hosts(), images);
    let mut cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster
}
