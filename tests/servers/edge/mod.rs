//! The generated Nginx and Caddy as the edge, with real requests: behind proxies, sticky sessions, gRPC, redirects and headers.

mod connections;
mod directives;
mod framework;
mod guards;
mod network;
mod options;
mod outages;
mod paths;
mod patterns;
mod routers;
mod under_load;

use std::collections::BTreeSet;
use std::process::Stdio;

use lurus_spec::prelude::*;

use crate::compiled::compiled;
use crate::rules::site::{NODE_1, NODE_2, NODE_3, NODES, empty};
use network::{Network, pinned_image};

const EDGE: &str = "10.0.1.11";
const PROXIES: &str = "198.51.100.0/24";
const PROXY: &str = "198.51.100.7";
const CLIENT: &str = "203.0.113.9";
/// Caddy signs certificates for such names itself.
const NAME: &str = "shop.localhost";
const HTTP: &str = "http://shop.localhost/";
const HTTPS: &str = "https://shop.localhost/";
/// What the backend says about a request of `CLIENT` over HTTPS.
const EXPECTED_ECHO: &str = "shop.localhost 203.0.113.9 https";
/// The pin of release 0.1.
const OLD_NGINX: &str = "nginx:1.26.2-alpine";

fn service(name: &str) -> Service {
    Service::new(name, ImageRef::new("app")).user(1000)
}

/// A cluster with two instances of a service and one of a gRPC server, and the routes to them.
fn site() -> (Cluster, [Route; 2]) {
    let mut cluster = empty();
    let web = cluster.add(service("web").on([NODE_2, NODE_3]).port("http", 8000));
    let calls = cluster.add(service("calls").on([NODE_2]).port("grpc", 50051));
    let routes = [
        Route::new("/", web.http()).sticky(),
        Route::new("/grpc.health.v1.Health/", calls.port("grpc")),
    ];
    (cluster, routes)
}

fn nginx(routes: impl IntoIterator<Item = Route>) -> Nginx {
    let certificate = Certificate::new("shop")
        .covers(NAME)
        .covers("www.shop.localhost");
    let host = routes
        .into_iter()
        .fold(VirtualHost::new(NAME), VirtualHost::with);
    let www = VirtualHost::new("www.shop.localhost").redirects_to(NAME);
    Nginx::new("edge")
        .on([NODE_1])
        .certificate(certificate)
        .serves(host)
        .serves(www)
}

fn with_nginx(image: &str, change: impl FnOnce(Nginx) -> Nginx) -> Network {
    let (mut cluster, routes) = site();
    cluster.add(change(nginx(routes)));
    cluster.inventory = crate::compiler::images::inventory(&[("nginx", image)]);
    let mut network = Network::new();
    network.start_nginx(image, &compiled(&cluster));
    network
}

fn with_caddy(change: impl FnOnce(Caddy) -> Caddy) -> Network {
    let (mut cluster, routes) = site();
    let caddy = Caddy::new("caddy").on([NODE_1]).domain(NAME);
    let caddy = routes.into_iter().fold(caddy, Caddy::with);
    cluster.add(change(caddy.redirect("www.shop.localhost", NAME)));
    let mut network = Network::new();
    network.start_caddy(&pinned_image("caddy"), &compiled(&cluster), 1);
    network
}

/// Each client stays at one instance, and the clients are spread. `ask` returns the instance that answers a client.
#[track_caller]
fn assert_sticky(ask: impl Fn(&str) -> String) {
    let instances = (20..36).map(|client| {
        let client = format!("203.0.113.{client}");
        let answers: BTreeSet<String> = (0..4).map(|_| ask(&client)).collect();
        assert_eq!(answers.len(), 1, "{client}: {answers:?}");
        answers
    });
    let instances: BTreeSet<String> = instances.flatten().collect();
    let are_instances = instances.iter().all(|one| one.starts_with("10.0.1."));
    assert!(instances.len() > 1 && are_instances, "{instances:?}");
}

