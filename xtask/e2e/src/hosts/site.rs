//! The hosts of a run, and the ports that they may reach.
//!
//! In: the plan for hosts. Out: [`Site`]. The allowed connections are calculated from the flows and openings of the plan, and not read
//! from the firewall, because the test checks that filter.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use anyhow::{Context as _, Result, ensure};
use lurus_spec::literal::{Cidr, Ip};
use lurus_spec::plan::{ExternalClients, Member, Plan};

use super::subset::ComponentSubset;

/// The name of the machine outside of the cluster.
pub(super) const CLIENT_HOST: &str = "client";

#[derive(Debug)]
pub(super) struct Site {
    /// The hosts that have members, with the address of each interface.
    pub(super) hosts: BTreeMap<String, Vec<IpAddr>>,
    /// The addresses of a machine outside of the cluster.
    pub(super) client: Vec<IpAddr>,
    /// Every port that a member listens on.
    pub(super) ports: Vec<MemberPort>,
}

/// A port of a member.
#[derive(Debug)]
pub(super) struct MemberPort {
    /// The member's service.
    pub(super) service: String,
    pub(super) address: SocketAddr,
    /// The hosts whose members need it.
    pub(super) caller_hosts: BTreeSet<String>,
    /// Whether it is a public port.
    pub(super) is_public: bool,
}

impl Site {
    /// The site of a plan of which this part is started.
    pub(super) fn new(plan: &Plan, part: &ComponentSubset) -> Result<Self> {
        let hosts = hosts(plan);
        ensure!(
            hosts.len() > 1,
            "the cluster has {} host, so none may be lost: choose a cluster with several hosts",
            hosts.len()
        );
        let client = plan.inventory.networks().iter().map(|network| {
            let ip = last_free_address(plan, network.cidr);
            let ip = ip.with_context(|| format!("network {} has no free address", network.name));
            ip.map(|ip| ip.addr().into())
        });
        Ok(Self {
            hosts,
            client: client.collect::<Result<_>>()?,
            ports: ports(plan, part),
        })
    }
}

/// The addresses of each host that has members, sorted by the names of its networks.
pub(super) fn hosts(plan: &Plan) -> BTreeMap<String, Vec<IpAddr>> {
    let used: BTreeSet<&str> = plan.members().map(|(_, own)| own.host.as_str()).collect();
    let hosts = plan.inventory.hosts().iter();
    hosts
        .filter(|host| used.contains(host.name.as_str()))
        .map(|host| {
            let mut addresses: Vec<_> = host.addresses.iter().collect();
            addresses.sort_by_key(|address| address.network.as_str());
            let addresses = addresses.iter().map(|address| address.ip.addr().into());
            (host.name.to_string(), addresses.collect())
        })
        .collect()
}

/// The last free address of a network. A client with this address is a stranger to the cluster.
fn last_free_address(plan: &Plan, network: Cidr) -> Option<Ip> {
    let hosts = plan.inventory.hosts().iter();
    let gateways = plan.inventory.networks().iter();
    let taken: BTreeSet<Ip> = hosts
        .flat_map(|host| &host.addresses)
        .map(|address| address.ip)
        .chain(gateways.map(|network| network.gateway))
        .chain(plan.floating_ips.iter().map(|floating| floating.ip))
        .collect();
    // The very last addresses are skipped, because some sites give them to routers. The search is limited, because a network
    // may be large.
    (1..250_u32)
        .rev()
        .filter_map(|number| network.nth(number))
        .find(|ip| network.contains(*ip) && !taken.contains(ip))
}

/// Every port of every member, and the hosts from which members of this part of the cluster connect to it.
fn ports(plan: &Plan, part: &ComponentSubset) -> Vec<MemberPort> {
    let mut entry_points = Vec::new();
    for (workload, member) in plan.members() {
        for port in &member.ports {
            let flows = plan.flows.iter().filter(|flow| {
                !flow.same_host_only && flow.to == workload.name && flow.port == port.name
            });
            let callers = flows.filter_map(|flow| plan.workload(&flow.from));
            let callers = callers.filter(|caller| part.has(caller.component.as_str()));
            let from = callers
                .flat_map(|caller| &caller.members)
                .filter(|caller: &&Member| caller.host != member.host)
                .map(|caller| caller.host.to_string());
            let is_public = plan.ingress.iter().any(|opening| {
                opening.group == workload.name
                    && opening.port == port.name
                    && matches!(opening.from, ExternalClients::Anyone)
            });
            entry_points.push(MemberPort {
                service: member.name.to_string(),
                address: SocketAddr::new(member.address.addr().into(), port.port.get()),
                caller_hosts: from.collect(),
                is_public,
            });
        }
    }
    entry_points
}

/// A host in the format of the program that creates it.
pub(super) fn host_argument(name: &str, addresses: &[IpAddr]) -> String {
    let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    format!("{name}={}", addresses.join(","))
}

#[cfg(test)]
mod tests {
    use lurus_spec::plan::Platform as _;
    use lurus_spec::targets::hosts::Hosts;

    use super::*;

    #[test]
    fn one_host_is_too_few() {
        let cluster = sample::clusters().swap_remove(0);
        let mut compiled = lurus_spec::compile(&cluster).unwrap();
        let plan = compiled.plans.get_mut(Hosts.name()).unwrap();
        let part = ComponentSubset::new(plan, &[]).unwrap();
        let site = Site::new(plan, &part).unwrap();
        let (name, addresses) = site.hosts.first_key_value().unwrap();
        assert_eq!(
            host_argument(name, addresses),
            "node-1=10.0.0.11,10.0.1.11,10.0.2.11"
        );
        assert!(
            !site
                .hosts
                .values()
                .any(|item| item.contains(&site.client[0]))
        );
        for workload in &mut plan.workloads {
            workload
                .members
                .retain(|item| item.host.as_str() == "node-1");
        }
        let refusal = Site::new(plan, &part).unwrap_err().to_string();
        assert!(refusal.contains("none may be lost"), "{refusal}");
    }
}
