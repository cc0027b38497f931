//! The program that runs on a host: clients of the services, at the place of the host's own applications.
//!
//! In: one [`AgentRequest`] per line on standard input. Out: one [`Reply`] per line on standard output. The program ends when its input
//! ends. It does not know the purpose of a request. [`Agent`] is the other side of the pipe.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

use super::webhook::{self, Inbox};
use crate::compose::ContainerExec;
use crate::contract::{AddressedMember, Clients};
use crate::env_file::EnvFile;
use crate::files::read;
use crate::remote::{AgentRequest, ListedLane, PortState, Reply};
use crate::service::{self, FailureMode, Service, Writer};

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
const WRITE_TIMEOUT: Duration = Duration::from_secs(4);

/// The time limit for a connection attempt. A lost first packet is sent again after a second.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(2500);

/// The factor by which writes are slower than on one engine: each goes through the pipe of its own agent, and every host has
/// agents.
const SLOWDOWN: u32 = 8;

/// Answers requests until the input ends. An error in an answer is part of that answer.
pub(crate) async fn run(options: Options) -> Result<ExitCode> {
    let text = read(&options.clients)?;
    let mut clients = Clients::parse(&text, &options.cluster)?;
    if let Some(through) = options.through {
        clients.connect_via(through);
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
        let request = serde_json::from_str(&line).context("unknown request")?;
        let reply = match host_clients.handle_request(request).await {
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

impl ContainerExec for NoContainers {
    async fn exec(&self, service: &str, _command: &[String]) -> Result<String> {
        bail!("cannot query {service}: an agent does not run commands in containers")
    }
}

impl HostClients {
    async fn handle_request(&mut self, request: AgentRequest) -> Result<Value> {
        Ok(match request {
            AgentRequest::Lanes => {
                let mut listed = Vec::new();
                for service_index in 0..self.services.len() {
                    let lane_specs = self.lane_specs(service_index).await?.into_iter();
                    listed.extend(lane_specs.map(|lane_spec| ListedLane {
                        place: service_index,
                        pace: lane_spec.writer.interval() * SLOWDOWN,
                        key: lane_spec.key,
                        title: lane_spec.title,
                    }));
                }
                json!(listed)
            }
            AgentRequest::Write {
                place: service_index,
                key,
                id,
            } => {
                let lane = (service_index, key);
                if !self.writers.contains_key(&lane) {
                    let lane_specs = self.lane_specs(service_index).await?.into_iter();
                    self.writers.extend(
                        lane_specs
                            .map(|lane_spec| ((service_index, lane_spec.key), lane_spec.writer)),
                    );
                }
                let writer = self.writers.get_mut(&lane).context("unknown lane")?;
                match tokio::time::timeout(WRITE_TIMEOUT, writer.write(id)).await {
                    Ok(answer) => json!(answer?),
                    Err(_) => bail!("no answer within {} s", WRITE_TIMEOUT.as_secs()),
                }
            }
            AgentRequest::Exercise(service_index) => {
                let steps = self.service(service_index)?.exercise().await.into_iter();
                let fault = |outcome: Result<()>| outcome.err().map(|why| format!("{why:#}"));
                let steps = steps.map(|(title, outcome)| (title, fault(outcome)));
                json!(steps.collect::<Vec<_>>())
            }
            AgentRequest::Whole(service_index) => {
                self.service(service_index)?
                    .check_healthy(&NoContainers)
                    .await?;
                Value::Null
            }
            AgentRequest::Leader(service_index) => {
                json!(self.service(service_index)?.leader(&NoContainers).await?)
            }
            AgentRequest::Roles(service_index) => {
                match self.service(service_index)?.with_fixed_roles() {
                    Ok(service) => json!(service.master_addresses().await?),
                    Err(_) => json!([]),
                }
            }
            AgentRequest::GiveBack {
                place: service_index,
                roles,
            } => {
                let service = self.service(service_index)?.with_fixed_roles()?;
                service.restore_masters(&roles).await?;
                Value::Null
            }
            AgentRequest::ReadBack {
                place: service_index,
                key,
                last,
            } => {
                json!(self.service(service_index)?.read_back(&key, last).await?)
            }
            AgentRequest::Notifications => {
                if self.inbox.is_none() {
                    self.inbox =
                        Some(Inbox::listen((self.options.own[0], webhook::PORT).into()).await?);
                }
                json!(self.inbox.as_ref().map(Inbox::take))
            }
            AgentRequest::Knock(addresses) => {
                let port_probes = addresses.into_iter().map(probe_port);
                json!(futures_util::future::join_all(port_probes).await)
            }
        })
    }

    fn service(&self, service_index: usize) -> Result<&Service> {
        self.services.get(service_index).context("unknown service")
    }

    /// The lanes of a service whose client runs on this host.
    async fn lane_specs(&self, service_index: usize) -> Result<Vec<service::LaneSpec>> {
        let service = self.service(service_index)?;
        let outside = matches!(service, Service::Https(_));
        if outside != self.options.outside {
            return Ok(Vec::new());
        }
        let mut lane_specs = service.lanes(FailureMode::Killed).await?;
        if let Service::Postgres(postgres) = service {
            lane_specs.extend(postgres.reconnecting_lanes(FailureMode::Killed));
        }
        if !outside {
            let own_addresses = &self.options.own;
            lane_specs.retain(|lane_spec| {
                lane_spec
                    .address
                    .is_none_or(|entry_point| own_addresses.contains(&entry_point.ip()))
            });
        }
        Ok(lane_specs)
    }
}

async fn probe_port(address: SocketAddr) -> PortState {
    match tokio::time::timeout(CONNECT_TIMEOUT, tokio::net::TcpStream::connect(address)).await {
        Ok(Ok(_)) => PortState::Open,
        Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
            PortState::Refused
        }
        Ok(Err(_)) | Err(_) => PortState::Silent,
    }
}
