//! The program that runs on a host: clients of the services, at the place of the host's own applications.
//!
//! In: one [`Ask`] per line on standard input. Out: one [`Reply`] per line on standard output. The program ends when its input
//! ends. It does not know the purpose of a request. [`Agent`] is the other side of the pipe.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout};

use super::program::Program;
use super::webhook::{self, Inbox};
use crate::compose::Inside;
use crate::contract::{AddressedMember, Clients};
use crate::drill::read;
use crate::env_file::EnvFile;
use crate::ledger::Answer;
use crate::service::{self, Hazard, Service, Writer};

/// A request to an agent. `place` is the index of a service in the list of services.
#[derive(Debug, Serialize, Deserialize)]
pub enum Ask {
    /// List its lanes, as [`Listed`].
    Lanes,
    /// Write number `id` on a lane once. Returns an [`Answer`].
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
    /// Try to connect to each address. Returns [`Door`]s in the same order.
    Knock(Vec<SocketAddr>),
    /// Listen for notifications from now on, and return those since the last request.
    Notifications,
}

/// The requested value, or the reason why it could not be produced.
#[derive(Debug, Serialize, Deserialize)]
enum Reply {
    Value(Value),
    Failed(String),
}

/// A lane in the list of an agent.
#[derive(Debug, Serialize, Deserialize)]
pub struct Listed {
    pub place: usize,
    pub key: String,
    pub title: String,
    pub pace: Duration,
}

/// The result of a connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Door {
    /// The connection was accepted.
    Open,
    /// The host refused the connection: no program listens on the port, and the packet filter lets the packet through.
    Refused,
    /// No answer.
    Silent,
}

// The options of an agent. They have no help texts, because only the test calls agents.
#[derive(clap::Parser)]
pub(crate) struct Options {
    // The host's name, which distinguishes its writes from those of others.
    #[arg(long)]
    host: String,
    // The addresses of the host. A lane that uses only one address runs on the host with this address.
    #[arg(long)]
    own: Vec<IpAddr>,
    // The address for requests from outside.
    #[arg(long)]
    through: Option<IpAddr>,
    // Whether the host is outside of the cluster, so that it only reaches public ports.
    #[arg(long)]
    outside: bool,
    #[arg(long)]
    cluster: String,
    #[arg(long)]
    clients: PathBuf,
    #[arg(long)]
    env_file: PathBuf,
}

/// The time limit for one write. It is shorter than that of the lane, so that the agent reports the timeout.
const WRITE: Duration = Duration::from_secs(4);

/// The time limit for a connection attempt. A lost first packet is sent again after a second.
const KNOCK: Duration = Duration::from_millis(2500);

/// The time limit for answers other than writes. Such an answer may include everything that a lane wrote.
const REPLY: Duration = Duration::from_secs(60);

/// The factor by which writes are slower than on one engine: each goes through the pipe of its own agent, and every host has
/// agents.
const PACE: u32 = 8;

/// Answers requests until the input ends. An error in an answer is part of that answer.
pub(crate) async fn run(options: Options) -> Result<ExitCode> {
    let text = read(&options.clients)?;
    let mut clients = Clients::parse(&text, &options.cluster)?;
    if let Some(through) = options.through {
        clients.come_in_through(through);
    }
    // Packet filters let other hosts reach the replicas only if a member reads from them.
    for postgres in &mut clients.postgres {
        let is_own = |member: &AddressedMember| options.own.contains(&member.address.socket().ip());
        if postgres.read.iter().any(is_own) {
            postgres.read.retain(is_own);
        }
    }
    let secrets = EnvFile::parse(&read(&options.env_file)?)?;
    let directory = options.clients.parent().unwrap_or(Path::new(""));
    let mut host_clients = HostClients {
        services: service::services(&clients, &secrets, directory, &options.host)?,
        options,
        writers: BTreeMap::new(),
        inbox: None,
    };
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    let mut out = tokio::io::stdout();
    while let Some(line) = lines.next_line().await? {
        let ask = serde_json::from_str(&line).context("unknown request")?;
        let reply = match host_clients.answer(ask).await {
            Ok(value) => Reply::Value(value),
            Err(error) => Reply::Failed(format!("{error:#}")),
        };
        let mut line = serde_json::to_string(&reply)?;
        line.push('\n');
        out.write_all(line.as_bytes()).await?;
        out.flush().await?;
    }
    Ok(ExitCode::SUCCESS)
}

