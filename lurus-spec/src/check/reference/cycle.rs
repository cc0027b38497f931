//! Checks that there is no dependency cycle between components.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::component::{Check, EndpointRef, Rule, View, label_origins, name_of};
use crate::literal::Name;
use crate::report::{Origin, Report};

pub(in crate::check) const NO_CYCLE_RULE: Rule = Rule {
    code: "L0403",
    ensures: "Ensure there is no dependency cycle between components.",
    explain: r#"A component that needs another one cannot work before the other one does. In a cycle, each component waits
for the next: after a power failure none of them becomes available, and no rollout order keeps all of them working. The
runbook cannot list an order either.

Remove a dependency that is not essential. If a component can work without something, such as a cache, mark the value as
optional: `.env("REDIS_URL", redis.url().optional())`."#,
    source: "the meaning of a need; Kahn (1962) for the order that only a graph without cycles has",
    check: Check::Described(check_cycles),
};

fn check_cycles(view: &View<'_>, report: &mut Report) {
    let mut edges = dependency_edges(view);
    // Removes components that need none of the remaining ones, because they are not part of a circle. Few or none remain.
    loop {
        let remaining: BTreeSet<&Name> = edges.keys().copied().collect();
        for targets in edges.values_mut() {
            targets.retain(|target, _| remaining.contains(target));
        }
        edges.retain(|_, targets| !targets.is_empty());
        if edges.len() == remaining.len() {
            break;
        }
    }
    let mut reported: BTreeSet<&Name> = BTreeSet::new();
    for start in edges.keys() {
        if reported.contains(start) {
            continue;
        }
        let Some(cycle) = shortest_cycle(&edges, start) else {
            continue;
        };
        reported.extend(&cycle);
        let next = || cycle.iter().copied().cycle().skip(1).take(cycle.len());
        let cycle_path: Vec<String> = next().map(|to| format!("needs `{to}`")).collect();
        let title = format!("`{start}` {}", cycle_path.join(", which "));
        let steps = cycle.iter().copied().zip(next());
        let places = steps.map(|(from, to)| (edges[from][to], format!("`{from}` needs `{to}`")));
        report.push(label_origins(NO_CYCLE_RULE.error(title), places).help(
            "remove one of these dependencies, or add `.optional()` to the value if its component can work without it",
        ));
    }
}

/// The components that each component needs, with the place that says so.
type Edges<'v> = BTreeMap<&'v Name, BTreeMap<&'v Name, &'v Origin>>;

/// The needs between components. A component that needs an endpoint that is reached by role also needs the balancer in
/// front of it. Needs of a component for itself are left out.
fn dependency_edges<'v>(view: &'v View<'_>) -> Edges<'v> {
    let mut fronts: BTreeMap<&EndpointRef, Vec<&Name>> = BTreeMap::new();
    for (component, declaration) in &view.declared {
        for front in &declaration.fronts {
            let of = fronts.entry(&front.endpoint).or_default();
            of.push(name_of(*component));
        }
    }
    let mut edges = Edges::new();
    for (component, declaration) in &view.declared {
        let name = name_of(*component);
        for need in declaration.required_needs() {
            let proxies = fronts.get(&need.endpoint).into_iter().flatten().copied();
            let targets = std::iter::once(&need.endpoint.component).chain(proxies);
            for target in targets.filter(|target| *target != name) {
                let needed = edges.entry(name).or_default();
                needed.entry(target).or_insert(&need.origin);
            }
        }
    }
    edges
}

/// The shortest path from a component back to itself, without the repeated start.
fn shortest_cycle<'v>(edges: &Edges<'v>, start: &'v Name) -> Option<Vec<&'v Name>> {
    let mut came_from: BTreeMap<&Name, &'v Name> = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(at) = queue.pop_front() {
        for next in edges.get(at)?.keys() {
            if *next == start {
                let mut cycle_path = vec![at];
                while let Some(before) = came_from.get(cycle_path[cycle_path.len() - 1]) {
                    cycle_path.push(before);
                }
                cycle_path.reverse();
                return Some(cycle_path);
            }
            if !came_from.contains_key(next) {
                came_from.insert(next, at);
                queue.push_back(next);
            }
        }
    }
    None
}
