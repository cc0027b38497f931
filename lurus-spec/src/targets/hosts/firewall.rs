//! The firewall of a host in a cluster.
//!
//! In: a plan. Out: `nftables.conf` of one host. It lets in the connections of flows, from the addresses of their hosts, and
//! those that the plan allows for operators and from outside. It drops everything else. Docker's own tables are left alone.
//! Most members use the host's network. Traffic for members with a network of their own is filtered before it is forwarded.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{Ip, Name, Port};
use crate::model::Host;
use crate::plan::{ExternalClients, Member, Plan, Platform as _, PortName, Workload};
use crate::targets::hosts::time_servers::{self, TimeServers};
use crate::targets::hosts::{Hosts, bridge_network};
use crate::targets::nftables::{AcceptRule, BridgeNetwork, Callers, Ruleset, Sources, Traffic};

/// The callers that may connect to each port of each group.
#[derive(Debug)]
pub(super) struct Firewall<'a> {
    plan: &'a Plan,
    allowed_callers: BTreeMap<(&'a Name, &'a PortName), Sources>,
    /// The ports of each group that are open at the public addresses of its hosts.
    public_ports: BTreeMap<&'a Name, BTreeSet<&'a PortName>>,
    time_servers: &'a TimeServers<'a>,
    /// The interface of the network inside each host.
    interface: String,
}

/// Admitted traffic: its target address, its transport and its sources.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TrafficClass<'a> {
    destination: Ip,
    is_udp: bool,
    sources: &'a Sources,
}

impl<'a> Firewall<'a> {
    pub(super) fn of(plan: &'a Plan, time_servers: &'a TimeServers<'a>) -> Self {
        let workloads: BTreeMap<&Name, &Workload> = plan
            .workloads
            .iter()
            .map(|workload| (&workload.name, workload))
            .collect();
        let mut admitted: BTreeMap<(&Name, &PortName), Callers> = BTreeMap::new();
        let mut admit = |group, port, callers: Callers| {
            let known = admitted.remove(&(group, port));
            let all = match known {
                Some(known) => known.union(callers),
                None => callers,
            };
            admitted.insert((group, port), all);
        };
        // Connections on the same host use the loopback interface.
        for flow in plan.flows.iter().filter(|flow| !flow.same_host_only) {
            let (Some(from), Some(to)) = (workloads.get(&flow.from), workloads.get(&flow.to))
            else {
                continue;
            };
            let networks: BTreeSet<&Name> =
                to.members.iter().map(|member| &member.network).collect();
            let sources = from.members.iter().flat_map(|member| {
                let inventory = &plan.inventory;
                networks
                    .iter()
                    .map(move |network| Hosts.source(inventory, member, network))
            });
            admit(&flow.to, &flow.port, Callers::From(sources.collect()));
        }
        for workload in &plan.workloads {
            for port in &workload.published {
                let operators = plan.operators.iter().copied().collect();
                admit(&workload.name, port, Callers::From(operators));
            }
        }
        for opening in &plan.ingress {
            let callers = match &opening.from {
                ExternalClients::Anyone => Callers::Everyone,
                ExternalClients::Network(network) => Callers::From(BTreeSet::from([*network])),
            };
            admit(&opening.group, &opening.port, callers);
        }
        admitted.retain(|_, callers| *callers != Callers::From(BTreeSet::new()));
        let admitted = admitted.iter();
        let admitted = admitted.map(|(whom, callers)| (*whom, Sources::from(callers)));
        let public = plan.workloads.iter();
        let public = public.map(|workload| (&workload.name, plan.public_ports(workload)));
        Self {
            plan,
            allowed_callers: admitted.collect(),
            public_ports: public.collect(),
            time_servers,
            interface: bridge_network::interface_name(plan),
        }
    }