fn assert_direct(network: &mut Network) {
    network.wait_for(
        EXPECTED_ECHO,
        CLIENT,
        EDGE,
        &["-H", "X-Forwarded-For: 192.0.2.1", HTTPS],
    );
    let redirect = "308 https://shop.localhost/a?b=c";
    network.wait_for(
        redirect,
        CLIENT,
        EDGE,
        &["https://www.shop.localhost/a?b=c"],
    );
    assert_sticky(|client| network.fetch(client, EDGE, &["https://shop.localhost/instance"]));
    let etcd = "etcd --data-dir /tmp/etcd --listen-client-urls http://10.0.1.12:50051 --advertise-client-urls http://10.0.1.12:50051";
    network.start(&pinned_image("etcd"), "", etcd);
    // An empty message. The answer is SERVING, and the status comes as a trailer.
    network.write("message", &[0; 5]);
    let call = [
        "--http2",
        "--dump-header",
        "-",
        "--data-binary",
        "@message",
        "-H",
        "Content-Type: application/grpc",
        "-H",
        "TE: trailers",
        "https://shop.localhost/grpc.health.v1.Health/Check",
    ];
    network.wait_for("\x08\x01", CLIENT, EDGE, &call);
    assert!(
        network
            .fetch(CLIENT, EDGE, &call)
            .contains("grpc-status: 0")
    );
}

fn assert_behind_a_cdn(network: &Network) {
    // The client wrote the first address itself, and a second proxy the last one.
    let chain = "X-Forwarded-For: 192.0.2.1, 203.0.113.9, 198.51.100.8";
    let reported = |url| ["-H", chain, "-H", "X-Forwarded-Proto: https", url];
    network.wait_for(EXPECTED_ECHO, PROXY, EDGE, &reported(HTTPS));
    assert_eq!(network.fetch(PROXY, EDGE, &reported(HTTP)), EXPECTED_ECHO);
    let without_name = [
        &["-H", "Host: shop.localhost"],
        &reported("https://10.0.1.11/")[..],
    ]
    .concat();
    assert_eq!(network.fetch(PROXY, EDGE, &without_name), EXPECTED_ECHO);
    let plain = network.fetch(PROXY, EDGE, &["-H", "X-Forwarded-Proto: http", HTTP]);
    assert!(plain.ends_with(HTTPS), "{plain}");
    let other = "203.0.113.66";
    assert_eq!(
        network.fetch(other, EDGE, &reported(HTTPS)),
        EXPECTED_ECHO.replace(CLIENT, other)
    );
    assert!(network.fetch(other, EDGE, &reported(HTTP)).ends_with(HTTPS));
    assert_sticky(|client| {
        let client = format!("X-Forwarded-For: {client}");
        network.fetch(
            PROXY,
            EDGE,
            &["-H", &client, "https://shop.localhost/instance"],
        )
    });
}

