//! `cargo xtask` for `tests/cluster/hosts/example.sh`: the example's `minimal` without monitoring, logs and Consul, and with a gateway in Go.

use std::any::Any;
use std::process::ExitCode;

use lurus::authoring::Settings as _;
use lurus::prelude::*;
use lurus_spec::model::{ImagePin, Omitted};

const EXCLUDED_COMPONENTS: &str =
    "alertmanager clickhouse consul federation grafana log node-exporter prometheus sync";

fn main() -> ExitCode {
    lurus::run(|| vec![trim_cluster(lurus_example::clusters().remove(0))])
}

fn trim_cluster(cluster: Cluster) -> Cluster {
    // The gateway's Redis client has no TLS.
    let mut cluster = cluster.without_target("local").encryption(Encryption::Off);
    cluster.targets.clear();
    cluster
        .omitted
        .retain(|(_, on)| on.value.as_str() == "hosts");
    cluster.omit(TargetFeature::Stacks, "hosts");
    for name in EXCLUDED_COMPONENTS.split(' ') {
        cluster.omit(Omitted::Component(name.parse().unwrap()), "hosts");
    }

    let before = &cluster.inventory;
    let pins = before.images().iter().map(|pin| match pin.name.as_str() {
        "gateway" => ImagePin::new(name!("gateway"), image!("lurus-test/go-gateway:1.0.0")),
        _ => pin.clone(),
    });
    let (networks, hosts) = (before.networks().to_vec(), before.hosts().to_vec());
    cluster.inventory = Inventory::new(networks, hosts, pins.collect());

    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(service) = component.downcast_mut::<Service>()
            && service.meta().name.value.as_str() == "gateway"
        {
            *service = service.clone().entrypoint(["/gateway"]);
        }
    }
    cluster
}
