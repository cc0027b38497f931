//! The objects of one group.
//!
//! In: a workload. Out: its ServiceAccount, ConfigMap, Services, controllers, PodDisruptionBudget and NetworkPolicy, in the
//! order in which they are needed.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{Cidr, Name};
use crate::plan::{ExternalClients, Kind, Plan, PortName, Workload};
use crate::targets::k3s::address::{
    any_member_service, external_service, has_fixed_addresses, pod_name, ready_service,
};
use crate::targets::k3s::controller::{controller, disruption_budget};
use crate::targets::k3s::fields::{MEMBER_LABEL, service_ports};
use crate::targets::k3s::metadata::{
    POD_NAME_LABEL, group_head, named_group_head, selector_labels,
};
use crate::targets::k3s::part::{PodSet, pod_sets};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::symbols::SymbolResolver;
use crate::targets::k3s::{election, middleware, monitor, network};
use crate::yaml::{Node, map, seq};

/// The templates of the pods of a workload: one for each of its parts, of which there is at least one.
pub(super) fn templates<'a>(
    resolver: &'a SymbolResolver<'a>,
    workload: &'a Workload,
) -> Vec<Template<'a>> {
    let parts = pod_sets(workload).iter();
    parts
        .map(|part| Template::of(resolver, workload, *part))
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
        let config = named_group_head("v1", "ConfigMap", plan, workload, &name);
        objects.push(config.with("data", map(data)));
    }
    objects
}

/// The other objects of a workload with these templates. `checked_groups` are the groups that need a Service for any of their members.
pub(super) fn objects(
    resolver: &SymbolResolver<'_>,
    workload: &Workload,
    templates: &[Template<'_>],
    checked_groups: &BTreeSet<&Name>,
) -> Vec<Node> {
    let plan = resolver.plan;
    let mut objects = vec![service_account(plan, workload)];
    if workload.kind == Kind::Service {
        objects.extend(services(resolver, workload, checked_groups));
    }
    objects.extend(templates.iter().map(|template| controller(plan, template)));
    if workload.kind == Kind::Service {
        objects.extend(disruption_budget(plan, workload));
    }
    if let Some(election) = &workload.election {
        objects.extend(election::rbac(plan, workload, election));
    }
    objects.extend(network::policy(plan, workload));
    objects.extend(monitor::monitors(plan, workload));
    objects.extend(monitor::task_alert_rules(plan, workload));
    objects
}

fn service_account(plan: &Plan, workload: &Workload) -> Node {
    group_head("v1", "ServiceAccount", plan, workload)
        .with("automountServiceAccountToken", false)
        .with_some(
            "imagePullSecrets",
            super::login::pull_secrets(plan, workload),
        )
}

fn services(
    resolver: &SymbolResolver<'_>,
    workload: &Workload,
    checked_groups: &BTreeSet<&Name>,
) -> Vec<Node> {
    let plan = resolver.plan;
    let service = |name: &str, spec: Node| {
        named_group_head("v1", "Service", plan, workload, name).with("spec", spec)
    };
    // Peers look for each other before any of them is ready.
    let headless = map([("clusterIP", Node::str("None"))])
        .with("publishNotReadyAddresses", true)
        .with("selector", selector_labels(plan, &workload.name))
        .with_non_empty("ports", service_ports(workload, None));
    let mut services = vec![service(workload.name.as_str(), headless)];
    if checked_groups.contains(&workload.name) {
        let spec = map([("selector", selector_labels(plan, &workload.name))])
            .with("ports", service_ports(workload, None));
        let any = service(&any_member_service(&workload.name), spec);
        services.push(middleware::with_transport(plan, &workload.name, any));
    }
    if workload.connections.is_some() {
        let spec = map([("clusterIP", "None")])
            .with("selector", selector_labels(plan, &workload.name))
            .with_non_empty("ports", service_ports(workload, None));
        services.push(service(&ready_service(&workload.name), spec));
    }
    if has_fixed_addresses(workload) {
        for member in &workload.members {
            let name = pod_name(workload, member);
            let address = &resolver.fixed_addresses[&member.name];
            let is_first = member.index == 1 && pod_sets(workload).contains(&PodSet::First);
            let label = if is_first {
                plan.identity().kubernetes_label(MEMBER_LABEL)
            } else {
                POD_NAME_LABEL.to_owned()
            };
            let selector = selector_labels(plan, &workload.name).with(label, name.as_str());
            let spec = map([("clusterIP", Node::str(address.to_string()))])
                .with("publishNotReadyAddresses", true)
                .with("selector", selector)
                .with("ports", service_ports(workload, None));
            services.push(service(&name, spec));
        }
    }
    services.extend(election::services(plan, workload));
    for (number, (callers, names)) in (1..).zip(external_ports(plan, workload)) {
        let name = external_service(&workload.name);
        let name = match number {
            1 => name,
            _ => format!("{name}-{number}"),
        };
        let callers = callers.iter().map(ToString::to_string);
        // `Local` avoids a second hop to another host, so that the member sees the address of the client.
        let spec = map([("type", "LoadBalancer"), ("externalTrafficPolicy", "Local")])
            .with_non_empty("loadBalancerSourceRanges", seq(callers))
            .with("selector", selector_labels(plan, &workload.name))
            .with("ports", service_ports(workload, Some(&names)));
        services.push(service(&name, spec));
    }
    services
}

/// The ports that are open to the outside, by the networks that may connect; an empty set means everyone.
fn external_ports<'p>(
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
