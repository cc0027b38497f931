//! Which group a client connects to, where several lead to the same endpoint.
//!
//! In: declarations, an endpoint and the group of its client. Out: the groups that the client uses. Addresses, firewalls and the
//! checks all ask here, so that a claim is checked against the connections that the files have.

use std::collections::BTreeSet;

use crate::component::{Declarations, EndpointRef, Group, Reach};
use crate::literal::Name;
use crate::model::{HostRef, NetworkRef};
use crate::plan::PortName;

/// A port of a group at which clients of an endpoint can connect.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EntryPoint<'a> {
    pub(crate) component: &'a Name,
    pub(crate) group: &'a Group,
    pub(crate) port: &'a PortName,
}

/// Where the members of one group connect.
#[derive(Clone, Debug)]
pub(crate) enum ProxyChoice<'a> {
    /// Each to the first of these groups that has a member on its own host. Never empty.
    Colocated(Vec<EntryPoint<'a>>),
    /// To any member of this group, because some of them have none on their own host.
    Remote {
        entry_point: EntryPoint<'a>,
        /// The hosts that lack one.
        unserved_hosts: BTreeSet<HostRef>,
        /// The group that would serve all of them, if it ran on those hosts too.
        nearest: EntryPoint<'a>,
    },
    /// To every member of this group.
    Each(EntryPoint<'a>),
}

impl<'a> ProxyChoice<'a> {
    /// `None` if no group leads to the endpoint: it is outside the cluster, or a platform routes its clients.
    pub(crate) fn of(
        declarations: &'a Declarations,
        client: Option<&Group>,
        endpoint: &EndpointRef,
    ) -> Option<Self> {
        let provider = declarations.get(&endpoint.component)?;
        let all = entry_points(declarations, endpoint);
        let first = *all.first()?;
        if provider.endpoint(&endpoint.endpoint)?.reach == Reach::Each {
            return Some(Self::Each(first));
        }
        let hosts = client.map_or_default(Group::hosts);
        if let Some(whole) = all.iter().find(|it| hosts.is_subset(&it.group.hosts())) {
            return Some(Self::Colocated(vec![*whole]));
        }
        let mut members = client.into_iter().flat_map(|group| &group.members);
        let nearest = members.find_map(|member| {
            let mut all = all.iter().copied();
            all.find(|it| {
                it.group
                    .members
                    .iter()
                    .any(|candidate| candidate.host == member.host)
            })
        });
        let nearest = nearest.unwrap_or(first);
        let mut used = vec![nearest];
        used.extend(all.into_iter().filter(|other| {
            other.is_interchangeable_with(&nearest) && !hosts.is_disjoint(&other.group.hosts())
        }));
        let served: BTreeSet<HostRef> = used.iter().flat_map(|it| it.group.hosts()).collect();
        let unserved_hosts = &hosts - &served;
        Some(match unserved_hosts.is_empty() {
            true => Self::Colocated(used),
            false => Self::Remote {
                entry_point: first,
                unserved_hosts,
                nearest,
            },
        })
    }

    /// The groups that get the client's connections. Never empty.
    pub(crate) fn entry_points(&self) -> &[EntryPoint<'a>] {
        match self {
            Self::Colocated(all) => all,
            Self::Remote { entry_point, .. } | Self::Each(entry_point) => {
                std::slice::from_ref(entry_point)
            }
        }
    }

    /// Whether the client gets several addresses.
    pub(crate) fn is_list(&self) -> bool {
        match self {
            Self::Colocated(_) => false,
            Self::Remote { entry_point, .. } | Self::Each(entry_point) => {
                entry_point.group.members.len() > 1
            }
        }
    }
}

impl EntryPoint<'_> {
    /// One text has to fit all members of a client, and it has the port's name and, with TLS, the network's.
    pub(crate) fn is_interchangeable_with(&self, other: &Self) -> bool {
        self.group.name != other.group.name
            && self.port == other.port
            && self.network() == other.network()
    }

    fn network(&self) -> Option<NetworkRef> {
        self.group.members.first()?.network
    }
}

/// Everything that leads to an endpoint. Clients without a host of their own use the first.
///
/// For a role, those are the proxies in front of it, by name. Otherwise they are its own group, and then the agents of its
/// component: the groups whose endpoints have it `behind` them.
pub(crate) fn entry_points<'a>(
    declarations: &'a Declarations,
    wanted: &EndpointRef,
) -> Vec<EntryPoint<'a>> {
    let Some((component, provider)) = declarations.get_key_value(&wanted.component) else {
        return Vec::new();
    };
    let Some(endpoint) = provider.endpoint(&wanted.endpoint) else {
        return Vec::new();
    };
    let at = |component: &'a Name, (group, port): (&Name, &'a PortName)| {
        Some(EntryPoint {
            component,
            group: declarations[component].group(group)?,
            port,
        })
    };
    match endpoint.reach {
        Reach::Each | Reach::Any => {
            let agents = provider.endpoints.iter();
            let agents = agents.filter(|other| other.backend.as_ref() == Some(wanted));
            let all = [endpoint].into_iter().chain(agents);
            all.filter_map(|item| at(component, item.group()?))
                .collect()
        }
        Reach::Role => declarations
            .fronts_of(wanted)
            .filter_map(|(proxy, front)| at(proxy, (&front.group, &front.port)))
            .collect(),
    }
}
