//! The services that the test can write to and whose members it can kill. Each protocol has a module with the same structure.
//!
//! In: entries of the contract. Out: [`Service`]s that can be used once, name the member whose loss has the largest effect,
//! report when all members have joined, and read their writes back. They do not know time limits or each other.

mod etcd;
mod https;
mod jetstream;
pub(crate) mod postgres;
mod redis_cluster;

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};
use tokio_postgres::Config;

use crate::application;
use crate::compose::{ContainerExec, Project};
use crate::contract::Clients;
use crate::env_file::EnvFile;
use crate::ledger::WriteResult;
use crate::remote::RemoteLane;
use crate::tls::ClusterCa;

/// One component under test.
pub enum Service {
    Postgres(postgres::Postgres),
    RedisCluster(redis_cluster::RedisCluster),
    JetStream(jetstream::JetStream),
    Etcd(etcd::Etcd),
    Https(https::Https),
}

/// The client of one lane.
pub enum Writer {
    Postgres(postgres::Writer),
    RedisCluster(redis_cluster::Writer),
    JetStream(jetstream::Writer),
    Https(https::Writer),
    /// A client on another host.
    Remote(RemoteLane),
}

/// The time between two writes: short compared with the smallest time limit, but long enough that all writes can be read back at
/// once.
const WRITE_INTERVAL: Duration = Duration::from_millis(25);

/// A lane that a service offers.
pub struct LaneSpec {
    /// Its key, which is unique within the service.
    pub key: String,
    /// Its name in messages.
    pub title: String,
    /// The only address that it uses; `None` if its client knows several and chooses one.
    pub address: Option<SocketAddr>,
    pub writer: Writer,
}

/// The member whose loss currently has the largest effect.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Victim {
    /// Its service in the compose file.
    pub service: String,
    /// Its role, such as `leader of pg`.
    pub role: String,
    /// The lanes that get no answer until another member has taken over.
    pub lanes: Vec<String>,
}

impl Victim {
    /// A member whose loss leaves no lane without an answer.
    pub fn unused_member(service: &str, role: String) -> Self {
        Self {
            service: service.to_owned(),
            role,
            lanes: Vec::new(),
        }
    }
}

/// The way in which members go down while clients write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureMode {
    /// They are killed, and lose everything that only they have.
    Killed,
    /// They are stopped in order, so they can hand over their data.
    Stopped,
}

/// An alert, and how to cause it.
#[derive(Debug)]
pub struct AlertCase {
    /// Its name.
    pub alert: &'static str,
    pub cause: Cause,
    /// The time from the cause until the alert's condition holds.
    pub onset_delay: Duration,
}

/// A fault that lasts until it is undone.
#[derive(Debug, PartialEq, Eq)]
pub enum Cause {
    /// These services are killed.
    Stopped(Vec<String>),
    /// A command is run inside a service.
    Command {
        service: String,
        /// The effect of the command, printed after the name of the service.
        description: &'static str,
        command: Vec<String>,
        undo: Vec<String>,
    },
}

impl std::fmt::Display for Cause {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Stopped(services) => write!(formatter, "{} stopped", services.join(" and ")),
            Self::Command {
                service,
                description,
                ..
            } => write!(formatter, "{service} {description}"),
        }
    }
}

/// The title and the outcome of one check.
pub type CheckResult = (String, Result<()>);

