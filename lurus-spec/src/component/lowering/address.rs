//! The addresses of members and endpoints on a target.

use std::collections::BTreeMap;
use std::fmt;

use serde::ser::SerializeStruct as _;
use serde::{Serialize, Serializer};

use crate::component::{
    Declarations, Endpoint, EndpointRef, EntryPoint, Login, Lowering, ProxyChoice, Reach, ServedBy,
    entry_points,
};
use crate::literal::{HostName, Ip, Name, Port, SecretName};
use crate::model::Meta;
use crate::plan::{
    Ask, ExternalServer, FallbackProxies, Member, PlatformService, PortName, Role, Symbol,
    sorted_unique,
};

/// The address of a member, as its peers and clients use it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The member's name.
    pub name: Name,
    /// A host name or an IP address, depending on the target.
    pub address: String,
    /// The number of the requested port on this member.
    pub port: u16,
}

/// The destination when a consumer connects to an endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResolvedEndpoint<'a> {
    /// The member on the consumer's own host.
    Colocated {
        /// The group. On a host where it has no member, [`Symbol::Beside`] is another group that leads to the same endpoint.
        group: &'a Name,
        /// The port.
        port: &'a PortName,
    },
    /// These members: any one of them, or all.
    Members(Vec<Peer>),
    /// The member that currently holds a role; the platform routes clients to it.
    Role {
        /// A host name or an IP address, depending on the target.
        address: String,
        /// The port there.
        port: Port,
    },
    /// An address outside the cluster.
    External(&'a ExternalServer),
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.address, self.port)
    }
}

/// For templates, which also have `address:port` as `at`.
impl Serialize for Peer {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Peer", 4)?;
        fields.serialize_field("name", &self.name)?;
        fields.serialize_field("address", &self.address)?;
        fields.serialize_field("port", &self.port)?;
        fields.serialize_field("at", &self.to_string())?;
        fields.end()
    }
}

impl<'a> Lowering<'a> {
    /// The members of a group with the address of one of their ports.
    ///
    /// # Panics
    /// When a member has no port with this name. That is a bug in the calling component, and its first lowering test
    /// finds it.
    pub fn peers(&self, group: &Name, port: &str) -> Vec<Peer> {
        let members = self.members(group).iter();
        members
            .map(|member| self.peer(group, member, port))
            .collect()
    }

    /// One member of a group with the address of one of its ports.
    ///
    /// # Panics
    /// When the member has no port with this name.
    pub fn peer(&self, group: &Name, member: &Member, port: &str) -> Peer {
        Peer {
            name: member.name.clone(),
            address: self
                .any_instance_name(group)
                .unwrap_or_else(|| self.platform.address(self.site.identity(), group, member)),
            port: member
                .port(port)
                .unwrap_or_else(|| panic!("{} has no port `{port}`", member.name))
                .get(),
        }
    }

    /// `address:port` of every member behind an endpoint, for a program that looks names up only at start. The
    /// component must list the endpoint in [`Declaration::pins`].
    pub(crate) fn stable_addresses(&self, endpoint: &EndpointRef) -> Vec<String> {
        match resolve(self.declarations, endpoint) {
            None => Vec::new(),
            Some(Entry::External(remote)) => vec![remote.to_string()],
            Some(Entry::Group { group, port }) => {
                let members = self.members(group).iter();
                members
                    .map(|member| Symbol::Lasting(member.name.clone(), port.clone()).token())
                    .collect()
            }
            Some(Entry::Role { group, role }) => {
                let (address, port) = self.role_address(group, &role);
                vec![format!("{address}:{port}")]
            }
        }
    }

    /// The addresses that move between hosts and route to this group, sorted. The group must listen on them too. Empty
    /// on a target that does not set up hosts.
    pub fn floating_addresses(&self, group: &Name) -> Vec<Ip> {
        let all = self.declarations.values();
        let all = all.flat_map(|declaration| &declaration.floating_addresses);
        let group_addresses =
            all.filter(|floating| self.platform.sets_up_hosts() && &floating.group == group);
        sorted_unique(group_addresses.map(|floating| floating.ip))
    }

