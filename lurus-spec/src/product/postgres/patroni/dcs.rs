//! The addresses of an external etcd that members use for leader election.

use std::fmt;

use crate::component::{OutboundConnection, Whereabouts};
use crate::literal::{LiteralError, Name, Port, literal};
use crate::model::leaves::short_digest;
use crate::product::postgres::common::SourceCa;

/// Before the address of a member that is reached without TLS.
const PLAINTEXT_PREFIX: &str = "http://";

literal! {
    /// The address of an etcd member: a host name or an IP address, and the client port. It is reached with TLS unless it begins with `http://`.
    ///
    /// Good: `10.0.5.21:2379`, `http://etcd-1.example.com:2379`. Bad: `10.0.5.21`, `https://etcd-1.example.com:2379`.
    ///
    /// Exists because it is written into the configuration of each member, and into the rules for outgoing connections.
    pub struct EtcdAddress(check_address);
}

fn check_address(text: &str) -> Result<(), LiteralError> {
    parse_address(text).map(drop).ok_or_else(|| {
        let why = "write a name or an address, and the client port, as in `10.0.5.21:2379`; that means TLS, and `http://` before it means plaintext";
        LiteralError::not_a("the address of an etcd member", text, why)
    })
}

fn parse_address(text: &str) -> Option<(Whereabouts, Port)> {
    let text = text.trim_prefix(PLAINTEXT_PREFIX);
    let (host, port) = text.rsplit_once(':')?;
    // A network is no address.
    let host = Some(host).filter(|host| !host.contains('/'))?;
    Some((host.parse().ok()?, port.parse().ok()?))
}

/// The CA certificates with which members verify an external etcd. It prints as a digest.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::product) struct EtcdCa(pub(in crate::product) SourceCa);

impl EtcdCa {
    /// Its name, beside `patroni.yml`.
    pub(super) const FILE: &str = "etcd-ca.crt";
}

impl fmt::Display for EtcdCa {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha256:{}", short_digest(self.0.as_str()))
    }
}

impl EtcdAddress {
    pub(in crate::product) fn is_encrypted(&self) -> bool {
        !self.as_str().starts_with(PLAINTEXT_PREFIX)
    }

    /// The host and the port.
    pub(super) fn without_scheme(&self) -> &str {
        self.as_str().trim_start_matches(PLAINTEXT_PREFIX)
    }

    /// The connection of a group to it.
    pub(super) fn connection_from(&self, group: &Name) -> Option<OutboundConnection> {
        let (to, port) = parse_address(self.as_str())?;
        let group = group.clone();
        Some(OutboundConnection { group, to, port })
    }
}

#[cfg(test)]
mod tests {
    use super::EtcdAddress;

    #[test]
    fn an_address_has_a_host_and_a_port() {
        let is_one = |text: &str| text.parse::<EtcdAddress>().is_ok();
        for text in ["10.0.5.21:2379", "http://etcd-1.example.com:2379", "etcd:1"] {
            assert!(is_one(text), "{text}");
        }
        for text in [
            "10.0.5.21",
            "10.0.5.0/24:2379",
            "https://10.0.5.21:2379",
            "etcd:0",
            ":2379",
            "a b:1",
        ] {
            assert!(!is_one(text), "{text}");
        }
    }
}
