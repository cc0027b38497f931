//! Connections from components to addresses outside the cluster.
//!
//! In: a name, an address or a network, as an author wrote it. Out: a declaration of the connection, so that firewalls
//! and network policies allow it. This module knows no product.

use crate::literal::{Cidr, DomainName, Ip, LiteralError, Name, Port, literal};
use crate::plan::{Egress, EgressNetwork, ExternalServer};

literal! {
    /// A destination outside the cluster: a DNS name, an address or a network.
    ///
    /// Good: `api.example.com`, `203.0.113.7`, `10.20.0.0/16`, `0.0.0.0/0` for everywhere.
    /// Bad: `https://api.example.com/v1`, `api.example.com:443`, `*.example.com`, `10.20.0.1/16`.
    ///
    /// Exists because it becomes part of the rules for outgoing connections.
    pub struct Whereabouts(check_external_host);
}

fn check_external_host(text: &str) -> Result<(), LiteralError> {
    let read: Result<ExternalHost, LiteralError> = text.parse();
    read.map(drop)
}

/// The parsed text of a [`Whereabouts`].
enum ExternalHost {
    Named(DomainName),
    Network(Cidr),
}

impl std::str::FromStr for ExternalHost {
    type Err = LiteralError;

    fn from_str(text: &str) -> Result<Self, LiteralError> {
        let what = "a destination outside the cluster";
        let refuse = |why: &str| Err(LiteralError::not_a(what, text, why));
        if let Ok(ip) = text.parse::<Ip>() {
            return Ok(Self::Network(Cidr::containing(ip, 32)));
        }
        if let Ok(name) = text.parse() {
            return Ok(Self::Named(name));
        }
        if text.contains("://") {
            return refuse("write the host alone, as in `api.example.com`");
        }
        if text.starts_with("*.") {
            return refuse("wildcards cannot be resolved; write `0.0.0.0/0` for everywhere");
        }
        if text.contains('/') {
            return match text.parse() {
                Ok(network) => Ok(Self::Network(network)),
                Err(error) => Err(error),
            };
        }
        refuse(
            "write a name such as `api.example.com`, a network such as `10.20.0.0/16`, or `0.0.0.0/0` for everywhere",
        )
    }
}

impl Whereabouts {
    /// Every address.
    pub(crate) fn everywhere() -> Self {
        Self("0.0.0.0/0".to_owned())
    }
}

/// Members of a group connect to a port outside the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutboundConnection {
    /// The group.
    pub group: Name,
    /// The destination.
    pub to: Whereabouts,
    /// The port of the destination.
    pub port: Port,
}

impl OutboundConnection {
    /// The connection, if its destination is a DNS name.
    pub(crate) fn egress(&self) -> Option<Egress> {
        match self.to.as_str().parse().ok()? {
            ExternalHost::Named(host) => Some(Egress {
                from: self.group.clone(),
                to: ExternalServer {
                    host,
                    port: self.port,
                },
            }),
            ExternalHost::Network(_) => None,
        }
    }

    /// The connection, if its destination is a network.
    pub(crate) fn egress_network(&self) -> Option<EgressNetwork> {
        match self.to.as_str().parse().ok()? {
            ExternalHost::Named(_) => None,
            ExternalHost::Network(to) => Some(EgressNetwork {
                from: self.group.clone(),
                to,
                port: self.port,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_a_name_or_a_network() {
        let call = |to: &str| OutboundConnection {
            group: "web".parse().unwrap(),
            to: to.parse().unwrap(),
            port: Port::constant(443),
        };
        let named = call("api.example.com");
        assert_eq!(
            named.egress().unwrap().to.to_string(),
            "api.example.com:443"
        );
        assert_eq!(named.egress_network(), None);
        for (said, network) in [
            ("203.0.113.7", "203.0.113.7/32"),
            ("10.20.0.0/16", "10.20.0.0/16"),
            ("0.0.0.0/0", "0.0.0.0/0"),
        ] {
            let call = call(said);
            assert_eq!(call.egress_network().unwrap().to.to_string(), network);
            assert_eq!(call.egress(), None);
        }
    }

    #[test]
    fn what_is_no_place_is_refused_with_what_to_write() {
        for (said, why) in [
            ("https://api.example.com/v1", "write the host alone"),
            ("*.example.com", "`0.0.0.0/0` for everywhere"),
            ("api.example.com:443", "write a name"),
            ("", "write a name"),
        ] {
            let error = said.parse::<Whereabouts>().unwrap_err().to_string();
            assert!(error.contains(why), "{said}: {error}");
        }
        assert!("10.20.0.1/16".parse::<Whereabouts>().is_err());
    }
}
