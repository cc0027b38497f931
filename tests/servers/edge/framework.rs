//! Probes, assets and private paths, in front of an application with a framework's production settings.

use lurus_spec::plan::Text;
use lurus_spec::product::service::ServiceRef;

use super::network::NGINX;
use super::*;
use crate::compiled::read;

const READY: &str = "/ready?db=1&cache=%2F";

fn application(readiness: &'static str) -> (Cluster, ServiceRef) {
    let mut cluster = empty();
    let web = service("web")
        .on(NODES)
        .port("http", 9000)
        .metrics("/metrics");
    let web = cluster.add(web.readiness(Check::http(readiness)));
    (cluster, web)
}

fn running() -> Network {
    let mut network = Network::new();
    network.start(
        &pinned_image("nginx"),
        include_str!("framework.conf"),
        NGINX,
    );
    network.wait_for("400", CLIENT, EDGE, &["http://10.0.1.11:9000/"]);
    network
}

fn get(network: &Network, path: &str) -> String {
    let url = format!("https://{NAME}{path}");
    network.fetch(CLIENT, EDGE, &["--path-as-is", &url])
}

fn assert_private_paths(network: &Network) {
    network.wait_for("page", CLIENT, EDGE, &[HTTPS]);
    for path in [
        "/metrics",
        "/metrics/",
        "/Metrics?a",
        "//metrics",
        "/%6detrics",
        "/metrics;a",
        "/admin/users",
    ] {
        assert_eq!(get(network, path), "404", "{path}");
    }
    assert_eq!(get(network, "/a/../metrics"), "400");
    assert_eq!(get(network, "/metrics-explained"), "page");
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn hosts_and_nginx_probe_as_users_ask() {
    let network = running();
    for (path, is_ready) in [
        (READY, true),
        ("/needs-login", true),
        ("/broken", false),
        ("/distrusts-proxy", false),
    ] {
        let (mut cluster, web) = application(path);
        cluster.add(nginx([Route::new("/", web.http())]));
        let compiled = compiled(&cluster);
        let script = read(&compiled, "test/hosts/node-1/readiness.sh");
        let metrics = network.inside("sh").args(["-c", script]).output().unwrap();
        let expected = format!(
            "service_ready{{service=\"web\",member=\"web-1\"}} {}",
            u8::from(is_ready)
        );
        assert!(
            String::from_utf8_lossy(&metrics.stdout).contains(&expected),
            "{path}: {metrics:?}"
        );

        let edge = compiled.plans["hosts"].workload(&name!("edge")).unwrap();
        let check = &edge.draining.as_ref().unwrap().readiness_checks[&name!("web-1")];
        let args = check
            .iter()
            .map(Text::tokens)
            .map(|word| match word.is_ascii() {
                true => word,
                false => "10.0.1.11:9000".to_owned(),
            });
        let checked = network.exec().args(args).output().unwrap();
        assert_eq!(checked.status.success(), is_ready, "{path}: {checked:?}");
    }
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_finds_assets_and_hides_private_paths() {
    let (mut cluster, web) = application(READY);
    let host = VirtualHost::new(NAME)
        .route("/", web.http())
        .with(Route::new("/assets/", web.http()).assets())
        .deny("/admin");
    let certificate = Certificate::new("shop").covers(NAME);
    cluster.add(
        Nginx::new("edge")
            .on([NODE_1])
            .tries(1)
            .certificate(certificate)
            .serves(host),
    );
    let mut network = running();
    network.start_nginx(&pinned_image("nginx"), &compiled(&cluster));
    assert_private_paths(&network);
    for _ in 0..12 {
        assert_eq!(get(&network, "/assets/new.js"), "new");
        assert_eq!(get(&network, "/assets/none.js"), "404");
    }
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn caddy_and_haproxy_probe_as_users_ask() {
    let (mut cluster, web) = application(READY);
    let caddy = Caddy::new("caddy").on([NODE_1]).domain(NAME);
    cluster.add(caddy.with(Route::new("/", web.http())).deny("/admin"));
    let mut network = running();
    network.start_caddy(&pinned_image("caddy"), &compiled(&cluster), 1);
    assert_private_paths(&network);

    cluster.add(
        HaProxy::new("haproxy")
            .on([NODE_1])
            .balances(&web, "http", 9100),
    );
    let compiled = compiled(&cluster);
    let config = read(
        &compiled,
        "test/hosts/node-1/config/haproxy-1/haproxy/haproxy.cfg",
    );
    // Only this one file is mounted.
    let config = config.replace("lua-load", "#");
    network.start(
        &pinned_image("haproxy"),
        &config,
        "haproxy -f /etc/test.conf",
    );
    network.wait_for(
        r#"state="L7OK"} 1"#,
        EDGE,
        EDGE,
        &["http://10.0.1.11:8404/metrics"],
    );
}
