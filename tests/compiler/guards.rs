//! A guard protects the service's path: below it, and under a second name. `servers/edge` has the same with the real Nginx.

use lurus_spec::component::EndpointRef;
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;

use crate::compiled::{compiled, described, read};
use crate::rules::site::{NODE_1, NODE_2, empty};

const LIST: &str = "allow 192.0.2.0/24; deny all;";

pub(super) fn http_endpoint(service: &str) -> EndpointRef {
    Service::named(service).http()
}

pub(super) fn route(path: &str) -> Route {
    Route::new(path, http_endpoint("web"))
}

pub(super) fn shop() -> VirtualHost {
    VirtualHost::new("shop.example.com").with(route("/"))
}

pub(super) fn www() -> VirtualHost {
    VirtualHost::new("www.example.com").with(route("/"))
}

pub(super) fn cluster_serving(hosts: impl IntoIterator<Item = VirtualHost>) -> Cluster {
    let mut cluster = empty();
    for (name, port) in [("web", 8000), ("gate", 4180)] {
        let service = Service::new(name, ImageRef::new("app")).user(1000);
        cluster.add(service.on([NODE_1]).port("http", port));
    }
    let certificate = Certificate::new("web").covers("*.example.com");
    let edge = Nginx::new("edge").on([NODE_1]).certificate(certificate);
    cluster.add(hosts.into_iter().fold(edge, Nginx::serves));
    cluster
}

pub(super) fn findings(cluster: &Cluster) -> String {
    let report = described(cluster);
    let each = report
        .iter()
        .map(|one| format!("{:?} {}", one.severity, one.code.unwrap().as_str()));
    Vec::from_iter(each).join(", ")
}

pub(super) fn configuration(cluster: &Cluster) -> String {
    let path = "test/hosts/node-1/config/edge-1/nginx/nginx.conf";
    read(&compiled(cluster), path).to_owned()
}

/// The access rules in the `location` of a route.
fn rules(host: VirtualHost, path: &str) -> String {
    let text = configuration(&cluster_serving([host]));
    let (_, block) = text.split_once(&format!("location {path} {{")).unwrap();
    let lines = block.lines().take_while(|line| *line != "        }");
    let names = ["allow", "deny", "auth_", "satisfy"];
    let lines = lines.map(str::trim);
    let own = lines.filter(|line| names.iter().any(|name| line.starts_with(name)));
    Vec::from_iter(own).join(" ")
}

#[test]
fn a_longer_route_inherits_the_guards_that_it_does_not_replace() {
    let password =
        |user| format!("auth_basic \"shop.example.com\"; auth_basic_user_file /tmp/users/{user};");
    let admin = || route("/admin/").basic_auth("team").directive(LIST);
    let below = |outer: Route, inner: fn(Route) -> Route| {
        let host = shop().with(outer).with(route("/admin/a/").public());
        rules(host.with(inner(route("/admin/a/b/"))), "/admin/a/b/")
    };
    let both = format!("{LIST} {}", password("team"));
    assert_eq!(below(admin(), |it| it), both);
    assert_eq!(below(admin(), Route::public), "");
    let own = format!("{LIST} {}", password("ops"));
    assert_eq!(below(admin(), |it| it.basic_auth("ops")), own);
    let either = || admin().directive("satisfy any;");
    assert_eq!(below(either(), |it| it), both + " satisfy any;");
    assert_eq!(below(either(), |it| it.basic_auth("ops")), own);
}

#[test]
fn a_public_route_leaves_the_guards_of_its_site_but_not_its_own() {
    let site = || {
        let site = shop().basic_auth("team").directive(LIST);
        site.directive("auth_request /check;")
    };
    let hooks = || route("/hooks/").public();
    let lifted = "auth_basic off; auth_request off;";
    let all = rules(site().with(hooks()), "/hooks/");
    assert_eq!(all, format!("allow all; {lifted}"));
    let listed = rules(site().with(hooks().directive(LIST)), "/hooks/");
    assert_eq!(listed, format!("{lifted} {LIST}"));
}

