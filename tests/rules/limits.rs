//! Descriptions at and beyond the limits of sizes and counts.

use std::fs;

use lurus_spec::model::{Described as _, RuleFile};
use lurus_spec::prelude::*;

use super::collected::prometheus;
use super::habits::finds;
use super::site::{NODE_1, NODES, empty};
use crate::compiled::{codes, compiled, found};

const MIB: usize = 1 << 20;

/// A file that belongs into the image.
pub(crate) fn l0117() -> Cluster {
    file(MIB)
}

fn web() -> Service {
    let web = Service::new("web", ImageRef::new("app"));
    web.user(1000).on([NODE_1]).port("http", 8000)
}

fn with(service: Service) -> Cluster {
    let mut cluster = empty();
    cluster.add(service);
    cluster
}

fn joined(count: usize, line: impl Fn(usize) -> String) -> String {
    (0..count).map(line).collect()
}

fn variables(count: usize) -> Cluster {
    with((0..count).fold(web(), |web, n| web.env(format!("V{n}"), n)))
}

fn env_file(count: usize) -> Cluster {
    with(web().env_file(&joined(count, |n| format!("V{n}=1\n"))))
}

fn secrets(count: usize) -> Cluster {
    with((0..count).fold(web(), |web, n| web.secret(format!("V{n}"), format!("s{n}"))))
}

fn file(bytes: usize) -> Cluster {
    with(web().file("/etc/web/web.ini", "threads = 12345\n".repeat(bytes / 16)))
}

fn files(count: usize) -> Cluster {
    with((0..count).fold(web(), |web, n| web.file(format!("/etc/web/{n}.ini"), "a")))
}

fn placeholders(count: usize) -> Cluster {
    let web = web().file(
        "/etc/web/web.ini",
        joined(count, |n| format!("a = @P{n}@\n")),
    );
    with((0..count).fold(web, |web, n| web.fill(&format!("@P{n}@"), n)))
}

fn repeated_placeholder(count: usize) -> Cluster {
    let web = web().file("/etc/web/web.ini", "@P@\n".repeat(count));
    with(web.fill("@P@", "word ".repeat(20)))
}

fn directive(bytes: usize) -> Cluster {
    let line = format!("notify-keyspace-events {}", "E".repeat(bytes));
    let mut cluster = empty();
    cluster.add(Redis::new("cache").on([NODE_1]).directive(line));
    cluster
}

fn streams(count: usize) -> Cluster {
    let stream = |n| Stream::new(format!("S{n}")).max_bytes("2MiB");
    let nats = Nats::new("nats").on(NODES);
    let mut cluster = empty();
    cluster.add((0..count).map(stream).fold(nats, Nats::stream));
    cluster
}

fn databases(count: usize) -> Cluster {
    let mut cluster = empty();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd);
    cluster.add((0..count).fold(pg, |pg, n| pg.database(SqlDatabase::new(format!("d{n}")))));
    cluster
}

fn edge(hosts: usize, routes: usize) -> Cluster {
    let to = web().reference().http();
    let host = |n| {
        let host = VirtualHost::new(format!("h{n}.example.com"));
        (0..routes).fold(host, |host, n| host.route(format!("/r{n}/"), to.clone()))
    };
    let certificate = Certificate::new("web").covers("*.example.com");
    let edge = Nginx::new("edge").on([NODE_1]).certificate(certificate);
    let mut cluster = with(web());
    cluster.add((0..hosts).map(host).fold(edge, Nginx::serves));
    cluster
}

fn dashboard(json: &str) -> Cluster {
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster);
    let grafana = Grafana::new("grafana").datasource(&cluster.add(prometheus));
    cluster.add(grafana.on([NODE_1]).dashboard("orders", json));
    cluster
}

