//! The firewall of a host that runs K3S.
//!
//! In: a plan, and the role of each host in K3S. Out: `nftables.conf` of one host. Traffic for pods, Services included, is
//! forwarded and not filtered here: network policies decide about it. Traffic for the host itself is let in if K3S, per-host
//! agents or operators need it.

use std::collections::BTreeSet;

use crate::component::{Check, Rule};
use crate::literal::{Cidr, Ip, Port};
use crate::model::Host;
use crate::plan::{Member, Plan, Workload};
use crate::report::Report;
use crate::targets::k3s::monitor;
use crate::targets::k3s::ranges::Ranges;
use crate::targets::k3s::topology::{API_PORT, DATASTORE_PORTS, KUBELET_PORT, Nodes};
use crate::targets::nftables::{AcceptRule, Callers, Ruleset, Sources, Traffic};

/// The pod network between hosts, over UDP.
const TUNNEL_PORT: Port = Port::constant(8472);

/// Interfaces over which pods reach their own host, and other hosts if their own address is kept.
const POD_INTERFACES: &[&str] = &["cni0", "flannel.1"];

pub(super) const EXPOSED_PORT_RULE: Rule = Rule {
    code: "L0942",
    ensures: "Ensure `open_ports` exposes no port of K3S itself.",
    explain: r"The firewall opens `open_ports` to everybody. K3S listens on 6443, 2379, 2380 and 10250 (TCP) and on 8472 (UDP). Whoever
reaches the last one can send packets into the pod network without any authentication.

Remove the port. The firewall already opens these ports to the other hosts, and the API to `.operators(…)`.",
    source: "https://docs.k3s.io/installation/requirements: inbound rules for K3s nodes",
    check: Check::Planned(check_exposed_ports),
};

fn check_exposed_ports(plan: &Plan, report: &mut Report) {
    for host in plan.inventory.hosts() {
        for set in &host.open_ports {
            let open = set.value;
            let is_taken = match open.udp {
                true => open.port == TUNNEL_PORT,
                false => {
                    [API_PORT, KUBELET_PORT].contains(&open.port)
                        || DATASTORE_PORTS.contains(&open.port)
                }
            };
            if is_taken {
                report.push(
                    EXPOSED_PORT_RULE
                        .error(format!("open port {open} of {} belongs to K3S", host.name))
                        .primary(set.origin.clone(), "would be open to everybody")
                        .help(
                            "remove it from `open_ports`, and give the other program another port",
                        ),
                );
            }
        }
    }
}

/// The text of `nftables.conf` of a host.
pub(super) fn render(plan: &Plan, nodes: &Nodes<'_>, host: &Host) -> String {
    let others = |nodes: &mut dyn Iterator<Item = (&Host, Ip)>| -> BTreeSet<Ip> {
        let others = nodes.filter(|(other, _)| other.name != host.name);
        others.map(|(_, ip)| ip).collect()
    };
    let all = others(&mut nodes.all());
    let servers = others(&mut nodes.servers.iter().copied());
    let accept = |from: &Callers, traffic: Traffic| AcceptRule {
        interfaces: &[],
        from: from.into(),
        to: None,
        traffic,
    };
    let from_pods = |to: Option<Ip>, port: Port| AcceptRule {
        interfaces: POD_INTERFACES,
        from: Sources::from(&Callers::From(BTreeSet::from([Ranges::of(
            &plan.inventory,
        )
        .pods]))),
        to: to.map(|ip| ip.addr().into()),
        traffic: Traffic::Tcp(BTreeSet::from([port])),
    };
    let hosts = Callers::hosts(all);
    let tcp = |ports: &[Port]| Traffic::Tcp(ports.iter().copied().collect());
    let mut sections = Vec::new();
    let mut section = |subject: &str, accepted: Vec<AcceptRule>| {
        // A filter does not accept an empty set.
        let no_sources = Sources::from(&Callers::From(BTreeSet::new()));
        let accepted: Vec<AcceptRule> = accepted
            .into_iter()
            .filter(|accept| accept.from != no_sources)
            .collect();
        if !accepted.is_empty() {
            sections.push((subject.to_owned(), accepted));
        }
    };
    if nodes.is_server(host) {
        let from = Callers::operators(&plan.operators).union(hosts.clone());
        section(
            "the API of Kubernetes",
            vec![accept(&from, tcp(&[API_PORT])), from_pods(None, API_PORT)],
        );
        section(
            "the datastore of the K3S servers",
            vec![accept(&Callers::hosts(servers), tcp(&DATASTORE_PORTS))],
        );
    }
    section(
        "the kubelet",
        vec![
            accept(&hosts, tcp(&[KUBELET_PORT])),
            from_pods(None, KUBELET_PORT),
        ],
    );
    section(
        "the pod network",
        vec![accept(&hosts, Traffic::Udp(BTreeSet::from([TUNNEL_PORT])))],
    );
    for (workload, member) in host_agents(plan, host) {
        let asked = plan
            .flows
            .iter()
            .filter(|flow| flow.to == workload.name)
            .map(|flow| &flow.port)
            .chain(monitor::scraped_ports(plan, workload))
            .filter_map(|port| member.port(port));
        let to = Some(member.address);
        // Connections from pods of another host have the address of that host.
        let from = nodes.all().map(|(other, ip)| {
            let peer_address = other.address_on(&member.network);
            Cidr::containing(peer_address.map_or(ip, |address| address.ip), 32)
        });
        let from = Sources::from(&Callers::From(from.collect()));
        let ports: BTreeSet<Port> = asked.collect();
        let accepted = ports.iter().flat_map(|port| {
            let of_hosts = AcceptRule {
                interfaces: &[],
                from: from.clone(),
                to: to.map(|ip| ip.addr().into()),
                traffic: tcp(&[*port]),
            };
            [of_hosts, from_pods(to, *port)]
        });
        section(workload.name.as_str(), accepted.collect());
    }
    Ruleset {
        identity: plan.identity(),
        host,
        operators: &plan.operators,
        other_tables_owner: "K3S and its pod network",
        sections,
        bridge_network: None,
    }
    .render()
}

/// The per-host agents of a host.
fn host_agents<'p>(
    plan: &'p Plan,
    host: &Host,
) -> impl Iterator<Item = (&'p Workload, &'p Member)> {
    plan.workloads.iter().flat_map(move |workload| {
        let members = workload.members.iter();
        let local_agents =
            members.filter(move |member| member.is_host_bound && member.host == host.name);
        local_agents.map(move |member| (workload, member))
    })
}
