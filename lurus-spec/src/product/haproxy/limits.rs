//! What each instance admits, for the rule about the pools of services.

use crate::component::{EndpointRef, View};
use crate::literal::Name;
use crate::model::{Described as _, HostRef};
use crate::product::haproxy::HaProxy;
use crate::product::postgres::{Limits, more_connections, servers};
use crate::report::Origin;

/// How many clients of these endpoints an instance serves at a time.
pub(in crate::product) struct Limit<'v> {
    pub(in crate::product) proxy: &'v Name,
    pub(in crate::product) hosts: &'v [HostRef],
    pub(in crate::product) endpoints: Vec<EndpointRef>,
    pub(in crate::product) connections: u64,
    pub(in crate::product) origin: Origin,
    source: Source,
}

/// Where a limit comes from.
enum Source {
    Option(&'static str),
    /// So many thirds of an equal share of a server's connections, of which some are reserved.
    Share {
        server: Limits,
        thirds: u64,
    },
}

impl Limit<'_> {
    /// What to write, so that it admits this many.
    pub(in crate::product) fn raise_advice(&self, connections: u64) -> String {
        match &self.source {
            Source::Option(option) => {
                format!("write `.{option}({connections})` on `{}`", self.proxy)
            }
            Source::Share { server, thirds } => {
                let reserved = u64::from(server.connections.value - server.client_connections);
                let all = (connections * 3).div_ceil(*thirds) * self.hosts.len() as u64 + reserved;
                more_connections(server, all)
            }
        }
    }
}

pub(in crate::product) fn limits<'v>(view: &'v View<'_>) -> Vec<Limit<'v>> {
    let (servers, declared) = (servers(view), view.by_name());
    let mut limits = Vec::new();
    for (haproxy, declaration) in view.all::<HaProxy>() {
        let limit = |endpoints, connections, origin, source| Limit {
            proxy: &haproxy.meta.name.value,
            hosts: haproxy.meta.hosts(),
            endpoints,
            connections,
            origin,
            source,
        };
        let fronted = declaration
            .fronts
            .iter()
            .map(|front| front.endpoint.clone());
        let balanced = haproxy.balanced.iter();
        let balanced = balanced.map(|set| haproxy.reference().port(set.value.name));
        let (most, origin) = haproxy.max_connections_or_default().into_parts();
        let source = Source::Option("max_connections");
        limits.push(limit(
            fronted.chain(balanced).collect(),
            most.into(),
            origin,
            source,
        ));

        let Some(postgres) = haproxy.postgres.as_ref().map(|set| &set.value) else {
            continue;
        };
        let Some(server) = servers
            .iter()
            .find(|candidate| candidate.name == postgres.primary().component)
        else {
            continue;
        };
        let members = declared
            .get(&server.name)
            .and_then(|candidate| candidate.group(&server.name));
        let replicas = members
            .map_or(0, |group| group.members.len() as u64)
            .saturating_sub(1)
            .max(1);
        let shares = haproxy.connection_shares(server.client_connections);
        let is_explicit = haproxy.write_connections.is_some() || haproxy.read_connections.is_some();
        for (endpoint, connections, option, thirds) in [
            (
                postgres.primary(),
                shares.write.into(),
                "write_connections",
                2,
            ),
            (
                postgres.replica(),
                u64::from(shares.read) * replicas,
                "read_connections",
                replicas,
            ),
        ] {
            let source = match is_explicit {
                true => Source::Option(option),
                false => Source::Share {
                    server: server.clone(),
                    thirds,
                },
            };
            limits.push(limit(
                vec![endpoint],
                connections,
                haproxy.shares_origin(),
                source,
            ));
        }
    }
    limits
}
