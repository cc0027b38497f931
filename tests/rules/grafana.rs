//! The smallest clusters that the rules of `grafana` refuse.

use super::collected::prometheus;
use super::site::{NODE_1, NODE_2, NODE_3, empty};
use lurus_spec::prelude::*;

/// Dashboards over aggregates, and dashboards over nothing.
pub(crate) fn l1121() -> Cluster {
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster);
    let prometheus = cluster.add(prometheus);
    let overview = cluster.add(
        Prometheus::new("overview")
            .port(9091)
            .on([NODE_2])
            .federating(&prometheus),
    );
    cluster.add(Grafana::new("grafana").on([NODE_3]).datasource(&overview));
    cluster.add(Grafana::new("screens").on([NODE_2]));
    cluster
}

const DRAWN: &str =
    r#"{"panels": [{"datasource": {"type": "prometheus", "uid": "PBFA97CFB590B2093"}}]}"#;

/// A dashboard that was drawn over another Grafana's datasource, and one that would replace it.
pub(crate) fn l1122() -> Cluster {
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster);
    let prometheus = cluster.add(prometheus);
    cluster.add(
        Grafana::new("grafana")
            .on([NODE_1])
            .datasource(&prometheus)
            .dashboard("orders", DRAWN)
            .dashboard("orders", "{}"),
    );
    cluster
}

/// Two instances behind a route that is not sticky.
pub(crate) fn l1123() -> Cluster {
    routed(&[NODE_1, NODE_2], "/")
}

/// Grafana beside other pages of a domain.
pub(crate) fn l1124() -> Cluster {
    routed(&[NODE_1], "/grafana/")
}

fn routed(hosts: &[HostRef], path: &str) -> Cluster {
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster);
    let prometheus = cluster.add(prometheus);
    let grafana = Grafana::new("grafana").on(hosts.to_vec());
    let grafana = cluster.add(grafana.datasource(&prometheus));
    cluster.add(
        Nginx::new("edge")
            .on([NODE_1])
            .certificate(Certificate::new("web").covers("shop.example.com"))
            .serves(VirtualHost::new("shop.example.com").route(path, grafana.pages())),
    );
    cluster
}
