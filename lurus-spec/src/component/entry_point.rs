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
pub(crate) struct Entrance<'a> {
    pub(crate) component: &'a Name,
    pub(crate) group: &'a Group,
    pub(crate) port: &'a PortName,
}

/// Where the members of one group connect.
#[derive(Clone, Debug)]
pub(crate) enum Way<'a> {
    /// Each to the first of these groups that has a member on its own host. Never empty.
    Beside(Vec<Entrance<'a>>),
    /// To any member of this group, because some of them have none on their own host.
    Distant {
        entrance: Entrance<'a>,
        /// The hosts that lack one.
        unserved: BTreeSet<HostRef>,
        /// The group that would serve all of them, if it ran on those hosts too.
        nearest: Entrance<'a>,
    },
    /// To every member of this group.
    Each(Entrance<'a>),
}

impl<'a> Way<'a> {
    /// `None` if no group leads to the endpoint: it is outside the cluster, or a platform routes its clients.
    pub(crate) fn of(
        declarations: &'a Declarations,
        client: Option<&Group>,
        endpoint: &EndpointRef,
    ) -> Option<Self> {
        let provider = declarations.get(&endpoint.component)?;
        let all = entrances(declarations, endpoint);
        let first = *all.first()?;
        if provider.endpoint(&endpoint.endpoint)?.reach == Reach::Each {
            return Some(Self::Each(first));
        }
        let hosts = client.map_or_default(Group::hosts);
        if let Some(whole) = all.iter().find(|it| hosts.is_subset(&it.group.hosts())) {
            return Some(Self::Beside(vec![*whole]));
        }
        let mut members = client.into_iter().flat_map(|group| &group.members);
        let nearest = members.find_map(|member| {
            let mut all = all.iter().copied();
            all.find(|it| it.group.members.iter().any(|own| own.host == member.host))
        });
        let nearest = nearest.unwrap_or(first);
        let mut used = vec![nearest];
        used.extend(all.into_iter().filter(|other| {
            other.can_stand_in_for(&nearest) && !hosts.is_disjoint(&other.group.hosts())
        }));
        let served: BTreeSet<HostRef> = used.iter().flat_map(|it| it.group.hosts()).collect();
        let unserved = &hosts - &served;
        Some(match unserved.is_empty() {
            true => Self::Beside(used),
            false => Self::Distant {
                entrance: first,
                unserved,
                nearest,
            },
        })
    }

    /// The groups that get the client's connections. Never empty.
    pub(crate) fn entrances(&self) -> &[Entrance<'a>] {
        match self {
            Self::Beside(all) => all,
            Self::Distant { entrance, .. } | Self::Each(entrance) => std::slice::from_ref(entrance),
        }
    }

    /// Whether the client gets several addresses.
    pub(crate) fn is_list(&self) -> bool {
        match self {
            Self::Beside(_) => false,
            Self::Distant { entrance, .. } | Self::Each(entrance) => {
                entrance.group.members.len() > 1
            }
        }
    }
}

impl Entrance<'_> {
    /// One text has to fit all members of a client, and it has the port's name and, with TLS, the network's.
    pub(crate) fn can_stand_in_for(&self, other: &Self) -> bool {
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
pub(crate) fn entrances<'a>(
    declarations: &'a Declarations,
    wanted: &EndpointRef,
) -> Vec<Entrance<'a>> {
    let Some((component, provider)) = declarations.get_key_value(&wanted.component) else {
        return Vec::new();
    };
    let Some(endpoint) = provider.endpoint(&wanted.endpoint) else {
        return Vec::new();
    };
    let at = |component: &'a Name, (group, port): (&Name, &'a PortName)| {
        Some(Entrance {
            component,
            group: declarations[component].group(group)?,
            port,
        })
    };
    match endpoint.reach {
        Reach::Each | Reach::Any => {
            let agents = provider.endpoints.iter();
            let agents = agents.filter(|other| other.behind.as_ref() == Some(wanted));
            let all = [endpoint].into_iter().chain(agents);
            all.filter_map(|own| at(component, own.group()?)).collect()
        }
        Reach::Role => declarations
            .fronts_of(wanted)
            .filter_map(|(proxy, front)| at(proxy, (&front.group, &front.port)))
            .collect(),
    }
}
