//! The smallest clusters that the rules of `reference` refuse.

use super::site::{DATA, NODE_1, NODES, data, empty, hosts};
use super::sketch::Sketch;
use lurus_spec::component::{Reach, ServedBy, Survival};
use lurus_spec::model::ImagePin;
use lurus_spec::prelude::*;

/// Needs of a component that was never added, and of an endpoint that nobody has.
pub(crate) fn l0401() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Sketch::new("redis")
            .on([NODE_1])
            .port("client", 6379)
            .endpoint("client", Reach::Each),
    );
    cluster.add(
        Sketch::new("web")
            .on([NODE_1])
            .needs("redis", "bus")
            .needs("rediss", "client")
            .needs("billing", "http"),
    );
    cluster
}

/// A primary that is needed, and nothing in front of it.
pub(crate) fn l0402() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Sketch::new("pg")
            .on(NODES)
            .port("primary", 5432)
            .port("standby", 5433)
            .endpoint("primary", Reach::Role)
            .endpoint("standby", Reach::Role),
    );
    cluster.add(
        Sketch::new("balancer")
            .on([NODE_1])
            .port("read", 5001)
            .in_front_of("pg", "standby", "read"),
    );
    cluster.add(
        Sketch::new("web")
            .on([NODE_1])
            .needs("pg", "primary")
            .needs("pg", "standby"),
    );
    cluster
}

/// Three components that need each other in a circle, and one that only needs them.
pub(crate) fn l0403() -> Cluster {
    let part = |name, port| {
        Sketch::new(name)
            .on([NODE_1])
            .port("http", port)
            .endpoint("http", Reach::Any)
    };
    let mut cluster = empty();
    cluster.add(part("gateway", 8001).needs("billing", "http"));
    cluster.add(part("billing", 8002).needs("provider", "http"));
    cluster.add(part("provider", 8003).needs("gateway", "http"));
    cluster.add(part("web", 8004).needs("gateway", "http"));
    cluster
}

/// Images that are not pinned, were never published, or were never filled in.
pub(crate) fn l0404() -> Cluster {
    let images = vec![
        ImagePin::new(name!("patroni"), image!("patroni/patroni:4.1.6")),
        ImagePin::new(name!("cache"), image!("docker.io/bitnami/redis:7.2.17")),
        ImagePin::new(name!("gateway"), image!("ghcr.io/your-org/gateway:1.0")),
        ImagePin::new(
            name!("own"),
            image!("registry:5000/patroni/patroni-16:4.1.6"),
        ),
        ImagePin::new(name!("node-exporter"), image!("prom/node-exporter:v1.12.1")),
    ];
    let inventory = Inventory::new(vec![data()], hosts(), images);
    let mut cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    for image in [
        "patroni",
        "cache",
        "gateway",
        "own",
        "gatway",
        "nats-exporter",
    ] {
        cluster.add(
            Sketch::new(&format!("runs-{image}"))
                .on([NODE_1])
                .runs(image),
        );
    }
    cluster.add(
        Sketch::new("nothing")
            .on([NODE_1])
            .declaring(|declaration| declaration.image = None),
    );
    cluster
}

/// A secret of the cluster that a component has declared too.
pub(crate) fn l0405() -> Cluster {
    let mut cluster = empty();
    cluster.secret("web-token");
    cluster.add(Sketch::new("web").on([NODE_1]).secret("web-token"));
    cluster
}

/// A component whose declaration names parts that it does not have.
pub(crate) fn l0407() -> Cluster {
    let mut cluster = empty();
    let web = Sketch::new("web")
        .on([NODE_1])
        .port("http", 8080)
        .endpoint("http", Reach::Any)
        .endpoint("admin", Reach::Any)
        .needs("web", "http");
    cluster.add(web.declaring(|declaration| {
        declaration.endpoints[0].served = ServedBy::ByGroup {
            group: name!("wbe"),
            port: "http".into(),
        };
        declaration.needs[0].group = name!("task");
        declaration.groups[0].peer_ports.push("gossip".into());
        declaration
            .survival
            .push(Survival::any("one server", [name!("web-2")]));
    }));
    cluster
}

/// A connection string to a database that nobody creates, once misspelt and once forgotten.
pub(crate) fn l0410() -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("billing"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(
        Sketch::new("web")
            .on([NODE_1])
            .given(pg.primary().dsn("biling"))
            .given(pg.replica().dsn("orders")),
    );
    cluster
}
