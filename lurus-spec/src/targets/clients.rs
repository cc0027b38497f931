//! How programs outside of all containers reach a cluster, for tests and tools.
//!
//! In: the client_access, the groups and the flows of a plan, and the values that a target gives their placeholders. Out: one
//! JSON file. It knows no protocol.

use std::collections::{BTreeMap, BTreeSet};

use crate::file_tree::File;
use crate::literal::Name;
use crate::plan::{FloatingIp, Index, Member, Plan, Symbol, SymbolSubject, Text};
use crate::yaml::{Node, map, seq};

pub(super) const CLIENTS: &str = "clients.json";

/// The file's content. `floating` has the addresses that move between hosts, if the target sets them up.
pub(super) fn render_clients(
    plan: &Plan,
    index: &Index<'_>,
    fill: &dyn Fn(&Member, &Symbol) -> String,
    floating: &[FloatingIp],
) -> File {
    let filled = |text: &str| {
        Text::fill(text, |symbol| match symbol.subject() {
            SymbolSubject::Secret(secret, spelling) => spelling.variable(secret).to_string(),
            SymbolSubject::Named(name, _) => fill(index.named(name).1, symbol),
            SymbolSubject::Current => {
                unreachable!("a contract belongs to no member, but names {symbol:?}")
            }
        })
    };
    let mut protocols: BTreeMap<&str, Vec<Node>> = BTreeMap::new();
    for contract in &plan.client_access {
        let entries = protocols.entry(contract.protocol).or_default();
        entries.push(contract.entry.map_strings(&filled));
    }
    let mut flows: BTreeMap<&Name, BTreeSet<&str>> = BTreeMap::new();
    for flow in &plan.flows {
        let to = flows.entry(&flow.from).or_default();
        to.insert(flow.to.as_str());
    }
    let groups = plan.workloads.iter().map(|workload| {
        let members = workload.members.iter();
        let members = members.map(|member| member.name.as_str());
        (workload.name.to_string(), seq(members))
    });
    let mut moving: BTreeMap<&Name, Vec<String>> = BTreeMap::new();
    for floating in floating {
        let addresses = moving.entry(&floating.group).or_default();
        addresses.push(floating.ip.to_string());
    }
    let moving = moving.into_iter();
    let moving = moving.map(|(group, addresses)| (group.to_string(), seq(addresses)));
    let flows = flows.into_iter();
    let flows = flows.map(|(from, to)| (from.to_string(), seq(to)));
    let cluster = ("cluster", Node::str(plan.cluster.as_str()));
    let protocols = protocols.into_iter();
    let protocols = protocols.map(|(protocol, entries)| (protocol, seq(entries)));
    let body = map([cluster].into_iter().chain(protocols))
        .with("groups", map(groups))
        .with_non_empty("flows", map(flows))
        .with_non_empty("floating", map(moving));
    File::text(body.to_json())
}
