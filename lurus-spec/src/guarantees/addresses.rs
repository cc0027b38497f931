//! Ranges of IPv4 and IPv6 addresses, as allow lists have them.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Whether an address is IPv6, and its bits from the left. So all addresses are on one line without gaps.
pub(crate) type AddressBits = (bool, u128);

/// One network, or all addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AddressRange {
    first: AddressBits,
    last: AddressBits,
}

impl AddressRange {
    pub(crate) const ANYONE: Self = Self {
        first: (false, 0),
        last: (true, u128::MAX),
    };

    /// `anyone`, an address, or a network. Bits beyond the prefix are ignored, as in Nginx.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if text == "anyone" {
            return Some(Self::ANYONE);
        }
        let (address, length) = text
            .split_once('/')
            .map_or((text, None), |(address, length)| (address, Some(length)));
        let (is_ipv6, bits, max) = match address.parse().ok()? {
            IpAddr::V4(address) => (false, u128::from(address.to_bits()) << 96, 32),
            IpAddr::V6(address) => (true, address.to_bits(), 128),
        };
        let length = length.map_or(Some(max), |length| length.parse().ok())?;
        let rest = u128::MAX.checked_shr(length).unwrap_or(0);
        (length <= max).then_some(Self {
            first: (is_ipv6, bits & !rest),
            last: (is_ipv6, bits | rest),
        })
    }

    /// Whether it has all addresses of IPv4 or of IPv6.
    pub(crate) fn is_unlimited(self) -> bool {
        (self.first.1, self.last.1) == (0, u128::MAX)
    }

    pub(super) fn contains_address(self, point: AddressBits) -> bool {
        (self.first..=self.last).contains(&point)
    }

    pub(crate) fn contains(self, other: Self) -> bool {
        self.contains_address(other.first) && self.contains_address(other.last)
    }

    pub(crate) fn overlaps(self, other: Self) -> bool {
        self.contains_address(other.first) || other.contains_address(self.first)
    }

    /// Its first address, and the first one after it.
    pub(super) fn boundaries(self) -> [AddressBits; 2] {
        let after = self.last.1.checked_add(1).map(|bits| (self.last.0, bits));
        [self.first, after.unwrap_or((true, 0))]
    }
}

impl fmt::Display for AddressRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (bits, length) = (self.first.1, (self.first.1 ^ self.last.1).leading_zeros());
        let [a, b, c, d, ..] = bits.to_be_bytes();
        match (self.first.0, self.last.0) {
            (false, true) => f.write_str("anyone"),
            (false, false) => write!(f, "{}/{length}", Ipv4Addr::new(a, b, c, d)),
            (true, _) => write!(f, "{}/{length}", Ipv6Addr::from_bits(bits)),
        }
    }
}
