//! The addresses, networks and file names of a plan on one Docker engine.

use std::collections::BTreeSet;

use crate::literal::{Name, Port};
use crate::plan::{Index, Member, Plan, PortName, Symbol, Workload};
use crate::targets::compose::{Delivery, DeployedMember};
use crate::targets::local::address::{Addresses, addresses, dynamic_range, member_address};
use crate::targets::local::machine::PORT_PREFIX;
use crate::targets::referents::port;
use crate::yaml::{Node, map, seq};

/// A plan, with the values that are computed once for all of it.
pub(super) struct DockerHost<'a> {
    plan: &'a Plan,
    pub(super) index: Index<'a>,
    pub(super) addresses: Addresses,
}

impl<'a> DockerHost<'a> {
    pub(super) fn of(plan: &'a Plan) -> Self {
        Self {
            plan,
            index: Index::of(plan),
            addresses: addresses(plan),
        }
    }

    /// A [one-off service](DeployedMember::one_off_service) like the first member, without what only one container can have: its address and ports.
    pub(super) fn one_off(&self, plan: &Plan, workload: &Workload, without: &[&str]) -> Node {
        let networks = seq(self.networks(workload).iter().map(Name::to_string));
        let (first, network) = (&workload.members[0], map([("networks", networks)]));
        self.one_off_of(plan, workload, first, network, without)
    }

    /// The same for any member, and with these keys for its network.
    pub(super) fn one_off_of(
        &self,
        plan: &Plan,
        workload: &Workload,
        member: &Member,
        network: Node,
        without: &[&str],
    ) -> Node {
        let deployed = DeployedMember {
            plan,
            workload,
            member,
            fill_symbol: &|member, symbol| self.resolve_symbol(member, symbol),
            is_in_project: &|_| false,
            delivery: Delivery::Replaced,
        };
        deployed.one_off_service(network, without)
    }

    /// A member joins the network on which it listens, and the networks of all members that it connects to.
    pub(super) fn networks(&self, workload: &Workload) -> BTreeSet<Name> {
        let member_networks = workload.members.iter().map(|member| member.network.clone());
        let reached = self
            .plan
            .flows
            .iter()
            .filter(|flow| flow.from == workload.name)
            .filter_map(|flow| self.plan.workload(&flow.to))
            .flat_map(|to| to.members.iter().map(|member| member.network.clone()));
        member_networks.chain(reached).collect()
    }

    pub(super) fn connection(
        &self,
        workload: &Workload,
        member: &Member,
        joined: &BTreeSet<Name>,
    ) -> Node {
        let networks = joined.iter().map(|network| {
            let is_own = network == &member.network;
            let fixed = self.addresses.fixed.get(&member.name);
            let fixed = fixed.filter(|_| is_own).map(ToString::to_string);
            let alias = member_address(self.plan.identity(), member);
            let alias = (member.full_name && is_own).then(|| seq([alias]));
            let entry = Node::empty_map()
                .with_some("ipv4_address", fixed)
                .with_some("aliases", alias);
            (network.to_string(), entry)
        });
        let ports = member.ports.iter();
        let published = ports.filter(|port| workload.published.contains(&port.name));
        let ports = published.filter_map(|port| {
            let outside = self.published_ports(member, &port.name)?;
            let tcp = format!(
                "127.0.0.1:${{{PORT_PREFIX}{outside}:-{outside}}}:{}",
                port.port
            );
            let udp = port.has_udp.then(|| format!("{tcp}/udp"));
            Some([tcp].into_iter().chain(udp))
        });
        let sysctls = workload.kernel.iter();
        let sysctls = sysctls.map(|setting| (setting.key, setting.value.as_str()));
        Node::empty_map()
            .with("hostname", member.name.to_string())
            .with("networks", map(networks))
            .with_non_empty("ports", seq(ports.flatten()))
            .with_non_empty("sysctls", map(sysctls))
    }

    pub(super) fn network(&self, name: &Name) -> Node {
        let Some((subnet, gateway)) = self.plan.inventory.bridge(name) else {
            return Node::empty_map();
        };
        let range = dynamic_range(&subnet);
        let pool = map([("subnet", subnet.to_string())])
            .with("gateway", gateway.to_string())
            .with_some("ip_range", range.map(|range| range.to_string()));
        map([("ipam", map([("config", seq([pool]))]))])
    }

    fn published_ports(&self, member: &Member, port: &PortName) -> Option<&Port> {
        let key = (member.name.clone(), port.clone());
        self.addresses.published.get(&key)
    }

    pub(super) fn resolve_symbol(&self, member: &Member, symbol: &Symbol) -> String {
        let colocated =
            |workload: &Name, port: &str| self.index.local_member(workload, port, &member.host);
        match symbol {
            Symbol::OwnName => member.name.to_string(),
            Symbol::OwnAddress => member_address(self.plan.identity(), member),
            Symbol::OwnIndex => member.index.to_string(),
            Symbol::OwnHost => member.host.to_string(),
            Symbol::OwnIp => self
                .addresses
                .fixed
                .get(&member.name)
                .expect("a workload that names its own IP asks for a stable address")
                .to_string(),
            Symbol::OwnBind => "0.0.0.0".to_owned(),
            Symbol::IfPublic(..) => String::new(),
            Symbol::OwnPort(name) => port(member, name),
            Symbol::FirstElse(first, others) => {
                if member.index == 1 { first } else { others }.clone()
            }
            Symbol::Beside(workload, name) => {
                let colocated = colocated(workload, name);
                format!("{}:{}", colocated.name, port(colocated, name))
            }
            Symbol::BesideAddress(workload, name) => colocated(workload, name).name.to_string(),
            Symbol::BesidePort(workload, name) => port(colocated(workload, name), name),
            Symbol::Outside(other, name) => {
                let (_, other) = self.index.named(other);
                let fixed = self.addresses.fixed.get(&other.name);
                match (fixed, self.published_ports(other, name)) {
                    // A member with a fixed address announces that address to its clients, so they must use no other.
                    (Some(ip), _) => format!("{ip}:{}", port(other, name)),
                    (None, Some(published)) => format!("127.0.0.1:{published}"),
                    (None, None) => format!("{}:{}", other.name, port(other, name)),
                }
            }
            Symbol::Inside(other, name) => {
                let (_, other) = self.index.named(other);
                format!("{}:{}", other.name, port(other, name))
            }
            Symbol::Lasting(other, name) => {
                let (_, other) = self.index.named(other);
                let fixed = self.addresses.fixed.get(&other.name);
                let ip = fixed.expect("a checked plan writes down addresses that are stable");
                format!("{ip}:{}", port(other, name))
            }
            Symbol::EachBeside(workload, name) => self
                .index
                .serving_members(workload, name, &member.host)
                .iter()
                .map(|colocated| format!("{}:{}", colocated.name, port(colocated, name)))
                .collect::<Vec<_>>()
                .join(" "),
            Symbol::Secret(_) | Symbol::SecretInUrl(_) => {
                unreachable!("a checked plan has secrets in variables only")
            }
        }
    }
}

pub(super) fn file_name(stack: &str) -> String {
    format!("docker-compose.{stack}.yml")
}
