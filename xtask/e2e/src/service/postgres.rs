//! Tests PostgreSQL behind balancers with numbered rows. Each address that applications connect to has one lane. This is a
//! connection pool if there is one, and otherwise the balancer in front of the primary.
//!
//! In: an entry of the contract, and the connection strings of applications. Out: rows written and read with the application's
//! role, and the state of replication as Patroni or each member reports it. A committed row counts as acknowledged in synchronous
//! mode, and otherwise only if no member is killed.

mod connection_limits;
mod endpoints;
mod migration;
mod replication;

use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use tokio_postgres::config::SslMode;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Config, NoTls};
use tokio_postgres_rustls::MakeRustlsConnect;

use self::endpoints::{member_label, with_local_address};
use self::replication::{Cluster, ClusterMember, check_healthy, follower, leader};
use super::{AlertCase, Cause, CheckResult, FailureMode, LaneSpec, Victim};
use crate::compose::{ContainerExec, Project};
use crate::contract::{self, AddressedMember, Clients, LocalAddress};
use crate::ledger::WriteResult;
use crate::tls::{AdaptiveConnection, ClusterCa, ConnectionMode};
use crate::wait::{self, INTERVAL};

pub struct Postgres {
    pub(super) entry: contract::Postgres,
    pub(super) password: String,
    pub(super) writer: String,
    pub(super) trust: ClusterCa,
    /// The connection pools of applications.
    pub(super) pool: Vec<AddressedMember>,
    /// The connection strings of applications for the database that the test writes to.
    pub(super) dsns: Vec<Config>,
    /// The connection strings for other databases.
    pub(super) other_dsns: Vec<Config>,
}

/// A client for one address that leads to the primary. It works like an application.
pub struct Writer {
    lane: String,
    answer: WriteResult,
    reconnects: bool,
    client: AdaptiveConnection<Endpoint>,
}

/// One address of a component, with the settings for it.
#[derive(Clone)]
struct Endpoint {
    component: String,
    config: Config,
    trust: ClusterCa,
}

/// The time limit for the connection of a lane. A statement has the time limit of the lane.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The time limit for a connection or a statement outside of the lanes.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(20);

/// The time limit until a row appears on a replica, including the balancer's checks.
const REPLICATION_TIMEOUT: Duration = Duration::from_secs(20);

/// Prints the ID of the process that replays WAL on a replica.
const REPLAY_PID_QUERY: &str =
    "COPY (SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup') TO STDOUT";

/// Prints the role and the state of a member, in Patroni's words.
const ROLE_QUERY: &str = "COPY (SELECT CASE WHEN pg_is_in_recovery() THEN 'replica' ELSE 'leader' END, \
    CASE WHEN pg_is_in_recovery() THEN coalesce((SELECT status FROM pg_stat_wal_receiver), 'following nobody') \
    ELSE 'running' END) TO STDOUT";

/// The replication lag that triggers the alert.
const ALERT_LAG: Duration = Duration::from_secs(30);

/// Ends the key of a lane that opens a new connection for each write.
pub(crate) const RECONNECTING_SUFFIX: &str = ", reconnecting";

/// The lane of the first use.
const EXERCISE_LANE: &str = "exercise";

/// The table has no key, so that duplicate rows are noticed.
const CREATE_TABLE: &str =
    "CREATE TABLE IF NOT EXISTS lurus_e2e (lane text NOT NULL, id bigint NOT NULL)";

const INSERT: &str = "INSERT INTO lurus_e2e (lane, id) VALUES ($1, $2)";

const SELECT: &str = "SELECT id FROM lurus_e2e WHERE lane = $1 ORDER BY id";

