//! Routes by regular expression in the real Nginx: which service gets a request, and which guards it passes.

use super::directives::{random_source, seeds};
use super::*;
use crate::compiler::synapse;

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn the_workers_of_synapse_get_their_paths() {
    let mut network = Network::new();
    network.start_nginx(&pinned_image("nginx"), &compiled(&synapse::cluster()));
    let url = |path: &str| format!("https://{}{path}", synapse::DOMAIN);
    network.wait_for("8100", CLIENT, EDGE, &[&url("/_matrix/")]);
    let ask = |path: &str| network.fetch(CLIENT, EDGE, &["--path-as-is", &url(path)]);
    for seed in seeds() {
        let mut below = random_source(seed);
        for _ in 0..40 {
            let version = ["r0", "v3", "v1"][below(3)];
            let room = ["%21abc%3Achat.example.com", "!a:b", "a%2Fb"][below(3)];
            let (end, is_busy) = [
                ("sync?since=s1&timeout=30000".to_owned(), true),
                (format!("rooms/{room}/send/m.room.message/1"), true),
                (format!("rooms/{room}/messages?dir=b"), true),
                (format!("rooms/{room}/messages/x"), false),
                (format!("rooms/{room}/state?a=/send/"), false),
                ("sync/x".to_owned(), false),
            ][below(6)]
            .clone();
            let path = format!("/_matrix/client/{version}/{end}");
            let ports = match is_busy && version != "v1" {
                true => &[8110, 8111][..],
                false => &[8100],
            };
            let answer = ask(&path);
            let mut expected = ports.iter().map(|port| format!("{port} GET {path}"));
            assert!(expected.any(|one| one == answer), "{path} gets {answer}");
        }
    }
    for (path, status) in [
        ("/", "404"),
        ("/_synapse/admin/v1/users", "404"),
        ("//_matrix/client/v3/sync", "404"),
        ("/_matrix/client/v3/rooms/a/send/..%2f..%2fx", "400"),
    ] {
        assert_eq!(ask(path), status, "{path}");
    }
}

/// `web` listens on 8000, and `php` on 8001.
#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_request_keeps_the_guards_of_its_prefix() {
    let mut cluster = empty();
    let web = cluster.add(service("web").on([NODE_2]).port("http", 8000));
    let php = cluster.add(service("php").on([NODE_2]).port("http", 8001));
    let route = |path| Route::new(path, web.http());
    let matching = |pattern| Route::matching(pattern, php.http());
    let site = VirtualHost::new(NAME)
        .with(matching(r"^/.*\.php$"))
        .with(matching(r"^/echo/admin/hooks/\d{2}$").public())
        .with(matching(r#"^/echo/";\}#\\x$"#))
        .with(matching("^/echo/api/?$"))
        .with(Route::matching(r"^/echo/first\.php$", web.http()))
        .with(route("/"))
        .with(route("/echo/api/"))
        .with(route("/echo/admin/").basic_auth("team"))
        .with(route("/echo/admin/hooks/").public())
        .with(route("/echo/listed/").directive("allow 192.0.2.0/24; deny all;"))
        .with(route("/echo/asked/").directive("auth_request /check.php;"))
        .with(route("/echo/limited/").directive("limit_req zone=once;"))
        .directive("location /check.php { return 302 /; }")
        .directive("location ^~ /echo/private/ { deny all; }")
        .deny("/echo/denied");
    let edge = Nginx::new("edge")
        .on([NODE_1])
        .certificate(Certificate::new("shop").covers(NAME))
        .directive(
            "limit_req_zone $binary_remote_addr zone=once:1m rate=1r/m; limit_req_status 429;",
        );
    cluster.add(edge.serves(site));
    let mut network = Network::new();
    network.start_member(&compiled(&cluster), "edge-1", "EDGE_TEAM_PASSWORD=right\n");
    network.wait_for(EXPECTED_ECHO, CLIENT, EDGE, &[HTTPS]);
    for (login, path, expected) in [
        ("nobody:", "/echo/a.php?b=%20", "8001"),
        ("nobody:", "/echo/aXphp", "8000"),
        ("nobody:", "/echo/first.php", "8001"),
        ("nobody:", "/echo/%22;%7D%23%5Cx", "8001"),
        ("nobody:", "/echo/api", "8001"),
        ("nobody:", "/echo/api/x", "8000"),
        ("nobody:", "/echo/admin/a.php", "401"),
        ("team:right", "/echo/admin/a.php", "8001"),
        ("nobody:", "/echo/ADMIN/a.php", "404"),
        ("nobody:", "/echo/admin;x/a.php", "404"),
        ("nobody:", "/echo/admin.php", "404"),
        ("nobody:", "/echo/admin/hooks/a", "8000"),
        ("nobody:", "/echo/admin/hooks/a.php", "401"),
        ("nobody:", "/echo/admin/hooks/12", "8001"),
        ("nobody:", "/echo/listed/a.php", "403"),
        // `php` would answer the subrequest with 200.
        ("nobody:", "/echo/asked/a.php", "500"),
        ("nobody:", "/echo/limited/a.php", "8001"),
        ("nobody:", "/echo/limited/a.php", "429"),
        ("nobody:", "/echo/private/a.php", "403"),
        ("nobody:", "/echo/denied/a.php", "404"),
    ] {
        let url = format!("https://{NAME}{path}");
        let answer = network.fetch(CLIENT, EDGE, &["-u", login, &url]);
        let expected = match expected.len() {
            4 => format!("{expected} GET {path}"),
            _ => expected.to_owned(),
        };
        assert_eq!(answer, expected, "{path}");
    }
}
