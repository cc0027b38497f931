//! Checks every claim `survives(…)` of a cluster.
//!
//! In: a described cluster with its declarations. Out: a finding for each component that a claimed
//! failure stops, and the table of the failures that each component survives. Only the declared
//! topology is checked: replication lag and the state of disks are not known here. This module must
//! not know any product.

mod clients;
mod counterexample;
pub mod failover_time;
mod outages;
mod sites;
mod table;
mod timed_claims;
mod topology;

use std::collections::BTreeSet;

use crate::component::{Check, Rule, View, label_origins};
use crate::model::{FailureDomain, Host, Loss};
use crate::report::{Diagnostic, Origin, Report, nearest};

use counterexample::outage_finding;
use topology::{Condition, Domain, DomainMembers, Topology};

pub(crate) use clients::{client_conditions, reached_by_lists};
pub use outages::outages;
pub(crate) use sites::{SiteClaim, site_claims, site_routes};
pub use table::{MinimalOutage, ServingCondition, SurvivalRow, survival_table};
pub(crate) use timed_claims::{TimedClaim, timed_claims};
pub(crate) use topology::all_needs;

/// The rules about claims, by code.
pub const RULES: &[Rule] = &[
    SURVIVAL_RULE,
    ZONES_KNOWN_RULE,
    CLAIM_SIZE_RULE,
    failover_time::FAILOVER_TIME_RULE,
];

const SURVIVAL_RULE: Rule = Rule {
    code: "L0204",
    ensures: "Ensure every claim `survives(…)` holds.",
    explain: r"`cluster.survives(Loss::of(1).hosts())` claims that every component keeps serving whichever host is lost.
The compiler tries every combination of failures up to the claimed size. A component serves while each of its conditions
holds, such as `a majority of servers`, and while everything that it needs serves. A component that needs an endpoint
that is reached by role also needs the load balancer in front of it.

The finding names the smallest failure that breaks the claim, the members that are lost with it, and the other
components that stop. To fix it, spread the members so that no host (or zone) runs more of them than may be lost, add
members, or accept the component as a single point of failure: `Loss::of(1).hosts().except(&component)`. The runbook
lists the components that a claim leaves out. Components that need such a component have to be left out too, because
they stop with it. This includes a proxy with a route to it. Leaving out the proxy gives up the claim for all its routes,
so prefer a second host for the component, or `cargo xtask tunnel` in place of the route. `guarantees.txt` and
`cargo xtask explain failover` say which site is then down with which host.

A quorum of three survives one failure, and a quorum of five survives two. Two members survive none, because one of two
is not a majority. A database may lose only as many members as its mode of replication allows: half of them with quorum commit,
one with a single synchronous standby, and all but one if it is asynchronous.

The rule checks the declared topology. It promises nothing about replication lag, disk failures or software bugs.",
    source: "the components' survival rules; Raft (Ongaro 2014) for majorities; the Redis Cluster specification for masters and replicas",
    check: Check::Described(check_survival),
};

const ZONES_KNOWN_RULE: Rule = Rule {
    code: "L0206",
    ensures: "Ensure a claim about zones can be checked: every host that runs a member has a zone.",
    explain: r#"`survives(Loss::of(1).zones())` claims that the cluster survives when all hosts of a zone are lost together. A host
without a zone could be in any of them, so the claim cannot be checked. Write the zone of each host in `spec/*.toml`.
Hosts that share a rack, a power feed or a building are in the same zone.

    [hosts.node-1]
    zone = "a""#,
    source: "the meaning of the claim",
    check: Check::Described(check_zones_known),
};

const CLAIM_SIZE_RULE: Rule = Rule {
    code: "L0207",
    ensures: "Ensure a claim covers at least one host or zone, and fewer than the inventory has.",
    explain: r"If all hosts are lost, nothing is left that could serve. A claim about the loss of 0 hosts says nothing. With hosts in
`n` zones, a claim about zones covers at most `n - 1` of them; with `n` hosts, a claim about hosts covers at most `n -
1`.

Reduce the claim, or add hosts.",
    source: "the meaning of the claim",
    check: Check::Described(check_claim_size),
};

fn check_survival(view: &View<'_>, report: &mut Report) {
    let topology = topology_of(view);
    for claim in &view.cluster.survives {
        if !hosts_without_zone(view, &claim.value).is_empty()
            || impossible_claim_domains(&topology, &claim.value).is_some()
        {
            continue;
        }
        for component in topology.components() {
            report.extend(outage_finding(view, &topology, claim, component));
        }
    }
}