struct HostClients {
    services: Vec<Service>,
    options: Options,
    writers: BTreeMap<(usize, String), Writer>,
    inbox: Option<Inbox>,
}

/// An agent has no access to containers; it reaches members only over the network.
struct NoContainers;

impl Inside for NoContainers {
    async fn exec(&self, service: &str, _command: &[String]) -> Result<String> {
        bail!("cannot query {service}: an agent does not run commands in containers")
    }
}

impl HostClients {
    async fn answer(&mut self, ask: Ask) -> Result<Value> {
        Ok(match ask {
            Ask::Lanes => {
                let mut listed = Vec::new();
                for place in 0..self.services.len() {
                    let offers = self.offers(place).await?.into_iter();
                    listed.extend(offers.map(|offer| Listed {
                        place,
                        pace: offer.writer.pace() * PACE,
                        key: offer.key,
                        title: offer.title,
                    }));
                }
                json!(listed)
            }
            Ask::Write { place, key, id } => {
                let lane = (place, key);
                if !self.writers.contains_key(&lane) {
                    let offers = self.offers(place).await?.into_iter();
                    self.writers
                        .extend(offers.map(|offer| ((place, offer.key), offer.writer)));
                }
                let writer = self.writers.get_mut(&lane).context("unknown lane")?;
                match tokio::time::timeout(WRITE, writer.write(id)).await {
                    Ok(answer) => json!(answer?),
                    Err(_) => bail!("no answer within {} s", WRITE.as_secs()),
                }
            }
            Ask::Exercise(place) => {
                let steps = self.service(place)?.exercise().await.into_iter();
                let fault = |outcome: Result<()>| outcome.err().map(|why| format!("{why:#}"));
                let steps = steps.map(|(title, outcome)| (title, fault(outcome)));
                json!(steps.collect::<Vec<_>>())
            }
            Ask::Whole(place) => {
                self.service(place)?.whole(&NoContainers).await?;
                Value::Null
            }
            Ask::Leader(place) => json!(self.service(place)?.leader(&NoContainers).await?),
            Ask::Roles(place) => match self.service(place)?.placed() {
                Ok(service) => json!(service.masters_at().await?),
                Err(_) => json!([]),
            },
            Ask::GiveBack { place, roles } => {
                let service = self.service(place)?.placed()?;
                service.give_back(&roles).await?;
                Value::Null
            }
            Ask::ReadBack { place, key, last } => {
                json!(self.service(place)?.read_back(&key, last).await?)
            }
            Ask::Notifications => {
                if self.inbox.is_none() {
                    self.inbox =
                        Some(Inbox::listen((self.options.own[0], webhook::PORT).into()).await?);
                }
                json!(self.inbox.as_ref().map(Inbox::take))
            }
            Ask::Knock(addresses) => {
                let doors = addresses.into_iter().map(knock);
                json!(futures_util::future::join_all(doors).await)
            }
        })
    }

    fn service(&self, place: usize) -> Result<&Service> {
        self.services.get(place).context("unknown service")
    }

