//! The smallest clusters that the rules of `private` refuse.

use super::site::{DATA, NODE_1, NODE_2, NODES, hosts, images, inventory};
use super::sketch::Sketch;
use lurus_spec::model::Network;
use lurus_spec::prelude::*;
use lurus_spec::{cidr, ip, name};

/// A client on another host than its server, and servers that know each other, on a network of which nothing is said.
pub(crate) fn l0702() -> Cluster {
    let mut cluster = Cluster::new("test", inventory())
        .network(DATA)
        .encryption(Encryption::Off);
    cluster.add(Redis::new("cache").on([NODE_1]));
    cluster.add(Sketch::new("beside").on([NODE_1]).needs("cache", "client"));
    cluster.add(
        Sketch::new("elsewhere")
            .on([NODE_2])
            .needs("cache", "client"),
    );
    cluster.add(Nats::new("nats").on(NODES));
    cluster
}

/// A store that listens where the whole internet is.
pub(crate) fn l0703() -> Cluster {
    let outside = Network::new(
        name!("outside"),
        cidr!("198.51.100.0/24"),
        ip!("198.51.100.1"),
    );
    let mut hosts = hosts();
    hosts[0] = hosts[0].clone().at(name!("outside"), ip!("198.51.100.11"));
    let networks = vec![super::site::data(), outside];
    let mut cluster = Cluster::new("test", Inventory::new(networks, hosts, images())).network(DATA);
    cluster.add(
        Redis::new("cache")
            .on([NODE_1])
            .network(NetworkRef::new("outside")),
    );
    cluster.add(Sketch::new("inside").on([NODE_1]).port("http", 8080));
    cluster
}

pub(crate) fn l0708() -> Cluster {
    l0703().trusts(NetworkRef::new("outside"))
}

#[test]
fn a_public_range_is_trusted_only_by_a_statement_of_its_own() {
    let cluster = l0703().trusts_public(NetworkRef::new("outside"));
    assert!(
        lurus_spec::check::check(&cluster)
            .unwrap()
            .warnings
            .is_empty()
    );
}
