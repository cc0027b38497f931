//! The endpoints that components offer, and who may use them.
//!
//! In: what a component knows about its product. Out: endpoints that are found by reference, so that addresses, network
//! flows and connection strings can be computed. This module knows no product.

use std::collections::BTreeMap;

use crate::component::{Part, Value};
use crate::literal::{AbsPath, Duration, Name, SecretName};
use crate::model::{ComponentRef, Encryption, Setting};
use crate::plan::{ExternalServer, PortName, RoleHolder, Tls, checked};
use crate::report::Origin;

/// An endpoint that a component offers.
#[derive(Clone, Debug)]
pub struct Endpoint {
    /// Its name in the component: `client`, `primary`.
    pub name: PortName,
    /// The protocol, named as in its standard.
    pub protocol: &'static str,
    /// The group or the outside address that serves it.
    pub served: ServedBy,
    /// How clients reach the members behind it.
    pub reach: Reach,
    /// The login that clients use; `None` when no login is needed.
    pub login: Option<Login>,
    /// Further logins. Clients ask for one by the name of its user.
    pub logins: Vec<Login>,
    /// The most connections that a user may have to one member, for users with a limit of their own.
    pub user_connection_limits: BTreeMap<String, u32>,
    /// The most connections that all clients together may open to one member, if the product has a limit.
    pub connections: Option<u32>,
    /// The longest time that a client may wait for more of a response, and where that was set. Proxies in between must
    /// not time out earlier.
    pub patience: Option<Setting<Duration>>,
    /// The names that clients can ask for behind it, such as databases.
    pub resource_names: Vec<String>,
    /// Whether clients may ask for other names, too, such as databases that an application creates.
    pub allows_other_names: bool,
    /// The endpoint to which it forwards its clients. Clients use the login and the names of that endpoint. If that is
    /// of the same component, this group is its agent: clients of that endpoint use it where it is on their own host.
    pub backend: Option<EndpointRef>,
    /// Whether each transaction of a client may get another connection to the endpoint behind it.
    pub pools_transactions: bool,
    /// Where it forwards requests; empty when it answers them itself.
    pub forwarded_routes: Vec<ForwardedRoute>,
    /// How the traffic between clients and the endpoint is protected.
    pub transport: Transport,
    /// The port for clients without TLS support, while it is open and differs from that of
    /// `served`.
    pub plaintext_port: Option<PortName>,
    /// How a platform that routes clients to roles can find the member that holds this role; `None` when only a proxy
    /// in front can find out.
    pub role_holder: Option<RoleHolder>,
}

/// What serves an endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServedBy {
    /// A group of the component, on one of its ports.
    ByGroup {
        /// The group.
        group: Name,
        /// The port of the group.
        port: PortName,
    },
    /// A server outside the cluster. Only its address is known.
    External(ExternalServer),
}

/// How members behind an endpoint are reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Clients know every member.
    Each,
    /// Clients can use any member, and prefer one on their own host.
    Any,
    /// Only the member that currently holds a role serves clients, so a proxy or the platform must route them to it.
    Role,
}

/// How the traffic between clients and an endpoint is protected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Transport {
    /// Not encrypted: anyone on the network path can read it.
    #[default]
    Plaintext,
    /// Encrypted, but the server's certificate is not verified.
    Encrypted,
    /// Encrypted, and the server must present a valid certificate for its name.
    Verified {
        /// The file on each host with the CA certificates; `None` to use those that the client's
        /// image trusts.
        authorities: Option<AbsPath>,
    },
}

impl Transport {
    /// What clients of a member of the cluster use in this state.
    pub fn of(state: Encryption) -> Self {
        match state.clients_use_tls() {
            true => Self::Verified {
                authorities: Some(checked(Tls::AUTHORITY)),
            },
            false => Self::Plaintext,
        }
    }

    /// Whether it is TLS with certificates from the cluster's own CA.
    pub(crate) fn uses_cluster_ca(&self) -> bool {
        matches!(self, Self::Verified { authorities: Some(file) } if file.as_str() == Tls::AUTHORITY)
    }
}

impl Endpoint {
    /// An endpoint that a group serves, without a login or a connection limit. Set anything else with
    /// `Endpoint { login: …, ..Endpoint::new(…) }`.
    pub fn new(
        name: impl Into<PortName>,
        protocol: &'static str,
        group: Name,
        port: impl Into<PortName>,
        reach: Reach,
    ) -> Self {
        let port = port.into();
        let served = ServedBy::ByGroup { group, port };
        Self::served(name.into(), protocol, served, reach)
    }

    /// An endpoint outside the cluster, without a login or a connection limit.
    pub fn external(
        name: impl Into<PortName>,
        protocol: &'static str,
        remote: ExternalServer,
    ) -> Self {
        Self::served(
            name.into(),
            protocol,
            ServedBy::External(remote),
            Reach::Any,
        )
    }

