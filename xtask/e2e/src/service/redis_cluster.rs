//! Tests Redis Cluster with numbered keys. Each shard has one lane, because the loss of a master only stops its shard.
//!
//! In: an entry of the contract. Out: keys written and read with a cluster client, and the state of the cluster as each node
//! reports it. A key counts as acknowledged when a replica has confirmed it.
//!
//! `WAIT` only covers writes of its own connection, but the cluster client would send it to every master. So `SET` and `WAIT` are
//! sent as one pipeline, routed by the slot of the key: the client sends a pipeline as a whole over one connection, and repeats
//! it as a whole after a redirection or a broken connection.

mod view;

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use redis::aio::MultiplexedConnection;
use redis::cluster::ClusterClient;
use redis::cluster_async::ClusterConnection;
use redis::cluster_routing::{Route, SingleNodeRoutingInfo, SlotAddr};
use redis::{AsyncConnectionConfig, AsyncTypedCommands as _, ConnectionInfo, Value};

use self::view::{Node, SLOTS, check_healthy, parse_nodes};
use super::{AlertCase, Cause, CheckResult, LaneSpec, Victim};
use crate::cache::{self, connection_info};
use crate::contract::{self, AddressedMember, Clients};
use crate::ledger::WriteResult;
use crate::tls::{AdaptiveConnection, ClusterCa, ConnectionMode};
use crate::wait;

#[derive(Clone)]
pub struct RedisCluster {
    pub(super) entry: contract::RedisCluster,
    pub(super) password: String,
    pub(super) writer: String,
    pub(super) trust: ClusterCa,
}

/// A client that writes to one shard, with its own cluster client.
pub struct Writer {
    connection: AdaptiveConnection<RedisCluster>,
    writer: String,
    tag: String,
}

/// The time limit for connecting to one node.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The time limit for one answer of a node, including the wait for a replica.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The time limit for the cluster client, including redirections and reconnections.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);

/// The time limit for a replica's confirmation, in milliseconds.
const REPLICA_ACK_TIMEOUT_MS: u32 = 500;

/// The time limit for a planned failover to a replica.
const FAILBACK_TIMEOUT: Duration = Duration::from_secs(15);

/// The number of keys that are read back at once.
const READ_BATCH_SIZE: u64 = 500;

impl RedisCluster {
    pub async fn exercise(&self) -> Vec<CheckResult> {
        let component = &self.entry.component;
        let title = format!("{component}: a cluster client writes and reads in every shard");
        vec![(title, self.set_and_get().await)]
    }

    pub async fn lanes(&self) -> Result<Vec<LaneSpec>> {
        let mut lane_specs = Vec::new();
        for node in self.masters().await? {
            let (first, last) = node.slots[0];
            let tag = hash_tag(first, last)?;
            lane_specs.push(LaneSpec {
                title: format!("{} slots {first}-{last}", self.entry.component),
                address: None,
                writer: super::Writer::RedisCluster(Writer {
                    connection: AdaptiveConnection::new(self.clone(), &self.trust),
                    writer: self.writer.clone(),
                    tag: tag.clone(),
                }),
                key: tag,
            });
        }
        Ok(lane_specs)
    }

    pub async fn leader(&self) -> Result<Victim> {
        let masters = self.masters().await?;
        let master = masters.first().context("no master holds slots")?;
        let member = self.member_at(master.address);
        let member =
            member.with_context(|| format!("the contract has no member at {}", master.address))?;
        let (first, last) = master.slots[0];
        Ok(Victim {
            service: member.service.clone(),
            role: format!("master of {}", self.entry.component),
            lanes: vec![hash_tag(first, last)?],
        })
    }

    pub async fn follower(&self) -> Result<Option<Victim>> {
        let masters = self.masters().await?;
        let leads = |address| masters.iter().any(|master| master.address == address);
        let mut members = self.entry.members.iter();
        let member = members.find(|member| !leads(member.address.socket()));
        let role = format!("replica of {}", self.entry.component);
        Ok(member.map(|member| Victim::unused_member(&member.service, role)))
    }

    /// The alert for the loss of a majority of masters. They stop at the same moment, so that no replica can take over. If only
    /// one shard is lost, the cluster still serves the others.
    pub async fn alert_case(&self) -> Result<Option<AlertCase>> {
        let masters = self.master_addresses().await?;
        let max = masters.iter().take(masters.len() / 2 + 1);
        let members = max.filter_map(|address| self.member_at(*address));
        Ok(Some(AlertCase {
            alert: "RedisClusterDown",
            cause: Cause::Stopped(members.map(|member| member.service.clone()).collect()),
            onset_delay: Duration::ZERO,
        }))
    }

