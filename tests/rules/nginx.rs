//! The smallest clusters that the rules of `nginx` refuse.

use super::edge;
use super::site::NODES;
use lurus_spec::prelude::*;

/// A route to a database.
pub(crate) fn l1230() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .serves(VirtualHost::new("db.lurus.cn").route("/", edge::db())),
    );
    cluster
}

/// A name with two virtual hosts, and a path with two routes.
pub(crate) fn l1231() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .serves(VirtualHost::new("api.lurus.cn").route("/", edge::api()))
            .serves(VirtualHost::new("api.lurus.cn").route("/v1/", edge::api()))
            .serves(
                VirtualHost::new("ai.lurus.cn")
                    .route("/v1/", edge::api())
                    .route("/v1/", edge::api()),
            ),
    );
    cluster
}

/// A route, and an edge, that wait less than the service takes, also when it stops.
pub(crate) fn l1232() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .timeout("60s")
            .drain("30s")
            .certificate(edge::certificate())
            .serves(
                VirtualHost::new("api.lurus.cn")
                    .with(Route::new("/v1/", edge::api()).timeout("4m"))
                    .route("/", edge::api()),
            ),
    );
    cluster
}

/// A name two labels below a star, and a certificate that nobody uses.
pub(crate) fn l1233() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .certificate(Certificate::new("old").covers("lurus.com"))
            .serves(VirtualHost::new("api.lurus.cn").route("/", edge::api()))
            .serves(VirtualHost::new("v1.api.lurus.cn").route("/", edge::api())),
    );
    cluster
}

/// An edge without a certificate.
pub(crate) fn l1234() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .serves(VirtualHost::new("api.lurus.cn").route("/", edge::api())),
    );
    cluster
}

/// A name without routes, and an edge without names.
pub(crate) fn l1235() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .serves(VirtualHost::new("api.lurus.cn")),
    );
    cluster.add(
        Nginx::new("idle")
            .on(NODES)
            .http_port(8080)
            .https_port(8443)
            .status_port(8082),
    );
    cluster
}

/// An edge with less memory than the largest body needs that it keeps.
pub(crate) fn l1236() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .buffer_in_memory()
            .memory("512MiB")
            .max_body("1GiB")
            .certificate(edge::certificate())
            .serves(
                VirtualHost::new("api.lurus.cn").with(Route::new("/", edge::api()).streaming()),
            ),
    );
    cluster
}

/// The PROXY protocol without a proxy, a proxy that the firewall keeps out, and everyone as a proxy.
pub(crate) fn l1237() -> Cluster {
    let mut cluster = edge::cluster();
    let nginx = |name: &str, host| {
        Nginx::new(name)
            .on([host])
            .certificate(edge::certificate())
            .serves(VirtualHost::new("api.lurus.cn").route("/", edge::api()))
    };
    cluster.add(nginx("unnamed", NODES[0]).proxy_protocol());
    cluster.add(
        nginx("closed", NODES[1])
            .open_to("10.9.0.0/16")
            .behind("198.51.100.0/24"),
    );
    cluster.add(nginx("trusting", NODES[2]).behind("0.0.0.0/0"));
    cluster
}

/// A name with both a redirect and a route, and two names that redirect to each other.
pub(crate) fn l1238() -> Cluster {
    let mut cluster = edge::cluster();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .serves(
                VirtualHost::new("api.lurus.cn")
                    .route("/", edge::api())
                    .redirects_to("api.example.com"),
            )
            .serves(VirtualHost::new("www.lurus.cn").redirects_to("shop.lurus.cn"))
            .serves(VirtualHost::new("shop.lurus.cn").redirects_to("www.lurus.cn")),
    );
    cluster
}

/// A sticky route to a Caddy that spreads its requests.
pub(crate) fn l1239() -> Cluster {
    let mut cluster = edge::cluster();
    let caddy = Caddy::new("caddy").on(NODES);
    let caddy = cluster.add(caddy.with(Route::new("/", edge::api())));
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .serves(VirtualHost::new("api.lurus.cn").with(Route::new("/", caddy.http()).sticky())),
    );
    cluster
}

