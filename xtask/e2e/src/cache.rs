//! Tests a single Redis: writes a key and reads it back. The server has no replica, so nothing else is tested.
//!
//! In: an entry of the contract. Out: whether the key could be read.

use std::time::Duration;

use anyhow::{Result, ensure};
use redis::{
    AsyncTypedCommands as _, ConnectionAddr, ConnectionInfo, IntoConnectionInfo as _,
    TlsCertificates,
};

use crate::contract::{self, LocalAddress};
use crate::tls::ClusterCa;

/// A server and its password.
pub(crate) struct Cache {
    pub(crate) entry: contract::Redis,
    pub(crate) password: String,
    pub(crate) trust: ClusterCa,
}

const KEY: &str = "lurus-e2e:cache";

impl Cache {
    pub(crate) async fn exercise(&self) -> Result<()> {
        let info = connection_info(self.entry.address, self.entry.tls, None, &self.password)?;
        let client = client(info, &self.trust)?;
        let work = async {
            let mut connection = client.get_multiplexed_async_connection().await?;
            connection.set(KEY, "kept").await?;
            let read = connection.get(KEY).await?;
            ensure!(
                read.as_deref() == Some("kept"),
                "{KEY} is {read:?} after it was written"
            );
            Ok(())
        };
        tokio::time::timeout(Duration::from_secs(5), work).await?
    }
}

/// How to log in to a server; without a user, as its default user.
pub(crate) fn connection_info(
    address: LocalAddress,
    tls: bool,
    user: Option<&str>,
    password: &str,
) -> Result<ConnectionInfo> {
    let mut settings = redis::RedisConnectionInfo::default().set_password(password);
    if let Some(user) = user {
        settings = settings.set_username(user);
    }
    let socket = address.socket();
    let (host, port) = (socket.ip().to_string(), socket.port());
    let server = match tls {
        true => ConnectionAddr::TcpTls {
            host,
            port,
            insecure: false,
            tls_params: None,
        },
        false => ConnectionAddr::Tcp(host, port),
    };
    Ok(server.into_connection_info()?.set_redis_settings(settings))
}

/// A client for one server.
pub(crate) fn client(info: ConnectionInfo, trust: &ClusterCa) -> Result<redis::Client> {
    Ok(match matches!(info.addr(), ConnectionAddr::TcpTls { .. }) {
        true => redis::Client::build_with_tls(info, certificates(trust)?)?,
        false => redis::Client::open(info)?,
    })
}

pub(crate) fn certificates(trust: &ClusterCa) -> Result<TlsCertificates> {
    Ok(TlsCertificates {
        client_tls: None,
        root_cert: Some(trust.pem()?),
    })
}
