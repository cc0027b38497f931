//! Host names for applications, on a target that addresses members by IP.
//!
//! Several widely used drivers cannot verify a certificate against an IP address: those of Node.js compare it with `localhost`.

use crate::component::{EndpointRef, Lowering, ResolvedEndpoint};
use crate::literal::Name;
use crate::plan::{Member, Symbol};

/// A server, by a name in its certificate. Each text may have placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NamedServer {
    pub(crate) name: String,
    /// The address to which the name has to resolve.
    pub(crate) address: String,
    pub(crate) port: String,
}

impl Lowering<'_> {
    /// The first of [`Lowering::addresses`], as a host and a port. Both may have placeholders.
    pub(crate) fn host_and_port(
        &self,
        consumer: &Name,
        endpoint: &EndpointRef,
    ) -> Option<(String, String)> {
        Some(match self.resolve_endpoint(consumer, endpoint)? {
            ResolvedEndpoint::Colocated { group, port } => (
                Symbol::BesideAddress(group.clone(), port.clone()).token(),
                Symbol::BesidePort(group.clone(), port.clone()).token(),
            ),
            ResolvedEndpoint::Members(peers) => {
                let peer = peers.into_iter().next()?;
                (peer.address, peer.port.to_string())
            }
            ResolvedEndpoint::Role { address, port } => (address, port.to_string()),
            ResolvedEndpoint::External(remote) => {
                (remote.host.to_string(), remote.port.to_string())
            }
        })
    }

    /// [`Lowering::addresses`] with host names; `None` if the consumer verifies no certificate of the cluster there, or if the
    /// target has no such names.
    pub(crate) fn named_servers(
        &self,
        consumer: &Name,
        endpoint: &EndpointRef,
    ) -> Option<Vec<NamedServer>> {
        if !self.transport(consumer, endpoint).uses_cluster_ca() {
            return None;
        }
        let connection_path = self.connection_path(consumer, endpoint)?;
        let members = self.members(&connection_path.entry_points()[0].group.name);
        let name = |member: &Member| {
            let host = member.host.as_str();
            self.platform.host_name(host, &member.network)
        };
        let names: Vec<String> = members.iter().map(name).collect::<Option<_>>()?;
        match self.resolve_endpoint(consumer, endpoint)? {
            ResolvedEndpoint::Colocated { group, port } => {
                // All members of a group listen on the same network.
                let network = &members.first()?.network;
                let host = Symbol::OwnHost.token();
                Some(vec![NamedServer {
                    name: self.platform.host_name(&host, network)?,
                    address: Symbol::BesideAddress(group.clone(), port.clone()).token(),
                    port: Symbol::BesidePort(group.clone(), port.clone()).token(),
                }])
            }
            ResolvedEndpoint::Members(peers) => {
                let named = names
                    .into_iter()
                    .zip(peers)
                    .map(|(name, peer)| NamedServer {
                        name,
                        address: peer.address,
                        port: peer.port.to_string(),
                    });
                Some(named.collect())
            }
            ResolvedEndpoint::Role { .. } | ResolvedEndpoint::External(_) => None,
        }
    }
}