    /// The addresses of the masters, in the order of their slots.
    pub async fn master_addresses(&self) -> Result<Vec<SocketAddr>> {
        let masters = self.masters().await?.into_iter();
        Ok(masters.map(|node| node.address).collect())
    }

    /// Makes the members at these addresses masters again if they are replicas now. An operator does this after a failure,
    /// because masters that are all on one host would be lost together.
    pub async fn restore_masters(&self, masters: &[SocketAddr]) -> Result<()> {
        for address in masters {
            let now = self.master_addresses().await?;
            if let Some(member) = self.member_at(*address)
                && !now.contains(address)
            {
                let mut node = self.node(member).await?;
                command(&mut node, ["CLUSTER", "FAILOVER"]).await?;
            }
        }
        let what = "the masters are back at their members";
        wait::until(
            what,
            FAILBACK_TIMEOUT,
            Duration::from_millis(200),
            async || {
                let now = self.master_addresses().await?;
                let missing = masters.iter().filter(|address| !now.contains(address));
                ensure!(missing.count() == 0, "masters are at {now:?}");
                Ok(())
            },
        )
        .await
    }

    pub async fn check_healthy(&self) -> Result<()> {
        for member in &self.entry.members {
            let name = member.name();
            let node = self.node(member).await;
            let mut node = node.with_context(|| format!("{name} does not answer"))?;
            let info = command(&mut node, ["CLUSTER", "INFO"]).await?;
            let nodes = command(&mut node, ["CLUSTER", "NODES"]).await?;
            let replication = command(&mut node, ["INFO", "replication"]).await?;
            let answers = [info.as_str(), &nodes, &replication];
            check_healthy(answers, self.entry.members.len(), self.entry.replicas)
                .with_context(|| format!("as reported by {name}"))?;
        }
        Ok(())
    }

    pub async fn read_back(&self, tag: &str, last: u64) -> Result<Vec<u64>> {
        let mut connection = self.client()?.get_async_connection().await?;
        let mut found = Vec::new();
        let mut first = 1;
        while first <= last {
            let ids: Vec<u64> = (first..=last.min(first + READ_BATCH_SIZE - 1)).collect();
            let mut pipeline = redis::pipe();
            for id in &ids {
                pipeline.get(key(&self.writer, tag, *id));
            }
            let values: Vec<Option<u64>> = pipeline.query_async(&mut connection).await?;
            // A key with another value was not written by this lane, so it does not count as found.
            let stored = ids.into_iter().zip(values);
            let stored = stored.filter(|(id, value)| *value == Some(*id));
            found.extend(stored.map(|(id, _)| id));
            first += READ_BATCH_SIZE;
        }
        Ok(found)
    }

    /// Writes and reads one key in each shard.
    async fn set_and_get(&self) -> Result<()> {
        let mut connection = self.client()?.get_async_connection().await?;
        for node in self.masters().await? {
            let (first, last) = node.slots[0];
            let key = format!("lurus-e2e:exercise:{{{}}}", hash_tag(first, last)?);
            connection.set(&key, "written").await?;
            let value = connection.get(&key).await?;
            ensure!(
                value.as_deref() == Some("written"),
                "{key} reads {value:?} after it was written"
            );
        }
        Ok(())
    }

    /// The masters that hold slots, in the order of their slots.
    async fn masters(&self) -> Result<Vec<Node>> {
        let mut masters = self.nodes().await?;
        masters.retain(|node| !node.slots.is_empty());
        masters.sort_by(|one, other| one.slots.cmp(&other.slots));
        Ok(masters)
    }

    /// All nodes, as reported by the first member that answers.
    async fn nodes(&self) -> Result<Vec<Node>> {
        let mut problem = None;
        for member in &self.entry.members {
            let answer = match self.node(member).await {
                Ok(mut node) => command(&mut node, ["CLUSTER", "NODES"]).await,
                Err(error) => Err(error),
            };
            match answer {
                Ok(text) => return parse_nodes(&text),
                Err(error) => problem = Some(error),
            }
        }
        Err(problem.unwrap_or_else(|| anyhow::anyhow!("the contract has no members")))
            .context("no member reports the state of the cluster")
    }