#[test]
fn what_cannot_be_inherited_or_restricts_nobody_is_an_error() {
    const READ_ONLY_DIRECTIVE: &str = "limit_except GET { deny all; }";
    for (outer, path, inner, expected) in [
        (LIST, "/admin/export/", "etag off;", ""),
        (LIST, "/admin", "etag off;", "Error L1259"),
        (LIST, "/admin", LIST, ""),
        (LIST, "/admin/hooks/", "allow 198.51.100.7; deny all;", ""),
        (LIST, "/admin/hooks/", "deny 198.51.100.7;", "Error L1259"),
        (LIST, "/administrator/", "etag off;", ""),
        (LIST, "/Admin/", "etag off;", "Error L1263"),
        (LIST, "/v1/", "rewrite ^/v1/(.*) /$1 break;", "Error L1259"),
        (
            READ_ONLY_DIRECTIVE,
            "/admin/export/",
            "etag off;",
            "Error L1259",
        ),
        (
            READ_ONLY_DIRECTIVE,
            "/admin/export/",
            READ_ONLY_DIRECTIVE,
            "",
        ),
        (LIST, "/v1/", "rewrite ^/v1/(.*) /$1 last;", ""),
        (LIST, "/old", "rewrite ^/old$ / break;", ""),
        ("allow 192.0.2.0/24;", "/b/", "etag off;", "Error L1262"),
        ("auth_basic admin;", "/b/", "etag off;", "Error L1262"),
        ("deny 192.0.2.0/24;", "/b/", "etag off;", ""),
    ] {
        let host = shop().with(route("/admin/").directive(outer));
        let cluster = cluster_serving([host.clone().with(route(path).directive(inner))]);
        assert_eq!(findings(&cluster), expected, "{outer} {path} {inner}");
        if matches!(expected, "Error L1259" | "Error L1263") {
            let advised = cluster_serving([host.with(route(path).directive(inner).public())]);
            assert_eq!(findings(&advised), "", "{outer} {path} {inner}");
        }
    }
}

#[test]
fn a_location_passes_on_no_guarded_path_unless_it_says_who_gets_in() {
    for (location, rules, is_refused) in [
        (r"~ \.json$", "", true),
        (r"~ \.json$", "auth_basic off;", false),
        ("~ ^/adm", "", true),
        ("~ ^/x?admin/", "", true),
        ("~ ^/static/|/export", "", true),
        ("~ ^/static/(a|b)", "", false),
        ("/admin/export", "", true),
        ("= /admin", "", true),
        ("/static/", "", false),
    ] {
        let block = format!("location {location} {{ {rules} proxy_pass http://web.http; }}");
        let host = shop().with(route("/admin/").basic_auth("team"));
        let found = findings(&cluster_serving([host.directive(block.as_str())]));
        assert_eq!(found.contains("Error L1259"), is_refused, "{block}");
    }
}

#[test]
fn a_cache_beside_a_guarded_site_has_the_host_in_its_key() {
    let cached = |host: VirtualHost| host.directive("proxy_cache pages; proxy_cache_valid 200 1m;");
    let cluster = cluster_serving([cached(shop()), cached(www().basic_auth("team"))]);
    assert_eq!(findings(&cluster), "");
    assert!(configuration(&cluster).contains("proxy_cache_key $scheme$host"));
    let own_key = shop().directive("proxy_cache_key $request_uri;");
    assert_eq!(findings(&cluster_serving([own_key])), "Error L1259");
}

#[test]
fn an_accepted_warning_locks_no_webhook_out() {
    let accepting = |hooks: Route| {
        let admin = route("/admin/").basic_auth("team");
        let mut cluster = cluster_serving([shop().with(admin).with(hooks)]);
        cluster.accept("L1259", "a webhook");
        findings(&cluster)
    };
    let hooks = || route("/admin/hooks/");
    assert_eq!(accepting(hooks()), "Error L1259");
    assert_eq!(accepting(hooks().public()), "");
    assert_eq!(accepting(hooks().basic_auth("team")), "");
}

