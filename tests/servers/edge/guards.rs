//! What the real Nginx does beside a guard: caches, tokens, and paths without a route.

use super::*;

const STAFF: &str = "staff.localhost";

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn sites_share_neither_a_cache_nor_a_login() {
    const CACHED: &str = "proxy_cache pages; proxy_cache_valid 200 1m;";
    let mut cluster = empty();
    let web = cluster.add(service("web").on([NODE_2]).port("http", 8000));
    let route = |path| Route::new(path, web.http());
    let staff = VirtualHost::new(STAFF)
        .basic_auth("team")
        .with(route("/").directive(CACHED))
        .with(route("/login/own/"))
        .with(route("/login/public/").public())
        .with(route("/login/off/").directive("auth_basic off;"))
        .directive("location /login/block/ { auth_basic off; proxy_pass http://web.http; }");
    let names = [NAME, STAFF, "chat.localhost"].into_iter();
    let edge = Nginx::new("edge")
        .on([NODE_1])
        .certificate(names.fold(Certificate::new("shop"), Certificate::covers))
        .directive("proxy_cache_path /tmp/cache keys_zone=pages:1m max_size=8m;")
        .serves(VirtualHost::new(NAME).with(route("/").directive(CACHED)))
        .serves(VirtualHost::new("chat.localhost").with(route("/echo/").public()))
        .serves(staff);
    cluster.add(edge);
    let mut network = Network::new();
    network.start_member(&compiled(&cluster), "edge-1", "EDGE_TEAM_PASSWORD=right\n");
    let (report, login) = ("https://staff.localhost/report", "team:right");
    network.wait_for(STAFF, CLIENT, EDGE, &["-u", login, report]);
    let ask = |args: &[&str]| network.fetch(CLIENT, EDGE, args);
    assert_eq!(ask(&["https://shop.localhost/report"]), EXPECTED_ECHO);
    assert_eq!(ask(&[report]), "401");

    let url = |path| format!("https://{STAFF}/login/{path}/");
    assert_eq!(ask(&["-u", login, &url("own")]), "[]");
    for path in ["public", "off", "block"] {
        let token = "Authorization: Bearer abc";
        assert_eq!(ask(&["-H", token, &url(path)]), "[Bearer abc]", "{path}");
    }

    assert_eq!(ask(&["https://chat.localhost/echo/"]), "8000 GET /echo/");
    for path in ["", "index.html"] {
        assert_eq!(ask(&[&format!("https://chat.localhost/{path}")]), "404");
    }
}
