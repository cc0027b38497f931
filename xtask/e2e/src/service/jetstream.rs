//! Tests NATS JetStream with numbered messages on one replicated stream, in one lane.
//!
//! In: an entry of the contract. Out: messages published and consumed as the application's user, and the state of the stream as
//! its leader reports it. A message counts as acknowledged when its publish is acknowledged, because then a majority of the
//! replicas has it.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use async_nats::jetstream;
use async_nats::jetstream::consumer::{AckPolicy, pull};
use async_nats::jetstream::stream::{ClusterInfo, Stream};
use async_nats::{ConnectOptions, ServerAddr};
use futures_util::StreamExt;

use super::{AlertCase, Cause, CheckResult, LaneSpec, Victim};
use crate::contract::{self, Clients};
use crate::ledger::WriteResult;
use crate::tls::{AdaptiveConnection, ClusterCa, ConnectionMode};
use crate::wait;

#[derive(Clone)]
pub struct JetStream {
    pub(super) entry: contract::JetStream,
    pub(super) password: String,
    pub(super) writer: String,
    pub(super) trust: ClusterCa,
}

/// A publisher that knows all servers and stays connected, like an application.
pub struct Writer {
    subject: String,
    lane: String,
    context: AdaptiveConnection<JetStream>,
}

/// The time limit for connecting to one server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The time limit for one acknowledgement or one answer of the API.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The time limit for the next message if the stream has more.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(10);

/// The pause between two requests for messages when no server answers.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The size of a message that fills a stream.
const FILLER_MESSAGE_BYTES: i64 = 4096;

/// The lane of the first use.
const EXERCISE_LANE: &str = "exercise";

/// The number of messages that the first use publishes.
const EXERCISE_MESSAGES: u64 = 3;

impl JetStream {
    pub async fn exercise(&self) -> Vec<CheckResult> {
        let (component, stream) = (&self.entry.component, &self.entry.stream);
        let title = format!(
            "{component}: messages are published to and consumed from {stream}, which has {} replicas",
            self.entry.replicas
        );
        vec![(title, self.publish_and_consume().await)]
    }

    pub fn lanes(&self) -> Vec<LaneSpec> {
        let stream = self.entry.stream.clone();
        let title = format!("{} stream {stream}", self.entry.component);
        vec![LaneSpec {
            title,
            address: None,
            writer: super::Writer::JetStream(self.writer(&stream)),
            key: stream,
        }]
    }

    pub async fn leader(&self) -> Result<Victim> {
        let name = self.cluster().await?.leader;
        let name = name.context("the stream has no leader")?;
        let mut members = self.entry.members.iter();
        let member = members.find(|member| member.name() == name);
        let member = member.with_context(|| format!("the contract has no member named {name}"))?;
        Ok(Victim {
            service: member.service.clone(),
            role: format!("leader of {}", self.entry.stream),
            lanes: vec![self.entry.stream.clone()],
        })
    }

    pub async fn follower(&self) -> Result<Option<Victim>> {
        let followers = self.cluster().await?.replicas;
        let mut members = self.entry.members.iter();
        let member = members.find(|member| followers.iter().any(|peer| peer.name == member.name()));
        let role = format!("follower of {}", self.entry.stream);
        Ok(member.map(|member| Victim::unused_member(&member.service, role)))
    }

    /// The alert for a stopped server that is not the leader.
    pub async fn alert_case(&self) -> Result<Option<AlertCase>> {
        Ok(self.follower().await?.map(|victim| AlertCase {
            alert: "NatsRoutesMissing",
            cause: Cause::Stopped(vec![victim.service]),
            onset_delay: Duration::ZERO,
        }))
    }

    pub async fn check_healthy(&self) -> Result<()> {
        // A standalone server has no peers to report.
        if self.entry.members.len() == 1 {
            return self.stream().await.map(drop);
        }
        check_healthy(&self.cluster().await?, self.entry.replicas)
    }

