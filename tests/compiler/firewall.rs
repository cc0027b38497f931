//! The packet filters of hosts only allow the connections that the cluster's flows need.

use lurus_spec::file_tree::TreePath;
use lurus_spec::plan::{ExternalClients, Ingress, Plan};
use lurus_spec::prelude::*;
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::Hosts;

use crate::compiled::SAMPLE;
use crate::rules::lowered;
use crate::rules::site::{NODES, empty};

fn plan(operators: Option<Cidr>) -> Plan {
    let mut cluster = empty();
    if let Some(network) = operators {
        cluster = cluster.operators(network);
    }
    cluster.add(RedisCluster::new("redis").on(NODES));
    cluster.add(Nats::new("nats").on(NODES));
    lowered::of(&cluster)
}

/// The accepting rules of the first host.
fn accept_rules(plan: &Plan) -> Vec<String> {
    let path = TreePath::new("node-1/system/etc/nftables.conf").expect("a path");
    let tree = Hosts.render(plan);
    let file = tree.get(&path).expect("each host has a firewall");
    file.text
        .lines()
        .map(str::trim)
        .filter(|line| line.ends_with(" accept"))
        .map(|line| line.trim_end_matches(" accept").to_owned())
        .collect()
}

const BASE_RULES: [&str; 4] = [
    "ct state established,related",
    "iif lo",
    "meta l4proto { icmp, ipv6-icmp }",
    "ip6 saddr fe80::/10 udp sport 547 udp dport 546",
];
const PEERS: &str = "ip saddr { 10.0.1.11, 10.0.1.12, 10.0.1.13 } ip daddr 10.0.1.11";

#[test]
fn exactly_the_ports_that_flows_need_are_open() {
    let time = "ip saddr { 10.0.1.12, 10.0.1.13 } udp dport { 123 }";
    let routes = format!("{PEERS} tcp dport {{ 6222 }}");
    let shards = format!("{PEERS} tcp dport {{ 7001, 7005, 17001, 17005 }}");
    let expected = [&BASE_RULES[..], &["tcp dport 22", time, &routes, &shards]].concat();
    assert_eq!(accept_rules(&plan(None)), expected);
}

#[test]
fn operators_reach_ssh_and_what_is_published_from_their_networks_only() {
    let rules = accept_rules(&plan(Some(cidr!("10.9.0.0/24"))));
    assert!(rules.contains(&"ip saddr { 10.9.0.0/24 } tcp dport 22".to_owned()));
    assert!(!rules.contains(&"tcp dport 22".to_owned()));
    let clients = "ip saddr { 10.9.0.0/24 } ip daddr 10.0.1.11 tcp dport { 4222 }";
    assert!(rules.contains(&clients.to_owned()), "{rules:#?}");
    let buses = format!("{PEERS} tcp dport {{ 6222 }}");
    assert!(rules.contains(&buses), "{rules:#?}");
}

#[test]
fn an_opening_lets_in_whom_it_names_and_datagrams_where_the_port_takes_them() {
    let mut plan = plan(None);
    let ingress = |port: &'static str, from| Ingress {
        group: name!("nats"),
        port: port.into(),
        from,
    };
    let network = ExternalClients::Network(cidr!("10.7.0.0/16"));
    plan.ingress = vec![
        ingress("client", ExternalClients::Anyone),
        ingress("monitor", network),
    ];
    let members = plan.workloads.iter_mut().flat_map(|of| &mut of.members);
    for port in members.flat_map(|member| &mut member.ports) {
        port.has_udp = port.name == "client";
    }
    let rules = accept_rules(&plan);
    for expected in [
        "ip daddr 10.0.1.11 tcp dport { 4222 }",
        "ip daddr 10.0.1.11 udp dport { 4222 }",
        "ip saddr { 10.7.0.0/16 } ip daddr 10.0.1.11 tcp dport { 8222 }",
    ] {
        assert!(
            rules.contains(&expected.to_owned()),
            "{expected}: {rules:#?}"
        );
    }
}

#[test]
fn five_hosts_are_time_servers_and_the_others_ask_them() {
    let mut clusters = SAMPLE.iter();
    let recommended = clusters.find(|compiled| compiled.name.as_str() == "recommended");
    let tree = &recommended.unwrap().tree;
    let etc = "/system/etc/";
    let clock = "chrony/conf.d/60-lurus-recommended.conf";
    let (mut servers, mut clients) = (0, 0);
    for (path, file) in tree.iter() {
        let Some((host, _)) = path.as_str().split_once(&format!("{etc}{clock}")) else {
            continue;
        };
        let filter = TreePath::new(&format!("{host}{etc}nftables.conf")).unwrap();
        let filter = &tree.get(&filter).unwrap().text;
        let sources = format!("{host}{etc}chrony/sources.d/60-lurus-recommended.sources");
        let clock = file.text.clone() + &tree.get(&TreePath::new(&sources).unwrap()).unwrap().text;
        let lines = |word: &str| clock.lines().filter(|line| line.starts_with(word)).count();
        let is_accepted = filter.contains("udp dport { 123 } accept");
        match (
            lines("peer "),
            lines("allow "),
            lines("server "),
            is_accepted,
        ) {
            // One `allow` for each network of the host.
            (4, 1..=3, 0, true) => servers += 1,
            (0, 0, 5, false) => clients += 1,
            found => panic!("{host}: {found:?}"),
        }
    }
    assert_eq!((servers, clients), (5, 12));
}