impl Postgres {
    pub async fn exercise(&self) -> Vec<CheckResult> {
        let entry = &self.entry;
        let (component, role) = (&entry.component, &entry.role);
        let mut steps = Vec::new();
        if !self.pool.is_empty()
            && let Some((dsn, member)) = self.dsn_for(&entry.write)
        {
            let title = format!(
                "{component}: a migration with its own DSN keeps its session through {} and creates the table",
                member.service
            );
            let config = with_local_address(dsn, member.address);
            steps.push((title, migration::migrate(&config, &self.trust).await));
        }
        let direct = entry.write.iter();
        let direct = direct.map(|member| (member, "reads", self.config(member.address)));
        let how = match self.pool_dsn() {
            Some(_) => "reads with the DSN of applications",
            None => "reads",
        };
        let pooled = self.pool_configs().into_iter();
        let pooled = pooled.map(|(member, config)| (member, how, config));
        let connections: Vec<_> = direct.chain(pooled).collect();
        for (id, (member, how, config)) in (1..).zip(&connections) {
            let through = member_label(member);
            let title = format!("{component}: {role} writes and {how} through {through}");
            steps.push((title, self.write_once(config, id).await));
        }
        let source = match entry.members.len() {
            1 => "the only member",
            _ => "a replica",
        };
        for member in &entry.read {
            let through = member_label(member);
            let title = format!("{component}: {role} reads from {source} through {through}");
            let what = "the rows are on a replica";
            let probe = async || self.read_replica(member.address, connections.len()).await;
            steps.push((
                title,
                wait::until(what, REPLICATION_TIMEOUT, INTERVAL, probe).await,
            ));
        }
        steps
    }

    pub fn lanes(&self, failure_mode: FailureMode) -> Vec<LaneSpec> {
        let connections = self.connections().into_iter();
        connections
            .map(|(member, config)| self.lane_spec(member, config, failure_mode, false))
            .collect()
    }

    /// They bypass the pool, whose open connections would hide a server that accepts no new ones.
    pub fn reconnecting_lanes(&self, failure_mode: FailureMode) -> Vec<LaneSpec> {
        let balancers = self.entry.write.iter();
        balancers
            .map(|member| self.lane_spec(member, self.config(member.address), failure_mode, true))
            .collect()
    }

    fn lane_spec(
        &self,
        member: &AddressedMember,
        config: Config,
        failure_mode: FailureMode,
        reconnects: bool,
    ) -> LaneSpec {
        let answer = match failure_mode {
            FailureMode::Killed if !self.entry.synchronous => WriteResult::Unconfirmed,
            FailureMode::Killed | FailureMode::Stopped => WriteResult::Acknowledged,
        };
        let suffix = if reconnects { RECONNECTING_SUFFIX } else { "" };
        let key = format!("{}{suffix}", member.address);
        let entry_point = Endpoint {
            component: self.entry.component.clone(),
            config,
            trust: self.trust.clone(),
        };
        LaneSpec {
            title: format!(
                "{} through {}{suffix}",
                entry_point.component,
                member_label(member)
            ),
            address: Some(member.address.socket()),
            writer: super::Writer::Postgres(Writer {
                lane: self.lane_name(&key),
                answer,
                reconnects,
                client: AdaptiveConnection::new(entry_point, &self.trust),
            }),
            key,
        }
    }

    pub async fn leader(&self, inside: &impl ContainerExec) -> Result<Victim> {
        let cluster = self.cluster(inside).await?;
        let name = leader(&cluster)?;
        let mut members = self.entry.members.iter();
        let member = members.find(|member| member.name() == name);
        let member = member.with_context(|| format!("the contract has no member named {name}"))?;
        let connections = self.connections().into_iter();
        Ok(Victim {
            service: member.service.clone(),
            role: format!("leader of {}", self.entry.component),
            lanes: connections
                .map(|(way, _)| way.address.to_string())
                .collect(),
        })
    }

    pub async fn follower(&self, project: &Project) -> Result<Option<Victim>> {
        let cluster = self.cluster(project).await?;
        let name = follower(&cluster);
        let mut members = self.entry.members.iter();
        let member = members.find(|member| Some(member.name()) == name);
        let role = format!("replica of {}", self.entry.component);
        Ok(member.map(|member| Victim::unused_member(&member.service, role)))
    }