    /// The lanes of a service whose client runs on this host.
    async fn offers(&self, place: usize) -> Result<Vec<service::Offer>> {
        let service = self.service(place)?;
        let outside = matches!(service, Service::Https(_));
        if outside != self.options.outside {
            return Ok(Vec::new());
        }
        let mut offers = service.lanes(Hazard::Killed).await?;
        if let Service::Postgres(postgres) = service {
            offers.extend(postgres.reconnecting_lanes(Hazard::Killed));
        }
        if !outside {
            let own = &self.options.own;
            offers.retain(|offer| offer.door.is_none_or(|door| own.contains(&door.ip())));
        }
        Ok(offers)
    }
}

async fn knock(address: SocketAddr) -> Door {
    match tokio::time::timeout(KNOCK, tokio::net::TcpStream::connect(address)).await {
        Ok(Ok(_)) => Door::Open,
        Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionRefused => Door::Refused,
        Ok(Err(_)) | Err(_) => Door::Silent,
    }
}

/// The information for starting an agent.
#[derive(Clone, Debug)]
pub struct Post {
    pub program: Program,
    /// The host that it runs on.
    pub host: String,
    /// The command line on that host.
    pub words: Vec<String>,
}

/// A running agent, seen from the driver. It ends when its input is closed.
pub struct Agent {
    _child: Child,
    asks: ChildStdin,
    replies: Lines<BufReader<ChildStdout>>,
    /// Whether a request was given up before its reply came.
    is_late: bool,
}

impl Agent {
    pub fn start(post: &Post) -> Result<Self> {
        let words: Vec<&str> = post.words.iter().map(String::as_str).collect();
        let mut command = post.program.command(&post.host, &words);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true);
        let mut child = command
            .spawn()
            .with_context(|| format!("cannot start an agent on {}", post.host))?;
        let asks = child.stdin.take().context("the agent has no input")?;
        let replies = child.stdout.take().context("the agent has no output")?;
        Ok(Self {
            _child: child,
            asks,
            replies: BufReader::new(replies).lines(),
            is_late: false,
        })
    }

    /// Sends one request. The outer error means that the agent can no longer be used. The inner one is its answer.
    pub async fn ask<T: DeserializeOwned>(&mut self, ask: &Ask) -> Result<Result<T>> {
        if self.is_late {
            self.replies.next_line().await?;
        }
        self.is_late = true;
        let mut line = serde_json::to_string(ask)?;
        line.push('\n');
        self.asks.write_all(line.as_bytes()).await?;
        self.asks.flush().await?;
        let Ok(reply) = tokio::time::timeout(REPLY, self.replies.next_line()).await else {
            bail!("the agent did not answer within {} s", REPLY.as_secs());
        };
        let reply = reply?.context("the agent has ended")?;
        self.is_late = false;
        Ok(match serde_json::from_str(&reply)? {
            Reply::Value(value) => serde_json::from_value(value).map_err(Into::into),
            Reply::Failed(why) => Err(anyhow!(why)),
        })
    }
}

/// Starts an agent for one request.
pub(crate) async fn ask<T: DeserializeOwned>(post: &Post, ask: &Ask) -> Result<T> {
    let mut agent = Agent::start(post)?;
    agent
        .ask(ask)
        .await
        .and_then(|answer| answer)
        .with_context(|| format!("on {}", post.host))
}

/// A lane on another host.
pub struct Remote {
    pub post: Post,
    pub listed: Listed,
    pub agent: Option<Agent>,
}

/// The pause between two attempts to start an agent on a host that is down.
const GONE: Duration = Duration::from_secs(1);

impl Remote {
    pub async fn write(&mut self, id: u64) -> Result<Answer> {
        let (place, key) = (self.listed.place, self.listed.key.clone());
        let ask = Ask::Write { place, key, id };
        // It outlives a write that times out: on a busy machine, a new one would time out while it starts.
        let agent = match &mut self.agent {
            Some(agent) => agent,
            none => none.insert(Agent::start(&self.post)?),
        };
        match agent.ask(&ask).await {
            Ok(answer) => answer,
            Err(error) => {
                self.agent = None;
                tokio::time::sleep(GONE).await;
                Err(error)
            }
        }
    }
}
