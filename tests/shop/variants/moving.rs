//! For `tests/cluster/hosts/moved_stores.sh`: Redis with Sentinel, and Citus if `CITUS_IMAGE` is set, on the hosts in `NODES`.
//! `NATS_SERVERS` and `CONSUL_SERVERS` add these stores on so many of the first hosts.

use lurus::authoring::{Host, ImagePin};
use lurus::prelude::*;

use crate::variable;

pub(super) fn cluster() -> Cluster {
    let template = shop::inventory::production::inventory();
    let numbers: String = variable("NODES").expect("the test sets it");
    let (mut hosts, mut nodes) = (Vec::new(), Vec::new());
    for number in numbers.split(' ') {
        let name: &str = format!("node-{number}").leak();
        let host = Host::new(name.parse().unwrap(), 4, size!("32GiB"), size!("500GiB"));
        hosts.push(host.at(name!("lan"), format!("10.0.0.1{number}").parse().unwrap()));
        nodes.push(HostRef::new(name));
    }
    let mut images = template.images().to_vec();
    let citus = variable("CITUS_IMAGE").zip(variable("BUILT_IMAGE"));
    let has_citus = citus.is_some();
    if let Some((base, built)) = citus {
        images.push(ImagePin::new(name!("citus-base"), base));
        images.push(ImagePin::new(name!("citus"), built));
    }
    let consul = image!("hashicorp/consul:2.1.0");
    images.push(ImagePin::new(name!("consul"), consul));
    images.push(ImagePin::new(name!("nats"), image!("nats:2.15.4-alpine")));
    let inventory = Inventory::new(template.networks().to_vec(), hosts, images);
    let mut cluster = Cluster::new("shop", inventory)
        .network(NetworkRef::new("lan"))
        .trusts(NetworkRef::new("lan"))
        .disposable();
    cluster.add(Redis::new("cache").on(nodes.clone()));
    if let Some(count @ 1..) = variable::<u8>("NATS_SERVERS") {
        let orders = Stream::new("ORDERS")
            .replicas(count.into())
            .max_bytes("20MiB");
        let nats = Nats::new("nats").max_file_store("1GiB").stream(orders);
        cluster.add(nats.on(nodes[..count.into()].to_vec()));
    }
    if let Some(count @ 1..) = variable::<usize>("CONSUL_SERVERS") {
        cluster.add(Consul::new("consul").on(nodes[..count].to_vec()));
    }
    if has_citus {
        let etcd = cluster.add(Etcd::new("etcd").on(nodes.clone()));
        let pg = Citus::new("pg").on(nodes).etcd(&etcd).workers(1);
        cluster.add(pg.loop_wait("5s").database("app"));
    }
    cluster
}
