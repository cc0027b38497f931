//! The smallest clusters that the rules of `alertmanager` refuse.

use super::site::{DATA, NODES, data, empty, hosts, images};
use super::sketch::Sketch;
use lurus_spec::component::{EndpointRef, Reach};
use lurus_spec::model::ImagePin;
use lurus_spec::prelude::*;

/// Two receivers of one name, and one that is called as the receiver of what nobody wants to hear.
pub(crate) fn l1131() -> Cluster {
    let mut cluster = empty();
    let webhook = |name: &'static str| Receiver::webhook(name, "https://chat.example.com/hooks/1");
    let alertmanager = cluster.add(
        Alertmanager::new("alertmanager")
            .on(NODES)
            .receiver(webhook("team"))
            .receiver(webhook("oncall"))
            .receiver(webhook("team").from(Severity::Critical))
            .receiver(webhook("nobody")),
    );
    cluster.add(
        Prometheus::new("prometheus")
            .on(NODES)
            .alertmanager(&alertmanager),
    );
    cluster
}

/// A chat that the pinned Alertmanager does not know yet, and a webhook whose errors it does not outlive.
pub(crate) fn l1132() -> Cluster {
    let mut images = images();
    images.retain(|pin| pin.name.as_str() != "alertmanager");
    let old = image!("prom/alertmanager:v0.26.0");
    images.push(ImagePin::new(name!("alertmanager"), old));
    let inventory = Inventory::new(vec![data()], hosts(), images);
    let mut cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    let alertmanager = cluster.add(
        Alertmanager::new("alertmanager")
            .on(NODES)
            .receiver(Receiver::slack("oncall"))
            .receiver(Receiver::teams("team"))
            .receiver(Receiver::webhook("log", "https://log.example.com/").token()),
    );
    cluster.add(
        Prometheus::new("prometheus")
            .on(NODES)
            .alertmanager(&alertmanager),
    );
    cluster
}

/// Webhooks to chats: one to which Alertmanager writes by itself, one with two ways, and one that needs a bridge.
pub(crate) fn l1133() -> Cluster {
    let mut cluster = empty();
    let slack = Receiver::webhook("oncall", "https://hooks.slack.com/services/");
    let wecom = Receiver::webhook("ops", "https://qyapi.weixin.qq.com/cgi-bin/webhook/send");
    let dingtalk = Receiver::webhook("team", "https://oapi.dingtalk.com/robot/send");
    let alertmanager = cluster.add(
        Alertmanager::new("alertmanager")
            .on(NODES)
            .receiver(slack)
            .receiver(wecom)
            .receiver(dingtalk),
    );
    cluster.add(
        Prometheus::new("prometheus")
            .on(NODES)
            .alertmanager(&alertmanager),
    );
    cluster
}

/// A bridge with several instances, none of them beside one of the two members of Alertmanager.
pub(crate) fn l1134() -> Cluster {
    let mut cluster = empty();
    let bridge = cluster.add(
        Sketch::new("bridge")
            .on([NODES[1], NODES[2]])
            .port("http", 8060)
            .endpoint("http", Reach::Any),
    );
    let bridge = EndpointRef::new(&bridge, "http");
    let alertmanager = cluster.add(
        Alertmanager::new("alertmanager")
            .on([NODES[0], NODES[1]])
            .receiver(Receiver::bridge("ops", bridge, "/dingtalk/ops/send")),
    );
    cluster.add(
        Prometheus::new("prometheus")
            .on(NODES)
            .alertmanager(&alertmanager),
    );
    cluster
}

/// An Alertmanager that forgets in a day what it has to repeat after two.
pub(crate) fn l1135() -> Cluster {
    let mut cluster = empty();
    let alertmanager = cluster.add(
        Alertmanager::new("alertmanager")
            .on(NODES)
            .repeat_interval("2d")
            .retention("1d"),
    );
    cluster.add(
        Prometheus::new("prometheus")
            .on(NODES)
            .alertmanager(&alertmanager),
    );
    cluster
}

/// A Prometheus that cannot read a login from a file.
pub(crate) fn l1137() -> Cluster {
    let mut images = images();
    images.retain(|pin| pin.name.as_str() != "prometheus");
    let old = image!("prom/prometheus:v2.48.1");
    images.push(ImagePin::new(name!("prometheus"), old));
    let inventory = Inventory::new(vec![data()], hosts(), images);
    let mut cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(NODES));
    let prometheus = Prometheus::new("prometheus").on(NODES);
    cluster.add(prometheus.alertmanager(&alertmanager));
    cluster
}

fn two_clusters(heartbeat: impl Fn(&str) -> Receiver) -> Vec<Cluster> {
    Vec::from(["shop", "staging"].map(|name| {
        let host = NODES[usize::from(name == "staging")];
        let mut cluster = empty().disposable();
        cluster.name.value = name.parse().expect("a name");
        let alertmanager = Alertmanager::new("alertmanager").on([host]);
        let alertmanager = cluster.add(alertmanager.receiver(heartbeat(name)));
        let prometheus = Prometheus::new("prometheus").on([host]);
        cluster.add(prometheus.alertmanager(&alertmanager));
        cluster.omit(TargetFeature::Hosts, "local");
        cluster
    }))
}

/// Production and staging report to one check of a monitor.
pub(crate) fn l1136() -> Vec<Cluster> {
    two_clusters(|_| Receiver::heartbeat("monitor", "https://monitor.example.com/ping/4711"))
}

#[test]
fn a_token_or_a_url_for_each_cluster_tells_heartbeats_apart() {
    let url = "https://monitor.example.com/ping/";
    for clusters in [
        two_clusters(|_| Receiver::heartbeat("monitor", url).token()),
        two_clusters(|name| Receiver::heartbeat("monitor", format!("{url}{name}"))),
        two_clusters(|_| Receiver::webhook("team", url)),
    ] {
        let (report, _) = lurus_spec::check::check_against_earlier(&clusters[1], &clusters[..1]);
        assert!(!report.has_errors(), "{report:#?}");
    }
}
