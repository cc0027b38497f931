//! Tests how metrics are collected: by the described Prometheus, and by an existing one.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::prelude::*;
use serde_json::Value as Json;

use super::objects::{Objects, group, list, name, port_names, text};
use super::{NODES, empty_cluster};

/// Members on a host's own network are reached at the address of the host, and only the host can restrict access.
#[test]
fn what_belongs_to_hosts_is_scraped_there() {
    for objects in Objects::of_all_clusters() {
        let [exporter] = objects.of_kind("DaemonSet")[..] else {
            panic!("one group belongs to hosts");
        };
        assert_eq!(name(exporter), "node-exporter");
        let mut policies = objects.of_kind("NetworkPolicy").into_iter();
        assert!(policies.all(|policy| name(policy) != "node-exporter"));
        let hosts = scraped_hosts(objects);
        let filters = objects.host_files("etc/nftables.conf");
        assert!(hosts.keys().eq(filters.keys()), "every host is watched");
        let egress = &objects.named("NetworkPolicy", "prometheus")["spec"]["egress"];
        let mut egress = list(egress).iter();
        let to_hosts = egress.find(|rule| rule["to"][0]["ipBlock"].is_object());
        let to_hosts = to_hosts.expect("a rule");
        assert_eq!(to_hosts["ports"][0]["port"], 9100);
        let blocks: BTreeSet<&str> = list(&to_hosts["to"])
            .iter()
            .filter_map(|to| to["ipBlock"]["cidr"].as_str())
            .collect();
        for (host, address) in &hosts {
            assert!(blocks.contains(format!("{address}/32").as_str()), "{host}");
            let from = "iifname { \"cni0\", \"flannel.1\" } ip saddr { 10.42.0.0/16 }";
            let rule = format!("{from} ip daddr {address} tcp dport {{ 9100 }} accept");
            let filter = filters[host.as_str()];
            assert!(filter.contains(&rule), "{rule}\n{filter}");
        }
        assert_eq!(blocks.len(), hosts.len(), "nothing else is open");
    }
    // Prometheus may run on any host, and connects with that host's address.
    let objects = Objects::of_system();
    for (host, address) in scraped_hosts(objects) {
        let from = "ip saddr { 10.0.1.11, 10.0.1.12, 10.0.1.13 }";
        let rule = format!("{from} ip daddr {address} tcp dport {{ 9100 }} accept");
        assert!(objects.host_files("etc/nftables.conf")[host.as_str()].contains(&rule));
    }
}

/// The address that Prometheus scrapes on each host.
fn scraped_hosts(objects: &Objects) -> BTreeMap<String, String> {
    let map = &objects.named("ConfigMap", "prometheus-config")["data"];
    let mut files = map.as_object().expect("files").iter();
    let file = files.find(|(key, _)| key.contains("prometheus.yml"));
    let (_, file) = file.expect("a file");
    let config: Json = serde_yaml::from_str(text(file)).expect("YAML");
    let mut jobs = list(&config["scrape_configs"]).iter();
    let job = jobs.find(|job| job["job_name"] == "node-exporter");
    let hosts = list(&job.expect("a job")["static_configs"]).iter();
    let hosts = hosts.map(|config| {
        let host = text(&config["labels"]["host"]);
        let own = format!("node-exporter-{host}");
        assert_eq!(config["labels"]["instance"], own);
        let target = text(&config["targets"][0]);
        let address = target.strip_suffix(":9100").expect("the port");
        (host.to_owned(), address.to_owned())
    });
    hosts.collect()
}

/// Exporters run, the labels of Prometheus match the rules, and it may connect to them.
#[test]
fn a_prometheus_beside_the_cluster_finds_all_metrics() {
    let mut cluster = empty_cluster().monitors("k3s", "monitoring");
    cluster.add(RedisCluster::new("redis").on(NODES).shards(3).replicas(1));
    let stateless = Service::new("gateway", ImageRef::new("gateway"))
        .on(NODES)
        .port("http", 18100)
        .readiness(Check::http("/readyz"))
        .probe_with(ProbeTool::Wget)
        .metrics("/metrics");
    cluster.add(stateless);
    cluster.add(NodeExporter::new("node-exporter").on(NODES));
    let objects = Objects::of_cluster(&cluster);
    let mut scraped = BTreeMap::new();
    for monitor in objects.of_kind("PodMonitor") {
        let space = &monitor["metadata"]["namespace"];
        let selector = &monitor["spec"]["selector"]["matchLabels"];
        let [template] = objects.selected_templates(space, selector)[..] else {
            panic!("{} finds one group", name(monitor));
        };
        let policy = objects.by_name("NetworkPolicy").remove(group(template));
        let admitted: BTreeSet<&str> = policy
            .into_iter()
            .flat_map(|policy| list(&policy["spec"]["ingress"]))
            .filter(|rule| {
                let labels = &rule["from"][0]["namespaceSelector"]["matchLabels"];
                labels["kubernetes.io/metadata.name"] == "monitoring"
            })
            .flat_map(|rule| list(&rule["ports"]))
            .filter_map(|port| port["port"].as_str())
            .collect();
        for endpoint in list(&monitor["spec"]["podMetricsEndpoints"]) {
            let port = text(&endpoint["port"]);
            assert!(port_names(template).contains(port));
            assert!(space == "lurus-whole-host" || admitted.contains(port));
            let label = |name: &str| {
                let labels = list(&endpoint["relabelings"]).iter();
                let mut labels = labels.filter(|label| label["targetLabel"] == name);
                labels.next().map(|label| label["replacement"].clone())
            };
            assert_eq!(label("job"), Some(name(monitor).into()));
            let target = endpoint["params"]["target"][0].as_str();
            scraped.entry(name(monitor)).or_insert_with(Vec::new).push((
                label("instance").expect("a name"),
                target.map(str::to_owned),
            ));
        }
    }
    let asked = &scraped["redis"];
    assert_eq!(asked.len(), 6, "each member once");
    assert_eq!(
        asked[3],
        (
            "redis-4".into(),
            Some("redis://redis-4.redis.lurus-whole.svc.cluster.local:7001".to_owned())
        )
    );
    assert_eq!(
        scraped["node-exporter"],
        [("node-exporter-$1".into(), None)]
    );
    let filter = objects.host_files("etc/nftables.conf")["node-1"];
    assert!(filter.contains("tcp dport { 9100 } accept"), "{filter}");
}
