//! What everyday directives are told. `tests/servers/edge` gives them to the real program.

use crate::component::Cluster;
use crate::fixture::{NODES, Web, cluster, codes, file};
use crate::model::Certificate;
use crate::product::nginx::{Nginx, Route, VirtualHost};

/// A site with a password, an allow list and a denied path, and one more directive.
fn site(place: &str, directive: &str) -> Cluster {
    let mut cluster = cluster();
    let web = cluster.add(Web::new("web").on([NODES[0]]));
    let mut route = Route::new("/v1/", web.http()).streaming();
    let mut host = VirtualHost::new("lurus.cn")
        .route("/", web.http())
        .deny("/admin")
        .basic_auth("team")
        .header("X-Frame-Options", "DENY");
    let mut edge = Nginx::new("edge")
        .on([NODES[0]])
        .buffer_in_memory()
        .acme(Certificate::new("web").covers("lurus.cn"))
        .directive("allow 198.51.100.0/24; deny all;");
    match place {
        "edge" => edge = edge.directive(directive),
        "host" => host = host.directive(directive),
        _ => route = route.directive(directive),
    }
    cluster.add(edge.serves(host.with(route)));
    cluster
}

#[test]
fn each_statement_is_judged() {
    const CASES: &str = r"
host | proxy_set_header Host $host; | warning L1257
edge | etag off; add_header x-frame-options SAMEORIGIN; | warning L1257
host | client_max_body_size 1m; | fine
route | client_max_body_size 128m; | fine
route | client_max_body_size 512m; | warning L1236
edge | client_max_body_size 1m; | error L1257
edge | etag off; client_max_body_size 1m; | error L1257
host | etag off; server_name other.example.com; | error L1257
host | proxy_read_timeout 300s; | warning L1257
route | proxy_read_timeout 300s; | error L1257
route | deny all; | warning L1262
route | auth_basic_user_file /etc/nginx/.htpasswd; | warning L1262
route | allow 192.0.2.0/24; deny all; | fine
route | etag off; proxy_buffering off; | error L1257
route | proxy_pass http://other.example.com; | error L1257
host | location /login { limit_req zone=logins; } | warning L1258
host | location ~* \.(js|css|json)$ { expires 7d; proxy_pass http://web.http; } | warning L1258
host | location ~ ^/v1/(.*)$ { return 410; } | warning L1258
host | location /.well-known/acme-challenge/ { root /www; } | warning L1258
host | return 301 https://$host$request_uri; | warning L1258
edge | server { server_name lurus.cn; } | warning L1258
host | location = /admin/up { return 204; } | warning L1259
route | rewrite ^/v1/(.*) /$1 break; | warning L1259
route | auth_basic off; | fine
route | proxy_cache_key $request_uri$host_port; | error L1259
edge | proxy_cache_key ${host}$uri; | fine
route | proxy_set_header X-Forwarded-Prefix /v1; | fine
edge | satisfy any; | warning L1259
route | deny 192.0.2.1; | error L1259
edge | access_log /dev/stdout; | warning L1261
host | proxy_buffering off; proxy_set_header X-Request-Id $request_id; | fine
host | location ~ /\. { deny all; } | fine
host | location /stats { proxy_pass http://stats.example.com; proxy_set_header Host stats; } | warning L1259
host | location /stats { proxy_pass http://stats.example.com; proxy_set_header Host stats; proxy_set_header Authorization ''; } | fine
host | set_real_ip_from 0.0.0.0/0; real_ip_header X-Forwarded-For; | warning L1259
edge | map $http_upgrade $connection_upgrade { default upgrade; } | warning L1257
edge | map $http_upgrade $wants_upgrade { default 1; } | fine
route | limit_req zone=logins; rewrite ^/v1/(.*) /v2/$1 break; | fine
route | allow 198.51.100.7; deny all; | fine";
    let mut problems = Vec::new();
    for case in CASES.lines().skip(1) {
        let columns: Vec<&str> = case.split(" | ").collect();
        let found = codes(&site(columns[0], columns[1])).join(", ");
        if found != columns[2].replace("fine", "") {
            problems.push(format!("{case}: {found}"));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn another_server_gets_only_the_headers_that_its_location_sets() {
    let directive =
        "location @stats { proxy_pass http://stats.example.com; proxy_set_header X-Key 1; }";
    let path = "hosts/node-1/config/edge-1/nginx/nginx.conf";
    assert!(file(&site("host", directive), path).contains(directive));
}

#[test]
fn a_location_does_not_silently_skip_the_guards_of_a_route() {
    for (location, expected) in [("~ php$", "warning L1259"), ("/stats", "")] {
        let mut cluster = cluster();
        let web = cluster.add(Web::new("web").on([NODES[0]]));
        let directive = format!("location {location} {{ proxy_pass http://other.example.com; }}");
        let host = VirtualHost::new("lurus.cn")
            .with(Route::new("/login.php", web.http()).directive("limit_req zone=logins;"))
            .directive(directive.as_str());
        let certificate = Certificate::new("web").covers("lurus.cn");
        cluster.add(
            Nginx::new("edge")
                .on([NODES[0]])
                .acme(certificate)
                .serves(host),
        );
        assert_eq!(codes(&cluster).concat(), expected);
    }
}

#[test]
fn deep_nesting_is_refused() {
    let nested = "location /a {".repeat(17) + &"}".repeat(17);
    assert_eq!(codes(&site("host", &nested)), ["error L0102"]);
}