fn check_zones_known(view: &View<'_>, report: &mut Report) {
    for claim in &view.cluster.survives {
        let hosts = hosts_without_zone(view, &claim.value);
        let Some(first) = hosts.first() else {
            continue;
        };
        let which = match hosts.as_slice() {
            [host] => format!("host {} has", host.name),
            many => format!("{} hosts have", many.len()),
        };
        let finding = ZONES_KNOWN_RULE.error(format!(
            "{which} no zone, but the cluster claims to survive the loss of zones"
        ));
        let places = hosts.iter().take(MAX_LISTED).map(|host| {
            let text = format!("{} has no zone", host.name);
            (&host.zone_origin, text)
        });
        let finding = label_origins(finding, places)
            .secondary(claim.origin.clone(), "this is what the cluster claims");
        report.push(finding.help(format!(
            "write `zone = \"a\"` for {}, with the name of its zone; or claim hosts, with `Loss::of({}).hosts()`",
            first.name, claim.value.count
        )));
    }
}

fn check_claim_size(view: &View<'_>, report: &mut Report) {
    let topology = topology_of(view);
    for claim in &view.cluster.survives {
        if let Some(name) = &claim.value.named_domain {
            report.extend(unknown_zone_finding(&topology, name, &claim.origin));
        }
        if !hosts_without_zone(view, &claim.value).is_empty() {
            continue;
        }
        let Some(domains) = impossible_claim_domains(&topology, &claim.value) else {
            continue;
        };
        let Loss { count, domain, .. } = &claim.value;
        let plural = if domains == 1 { "" } else { "s" };
        let (title, label, help) = if *count == 0 {
            (
                format!("the cluster claims to survive the loss of 0 {domain}s"),
                "nothing is lost".to_owned(),
                format!("claim `Loss::of(1).{domain}s()`, or remove the claim"),
            )
        } else if domains <= 1 {
            (
                format!(
                    "a cluster on {domains} {domain}{plural} cannot survive the loss of {}",
                    claim.value
                ),
                format!("the inventory has {domains} {domain}{plural}"),
                format!("remove the claim, or add {domain}s"),
            )
        } else {
            (
                format!("the cluster claims to survive the loss of all its {domains} {domain}s"),
                format!("the inventory has {domains} {domain}s"),
                format!(
                    "claim at most `Loss::of({}).{domain}s()`, or add {domain}s",
                    domains - 1
                ),
            )
        };
        report.push(
            CLAIM_SIZE_RULE
                .error(title)
                .primary(claim.origin.clone(), label)
                .help(help),
        );
    }
}

/// The finding that no host is in the zone that a claim names.
fn unknown_zone_finding(
    topology: &Topology<'_>,
    name: &str,
    origin: &Origin,
) -> Option<Diagnostic> {
    let domains = topology.domains(FailureDomain::Zone).into_iter();
    let zones: Vec<&str> = domains
        .filter_map(|domain| match domain {
            Domain::Zone(zone) => Some(zone),
            Domain::Host(_) => None,
        })
        .collect();
    let help = match (zones.contains(&name), nearest(name, zones.iter().copied())) {
        (true, _) => return None,
        (false, Some(meant)) => format!("write `Loss::zone(\"{meant}\")`"),
        (false, None) => "write the `zone` of hosts in `spec/*.toml`".to_owned(),
    };
    let finding =
        CLAIM_SIZE_RULE.error(format!("no host is in the zone `{}`", name.escape_debug()));
    Some(finding.primary(origin.clone(), "this zone").help(help))
}

fn topology_of<'a>(view: &'a View<'a>) -> Topology<'a> {
    Topology::of(&view.site, &view.by_component)
}

/// Hosts that carry members but lack the zone that a claim needs, in the inventory's order.
fn hosts_without_zone<'a>(view: &View<'a>, claim: &Loss) -> Vec<&'a Host> {
    match claim.domain {
        FailureDomain::Host => Vec::new(),
        // A host without a zone is not in this one.
        FailureDomain::Zone if claim.named_domain.is_some() => Vec::new(),
        FailureDomain::Zone => {
            let members = view.members();
            let carrying: BTreeSet<&str> = members.map(|(.., member)| member.host.name()).collect();
            let hosts = view.site.inventory.hosts().iter();
            hosts
                .filter(|host| host.zone.is_none() && carrying.contains(host.name.as_str()))
                .collect()
        }
    }
}

/// The number of domains, if a claim of this size cannot hold or covers nothing.
fn impossible_claim_domains(topology: &Topology<'_>, claim: &Loss) -> Option<usize> {
    let domains = topology.domains(claim.domain).len();
    (claim.count == 0 || claim.count >= domains).then_some(domains)
}

/// The number of a condition's members that are left after a loss.
fn survivor_count(condition: &Condition<'_>, lost: &[DomainMembers<'_>]) -> usize {
    condition.members.len() - lost.iter().map(|share| share.members.len()).sum::<usize>()
}

/// The number of names that a sentence shows.
const MAX_LISTED: usize = 6;

#[cfg(test)]
mod tests;