    pub async fn read_back(&self, lane: &str) -> Result<Vec<u64>> {
        let stream = self.stream().await?;
        let config = pull::OrderedConfig {
            filter_subject: self.entry.subject.clone(),
            ..Default::default()
        };
        let consumer = stream.create_consumer(config).await;
        let mut consumer = consumer.map_err(|error| anyhow!(error))?;
        let mut found = Vec::new();
        let info = consumer.info().await.map_err(|error| anyhow!(error))?;
        if info.num_pending == 0 {
            return Ok(found);
        }
        let mut messages = consumer.messages().await.map_err(|error| anyhow!(error))?;
        loop {
            let next = tokio::time::timeout(MESSAGE_TIMEOUT, messages.next()).await;
            let Ok(Some(message)) = next else {
                bail!(
                    "the stream holds more messages, but none came within {} s",
                    MESSAGE_TIMEOUT.as_secs()
                );
            };
            let message = message.map_err(|error| anyhow!(error))?;
            found.extend(parse(&self.lane_name(lane), &message.payload));
            if message.info().map_err(|error| anyhow!(error))?.pending == 0 {
                return Ok(found);
            }
        }
    }

    /// Publishes to many other subjects until the stream has nine tenths of what it may hold. Returns how many there are.
    pub async fn fill_stream(&self) -> Result<i64> {
        let capacity = self.stream().await?.cached_info().config.max_bytes;
        let subjects = capacity / 10 * 9 / FILLER_MESSAGE_BYTES;
        let context = self.clone().open().await?;
        let payload = "x".repeat(usize::try_from(FILLER_MESSAGE_BYTES)?);
        for first in (0..subjects).step_by(100) {
            let mut promises = Vec::new();
            for number in first..subjects.min(first + 100) {
                let subject = format!("{}.{number}", self.entry.subject);
                let promise = context.publish(subject, payload.clone().into()).await?;
                promises.push(promise.into_future());
            }
            futures_util::future::try_join_all(promises).await?;
        }
        Ok(subjects)
    }

    /// Publishes a few messages, and consumes and acknowledges each.
    async fn publish_and_consume(&self) -> Result<()> {
        let mut writer = self.writer(EXERCISE_LANE);
        for id in 1..=EXERCISE_MESSAGES {
            let write_result = writer.write(id).await;
            write_result.with_context(|| format!("message {id} is not acknowledged"))?;
        }
        let stream = self.stream().await?;
        let configured = stream.cached_info().config.num_replicas;
        ensure!(
            configured == self.entry.replicas,
            "the stream has {configured} replicas"
        );
        let config = pull::Config {
            ack_policy: AckPolicy::Explicit,
            filter_subject: self.entry.subject.clone(),
            ..Default::default()
        };
        let consumer = stream.create_consumer(config).await;
        let consumer = consumer.map_err(|error| anyhow!(error))?;
        let mut found = Vec::new();
        // A new consumer may not be available on every server yet. The server then answers 503.
        wait::until(
            "the messages",
            MESSAGE_TIMEOUT,
            RETRY_INTERVAL,
            async || {
                let batch = consumer.batch().max_messages(100);
                let batch = batch.expires(Duration::from_secs(2)).messages().await;
                let mut batch = batch.map_err(|error| anyhow!(error))?;
                while let Some(message) = batch.next().await {
                    let message = message.map_err(|error| anyhow!(error))?;
                    message.ack().await.map_err(|error| anyhow!(error))?;
                    found.extend(parse(&self.lane_name(EXERCISE_LANE), &message.payload));
                }
                ensure!(
                    found.len() >= (1..=EXERCISE_MESSAGES).count(),
                    "received {found:?}"
                );
                Ok(())
            },
        )
        .await?;
        ensure!(
            found == (1..=EXERCISE_MESSAGES).collect::<Vec<_>>(),
            "{EXERCISE_MESSAGES} messages were published, but {found:?} were consumed"
        );
        Ok(())
    }

    async fn cluster(&self) -> Result<ClusterInfo> {
        let cluster = self.stream().await?.cached_info().cluster.clone();
        cluster.context("the stream is not clustered")
    }

    async fn stream(&self) -> Result<Stream> {
        let context = self.clone().open().await?;
        let stream = context.get_stream(&self.entry.stream).await;
        stream.with_context(|| format!("stream {} cannot be found", self.entry.stream))
    }

    /// The name of a lane in its messages.
    fn lane_name(&self, key: &str) -> String {
        format!("{} {key}", self.writer)
    }

