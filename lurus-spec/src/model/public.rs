//! The addresses at which the internet reaches hosts.

use std::net::IpAddr;

use super::{Host, Inventory};
use crate::literal::{Cidr, HostName, Ip, PublicIpv6};
use crate::report::Origin;

/// Addresses that cannot be reached from outside (RFC 1918, RFC 6598).
pub(crate) const NON_PUBLIC_RANGES: [Cidr; 4] = [
    Cidr::containing(Ip::new(10, 0, 0, 0), 8),
    Cidr::containing(Ip::new(172, 16, 0, 0), 12),
    Cidr::containing(Ip::new(192, 168, 0, 0), 16),
    Cidr::containing(Ip::new(100, 64, 0, 0), 10),
];

/// Whether a public DNS record may point to this address.
pub fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(ip) => {
            let is_special = matches!(ip.octets()[0], 0 | 127 | 224..) || ip.is_link_local();
            !is_special
                && !NON_PUBLIC_RANGES
                    .iter()
                    .any(|range| range.contains(ip.into()))
        }
        IpAddr::V6(ip) => ip.to_string().parse::<PublicIpv6>().is_ok(),
    }
}

/// `public`, `public_ipv6` or `public_nat` of a host.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PublicAddress {
    /// The address.
    pub ip: IpAddr,
    /// Whether a router has it, and not the host.
    pub is_nat: bool,
    /// Where it was written.
    pub origin: Origin,
}

impl PublicAddress {
    /// Its key in the inventory.
    pub fn key(&self) -> &'static str {
        match self.ip {
            IpAddr::V4(_) if self.is_nat => "public_nat",
            IpAddr::V4(_) => "public",
            IpAddr::V6(_) => "public_ipv6",
        }
    }
}

/// The address as it stands before a port.
pub fn bracketed(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(_) => ip.to_string(),
        IpAddr::V6(_) => format!("[{ip}]"),
    }
}

impl Host {
    /// Its public addresses, IPv4 first.
    pub(crate) fn public_addresses(&self) -> Vec<PublicAddress> {
        let address = |ip: IpAddr, is_nat, origin: &Origin| PublicAddress {
            ip,
            is_nat,
            origin: origin.clone(),
        };
        let interface_addresses = self.public.iter();
        let interface_addresses =
            interface_addresses.map(|set| address(set.value.addr().into(), false, &set.origin));
        let nat = self.public_nat.iter();
        let nat = nat.map(|set| address(set.value.addr().into(), true, &set.origin));
        let ipv6 = self.public_ipv6.iter();
        let ipv6 = ipv6.map(|set| address(set.value.addr().into(), false, &set.origin));
        interface_addresses.chain(nat).chain(ipv6).collect()
    }
}

impl Inventory {
    /// The public addresses of the host with this name.
    pub fn public_addresses(&self, host: &HostName) -> Vec<PublicAddress> {
        let host = self.host_named(host);
        host.map_or_default(Host::public_addresses)
    }

    /// The public addresses on a host's own interfaces.
    pub(crate) fn bound_addresses(&self, host: &HostName) -> Vec<IpAddr> {
        let all = self.public_addresses(host).into_iter();
        all.filter(|one| !one.is_nat).map(|one| one.ip).collect()
    }
}
