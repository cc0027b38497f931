//! The smallest clusters that the rules of `accepted` refuse.

use super::site::{DATA, NODES, data, empty, hosts, images};
use lurus_spec::literal::DiskKind;
use lurus_spec::prelude::*;

/// A rule that does not exist, and a warning that is accepted for no reason.
pub(crate) fn l0112() -> Cluster {
    let mut cluster = empty();
    cluster.accept("L0551", "a test site, which may be slow");
    cluster.add(Etcd::new("etcd").on(NODES).accept("L0511", " "));
    cluster
}

/// Slow disks that are accepted in both clusters of one function, and are in one of them; and a zone that nobody speaks of.
pub(crate) fn l0113() -> Vec<Cluster> {
    vec![site("test", DiskKind::Hdd), site("live", DiskKind::Ssd)]
}

fn site(name: &str, disk: DiskKind) -> Cluster {
    let hosts = hosts().into_iter().map(|host| host.disk_kind(disk));
    let inventory = Inventory::new(vec![data()], hosts.collect(), images());
    let cluster = Cluster::new(name, inventory).network(DATA).trusts(DATA);
    let mut cluster = cluster.disposable();
    cluster.add(
        Etcd::new("etcd")
            .on(NODES)
            .accept("L0511", "it may be slow where nobody waits"),
    );
    cluster.accept("L0202", "the third data centre comes next year");
    cluster
}
