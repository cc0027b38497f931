//! The IPv6 address at which the internet reaches a host. Networks between members are IPv4.

use alloc::format;
use core::fmt;
use core::net::Ipv6Addr;
use core::str::FromStr;

use crate::{Literal, LiteralError};

/// A global unicast IPv6 address.
///
/// Good: `2001:db8:1::1`. Bad: `2001:db8:1::/64`, `[2001:db8:1::1]`, `fe80::1`, `fd00::1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct PublicIpv6(Ipv6Addr);

impl PublicIpv6 {
    /// The address as a type of the standard library.
    #[must_use]
    pub const fn addr(self) -> Ipv6Addr {
        self.0
    }
}

impl FromStr for PublicIpv6 {
    type Err = LiteralError;

    fn from_str(text: &str) -> Result<Self, LiteralError> {
        let hint = match text.parse::<Ipv6Addr>() {
            Ok(address) if address.segments()[0] >> 13 == 1 => return Ok(Self(address)),
            Ok(_) => "which begins with 2 or 3",
            Err(_) => "without brackets or a prefix length",
        };
        let why = format!(
            "write the one that `ip -6 address` shows on the host, {hint}, as in `2001:db8:1::1`"
        );
        Err(LiteralError::not_a("a public IPv6 address", text, why))
    }
}

impl fmt::Display for PublicIpv6 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Literal for PublicIpv6 {}
