//! The authority of a cluster, and clients that follow the cluster from plain to TLS and back.
//!
//! In: the folder of the contract. Out: what clients trust, and connections. This module knows no protocol.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow};
use lurus_spec::plan::Tls;
use tokio::task::JoinHandle;
use tokio_rustls::rustls::ClientConfig;

use crate::contract::Clients;
use crate::files::sorted_entries;
use crate::http::{Client, TrustedCas};

/// The authority of the cluster. It is read for each connection, because it may be replaced.
#[derive(Clone)]
pub struct ClusterCa {
    directory: PathBuf,
    /// Members still speak TLS for a while after a description without it has removed the file.
    last: Arc<Mutex<Option<Vec<u8>>>>,
}

impl ClusterCa {
    pub fn new(directory: &Path) -> Self {
        Self {
            directory: directory.to_owned(),
            last: Arc::default(),
        }
    }

    /// Its certificates, from the files of any member: in the folder of a host, or else in the folder itself.
    pub(crate) fn pem(&self) -> Result<Vec<u8>> {
        let folders = sorted_entries(&self.directory)?.into_iter();
        let found = folders
            .chain([self.directory.clone()])
            .filter_map(|folder| sorted_entries(&folder.join("provided").join(Tls::FOLDER)).ok())
            .flatten()
            .find_map(|member| std::fs::read(member.join("ca.crt")).ok());
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        *last = found.or(last.take());
        last.clone().with_context(|| {
            format!(
                "no member in {} has a ca.crt: run `cargo xtask secrets`",
                self.directory.display()
            )
        })
    }

    pub(crate) fn config(&self) -> Result<ClientConfig> {
        Ok(TrustedCas::from_pem(&self.pem()?)?.config())
    }

    /// A client for HTTP. With TLS, the certificate must name the address.
    pub(crate) fn http(&self, address: SocketAddr, tls: bool) -> Result<Client> {
        match tls {
            true => Client::secure(
                address,
                &address.ip().to_string(),
                &TrustedCas::from_pem(&self.pem()?)?,
            ),
            false => Ok(Client::plaintext(address)),
        }
    }
}

/// How a client connects to a store.
pub(crate) trait ConnectionMode: Clone + Send + Sync + 'static {
    type Link: Send + 'static;

    fn is_tls(&self) -> bool;

    /// The way to the same store in another contract.
    fn described(&self, clients: Clients) -> Option<Self>;

    fn open(self) -> impl Future<Output = Result<Self::Link>> + Send;
}

/// The connection of a writer. A contract is ahead of its cluster during a rollout, so it uses TLS if any contract that it has seen
/// says so and the store serves it, and speaks plain only if one of them says that.
pub(crate) struct AdaptiveConnection<W: ConnectionMode> {
    trust: ClusterCa,
    plaintext: Option<W>,
    secure: Option<W>,
    link: Option<W::Link>,
    is_tls: bool,
    /// An attempt with TLS beside the plain connection, so that writes do not wait for it.
    tls_attempt: Option<JoinHandle<Result<W::Link>>>,
    polled_at: Instant,
}

/// The time between two looks at the contract.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl<W: ConnectionMode> AdaptiveConnection<W> {
    pub(crate) fn new(transport: W, trust: &ClusterCa) -> Self {
        Self {
            trust: trust.clone(),
            plaintext: Some(transport.clone()).filter(|transport| !transport.is_tls()),
            secure: Some(transport).filter(W::is_tls),
            link: None,
            is_tls: false,
            tls_attempt: None,
            polled_at: Instant::now(),
        }
    }

    /// The connection that was kept, or a new one.
    pub(crate) async fn take(&mut self) -> Result<W::Link> {
        if let Some(tried) = self
            .tls_attempt
            .take_if(|tls_attempt| tls_attempt.is_finished())
            && let Ok(link) = tried.await?
        {
            (self.link, self.is_tls) = (Some(link), true);
        }
        if self.polled_at.elapsed() >= POLL_INTERVAL {
            self.poll();
        }
        if let Some(link) = self.link.take() {
            return Ok(link);
        }
        // The kind that worked last comes first: the port of the other may be silent.
        let mut transports = [self.plaintext.clone(), self.secure.clone()];
        transports.rotate_left(usize::from(self.is_tls));
        let mut problem = anyhow!("there is no way");
        for transport in transports.into_iter().flatten() {
            let is_tls = transport.is_tls();
            match transport.open().await {
                Ok(link) => {
                    self.is_tls = is_tls;
                    return Ok(link);
                }
                Err(error) => problem = error,
            }
        }
        Err(problem)
    }

    /// Keeps a connection for the next write.
    pub(crate) fn keep(&mut self, link: W::Link) {
        self.link = Some(link);
    }

    /// Whether it knows both kinds, so that a new connection may succeed where the old one cannot.
    pub(crate) fn has_both_modes(&self) -> bool {
        self.plaintext.is_some() && self.secure.is_some()
    }

    fn poll(&mut self) {
        self.polled_at = Instant::now();
        let known = self.plaintext.as_ref().or(self.secure.as_ref());
        // The file is missing for a moment while it is generated.
        let text = std::fs::read(self.trust.directory.join("clients.json")).unwrap_or_default();
        let clients = serde_json::from_slice(&text).ok();
        if let Some(transport) = known
            .zip(clients)
            .and_then(|(transport, now)| transport.described(now))
        {
            match transport.is_tls() {
                true => self.secure.get_or_insert(transport),
                false => self.plaintext.get_or_insert(transport),
            };
        }
        if !self.is_tls && self.link.is_some() && self.tls_attempt.is_none() {
            self.tls_attempt = self
                .secure
                .clone()
                .map(|transport| tokio::spawn(transport.open()));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

    use super::*;

    /// Whether it is TLS, and whether the store serves that.
    #[derive(Clone)]
    struct TlsOption(bool, Arc<AtomicBool>);

    impl ConnectionMode for TlsOption {
        type Link = bool;

        fn is_tls(&self) -> bool {
            self.0
        }

        fn described(&self, clients: Clients) -> Option<Self> {
            Some(Self(clients.redis.first()?.tls, Arc::clone(&self.1)))
        }

        async fn open(self) -> Result<bool> {
            anyhow::ensure!(!self.0 || self.1.load(Relaxed), "refused");
            Ok(self.0)
        }
    }

    #[tokio::test]
    async fn a_writer_follows_its_store_and_never_speaks_plain_unasked() {
        let folder = tempfile::tempdir().unwrap();
        let (trust, served) = (
            ClusterCa::new(folder.path()),
            Arc::new(AtomicBool::new(false)),
        );
        let [mut plain, mut secure] = [false, true]
            .map(|tls| AdaptiveConnection::new(TlsOption(tls, Arc::clone(&served)), &trust));
        assert!(secure.take().await.is_err());
        let contract = r#"{"cluster": "a", "redis": [{"component": "b", "address": "127.0.0.1:1", "password_env": "C", "tls": true}]}"#;
        std::fs::write(folder.path().join("clients.json"), contract).unwrap();
        plain.keep(false);
        for serves in [false, true] {
            served.store(serves, Relaxed);
            plain.poll();
            tokio::task::yield_now().await;
            assert_eq!(plain.take().await.unwrap(), serves);
            plain.keep(serves);
        }
        served.store(false, Relaxed);
        plain.link = None;
        assert!(!plain.take().await.unwrap());
    }
}
