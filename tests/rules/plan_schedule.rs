//! The smallest clusters that the rules of `plan_schedule` refuse.

use super::lowered;
use super::site::{NODE_1, NODES, empty};
use lurus_spec::plan::Plan;
use lurus_spec::prelude::*;

/// A service and copies at an hour that the last Sunday of March does not have in Berlin.
pub(crate) fn l1011() -> Plan {
    let mut cluster = empty();
    let nats = cluster.add(Nats::new("nats").on(NODES));
    cluster.add(
        Backups::new("backups")
            .on([NODE_1])
            .image(ImageRef::new("patroni"))
            .passphrase_stored("the safe of the operations team")
            .of(&nats)
            .schedule("02:30 Europe/Berlin"),
    );
    cluster.add(
        Service::new("report", ImageRef::new("app"))
            .on([NODE_1])
            .schedule("02:00 Europe/Berlin"),
    );
    lowered::of(&cluster)
}