    /// The alert for a replica that stops replaying WAL while clients write to the primary.
    pub async fn alert_case(&self, project: &Project) -> Result<Option<AlertCase>> {
        let Some(victim) = self.follower(project).await? else {
            return Ok(None);
        };
        // This stops the replaying process with a signal, because Patroni resumes a replay that was paused with SQL.
        let signal = |name: &str| {
            let script = format!(r#"kill -{name} "$("$@")""#);
            let shell = ["sh".to_owned(), "-c".to_owned(), script, "sh".to_owned()];
            let sql = self.entry.sql.iter().cloned();
            let args = shell.into_iter().chain(sql);
            args.chain([REPLAY_PID_QUERY.to_owned()]).collect()
        };
        Ok(Some(AlertCase {
            alert: "PostgresReplicationLag",
            cause: Cause::Command {
                service: victim.service,
                description: "stops replaying WAL",
                command: signal("STOP"),
                undo: signal("CONT"),
            },
            onset_delay: ALERT_LAG,
        }))
    }

    pub async fn check_healthy(&self, inside: &impl ContainerExec) -> Result<()> {
        let members = self.entry.members.iter();
        let names: Vec<_> = members.map(contract::Member::name).collect();
        check_healthy(&self.cluster(inside).await?, &names, self.entry.synchronous)
    }

    pub async fn read_back(&self, lane: &str) -> Result<Vec<u64>> {
        let connections = self.connections();
        let (_, config) = connections
            .first()
            .context("the contract has no write address")?;
        let client = connect(config, &self.trust).await?;
        select(&client, &self.lane_name(lane)).await
    }

    /// The name of a lane in the table.
    fn lane_name(&self, key: &str) -> String {
        format!("{} {key}", self.writer)
    }

    /// Writes row `id` of the first use and reads it back.
    async fn write_once(&self, config: &Config, id: i64) -> Result<()> {
        let client = connect(config, &self.trust).await?;
        ensure!(
            !is_in_recovery(&client).await?,
            "a replica answers where the primary is expected"
        );
        if self.entry.synchronous && self.entry.members.len() > 1 {
            let standby = query_text(&client, "SHOW synchronous_standby_names").await?;
            ensure!(
                !standby.is_empty(),
                "no standby is synchronous, so an acknowledged row could be lost"
            );
            let commit = query_text(&client, "SHOW synchronous_commit").await?;
            ensure!(
                matches!(commit.as_str(), "on" | "remote_apply" | "remote_write"),
                "synchronous_commit is {commit} for {}, so a commit does not wait for the standby",
                self.entry.role
            );
        }
        with_timeout(client.batch_execute(CREATE_TABLE))
            .await
            .context("cannot create the table")?;
        with_timeout(
            client.execute_typed(INSERT, &[(&EXERCISE_LANE, Type::TEXT), (&id, Type::INT8)]),
        )
        .await?;
        let found = select(&client, EXERCISE_LANE).await?;
        ensure!(
            found.contains(&id.unsigned_abs()),
            "row {id} is missing after its commit"
        );
        Ok(())
    }

    /// Checks that the rows of the first use are on a replica.
    async fn read_replica(&self, address: LocalAddress, written: usize) -> Result<()> {
        let client = connect(&self.config(address), &self.trust).await?;
        ensure!(
            is_in_recovery(&client).await? || self.entry.members.len() == 1,
            "the primary answers where a replica is expected"
        );
        let found = select(&client, EXERCISE_LANE).await?.len();
        ensure!(found == written, "found {found} of {written} rows");
        Ok(())
    }

    /// The role and the state of every member.
    async fn cluster(&self, inside: &impl ContainerExec) -> Result<Cluster> {
        let mut members = self.entry.members.iter();
        if members.any(|member| member.status.is_empty()) {
            self.member_views(inside).await
        } else {
            self.patroni_view(inside).await
        }
    }

    /// Patroni's list of members, from the first member that answers.
    async fn patroni_view(&self, inside: &impl ContainerExec) -> Result<Cluster> {
        let mut problem = None;
        for member in &self.entry.members {
            match inside.exec(&member.service, &member.status).await {
                Ok(text) => {
                    return serde_json::from_str(&text)
                        .context("cannot read the answer of Patroni");
                }
                Err(error) => problem = Some(error),
            }
        }
        Err(problem.unwrap_or_else(|| anyhow!("the contract has no members")))
            .context("no member reports the state of the cluster")
    }

    /// The role and the state that each member reports itself.
    async fn member_views(&self, inside: &impl ContainerExec) -> Result<Cluster> {
        let mut members = Vec::new();
        for member in &self.entry.members {
            let command = [self.entry.sql.as_slice(), &[ROLE_QUERY.to_owned()]].concat();
            let answer = inside.exec(&member.service, &command).await?;
            let (role, state) = answer
                .trim()
                .split_once('\t')
                .with_context(|| format!("{} answers `{}`", member.service, answer.trim()))?;
            members.push(ClusterMember {
                name: member.name().to_owned(),
                role: role.to_owned(),
                state: state.to_owned(),
            });
        }
        Ok(Cluster { members })
    }
}

impl Writer {
    pub async fn write(&mut self, id: u64) -> Result<WriteResult> {
        let client = self.client.take().await?;
        let id = i64::try_from(id)?;
        // The client is kept only after an answer: a connection that failed or hung is not used again.
        client
            .execute_typed(INSERT, &[(&self.lane, Type::TEXT), (&id, Type::INT8)])
            .await?;
        if !self.reconnects {
            self.client.keep(client);
        }
        Ok(self.answer)
    }
}

impl ConnectionMode for Endpoint {
    type Link = Client;