fn panels(count: usize) -> Cluster {
    let panels = r#"{"title": "Up", "targets": [{"expr": "up"}]},"#.repeat(count);
    dashboard(&format!(r#"{{"panels": [{panels} {{}}]}}"#))
}

fn alert_rules(count: usize) -> Cluster {
    let rule =
        |n| format!("  - {{alert: A{n}, expr: up == 0, for: 5m, labels: {{severity: warning}}}}\n");
    let text = format!("groups:\n- name: team\n  rules:\n{}", joined(count, rule));
    let mut cluster = empty();
    let prometheus = prometheus(&mut cluster);
    cluster.add(prometheus.rule_files([RuleFile::new("spec/rules/team.yml", text)]));
    cluster
}

fn components(count: usize) -> Cluster {
    let mut cluster = super::site::sized(64, size!("4TiB"), size!("4TiB")).without_target("local");
    for n in 0..count {
        let worker = Service::new(format!("w{n}"), ImageRef::new("app"));
        cluster.add(worker.user(1000).on([NODES[n % 3]]));
    }
    cluster
}

#[test]
fn each_limit_is_the_only_finding() {
    let many_files = (0..65).fold(web(), |web, n| {
        web.file(format!("/a/{n}"), "a".repeat(MIB / 2))
    });
    let mistakes = (0..2001).fold(web(), |web, _| web.env("", 1));
    for (cluster, words) in [
        (env_file(2001), "`.env` of `web` has more than 2000 entries"),
        (with(mistakes), "`.env` of `web` has more than 2000 entries"),
        (components(2001), "more than 2000 components"),
        (edge(1, 20_000), "more than 20000 fields"),
        (file(MIB / 2 + 16), "`.file` of `web` is larger than 512KiB"),
        (
            repeated_placeholder(50_000),
            "`.file` of `web` is larger than 4MiB",
        ),
        (
            panels(100_000),
            "`.dashboard` of `grafana` is larger than 4MiB",
        ),
        (with(many_files), "larger than 32MiB"),
    ] {
        finds(cluster, "Error L0117", words);
    }
    finds(directive(5 * MIB), "Error L0102", "larger than 4 MiB");
    finds(
        dashboard(&"[".repeat(128)),
        "Error L1122",
        "recursion limit",
    );
}

/// A name, a description of any size, a large size that compiles, and one far beyond the limit.
type Growing = (&'static str, fn(usize) -> Cluster, usize, usize);

const GROWING: &[Growing] = &[
    ("variables", variables, 2000, 30_000),
    ("env_file", env_file, 2000, 300_000),
    ("secrets", secrets, 2000, 30_000),
    ("file", file, MIB / 2, 50 * MIB),
    ("files", files, 2000, 30_000),
    ("placeholders", placeholders, 2000, 30_000),
    ("repeated_placeholder", repeated_placeholder, 5000, 100_000),
    ("directive", directive, MIB, 50 * MIB),
    ("streams", streams, 2000, 30_000),
    ("databases", databases, 2000, 30_000),
    ("virtual_hosts", |count| edge(count, 1), 2000, 30_000),
    ("routes", |count| edge(1, count), 5000, 30_000),
    ("panels", panels, 10_000, 500_000),
    ("alert_rules", alert_rules, 5000, 300_000),
    // Each page of the runbook searches all workloads, which shows from here on. L0117 says so.
    ("components", components, 500, 30_000),
];

/// The CPU time of all threads. Linux counts it in hundredths of a second.
fn cpu_seconds(work: impl FnOnce()) -> f64 {
    let used = || -> f64 {
        let stat = fs::read_to_string("/proc/self/stat").unwrap();
        let user_and_system = stat.split(' ').skip(13).take(2);
        user_and_system
            .map(|ticks| ticks.parse::<f64>().unwrap() / 100.0)
            .sum()
    };
    let before = used();
    work();
    used() - before
}

#[test]
#[ignore = "measures its process, so it runs alone: the step `limits` of .ci/run"]
fn work_grows_linearly_up_to_a_quick_refusal() {
    let chosen = std::env::var("CASES").ok();
    let mut slow = Vec::new();
    for &(name, describe, large, huge) in GROWING {
        if chosen
            .as_ref()
            .is_some_and(|all| all.split(' ').all(|one| one != name))
        {
            continue;
        }
        let refusal = cpu_seconds(|| {
            let codes = Vec::from_iter(codes(&found(&describe(huge))));
            assert!(
                matches!(codes[..], ["L0117" | "L0102"]),
                "{name}: {codes:?}"
            );
        });
        // The best of three: a cold start, or other work on the machine, can double a single run.
        let [tenth, whole] = [large / 10, large].map(|size| {
            let runs = (0..3).map(|_| cpu_seconds(|| drop(compiled(&describe(size)))));
            runs.fold(f64::INFINITY, f64::min)
        });
        println!(
            "figures: {name}: a tenth {tenth:.2} s, {large} {whole:.2} s, {huge} refused in {refusal:.2} s"
        );
        // Sorting and the resolution of the clock add a little.
        if refusal > 2.0 || whole > 15.0 * tenth + 0.2 {
            slow.push(name);
        }
    }
    assert_eq!(slow, [""; 0]);
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let mut words = status
        .split_whitespace()
        .skip_while(|word| *word != "VmHWM:");
    let peak_kib: usize = words.nth(1).unwrap().parse().unwrap();
    assert!(peak_kib < 2 * MIB, "{peak_kib} KiB");
}
