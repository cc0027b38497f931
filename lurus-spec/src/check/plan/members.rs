//! Checks of members on hosts: names, addresses, ports, and connections between them.

use std::collections::BTreeSet;

use crate::check::group_by_shared_key;
use crate::check::plan::{origin, workloads_by_name};
use crate::component::{Check, Rule, backticked, label_origins};
use crate::literal::{HostName, Name};
use crate::localization::format_list;
use crate::plan::{Flow, Member, Plan, Workload};
use crate::report::{Diagnostic, Report};

pub(super) const MEMBERS_RULE: Rule = Rule {
    code: "L1001",
    ensures: "Ensure names in a plan are unique, members have their host's address, and each port of an address has one listener.",
    explain: r"The description is checked for this as well (L0101, L0106, L0301). The plan is checked again, because the files are
generated from it: two members with one name would be a single entry in a file, a member with a different address than
its host would listen on an address that the host does not have, and of two members on one port the second would not
start.

This is a mistake in the code that lowers a component. It has to take its members from `Lowering::members`, unchanged.",
    source: "the meaning of a plan: `lurus-spec/src/plan/mod.rs`",
    check: Check::Planned(check_members),
};

pub(super) const FLOWS_RULE: Rule = Rule {
    code: "L1004",
    ensures: "Ensure every flow connects existing members, ends at an existing port, and uses a network that both sides are on.",
    explain: r"A flow says that members of one workload open connections to a port of another. Firewalls, access lists and
the networks of a member are computed from flows, so a flow without a destination opens nothing. If a host has no
address on the network of the member that it has to reach, its packets leave through the router and usually get no
answer.

Give the host an address on that network in `spec/*.toml`, or place the component on hosts that have one. A flow without
a source or destination is a mistake in a component's code: its declaration and its lowered workloads differ.",
    source: "the meaning of a plan: a connection without a flow does not exist",
    check: Check::Planned(check_flows),
};

fn check_members(plan: &Plan, report: &mut Report) {
    let workloads = plan.workloads.iter();
    for (name, all) in group_by_shared_key(workloads.map(|workload| (&workload.name, workload))) {
        let mut finding =
            MEMBERS_RULE.error(format!("{} workloads have the name `{name}`", all.len()));
        for workload in all {
            finding = finding.primary(origin(workload), format!("one of `{}`", workload.component));
        }
        report.push(finding);
    }
    let members = plan.members();
    report.extend(members.filter_map(|(_, member)| wrong_address_finding(plan, member)));
    let members = plan.members();
    let members = members.map(|(workload, member)| (&member.name, (workload, member)));
    for (name, all) in group_by_shared_key(members) {
        let finding = MEMBERS_RULE.error(format!("{} members have the name `{name}`", all.len()));
        let places = all.into_iter().map(|(workload, member)| {
            let text = format!("one of `{}`, on {}", workload.name, member.host);
            (&member.origin, text)
        });
        report.push(label_origins(finding, places));
    }
    // Where members have their own addresses, only programs of the host itself listen at its address.
    let members = plan.members().map(|(_, member)| member);
    let members = members.filter(|member| plan.shares_addresses || member.is_host_bound);
    let ports = members.flat_map(|member| {
        let ports = member.ports.iter();
        ports.map(move |port| ((member.address, port.port), (member, port)))
    });
    for ((address, port), all) in group_by_shared_key(ports) {
        let finding = MEMBERS_RULE.error(format!("{address}:{port} has {} listeners", all.len()));
        let places = all.into_iter().map(|(member, port)| {
            let text = format!("`{}` of `{}`", port.name, member.name);
            (&port.origin, text)
        });
        let help = "set another port on one of them, or place it on another host";
        report.push(label_origins(finding, places).help(help));
    }
}

/// The finding about a member whose address is not that of its host.
fn wrong_address_finding(plan: &Plan, member: &Member) -> Option<Diagnostic> {
    let (host, network) = (&member.host, &member.network);
    let why = match plan.inventory.host_named(host) {
        None => format!("{host} is not a host of the inventory"),
        Some(known) => match known.address_on(network) {
            None => format!("{host} has no address on network {network}"),
            Some(address) if address.ip == member.address => return None,
            Some(address) => format!(
                "the address of {host} on network {network} is {}",
                address.ip
            ),
        },
    };
    let title = format!("`{}` cannot listen on {}", member.name, member.address);
    Some(
        MEMBERS_RULE
            .error(title)
            .primary(member.origin.clone(), why),
    )
}

fn check_flows(plan: &Plan, report: &mut Report) {
    let workloads = workloads_by_name(plan);
    for flow in &plan.flows {
        let (placed, missing) = match (workloads.get(&flow.from), workloads.get(&flow.to)) {
            (Some(from), Some(to)) => {
                check_flow(plan, flow, from, to, report);
                continue;
            }
            (Some(from), None) => (from, &flow.to),
            (None, Some(to)) => (to, &flow.from),
            (None, None) => {
                report.push(unreachable_finding(flow, ": neither is in the plan"));
                continue;
            }
        };
        report.push(
            unreachable_finding(flow, "")
                .primary(origin(placed), format!("`{}` is placed here", placed.name))
                .note(format!("the plan has no workload `{missing}`")),
        );
    }
}

fn unreachable_finding(flow: &Flow, why: &str) -> Diagnostic {
    let Flow { from, to, port, .. } = flow;
    FLOWS_RULE.error(format!("`{from}` cannot reach `{port}` of `{to}`{why}"))
}

fn check_flow(plan: &Plan, flow: &Flow, from: &Workload, to: &Workload, report: &mut Report) {
    let port = &flow.port;
    let not_listening: Vec<&Member> = to
        .members
        .iter()
        .filter(|member| member.port(port).is_none())
        .collect();
    if let Some(first) = not_listening.first() {
        let names = backticked(not_listening.iter().map(|member| &member.name));
        let text = format!("no port `{port}` on {names}");
        report.push(unreachable_finding(flow, "").primary(first.origin.clone(), text));
    }
    // Members on the same host connect without a network.
    let networks: BTreeSet<&Name> = match flow.same_host_only {
        true => BTreeSet::new(),
        false => to.members.iter().map(|member| &member.network).collect(),
    };
    for network in networks {
        let hosts: BTreeSet<&HostName> = from.members.iter().map(|member| &member.host).collect();
        let without = hosts.into_iter().filter(|host| {
            // `L1001` reports hosts that do not exist.
            let host = plan.inventory.host_named(host);
            host.is_some_and(|host| host.address_on(network).is_none())
        });
        let without = format_list(without);
        if without.is_empty() {
            continue;
        }
        let (from_name, to_name) = (&from.name, &to.name);
        let label_text = format!("`{from_name}` is on {without}, without an address on {network}");
        report.push(
            unreachable_finding(flow, "")
                .primary(origin(from), label_text)
                .secondary(origin(to), format!("`{to_name}` listens on {network}"))
                .help(format!(
                    "give {without} an address on {network}, or place `{from_name}` elsewhere"
                )),
        );
    }
}
