//! Servers as people rent them: ssh settings, ports of other programs, and networks without a router.

use crate::compile::compile;
use crate::component::Cluster;
use crate::fixture::{
    NODES, Web, cluster, codes, file, plan, runbook_text, with_host, with_pods_target,
};
use crate::literal::Cidr;
use crate::model::{Host, Inventory, Network};
use crate::plan::checked;
use crate::settings::Record;

fn web() -> Cluster {
    let mut cluster = cluster();
    cluster.add(Web::new("web").on(NODES));
    cluster
}

fn rented(host: Host) -> Host {
    host.with_ssh_address(checked("203.0.113.7"))
        .with_ssh_user(checked("admin"))
        .with_ssh_port(checked("2222"))
        .open_port(checked("51820/udp"))
        .open_port(checked("9090/tcp"))
}

#[test]
fn a_host_tells_only_the_ssh_settings_that_it_was_given() {
    let plain = cluster().inventory.hosts()[0].clone();
    let plain = plain.public(checked("203.0.113.8"));
    assert!(plain.ssh_options().is_empty());
    assert_eq!(plain.ssh_port(), 22);
    let host = rented(plain);
    assert_eq!(
        host.ssh_options(),
        ["HostName=203.0.113.7", "User=admin", "Port=2222"]
    );
    assert_eq!(host.ssh_port(), 2222);
    assert!(host.is_port_open(51820, true) && host.is_port_open(9090, false));
    assert!(!host.is_port_open(51820, false) && !host.is_port_open(2222, false));
}

#[test]
fn both_firewalls_open_the_ssh_port_and_the_open_ports_of_their_host() {
    let cluster = || with_pods_target(web().operators(checked::<Cidr>("10.9.0.0/24")));
    let [before, after] = [cluster(), with_host(cluster(), 0, rented)].map(|cluster| {
        let tree = compile(&cluster).unwrap().tree;
        let files = tree
            .iter()
            .filter(|(path, _)| path.as_str().ends_with("/nftables.conf"));
        let files = files.map(|(path, file)| (path.to_string(), file.text.clone()));
        files.collect::<Vec<_>>()
    });
    assert_eq!(after.len(), 6);
    for ((path, before), (_, after)) in before.iter().zip(&after) {
        let ssh = "ip saddr { 10.9.0.0/24 } tcp dport 22 accept\n";
        let rented = "ip saddr { 10.9.0.0/24 } tcp dport 2222 accept\n\n        \
                      # open_ports: programs that are not part of the cluster\n        \
                      tcp dport 9090 accept\n        udp dport 51820 accept\n";
        assert!(before.contains(ssh), "{before}");
        let expected = match path.contains("/node-1/") {
            true => before.replace(ssh, rented),
            false => before.clone(),
        };
        assert_eq!(*after, expected, "{path}");
    }
}

#[test]
fn ansible_and_ssh_get_the_ssh_settings() {
    let cluster = with_host(web(), 0, rented);
    let inventory = file(&cluster, "hosts/inventory.yml").replace('"', "");
    let first = "ansible_host: 203.0.113.7\n      ansible_user: admin\n      ansible_port: 2222\n";
    assert!(inventory.contains(first), "{inventory}");
    assert!(inventory.contains("ansible_host: 10.0.0.12\n"));
    assert_eq!(inventory.matches("ansible_port").count(), 1);
    let config = file(&cluster, "hosts/ssh_config");
    let (_, blocks) = config.split_once("\n\n").unwrap();
    assert_eq!(
        blocks,
        "Host node-1\n    HostName 203.0.113.7\n    User admin\n    Port 2222\n"
    );
    let tree = compile(&web()).unwrap().tree;
    assert!(
        tree.iter()
            .all(|(path, _)| !path.as_str().ends_with("ssh_config"))
    );
}

#[test]
fn the_new_settings_are_recorded_and_cost_nothing() {
    let before = Record::parse(&Record::of(&web()).to_string());
    let cluster = with_host(web(), 0, |host| rented(host).public(checked("203.0.113.7")));
    let changes = before.changes(&Record::of(&cluster));
    let options: Vec<&str> = changes
        .iter()
        .map(|change| change.option.as_str())
        .collect();
    assert_eq!(
        options,
        [
            "open_ports",
            "open_ports",
            "public",
            "ssh_address",
            "ssh_port",
            "ssh_user"
        ]
    );
    assert!(changes.iter().all(|change| change.cost.is_none()));
}

#[test]
fn a_public_address_is_listed_as_without_effect_on_other_targets() {
    let public = with_host(with_pods_target(web()), 0, |host| {
        host.public(checked("203.0.113.7"))
    });
    let listed = ["hosts", "local", "k3s"].map(|on| {
        let mut said = plan(&public, on)
            .unsupported
            .into_iter()
            .flat_map(|unmet| unmet.said);
        said.any(|said| said.option == Some("public"))
    });
    assert_eq!(listed, [false, true, true]);
}

#[test]
fn only_a_member_of_the_same_host_and_protocol_clashes_with_an_open_port() {
    let found = |index, port: &str| {
        let mut cluster = cluster();
        cluster.add(Web::new("web").on([NODES[0]]));
        codes(&with_host(cluster, index, |host| {
            host.open_port(checked(port))
        }))
    };
    assert_eq!(found(0, "8080/tcp"), ["error L0304"]);
    assert_eq!(found(1, "22/tcp"), ["error L0304"]);
    assert!(found(0, "8080/udp").is_empty());
    assert!(found(1, "8080/tcp").is_empty());
}

/// A service on one host, with this address on this network.
fn on_network(network: Network, ip: &str) -> Cluster {
    let mut cluster = cluster();
    let mut host = cluster.inventory.hosts()[0].clone();
    host.addresses.clear();
    let hosts = vec![host.at(checked("data"), checked(ip))];
    cluster.inventory = Inventory::new(vec![network], hosts, cluster.inventory.images().into());
    cluster.trusted_networks.clear();
    cluster.add(Web::new("web").on([NODES[0]]));
    cluster
}

#[test]
fn a_host_may_have_the_first_address_of_a_network_without_a_gateway() {
    let (name, range, first) = ("data", "10.8.0.0/24", "10.8.0.1");
    let routed = Network::new(checked(name), checked(range), checked(first));
    assert_eq!(codes(&on_network(routed, first)), ["error L0103"]);
    let cluster = on_network(
        Network::without_gateway(checked(name), checked(range)),
        first,
    );
    assert!(codes(&cluster).is_empty());
    assert!(!file(&cluster, "settings.txt").contains("gateway"));
    assert!(!runbook_text(&cluster).contains("gateway 10.8"));
}

#[test]
fn addresses_outside_a_network_lead_to_routed_and_public() {
    for range in ["10.8.0.0/24", "0.0.0.0/0"] {
        let network = Network::without_gateway(checked("data"), checked(range));
        let report = compile(&on_network(network, "203.0.113.7")).err().unwrap();
        let mut helps = report.iter().filter_map(|finding| finding.help.as_ref());
        assert!(
            helps.any(|help| help.contains("`routed`") && help.contains("`public`")),
            "{range}"
        );
    }
}
