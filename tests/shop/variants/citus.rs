//! For `tests/cluster/local/citus.sh`: Citus on `CITUS_IMAGE`, with `WORKERS` worker groups, TLS and backups.

use lurus::authoring::{Host, ImagePin, Network};
use lurus::prelude::*;

use crate::variable;

pub(super) fn cluster() -> Cluster {
    let mut images = shop::inventory::production::inventory().images().to_vec();
    for (name, source) in [
        (name!("citus-base"), "CITUS_IMAGE"),
        (name!("citus"), "BUILT_IMAGE"),
    ] {
        images.push(ImagePin::new(
            name,
            variable(source).expect("the test sets it"),
        ));
    }
    let network = Network::new(name!("lan"), cidr!("10.213.68.0/24"), ip!("10.213.68.1"));
    let hosts = [
        (host_name!("node-1"), ip!("10.213.68.11")),
        (host_name!("node-2"), ip!("10.213.68.12")),
    ];
    let hosts = hosts.map(|(name, address)| {
        Host::new(name, 4, size!("32GiB"), size!("500GiB")).at(name!("lan"), address)
    });
    let nodes = ["node-1", "node-2"].map(HostRef::new);
    let mut cluster = Cluster::new(
        "e2e-citus",
        Inventory::new(vec![network], hosts.into(), images),
    )
    .network(NetworkRef::new("lan"))
    .trusts(NetworkRef::new("lan"))
    .disposable();
    let etcd = cluster.add(Etcd::new("etcd").on([nodes[0]]));
    let pg = cluster.add(
        Citus::new("pg")
            .on(nodes)
            .etcd(&etcd)
            .workers(variable::<u32>("WORKERS").unwrap_or(2))
            .loop_wait("5s")
            .database("app")
            .user(SqlUser::new("bi").reads("app")),
    );
    cluster.add(
        Backups::new("backups")
            .on([nodes[1]])
            .of(&pg)
            .passphrase_stored("a safe"),
    );
    cluster
}
