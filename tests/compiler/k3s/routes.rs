//! Tests the destinations of user requests if the edge is left to K3S, and an edge that is not.

use lurus_spec::component::EndpointRef;
use lurus_spec::plan::Destination;
use lurus_spec::prelude::*;

use super::{NODES, empty_cluster, errors};
use crate::compiled::{compiled, read};

/// Two services that answer HTTP.
fn with_http_services() -> (Cluster, EndpointRef, EndpointRef) {
    let mut cluster = empty_cluster();
    let service = |name: &'static str, port: u16| {
        Service::new(name, ImageRef::new("gateway"))
            .on(NODES)
            .user(10001)
            .port("http", port)
            .readiness(Check::http("/readyz"))
            .probe_with(ProbeTool::Wget)
    };
    let api = cluster.add(service("api", 3000)).http();
    let chat = cluster.add(service("chat", 9000)).http();
    (cluster, api, chat)
}

fn edge() -> Nginx {
    Nginx::new("nginx")
        .on([NODES[0], NODES[1]])
        .certificate(Certificate::new("lurus-cn").covers("*.lurus.cn"))
}

/// A generated file, by its path below the folder of the target.
fn file(cluster: &Cluster, path: &str) -> String {
    read(&compiled(cluster), &format!("whole/k3s/{path}")).to_owned()
}

/// All objects of an edge: an Ingress for each name, and its Middlewares.
#[test]
fn names_become_ingresses() {
    let (mut cluster, api, chat) = with_http_services();
    cluster.add(
        edge()
            .serves(VirtualHost::new("api.lurus.cn").route("/", api.clone()))
            .serves(
                VirtualHost::new("ai.lurus.cn")
                    .route("/", api)
                    .with(Route::new("/v1/", chat).streaming().timeout("20m")),
            )
            .hsts("180d"),
    );
    insta::assert_snapshot!("ingresses", file(&cluster, "edge.yaml"));
    insta::assert_snapshot!("handling", file(&cluster, "middlewares.yaml"));
}

#[test]
fn an_edge_that_is_kept_is_not_done_twice() {
    let (mut cluster, api, _) = with_http_services();
    let nginx = cluster.add(edge().serves(VirtualHost::new("api.lurus.cn").route("/", api)));
    cluster.keep(&nginx, "k3s");
    assert!(compiled(&cluster).plans["k3s"].edges.is_empty());
    let config = file(&cluster, "bootstrap/node-1/etc/rancher/k3s/config.yaml");
    assert!(config.contains("- traefik\n"), "{config}");
}

/// The routes of the only name, as `path component`.
#[track_caller]
fn routes(cluster: &Cluster) -> Vec<String> {
    let compiled = compiled(cluster);
    let edges = compiled.plans["k3s"].edges.iter();
    let routes = edges.flat_map(|edge| &edge.names[0].routes);
    routes
        .map(|route| match &route.to {
            Destination::Group { group, .. } => format!("{} {group}", route.path),
            Destination::External(_) | Destination::Unrouted(_) => panic!("{route:?}"),
        })
        .collect()
}

/// Proxies that only forward requests are skipped, and each request still reaches the destination behind them.
#[test]
fn the_edge_leads_to_what_stands_behind_a_balancer() {
    let (mut cluster, api, chat) = with_http_services();
    let caddy = cluster.add(
        Caddy::new("caddy")
            .on(NODES)
            .with(Route::new("/", api.clone()))
            .with(Route::new("/v1/", chat.clone()))
            .with(Route::new("/v1/models", api.clone())),
    );
    let host = VirtualHost::new("ai.lurus.cn")
        .route("/v1/chat/", caddy.http())
        .route("/v1/m", chat)
        .route("/", caddy.http());
    cluster.add(edge().serves(host));
    assert_eq!(
        routes(&cluster),
        ["/v1/chat/ chat", "/v1/m chat", "/ api", "/v1/ chat"]
    );
}

#[test]
fn a_proxy_without_a_route_for_every_request_is_refused() {
    let (mut cluster, api, chat) = with_http_services();
    let caddy = Caddy::new("caddy").on(NODES);
    let caddy = cluster.add(caddy.with(Route::new("/v1/chat", chat)));
    let host = VirtualHost::new("ai.lurus.cn").route("/v1/", caddy.http());
    cluster.add(edge().serves(host.route("/", api)));
    // Who asks for `/v1/models` would be answered by `api`.
    assert_eq!(errors(&cluster), ["L0931"]);
}

/// Requests without a shorter matching route get 404, as they would behind the balancer.
#[test]
fn requests_that_a_balancer_refuses_need_no_route() {
    let (mut cluster, _, chat) = with_http_services();
    let caddy = Caddy::new("caddy").on(NODES);
    let caddy = cluster.add(caddy.with(Route::new("/v1/chat", chat)));
    cluster.add(edge().serves(VirtualHost::new("ai.lurus.cn").route("/", caddy.http())));
    assert_eq!(routes(&cluster), ["/v1/chat chat"]);
}

/// An edge behind a CDN that only the CDN may reach, with a sticky route, a gRPC route and a redirect.
#[test]
fn the_controller_gets_the_options_of_an_edge() {
    let (mut cluster, api, _) = with_http_services();
    let calls = Service::new("calls", ImageRef::new("gateway")).on(NODES);
    let calls = cluster.add(calls.user(10001).port("grpc", 50051));
    let host = VirtualHost::new("api.lurus.cn")
        .with(Route::new("/", api).sticky())
        .route("/etcdserverpb.KV/", calls.port("grpc"));
    cluster.add(
        edge()
            .behind("198.51.100.0/24")
            .open_to("198.51.100.0/24")
            .serves(host)
            .serves(VirtualHost::new("www.lurus.cn").redirects_to("api.lurus.cn")),
    );
    let compiled = compiled(&cluster);
    assert!(format!("{:?}", compiled.warnings).contains("visitors can forge"));
    let manifests = "bootstrap/node-1/var/lib/rancher/k3s/server/manifests";
    let files = [
        "edge.yaml".to_owned(),
        "middlewares.yaml".to_owned(),
        format!("{manifests}/traefik-config.yaml"),
    ];
    let files = files.map(|path| read(&compiled, &format!("whole/k3s/{path}")));
    insta::assert_snapshot!("options", files.join("---\n"));
}

#[test]
fn what_the_controller_cannot_do_is_refused() {
    let refused = |nginx: fn(EndpointRef) -> Nginx| {
        let (mut cluster, api, _) = with_http_services();
        cluster.add(nginx(api));
        errors(&cluster)
    };
    let restricted = refused(|api| {
        let nginx = edge().behind("10.9.0.0/24").open_to("10.9.0.0/24");
        nginx
            .proxy_protocol()
            .serves(VirtualHost::new("api.lurus.cn").route("/", api))
    });
    assert_eq!(restricted, ["L0930"]);
    let redirecting =
        refused(|_| edge().serves(VirtualHost::new("www.lurus.cn").redirects_to("example.com")));
    assert_eq!(redirecting, ["L0931"]);
}
