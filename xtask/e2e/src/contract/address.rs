//! The addresses that this driver may connect to.

use std::net::{IpAddr, SocketAddr};

use serde::Deserialize;

/// An address on the loopback interface or in a private network.
///
/// The driver kills members and sends a lot of requests, so other addresses are refused: `127.0.0.1:5000` and `10.0.1.31:7001`
/// are allowed, `203.0.113.9:5432` and `db.example.com:5432` are not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub struct LocalAddress(SocketAddr);

impl LocalAddress {
    pub fn socket(self) -> SocketAddr {
        self.0
    }

    /// The same port at another address of the cluster.
    pub fn with_ip(self, address: IpAddr) -> Self {
        Self(SocketAddr::new(address, self.0.port()))
    }
}

impl TryFrom<String> for LocalAddress {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let address: SocketAddr = text.parse().map_err(|_| {
            format!("`{text}` is not an address and a port, such as 127.0.0.1:5000")
        })?;
        let local = match address {
            SocketAddr::V4(v4) => v4.ip().is_loopback() || v4.ip().is_private(),
            SocketAddr::V6(v6) => v6.ip().is_loopback() || v6.ip().is_unique_local(),
        };
        if local {
            Ok(Self(address))
        } else {
            Err(format!(
                "`{text}` is neither a loopback nor a private address: the end-to-end test stays on this machine"
            ))
        }
    }
}

impl std::fmt::Display for LocalAddress {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(text: &str) -> String {
        LocalAddress::try_from(text.to_owned()).unwrap_err()
    }

    #[test]
    fn an_address_elsewhere_is_refused() {
        assert!(refusal("203.0.113.9:4222").contains("stays on this machine"));
        assert!(refusal("nats.example.com:4222").contains("not an address and a port"));
        assert!(LocalAddress::try_from("10.0.1.31:7001".to_owned()).is_ok());
    }
}
