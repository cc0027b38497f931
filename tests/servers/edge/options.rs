//! What one line of the description asks of Nginx, and what HAProxy does when its server goes away.

use super::network::output;
use super::*;
use crate::compiled::read;

/// The edge as a host runs it, in front of the backend.
fn edge(
    host: impl FnOnce(VirtualHost) -> VirtualHost,
    edit: impl FnOnce(Nginx) -> Nginx,
    secrets: &str,
) -> Network {
    let mut cluster = empty();
    let web = cluster.add(service("web").on([NODE_2]).port("http", 8000));
    let edge = Nginx::new("edge")
        .on([NODE_1])
        .certificate(Certificate::new("shop").covers(NAME));
    cluster.add(edit(
        edge.serves(host(VirtualHost::new(NAME).route("/", web.http()))),
    ));
    let mut network = Network::new();
    network.start_member(&compiled(&cluster), "edge-1", secrets);
    network
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_asks_for_a_password_sets_headers_compresses_and_takes_directives() {
    const POLICY: &str = r#"default-src 'self'; a "$host" \ ${b}"#;
    let host = |host: VirtualHost| {
        let denied = (0..150).map(|number| format!("/legacy/plugins/retired-{number}/"));
        denied
            .fold(host, VirtualHost::deny)
            .deny("/@fs/")
            .basic_auth("team")
            .header("Content-Security-Policy", POLICY)
            .directive("proxy_set_header api_access_token $team;")
    };
    let edit = |edge: Nginx| {
        let edge = edge.compress().directive("add_header X-Edge 1;");
        edge.directive("map '' $team { default 42; }")
    };
    let network = edge(host, edit, "EDGE_TEAM_PASSWORD=right\n");
    let ask = |args: &[&str], path: &str| {
        let url = format!("https://{NAME}{path}");
        network.fetch(
            CLIENT,
            EDGE,
            &[&["--user", "team:right", &url], args].concat(),
        )
    };
    network.wait_for("401", CLIENT, EDGE, &[HTTPS]);
    assert_eq!(ask(&["--user", "team:wrong"], "/"), "401");
    // The directive has not dropped the generated headers.
    assert_eq!(ask(&[], "/"), EXPECTED_ECHO);
    assert_eq!(ask(&[], "/token"), "42");
    assert_eq!(ask(&[], "/login"), "[]");
    for path in [
        "/legacy/plugins/retired-0/",
        "/legacy/plugins/retired-99/a",
        "/@fs/etc",
    ] {
        assert_eq!(ask(&[], path), "404", "{path}");
    }
    let head = ask(&["--head", "--compressed"], "/text");
    assert!(
        head.contains(&format!("content-security-policy: {POLICY}\r")),
        "{head}"
    );
    assert!(head.contains("x-edge: 1"), "{head}");
    assert!(
        head.contains("content-encoding: gzip") && !head.contains("backend"),
        "{head}"
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_maintenance_page_arrives_as_it_was_written() {
    let page = "<h1>Bald zurück: $5 \"off\" \\ {a};</h1>\n".repeat(300);
    let network = edge(|host| host.maintenance(&page), |edge| edge, "");
    network.wait_for("503", CLIENT, EDGE, &[HTTPS]);
    let request = [
        "--include",
        "--data",
        "a=b",
        "https://shop.localhost/logo.gif",
    ];
    let response = output(&mut network.request(CLIENT, EDGE, &request));
    assert!(
        response.contains("content-type: text/html; charset=utf-8")
            && response.contains("retry-after"),
        "{response}"
    );
    assert!(
        response.ends_with(&format!("\r\n\r\n{page}|503")),
        "{response}"
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn haproxy_answers_whoever_connects_while_its_server_goes_away() {
    before_haproxy("vanishing");
    before_haproxy("silent");
}

fn before_haproxy(scenario: &str) {
    let mut cluster = empty();
    let web = cluster.add(service("web").on([NODE_2]).port("http", 9000));
    cluster.add(
        HaProxy::new("haproxy")
            .on([NODE_1])
            .balances(&web, "http", 9100),
    );
    let (compiled, mut network) = (compiled(&cluster), Network::new());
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
    output(
        network
            .inside("python3")
            .args(["servers/edge/clients.py", scenario]),
    );
}
