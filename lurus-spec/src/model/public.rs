//! The addresses at which the internet reaches hosts.

use std::net::IpAddr;

use super::rows::{Located, checked, setting};
use super::{Inventory, Setting};
use crate::literal::{Cidr, HostName, Ip, PublicIpv6};
use crate::report::Origin;

/// Addresses that cannot be reached from outside (RFC 1918, RFC 6598).
pub(crate) const NOT_PUBLIC: [Cidr; 4] = [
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
            !is_special && !NOT_PUBLIC.iter().any(|range| range.contains(ip.into()))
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
    pub is_translated: bool,
    /// Where it was written.
    pub origin: Origin,
}

impl PublicAddress {
    /// Its key in the inventory.
    pub fn key(&self) -> &'static str {
        match self.ip {
            IpAddr::V4(_) if self.is_translated => "public_nat",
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

/// All that the inventory names for a host.
pub fn public_addresses(inventory: &Inventory, host: &HostName) -> Vec<PublicAddress> {
    let own = inventory
        .host_named(host)
        .and_then(|host| host.public.as_ref());
    let own = own.map(|set| PublicAddress {
        ip: set.value.addr().into(),
        is_translated: false,
        origin: set.origin.clone(),
    });
    let further = inventory.further_public.get(host).into_iter().flatten();
    own.into_iter().chain(further.cloned()).collect()
}

impl Inventory {
    /// Lets the edge of a host listen on an IPv6 address too, as `public_ipv6` does in `spec/*.toml`.
    #[must_use]
    #[track_caller]
    pub fn with_public_ipv6(self, host: HostName, address: PublicIpv6) -> Self {
        self.with_further(host, address.addr().into(), Origin::caller())
    }

    /// Names the public address of a host behind NAT, as `public_nat` does in `spec/*.toml`.
    #[must_use]
    #[track_caller]
    pub fn with_public_nat(self, host: HostName, address: Ip) -> Self {
        self.with_further(host, address.addr().into(), Origin::caller())
    }

    fn with_further(mut self, host: HostName, ip: IpAddr, origin: Origin) -> Self {
        let address = PublicAddress {
            ip,
            is_translated: ip.is_ipv4(),
            origin,
        };
        self.further_public.entry(host).or_default().push(address);
        self
    }

    /// The public addresses on a host's own interfaces.
    pub(crate) fn bound_addresses(&self, host: &HostName) -> Vec<IpAddr> {
        let all = public_addresses(self, host).into_iter();
        all.filter(|one| !one.is_translated)
            .map(|one| one.ip)
            .collect()
    }
}

type Key = Option<Located<&'static str>>;

/// For the build script's code: adds `public_ipv6` and `public_nat` of these hosts.
pub fn with_public(
    mut inventory: Inventory,
    file: &'static str,
    hosts: &[(&str, Key, Key)],
) -> Inventory {
    for (host, ipv6, nat) in hosts {
        if let Some(Setting { value, origin }) = nat.map(|text| setting::<Ip>(file, text)) {
            inventory = inventory.with_further(checked(host), value.addr().into(), origin);
        }
        if let Some(Setting { value, origin }) = ipv6.map(|text| setting::<PublicIpv6>(file, text))
        {
            inventory = inventory.with_further(checked(host), value.addr().into(), origin);
        }
    }
    inventory
}
