//! Network flows: which groups connect to which. Firewalls and access lists are computed from them.

use std::collections::BTreeSet;

use super::address::port_for;
use super::{Entry, resolve};
use crate::component::monitoring::ObserverTarget;
use crate::component::{
    Declarations, Group, Lowering, OutboundConnection, ProxyChoice, Speaks, entry_points,
};
use crate::literal::{Cidr, Name};
use crate::model::HostRef;
use crate::plan::{Egress, EgressNetwork, ExternalClients, Flow, PortName, sorted_unique};

impl Lowering<'_> {
    /// All flows, sorted.
    pub(crate) fn flows(&self) -> &[Flow] {
        &self.flows
    }

    /// Connections from groups to addresses outside the cluster, sorted.
    pub(crate) fn egress(&self) -> Vec<Egress> {
        let all = || self.declarations.values();
        let needs = all().flat_map(|declaration| &declaration.needs);
        let needs = needs.map(|need| (&need.group, &need.endpoint));
        let observers = all().flat_map(|declaration| &declaration.observers);
        let seen = observers.filter_map(|observer| match &observer.scope {
            ObserverTarget::Endpoint(endpoint) => Some((&observer.group, endpoint)),
            ObserverTarget::Metrics | ObserverTarget::Readiness => None,
        });
        let connected = needs.chain(seen).filter_map(|(from, endpoint)| {
            match resolve(self.declarations, endpoint)? {
                Entry::Group { .. } | Entry::Role { .. } => None,
                Entry::External(remote) => Some(Egress {
                    from: from.clone(),
                    to: remote.clone(),
                }),
            }
        });
        let calls = all().flat_map(|declaration| &declaration.calls);
        sorted_unique(connected.chain(calls.filter_map(OutboundConnection::egress)))
    }

    /// Connections from groups to networks outside the cluster, sorted.
    pub(crate) fn egress_networks(&self) -> Vec<EgressNetwork> {
        let all = self.declarations.values();
        let calls = all.flat_map(|declaration| &declaration.calls);
        sorted_unique(calls.filter_map(OutboundConnection::egress_network))
    }

    /// The networks from which clients connect to a port of a group, sorted. An access list must allow them.
    pub(crate) fn sources(&self, group: &Name, port: &str) -> Vec<Cidr> {
        self.sources_where(group, port, |_| true)
    }

    /// The part of [`Lowering::sources`] that the group's own members use.
    pub(crate) fn peer_sources(&self, group: &Name, port: &str) -> Vec<Cidr> {
        self.sources_where(group, port, |from| from == group)
    }

    /// The part of [`Lowering::sources`] that all members outside the group use.
    pub(crate) fn client_sources(&self, group: &Name, port: &str) -> Vec<Cidr> {
        self.sources_where(group, port, |from| from != group)
    }

    /// The networks outside the cluster whose people and programs may connect to a port of a group, sorted.
    pub(crate) fn external_sources(&self, group: &Name, port: &str) -> Vec<Cidr> {
        let all = self.declarations.values();
        let ingress = all.flat_map(|declaration| &declaration.ingress);
        let openings = ingress.filter(|opening| &opening.group == group && opening.port == port);
        sorted_unique(openings.filter_map(|opening| match &opening.from {
            ExternalClients::Network(network) => Some(*network),
            ExternalClients::Anyone => None,
        }))
    }

    /// The part of [`Lowering::sources`] that the members of the selected groups use.
    pub(crate) fn sources_where(
        &self,
        group: &Name,
        port: &str,
        wanted: impl Fn(&Name) -> bool,
    ) -> Vec<Cidr> {
        let members = self.members(group).iter();
        let networks: BTreeSet<&Name> = members.map(|member| &member.network).collect();
        let inbound = self.inbound_flows.get(group).into_iter().flatten();
        let flows = inbound.map(|index| &self.flows[*index]);
        let mut sources = Vec::new();
        for flow in flows.filter(|flow| flow.port == port && wanted(&flow.from)) {
            for member in self.members(&flow.from) {
                let from = |network: &&Name| {
                    let inventory = self.site.inventory;
                    self.platform.source(inventory, member, network)
                };
                sources.extend(networks.iter().map(from));
            }
        }
        sorted_unique(sources)
    }
}

