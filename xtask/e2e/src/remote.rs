//! Asks the agent on a host, which has the clients there.

use std::net::SocketAddr;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout};

use crate::ledger::WriteResult;
use crate::provisioner::Provisioner;

/// A request to an agent. `place` is the index of a service in the list of services.
#[derive(Debug, Serialize, Deserialize)]
pub enum AgentRequest {
    /// List its lanes, as [`ListedLane`].
    Lanes,
    /// Write number `id` on a lane once. Returns an [`WriteResult`].
    Write { place: usize, key: String, id: u64 },
    /// Use a service once. Returns titles, each with its error if it failed.
    Exercise(usize),
    /// Check whether every member of a service that is queried over the network has joined.
    Whole(usize),
    /// Return the member of such a service whose loss has the largest effect.
    Leader(usize),
    /// Return the addresses of the roles that an operator moves back after a failure.
    Roles(usize),
    /// Move the roles back to these addresses.
    GiveBack {
        place: usize,
        roles: Vec<SocketAddr>,
    },
    /// Return the numbers that a lane of this host finds, of 1 to `last` that were attempted.
    ReadBack {
        place: usize,
        key: String,
        last: u64,
    },
    /// Try to connect to each address. Returns [`PortState`]s in the same order.
    Knock(Vec<SocketAddr>),
    /// Listen for notifications from now on, and return those since the last request.
    Notifications,
}

/// The requested value, or the reason why it could not be produced.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Reply {
    Value(Value),
    Failed(String),
}

/// A lane in the list of an agent.
#[derive(Debug, Serialize, Deserialize)]
pub struct ListedLane {
    pub place: usize,
    pub key: String,
    pub title: String,
    pub pace: Duration,
}

/// The result of a connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PortState {
    /// The connection was accepted.
    Open,
    /// The host refused the connection: no program listens on the port, and the packet filter lets the packet through.
    Refused,
    /// No answer.
    Silent,
}

/// The time limit for answers other than writes. Such an answer may include everything that a lane wrote.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// The information for starting an agent.
#[derive(Clone, Debug)]
pub struct AgentConfig {
    pub program: Provisioner,
    /// The host that it runs on.
    pub host: String,
    /// The command line on that host.
    pub argv: Vec<String>,
}

/// A running agent, seen from the driver. It ends when its input is closed.
pub struct Agent {
    _child: Child,
    stdin: ChildStdin,
    replies: Lines<BufReader<ChildStdout>>,
    /// Whether a request was given up before its reply came.
    has_pending_reply: bool,
}

impl Agent {
    pub fn start(agent_config: &AgentConfig) -> Result<Self> {
        let args: Vec<&str> = agent_config.argv.iter().map(String::as_str).collect();
        let mut command = agent_config.program.command(&agent_config.host, &args);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true);
        let mut child = command
            .spawn()
            .with_context(|| format!("cannot start an agent on {}", agent_config.host))?;
        let stdin = child.stdin.take().context("the agent has no input")?;
        let replies = child.stdout.take().context("the agent has no output")?;
        Ok(Self {
            _child: child,
            stdin,
            replies: BufReader::new(replies).lines(),
            has_pending_reply: false,
        })
    }

    /// Sends one request. The outer error means that the agent can no longer be used. The inner one is its answer.
    pub async fn request<T: DeserializeOwned>(
        &mut self,
        request: &AgentRequest,
    ) -> Result<Result<T>> {
        if self.has_pending_reply {
            self.replies.next_line().await?;
        }
        self.has_pending_reply = true;
        let mut line = serde_json::to_string(request)?;
        line.push('\n');
        self.stdin.write_all(line.as_bytes()).await?;
        self.stdin.flush().await?;
        let Ok(reply) = tokio::time::timeout(REPLY_TIMEOUT, self.replies.next_line()).await else {
            bail!(
                "the agent did not answer within {} s",
                REPLY_TIMEOUT.as_secs()
            );
        };
        let reply = reply?.context("the agent has ended")?;
        self.has_pending_reply = false;
        Ok(match serde_json::from_str(&reply)? {
            Reply::Value(value) => serde_json::from_value(value).map_err(Into::into),
            Reply::Failed(why) => Err(anyhow!(why)),
        })
    }
}

/// Starts an agent for one request.
pub(crate) async fn request_once<T: DeserializeOwned>(
    agent_config: &AgentConfig,
    request: &AgentRequest,
) -> Result<T> {
    let mut agent = Agent::start(agent_config)?;
    agent
        .request(request)
        .await
        .and_then(|answer| answer)
        .with_context(|| format!("on {}", agent_config.host))
}

/// A lane on another host.
pub struct RemoteLane {
    pub agent_config: AgentConfig,
    pub listed: ListedLane,
    pub agent: Option<Agent>,
}

/// The pause between two attempts to start an agent on a host that is down.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl RemoteLane {
    pub async fn write(&mut self, id: u64) -> Result<WriteResult> {
        let (service_index, key) = (self.listed.place, self.listed.key.clone());
        let request = AgentRequest::Write {
            place: service_index,
            key,
            id,
        };
        // It outlives a write that times out: on a busy machine, a new one would time out while it starts.
        let agent = match &mut self.agent {
            Some(agent) => agent,
            none => none.insert(Agent::start(&self.agent_config)?),
        };
        match agent.request(&request).await {
            Ok(answer) => answer,
            Err(error) => {
                self.agent = None;
                tokio::time::sleep(RETRY_INTERVAL).await;
                Err(error)
            }
        }
    }
}
