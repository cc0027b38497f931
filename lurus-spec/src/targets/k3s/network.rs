//! Network policies: the connections that are allowed between groups.
//!
//! In: the flows, ingress and egress of a plan. Out: one policy that allows nothing, and one for each group that allows the
//! connections of the plan, as a host's firewall does. Probes come from the host of a pod, and the network of K3S always
//! lets them in.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{Cidr, Name, Port};
use crate::plan::{Edge, Plan, PortName, Workload};
use crate::targets::k3s::address;
use crate::targets::k3s::fields::pod_ports;
use crate::targets::k3s::metadata::{group_head, object, selector};
use crate::targets::k3s::topology::{API_PORT, Nodes};
use crate::targets::k3s::traefik::{self, CONTROLLER, CONTROLLER_NAMESPACE};
use crate::targets::k3s::{migration_gate, monitor};
use crate::yaml::{Node, map, seq};

/// The policies for all pods: they allow no connections except to the DNS server.
pub(super) fn default_policies(plan: &Plan) -> Vec<Node> {
    let everyone = Node::empty_map();
    let nothing =
        map([("podSelector", everyone.clone())]).with("policyTypes", seq(["Ingress", "Egress"]));
    let dns = pods_in("kube-system", "k8s-app", "kube-dns");
    let ports = ["UDP", "TCP"].map(|protocol| policy_port(Some(protocol), 53));
    let ask = map([("to", seq([dns])), ("ports", seq(ports))]);
    let names = map([("podSelector", everyone)])
        .with("policyTypes", seq(["Egress"]))
        .with("egress", seq([ask]));
    let policy = |name: &str, spec: Node| {
        object("networking.k8s.io/v1", "NetworkPolicy", plan, name).with("spec", spec)
    };
    vec![
        policy("nothing-is-allowed", nothing),
        policy("all-ask-for-names", names),
    ]
}

/// The policy of one group. `None` for per-host agents: policies do not apply to the host's network, where the packet filter of
/// the host decides.
pub(super) fn policy(plan: &Plan, workload: &Workload) -> Option<Node> {
    if workload.is_per_host() {
        return None;
    }
    let group_name = &workload.name;
    let mut inbound: BTreeMap<BTreeSet<&PortName>, Vec<&Name>> = BTreeMap::new();
    let flows = plan.flows.iter().filter(|flow| &flow.to == group_name);
    for (from, ports) in ports_by_group(flows.map(|flow| (&flow.from, &flow.port))) {
        inbound.entry(ports).or_default().push(from);
    }
    let peer = |group: &Name| map([("podSelector", selector(plan, group))]);
    let peers = |groups: Vec<&Name>| seq(groups.into_iter().map(peer));
    let mut ingress: Vec<Node> = inbound
        .into_iter()
        .map(|(ports, from)| {
            map([
                ("from", peers(from)),
                ("ports", ports_by_name(workload, &ports)),
            ])
        })
        .collect();
    // The Service of type LoadBalancer decides who may connect from outside. Here, all these clients may seem to be a pod of
    // K3S.
    let openings = plan
        .ingress
        .iter()
        .filter(|opening| &opening.group == group_name);
    let opened: BTreeSet<&PortName> = openings.map(|opening| &opening.port).collect();
    if !opened.is_empty() {
        ingress.push(map([("ports", ports_by_name(workload, &opened))]));
    }
    let mut allow_ingress = |from: Node, ports: BTreeSet<&PortName>| {
        if !ports.is_empty() {
            let ports = ports_by_name(workload, &ports);
            ingress.push(map([("from", seq([from])), ("ports", ports)]));
        }
    };
    if let Some(space) = &plan.collectors {
        let ports = monitor::scraped_ports(plan, workload).collect();
        allow_ingress(namespace(space.as_str()), ports);
    }
    let routed = plan.edges.iter().flat_map(Edge::groups);
    let routed = routed.filter(|(group, _)| *group == group_name);
    allow_ingress(controller_peer(), routed.map(|(_, port)| port).collect());
    let spec = map([("podSelector", selector(plan, group_name))])
        .with("policyTypes", seq(["Ingress", "Egress"]))
        .with_non_empty("ingress", seq(ingress))
        .with_non_empty("egress", seq(egress(plan, workload)));
    let policy = group_head("networking.k8s.io/v1", "NetworkPolicy", plan, workload);
    Some(policy.with("spec", spec))
}

