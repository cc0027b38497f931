//! Checks that a network is free for the Docker daemons of the hosts.

use crate::component::{Check, Rule};
use crate::plan::Plan;
use crate::report::Report;
use crate::targets::hosts::baseline;

pub(super) const RULES: &[Rule] = &[NO_POOL];

const NO_POOL: Rule = Rule {
    code: "L0910",
    ensures: "Ensure Docker has an address pool that overlaps no other network.",
    explain: r"Docker always has a bridge with its own addresses, even if every member uses its host's network. A host sends packets for
these addresses into the bridge. If an operator, or anyone else, has one of these addresses elsewhere, they get no answer and
are locked out, even of SSH. So Docker gets an address pool that overlaps neither the networks of the site nor those of operators
and other callers. It is the first free one of 172.17.0.0/16, 172.28.0.0/14, 192.168.0.0/16 and 10.255.0.0/16.

Write smaller networks: those that operators really have, instead of all private addresses.",
    source: "dockerd, `default-address-pools`; a bridge's connected route is more specific than a default route",
    check: Check::Planned(check_address_pool),
};

fn check_address_pool(plan: &Plan, report: &mut Report) {
    if baseline::address_pool(plan).is_some() {
        return;
    }
    let note = "172.17.0.0/16, 172.28.0.0/14, 192.168.0.0/16 and 10.255.0.0/16 are all in use, in whole or in part";
    let mut finding = NO_POOL
        .error("no network is free for Docker's address pool")
        .note(note)
        .help("write smaller networks for `.operators(…)` and `.open_to(…)`, such as `.operators(cidr!(\"10.9.0.0/24\"))`");
    for (index, network) in plan.inventory.networks().iter().enumerate() {
        let (at, cidr) = (network.cidr_origin.clone(), network.cidr);
        finding = match index {
            0 => finding.primary(at, format!("hosts use {cidr}")),
            _ => finding.secondary(at, format!("hosts also use {cidr}")),
        };
    }
    let operators: Vec<String> = plan.operators.iter().map(ToString::to_string).collect();
    if !operators.is_empty() {
        finding = finding.note(format!("operators come from {}", operators.join(", ")));
    }
    report.push(finding);
}