pub(crate) fn l1256() -> Cluster {
    let mut cluster = edge::cluster();
    let certificate = Certificate::new("web")
        .covers("*.lurus.cn")
        .covers("shop.internal")
        .covers("lurus.cn");
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .acme(certificate)
            .http_port(8080)
            .serves(VirtualHost::new("shop.internal").route("/", edge::api())),
    );
    cluster
}

/// Prometheus for everybody. With a password it is fine.
pub(crate) fn l0707() -> Cluster {
    let mut cluster = super::site::empty();
    let metrics = Prometheus::new("metrics").accept("L1110", "it has no alerts");
    let metrics = cluster.add(metrics.on(NODES));
    let host = |name| VirtualHost::new(name).route("/", metrics.servers());
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .serves(VirtualHost::new("metrics.lurus.cn").route("/", metrics.servers()))
            .serves(host("team.lurus.cn").basic_auth("team")),
    );
    cluster
}

/// A directive that has an option, and one that the `http` block has. A virtual host may override that one.
pub(crate) fn l1257() -> Cluster {
    let mut cluster = edge::cluster();
    let host = VirtualHost::new("api.lurus.cn").route("/", edge::api());
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .certificate(edge::certificate())
            .directive("gzip on;")
            .directive("worker_processes 8;")
            .directive("proxy_buffers 16 8k;")
            .serves(host.directive("proxy_buffers 16 8k;")),
    );
    cluster
}

fn serving(nginx: Nginx, host: impl FnOnce(VirtualHost) -> VirtualHost) -> Cluster {
    let mut cluster = edge::cluster();
    let host = host(VirtualHost::new("api.lurus.cn").route("/", edge::api()));
    cluster.add(
        nginx
            .on(NODES)
            .certificate(edge::certificate())
            .serves(host),
    );
    cluster
}

/// A rate limit in a `location` that has no service.
pub(crate) fn l1258() -> Cluster {
    serving(Nginx::new("nginx"), |host| {
        host.directive("location /login { limit_req zone=logins; }")
    })
}

/// A webhook below a guarded route, which relied on an acceptance.
pub(crate) fn l1259() -> Cluster {
    let admin = Route::new("/admin/", edge::api()).basic_auth("team");
    let mut cluster = serving(Nginx::new("nginx"), |host| {
        host.with(admin).route("/admin/hooks/", edge::api())
    });
    cluster.accept("L1259", "the webhook checks its signature");
    cluster
}

/// A variable in a header.
pub(crate) fn l1260() -> Cluster {
    serving(Nginx::new("nginx"), |host| {
        host.header("Access-Control-Allow-Origin", "$http_origin")
    })
}

/// A large access log in memory, and one on the container's output.
pub(crate) fn l1261() -> Cluster {
    serving(
        Nginx::new("nginx").buffer_in_memory().access_log("1GiB"),
        |host| host.directive("access_log /dev/stdout;"),
    )
}

/// A list without its end, one in the wrong order, and a password file that the container lacks.
pub(crate) fn l1262() -> Cluster {
    let route = |path| Route::new(path, edge::api());
    let login = "auth_basic admin; auth_basic_user_file /etc/nginx/.htpasswd;";
    serving(Nginx::new("nginx"), |host| {
        host.with(route("/admin").directive("allow 192.0.2.0/24;"))
            .with(route("/jobs").directive("deny all; allow 192.0.2.0/24;"))
            .with(route("/stats").directive(login))
    })
}

/// A second name without the password of `/admin/`.
pub(crate) fn l1263() -> Cluster {
    let www = VirtualHost::new("www.lurus.cn").route("/", edge::api());
    serving(Nginx::new("nginx").serves(www), |host| {
        host.with(Route::new("/admin/", edge::api()).basic_auth("team"))
    })
}

/// A password on a regular expression.
pub(crate) fn l1286() -> Cluster {
    let reports = Route::matching(r"^/reports/\d+$", edge::api()).basic_auth("team");
    serving(Nginx::new("nginx"), |host| host.with(reports))
}

/// The upstream of a service that has no route.
pub(crate) fn l1287() -> Cluster {
    serving(Nginx::new("nginx"), |host| {
        host.directive("location ~ /sync$ { proxy_pass http://worker.http; }")
    })
}
