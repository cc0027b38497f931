//! The smallest clusters that the rules about typed text and addresses refuse.

use super::site::{NODE_1, NODE_2, NODES, empty};
use lurus_spec::prelude::*;

fn service(name: &str) -> Service {
    Service::new(name, ImageRef::new("app")).on(NODES)
}

/// A host without its port, and a path after two URLs.
pub(crate) fn l0420() -> Cluster {
    let mut cluster = empty();
    let cache = cluster.add(Redis::new("cache").on([NODE_1]));
    let api = cluster.add(service("api").on([NODE_1, NODE_2]).port("http", 7100));
    cluster.add(service("web").env("CACHE_HOST", cache.host()));
    cluster.add(service("worker").env("ORDERS", api.url() + "/orders"));
    cluster
}

/// `format!` with a password, and with the name of a secret.
pub(crate) fn l1252() -> Cluster {
    let mut cluster = empty();
    let cache = cluster.add(Redis::new("cache").on([NODE_1]));
    cluster.secret("mail-token");
    cluster.add(service("web").env("LOGIN", format!("web/{}", cache.password())));
    cluster.add(service("worker").env("MAIL", format!("Bearer {}", secret!("mail-token"))));
    cluster
}

/// A default for a variable, and two commands in one.
pub(crate) fn l1253() -> Cluster {
    let mut cluster = empty();
    cluster.add(service("web").env("LOG_LEVEL", "${LOG_LEVEL:-info}"));
    cluster.add(service("worker").command(["prepare", "&&", "work"]));
    cluster
}

/// A heap of twice the default limit.
pub(crate) fn l1254() -> Cluster {
    let mut cluster = empty();
    cluster.add(service("web").env("JAVA_OPTS", "-Xmx512m"));
    cluster
}

/// A name that only the office knows.
pub(crate) fn l1255() -> Cluster {
    let mut cluster = empty();
    let web = cluster.add(service("web").port("http", 8000));
    let edge = Caddy::new("edge").on([NODE_1]).domain("wiki.internal");
    cluster.add(edge.with(Route::new("/", web.http())));
    cluster
}
