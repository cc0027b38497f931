//! The smallest clusters that the rules of `neighbours` refuse.

use super::site::{DATA, NODE_1, NODE_2, NODE_3, data, empty, images};
use lurus_spec::model::Host;
use lurus_spec::prelude::*;
use lurus_spec::{host_name, ip, name, size};

/// A cluster of this name with something on these hosts.
fn on<const N: usize>(mut cluster: Cluster, name: &str, hosts: [HostRef; N]) -> Cluster {
    cluster.name.value = name.parse().expect("a name");
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.add(NodeExporter::new("hosts").on(hosts));
    cluster
}

/// Two clusters on one host, a site whose file was copied, and a site that may be another network.
pub(crate) fn l0115() -> Vec<Cluster> {
    let copied = Host::new(host_name!("node-2"), 4, size!("16GiB"), size!("100GiB"))
        .at(name!("data"), ip!("10.0.1.12"));
    let abroad = Host::new(host_name!("oslo-1"), 4, size!("16GiB"), size!("100GiB"))
        .at(name!("data"), ip!("10.0.1.13"));
    let site = |host: Host| {
        let inventory = Inventory::new(vec![data()], vec![host], images());
        Cluster::new("test", inventory).network(DATA).trusts(DATA)
    };
    vec![
        on(empty(), "shop", [NODE_1, NODE_2, NODE_3]),
        on(empty(), "tools", [NODE_1]),
        on(site(copied), "staging", [NODE_2]),
        on(site(abroad), "oslo", [HostRef::new("oslo-1")]),
        // It runs on one engine, wherever that is.
        on(empty().disposable(), "trial", [NODE_1]),
    ]
}