/// The services of the contract, in its order. `directory` is the folder of the contract. `writer` distinguishes the writes of
/// this process from those of others on the same cluster.
pub fn services(
    clients: &Clients,
    secrets: &EnvFile,
    directory: &Path,
    writer: &str,
) -> Result<Vec<Service>> {
    let mut services = Vec::new();
    let trust = ClusterCa::new(directory);
    let dsns = application::postgres_connections(directory, secrets)?;
    for entry in &clients.postgres {
        let pools = clients.postgres_pool.iter();
        let pools = pools.filter(|pool| pool.to == entry.component);
        let pool = pools.flat_map(|pool| &pool.members).cloned().collect();
        let is_test_database = |config: &Config| config.get_dbname() == Some(&entry.database);
        let (dsns, other_dsns) = dsns.iter().cloned().partition(is_test_database);
        services.push(Service::Postgres(postgres::Postgres {
            entry: entry.clone(),
            password: secrets.get(&entry.password_env)?.to_owned(),
            writer: writer.to_owned(),
            trust: trust.clone(),
            pool,
            dsns,
            other_dsns,
        }));
    }
    for entry in &clients.redis_cluster {
        services.push(Service::RedisCluster(redis_cluster::RedisCluster {
            entry: entry.clone(),
            password: secrets.get(&entry.password_env)?.to_owned(),
            writer: writer.to_owned(),
            trust: trust.clone(),
        }));
    }
    for entry in &clients.jetstream {
        services.push(Service::JetStream(jetstream::JetStream {
            entry: entry.clone(),
            password: secrets.get(&entry.password_env)?.to_owned(),
            writer: writer.to_owned(),
            trust: trust.clone(),
        }));
    }
    for entry in &clients.etcd {
        let entry = entry.clone();
        services.push(Service::Etcd(etcd::Etcd { entry }));
    }
    for entry in &clients.https {
        services.push(Service::Https(https::Https::new(entry, directory)?));
    }
    Ok(services)
}

impl Service {
    /// The component's name in the description.
    pub fn component(&self) -> &str {
        match self {
            Self::Postgres(service) => &service.entry.component,
            Self::RedisCluster(service) => &service.entry.component,
            Self::JetStream(service) => &service.entry.component,
            Self::Etcd(service) => &service.entry.component,
            Self::Https(service) => &service.entry.component,
        }
    }

    /// The compose services of its members.
    pub fn members(&self) -> Vec<String> {
        fn names<M>(members: &[M], name: impl Fn(&M) -> &String) -> Vec<String> {
            members.iter().map(name).cloned().collect()
        }
        match self {
            Self::Postgres(service) => names(&service.entry.members, |member| &member.service),
            Self::RedisCluster(service) => names(&service.entry.members, |member| &member.service),
            Self::JetStream(service) => names(&service.entry.members, |member| &member.service),
            Self::Etcd(service) => names(&service.entry.members, |member| &member.service),
            Self::Https(service) => names(&service.entry.members, |member| &member.service),
        }
    }

    /// Checks that one client or application cannot disturb others.
    pub async fn check_isolation(&self) -> Vec<CheckResult> {
        match self {
            Self::Postgres(postgres) => postgres.check_pool_fairness().await.into_iter().collect(),
            Self::Https(https) => https.check_isolation().await,
            Self::RedisCluster(_) | Self::JetStream(_) | Self::Etcd(_) => Vec::new(),
        }
    }

    /// Uses the service once, as an application would.
    pub async fn exercise(&self) -> Vec<CheckResult> {
        match self {
            Self::Postgres(service) => service.exercise().await,
            Self::RedisCluster(service) => service.exercise().await,
            Self::JetStream(service) => service.exercise().await,
            Self::Etcd(_) => Vec::new(),
            Self::Https(service) => service.exercise().await,
        }
    }

    /// Opens a WebSocket at `at`, a host name and a path, through the edge.
    pub async fn check_websocket(&self, at: &str) -> Vec<CheckResult> {
        match self {
            Self::Https(service) => service.check_websocket(at).await,
            Self::Postgres(_) | Self::RedisCluster(_) | Self::JetStream(_) | Self::Etcd(_) => {
                Vec::new()
            }
        }
    }

    /// The lanes that write to the service.
    pub async fn lanes(&self, failure_mode: FailureMode) -> Result<Vec<LaneSpec>> {
        match self {
            Self::Postgres(service) => Ok(service.lanes(failure_mode)),
            Self::RedisCluster(service) => service.lanes().await,
            Self::JetStream(service) => Ok(service.lanes()),
            Self::Etcd(_) => Ok(Vec::new()),
            Self::Https(service) => service.lanes(),
        }
    }