    /// The text of `nftables.conf` of the host that carries these members.
    pub(super) fn render(&self, host: &Host, members: &[(&'a Workload, &'a Member)]) -> String {
        let mut sections = Vec::new();
        let accept = |from: Sources, to: Option<Ip>, traffic: Traffic| AcceptRule {
            interfaces: &[],
            from,
            to: to.map(|ip| ip.addr().into()),
            traffic,
        };
        let callers = self.time_servers.allowed_clients(&host.name);
        if !callers.is_empty() {
            let from = Sources::from(&Callers::hosts(callers));
            let time = Traffic::Udp(BTreeSet::from([time_servers::NTP_PORT]));
            sections.push(("the time".to_owned(), vec![accept(from, None, time)]));
        }
        let services = self.plan.host_services.iter();
        // nft refuses an empty set.
        let services = services.filter(|service| !service.peers.is_empty());
        for service in services.filter(|service| service.member.host == host.name) {
            let peers = Sources::from(&Callers::hosts(service.peers.iter().copied()));
            let protocol_traffic = Traffic::Protocol(service.protocol);
            let to = Some(service.member.address);
            sections.push((
                service.component.to_string(),
                vec![accept(peers, to, protocol_traffic)],
            ));
        }
        let mut inside = None;
        for (group, traffic_classes) in self.open_ports(members) {
            let traffic_classes = traffic_classes.into_iter().map(|(traffic_class, ports)| {
                let traffic = match traffic_class.is_udp {
                    true => Traffic::Udp(ports),
                    false => Traffic::Tcp(ports),
                };
                accept(
                    traffic_class.sources.clone(),
                    Some(traffic_class.destination),
                    traffic,
                )
            });
            let section = (group.to_string(), traffic_classes.collect());
            let is_inside = |(workload, _): &&(&Workload, &Member)| {
                &workload.name == group && bridge_network::uses_bridge(workload)
            };
            match members.iter().find(is_inside) {
                Some(_) => inside.get_or_insert_with(Vec::new).push(section),
                None => sections.push(section),
            }
        }
        for public in self.plan.inventory.bound_addresses(&host.name) {
            for (workload, member) in members {
                let mut open: BTreeMap<(&Sources, bool), BTreeSet<Port>> = BTreeMap::new();
                for name in &self.public_ports[&workload.name] {
                    let from = &self.allowed_callers[&(&workload.name, *name)];
                    for port in member.ports.iter().filter(|port| port.name == **name) {
                        for datagrams in [false, port.has_udp] {
                            open.entry((from, datagrams)).or_default().insert(port.port);
                        }
                    }
                }
                // Networks of callers are IPv4.
                open.retain(|(from, _), _| public.is_ipv4() || from.is_everyone());
                let rules = open.into_iter().map(|((from, datagrams), ports)| {
                    let traffic = match datagrams {
                        true => Traffic::Udp(ports),
                        false => Traffic::Tcp(ports),
                    };
                    AcceptRule {
                        to: Some(public),
                        ..accept(from.clone(), None, traffic)
                    }
                });
                let rules: Vec<AcceptRule> = rules.collect();
                if !rules.is_empty() {
                    sections.push((format!("{}, on the public address", workload.name), rules));
                }
            }
        }
        let forwarded_ports = members
            .iter()
            .filter(|(workload, _)| bridge_network::uses_bridge(workload));
        let forwarded_ports = forwarded_ports.flat_map(|(_, member)| {
            let ports = member.ports.iter();
            ports.map(|port| (member.address, port.port))
        });
        let inside = BridgeNetwork::new(
            self.interface.clone(),
            forwarded_ports,
            inside.unwrap_or_default(),
        );
        Ruleset {
            identity: self.plan.identity(),
            host,
            operators: &self.plan.operators,
            other_tables_owner: "Docker",
            sections,
            bridge_network: inside,
        }
        .render()
    }

    /// The open ports of a host, by the group that listens and by the callers that may connect.
    fn open_ports(
        &self,
        members: &[(&'a Workload, &'a Member)],
    ) -> BTreeMap<&'a Name, BTreeMap<TrafficClass<'_>, BTreeSet<Port>>> {
        let mut traffic_classes: BTreeMap<&Name, BTreeMap<TrafficClass<'_>, BTreeSet<Port>>> =
            BTreeMap::new();
        for (workload, member) in members {
            let floating = self.plan.floating_ips.iter();
            let floating = floating.filter(|floating| floating.group == workload.name);
            let floating = floating.map(|floating| floating.ip);
            let addresses: Vec<Ip> = [member.address].into_iter().chain(floating).collect();
            for port in &member.ports {
                let Some(sources) = self.allowed_callers.get(&(&workload.name, &port.name)) else {
                    continue;
                };
                let group = traffic_classes.entry(&workload.name).or_default();
                let mut open = |to, is_udp| {
                    let traffic_class = TrafficClass {
                        destination: to,
                        is_udp,
                        sources,
                    };
                    group.entry(traffic_class).or_default().insert(port.port);
                };
                for to in &addresses {
                    open(*to, false);
                    if port.has_udp {
                        open(*to, true);
                    }
                }
            }
        }
        traffic_classes
    }
}
