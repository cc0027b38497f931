//! The objects of one group.
//!
//! In: a workload. Out: its ServiceAccount, ConfigMap, Services, controllers, PodDisruptionBudget and NetworkPolicy, in the
//! order in which they are needed.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{Cidr, Name};
use crate::plan::{ExternalClients, Kind, Plan, PortName, Workload};
use crate::targets::k3s::address::{any, has_fixed, outside, pod, ready};
use crate::targets::k3s::controller::{budget, controller};
use crate::targets::k3s::fields::{MEMBER, ports};
use crate::targets::k3s::metadata::{POD_NAME, named_of_group, of_group, selected};
use crate::targets::k3s::part::{PodSet, parts};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::symbols::SymbolResolver;
use crate::targets::k3s::{election, middleware, monitor, network};
use crate::yaml::{Node, map, seq};

/// The templates of the pods of a workload: one for each of its parts, of which there is at least one.
pub(super) fn templates<'a>(
    filler: &'a SymbolResolver<'a>,
    workload: &'a Workload,
) -> Vec<Template<'a>> {
    let parts = parts(workload).iter();
    parts
        .map(|part| Template::of(filler, workload, *part))
        .collect()
}

/// The ConfigMaps with the files of a workload.
pub(super) fn config_maps(
    plan: &Plan,
    workload: &Workload,
    templates: &[Template<'_>],
) -> Vec<Node> {
    let mut objects = Vec::new();
    // All parts of a group have the same files.
    for (name, data) in templates.iter().take(1).flat_map(Template::config_maps) {
        let data = data.into_iter();
        let data = data.map(|(key, text)| (key.clone(), Node::block(text.as_str())));
        let config = named_of_group("v1", "ConfigMap", plan, workload, &name);
        objects.push(config.with("data", map(data)));
    }
    objects
}

/// The other objects of a workload with these templates. `checked_groups` are the groups that need a Service for any of their members.
pub(super) fn objects(
    filler: &SymbolResolver<'_>,
    workload: &Workload,
    templates: &[Template<'_>],
    checked_groups: &BTreeSet<&Name>,
) -> Vec<Node> {
    let plan = filler.plan;
    let mut objects = vec![account(plan, workload)];
    if workload.kind == Kind::Service {
        objects.extend(services(filler, workload, checked_groups));
    }
    objects.extend(templates.iter().map(|template| controller(plan, template)));
    if workload.kind == Kind::Service {
        objects.extend(budget(plan, workload));
    }
    if let Some(election) = &workload.election {
        objects.extend(election::rbac(plan, workload, election));
    }
    objects.extend(network::policy(plan, workload));
    objects.extend(monitor::monitors(plan, workload));
    objects.extend(monitor::rules(plan, workload));
    objects
}

fn account(plan: &Plan, workload: &Workload) -> Node {
    of_group("v1", "ServiceAccount", plan, workload)
        .with("automountServiceAccountToken", false)
        .with_some(
            "imagePullSecrets",
            super::login::pull_secrets(plan, workload),
        )
}

fn services(
    filler: &SymbolResolver<'_>,
    workload: &Workload,
    checked_groups: &BTreeSet<&Name>,
) -> Vec<Node> {
    let plan = filler.plan;
    let service = |name: &str, spec: Node| {
        named_of_group("v1", "Service", plan, workload, name).with("spec", spec)
    };
    // Peers look for each other before any of them is ready.
    let headless = map([("clusterIP", Node::str("None"))])
        .with("publishNotReadyAddresses", true)
        .with("selector", selected(plan, &workload.name))
        .with_filled("ports", ports(workload, None));
    let mut services = vec![service(workload.name.as_str(), headless)];
    if checked_groups.contains(&workload.name) {
        let spec = map([("selector", selected(plan, &workload.name))])
            .with("ports", ports(workload, None));
        let any = service(&any(&workload.name), spec);
        services.push(middleware::with_transport(plan, &workload.name, any));
    }
    if workload.connections.is_some() {
        let spec = map([("clusterIP", "None")])
            .with("selector", selected(plan, &workload.name))
            .with_filled("ports", ports(workload, None));
        services.push(service(&ready(&workload.name), spec));
    }
    if has_fixed(workload) {
        for member in &workload.members {
            let name = pod(workload, member);
            let address = &filler.fixed[&member.name];
            let is_first = member.index == 1 && parts(workload).contains(&PodSet::First);
            let label = if is_first {
                plan.identity().mark(MEMBER)
            } else {
                POD_NAME.to_owned()
            };
            let selector = selected(plan, &workload.name).with(label, name.as_str());
            let spec = map([("clusterIP", Node::str(address.to_string()))])
                .with("publishNotReadyAddresses", true)
                .with("selector", selector)
                .with("ports", ports(workload, None));
            services.push(service(&name, spec));
        }
    }
    services.extend(election::services(plan, workload));
    for (number, (callers, names)) in (1..).zip(openings(plan, workload)) {
        let name = outside(&workload.name);
        let name = match number {
            1 => name,
            _ => format!("{name}-{number}"),
        };
        let callers = callers.iter().map(ToString::to_string);
        // `Local` avoids a second hop to another host, so that the member sees the address of the client.
        let spec = map([("type", "LoadBalancer"), ("externalTrafficPolicy", "Local")])
            .with_filled("loadBalancerSourceRanges", seq(callers))
            .with("selector", selected(plan, &workload.name))
            .with("ports", ports(workload, Some(&names)));
        services.push(service(&name, spec));
    }
    services
}

/// The ports that are open to the outside, by the networks that may connect; an empty set means everyone.
fn openings<'p>(
    plan: &'p Plan,
    workload: &Workload,
) -> BTreeMap<BTreeSet<Cidr>, BTreeSet<&'p PortName>> {
    let mut callers: BTreeMap<&PortName, Option<BTreeSet<Cidr>>> = BTreeMap::new();
    let openings = plan.ingress.iter();
    for opening in openings.filter(|opening| opening.group == workload.name) {
        let known = callers
            .entry(&opening.port)
            .or_insert_with(|| Some(BTreeSet::new()));
        match (&opening.from, known) {
            (ExternalClients::Anyone, known) => *known = None,
            (ExternalClients::Network(network), Some(known)) => {
                known.insert(*network);
            }
            (ExternalClients::Network(_), None) => {}
        }
    }
    let mut ports: BTreeMap<BTreeSet<Cidr>, BTreeSet<&PortName>> = BTreeMap::new();
    for (port, callers) in callers {
        let open = ports.entry(callers.unwrap_or_default()).or_default();
        open.insert(port);
    }
    ports
}
