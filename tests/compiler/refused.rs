//! Tests mistakes with the built-in products: a valid cluster with one mistake, and the rules that refuse it. The smallest
//! invalid cluster for each rule is in `tests/rules/`; here the products themselves declare something invalid.

use lurus_spec::model::{Host, Network};
use lurus_spec::prelude::*;

use crate::compiled::{codes, found};
use crate::rules::site::{DATA, NODES, data, empty, hosts, images};

/// The parts of a cluster.
struct Parts {
    networks: Vec<Network>,
    hosts: Vec<Host>,
    etcd: Etcd,
    patroni: fn(Patroni) -> Patroni,
    haproxy: fn(HaProxy) -> HaProxy,
    redis: RedisCluster,
    nats: Nats,
}

/// Ensures that a valid cluster with this change has findings with exactly these codes.
#[track_caller]
fn assert_refused(expected: &[&str], change: impl FnOnce(&mut Parts)) {
    let mut parts = Parts {
        networks: vec![data()],
        hosts: hosts(),
        etcd: Etcd::new("etcd").on(NODES),
        patroni: |patroni| patroni,
        haproxy: |haproxy| haproxy,
        redis: RedisCluster::new("redis").on(NODES),
        nats: Nats::new("nats").on(NODES),
    };
    change(&mut parts);
    let inventory = Inventory::new(parts.networks, parts.hosts, images());
    let cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    let mut cluster = cluster.encryption(Encryption::Off);
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(parts.etcd);
    let patroni = Patroni::new("pg").on(NODES).etcd(&etcd).database("app");
    let pg = cluster.add((parts.patroni)(patroni));
    let haproxy = HaProxy::new("haproxy").on(NODES).postgres(&pg);
    cluster.add((parts.haproxy)(haproxy));
    cluster.add(parts.redis);
    cluster.add(parts.nats);
    let codes: Vec<&str> = codes(&found(&cluster)).into_iter().collect();
    assert_eq!(codes, expected);
}

#[test]
fn the_good_cluster_has_no_finding() {
    assert_refused(&[], |_| {});
}

#[test]
fn addresses() {
    // An address outside of the network, the gateway's, the network's own, the broadcast address, and another host's.
    for (first, code) in [
        (ip!("10.0.2.11"), "L0103"),
        (ip!("10.0.1.1"), "L0103"),
        (ip!("10.0.1.0"), "L0103"),
        (ip!("10.0.1.255"), "L0103"),
        (ip!("10.0.1.13"), "L0104"),
    ] {
        assert_refused(&[code], |parts| parts.hosts[0].addresses[0].ip = first);
    }
    let wide = Network::new(name!("wide"), cidr!("10.0.0.0/16"), ip!("10.0.0.1"));
    assert_refused(&["L0105"], |parts| parts.networks.push(wide));
}

#[test]
fn members() {
    let [one, two, three] = NODES;
    let etcd = || Etcd::new("etcd");
    assert_refused(&["L0201"], |parts| parts.etcd = etcd().on([one, two]));
    // Two members on one host also use the same ports.
    assert_refused(&["L0202", "L0301"], |parts| {
        parts.etcd = etcd().on([one, two, two]);
    });
    let redis = |host| RedisCluster::new("redis").on(NODES).place(2, [two, host]);
    assert_refused(&[], |parts| parts.redis = redis(three));
    assert_refused(&["L0208"], |parts| parts.redis = redis(two));
}

#[test]
fn ports() {
    let nats = |port: Port| Nats::new("nats").on(NODES).client_port(port);
    assert_refused(&[], |parts| parts.nats = nats(port!(4333)));
    // etcd's port for clients, Patroni's REST API, a Redis, and the cluster bus of a Redis, which is never written down.
    for taken in [port!(2379), port!(8008), port!(7002), port!(17_002)] {
        assert_refused(&["L0301"], |parts| parts.nats = nats(taken));
    }
    // No port left for the bus, and a port in the range that the system assigns to clients.
    assert_refused(&["L0302", "L0303"], |parts| {
        parts.redis = RedisCluster::new("redis").on(NODES).port(port!(55_535));
    });
}

#[test]
fn needs() {
    assert_refused(&["L0401"], |parts| {
        parts.patroni = |_| {
            let etcd = empty().add(Etcd::new("elsewhere"));
            Patroni::new("pg").on(NODES).etcd(&etcd).database("app")
        };
    });
}

#[test]
fn sizes_and_times() {
    assert_refused(&["L0501"], |parts| {
        parts.patroni = |patroni| patroni.memory("14GiB");
    });
    assert_refused(&["L0601"], |parts| {
        parts.patroni = |patroni| patroni.ttl("30s").loop_wait("11s");
    });
    assert_refused(&["L0503"], |parts| {
        parts.haproxy = |haproxy| haproxy.write_connections(300);
    });
}
