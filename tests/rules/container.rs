//! The smallest clusters that the rules about a service's container refuse.

use lurus_spec::prelude::*;

use super::site::{NODES, empty};

/// Settings that lack what they refer to, and limits that cannot hold.
pub(crate) fn l1270() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .user(1000)
            .drops_to_user(33)
            .migrate_entrypoint(["python"])
            .udp("calls")
            .fill("@NAME@", "shop")
            .probe_retries(5)
            .pids_limit(0)
            .writes_up_to("/tmp", "1GiB"),
    );
    cluster
}

/// A service with Docker's socket.
pub(crate) fn l1271() -> Cluster {
    let mut cluster = empty();
    cluster.add(
        Service::new("worker", ImageRef::new("app"))
            .on(NODES)
            .host_path("/var/run/docker.sock", "/var/run/docker.sock"),
    );
    cluster
}