fn assert_behind_a_load_balancer(network: &mut Network) {
    network.start(
        &pinned_image("haproxy"),
        include_str!("haproxy.cfg"),
        "haproxy -f /etc/test.conf",
    );
    let forged = |url| {
        [
            "-H",
            "X-Forwarded-For: 192.0.2.1",
            "-H",
            "X-Forwarded-Proto: https",
            url,
        ]
    };
    network.wait_for(EXPECTED_ECHO, CLIENT, "203.0.113.201", &forged(HTTPS));
    assert!(
        network
            .fetch(CLIENT, "203.0.113.201", &forged(HTTP))
            .ends_with(HTTPS)
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_serves_clients_directly() {
    for image in [&pinned_image("nginx"), OLD_NGINX] {
        assert_direct(&mut with_nginx(image, |nginx| nginx));
    }
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_passes_on_the_port_large_cookies_and_underscores() {
    let network = with_nginx(&pinned_image("nginx"), |nginx| {
        nginx.https_port(8443).underscores_in_headers()
    });
    let cookie = format!("Cookie: all={}", "x".repeat(20_000));
    for version in ["--http1.1", "--http2"] {
        let request = [version, "-H", &cookie, "https://shop.localhost:8443/"];
        network.wait_for("shop.localhost:8443 ", CLIENT, EDGE, &request);
    }
    let token = [
        "-H",
        "api_access_token: 42",
        "https://shop.localhost:8443/token",
    ];
    assert_eq!(network.fetch(CLIENT, EDGE, &token), "42");
    let redirect = network.fetch(CLIENT, EDGE, &["https://www.shop.localhost:8443/"]);
    assert_eq!(redirect, "308 https://shop.localhost:8443/");
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_sees_and_limits_the_clients_of_a_cdn() {
    for image in [&pinned_image("nginx"), OLD_NGINX] {
        let network = with_nginx(image, |nginx| nginx.behind(PROXIES).client_requests(2));
        assert_behind_a_cdn(&network);
        let (busy, other) = (
            "X-Forwarded-For: 203.0.113.70",
            "X-Forwarded-For: 203.0.113.9",
        );
        let slow = || {
            let mut slow = network.request(
                PROXY,
                EDGE,
                &["--retry", "9", "-H", busy, "https://shop.localhost/slow"],
            );
            slow.stdout(Stdio::null()).spawn().expect("curl")
        };
        let running = [slow(), slow()];
        network.wait_for("429", PROXY, EDGE, &["-H", busy, HTTPS]);
        assert_eq!(
            network.fetch(PROXY, EDGE, &["-H", other, HTTPS]),
            EXPECTED_ECHO
        );
        for mut request in running {
            request
                .kill()
                .and_then(|()| request.wait())
                .expect("it ends");
        }
    }
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_cdn_may_have_ipv6_networks() {
    let nginx = with_nginx(&pinned_image("nginx"), |nginx| {
        nginx.behind(PROXIES).behind("2001:db8::/32")
    });
    let caddy = with_caddy(|caddy| caddy.behind(PROXIES).behind("2001:db8::/32"));
    for network in [nginx, caddy] {
        let chain = "X-Forwarded-For: 203.0.113.9, 2001:db8::7";
        network.wait_for(
            EXPECTED_ECHO,
            PROXY,
            EDGE,
            &["-H", chain, "-H", "X-Forwarded-Proto: https", HTTPS],
        );
    }
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_snippet_raises_the_body_size_of_one_route() {
    let (mut cluster, [root, _]) = site();
    let snippet = "\n    # Uploads are large.\n\tclient_max_body_size 1m; # 1 MiB\n";
    let upload = Route::new("/upload/", Service::named("web").http()).directive(snippet);
    cluster.add(nginx([root, upload]).max_body("1KiB"));
    let mut network = Network::new();
    network.start_nginx(&pinned_image("nginx"), &compiled(&cluster));
    network.wait_for(EXPECTED_ECHO, CLIENT, EDGE, &[HTTPS]);
    network.write("body", &[b'a'; 4096]);
    let post = |path| {
        network.fetch(
            CLIENT,
            EDGE,
            &["--data", "@body", &format!("{HTTPS}{path}")],
        )
    };
    assert_eq!([post("upload/"), post("")], ["challenge", "413"]);
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_reads_the_proxy_protocol() {
    let mut network = with_nginx(&pinned_image("nginx"), |nginx| {
        nginx.behind(PROXIES).proxy_protocol()
    });
    assert_behind_a_load_balancer(&mut network);
    assert_eq!(
        network.fetch(CLIENT, "203.0.113.202", &[HTTPS]),
        EXPECTED_ECHO
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn caddy_serves_clients_directly() {
    assert_direct(&mut with_caddy(|caddy| caddy));
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn caddy_sees_the_clients_behind_proxies() {
    assert_behind_a_cdn(&with_caddy(|caddy| caddy.behind(PROXIES)));
    assert_behind_a_load_balancer(&mut with_caddy(|caddy| {
        caddy.behind(PROXIES).proxy_protocol()
    }));
}

/// Only Caddy's route says `.sticky()`. Its image is the pin of release 0.1.
#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_session_sticks_through_both_proxies() {
    const OLD_CADDY: &str = "caddy:2.7.6-alpine";
    let mut cluster = empty();
    cluster.inventory = crate::compiler::images::inventory(&[("caddy", OLD_CADDY)]);
    let web = service("web").on(NODES).replicas(2).port("http", 8000);
    let web = cluster.add(web.env("PORT", Own::port("http"))).http();
    let caddy = cluster.add(
        Caddy::new("caddy")
            .on(NODES)
            .with(Route::new("/", web).sticky()),
    );
    cluster.add(nginx([Route::new("/", caddy.http())]));
    let (compiled, mut network) = (compiled(&cluster), Network::new());
    for host in 1..=3 {
        network.start_caddy(OLD_CADDY, &compiled, host);
        network.wait_for(
            "http",
            CLIENT,
            &format!("10.0.1.1{host}"),
            &["http://shop.localhost:8080/"],
        );
    }
    network.start_nginx(&pinned_image("nginx"), &compiled);
    network.wait_for("https", CLIENT, EDGE, &[HTTPS]);
    assert_sticky(|client| network.fetch(client, EDGE, &["https://shop.localhost/instance"]));
}
