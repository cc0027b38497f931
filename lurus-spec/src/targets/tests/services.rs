//! What one description becomes in each place.

use crate::component::Cluster;
use crate::fixture::{NODES, Web, cluster, codes, file, with_pods_target};
use crate::model::ImageRef;
use crate::product::service::{Check, ProbeTool, Service};

const APP: ImageRef = ImageRef::new("app");

#[test]
fn a_task_runs_by_the_clock_of_each_place() {
    let mut cluster = with_pods_target(cluster()).monitors("k3s", "monitoring");
    cluster.add(Web::new("web").on(NODES));
    cluster.add(
        Service::new("report", APP)
            .on([NODES[1]])
            .user(1000)
            .schedule("mon-fri 03:00 Asia/Shanghai")
            .timeout("2h"),
    );
    let system = |path: &str| file(&cluster, &format!("hosts/node-2/system/etc/{path}"));
    let unit = |kind| system(&format!("systemd/system/lurus-test-report.{kind}"));
    insta::assert_snapshot!("unit", unit("service"));
    insta::assert_snapshot!("timer", unit("timer"));
    let before = system("tmpfiles.d/lurus-test.conf");
    insta::assert_snapshot!("first_result", before);
    let pods = file(&cluster, "k3s/groups/report.yaml");
    insta::assert_snapshot!("task_in_pods", pods);
    // Who starts everything starts no run.
    for started in [
        "hosts/node-2/docker-compose.yml",
        "local/docker-compose.report.yml",
    ] {
        assert!(file(&cluster, started).contains("scale: 0"), "{started}");
    }
}

/// Four instances of an image that always listens on port 8000, and who asks them from another host.
fn fixed_port_cluster() -> Cluster {
    let mut cluster = with_pods_target(cluster());
    let api = cluster.add(
        Service::new("api", APP)
            .on([NODES[0], NODES[1]])
            .user(1000)
            .replicas(2)
            .port("http", 18000)
            .fixed_port("http", 8000)
            .readiness(Check::http("/readyz"))
            .probe_with(ProbeTool::Wget),
    );
    let asking = Service::new("web", APP).on([NODES[2]]).user(1000);
    let web = cluster.add(asking.env("API", api.url()));
    cluster.connection_files(&web);
    cluster
}

#[test]
fn instances_with_a_fixed_port_share_a_host() {
    let cluster = fixed_port_cluster();
    let host = |path: &str| file(&cluster, &format!("hosts/node-1/{path}"));
    insta::assert_snapshot!("fixed_port", host("docker-compose.yml"));
    let filter = host("system/etc/nftables.conf");
    insta::assert_snapshot!("packet_filter", filter);
    let told = |place: &str| {
        let file = file(&cluster, &format!("{place}/connections/web.env"));
        let line = file.lines().find_map(|line| line.strip_prefix("API="));
        line.expect("the variable").replace("http://", "")
    };
    assert_eq!(
        told("hosts/node-3"),
        "10.0.1.11:18000,10.0.1.11:18001,10.0.1.12:18000,10.0.1.12:18001"
    );
    assert_eq!(told("local"), "api-1:8000,api-2:8000,api-3:8000,api-4:8000");
    assert!(file(&cluster, "k3s/groups/api.yaml").contains("containerPort: 8000"));
}

#[test]
fn only_declared_calls_leave_the_cluster() {
    let web = || Service::new("web", APP).on(NODES).user(1000);
    let of = |service: Service| {
        let mut cluster = with_pods_target(cluster());
        cluster.add(service);
        cluster
    };
    let policy = |service| file(&of(service), "k3s/groups/web.yaml");
    assert!(!policy(web()).contains("egress:"));
    let named = policy(web().reaches("api.example.com", 8443));
    let rule = "  egress:\n    - ports:\n        - protocol: TCP\n          port: 8443\n";
    assert!(named.contains(rule), "{named}");
    let network = policy(web().reaches("10.20.0.0/16", 443));
    let rule = "  egress:\n    - to:\n        - ipBlock:\n            cidr: \"10.20.0.0/16\"\n      ports:\n        - protocol: TCP\n          port: 443\n";
    assert!(network.contains(rule), "{network}");

    let runbook = file(&of(web().reaches("0.0.0.0/0", 443)), "book/layout.md");
    assert!(
        runbook.contains("| web | any address outside (443) |"),
        "{runbook}"
    );
    let refused = |to: &str, port: u16| codes(&of(web().reaches(to, port)));
    assert_eq!(refused("https://api.example.com/", 443), ["error L0102"]);
    assert_eq!(refused("api.example.com", 0), ["error L0102"]);
}
