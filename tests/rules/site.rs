//! A small site: three hosts in three zones, one network, an image of every product.

use lurus_spec::literal::DiskKind;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;
use lurus_spec::product::etcd::EtcdRef;
use lurus_spec::{cidr, host_name, ip, name, size};

pub(crate) const NODE_1: HostRef = HostRef::new("node-1");
pub(crate) const NODE_2: HostRef = HostRef::new("node-2");
pub(crate) const NODE_3: HostRef = HostRef::new("node-3");
pub(crate) const NODES: [HostRef; 3] = [NODE_1, NODE_2, NODE_3];
pub(crate) const DATA: NetworkRef = NetworkRef::new("data");

/// A cluster without components, which no rule refuses.
#[track_caller]
pub(crate) fn empty() -> Cluster {
    Cluster::new("test", inventory())
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off)
}

/// Adds an etcd that runs without certificates, as in the first pass of an upgrade.
pub(crate) fn plaintext_etcd(cluster: &mut Cluster, host: HostRef) -> EtcdRef {
    let etcd = cluster.add(Etcd::new("etcd").on([host]));
    cluster.accept("L0709", "only the test reaches it");
    cluster.encryption_of(&etcd, Encryption::Off);
    cluster.is_variant = true;
    etcd
}

pub(crate) fn inventory() -> Inventory {
    Inventory::new(vec![data()], hosts(), images())
}

pub(crate) fn data() -> Network {
    Network::new(name!("data"), cidr!("10.0.1.0/24"), ip!("10.0.1.1"))
}

pub(crate) fn hosts() -> Vec<Host> {
    vec![
        Host::new(host_name!("node-1"), 4, size!("16GiB"), size!("100GiB"))
            .at(name!("data"), ip!("10.0.1.11"))
            .disk_kind(DiskKind::Ssd)
            .zone(name!("a")),
        Host::new(host_name!("node-2"), 4, size!("16GiB"), size!("100GiB"))
            .at(name!("data"), ip!("10.0.1.12"))
            .disk_kind(DiskKind::Ssd)
            .zone(name!("b")),
        Host::new(host_name!("node-3"), 4, size!("16GiB"), size!("100GiB"))
            .at(name!("data"), ip!("10.0.1.13"))
            .disk_kind(DiskKind::Ssd)
            .zone(name!("c")),
    ]
}

/// Each is found at its line of the list, as findings underline it.
pub(crate) fn images() -> Vec<ImagePin> {
    let lines = include_str!("../../lurus-spec/src/fixture/images.toml").lines();
    let pins = (1..).zip(lines).filter_map(|(line, text)| {
        let (name, image) = text.split_once(" = ")?;
        let column = u32::try_from(name.len()).ok()? + 4;
        let image = image.trim_matches('"').parse().expect("an image");
        let pin = ImagePin::new(name.parse().expect("a name"), image);
        Some(ImagePin {
            origin: lurus_spec::report::Origin::at(
                "lurus-spec/src/fixture/images.toml",
                line,
                column,
            ),
            ..pin
        })
    });
    pins.collect()
}

/// [`empty`] with these images too, and with pgBackRest, which backups need.
#[track_caller]
pub(crate) fn ready_for_backups(more: impl IntoIterator<Item = ImagePin>) -> Cluster {
    let patroni = ImagePin::new(
        name!("patroni"),
        image!("ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1"),
    );
    let others = images().into_iter().filter(|pin| pin.name != patroni.name);
    let images = others.chain([patroni.clone()]).chain(more).collect();
    let inventory = Inventory::new(vec![data()], hosts(), images);
    Cluster::new("test", inventory)
        .network(DATA)
        .trusts(DATA)
        .encryption(Encryption::Off)
}

/// [`ready_for_backups`] on hosts of another size.
#[track_caller]
pub(crate) fn sized(cores: u32, memory: Size, disk: Size) -> Cluster {
    let hosts = hosts().into_iter().map(|host| Host {
        cores,
        memory,
        disk,
        ..host
    });
    let mut cluster = ready_for_backups([]);
    let images = cluster.inventory.images().to_vec();
    cluster.inventory = Inventory::new(vec![data()], hosts.collect(), images);
    cluster
}
