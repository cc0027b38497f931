//! What users will feel of a rollout on healthy hosts, before anybody has asked those. It replays the restarts as the checker of plans does.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::localization::format_list;
use lurus_spec::plan::{Kind, Plan};
use lurus_spec::targets::hosts::Hosts;

use super::survival::requirements;
use super::{State, replay_effects};
use crate::changes::Disruption;
use crate::step::{EffectKind, LeaderWatch, Subject};

/// One clause for each kind of effect, the worst first; empty if users feel nothing.
pub(crate) fn user_impact(plan: &Plan, disturbance: &Disruption) -> Vec<String> {
    let mut cluster = State::assume_healthy(plan, |_, _| true, &BTreeSet::new()).groups;
    let restarted = plan
        .members()
        .filter(|(_, member)| disturbance.restarted.contains(member.name.as_str()));
    let restarted = Vec::from_iter(restarted);
    let stages = restarted.iter().map(|(group, member)| {
        Subject::of(group, member).effects([EffectKind::Drain, EffectKind::Stop, EffectKind::Start])
    });
    let requirements = requirements(plan, &cluster);
    let outages = replay_effects(&mut cluster, &requirements, stages);
    let down = BTreeSet::from_iter(
        outages
            .iter()
            .map(|outage| &restarted[outage.stage].0.component),
    );
    let led = restarted.iter().filter(|(group, _)| group.leads.is_some());
    let mut paused = BTreeSet::from_iter(led.map(|(group, _)| &group.component));
    paused.retain(|component| {
        !down.contains(component)
            && LeaderWatch::of(&Hosts, plan, component, true)
                .is_some_and(|watch| watch.is_switchover())
    });
    let failing = with_callers(plan, &down);
    let sites = failing_sites(plan, &down, &failing);
    let mut callers = &services(plan) & &failing;
    callers.retain(|name| !down.contains(name));
    let [down, callers, paused] =
        [down, callers, paused].map(|names| Vec::from_iter(names.iter().map(ToString::to_string)));
    let clauses = [
        (
            "",
            &down,
            if down.len() == 1 {
                " is down while it restarts"
            } else {
                " are down while they restart"
            },
        ),
        (
            "",
            &callers,
            if callers.len() == 1 {
                " can fail too, because it needs what is down"
            } else {
                " can fail too, because they need what is down"
            },
        ),
        ("requests to ", &sites, " can fail"),
        (
            "clients of ",
            &disturbance.unreachable,
            " cannot connect until they have its new port",
        ),
        (
            "writes to ",
            &paused,
            " wait a few seconds, in a switchover",
        ),
    ];
    let clauses = clauses
        .into_iter()
        .filter(|(_, names, _)| !names.is_empty());
    clauses
        .map(|(before, names, after)| format!("{before}{}{after}", names.join(", ")))
        .collect()
}

/// What is down, and what needs it, directly or through further services and proxies.
fn with_callers<'p>(plan: &'p Plan, down: &BTreeSet<&'p Name>) -> BTreeSet<&'p Name> {
    let mut failing = down.clone();
    let mut next = Vec::from_iter(down.iter().copied());
    while let Some(name) = next.pop() {
        let calling = plan
            .calls
            .iter()
            .filter(|(_, called)| called.contains(name));
        let calling = calling.map(|(caller, _)| caller);
        next.extend(calling.filter(|caller| failing.insert(*caller)));
    }
    failing
}

fn services(plan: &Plan) -> BTreeSet<&Name> {
    let workloads = plan.workloads.iter();
    let services = workloads.filter(|own| own.connections.is_some() && own.kind == Kind::Service);
    services.map(|own| &own.component).collect()
}

/// The domain names whose requests can fail, each with those routes if it has others too.
fn failing_sites(plan: &Plan, down: &BTreeSet<&Name>, failing: &BTreeSet<&Name>) -> Vec<String> {
    let sites = plan.site_routes.iter().filter_map(|(domain, routes)| {
        // A proxy counts as failing with any of its backends, also one that these requests never reach.
        let affected = routes.iter().filter(|route| {
            route.proxies.iter().any(|name| down.contains(name))
                || route.servers.iter().any(|name| failing.contains(name))
        });
        let paths = Vec::from_iter(affected.map(|route| &route.paths));
        match paths.len() {
            0 => None,
            all if all == routes.len() => Some(domain.to_string()),
            _ => Some(format!("{domain} ({})", format_list(paths))),
        }
    });
    sites.collect()
}
