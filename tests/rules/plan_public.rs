//! The smallest cluster that the rule of `plan/public` warns of.

use super::site::{NODE_1, data, empty, hosts, images};
use lurus_spec::prelude::*;

/// A public address on a host without an edge.
pub(crate) fn l0116() -> Cluster {
    let mut hosts = hosts();
    hosts[0] = hosts[0].clone().public(ip!("203.0.113.7"));
    let mut cluster = empty();
    cluster.inventory = Inventory::new(vec![data()], hosts, images());
    cluster.add(Redis::new("cache").on([NODE_1]));
    cluster
}
