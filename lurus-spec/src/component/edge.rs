//! What a component serves to users, as data: the names, and the endpoints that answer requests for them.
//!
//! In: the settings of a component that stands between users and services. Out: names with routes. A platform that
//! routes by name and path itself is configured from this data; otherwise the component writes the same routes into its
//! own configuration files. This module knows no product.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{EndpointRef, ForwardedRoute};
use crate::literal::{DomainName, Duration, Name, Port};
use crate::plan::Access;
use crate::report::Origin;

/// What a component serves to users, over HTTPS.
#[derive(Clone, Debug)]
pub struct Edge {
    /// Its group. Users connect to the hosts of its members.
    pub group: Name,
    /// The port for plain HTTP, which redirects every request to HTTPS.
    pub http: Port,
    /// The port for HTTPS.
    pub https: Port,
    /// The served names, in the order of the description.
    pub names: Vec<ServedName>,
    /// The number of servers that are tried for one request.
    pub tries: u32,
    /// How long in-flight requests may continue after a stop.
    pub drain: Duration,
    /// How long browsers must use only HTTPS for these names; `None` to send no such header.
    pub hsts: Option<Duration>,
}

/// A domain name that is served to users.
#[derive(Clone, Debug)]
pub struct ServedName {
    /// The name.
    pub name: DomainName,
    /// The name of the certificate for it. The operator provides its files under this name.
    pub certificate: Name,
    /// Where requests for the name go. If several routes match a request, the one with the longest path is used.
    pub routes: Vec<ForwardedRoute>,
    /// Where it was described.
    pub origin: Origin,
}

/// How an edge, or a proxy behind one, treats clients. The default suits an edge that everyone reaches directly.
#[derive(Clone, Debug, Default)]
pub struct EdgeOptions {
    /// Who connects to it. If `open_to` has a network, the component's own `ingress` has to say so too, and no endpoint is
    /// opened to that network.
    pub access: Access,
    /// The endpoints at which all requests of a client go to the same member.
    pub sticky: BTreeSet<EndpointRef>,
    /// The served names that redirect every request, and the name that each redirects to.
    pub redirects: BTreeMap<DomainName, DomainName>,
}
