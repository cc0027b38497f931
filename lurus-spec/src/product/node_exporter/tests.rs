//! Tests of the node exporter.

use crate::component::Cluster;
use crate::fixture::{
    DATA, NODES, cluster, on_single_host, plan, services_text, with_images, with_pods_target,
};
use crate::prelude::{Encryption, Redis};
use crate::product::node_exporter::NodeExporter;
use crate::targets::TARGETS;
use crate::targets::{CertificateHolder, holders};

#[test]
fn it_sees_its_host_and_can_change_nothing() {
    let mut cluster = cluster();
    cluster.add(NodeExporter::new("hosts").on(NODES));
    let started_as = services_text(&cluster, "node-2");
    assert!(started_as.contains("\"/:/host:ro,rslave\""), "{started_as}");
    assert!(
        started_as.contains("--web.listen-address=10.0.1.12:9100"),
        "{started_as}"
    );
    // A dollar sign of an expression is no variable.
    assert!(started_as.contains("tracefs)$$\""), "{started_as}");
}

#[test]
fn it_reads_what_disks_are_where_it_can() {
    let flags = |tag: &str| {
        let image = format!("prom/node-exporter:{tag}");
        let site = with_images(&[("node-exporter", image.as_str())]);
        let mut cluster = on_single_host(Cluster::new("test", site).network(DATA).trusts(DATA));
        cluster.add(NodeExporter::new("node-exporter").on(NODES));
        services_text(&cluster, "node-1")
    };
    let flag = "--path.udev.data=/host/run/udev/data";
    assert!(flags("v1.4.0").contains(flag));
    assert!(!flags("v1.3.1").contains(flag));
}

#[test]
fn it_tells_when_the_certificates_of_members_end_on_every_target() {
    let described = |state| {
        let mut cluster = with_pods_target(cluster()).encryption(state);
        cluster.add(NodeExporter::new("hosts").on(NODES));
        cluster.add(Redis::new("cache").on([NODES[0]]));
        cluster
    };
    for (state, expected) in [(Encryption::Off, 0), (Encryption::Offered, 1)] {
        let cluster = described(state);
        let tells = [0, 1, 2].map(|at| {
            let plan = plan(&cluster, TARGETS[at].name());
            usize::from(
                holders(TARGETS[at], &plan)
                    .iter()
                    .any(CertificateHolder::exports_metrics),
            )
        });
        // Hosts read the files themselves.
        assert_eq!(tells, [0, expected, expected]);
    }
}
