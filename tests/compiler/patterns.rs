//! What `check` and the guarantees say about routes by regular expression. `servers/edge/patterns.rs` has the real Nginx.

use lurus_spec::guarantees::Guarantees;
use lurus_spec::prelude::*;

use super::guards::{cluster_serving, configuration, findings, http_endpoint, route, shop, www};
use crate::compiled::{compiled, described, found, read};
use crate::rules::site::{NODE_1, empty};

const LIST: &str = "allow 192.0.2.0/24; deny all;";
const READS: &str = "limit_except GET { deny all; }";

fn matching(pattern: &str) -> Route {
    Route::matching(pattern, http_endpoint("gate"))
}

fn admin() -> Route {
    route("/admin/").basic_auth("team")
}

#[test]
fn it_has_the_restrictions_of_the_prefixes_and_no_others() {
    const REFUSED: &str = "Error L1286";
    let php = || matching(r"^/.*\.php$");
    let reads = || shop().with(route("/files/").directive(READS));
    let closed = |location: &str| shop().directive(format!("location {location} {{ deny all; }}"));
    let cases = [
        (shop().with(admin()), php(), ""),
        (shop(), php().basic_auth("team"), REFUSED),
        (shop(), php().directive(LIST), REFUSED),
        (shop(), php().directive(READS), REFUSED),
        (
            shop().with(admin()),
            php().directive("auth_basic off;"),
            REFUSED,
        ),
        (
            shop().with(admin()),
            matching("^/admin/.*/hook$").public(),
            REFUSED,
        ),
        (shop().with(admin()), php().public(), ""),
        (reads(), php(), REFUSED),
        (reads(), php().directive(READS), ""),
        (reads(), matching("^/(a|b)/.*"), ""),
        (closed("/private/"), php(), REFUSED),
        (closed("/private/"), matching("^/a/.*"), ""),
        (closed("^~ /private/"), php(), ""),
        (closed(r"~ /\.git"), php(), ""),
        (shop().with(php()), php(), "Error L1231"),
        (shop(), matching(r"\.php$"), "Error L0102"),
        (
            shop().with(admin()),
            Route::matching("^/v1/", http_endpoint("web"))
                .directive("rewrite ^/v1/(.*) /$1 break;"),
            "Error L1259",
        ),
    ];
    for (host, route, expected) in cases {
        let host = host.with(route);
        assert_eq!(
            findings(&cluster_serving([host.clone()])),
            expected,
            "{host}"
        );
    }
}

#[test]
fn a_second_name_does_not_lead_around_a_guard() {
    let php = |service| Route::matching(r"^/.*\.php$", http_endpoint(service));
    let other = || VirtualHost::new("www.example.com");
    for (first, second, expected) in [
        (
            shop().with(admin()),
            other().with(php("web")),
            "Error L1263",
        ),
        (
            shop().deny("/admin/"),
            other().with(php("web")),
            "Error L1263",
        ),
        (shop().with(admin()), other().with(php("gate")), ""),
        (
            shop().with(admin()),
            www().with(admin()).with(php("web")),
            "",
        ),
        (
            shop().with(admin()).with(php("gate")),
            other().route("/", http_endpoint("gate")),
            "Error L1263",
        ),
    ] {
        let about = format!("{first}, {second}");
        assert_eq!(
            findings(&cluster_serving([first, second])),
            expected,
            "{about}"
        );
    }
}

#[test]
fn it_publishes_neither_metrics_nor_an_endpoint_without_a_login() {
    let mut cluster =
        cluster_serving([shop().with(Route::matching("^/[a-z]+$", http_endpoint("api")))]);
    let api = Service::new("api", ImageRef::new("app")).on([NODE_1]);
    cluster.add(api.port("http", 7000).metrics("/stats"));
    assert!(configuration(&cluster).contains("location ~* \"^/stats/?(;|$)\" {"));

    let queries = |pattern| {
        let prometheus = Prometheus::new("prometheus").on([NODE_1]);
        let to = lurus_spec::model::Described::reference(&prometheus).queries();
        let mut cluster =
            cluster_serving([shop().with(admin()).with(Route::matching(pattern, to))]);
        cluster.add(prometheus);
        findings(&cluster).contains("L0707")
    };
    assert!(queries("^/.*/query$") && !queries("^/admin/.*/query$"));
}

