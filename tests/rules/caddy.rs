//! The smallest clusters that the rules of `caddy` refuse.

use super::edge;
use super::site::NODES;
use lurus_spec::prelude::*;

/// A route of Caddy to something that speaks no HTTP.
pub(crate) fn l1244() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Caddy::new("caddy")
            .on(NODES)
            .with(Route::new("/", edge::db())),
    );
    cluster
}

/// A path of Caddy with two routes, which differ in nothing but case.
pub(crate) fn l1245() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Caddy::new("caddy")
            .on(NODES)
            .with(Route::new("/v1/", edge::api()))
            .with(Route::new("/V1/", edge::api())),
    );
    cluster
}

/// A Caddy that gives up before its service does, also when it stops.
pub(crate) fn l1246() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Caddy::new("caddy")
            .on(NODES)
            .timeout("60s")
            .drain("30s")
            .with(Route::new("/", edge::api()))
            .with(Route::new("/v1/", edge::api()).timeout("30s")),
    );
    cluster
}

/// A Caddy without routes.
pub(crate) fn l1247() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(Caddy::new("caddy").on(NODES));
    cluster
}

/// Caddys that take less than their edge lets through, and one that counts nothing.
pub(crate) fn l1249() -> Cluster {
    let mut cluster = edge::cluster();
    let small = cluster.add(
        Caddy::new("small")
            .on(NODES)
            .max_body("1MiB")
            .with(Route::new("/", edge::api())),
    );
    let default = cluster.add(
        Caddy::new("default")
            .on(NODES)
            .port(8090)
            .metrics_port(9190)
            .with(Route::new("/", edge::api())),
    );
    cluster.add(
        Caddy::new("boundless")
            .on(NODES)
            .port(8100)
            .metrics_port(9200)
            .max_body("0B")
            .with(Route::new("/", edge::api())),
    );
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .serves(VirtualHost::new("api.lurus.cn").route("/", small.http())),
    );
    cluster.add(
        Nginx::new("other")
            .on(NODES)
            .http_port(8000)
            .https_port(8443)
            .status_port(8082)
            .max_body("0B")
            .certificate(edge::certificate())
            .serves(VirtualHost::new("ai.lurus.cn").route("/", default.http())),
    );
    cluster
}

/// A Caddy that asks for a certificate on each of its hosts.
pub(crate) fn l1250() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Caddy::new("caddy")
            .on(NODES)
            .domain("shop.example.com")
            .with(Route::new("/", edge::api())),
    );
    cluster
}

/// Options of an edge on a Caddy that is none, headers that it drops, and a name that is both served and redirected.
pub(crate) fn l1251() -> Cluster {
    let mut cluster = edge::cluster();
    let inner = cluster.add(
        Caddy::new("inner")
            .on([NODES[0]])
            .behind("198.51.100.0/24")
            .with(Route::new("/", edge::api())),
    );
    cluster.add(
        Nginx::new("nginx")
            .on([NODES[0]])
            .underscores_in_headers()
            .certificate(edge::certificate())
            .serves(VirtualHost::new("api.lurus.cn").route("/", inner.http())),
    );
    cluster.add(
        Caddy::new("outer")
            .on([NODES[1]])
            .domain("shop.example.com")
            .redirect("shop.example.com", "www.example.com")
            .with(Route::new("/", edge::api())),
    );
    cluster
}
