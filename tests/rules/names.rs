//! The smallest clusters that the rules of `names` refuse.

use super::site::{NODES, empty};
use super::sketch::Sketch;
use lurus_spec::prelude::*;

/// Two components of one name, and one whose name begins with a digit.
pub(crate) fn l0101() -> Cluster {
    let mut cluster = empty();
    cluster.add(Sketch::new("queue").on(NODES));
    cluster.add(Sketch::new("queue").on(NODES));
    cluster.add(Sketch::new("3scale").on(NODES));
    // Its members are called as the first member of `cache` is.
    cluster.add(Sketch::new("cache").on(NODES));
    cluster.add(Sketch::new("store").on(NODES).declaring(|declaration| {
        declaration.groups[0].members[0].name = name!("cache-1");
    }));
    cluster
}

/// Texts that are of no type, given to setters that take texts. Two of them may be secrets.
pub(crate) fn l0102() -> Cluster {
    let mut cluster = empty();
    cluster.secret("API_TOKEN");
    cluster.add(
        Nats::new("nats")
            .on(NODES)
            .memory("a lot")
            .client_port(0)
            .stream(Stream::new("EVENTS").max_bytes("1\n")),
    );
    cluster.add(
        Service::new("web", ImageRef::new("app"))
            .on(NODES)
            .env("JWT_KEY", "-----BEGIN PRIVATE KEY-----\r\nhunter2")
            .reaches("app:hunter2@example.com", 443),
    );
    cluster
}

/// A second migration. The memory may be overridden, and the same value drops nothing.
pub(crate) fn l0118() -> Cluster {
    let mut cluster = empty();
    let web = Service::new("web", ImageRef::new("app"))
        .on(NODES)
        .memory("1GiB")
        .setup(["shop", "create-owner"])
        .migrate(["shop", "migrate"]);
    cluster.add(
        web.memory("512MiB")
            .setup(["shop", "create-owner"])
            .migrate(["shop", "load-fixtures"]),
    );
    cluster
}
