//! The smallest clusters that the rules of `port` refuse.

use super::site::{NODE_1, NODE_2, empty, hosts, images};
use super::sketch::Sketch;
use lurus_spec::prelude::*;

/// Two components on one port of the same hosts, one of them by its default, and one port by two names.
pub(crate) fn l0301() -> Cluster {
    let mut cluster = empty();
    cluster.add(Sketch::new("web").on([NODE_1, NODE_2]).port("http", 8080));
    cluster.add(
        Sketch::new("proxy")
            .on([NODE_1, NODE_2])
            .port("http", 80)
            .port("admin", 8080),
    );
    cluster.add(
        Sketch::new("cache")
            .on([NODE_2])
            .port("client", 6379)
            .port("metrics", 6379),
    );
    cluster
}

/// Ports that the system gives away.
pub(crate) fn l0303() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Sketch::new("web")
            .on([NODE_1])
            .port("http", 30_080)
            .port("admin", 40_000),
    );
    cluster.add(
        Sketch::new("fine")
            .on([NODE_1])
            .port("http", 29_999)
            .port("admin", 61_000),
    );
    cluster
}

/// A member on the ssh port and on an open port, the ssh port among the open ones, and a port that is listed twice.
pub(crate) fn l0304() -> Cluster {
    let open = |text: &str| text.parse().unwrap();
    let mut hosts = hosts();
    let first = hosts[0].clone().with_ssh_port(port!(2222));
    hosts[0] = first.open_port(open("8080/tcp"));
    let second = hosts[1].clone().open_port(open("22/tcp"));
    let second = second.open_port(open("51820/udp"));
    hosts[1] = second.open_port(open("51820/udp"));
    let mut cluster = empty();
    cluster.inventory = Inventory::new(cluster.inventory.networks().into(), hosts, images());
    cluster.add(
        Sketch::new("web")
            .on([NODE_1])
            .port("http", 8080)
            .port("git", 2222),
    );
    cluster
}

#[test]
fn a_conflict_names_the_options_that_set_the_ports() {
    let mut cluster = empty();
    cluster.add(Prometheus::new("prometheus").on([NODE_1]));
    cluster.add(Nats::new("nats").on([NODE_1]).monitor_port(9090));
    let web = Service::new("web", ImageRef::new("nats")).on([NODE_1]);
    cluster.add(web.port("http", 7777));
    let report = format!("{:?}", crate::compiled::described(&cluster));
    for options in [
        "`.monitor_port(…)` on `nats` or `.port(…)` on `prometheus`",
        "`.exporter_port(…)` on `nats` or `.port(…)` on `web`",
    ] {
        assert!(report.contains(options), "{report}");
    }
}