    /// Whether a host of the component has a public address, on which an edge must listen too: see [`Symbol::IfPublic`].
    /// False on a target that does not set up hosts.
    pub(crate) fn has_public_address(&self, meta: &Meta) -> bool {
        let mut hosts = meta.hosts().iter().filter_map(|host| self.site.host(*host));
        self.platform.sets_up_hosts()
            && hosts.any(|host| !self.site.inventory.bound_addresses(&host.name).is_empty())
    }

    /// True when a member can listen on its [`Symbol::OwnIp`]. Otherwise traffic to that address reaches the member
    /// only indirectly, and it must listen on [`Symbol::OwnBind`].
    pub(crate) fn listens_on_own_ip(&self) -> bool {
        !self.platform.has_member_network()
    }

    /// The host of a member, if the member cannot move to another host on this target.
    pub(crate) fn host_of<'m>(&self, member: &'m Member) -> Option<&'m HostName> {
        (member.is_host_bound || !self.platform.moves_members()).then_some(&member.host)
    }

    /// The declaration of an endpoint.
    pub fn endpoint(&self, endpoint: &EndpointRef) -> Option<&'a Endpoint> {
        self.declarations
            .get(&endpoint.component)?
            .endpoint(&endpoint.endpoint)
    }

    /// The login for an endpoint: its own, or that of the endpoint to which it forwards its clients.
    pub fn login(&self, endpoint: &EndpointRef) -> Option<&'a Login> {
        self.final_endpoint(endpoint)?.login.as_ref()
    }

    /// The [token](crate::component::Group::token) that a group requires.
    pub fn token(&self, group: &Name) -> Option<&'a SecretName> {
        self.declarations.group(group)?.token.as_ref()
    }

    /// The login of this user for an endpoint, found as in [`Lowering::login`].
    pub(crate) fn login_of(&self, endpoint: &EndpointRef, user: &str) -> Option<&'a Login> {
        let last = self.final_endpoint(endpoint)?;
        let mut logins = last.login.iter().chain(&last.logins);
        logins.find(|login| login.user == user)
    }

    /// The endpoint itself, or the one to which it forwards its clients.
    fn final_endpoint(&self, endpoint: &EndpointRef) -> Option<&'a Endpoint> {
        let found = self.endpoint(endpoint)?;
        // In a chain, `behind` has to name the last endpoint.
        match &found.backend {
            None => Some(found),
            Some(behind) => self.endpoint(behind),
        }
    }

    /// True when the value of a secret comes from outside, so that it may be any text. A component declares this for
    /// its own secrets. A secret without a component belongs to an outside service.
    pub(crate) fn is_external_secret(&self, secret: &SecretName) -> bool {
        let owner = self.declarations.owner_of_secret(secret);
        owner.is_none_or(|owner| owner.given.contains_key(secret))
    }

    /// The endpoint that answers requests to this endpoint with this path prefix: the endpoint itself, or the one at
    /// the end of the forwarding chain. `None` if nothing answers them.
    pub(crate) fn answering_endpoint<'e>(
        &'e self,
        endpoint: &'e EndpointRef,
        path: &str,
    ) -> Option<&'e EndpointRef> {
        let onward_routes = &self.endpoint(endpoint)?.forwarded_routes;
        if onward_routes.is_empty() {
            return Some(endpoint);
        }
        let fitting = onward_routes
            .iter()
            .filter(|onward_route| path.starts_with(&onward_route.path));
        // The checks reject needs that form a circle, so this recursion ends.
        self.answering_endpoint(
            &fitting
                .max_by_key(|onward_route| onward_route.path.len())?
                .to,
            path,
        )
    }

    /// The group and port that clients of an endpoint connect to: its own, or those of the component in front of it.
    /// `None` if the endpoint is outside the cluster, or if the platform routes clients to the holder of a role.
    pub fn entry(&self, endpoint: &EndpointRef) -> Option<(&'a Name, &'a PortName)> {
        match resolve(self.declarations, endpoint)? {
            Entry::Group { group, port } => Some((group, port)),
            Entry::Role { .. } | Entry::External(_) => None,
        }
    }

    /// The roles of a component's group to which the platform routes clients itself.
    pub(super) fn roles(&self, component: &Name, group: &Name) -> Vec<Role> {
        let Some(declaration) = self.declarations.get(component) else {
            return Vec::new();
        };
        let roles = declaration.endpoints.iter().filter_map(|endpoint| {
            let reference = EndpointRef {
                component: component.clone(),
                endpoint: endpoint.name.clone(),
            };
            match resolve(self.declarations, &reference)? {
                Entry::Role { group: of, role } if of == group => Some(role),
                Entry::Role { .. } | Entry::Group { .. } | Entry::External(_) => None,
            }
        });
        roles
            .filter(|_| self.site.platform_provides(PlatformService::Balancing))
            .collect()
    }

    /// The address and the port at which the platform accepts clients of a role.
    ///
    /// # Panics
    /// When the platform cannot route clients to roles. The checks reject needs of such endpoints earlier.
    fn role_address(&self, group: &Name, role: &Role) -> (String, Port) {
        let cluster = self.site.identity();
        let address = self.platform.role_address(cluster, group, role);
        let first = self.members(group).first();
        let port = first.and_then(|member| member.port(&role.port));
        (
            address.expect("a checked need of a role has somebody who leads to it"),
            port.expect("a checked endpoint names a port of its group"),
        )
    }

    /// The destination when `consumer` uses an endpoint. Clients that know every member get all of them. Otherwise
    /// clients use the member, proxy or agent on their own host, if each of the consumer's hosts has one, and any member if not.
    pub fn resolve_endpoint(
        &self,
        consumer: &Name,
        endpoint: &EndpointRef,
    ) -> Option<ResolvedEndpoint<'a>> {
        match resolve(self.declarations, endpoint)? {
            Entry::Group { .. } => {}
            Entry::Role { group, role } => {
                let (address, port) = self.role_address(group, &role);
                return Some(ResolvedEndpoint::Role { address, port });
            }
            Entry::External(remote) => return Some(ResolvedEndpoint::External(remote)),
        }
        let connection_path = self.connection_path(consumer, endpoint)?;
        let entry_point = &connection_path.entry_points()[0];
        let group = &entry_point.group.name;
        let port = port_for(
            self.declarations,
            endpoint,
            entry_point,
            self.is_plaintext_only(consumer),
        );
        Some(match connection_path {
            ProxyChoice::Colocated(_) => ResolvedEndpoint::Colocated { group, port },
            ProxyChoice::Remote { .. } | ProxyChoice::Each(_) => {
                ResolvedEndpoint::Members(self.peers(group, port))
            }
        })
    }

    /// The groups to which the members of `consumer` connect for an endpoint.
    pub(crate) fn connection_path(
        &self,
        consumer: &Name,
        endpoint: &EndpointRef,
    ) -> Option<ProxyChoice<'a>> {
        let client = self.declarations.group(consumer);
        ProxyChoice::of(self.declarations, client, endpoint)
    }

    /// The groups that targets need for [`Symbol::Beside`], where the hosts of a client have different ones.
    pub(crate) fn fallback_proxies(&self) -> FallbackProxies {
        let mut fallbacks = BTreeMap::new();
        for declaration in self.declarations.values() {
            for need in &declaration.needs {
                let (client, endpoint) = (declaration.group(&need.group), &need.endpoint);
                let connection_path = ProxyChoice::of(self.declarations, client, endpoint);
                let Some([named, _, ..]) = connection_path.as_ref().map(ProxyChoice::entry_points)
                else {
                    continue;
                };
                let all = entry_points(self.declarations, endpoint).into_iter();
                let others = all.filter(|other| other.is_interchangeable_with(named));
                let port = port_for(
                    self.declarations,
                    endpoint,
                    named,
                    self.is_plaintext_only(&need.group),
                );
                fallbacks.insert(
                    (named.group.name.clone(), port.to_string()),
                    others.map(|other| other.group.name.clone()).collect(),
                );
            }
        }
        FallbackProxies(fallbacks)
    }

    /// [`Lowering::resolve_endpoint`] as `address:port`.
    pub fn addresses(&self, consumer: &Name, endpoint: &EndpointRef) -> Vec<String> {
        match self.resolve_endpoint(consumer, endpoint) {
            None => Vec::new(),
            Some(ResolvedEndpoint::Colocated { group, port }) => {
                vec![Symbol::Beside(group.clone(), port.clone()).token()]
            }
            Some(ResolvedEndpoint::Members(peers)) => peers.iter().map(Peer::to_string).collect(),
            Some(ResolvedEndpoint::Role { address, port }) => vec![format!("{address}:{port}")],
            Some(ResolvedEndpoint::External(remote)) => vec![remote.to_string()],
        }
    }

    /// The HTTP path on which members of a group report at this port whether they are ready; `None` if readiness is
    /// checked in another way.
    pub fn readiness(&self, group: &Name, port: &str) -> Option<&'a str> {
        let ready = self.declarations.group(group)?.readiness.as_ref()?;
        match &ready.check {
            Ask::Http(path) => (ready.port == port).then_some(path),
            Ask::Tcp => None,
        }
    }

    /// The DNS server of the target's network, for programs that must retry when a name has no address yet; `None` if
    /// members are addressed by IP.
    pub(crate) fn resolver(&self) -> Option<&'static str> {
        self.platform.resolver(self.site.inventory)
    }

    /// The shell command that sends a signal such as `HUP` to a member's program. Unlike [`Cost::signal`](crate::plan::Cost::signal),
    /// it works on every target for a workload with an init process.
    pub fn kill_command(&self, signal: &str) -> String {
        format!("kill -{signal} {}", self.platform.main_process())
    }
}

