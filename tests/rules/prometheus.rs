//! The smallest clusters that the rules of `prometheus` refuse.

use super::collected::prometheus;
use super::site::{NODE_1, NODES, empty};
use lurus_spec::model::RuleFile;
use lurus_spec::prelude::*;

/// A Prometheus that waits longer for a target than until it asks again.
pub(crate) fn l1108() -> Cluster {
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster)
        .scrape_interval("20s")
        .scrape_timeout("30s");
    cluster.add(prometheus);
    cluster
}

/// An interval that is too long for the alerts of components, and alerts of a team that may fire after one evaluation.
pub(crate) fn l1109() -> Cluster {
    let mut cluster = empty();
    let file = RuleFile::new("tests/rules/l1109.yml", include_str!("l1109.yml"));
    let prometheus = prometheus(&mut cluster)
        .scrape_interval("45s")
        .rule_files([file]);
    cluster.add(prometheus);
    cluster
}

/// An Alertmanager that a Prometheus was not told of.
pub(crate) fn l1110() -> Cluster {
    let mut cluster = empty();
    cluster.add(Alertmanager::new("alertmanager").on(NODES));
    cluster.add(Prometheus::new("prometheus").on(NODES));
    cluster
}

/// Rules that are given to a Prometheus which has aggregates only.
pub(crate) fn l1111() -> Cluster {
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster);
    let collecting = cluster.add(prometheus);
    let file = RuleFile::new("spec/rules/team.yml", "groups: []\n");
    cluster.add(
        Prometheus::new("overview")
            .on([NODE_1])
            .port(9091)
            .federating(&collecting)
            .rule_files([file]),
    );
    cluster
}

/// 200 instances with metrics, and the default memory.
pub(crate) fn l1112() -> Cluster {
    let mut cluster = super::site::sized(32, size!("128GiB"), size!("2TiB"));
    let alerts = Alertmanager::new("alerts").receiver(Receiver::slack("oncall"));
    let alerts = cluster.add(alerts.on(NODES));
    cluster.add(
        Prometheus::new("prometheus")
            .on(NODES)
            .alertmanager(&alerts),
    );
    for (name, port) in [("api", 10_000), ("web", 11_000), ("admin", 12_000)] {
        let service = super::edge::service(name, port).replicas(22);
        cluster.add(service.env("PORT", Own::port("http")).metrics("/metrics"));
    }
    cluster
}