/// All flows: between peers of a group, from each component to the endpoints that it needs, from exporters to the
/// members that they query, and from observers to everything that they observe.
pub(crate) fn flows_of(declarations: &Declarations) -> Vec<Flow> {
    let mut flows = BTreeSet::new();
    for declaration in declarations.values() {
        for group in &declaration.groups {
            let ports = group.peer_ports.iter();
            flows.extend(ports.map(|port| Flow::new(&group.name, &group.name, port)));
        }
        let by_a_host = |name: &Name| declaration.group(name).is_some_and(|group| group.on_host);
        // The hosts of a floating address compare their members behind it.
        for need in declaration
            .needs
            .iter()
            .filter(|need| by_a_host(&need.group))
        {
            if let Some(entry_point) = entry_points(declarations, &need.endpoint).first()
                && let group = &entry_point.group.name
                && declaration
                    .floating_addresses
                    .iter()
                    .any(|item| item.group == *group)
            {
                let port = port_for(declarations, &need.endpoint, entry_point, true);
                flows.extend([Flow::new(group, group, port)]);
            }
        }
        // Otherwise, a program that runs directly on a host connects only to members on that host, so it needs no flow.
        let needs = declaration.needs.iter();
        for need in needs.filter(|need| !by_a_host(&need.group)) {
            let is_plain = declaration.speaks == Speaks::Plain;
            let connection_path =
                ProxyChoice::of(declarations, declaration.group(&need.group), &need.endpoint);
            // The first entrance stays open in any case. Load balancers use it, and so do clients that have not restarted yet
            // when a rollout gives their hosts a proxy of their own.
            let all = entry_points(declarations, &need.endpoint);
            for entry_point in connection_path
                .iter()
                .flat_map(ProxyChoice::entry_points)
                .chain(all.first())
            {
                let port = port_for(declarations, &need.endpoint, entry_point, is_plain);
                flows.insert(Flow::new(&need.group, &entry_point.group.name, port));
            }
            // The platform routes the client to a member, and the client connects to that member.
            if let Some(Entry::Role { group, role }) = resolve(declarations, &need.endpoint) {
                flows.insert(Flow::new(&need.group, group, &role.port));
            }
        }
    }
    for declaration in declarations.values() {
        for metrics in &declaration.metrics {
            let probe_targets = metrics.probe_target.iter();
            flows.extend(probe_targets.map(|probe_targets| {
                Flow::new(&metrics.group, &probe_targets.group, &probe_targets.port)
            }));
        }
        for observer in &declaration.observers {
            let seen = observed_ports(declarations, &observer.scope).into_iter();
            let same_host_only = observer.scope == ObserverTarget::Readiness;
            let item = hosts_of(declarations, &observer.group);
            let shares_host = |to: &Name| !item.is_disjoint(&hosts_of(declarations, to));
            let seen = seen.filter(|(to, _)| !same_host_only || shares_host(to));
            flows.extend(seen.map(|(to, port)| Flow {
                same_host_only,
                ..Flow::new(&observer.group, to, port)
            }));
        }
    }
    let groups = declarations.values().flat_map(|item| &item.groups);
    for (group, twins) in
        groups.flat_map(|group| group.twin_ports.iter().map(move |twins| (group, twins)))
    {
        let inbound = flows
            .iter()
            .filter(|flow| flow.to == group.name && twins.contains(&flow.port));
        let both: Vec<Flow> = inbound
            .flat_map(|flow| {
                twins.clone().map(|port| Flow {
                    port,
                    ..flow.clone()
                })
            })
            .collect();
        flows.extend(both);
    }
    flows.into_iter().collect()
}

fn hosts_of(declarations: &Declarations, group: &Name) -> BTreeSet<HostRef> {
    declarations.group(group).map_or_default(Group::hosts)
}

/// The groups and ports that an observer connects to.
fn observed_ports<'a>(
    declarations: &'a Declarations,
    sees: &ObserverTarget,
) -> Vec<(&'a Name, &'a PortName)> {
    let all = declarations.values();
    match sees {
        ObserverTarget::Metrics => all
            .flat_map(|other| &other.metrics)
            .map(|metrics| (&metrics.group, &metrics.port))
            .collect(),
        ObserverTarget::Readiness => all
            .flat_map(|other| &other.groups)
            .filter_map(|group| Some((&group.name, &group.readiness.as_ref()?.port)))
            .collect(),
        ObserverTarget::Endpoint(endpoint) => match resolve(declarations, endpoint) {
            Some(Entry::Group { group, port }) => vec![(group, port)],
            Some(Entry::Role { .. } | Entry::External(_)) | None => Vec::new(),
        },
    }
}