    fn is_tls(&self) -> bool {
        self.config.get_ssl_mode() != SslMode::Disable
    }

    fn described(&self, clients: Clients) -> Option<Self> {
        let mut entries = clients.postgres.iter();
        let entry = entries.find(|entry| entry.component == self.component)?;
        let mut door = self.clone();
        door.config.ssl_mode(endpoints::tls_mode(entry));
        Some(door)
    }

    async fn open(self) -> Result<Client> {
        connect_within(CONNECT_TIMEOUT, &self.config, &self.trust).await
    }
}

/// Connects for a check that is made only once, and must not fail because the machine is busy.
async fn connect(config: &Config, trust: &ClusterCa) -> Result<Client> {
    connect_within(STATEMENT_TIMEOUT, config, trust).await
}

/// Connects. The connection ends with its client, which also gets its error, from the statement that failed.
async fn connect_within(limit: Duration, config: &Config, trust: &ClusterCa) -> Result<Client> {
    let connected = tokio::time::timeout(limit, async {
        if config.get_ssl_mode() == SslMode::Disable {
            let (client, connection) = config.connect(NoTls).await?;
            tokio::spawn(connection);
            return Ok(client);
        }
        let (client, connection) = config
            .connect(MakeRustlsConnect::new(trust.config()?))
            .await?;
        tokio::spawn(connection);
        Ok(client)
    });
    connected
        .await
        .map_err(|_| anyhow!("no connection within {} s", limit.as_secs()))?
}

async fn select(client: &Client, lane: &str) -> Result<Vec<u64>> {
    let rows = with_timeout(client.query_typed(SELECT, &[(&lane, Type::TEXT)])).await?;
    rows.iter()
        .map(|row| Ok(u64::try_from(row.try_get::<_, i64>(0)?)?))
        .collect()
}

async fn is_in_recovery(client: &Client) -> Result<bool> {
    let row = with_timeout(client.query_typed_one("SELECT pg_is_in_recovery()", &[])).await?;
    Ok(row.try_get(0)?)
}

async fn query_text(client: &Client, statement: &str) -> Result<String> {
    let row = with_timeout(client.query_typed_one(statement, &[])).await?;
    Ok(row.try_get(0)?)
}

async fn with_timeout<T>(
    statement: impl Future<Output = Result<T, tokio_postgres::Error>>,
) -> Result<T> {
    match tokio::time::timeout(STATEMENT_TIMEOUT, statement).await {
        Ok(answer) => Ok(answer?),
        Err(_) => bail!(
            "a statement got no answer within {} s",
            STATEMENT_TIMEOUT.as_secs()
        ),
    }
}
