//! Where the stores of a test are, and how to log in to them now.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use lurus_e2e::contract::Clients;
use lurus_e2e::env_file::EnvFile;
use lurus_e2e::service::{self, Service};
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Store {
    Postgres,
    Redis,
    Nats,
}

impl Store {
    pub(super) const ALL: [Self; 3] = [Self::Postgres, Self::Redis, Self::Nats];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Redis => "redis",
            Self::Nats => "nats",
        }
    }
}

/// The addresses of the stores. Users, database and stream have the same names in all clusters of `tests/cluster/hosts`.
#[derive(clap::Args)]
pub(super) struct Stores {
    /// The folder of the test
    folder: PathBuf,
    /// The `clients.json` of a cluster on this machine with all three stores, in place of their addresses
    #[arg(long)]
    contract: Option<PathBuf>,
    /// Addresses that lead to the primary. After a failure, the client takes the next one
    #[arg(long, value_delimiter = ',')]
    postgres: Vec<SocketAddr>,
    /// The name in PostgreSQL's certificate, if it does not have these addresses
    #[arg(long)]
    server_name: Option<String>,
    /// Plaintext addresses of members of Redis Cluster
    #[arg(long, value_delimiter = ',', requires = "redis_tls")]
    redis: Vec<SocketAddr>,
    /// Their addresses for TLS
    #[arg(long, value_delimiter = ',', requires = "redis")]
    redis_tls: Vec<SocketAddr>,
    /// Addresses of NATS servers
    #[arg(long, value_delimiter = ',')]
    nats: Vec<SocketAddr>,
}

/// The contents of the file `writes`.
#[derive(PartialEq, Eq)]
pub(super) struct WriteSettings {
    /// `None` means TLS if the store serves it.
    tls: Option<bool>,
    pub(super) phase: String,
}

/// One way to log in.
pub(super) struct Login {
    /// The text of an `.env`.
    pub(super) secrets: String,
    tls: bool,
    /// Whether it is plaintext although TLS is preferred, which is then tried again later.
    pub(super) is_fallback: bool,
}

impl Stores {
    pub(super) fn has(&self, store: Store) -> bool {
        self.contract.is_some() || !self.addresses(store, false).is_empty()
    }

    fn addresses(&self, store: Store, tls: bool) -> &[SocketAddr] {
        match store {
            Store::Postgres => &self.postgres,
            Store::Redis if tls => &self.redis_tls,
            Store::Redis => &self.redis,
            Store::Nats => &self.nats,
        }
    }

    pub(super) fn journal(&self) -> PathBuf {
        self.folder.join("confirmed")
    }

    pub(super) fn write_settings(&self) -> Option<WriteSettings> {
        let text = fs::read_to_string(self.folder.join("writes")).ok()?;
        let (how, phase) = text.trim().split_once(' ')?;
        Some(WriteSettings {
            tls: (how != "any").then_some(how == "tls"),
            phase: phase.to_owned(),
        })
    }

    /// Connecting a UDP socket sends nothing, and fails without a route.
    pub(super) fn has_route(&self) -> Result<()> {
        let mut addresses = self.postgres.iter().chain(&self.redis).chain(&self.nats);
        let Some(address) = addresses.next() else {
            return self
                .contract
                .as_ref()
                .map(drop)
                .context("no store is named");
        };
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        socket.connect(address).context("this host has no network")
    }

    /// What to try, in this order. During a rotation the `.env` may be ahead of the store, so the secrets that were accepted last
    /// come first.
    pub(super) fn logins(&self, accepted: Option<&str>) -> Vec<Login> {
        let clients = self.folder.join("clients");
        let current = fs::read_to_string(clients.join(".env")).ok();
        let mut all: Vec<&str> = accepted.into_iter().chain(current.as_deref()).collect();
        all.dedup();
        let kinds = match self.write_settings().and_then(|order| order.tls) {
            Some(tls) => vec![tls],
            None if clients.join("provided/tls.d/client/ca.crt").exists() => vec![true, false],
            None => vec![false],
        };
        let mut logins = Vec::new();
        for secrets in all {
            logins.extend(kinds.iter().map(|tls| Login {
                secrets: secrets.to_owned(),
                tls: *tls,
                is_fallback: kinds[0] != *tls,
            }));
        }
        logins
    }

    /// The store as the end-to-end test knows it. `round` chooses the address of PostgreSQL; the other clients know all members.
    pub(super) fn service(
        &self,
        store: Store,
        login: &Login,
        round: usize,
        writer: &str,
    ) -> Result<Service> {
        let (name, tls) = (store.name(), login.tls);
        let addresses = self.addresses(store, tls).iter();
        let members = addresses.map(|address| json!({"service": name, "address": address}));
        let members: Vec<Value> = members.collect();
        let contract = match store {
            _ if let Some(file) = &self.contract => {
                let mut all: Value = serde_json::from_slice(&fs::read(file)?)?;
                // The check of the replicas expects only the rows of a first use.
                all["postgres"][0]["read"] = json!([]);
                let key = ["postgres", "redis_cluster", "jetstream"][store as usize];
                json!({"cluster": "any", key: all[key]})
            }
            Store::Postgres => json!({"cluster": "any", "postgres": [{
                "component": name, "tls": tls, "server_name": self.server_name,
                "members": [], "write": [members[round % members.len()]],
                "role": "app", "password_env": "PG_APP_PASSWORD", "database": "app",
                "synchronous": false, "sql": [],
            }]}),
            Store::Redis => json!({"cluster": "any", "redis_cluster": [{
                "component": name, "tls": tls, "members": members,
                "password_env": "REDIS_PASSWORD", "replicas": 1,
            }]}),
            Store::Nats => json!({"cluster": "any", "jetstream": [{
                "component": name, "tls": tls, "members": members,
                "user": "app", "password_env": "NATS_APP_PASSWORD",
                "stream": "WRITES", "subject": "writes", "replicas": 3,
            }]}),
        };
        let contract: Clients = serde_json::from_value(contract)?;
        let secrets = EnvFile::parse(&login.secrets)?;
        let folder = self.folder.join("clients");
        let mut services = service::services(&contract, &secrets, &folder, writer)?;
        services.pop().context("the contract has one store")
    }
}