#[test]
fn an_edit_that_lets_somebody_in_weakens_the_guarantees() {
    let weakens = |before: VirtualHost, after: VirtualHost| {
        let [before, after] = [before, after].map(|host| {
            Guarantees::parse(read(
                &compiled(&cluster_serving([host])),
                "test/guarantees.txt",
            ))
        });
        after.changes_since(&before).iter().any(|it| it.weakens)
    };
    let php = || matching(r"^/.*\.php$");
    let alone = || VirtualHost::new("shop.example.com").with(php());
    let hooks = || shop().basic_auth("team").with(route("/hooks/").public());
    assert!(weakens(
        shop().with(matching("^/a$")),
        shop().with(matching("^/a"))
    ));
    assert!(weakens(alone().with(admin()), alone()));
    assert!(weakens(alone().deny("/admin/"), alone()));
    assert!(weakens(hooks().with(php()), hooks().with(php().public())));
    assert!(!weakens(alone(), alone().deny("/admin/")));
    assert!(!weakens(
        shop().with(php()),
        shop().with(php().timeout("20m"))
    ));
}

#[test]
fn only_nginx_has_it() {
    let mut cluster = empty();
    let gate = Service::new("gate", ImageRef::new("app")).on([NODE_1]);
    cluster.add(gate.port("http", 4180));
    let caddy = Caddy::new("caddy").on([NODE_1]).domain("shop.example.com");
    cluster.add(caddy.with(matching("^/a$")));
    assert_eq!(findings(&cluster), "Error L1251");

    let on_k3s = || cluster_serving([shop().with(matching("^/a$"))]).target("k3s");
    let report = found(&on_k3s());
    assert!(format!("{report:?}").contains("does not support `.with(Route::matching(…))`"));
}

#[test]
fn the_findings_of_other_spellings_lead_to_it() {
    let help = |host| format!("{:?}", described(&cluster_serving([host])));
    assert!(help(shop().with(route("~ ^/a$"))).contains("Route::matching("));
    let location = shop().directive("location ~* [.]js$ { proxy_pass http://web.http; }");
    let advised = "(?i)^.*(?:[.]js$)";
    assert!(help(location).contains(advised));
    let route = Route::matching(advised, http_endpoint("web"));
    assert_eq!(findings(&cluster_serving([shop().with(route)])), "");
}

#[test]
fn a_directive_names_only_upstreams_that_exist() {
    for (address, is_missing) in [
        ("http://gate.http", true),
        ("http://gate.http$request_uri", true),
        ("http://wbe.http/x", true),
        ("http://web.http:8000", true),
        ("http://web.http.assets", true),
        ("http://backend", true),
        ("http://web.http", false),
        ("http://backend:80", false),
        ("https://web.example.com/x", false),
        ("http://localhost", false),
        ("http://node-1", false),
        ("http://192.0.2.1", false),
        ("http://[2001:db8::1]", false),
        ("http://unix:/tmp/app.sock", false),
        ("http://$backend", false),
    ] {
        let host = shop().directive(format!("location @other {{ proxy_pass {address}; }}"));
        let found = findings(&cluster_serving([host]));
        assert_eq!(found.contains("L1287"), is_missing, "{address}");
    }
    let mut cluster = cluster_serving([]);
    let own = Nginx::new("own").directive("upstream backend { server 192.0.2.1; }");
    cluster.add(own.serves(shop().directive("location @other { proxy_pass http://backend; }")));
    assert!(!findings(&cluster).contains("L1287"));
}