#[test]
fn an_upgrade_that_closes_a_route_needs_consent() {
    let needs_consent = |hooks: Route| {
        let admin = route("/admin/").basic_auth("team");
        let cluster = cluster_serving([shop().with(admin).with(hooks)]);
        let all = cluster.components.iter();
        let mut changed = all.flat_map(|one| one.changed_defaults(&cluster));
        changed.any(|one| {
            one.needs_consent
                && one.keep_call.as_deref() == Some(r#"Route::new("/admin/hooks/", …).public()"#)
        })
    };
    assert!(needs_consent(route("/admin/hooks/")));
    assert!(!needs_consent(route("/admin/hooks/").public()));
}

#[test]
fn the_route_that_checks_logins_is_not_behind_them() {
    const AUTH_REQUEST: &str = "auth_request /gate/check;";
    let gate = || Route::new("/gate/", http_endpoint("gate"));
    let off = gate().directive("auth_request off;");
    assert_eq!(
        findings(&cluster_serving([shop().directive(AUTH_REQUEST).with(off)])),
        ""
    );
    let on_route = || VirtualHost::new("shop.example.com").with(route("/").directive(AUTH_REQUEST));
    assert_eq!(rules(on_route().with(gate()), "/gate/"), "");
    assert_eq!(
        rules(on_route().with(route("/gate/")), "/gate/"),
        AUTH_REQUEST
    );
}

#[test]
fn a_second_name_needs_the_guard() {
    let guarded = || shop().with(route("/admin/").basic_auth("team"));
    let only_admin = || VirtualHost::new("shop.example.com").with(route("/admin/"));
    let other_host = VirtualHost::new("www.example.com").route("/", http_endpoint("gate"));
    let deeper = other_host.clone().with(route("/admin/export/"));
    let public_root = VirtualHost::new("www.example.com").with(route("/").public());
    for (first, second, is_refused) in [
        (guarded(), www(), true),
        (guarded(), www().basic_auth("guests"), true),
        (guarded(), deeper, true),
        (guarded(), public_root, true),
        (shop().deny("/admin"), www(), true),
        (only_admin().basic_auth("team"), www(), true),
        (guarded(), other_host, false),
        (guarded(), www().deny("/admin/"), false),
        (guarded(), www().basic_auth("team"), false),
        (guarded(), www().with(route("/admin/").public()), false),
        (
            guarded(),
            www().with(route("/admin/").directive(LIST)),
            false,
        ),
        (shop().deny("/admin"), www().basic_auth("team"), false),
        (shop().basic_auth("team"), www(), false),
    ] {
        let about = format!("{first}, {second}");
        let expected = if is_refused { "Error L1263" } else { "" };
        assert_eq!(
            findings(&cluster_serving([first, second])),
            expected,
            "{about}"
        );
    }
}

#[test]
fn a_second_name_is_found_through_and_on_caddy() {
    let guarded = || shop().with(route("/admin/").basic_auth("team"));
    let caddy = || Caddy::new("caddy").on([NODE_2]).with(route("/"));
    let through = VirtualHost::new("www.example.com").route("/", caddy().reference().http());
    let with = |hosts: Vec<VirtualHost>, caddy: Caddy| {
        let mut cluster = cluster_serving(hosts);
        cluster.add(caddy);
        findings(&cluster)
    };
    let both = || vec![guarded(), through.clone()];
    assert_eq!(with(both(), caddy()), "Error L1263");
    assert_eq!(with(both(), caddy().deny("/admin/")), "");
    let edge = caddy().domain("www.example.com");
    assert_eq!(with(vec![guarded()], edge), "Error L1263");
}

#[test]
fn prometheus_is_published_only_with_a_guard_or_on_purpose() {
    let published = |edit: fn(Route) -> Route| {
        let metrics = Prometheus::new("metrics").on([NODE_1]);
        let route = edit(Route::new("/graph/", metrics.reference().servers()));
        let mut cluster = cluster_serving([shop().with(route)]);
        cluster.add(metrics);
        !findings(&cluster).contains("Error L0707")
    };
    assert!(!published(|it| it));
    assert!(!published(|it| it.directive("deny 192.0.2.1;")));
    assert!(published(|it| it.basic_auth("team")));
    assert!(published(|it| it.directive(LIST)));
    assert!(published(Route::public));
}

#[test]
fn a_directive_may_have_a_byte_order_mark_and_a_variable_before_a_fragment() {
    const HELP: &str = "location = /help { return 302 /manual${is_args}${args}#start; }";
    const ESCAPED: &str = r"set $a b\;#c${d}'e;";
    let host = shop().directive("\u{feff}limit_rate 1m;\r\n");
    let text = configuration(&cluster_serving([host.directive(HELP).directive(ESCAPED)]));
    for line in ["limit_rate 1m;", HELP, ESCAPED] {
        assert!(text.contains(&format!("  {line}\n")), "{line}\n{text}");
    }
}

#[test]
fn the_request_from_outside_has_a_route() {
    let paths = |host: VirtualHost| {
        let compiled = lurus_spec::compile_plans(&cluster_serving([host])).unwrap();
        let plan = &compiled.plans["hosts"];
        let edge = plan.workload(&"edge".parse().unwrap()).unwrap();
        edge.site_paths["shop.example.com"].clone()
    };
    assert_eq!(paths(shop()), "/");
    let chat = VirtualHost::new("shop.example.com").with(route("/_matrix/"));
    assert_eq!(paths(chat), "/_matrix/");
}

#[test]
fn an_ingress_makes_no_exception_from_a_denied_path() {
    let on_k3s = |host: VirtualHost| {
        let report = crate::compiled::found(&cluster_serving([host.deny("/admin/")]).target("k3s"));
        crate::compiled::codes(&report).contains("L0931")
    };
    assert!(!on_k3s(shop()));
    assert!(on_k3s(shop().with(route("/admin.css"))));
}
