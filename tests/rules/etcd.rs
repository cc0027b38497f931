//! The smallest clusters that the rules of `etcd` refuse.

use super::site::{NODES, empty};
use super::sketch::Sketch;
use lurus_spec::prelude::*;

/// An election after less than five missing heartbeats.
pub(crate) fn l0602() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Etcd::new("etcd")
            .on(NODES)
            .heartbeat("100ms")
            .election_timeout("499ms"),
    );
    cluster
}

/// An etcd that never deletes old revisions, and has no room for new ones.
pub(crate) fn l0612() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Etcd::new("etcd")
            .on(NODES)
            .compaction_retention("0s")
            .quota("1MiB"),
    );
    cluster
}

/// A client without a certificate.
pub(crate) fn l0710() -> Cluster {
    let mut cluster = empty();
    cluster.add(Etcd::new("etcd").on(NODES));
    cluster.add(Sketch::new("locks").on([NODES[0]]).needs("etcd", "client"));
    cluster
}
