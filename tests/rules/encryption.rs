//! The smallest clusters that the rules of `encryption` refuse.

use super::site::{DATA, NODE_1, NODES, inventory};
use super::sketch::Sketch;
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;

fn encrypted() -> Cluster {
    Cluster::new("test", inventory()).network(DATA)
}

/// A client without TLS, of a store that requires it.
pub(crate) fn l0704() -> Cluster {
    let mut cluster = encrypted();
    cluster.add(ClickHouse::new("logs").on([NODE_1]));
    let legacy = cluster.add(Sketch::new("legacy").on([NODE_1]).needs("logs", "writer"));
    cluster.without_tls(&legacy);
    cluster
}

/// A state for a client, and one for a store that was never added.
pub(crate) fn l0705() -> Cluster {
    let mut cluster = encrypted();
    let web = cluster.add(Sketch::new("web").on([NODE_1]));
    cluster.encryption_of(&web, Encryption::Accepted);
    cluster.encryption_of(&Redis::new("cache").reference(), Encryption::Off);
    cluster
}

/// A built-in product, a program that uses no store, and one that was never added.
pub(crate) fn l0706() -> Cluster {
    let mut cluster = encrypted();
    let logs = cluster.add(ClickHouse::new("logs").on([NODE_1]));
    let web = cluster.add(Sketch::new("web").on([NODE_1]));
    cluster.without_tls(&logs);
    cluster.without_tls(&web);
    cluster.without_tls(&Redis::new("cache").reference());
    cluster
}

/// The etcd of PostgreSQL accepts plaintext, and so does a Consul.
pub(crate) fn l0709() -> Cluster {
    let mut cluster = encrypted();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    cluster.encryption_of(&etcd, Encryption::Accepted);
    cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
    let consul = cluster.add(Consul::new("consul").on(NODES));
    cluster.encryption_of(&consul, Encryption::Accepted);
    cluster
}
