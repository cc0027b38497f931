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
use crate::files::sorted;
use crate::http::{Authority, Client};

/// The authority of the cluster. It is read for each connection, because it may be replaced.
#[derive(Clone)]
pub struct Trust {
    directory: PathBuf,
    /// Members still speak TLS for a while after a description without it has removed the file.
    last: Arc<Mutex<Option<Vec<u8>>>>,
}

impl Trust {
    pub fn new(directory: &Path) -> Self {
        Self {
            directory: directory.to_owned(),
            last: Arc::default(),
        }
    }

    /// Its certificates, from the files of any member: in the folder of a host, or else in the folder itself.
    pub(crate) fn pem(&self) -> Result<Vec<u8>> {
        let folders = sorted(&self.directory)?.into_iter();
        let found = folders
            .chain([self.directory.clone()])
            .filter_map(|folder| sorted(&folder.join("provided").join(Tls::FOLDER)).ok())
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
        Ok(Authority::of(&self.pem()?)?.config())
    }

    /// A client for HTTP. With TLS, the certificate must name the address.
    pub(crate) fn http(&self, address: SocketAddr, tls: bool) -> Result<Client> {
        match tls {
            true => Client::secure(
                address,
                &address.ip().to_string(),
                &Authority::of(&self.pem()?)?,
            ),
            false => Ok(Client::plain(address)),
        }
    }
}

/// How a client connects to a store.
pub(crate) trait Way: Clone + Send + Sync + 'static {
    type Link: Send + 'static;

    fn is_tls(&self) -> bool;

    /// The way to the same store in another contract.
    fn described(&self, clients: Clients) -> Option<Self>;

    fn open(self) -> impl Future<Output = Result<Self::Link>> + Send;
}

/// The connection of a writer. A contract is ahead of its cluster during a rollout, so it uses TLS if any contract that it has seen
/// says so and the store serves it, and speaks plain only if one of them says that.
pub(crate) struct Following<W: Way> {
    trust: Trust,
    plain: Option<W>,
    secure: Option<W>,
    link: Option<W::Link>,
    is_tls: bool,
    /// An attempt with TLS beside the plain connection, so that writes do not wait for it.
    trying: Option<JoinHandle<Result<W::Link>>>,
    looked: Instant,
}

/// The time between two looks at the contract.
const LOOK: Duration = Duration::from_secs(1);

impl<W: Way> Following<W> {
    pub(crate) fn new(way: W, trust: &Trust) -> Self {
        Self {
            trust: trust.clone(),
            plain: Some(way.clone()).filter(|way| !way.is_tls()),
            secure: Some(way).filter(W::is_tls),
            link: None,
            is_tls: false,
            trying: None,
            looked: Instant::now(),
        }
    }

    /// The connection that was kept, or a new one.
    pub(crate) async fn take(&mut self) -> Result<W::Link> {
        if let Some(tried) = self.trying.take_if(|trying| trying.is_finished())
            && let Ok(link) = tried.await?
        {
            (self.link, self.is_tls) = (Some(link), true);
        }
        if self.looked.elapsed() >= LOOK {
            self.look();
        }
        if let Some(link) = self.link.take() {
            return Ok(link);
        }
        // The kind that worked last comes first: the port of the other may be silent.
        let mut ways = [self.plain.clone(), self.secure.clone()];
        ways.rotate_left(usize::from(self.is_tls));
        let mut problem = anyhow!("there is no way");
        for way in ways.into_iter().flatten() {
            let is_tls = way.is_tls();
            match way.open().await {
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
    pub(crate) fn has_choice(&self) -> bool {
        self.plain.is_some() && self.secure.is_some()
    }

    fn look(&mut self) {
        self.looked = Instant::now();
        let known = self.plain.as_ref().or(self.secure.as_ref());
        // The file is missing for a moment while it is generated.
        let text = std::fs::read(self.trust.directory.join("clients.json")).unwrap_or_default();
        let clients = serde_json::from_slice(&text).ok();
        if let Some(way) = known.zip(clients).and_then(|(way, now)| way.described(now)) {
            match way.is_tls() {
                true => self.secure.get_or_insert(way),
                false => self.plain.get_or_insert(way),
            };
        }
        if !self.is_tls && self.link.is_some() && self.trying.is_none() {
            self.trying = self.secure.clone().map(|way| tokio::spawn(way.open()));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

    use super::*;

    /// Whether it is TLS, and whether the store serves that.
    #[derive(Clone)]
    struct Door(bool, Arc<AtomicBool>);

    impl Way for Door {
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
        let (trust, served) = (Trust::new(folder.path()), Arc::new(AtomicBool::new(false)));
        let [mut plain, mut secure] =
            [false, true].map(|tls| Following::new(Door(tls, Arc::clone(&served)), &trust));
        assert!(secure.take().await.is_err());
        let contract = r#"{"cluster": "a", "redis": [{"component": "b", "address": "127.0.0.1:1", "password_env": "C", "tls": true}]}"#;
        std::fs::write(folder.path().join("clients.json"), contract).unwrap();
        plain.keep(false);
        for serves in [false, true] {
            served.store(serves, Relaxed);
            plain.look();
            tokio::task::yield_now().await;
            assert_eq!(plain.take().await.unwrap(), serves);
            plain.keep(serves);
        }
        served.store(false, Relaxed);
        plain.link = None;
        assert!(!plain.take().await.unwrap());
    }
}