/// The rules for the connections that the pods of a group open.
fn egress(plan: &Plan, workload: &Workload) -> Vec<Node> {
    let group_name = &workload.name;
    let flows = plan.flows.iter().filter(|flow| &flow.from == group_name);
    let outbound = ports_by_group(flows.map(|flow| (&flow.to, &flow.port)));
    let mut egress: Vec<Node> = outbound
        .into_iter()
        .filter_map(|(to, ports)| {
            let listens = plan.workload(to)?;
            Some(if listens.is_per_host() {
                map([
                    ("to", host_peers(listens)),
                    ("ports", ports_by_number(listens, &ports)),
                ])
            } else {
                map([
                    ("to", seq([map([("podSelector", selector(plan, to))])])),
                    ("ports", ports_by_name(listens, &ports)),
                ])
            })
        })
        .collect();
    if workload.election.is_some()
        || migration_gate::awaited_migrations(plan, workload)
            .next()
            .is_some()
    {
        egress.extend(api_egress_rule(plan));
    }
    // A policy can contain addresses but not host names, so it allows this port for all addresses.
    let remotes = plan
        .egress
        .iter()
        .filter(|remote| &remote.from == group_name);
    let ports: BTreeSet<Port> = remotes.map(|remote| remote.to.port).collect();
    if !ports.is_empty() {
        egress.push(map([("ports", seq(ports.into_iter().map(tcp)))]));
    }
    let remotes = plan
        .egress
        .iter()
        .filter(|remote| &remote.from == group_name);
    let entries =
        BTreeSet::from_iter(remotes.filter_map(|remote| traefik::entry_point(plan, &remote.to)));
    if !entries.is_empty() {
        // A node forwards the connection to a pod of the edge before the policy sees it, and there the port has another number.
        let ports = seq(entries.into_iter().map(|name| policy_port(None, name)));
        egress.push(map([("to", seq([controller_peer()])), ("ports", ports)]));
    }
    let networks = plan.egress_networks.iter();
    let networks = networks.filter(|network| &network.from == group_name);
    egress.extend(networks.map(|network| {
        let block = map([("ipBlock", map([("cidr", network.to.to_string())]))]);
        map([("to", seq([block])), ("ports", seq([tcp(network.port)]))])
    }));
    egress
}

/// The rule that lets pods connect to the API servers. A cluster with a storage class may be in a K3S whose servers it does not know.
fn api_egress_rule(plan: &Plan) -> Option<Node> {
    let nodes = Nodes::of(plan)?;
    let servers = nodes.servers.iter();
    let servers = servers.map(|(_, ip)| map([("ipBlock", map([("cidr", format!("{ip}/32"))]))]));
    let known = address::configured_storage_class(plan)
        .is_none()
        .then(|| seq(servers));
    Some(
        Node::empty_map()
            .with_some("to", known)
            .with("ports", seq([tcp(API_PORT)])),
    )
}

/// The `spec` of the policies that let pods with other labels connect like those of a group, each with the end of a name.
pub(super) fn alias_policies(
    plan: &Plan,
    workload: &Workload,
    labels: &Node,
) -> Vec<(String, Node)> {
    let pods = || map([("podSelector", map([("matchLabels", labels.clone())]))]);
    let outbound = pods()
        .with("policyTypes", seq(["Egress"]))
        .with_non_empty("egress", seq(egress(plan, workload)));
    let flows = plan.flows.iter().filter(|flow| flow.from == workload.name);
    let servers = ports_by_group(flows.map(|flow| (&flow.to, &flow.port)));
    let inbound = servers.into_iter().filter_map(|(to, ports)| {
        let server = plan.workload(to).filter(|server| !server.is_per_host())?;
        let rule = map([
            ("from", seq([pods()])),
            ("ports", ports_by_name(server, &ports)),
        ]);
        let spec = map([("podSelector", selector(plan, to))])
            .with("policyTypes", seq(["Ingress"]))
            .with("ingress", seq([rule]));
        Some((format!(".{to}"), spec))
    });
    inbound.chain([(String::new(), outbound)]).collect()
}

pub(super) fn tcp(port: Port) -> Node {
    policy_port(None, port)
}

/// The pods of a namespace that have this label.
pub(super) fn pods_in(space: &str, label: &'static str, value: &str) -> Node {
    let pods = map([("matchLabels", map([(label, value)]))]);
    namespace(space).with("podSelector", pods)
}

/// All pods of a namespace.
fn namespace(name: &str) -> Node {
    let labels = map([("kubernetes.io/metadata.name", name)]);
    map([("namespaceSelector", map([("matchLabels", labels)]))])
}

/// The hosts to which members belong, by their addresses.
fn host_peers(workload: &Workload) -> Node {
    let members = workload.members.iter();
    seq(members.map(|member| {
        let host = Cidr::containing(member.address, 32).to_string();
        map([("ipBlock", map([("cidr", host)]))])
    }))
}

/// These ports of a workload by their numbers: names work only for pods that a selector finds.
fn ports_by_number(workload: &Workload, names: &BTreeSet<&PortName>) -> Node {
    let ports = pod_ports(workload).filter(|(port, ..)| names.contains(&port.name));
    seq(ports.map(|(port, _, protocol)| policy_port(protocol, port.port)))
}

/// These ports by their names in the pods of a workload.
fn ports_by_name(workload: &Workload, names: &BTreeSet<&PortName>) -> Node {
    let ports = pod_ports(workload).filter(|(port, ..)| names.contains(&port.name));
    seq(ports.map(|(_, name, protocol)| policy_port(protocol, name)))
}

/// A port. The API server would add a missing protocol, and a comparison would then find a difference.
fn policy_port(protocol: Option<&str>, port: impl Into<Node>) -> Node {
    map([("protocol", protocol.unwrap_or("TCP"))]).with("port", port)
}

fn ports_by_group<'p>(
    flows: impl Iterator<Item = (&'p Name, &'p PortName)>,
) -> BTreeMap<&'p Name, BTreeSet<&'p PortName>> {
    let mut groups: BTreeMap<&Name, BTreeSet<&PortName>> = BTreeMap::new();
    for (group, port) in flows {
        groups.entry(group).or_default().insert(port);
    }
    groups
}

/// The pods of the controller, as a network policy selects them. They connect to the groups behind the edge.
pub(super) fn controller_peer() -> Node {
    pods_in(CONTROLLER_NAMESPACE, "app.kubernetes.io/name", CONTROLLER)
}
