//! The smallest clusters that the rules of `backups` refuse.

use super::site::{NODE_1, NODE_2, NODES, empty};
use super::sketch::Sketch;
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;

/// Backups without a mistake, in an image that nothing has to build.
#[track_caller]
fn sound() -> Backups {
    Backups::new("backups")
        .on([NODE_1])
        .image(ImageRef::new("patroni"))
        .passphrase_stored("the safe of the operations team")
}

/// A cluster with something to copy.
#[track_caller]
fn of(backups: Backups) -> Cluster {
    let mut cluster = empty();
    let nats = cluster.add(Nats::new("nats").on(NODES));
    cluster.add(backups.of(&nats));
    cluster
}

/// Backups of a component without data, of one that was never added, and of nothing.
pub(crate) fn l1301() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Backups::new("idle")
            .on([NODE_2])
            .image(ImageRef::new("patroni"))
            .passphrase_stored("the safe of the operations team"),
    );
    let plain = cluster.add(Sketch::new("plain").on([NODE_2]));
    let elsewhere = Sketch::new("elsewhere").reference();
    cluster.add(sound().of(&plain).of(&elsewhere));
    cluster
}

/// A repository on two hosts.
pub(crate) fn l1302() -> Cluster {
    of(sound().on([NODE_1, NODE_2]))
}

/// A pass that is only in the cluster that it protects.
pub(crate) fn l1303() -> Cluster {
    of(Backups::new("backups")
        .on([NODE_1])
        .image(ImageRef::new("patroni")))
}

/// Two weeks of backups on a small disk.
pub(crate) fn l1304() -> Cluster {
    of(sound().disk("10GiB"))
}

/// A log that is sent every few seconds.
pub(crate) fn l1305() -> Cluster {
    of(sound().archives("5s"))
}

/// An image whose tag does not say that it has the program.
pub(crate) fn l1306() -> Cluster {
    of(Backups::new("backups")
        .on([NODE_1])
        .passphrase_stored("the safe of the operations team"))
}

/// A copy a year, which is not even kept for a day.
pub(crate) fn l1307() -> Cluster {
    of(sound().schedule("0 3 1 1 *").keep("0d"))
}

/// Copies that are due again before one of them can end.
pub(crate) fn l1308() -> Cluster {
    of(sound().schedule("every 1m"))
}

/// More data than a member is planned with.
pub(crate) fn l1309() -> Cluster {
    let mut cluster = super::site::sized(4, size!("16GiB"), size!("1TiB"));
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    cluster.add(sound().of(&pg).data("40GiB").disk("300GiB"));
    cluster
}

/// Backups that their own host can delete.
pub(crate) fn l1310() -> Cluster {
    of(sound().survives_break_in())
}

/// An off-site copy of an empty disk, with retention periods in the wrong units.
pub(crate) fn l1311() -> Cluster {
    of(sound()
        .s3(Bucket::new("https://s3.example.com", "backups"))
        .offsite(Bucket::new("https://s3.example.com", "offsite"))
        .offsite_keep("30m")
        .offsite_months(365))
}