    /// The member whose loss currently has the largest effect, if members have roles.
    pub async fn leader(&self, inside: &impl ContainerExec) -> Result<Option<Victim>> {
        match self {
            Self::Postgres(service) => service.leader(inside).await.map(Some),
            Self::RedisCluster(service) => service.leader().await.map(Some),
            Self::JetStream(service) => service.leader().await.map(Some),
            Self::Etcd(service) => service.leader(inside).await.map(Some),
            Self::Https(_) => Ok(None),
        }
    }

    /// A member that follows the leader and does not answer clients.
    pub async fn follower(&self, project: &Project) -> Result<Option<Victim>> {
        match self {
            Self::Postgres(service) => service.follower(project).await,
            Self::RedisCluster(service) => service.follower().await,
            Self::JetStream(service) => service.follower().await,
            Self::Etcd(_) | Self::Https(_) => Ok(None),
        }
    }

    /// The alert for a loss in this service, and how to cause it without losing acknowledged writes.
    pub async fn alert_case(&self, project: &Project) -> Result<Option<AlertCase>> {
        match self {
            Self::Postgres(service) => service.alert_case(project).await,
            Self::RedisCluster(service) => service.alert_case().await,
            Self::JetStream(service) => service.alert_case().await,
            Self::Etcd(_) => Ok(None),
            Self::Https(service) => Ok(service.alert_case(project.layout())),
        }
    }

    /// Whether every member has joined and is up to date. The error says what is missing.
    pub async fn check_healthy(&self, inside: &impl ContainerExec) -> Result<()> {
        match self {
            Self::Postgres(service) => service.check_healthy(inside).await,
            Self::RedisCluster(service) => service.check_healthy().await,
            Self::JetStream(service) => service.check_healthy().await,
            Self::Etcd(service) => service.check_healthy(inside).await,
            // A service without state only has to be healthy.
            Self::Https(_) => Ok(()),
        }
    }

    /// The numbers that lane `key` finds, of 1 to `last` that were attempted.
    pub async fn read_back(&self, key: &str, last: u64) -> Result<Vec<u64>> {
        match self {
            Self::Postgres(service) => service.read_back(key).await,
            Self::RedisCluster(service) => service.read_back(key, last).await,
            Self::JetStream(service) => service.read_back(key).await,
            Self::Etcd(_) | Self::Https(_) => Ok(Vec::new()),
        }
    }

    /// The service, if its roles belong to certain members: an operator moves them back after a failure, so that the next one
    /// does no more harm.
    pub fn with_fixed_roles(&self) -> Result<&redis_cluster::RedisCluster> {
        match self {
            Self::RedisCluster(service) => Ok(service),
            Self::Postgres(_) | Self::JetStream(_) | Self::Etcd(_) | Self::Https(_) => bail!(
                "the roles of {} cannot be moved by address",
                self.component()
            ),
        }
    }

    /// Whether its writes can be read back.
    pub fn is_durable(&self) -> bool {
        match self {
            Self::Postgres(_) | Self::RedisCluster(_) | Self::JetStream(_) => true,
            Self::Etcd(_) | Self::Https(_) => false,
        }
    }
}

impl Writer {
    /// Writes number `id` once. After an error, or if the future is dropped, it is unknown whether the service accepted the
    /// write. The next write reconnects if necessary.
    pub async fn write(&mut self, id: u64) -> Result<WriteResult> {
        match self {
            Self::Postgres(writer) => writer.write(id).await,
            Self::RedisCluster(writer) => writer.write(id).await,
            Self::JetStream(writer) => writer.write(id).await,
            Self::Https(writer) => writer.write().await,
            Self::Remote(writer) => writer.write(id).await,
        }
    }

    /// The time between two writes.
    pub fn interval(&self) -> Duration {
        match self {
            Self::Postgres(_) | Self::RedisCluster(_) | Self::JetStream(_) => WRITE_INTERVAL,
            Self::Https(_) => https::Writer::INTERVAL,
            Self::Remote(writer) => writer.listed.pace,
        }
    }
}
