//! The smallest clusters that the rules of `target` refuse.

use super::site::{NODES, empty};
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;

/// A target that does not exist, asked for and left out on, and one on which nobody finds metrics. Production is left out.
pub(crate) fn l0111() -> Cluster {
    let mut cluster = empty().target("k8s").monitors("local", "monitoring");
    cluster = cluster.without_target("hosts");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    cluster.omit(&etcd, "swarm");
    cluster.omit(TargetFeature::Hosts, "swarm");
    cluster
}

/// What is left out and is nowhere, and what is done without twice.
pub(crate) fn l0922() -> Cluster {
    let mut cluster = empty();
    cluster.add(Etcd::new("etcd").on(NODES));
    cluster.omit(&Nats::new("nats").reference(), "local");
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.omit(TargetFeature::Hosts, "local");
    cluster
}