    fn client(&self) -> Result<ClusterClient> {
        let members = self.entry.members.iter();
        let nodes = members.map(|member| self.connection_info(member));
        let nodes: Vec<ConnectionInfo> = nodes.collect::<Result<_>>()?;
        let builder = ClusterClient::builder(nodes)
            .connection_timeout(CONNECT_TIMEOUT)
            .response_timeout(RESPONSE_TIMEOUT)
            .overall_response_timeout(Some(CLIENT_TIMEOUT));
        Ok(match self.entry.tls {
            true => builder.certs(cache::certificates(&self.trust)?).build()?,
            false => builder.build()?,
        })
    }

    async fn node(&self, member: &AddressedMember) -> Result<MultiplexedConnection> {
        let client = cache::client(self.connection_info(member)?, &self.trust)?;
        let config = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(CONNECT_TIMEOUT))
            .set_response_timeout(Some(RESPONSE_TIMEOUT));
        Ok(client
            .get_multiplexed_async_connection_with_config(&config)
            .await?)
    }

    fn connection_info(&self, member: &AddressedMember) -> Result<ConnectionInfo> {
        connection_info(
            member.address,
            self.entry.tls,
            self.entry.user.as_deref(),
            &self.password,
        )
    }

    fn member_at(&self, address: SocketAddr) -> Option<&AddressedMember> {
        let mut members = self.entry.members.iter();
        members.find(|member| member.address.socket() == address)
    }
}

impl ConnectionMode for RedisCluster {
    type Link = ClusterConnection;

    fn is_tls(&self) -> bool {
        self.entry.tls
    }

    fn described(&self, clients: Clients) -> Option<Self> {
        let mut entries = clients.redis_cluster.into_iter();
        let entry = entries.find(|entry| entry.component == self.entry.component)?;
        Some(Self {
            entry,
            ..self.clone()
        })
    }

    async fn open(self) -> Result<ClusterConnection> {
        Ok(self.client()?.get_async_connection().await?)
    }
}

impl Writer {
    pub async fn write(&mut self, id: u64) -> Result<WriteResult> {
        // The connection is kept only after an answer. Otherwise the client would keep sending requests to a node that is gone
        // without closing its connections.
        let mut connection = self.connection.take().await?;
        let key = key(&self.writer, &self.tag, id);
        let route = Route::with_key(&key, SlotAddr::Master);
        let mut pipeline = redis::pipe();
        pipeline
            .set(&key, id)
            .cmd("WAIT")
            .arg(1)
            .arg(REPLICA_ACK_TIMEOUT_MS);
        let values = connection
            .route_pipeline(pipeline, 0, 2, SingleNodeRoutingInfo::SpecificNode(route))
            .await?;
        self.connection.keep(connection);
        match values.as_slice() {
            [Value::Okay, Value::Int(0)] => Ok(WriteResult::Unconfirmed),
            [Value::Okay, Value::Int(1..)] => Ok(WriteResult::Acknowledged),
            other => bail!("SET and WAIT were answered {other:?}"),
        }
    }
}

fn key(writer: &str, tag: &str, id: u64) -> String {
    format!("lurus-e2e:{writer}:{{{tag}}}:{id}")
}

/// A hash tag whose slot is in the range, so that all keys of a lane are in one shard.
fn hash_tag(first: u16, last: u16) -> Result<String> {
    let slots = (first..=last).filter_map(redis::cluster_routing::Slot::new);
    let routes = slots.map(|slot| Route::with_slot(slot, SlotAddr::Master));
    let routes: Vec<Route> = routes.collect();
    (0..100 * u32::from(SLOTS))
        .map(|number| format!("shard-{number}"))
        .find(|tag| routes.contains(&Route::with_key(tag, SlotAddr::Master)))
        .with_context(|| format!("no hash tag was found for slots {first} to {last}"))
}

async fn command(node: &mut MultiplexedConnection, args: [&str; 2]) -> Result<String> {
    let mut command = redis::Cmd::new();
    for word in args {
        command.arg(word);
    }
    Ok(command.query_async(node).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_lies_in_its_range() {
        for (first, last) in [(0, 5460), (5461, 10922), (10923, 16383), (42, 42)] {
            let tag = hash_tag(first, last).unwrap();
            let route = Route::with_key(key("e2e", &tag, 7), SlotAddr::Master);
            let inside = (first..=last).any(|slot| Route::new(slot, SlotAddr::Master) == route);
            assert!(inside, "{tag} is outside of {first}-{last}");
        }
    }
}
