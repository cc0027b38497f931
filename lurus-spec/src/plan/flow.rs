//! Connections inside the cluster, from outside, and to the outside.

use std::fmt;

use super::PortName;
use crate::literal::{Cidr, DomainName, Name, Port};

/// Members of one workload open connections to a port of another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Flow {
    /// The source of the connections.
    pub from: Name,
    /// The workload that listens.
    pub to: Name,
    /// On which of its ports.
    pub port: PortName,
    /// Whether each member connects to those of its own host only.
    pub same_host_only: bool,
}

impl Flow {
    /// Each member of one workload connects to any of the other.
    pub fn new(from: &Name, to: &Name, port: &PortName) -> Self {
        Self {
            from: from.clone(),
            to: to.clone(),
            port: port.clone(),
            same_host_only: false,
        }
    }
}

/// Connections to a port of a workload come from outside the cluster: users, operators, a provider's load balancer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ingress {
    /// The workload that listens.
    pub group: Name,
    /// The port.
    pub port: PortName,
    /// The source of the connections.
    pub from: ExternalClients,
}

/// Clients outside the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExternalClients {
    /// Anyone.
    Anyone,
    /// Clients on this network.
    Network(Cidr),
}

/// Members of a workload open connections to an address outside the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Egress {
    /// The source of the connections.
    pub from: Name,
    /// Where to.
    pub to: ExternalServer,
}

/// Members of a workload open connections to a port outside the cluster, where only the network of the destination is
/// known.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EgressNetwork {
    /// The source of the connections.
    pub from: Name,
    /// Where to.
    pub to: Cidr,
    /// The port there.
    pub port: Port,
}

/// An address outside the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExternalServer {
    /// The name by which it is found.
    pub host: DomainName,
    /// The port.
    pub port: Port,
}

impl fmt::Display for ExternalServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}
