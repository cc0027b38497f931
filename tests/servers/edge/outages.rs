//! The edge causes no outage of its own: not after one visitor's failed requests, not by its checks, and not by logging.

use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use lurus_spec::product::service::ServiceRef;

use super::network::output;
use super::*;
use crate::compiled::read;

fn application() -> (Cluster, ServiceRef) {
    let mut cluster = empty();
    let web = service("web").on(NODES).port("http", 8000);
    let web = cluster.add(web.readiness(Check::http("/ready")));
    (cluster, web)
}

fn shell(container: &str, line: &str) -> String {
    output(Command::new("docker").args(["exec", container, "sh", "-c", line]))
}

#[track_caller]
fn eventually(holds: impl Fn() -> bool) {
    for _ in 0..60 {
        if holds() {
            return;
        }
        sleep(Duration::from_secs(1));
    }
    panic!("it never held");
}

/// The different statuses of many requests.
fn statuses(network: &Network, path: &str, count: u32, arguments: &[&str]) -> BTreeSet<String> {
    let urls = format!("{HTTPS}{path}?[1-{count}]");
    let mut curl = network.request(CLIENT, EDGE, arguments);
    curl.args([
        "--fail-early",
        "-o",
        "/dev/null",
        "-w",
        "%{http_code} ",
        &urls,
    ]);
    output(&mut curl).split(' ').map(str::to_owned).collect()
}

#[track_caller]
fn assert_serves(network: &Network) {
    let seen = statuses(network, "upload", 20, &["--data", "a=b"]);
    assert_eq!(Vec::from_iter(seen), ["200"]);
}

fn make_unready(network: &Network, hosts: &[u32]) {
    let marks = hosts
        .iter()
        .map(|host| format!("/tmp/unready-10.0.1.1{host}"));
    output(network.exec().arg("touch").args(marks));
}

/// Refuses connections to the instance on the second host.
fn kill_instance(network: &Network) {
    // Until most idle connections have expired. Health checks keep opening more.
    sleep(Duration::from_secs(2));
    // Only new ones: a dead process closes its idle connections, whereas a reset would fail the next request on one.
    let rule = "table ip test { chain input { type filter hook input priority 0; \
                ip daddr 10.0.1.12 tcp dport 8000-8001 tcp flags syn reject with tcp reset; }; }";
    output(network.inside("nft").arg(rule));
}

