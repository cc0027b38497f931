//! Addresses and published ports on one Docker host.
//!
//! In: a plan. Out: a fixed address for each member that needs one, and a free port of the loopback address for each published
//! port. Both depend only on the member and on the members that it would collide with, so that other components do not change
//! them.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{Cidr, Ip, Name, Port};
use crate::model::Identity;
use crate::plan::{Member, Plan, PortName};
use crate::targets::Names;
use crate::targets::numbers::hashed_order;

#[derive(Debug, Default)]
pub(super) struct Addresses {
    pub(super) fixed: BTreeMap<Name, Ip>,
    pub(super) published: BTreeMap<(Name, PortName), Port>,
    /// Members for which the network has no fixed address left.
    pub(super) without_address: Vec<Name>,
    /// Ports for which no free number was found.
    pub(super) without_port: Vec<(Name, PortName)>,
}

/// The name by which others reach a member: its own name, followed by the name of the cluster if it needs a dot.
pub(super) fn member_address(cluster: Identity<'_>, member: &Member) -> String {
    match member.full_name {
        true => format!("{}.{}", member.name, cluster.project()),
        false => member.name.to_string(),
    }
}

/// Every name and address by which each member is reached.
pub(super) fn names(plan: &Plan) -> Names<'_> {
    let fixed = addresses(plan).fixed;
    let all = plan.members().map(|(workload, member)| {
        let mut names = vec![
            member.name.to_string(),
            member_address(plan.identity(), member),
        ];
        names.extend(fixed.get(&member.name).map(Ip::to_string));
        names.extend((!workload.published.is_empty()).then(|| "127.0.0.1".to_owned()));
        (&member.name, names)
    });
    all.collect()
}

/// The half of a network from which the engine assigns addresses automatically. Fixed addresses come from the other half.
pub(super) fn dynamic_range(network: &Cidr) -> Option<Cidr> {
    network.first_half()
}

/// Distance between the published ports of two members with the same port.
const PORT_STRIDE: u16 = 100;

pub(super) fn addresses(plan: &Plan) -> Addresses {
    let mut out = Addresses::default();
    let mut taken: BTreeSet<(Name, Ip)> = BTreeSet::new();
    let mut used: BTreeSet<Port> = BTreeSet::new();
    // For each port of a member, the number at which the last search has stopped.
    let mut next: BTreeMap<Port, Option<Port>> = BTreeMap::new();
    for workload in &plan.workloads {
        for member in &workload.members {
            if workload.stable_address {
                let free = plan
                    .inventory
                    .bridge(&member.network)
                    .and_then(|(range, gateway)| {
                        candidate_addresses(&range, &member.name).find(|ip| {
                            *ip != gateway && taken.insert((member.network.clone(), *ip))
                        })
                    });
                match free {
                    Some(ip) => {
                        out.fixed.insert(member.name.clone(), ip);
                    }
                    None => out.without_address.push(member.name.clone()),
                }
            }
            for port in member
                .ports
                .iter()
                .filter(|port| workload.published.contains(&port.name))
            {
                let next = next.entry(port.port).or_insert(Some(port.port));
                let free = std::iter::successors(*next, |port| port.offset(PORT_STRIDE).ok())
                    .find(|port| used.insert(*port));
                *next = free;
                let key = (member.name.clone(), port.name.clone());
                match free {
                    Some(port) => {
                        out.published.insert(key, port);
                    }
                    None => out.without_port.push(key),
                }
            }
        }
    }
    out
}

/// All addresses of the upper half of a network, each once. The name decides which one is first.
fn candidate_addresses(network: &Cidr, name: &Name) -> impl Iterator<Item = Ip> {
    let half = network.second_half();
    // The last address of the upper half is the network's broadcast address.
    let size = half.map_or(0, |half| (1_u64 << (32 - half.prefix())) - 1);
    hashed_order(name, size).filter_map(move |nth| half?.nth(u32::try_from(nth).ok()?))
}