    fn served(name: PortName, protocol: &'static str, served: ServedBy, reach: Reach) -> Self {
        Self {
            name,
            protocol,
            served,
            reach,
            login: None,
            logins: Vec::new(),
            user_connection_limits: BTreeMap::new(),
            connections: None,
            patience: None,
            resource_names: Vec::new(),
            allows_other_names: false,
            backend: None,
            pools_transactions: false,
            forwarded_routes: Vec::new(),
            transport: Transport::Plaintext,
            plaintext_port: None,
            role_holder: None,
        }
    }

    /// The endpoint as its clients use it in this state, if the program serves TLS at `tls_port`
    /// and plaintext at its original port. Where both share a port, set `transport` to
    /// [`Transport::of`] instead.
    #[must_use]
    pub fn with_tls_port(mut self, state: Encryption, tls_port: impl Into<PortName>) -> Self {
        if let (true, ServedBy::ByGroup { port, .. }) = (state.clients_use_tls(), &mut self.served)
        {
            let plain = std::mem::replace(port, tls_port.into());
            self.plaintext_port = state.allows_plain().then_some(plain);
            self.transport = Transport::of(state);
        }
        self
    }

    /// The member that holds the role, if the description fixes it; `None` when the members elect it at run time.
    pub(crate) fn fixed_role_holder(&self) -> Option<&Name> {
        match self.role_holder.as_ref()? {
            RoleHolder::Fixed(member) => Some(member),
            RoleHolder::Lock(_) | RoleHolder::Followers(_) | RoleHolder::All => None,
        }
    }

    /// The endpoint to which this one passes connections without reading them.
    pub(crate) fn passthrough_backend(&self) -> Option<&EndpointRef> {
        self.backend.as_ref().filter(|_| self.protocol == "tcp")
    }

    /// The group and port that serve it; `None` when it is outside the cluster.
    pub fn group(&self) -> Option<(&Name, &PortName)> {
        match &self.served {
            ServedBy::ByGroup { group, port } => Some((group, port)),
            ServedBy::External(_) => None,
        }
    }
}

/// Requests that an endpoint forwards. If several entries match a request, the one with the longest path is used.
#[derive(Clone, Debug)]
pub struct ForwardedRoute {
    /// The prefix of the paths of these requests.
    pub path: String,
    /// The endpoint that answers them.
    pub to: EndpointRef,
    /// The longest time that these requests may wait for more of a response, and where that was set.
    pub idle_timeout: Setting<Duration>,
    /// Where it was described.
    pub origin: Origin,
}

/// The login that clients use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    /// The user name. In a URL, only `@` needs an escape.
    pub user: String,
    /// The user's password.
    pub password: SecretName,
}

/// A user that a component has at another component. The other component creates it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The component that creates the user.
    pub at: Name,
    /// The user and its password.
    pub login: Login,
    /// What the user may do.
    pub privilege: Privilege,
}

/// What the user of an [`Account`] may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    /// Look up the credentials of other users.
    Passwords,
}

/// A reference to an endpoint of a component.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EndpointRef {
    /// The component.
    pub component: Name,
    /// The endpoint's name in it.
    pub endpoint: PortName,
}

#[lurus_macros::manual]
impl EndpointRef {
    /// An endpoint of a component.
    pub fn new(component: &impl ComponentRef, endpoint: impl Into<PortName>) -> Self {
        Self {
            component: component.name().clone(),
            endpoint: endpoint.into(),
        }
    }

    /// The host name or IP address to connect to. The reader must reach the endpoint at a single address.
    pub fn host(&self) -> Value {
        Value::new([Part::Host(self.clone())])
    }

    /// The port at that host.
    pub fn port(&self) -> Value {
        Value::new([Part::Port(self.clone())])
    }

    /// The user to log in as; empty if the endpoint has no login.
    pub fn user_name(&self) -> Value {
        Value::new([Part::User(self.clone())])
    }

    /// The password of that user.
    pub fn password(&self) -> Value {
        Value::new([Part::Password(self.clone())])
    }

    /// `true` if the reader connects with TLS, otherwise `false`.
    pub fn tls(&self) -> Value {
        self.if_tls("true", "false")
    }

    /// The first text if the reader connects with TLS, otherwise the second.
    pub fn if_tls(&self, with: impl Into<String>, without: impl Into<String>) -> Value {
        Value::new([Part::IfTls {
            endpoint: self.clone(),
            with: with.into(),
            without: without.into(),
        }])
    }

    /// The addresses of an endpoint that the component can work without:
    /// `.env("REDIS_ADDRS", redis.addresses().optional())`. For its parts, write `.optional().host()` and `.optional().port()`.
    #[must_use]
    pub fn optional(self) -> Value {
        Value::from(self).optional()
    }

    /// The path of the CA certificate that verifies the endpoint:
    /// `.env("REDIS_CA_FILE", redis.addresses().ca_file())`. See [`Value::ca_file`].
    #[must_use]
    pub fn ca_file(self) -> Value {
        Value::from(self).ca_file()
    }
}

impl std::fmt::Display for EndpointRef {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.component, self.endpoint)
    }
}
