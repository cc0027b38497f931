//! What is accepted is not said, and nothing else is hidden with it.

use super::site::{DATA, NODES, data, hosts, images};
use lurus_spec::literal::DiskKind;
use lurus_spec::prelude::*;

use crate::compiled::{compiled, found};

/// Two stores that wait for slow disks, described like this.
fn slow(described: impl FnOnce(&mut Cluster, [Etcd; 2])) -> Cluster {
    let hosts = hosts()
        .into_iter()
        .map(|host| host.disk_kind(DiskKind::Hdd));
    let inventory = Inventory::new(vec![data()], hosts.collect(), images());
    let mut cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    // Both have all their places in common, as what one function describes.
    let stores = [("one", 2379), ("two", 2479)].map(|(name, port)| {
        Etcd::new(name)
            .on(NODES)
            .client_port(port)
            .tls_peer_port(port + 1)
            .metrics_port(port + 2)
    });
    described(&mut cluster, stores);
    cluster
}

fn titles(cluster: &Cluster) -> Vec<String> {
    let warnings = compiled(cluster).warnings.into_iter();
    warnings.map(|finding| finding.title).collect()
}

#[test]
fn a_warning_is_accepted_where_its_component_is_described() {
    let none = slow(|cluster, stores| {
        for store in stores {
            cluster.add(store);
        }
    });
    assert_eq!(titles(&none).len(), 2);
    let one = slow(|cluster, [one, two]| {
        cluster.add(one.accept("L0511", "a test site"));
        cluster.add(two);
    });
    assert_eq!(
        titles(&one),
        ["`two` needs fast fsync, but has a slow disk on node-1, node-2 and node-3"]
    );
    let accepted = compiled(&one).accepted;
    assert_eq!(accepted.len(), 1);
    assert_eq!(accepted[0].accepted.reason, "a test site");
    assert_eq!(accepted[0].warnings.warnings(), 1);
    let all = slow(|cluster, stores| {
        for store in stores {
            cluster.add(store);
        }
        cluster.accept("L0511", "a test site");
    });
    assert!(titles(&all).is_empty());
    assert_eq!(compiled(&all).accepted[0].warnings.warnings(), 2);
}

#[test]
fn whoever_reviews_the_description_reads_the_reason() {
    let cluster = slow(|cluster, [one, _]| {
        cluster.add(one.accept("L0511", "a \"test\"\n  site"));
    });
    let record = compiled(&cluster).record.to_string();
    let line = r#"component one accept = "L0511: a \"test\" site""#;
    assert!(record.lines().any(|said| said == line), "{record}");
}

#[test]
fn an_error_is_said_all_the_same() {
    let cluster = slow(|cluster, [one, two]| {
        cluster.accept("L0301", "they take turns");
        cluster.accept("L0511", "a test site");
        cluster.add(one.client_port(2379));
        cluster.add(two.client_port(2379));
    });
    // Both want one port.
    let report = found(&cluster);
    assert_eq!((report.errors(), report.warnings()), (1, 0));
    let mut labels = report.iter().flat_map(|finding| &finding.labels);
    assert!(labels.any(|label| label.text == "an error cannot be accepted"));
}
