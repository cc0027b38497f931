//! The connections between hosts that are not encrypted, for findings and for the runbook.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::find_endpoint;
use crate::component::monitoring::ObserverTarget;
use crate::component::{
    Declaration, Declarations, EndpointRef, Group, ProxyChoice, Reach, Site, Speaks, Transport,
};
use crate::literal::Name;
use crate::model::{HostRef, NetworkRef};
use crate::report::Origin;

/// An unencrypted connection from one host to another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PlaintextConnection<'a> {
    /// Passwords come first.
    pub(crate) kind: Kind,
    pub(crate) from: &'a Name,
    pub(crate) to: &'a Name,
    pub(crate) origin: &'a Origin,
    /// Whether both sides can speak TLS, so that only the description keeps it plain.
    pub(crate) avoidable: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// A client logs in with a password.
    Login,
    /// A client sends requests without a password.
    Query,
    /// Members of one group talk to each other.
    Consensus,
    /// A collector reads metrics.
    Scrape,
}

/// Unencrypted connections between hosts, by the network of the listening side.
pub(crate) fn plaintext_connections<'v>(
    declarations: &'v Declarations,
    site: &Site<'_>,
) -> BTreeMap<NetworkRef, BTreeSet<PlaintextConnection<'v>>> {
    let declared = declarations.iter().map(|(name, own)| (name, &**own));
    let declared: &BTreeMap<&Name, &'v Declaration> = &declared.collect();
    let groups: BTreeMap<&Name, (&Group, BTreeSet<HostRef>)> = declared
        .values()
        .flat_map(|declaration| &declaration.groups)
        .map(|group| (&group.name, (group, group.hosts())))
        .collect();
    let mut fronts: BTreeMap<&EndpointRef, &Name> = BTreeMap::new();
    for front in declared.values().flat_map(|own| &own.fronts) {
        fronts.entry(&front.endpoint).or_insert(&front.group);
    }
    let mut crossing: BTreeMap<NetworkRef, BTreeSet<PlaintextConnection<'v>>> = BTreeMap::new();
    let mut record_connection = |kind, from, to: &'v Group, origin, avoidable| {
        let networks = to.members.iter().filter_map(|member| member.network);
        for network in networks.collect::<BTreeSet<_>>() {
            let connection = PlaintextConnection {
                kind,
                from,
                to: &to.name,
                origin,
                avoidable,
            };
            crossing.entry(network).or_default().insert(connection);
        }
    };
    for (component, declaration) in declared {
        for group in &declaration.groups {
            let has_peer_traffic = !group.peer_ports.is_empty() && groups[&group.name].1.len() > 1;
            if has_peer_traffic && !site.encryption(component).clients_use_tls() {
                let (origin, avoidable) =
                    (&group.members[0].origin, declaration.speaks == Speaks::Tls);
                record_connection(Kind::Consensus, &group.name, group, origin, avoidable);
            }
        }
        for need in &declaration.needs {
            let Some(endpoint) = find_endpoint(declared, &need.endpoint) else {
                continue;
            };
            // A proxy connects to every member behind it, also if one is on its own host.
            let mut fronted = declaration.fronts.iter();
            let is_proxy =
                declaration.edge.is_some() || fronted.any(|front| front.endpoint == need.endpoint);
            let listens = match fronts.get(&need.endpoint).filter(|_| !is_proxy) {
                Some(front) => Some(*front),
                None => endpoint.group().map(|(group, _)| group),
            };
            let to = listens.and_then(|listens| groups.get(listens));
            let (Some((_, from)), Some((to, at))) = (groups.get(&need.group), to) else {
                continue;
            };
            let connection_path =
                ProxyChoice::of(declarations, declaration.group(&need.group), &need.endpoint);
            let crosses = match endpoint.reach {
                // Clients prefer a member or a balancer on their own host.
                Reach::Any | Reach::Role if !is_proxy => {
                    !matches!(connection_path, Some(ProxyChoice::Colocated(_)))
                        && !from.is_subset(at)
                }
                Reach::Any | Reach::Role | Reach::Each => from.union(at).count() > 1,
            };
            let lacks_tls = declaration.speaks == Speaks::Plain;
            let is_plain = endpoint.transport == Transport::Plaintext
                || (lacks_tls && endpoint.transport.uses_cluster_ca());
            if crosses && is_plain {
                let store = &need.endpoint.component;
                let avoidable = !lacks_tls
                    && declared[store].speaks == Speaks::Tls
                    && !site.encryption(store).clients_use_tls();
                let kind = endpoint.login.as_ref().map_or(Kind::Query, |_| Kind::Login);
                record_connection(kind, &need.group, to, &need.origin, avoidable);
            }
        }
        let observers = declaration.observers.iter();
        let collectors = observers.filter(|observer| observer.scope == ObserverTarget::Metrics);
        for (collector, from) in collectors.filter_map(|observer| groups.get(&observer.group)) {
            for metrics in declared.values().flat_map(|other| &other.metrics) {
                if let (Some(first), Some((to, at))) =
                    (collector.members.first(), groups.get(&metrics.group))
                    && !to.tls_ports.contains(&metrics.port)
                    && from.union(at).nth(1).is_some()
                {
                    record_connection(Kind::Scrape, &collector.name, to, &first.origin, false);
                }
            }
        }
    }
    crossing
}
