//! A route `/api/` takes `/api` too, which opens nothing that `/api/` keeps closed.

use lurus_spec::component::EndpointRef;

use super::*;

/// Two services, whose ports tell them apart.
fn services() -> (Cluster, EndpointRef, EndpointRef) {
    let mut cluster = empty();
    let web = cluster.add(service("web").on([NODE_2]).port("http", 8000));
    let api = cluster.add(service("api").on([NODE_2]).port("http", 8001));
    (cluster, web.http(), api.http())
}

#[track_caller]
fn assert_answers(network: &Network, expected: &[(&str, &str)]) {
    network.wait_for(
        "8000 GET /echo",
        CLIENT,
        EDGE,
        &["https://shop.localhost/echo"],
    );
    for (path, answer) in expected {
        let url = format!("https://{NAME}{path}");
        // Over HTTP/2, a refusal before the body has arrived ends with RST_STREAM, and curl 7 then drops the response.
        let post = ["--http1.1", "--data", "a=b", &url];
        assert_eq!(network.fetch(CLIENT, EDGE, &post), *answer, "{path}");
    }
}

const FORWARDED_PATHS: [(&str, &str); 4] = [
    ("/echo-api?a=b%20c", "8001 POST /echo-api?a=b%20c"),
    ("/echo-api/", "8001 POST /echo-api/"),
    ("/echo-api/x", "8001 POST /echo-api/x"),
    ("/echo-apis", "8000 POST /echo-apis"),
];

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_passes_the_bare_path_on_under_the_rules_of_its_route() {
    let (mut cluster, web, api) = services();
    let route = |path: &str| Route::new(path, api.clone());
    let site = VirtualHost::new(NAME)
        .route("/", web.clone())
        .with(route("/echo-api/"))
        .with(route("/echo-listed/").directive("allow 192.0.2.0/24; deny all;"))
        .with(route("/echo-read/").directive("limit_except GET { deny all; }"))
        .with(route("/echo-internal/").directive("internal;"))
        .with(route("/echo-denied/"))
        .deny("/echo-denied/")
        .with(route("/echo-pattern/"))
        .directive("location ~ ^/echo-pattern/.*x?$ { deny all; }")
        .with(route("/echo-own/"))
        .directive("location = /echo-own { return 204; }")
        .with(route("/echo-both/"))
        .route("/echo-both", web);
    let closed = VirtualHost::new("www.shop.localhost").with(route("/echo-api/"));
    let certificate = Certificate::new("shop")
        .covers(NAME)
        .covers("www.shop.localhost");
    let edge = Nginx::new("edge").on([NODE_1]).certificate(certificate);
    cluster.add(edge.serves(site).serves(closed.maintenance("Soon")));
    let mut network = Network::new();
    network.start_nginx(&pinned_image("nginx"), &compiled(&cluster));
    assert_answers(&network, &FORWARDED_PATHS);
    assert_answers(
        &network,
        &[
            ("/echo-listed", "403"),
            ("/echo-read", "403"),
            ("/echo-internal", "404"),
            ("/echo-denied", "404"),
            ("/echo-pattern", "403"),
            ("/echo-own", "204"),
            ("/echo-both", "8000 POST /echo-both"),
        ],
    );
    assert_eq!(
        network.fetch(CLIENT, EDGE, &["https://www.shop.localhost/echo-api"]),
        "503"
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn caddy_passes_the_bare_path_on_as_the_edge_and_behind_nginx() {
    for is_edge in [true, false] {
        let (mut cluster, web, api) = services();
        let caddy = Caddy::new("caddy")
            .on([NODE_1])
            .with(Route::new("/", web))
            .with(Route::new("/echo-api/", api.clone()))
            .with(Route::new("/echo-denied/", api));
        let mut network = Network::new();
        if is_edge {
            cluster.add(caddy.domain(NAME).deny("/echo-denied/"));
        } else {
            let caddy = cluster.add(caddy);
            let site = VirtualHost::new(NAME)
                .route("/", caddy.http())
                .deny("/echo-denied/");
            let edge = Nginx::new("edge").on([NODE_1]).serves(site);
            cluster.add(edge.certificate(Certificate::new("shop").covers(NAME)));
            network.start_nginx(&pinned_image("nginx"), &compiled(&cluster));
        }
        network.start_caddy(&pinned_image("caddy"), &compiled(&cluster), 1);
        assert_answers(&network, &FORWARDED_PATHS);
        assert_answers(&network, &[("/echo-denied", "404")]);
    }
}
