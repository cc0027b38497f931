//! Routes that the target serves itself: host names, paths, and the groups that answer them.
//!
//! In: the routes of edge components that are omitted because the target provides an edge. Out: host names with routes
//! to groups of the plan. If a component serves the routes itself, they are in its own files and not here.

use std::collections::BTreeSet;
use std::fmt;

use super::{ExternalClients, ExternalServer, PortName};
use crate::literal::{Cidr, DomainName, Duration, HostName, Name, Port};
use crate::report::Origin;

/// An edge that a component describes and the target serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The component that describes it.
    pub component: Name,
    /// The hosts on which users reach it.
    pub hosts: BTreeSet<HostName>,
    /// The port that redirects plain HTTP to HTTPS.
    pub http: Port,
    /// The port for HTTPS.
    pub https: Port,
    /// The names, in the order of the description.
    pub names: Vec<ServedName>,
    /// How many servers are tried for one request.
    pub max_attempts: u32,
    /// How long in-flight requests may continue after a stop.
    pub drain: Duration,
    /// How long browsers must use only HTTPS for these names; `None` if no such header is sent.
    pub hsts: Option<Duration>,
    /// Who connects to it.
    pub access: Access,
    /// Where the component was described.
    pub origin: Origin,
}

/// Who connects to an edge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Access {
    /// The networks that may connect; empty if everyone may.
    pub open_to: BTreeSet<Cidr>,
    /// The networks of proxies in front of it, which are trusted to report the client's address.
    pub proxies: BTreeSet<Cidr>,
    /// Whether these proxies report it with the PROXY protocol, and not in HTTP headers.
    pub proxy_protocol: bool,
}

impl Access {
    /// Whether proxies report the client's address in HTTP headers.
    pub(crate) fn trusts_headers(&self) -> bool {
        !self.proxies.is_empty() && !self.proxy_protocol
    }

    /// The sources of its connections.
    pub(crate) fn sources(&self) -> Vec<ExternalClients> {
        match self.open_to.is_empty() {
            true => vec![ExternalClients::Anyone],
            false => self
                .open_to
                .iter()
                .copied()
                .map(ExternalClients::Network)
                .collect(),
        }
    }
}

/// A name that users ask for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServedName {
    /// The name.
    pub name: DomainName,
    /// Whether it also matches every subdomain.
    pub includes_subdomains: bool,
    /// Its certificate: the name of the files that the operator provides.
    pub certificate: Name,
    /// Where its requests go, by path.
    pub routes: Vec<Route>,
    /// The name to which it redirects every request. It has no routes then.
    pub redirect: Option<DomainName>,
    /// Where it was described.
    pub origin: Origin,
}

/// A route for requests by the beginning of their path. If several match, the longest wins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The beginning of the paths: `/`, `/v1/`.
    pub path: String,
    /// The server that answers.
    pub to: Destination,
    /// Whether all requests of a client go to the same member.
    pub sticky: bool,
    /// The idle timeout: the longest pause within a request or a response.
    pub idle_timeout: Duration,
    /// Where it was described.
    pub origin: Origin,
}

/// The server that answers the requests of a [`Route`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Destination {
    /// Any member of a group, at this port.
    Group {
        /// The group.
        group: Name,
        /// The port.
        port: PortName,
    },
    /// A server outside the cluster.
    External(ExternalServer),
    /// No server: this component forwards no such requests, or is not deployed.
    Unrouted(Name),
}

impl Route {
    /// The name of the ports at which servers speak gRPC.
    pub(crate) const GRPC: &str = "grpc";
}

impl Edge {
    /// Every group that a route points to, with its port.
    pub fn groups(&self) -> BTreeSet<(&Name, &PortName)> {
        let routes = self.names.iter().flat_map(|name| &name.routes);
        routes
            .filter_map(|route| match &route.to {
                Destination::Group { group, port } => Some((group, port)),
                Destination::External(_) | Destination::Unrouted(_) => None,
            })
            .collect()
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Group { group, port } => write!(f, "{group} {port}"),
            Self::External(remote) => write!(f, "{remote}"),
            Self::Unrouted(component) => write!(f, "{component}"),
        }
    }
}