/// What `logs` prints of an access log.
fn access_log(container: &str, file: &str, since: &str) -> String {
    let script = include_str!("../../../xtask/src/commands/logs/access.sh");
    let args = [
        "exec", container, "sh", "-c", script, "sh", file, "5", since, "",
    ];
    output(Command::new("docker").args(args))
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn nginx_serves_through_crashes_and_failed_checks_while_nobody_reads_its_output() {
    let (mut cluster, web) = application();
    cluster.add(nginx([Route::new("/", web.http())]).access_log("64KiB"));
    let mut network = Network::new();
    let edge = network.start_unread_member(&compiled(&cluster), "edge-1");
    network.wait_for(EXPECTED_ECHO, CLIENT, EDGE, &[HTTPS]);
    shell(&edge, "timeout 1 cat /dev/zero > /tmp/output; true");

    assert_eq!(
        Vec::from_iter(statuses(&network, "crash", 300, &[])),
        ["502"]
    );
    assert_serves(&network);
    eventually(|| shell(&edge, "ls /var/tmp").contains("access-old.log"));
    eventually(|| access_log(&edge, "/var/tmp/access.log", "").contains("POST /upload"));
    assert_eq!(
        access_log(&edge, "/var/tmp/access.log", "2099-01-01T00:00:00"),
        ""
    );

    let ejected = || shell(&edge, "sh /tmp/nginx.sh ejected");
    kill_instance(&network);
    assert_serves(&network);
    eventually(|| ejected() == "web-2");
    make_unready(&network, &[1, 3]);
    eventually(|| ejected().is_empty());
    assert_serves(&network);
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn caddy_serves_through_cancelled_uploads_and_failed_checks_while_nobody_reads_its_output() {
    let (mut cluster, _) = application();
    let far = service("far").on([NODE_2, NODE_3]).port("http", 8001);
    let far = cluster.add(far.readiness(Check::http("/ready")));
    let caddy = Caddy::new("caddy")
        .on([NODE_1])
        .domain(NAME)
        .max_body("1MiB");
    cluster.add(caddy.with(Route::new("/", far.http())));
    let mut network = Network::new();
    let edge = network.start_unread_member(&compiled(&cluster), "caddy-1");
    network.wait_for(EXPECTED_ECHO, CLIENT, EDGE, &[HTTPS]);
    shell(&edge, "timeout 1 cat /dev/zero > /tmp/output; true");

    network.write("large", &vec![0; 2 << 20]);
    let upload = [
        "--http1.1",
        "--data-binary",
        "@large",
        "https://shop.localhost/upload",
    ];
    for _ in 0..4 {
        network.fetch(
            CLIENT,
            EDGE,
            &[&["--limit-rate", "100k", "-m", "0.5"], &upload[..]].concat(),
        );
        network.fetch(CLIENT, EDGE, &upload);
    }
    assert_serves(&network);
    assert_eq!(
        Vec::from_iter(statuses(&network, "crash", 20, &[])),
        ["502"]
    );
    kill_instance(&network);
    assert_serves(&network);

    make_unready(&network, &[3]);
    network.wait_for(
        r#""10.0.1.13:8001"} 0"#,
        EDGE,
        EDGE,
        &["http://caddy:9180/metrics"],
    );
    assert_serves(&network);
    assert_eq!(network.fetch(CLIENT, EDGE, &[HTTPS]), EXPECTED_ECHO);
    assert!(
        access_log(&edge, "/var/tmp/caddy-access.log", "2020-01-01T00:00:00").contains("/crash")
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn behind_both_proxies_unready_instances_serve_only_if_all_are_unready() {
    let (mut cluster, web) = application();
    let caddy = Caddy::new("caddy").on(NODES).deny("/ready");
    let caddy = cluster.add(caddy.with(Route::new("/", web.http())));
    cluster.add(nginx([Route::new("/", caddy.http())]));
    let (compiled, mut network) = (compiled(&cluster), Network::new());
    for host in 1..=3 {
        network.start_caddy(&pinned_image("caddy"), &compiled, host);
        network.wait_for(
            "http",
            CLIENT,
            &format!("10.0.1.1{host}"),
            &["http://caddy:8080/"],
        );
    }
    let edge = network.start_member(&compiled, "edge-1", "");
    network.wait_for("https", CLIENT, EDGE, &[HTTPS]);
    statuses(&network, "crash", 20, &[]);
    assert_serves(&network);

    make_unready(&network, &[2]);
    eventually(|| shell(&edge, "sh /tmp/nginx.sh ejected") == "caddy-2:web");
    make_unready(&network, &[1, 3]);
    eventually(|| shell(&edge, "sh /tmp/nginx.sh ejected").is_empty());
    // The workers of the last reload end.
    sleep(Duration::from_secs(2));
    assert_serves(&network);
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn the_probe_fails_when_visitors_get_errors_behind_a_password() {
    let (mut cluster, web) = application();
    let host = VirtualHost::new(NAME)
        .route("/", web.http())
        .basic_auth("team");
    let edge = Nginx::new("edge")
        .on([NODE_1])
        .certificate(Certificate::new("shop").covers(NAME));
    cluster.add(edge.serves(host.deny("/admin")));
    let (compiled, mut network) = (compiled(&cluster), Network::new());
    let edge = network.start_member(&compiled, "edge-1", "EDGE_TEAM_PASSWORD=right\n");
    network.wait_for("401", CLIENT, EDGE, &[HTTPS]);
    let script = read(&compiled, "test/hosts/node-1/probes.sh")
        .replace("lurus-test-edge-1-1", &edge)
        .replace("/run/docker.pid", "/");
    let probe = || output(network.inside("sh").args(["-c", &script]));
    assert!(probe().ends_with("} 1"), "{}", probe());
    make_unready(&network, &[1, 2, 3]);
    assert!(probe().contains("fails: status 503"), "{}", probe());
    output(network.exec().args(["touch", "/tmp/bad-request"]));
    assert!(probe().contains("fails: status 400"), "{}", probe());
}

#[test]
#[ignore = "needs root and keepalived; .ci/run has them"]
fn the_virtual_ip_stays_when_all_edges_are_slow() {
    let (mut cluster, web) = application();
    let hosts = [NODE_1, NODE_2];
    let edge = cluster.add(nginx([Route::new("/", web.http())]).on(hosts));
    let vip = Vip::new("vip", ip!("10.0.1.100"))
        .on(hosts)
        .interface("eth0");
    let vip = cluster.add(vip.leads_to(&edge));
    cluster.omit(&vip, "local");
    let (compiled, folder) = (compiled(&cluster), tempfile::tempdir().unwrap());
    for (host, file, copy) in [
        (1, "keepalived.conf", "1.conf"),
        (2, "keepalived.conf", "2.conf"),
        (1, "check-edge.sh", "check-edge.sh"),
    ] {
        let text = read(
            &compiled,
            &format!("test/hosts/node-{host}/system/etc/keepalived/{file}"),
        );
        std::fs::write(folder.path().join(copy), text).unwrap();
    }
    output(
        Command::new("sh")
            .arg("servers/edge/virtual-ip.sh")
            .arg(folder.path()),
    );
}