/// The entry point for clients of an endpoint.
#[derive(Clone, Debug)]
pub(crate) enum Entry<'a> {
    /// A port of a group.
    Group { group: &'a Name, port: &'a PortName },
    /// The member that currently holds a role of a group; the platform routes clients to it.
    Role { group: &'a Name, role: Role },
    /// An address outside the cluster.
    External(&'a ExternalServer),
}

/// Finds the first entry point for clients of an endpoint: the endpoint's own group, or the component in front of it. If a
/// role has no component in front, it is the platform, provided that it can find the holder of the role.
pub(crate) fn resolve<'a>(
    declarations: &'a Declarations,
    endpoint: &EndpointRef,
) -> Option<Entry<'a>> {
    if let Some(first) = entry_points(declarations, endpoint).first() {
        let (group, port) = (&first.group.name, first.port);
        return Some(Entry::Group { group, port });
    }
    let found = declarations
        .get(&endpoint.component)?
        .endpoint(&endpoint.endpoint)?;
    match &found.served {
        ServedBy::External(remote) => Some(Entry::External(remote)),
        ServedBy::ByGroup { group, port } => {
            let role = Role {
                name: found.name.clone(),
                port: port.clone(),
                holder: found
                    .role_holder
                    .clone()
                    .filter(|_| found.reach == Reach::Role)?,
            };
            Some(Entry::Role { group, role })
        }
    }
}

/// The port of an entrance for a client that may be unable to speak TLS.
pub(super) fn port_for<'a>(
    declarations: &'a Declarations,
    endpoint: &EndpointRef,
    entry_point: &EntryPoint<'a>,
    is_plain: bool,
) -> &'a PortName {
    let found = declarations[&endpoint.component].endpoint(&endpoint.endpoint);
    let plain = found.and_then(|found| found.plaintext_port.as_ref());
    plain.filter(|_| is_plain).unwrap_or(entry_point.port)
}
