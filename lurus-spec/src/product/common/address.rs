//! Tells whether a typed address leads into the site.

use std::fmt;
use std::net::Ipv4Addr;

use crate::component::{View, name_of};
use crate::literal::{Ip, Name};
use crate::model::{Host, HostRef};

/// Where in the site an address leads.
#[derive(Clone, Copy, PartialEq)]
pub(in crate::product) enum InternalDestination<'v> {
    /// A host with members.
    Host(HostRef),
    Loopback,
    /// An edge or a virtual IP.
    Component(&'v Name),
    /// Another machine on this network.
    Network(&'v Name),
}

impl<'v> InternalDestination<'v> {
    /// `address` is a DNS name or an IP address.
    pub(in crate::product) fn of(view: &View<'v>, address: &str) -> Option<Self> {
        let inventory = view.site.inventory;
        let address = address.trim_end_matches("/32");
        let ip = address.parse::<Ipv4Addr>().ok();
        if address == "localhost" || ip.is_some_and(|ip| ip.is_loopback()) {
            return Some(Self::Loopback);
        }
        let has_address = |host: &&Host| match ip {
            None => host.name.as_str() == address,
            Some(ip) => {
                let public = host.public_addresses();
                host.addresses
                    .iter()
                    .any(|candidate| candidate.ip.addr() == ip)
                    || public.iter().any(|candidate| candidate.ip == ip)
            }
        };
        if let Some(host) = inventory.hosts().iter().find(has_address) {
            let mut used = view.members().map(|(_, _, member)| member.host);
            if let Some(host) = used.find(|used| used.name() == host.name.as_str()) {
                return Some(Self::Host(host));
            }
        }
        for (component, declaration) in &view.declared {
            let mut floating = declaration.floating_addresses.iter();
            let mut served = declaration.edge.iter().flat_map(|edge| &edge.names);
            if floating.any(|candidate| Some(candidate.ip.addr()) == ip)
                || served.any(|candidate| candidate.name.as_str() == address)
            {
                return Some(Self::Component(name_of(*component)));
            }
        }
        // A router may forward a port to anywhere.
        let ip = Ip::from(ip?);
        let network = inventory.networks().iter().find(|network| {
            network.router() != Some(ip) && network.ranges().any(|range| range.contains(ip))
        });
        network.map(|network| Self::Network(&network.name))
    }

    pub(in crate::product) fn is_cluster(&self) -> bool {
        !matches!(self, Self::Network(_))
    }
}

/// The label of a finding.
impl fmt::Display for InternalDestination<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host(host) => write!(f, "this is an address of {host}"),
            Self::Loopback => f.write_str("this is the address of the caller's own host"),
            Self::Component(name) => write!(f, "this is an address of `{name}`"),
            Self::Network(name) => write!(f, "this is an address on the network `{name}`"),
        }
    }
}