    fn writer(&self, lane: &str) -> Writer {
        Writer {
            subject: self.entry.subject.clone(),
            lane: self.lane_name(lane),
            context: AdaptiveConnection::new(self.clone(), &self.trust),
        }
    }
}

impl Writer {
    pub async fn write(&mut self, id: u64) -> Result<WriteResult> {
        let context = self.context.take().await?;
        // It reconnects by itself, but only in the way in which it began.
        if !self.context.has_both_modes() {
            self.context.keep(context.clone());
        }
        let payload = format!("{} {id}", self.lane);
        let subject = self.subject.clone();
        let promise = context.publish(subject, payload.into()).await?;
        let ack = promise.await?;
        self.context.keep(context);
        ensure!(
            !ack.duplicate,
            "the server treated message {id} as a duplicate"
        );
        Ok(WriteResult::Acknowledged)
    }
}

impl ConnectionMode for JetStream {
    type Link = jetstream::Context;

    fn is_tls(&self) -> bool {
        self.entry.tls
    }

    fn described(&self, clients: Clients) -> Option<Self> {
        let mut entries = clients.jetstream.into_iter();
        let entry = entries.find(|entry| entry.component == self.entry.component)?;
        Some(Self {
            entry,
            ..self.clone()
        })
    }

    /// Connects to any server of the contract that answers, and to no others.
    async fn open(self) -> Result<jetstream::Context> {
        let entry = self.entry;
        let members = entry.members.iter();
        let servers = members.map(|member| format!("nats://{}", member.address).parse());
        let servers: Result<Vec<ServerAddr>, _> = servers.collect();
        let mut options = ConnectOptions::with_user_and_password(entry.user, self.password);
        if entry.tls {
            options = options
                .require_tls(true)
                .tls_client_config(self.trust.config()?);
        }
        let client = options
            .name("lurus-e2e")
            .ignore_discovered_servers()
            .connection_timeout(CONNECT_TIMEOUT)
            // Pings detect a server that is gone without closing its connections.
            .ping_interval(Duration::from_secs(2))
            .connect(servers?)
            .await?;
        Ok(jetstream::ContextBuilder::new()
            .timeout(RESPONSE_TIMEOUT)
            .build(client))
    }
}

/// The number in a message of this lane.
fn parse(lane: &str, payload: &[u8]) -> Option<u64> {
    std::str::from_utf8(payload)
        .ok()?
        .strip_prefix(lane)?
        .strip_prefix(' ')?
        .parse()
        .ok()
}

/// Checks that the stream has a leader and all its followers are up to date.
fn check_healthy(cluster: &ClusterInfo, replicas: usize) -> Result<()> {
    ensure!(cluster.leader.is_some(), "the stream has no leader");
    let known = cluster.replicas.len() + 1;
    ensure!(
        known == replicas,
        "{known} of {replicas} replicas are known"
    );
    for peer in &cluster.replicas {
        ensure!(!peer.offline, "{} is offline", peer.name);
        ensure!(peer.current, "{} is not current", peer.name);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_stream_has_a_leader_and_current_followers() {
        let text = r#"{"name": "lurus-nats", "leader": "nats-2", "replicas": [
            {"name": "nats-1", "current": true, "active": 170000000}, {"name": "nats-3", "current": true, "active": 1}]}"#;
        let cluster = serde_json::from_str(text).unwrap();
        check_healthy(&cluster, 3).unwrap();
        let few = check_healthy(&cluster, 4).unwrap_err().to_string();
        assert_eq!(few, "3 of 4 replicas are known");
        for (from, to, shortfall) in [
            ("true", "false", "nats-1 is not current"),
            ("1}", r#"1, "offline": true}"#, "nats-3 is offline"),
            (r#""leader": "nats-2","#, "", "the stream has no leader"),
        ] {
            let cluster = serde_json::from_str(&text.replace(from, to)).unwrap();
            let why = check_healthy(&cluster, 3).unwrap_err();
            assert_eq!(why.to_string(), shortfall);
        }
    }

    #[test]
    fn only_payloads_of_the_lane_are_numbers() {
        assert_eq!(parse("ORDERS", b"ORDERS 17"), Some(17));
        for other in [&b"exercise 1"[..], b"ORDERS17", b"ORDERS x", b"\xff"] {
            assert_eq!(parse("ORDERS", other), None);
        }
    }
}
