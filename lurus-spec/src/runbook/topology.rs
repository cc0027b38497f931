//! The parts of a plan that the picture shows.
//!
//! In: a checked cluster and a plan of it. Out: the topology for the picture: components with their connections, and
//! hosts with their members. Tasks are left out, because they do not keep running.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::monitoring::ObserverTarget;
use crate::component::{Checked, Declaration, Declarations};
use crate::literal::{HostName, Name};
use crate::plan::{ExternalClients, Kind, Plan, Workload};
use crate::runbook::picture::{Component, Host, Topology, draw};

/// The components of a cluster, their connections and the members on each host, as an SVG image.
pub fn topology_svg(checked: &Checked<'_>, plan: &Plan) -> String {
    draw(&topology(checked, plan))
}

pub(super) fn topology(checked: &Checked<'_>, plan: &Plan) -> Topology {
    let declarations = &checked.declarations;
    let kinds = checked.cluster.components.iter();
    let kinds = kinds.map(|component| (&component.meta().name.value, component.kind()));
    let kinds: BTreeMap<&Name, &'static str> = kinds.collect();
    let nodes = declarations.iter().map(|(name, declaration)| {
        let kind = kinds.get(name).copied();
        (name, component(plan, name, declaration, kind))
    });
    let mut nodes: BTreeMap<&Name, Component> = nodes.collect();
    let places: BTreeMap<&Name, usize> = declarations.keys().zip(0..).collect();
    let owners = plan.workloads.iter();
    let owners = owners.map(|workload| (&workload.name, &workload.component));
    let owners: BTreeMap<&Name, &Name> = owners.collect();
    let observers = declarations.values();
    let observers = observers.flat_map(|declaration| &declaration.observers);
    let observers: BTreeSet<&Name> = observers.map(|observer| &observer.group).collect();
    let mut flows = BTreeSet::new();
    let mut monitored: BTreeMap<&Name, BTreeSet<&Name>> = BTreeMap::new();
    for flow in &plan.flows {
        let (Some(from), Some(to)) = (owners.get(&flow.from), owners.get(&flow.to)) else {
            continue;
        };
        if from == to {
            continue;
        }
        // Components that monitor everything would be connected to everything, so only their declared dependencies are
        // drawn.
        if observers.contains(&flow.from) && !needs(declarations, from, to) {
            monitored.entry(from).or_default().insert(to);
        } else {
            flows.insert((places[from], places[to]));
        }
    }
    // Host services have no connections on container networks: they are placed above their dependencies.
    for service in &plan.host_services {
        let declaration = declarations.get(&service.component);
        let needs = declaration.into_iter().flat_map(|found| &found.needs);
        let from = places.get(&service.component);
        let to = needs.filter_map(|need| places.get(&need.endpoint.component));
        flows.extend(from.into_iter().copied().cycle().zip(to.copied()));
    }
    for (name, monitored) in monitored {
        // What observes only single endpoints, as a store does with its proxies, is no monitor.
        let mut observers = declarations[name].observers.iter();
        let is_monitor =
            observers.any(|observer| !matches!(observer.scope, ObserverTarget::Endpoint(_)));
        if let Some(component) = nodes.get_mut(name).filter(|_| is_monitor) {
            component.monitored_count = monitored.len();
        }
    }
    for opening in &plan.ingress {
        let workload = plan.workload(&opening.group);
        let first = workload.and_then(|workload| workload.members.first());
        let port = first.and_then(|member| member.port(&opening.port));
        let owner = owners.get(&opening.group);
        let component = owner.and_then(|owner| nodes.get_mut(*owner));
        if let (Some(port), Some(component)) = (port, component) {
            let from = match &opening.from {
                ExternalClients::Anyone => "0.0.0.0/0".to_owned(),
                ExternalClients::Network(network) => network.to_string(),
            };
            component.external_clients.push((from, port.to_string()));
        }
    }
    Topology {
        cluster: plan.folder.to_string(),
        note: format!("Drawn by `cargo xtask graph {}`.", plan.folder),
        components: nodes.into_values().collect(),
        flows,
        hosts: hosts(plan, &places),
    }
}

fn needs(declarations: &Declarations, from: &Name, to: &Name) -> bool {
    declarations.get(from).is_some_and(|declaration| {
        let mut needs = declaration.needs.iter();
        needs.any(|need| &need.endpoint.component == to)
    })
}

/// A component with the number of its serving members. Helpers such as exporters are not counted.
fn component(plan: &Plan, name: &Name, declaration: &Declaration, kind: Option<&str>) -> Component {
    let serving = declaration.endpoints.iter();
    let serving = serving.filter_map(|endpoint| Some(endpoint.group()?.0));
    let serving: BTreeSet<&Name> = serving.collect();
    let of_component =
        |workload: &&Workload| &workload.component == name && workload.kind == Kind::Service;
    let workloads: Vec<&Workload> = plan.workloads.iter().filter(of_component).collect();
    let serves = |workload: &&&Workload| serving.contains(&workload.name);
    let counted: Vec<&Workload> = match workloads.iter().any(|workload| serves(&workload)) {
        true => workloads.iter().filter(serves).copied().collect(),
        false => workloads,
    };
    let on_hosts = plan.host_services.iter();
    let on_hosts = on_hosts.filter(|service| &service.component == name);
    let in_containers = counted.iter().map(|workload| workload.members.len());
    Component {
        name: name.to_string(),
        kind: kind.unwrap_or_default().to_owned(),
        members: in_containers.sum::<usize>() + on_hosts.count(),
        ..Component::default()
    }
}

fn hosts(plan: &Plan, places: &BTreeMap<&Name, usize>) -> Vec<Host> {
    let workloads = plan.workloads.iter();
    let services = workloads.filter(|workload| workload.kind == Kind::Service);
    let in_containers = services.flat_map(|workload| {
        let members = workload.members.iter();
        members.map(move |member| (&workload.component, member))
    });
    let on_hosts = plan.host_services.iter();
    let on_hosts = on_hosts.map(|service| (&service.component, &service.member));
    let mut members: BTreeMap<&HostName, Vec<(usize, String)>> = BTreeMap::new();
    for (component, member) in in_containers.chain(on_hosts) {
        let place = places.get(component).copied().unwrap_or(0);
        let of_host = members.entry(&member.host).or_default();
        of_host.push((place, member.name.to_string()));
    }
    let inventory = plan.inventory.hosts().iter();
    inventory
        .map(|host| Host {
            name: host.name.to_string(),
            zone: host.zone.as_ref().map(ToString::to_string),
            addresses: host
                .addresses
                .iter()
                .map(|address| (address.network.to_string(), address.ip.to_string()))
                .collect(),
            size: format!("{} vCPU · {}", host.cores, host.memory),
            members: members.remove(&host.name).unwrap_or_default(),
        })
        .collect()
}
