//! Which name probes ask for, and which paths an edge refuses, through chains of proxies and on every target.

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODE_1, empty};

const NGINX: &str = "test/hosts/node-1/config/edge-1/nginx/nginx.conf";

fn web() -> Service {
    Service::new("web", ImageRef::new("app"))
        .user(1000)
        .on([NODE_1])
        .port("http", 8000)
        .metrics("/metrics")
        .readiness(Check::http("/ready"))
}

/// Nginx, then Caddy, then the service. Nginx has a route for assets at each path, besides `/`.
fn behind_nginx_and_caddy(web: Service, paths: &[&'static str]) -> Cluster {
    let mut cluster = empty();
    let web = cluster.add(web).http();
    let caddy = Caddy::new("caddy")
        .on([NODE_1])
        .with(Route::new("/", web.clone()));
    let caddy = cluster.add(caddy.deny("/admin"));
    let host = VirtualHost::new("shop.example.com").route("/", caddy.http());
    let routes = paths
        .iter()
        .map(|path| Route::new(*path, web.clone()).assets());
    let certificate = Certificate::new("shop").covers("shop.example.com");
    let edge = Nginx::new("edge").on([NODE_1]).certificate(certificate);
    cluster.add(edge.serves(routes.fold(host, VirtualHost::with)));
    cluster
}

#[test]
fn probes_ask_for_the_public_name_unless_the_service_has_another() {
    for (web, host) in [
        (web(), "shop.example.com"),
        (web().probe_host("web.example.org"), "web.example.org"),
    ] {
        let compiled = compiled(&behind_nginx_and_caddy(
            web.probe_with(ProbeTool::Curl),
            &[],
        ));
        for file in ["readiness.sh", "docker-compose.yml"] {
            let text = read(&compiled, &format!("test/hosts/node-1/{file}"));
            assert!(text.contains(&format!("Host: {host}")), "{text}");
        }
    }
}

#[test]
fn only_a_route_of_their_own_publishes_metrics() {
    let hides =
        |paths| read(&compiled(&behind_nginx_and_caddy(web(), paths)), NGINX).contains("^/metrics");
    assert!(hides(&[]));
    assert!(hides(&["/met"]));
    assert!(!hides(&["/metrics"]));
}

#[test]
fn kubernetes_keeps_what_the_replaced_proxies_said() {
    let mut cluster = behind_nginx_and_caddy(web(), &["/assets/"]).target("k3s");
    cluster.omit(TargetFeature::Networks, "k3s");
    let compiled = compiled(&cluster);
    let pods = read(&compiled, "test/k3s/groups/web.yaml");
    assert!(
        pods.contains("httpHeaders") && pods.contains("shop.example.com"),
        "{pods}"
    );
    let ingresses = read(&compiled, "test/k3s/edge.yaml");
    let (_, denied) = ingresses.split_once("shop.example.com.denied").unwrap();
    for part in [
        "-deny@kubernetescrd",
        "PathRegexp",
        "^/metrics/?",
        "^/admin",
    ] {
        assert!(denied.contains(part), "{denied}");
    }
    let mut warnings = compiled.warnings.iter();
    assert!(warnings.any(|warning| warning.title.starts_with("assets can get a 404")));
}

#[test]
fn caddy_refuses_a_route_for_assets() {
    let mut cluster = empty();
    let assets = Route::new("/", cluster.add(web()).http()).assets();
    cluster.add(Caddy::new("caddy").on([NODE_1]).with(assets));
    let report = lurus_spec::compile(&cluster).unwrap_err();
    assert!(
        report
            .iter()
            .any(|error| error.title.ends_with("for an asset"))
    );
}
