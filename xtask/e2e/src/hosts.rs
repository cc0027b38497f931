//! The steps of a run on real hosts: start the cluster by a rollout, use every service, check every port, change a
//! value by another rollout, then disconnect and kill one host after the other under load, and count the
//! results.
//!
//! In: a compiled cluster. Out: progress on standard error, tables and the count on standard output, and whether every check passed.
//! This module does not know how hosts are created: [`provisioner`] describes the program that does it.

pub(crate) mod agent;
mod change;
mod fault;
mod firewall;
mod injection;
mod partial;
mod rollout;
mod runbook;
mod site;
mod subset;
mod webhook;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use camino::{Utf8Path, Utf8PathBuf};
use clap::{Parser, ValueEnum as _};
use lurus_commands::tool::{Arguments, Files};
use lurus_spec::Compiled;
use lurus_spec::component::Cluster;
use lurus_spec::plan::{Plan, Platform as _};
use lurus_spec::targets::hosts::Hosts;

pub(crate) use self::change::keep_older_encryption;
use self::change::{Change, GeneratedCluster, prepare_upgrade, prepare_value_change};
use self::fault::Fault;
use self::injection::Failure;
use self::runbook::SshShell;
use self::site::{CLIENT_HOST, Site, host_argument};
use self::subset::ComponentSubset;
use crate::arguments::{ON_HOST_ARG, parse_trailing_args};
use crate::compose::{ContainerExec, Project, SkippedService};
use crate::contract::Clients;
use crate::env_file::EnvFile;
use crate::files::read;
use crate::images;
use crate::interrupt::interruptible;
use crate::lane::Lane;
use crate::local_test::Limits;
use crate::provisioner::{self, Provisioner};
use crate::remote::{self, AgentConfig, AgentRequest, ListedLane, RemoteLane};
use crate::results::Results;
use crate::service::postgres::RECONNECTING_SUFFIX;
use crate::service::{self, LaneSpec, Service, Victim, Writer};
use crate::wait::{self, INTERVAL};

/// Tests the files for hosts, each on a host of its own
#[derive(Parser)]
#[command(name = "cargo xtask e2e CLUSTER --hosts --")]
pub(crate) struct Options {
    #[command(flatten)]
    bounds: Limits,
    /// A service whose ports are not checked, because its substitute image does not have all of them; counted as left out
    #[arg(long, value_name = "SERVICE")]
    unseen: Vec<String>,
    /// Do not disconnect or kill hosts: only start, use and change the cluster
    #[arg(long)]
    no_faults: bool,
    /// Disconnect and kill only this host; may be repeated [default: every host]
    #[arg(long, value_name = "HOST", conflicts_with = "no_faults")]
    lose: Vec<String>,
    /// Run these partial failures instead of losing each host [default: all that apply]
    #[arg(long, value_name = "FAILURE", num_args = 0.., value_delimiter = ',', conflicts_with_all = ["no_faults", "lose"])]
    partial: Option<Vec<Failure>>,
    /// How long each partial failure lasts. Most alerts need more than a minute
    #[arg(
        long,
        value_name = "SECONDS",
        default_value_t = 200,
        requires = "partial"
    )]
    lasting: u64,
    /// Keep the hosts running at the end, for inspection
    #[arg(long)]
    keep: bool,
}

/// The compose file of a host.
const COMPOSE_FILE: &str = "docker-compose.yml";

/// The folder of the files that the operator provides.
const PROVIDED_DIR: &str = "provided";

/// Runs the test and prints the result. It fails only when the run cannot start. Later errors are reported as failed checks.
pub(crate) async fn run(files: &Files, compiled: &Compiled, arguments: &Arguments) -> Result<bool> {
    let options: Options = parse_trailing_args(arguments);
    let plan = compiled.plans.get(Hosts.name());
    let plan = plan.with_context(|| format!("{} is not compiled for hosts", compiled.name))?;
    let subset = ComponentSubset::new(plan, &arguments.only)?;
    let site = Site::new(plan, &subset)?;
    let program = match &arguments.hosts {
        Some(Some(program)) => program.canonicalize_utf8()?.into_std_path_buf(),
        Some(None) | None => provisioner::built_in()?,
    };
    let directory = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    let root = Utf8PathBuf::try_from(directory.path().to_owned())?;
    let described = || -> Result<Cluster> {
        let mut cluster = files.clusters(Some(compiled.name.as_str()))?.swap_remove(0);
        keep_older_encryption(&mut cluster, arguments)?;
        if options.partial.is_some() {
            webhook::add_receiver(&mut cluster, (site.client[0], webhook::PORT).into());
        }
        Ok(cluster)
    };
    let today = GeneratedCluster::write(files, described()?, &root.join("today"), None)?;
    let folder = today.hosts.clone();
    // The clients of the test get the same secrets and certificates as an operator.
    today.share_secrets(&folder)?;
    // An upgrade and a changed value recreate members in the same way, so only one of them is tested.
    let (first, change) = if let Some(from) = &arguments.from {
        let from = from.join(compiled.deployed_name()).join(Hosts.name());
        let older = root.join("older");
        let change = prepare_upgrade(today, plan, &from, &older)?;
        (InitialFiles::Older(older), Some(change))
    } else if options.partial.is_none() && subset.has(files.change().component) {
        let change = prepare_value_change(&today, compiled, plan, &root.join("changed"))?;
        (InitialFiles::Current(today), change)
    } else {
        (InitialFiles::Current(today), None)
    };
    subset.remove_other_components(&root, &folder)?;
    images::build(&root)?;

    let clients = Clients::parse(
        &read(folder.join("clients.json").as_ref())?,
        compiled.deployed_name(),
    )?;
    clients.ensure_not_empty()?;
    // The agents on the hosts run this same program. This link leads to it even if cargo has replaced its file in the meantime.
    std::fs::copy("/proc/self/exe", folder.join(AGENT_BINARY))
        .context("cannot copy this program")?;
    let secrets = EnvFile::parse(&read(folder.join(".env").as_ref())?)?;
    let mut field = HostsTest {
        services: service::services(&clients, &secrets, folder.as_ref(), OBSERVER)?,
        shell: SshShell::new(root.join(TOOLS_DIR), &program).await?,
        program: Provisioner(program.clone()),
        unchecked_services: options.unseen.iter().cloned().collect(),
        virtual_addresses: clients.floating.values().flatten().copied().collect(),
        cluster: compiled.deployed_name().to_owned(),
        described: described()?,
        files: files.with_output_dir(root.join("today/generated")),
        plan: plan.clone(),
        subset,
        folder,
        options,
        clients,
        site,
        root,
        projects: BTreeMap::new(),
        lanes: Vec::new(),
        roles: Vec::new(),
        results: Results::default(),
    };
    let outcome = interruptible(field.run(first, change)).await;
    if let Err(why) = outcome {
        field.results.abort(&why);
    }
    field
        .results
        .print(field.lanes.iter().filter_map(Lane::results_row));
    if !field.results.failed.is_empty() {
        for (host, project) in &field.projects {
            eprintln!("{host}:");
            project.print_diagnostics(&[]).await;
        }
    }
    if field.options.keep {
        let program = program.display();
        eprintln!("the hosts keep running: `{program} down` removes them");
    } else {
        eprintln!("removing the hosts and their disks");
        if let Err(why) = field.program.call(&["down"]).await {
            field.results.abort(&why);
        }
    }
    field.results.print_verdict()
}

/// The name of the driver itself as a writer. It does not write.
const OBSERVER: &str = "driver";

/// The folder with tools for the runbook's commands.
const TOOLS_DIR: &str = "tools";

/// The name of this program in the folder that the hosts can read.
const AGENT_BINARY: &str = "lurus-e2e";

/// The time limit for setting up a host.
const SETUP_TIMEOUT: Duration = Duration::from_secs(60);

/// What the hosts start with.
#[expect(clippy::large_enum_variant, reason = "there is only one")]
enum InitialFiles {
    Current(GeneratedCluster),
    /// The folder with the older files of each host.
    Older(Utf8PathBuf),
}

/// The state of a run.
struct HostsTest {
    /// The cluster's name on its hosts.
    cluster: String,
    described: Cluster,
    files: Files,
    plan: Plan,
    /// The components that are started.
    subset: ComponentSubset,
    /// The folder that the hosts can read.
    root: Utf8PathBuf,
    /// The folder in it with what clients know.
    folder: Utf8PathBuf,
    options: Options,
    /// Services whose ports the test does not check.
    unchecked_services: BTreeSet<String>,
    program: Provisioner,
    clients: Clients,
    site: Site,
    virtual_addresses: Vec<IpAddr>,
    services: Vec<Service>,
    /// Runs the commands of the runbook.
    shell: SshShell,
    /// The project of each host, by its name.
    projects: BTreeMap<String, Project>,
    lanes: Vec<Lane>,
    /// For each service, the initial addresses of the roles that an operator moves back after a failure.
    roles: Vec<Vec<SocketAddr>>,
    results: Results,
}

/// The engines of all hosts, to run a command in a container on any host.
struct DockerHosts<'a>(&'a BTreeMap<String, Project>);

impl ContainerExec for DockerHosts<'_> {
    async fn exec(&self, service: &str, command: &[String]) -> Result<String> {
        let project = self.0.values().find(|project| project.has_service(service));
        let project = project.with_context(|| format!("no host runs {service}"))?;
        project.exec(service, command).await
    }
}

impl HostsTest {
    async fn run(&mut self, first: InitialFiles, change: Option<Change>) -> Result<()> {
        for host in &self.options.lose {
            ensure!(
                self.site.hosts.contains_key(host),
                "`--lose {host}`: the cluster has no such host"
            );
        }
        self.start_cluster(&first).await?;
        self.exercise().await?;
        // The ports are those of today's files, which an older firewall may not admit.
        if change.is_none() {
            self.scan_ports().await?;
        }
        self.open_lanes().await?;
        let agent_config = self.first_agent_config(None)?;
        for service_index in 0..self.services.len() {
            let roles =
                remote::request_once(&agent_config, &AgentRequest::Roles(service_index)).await?;
            self.roles.push(roles);
        }
        if let Some(change) = change {
            self.apply_change(&change).await?;
            self.scan_ports().await?;
        }
        if let Some(named) = self.options.partial.clone() {
            return self
                .run_partial_failures(if named.is_empty() {
                    Failure::value_variants()
                } else {
                    &named
                })
                .await;
        }
        if self.options.no_faults {
            return Ok(());
        }
        let hosts = match self.options.lose.as_slice() {
            [] => self.site.hosts.keys().cloned().collect(),
            named => named.to_vec(),
        };
        for host in hosts {
            for fault in [Fault::Disconnected, Fault::Killed] {
                self.fail_host(&host, fault).await?;
            }
        }
        Ok(())
    }

    /// Creates the hosts, and starts the cluster on them.
    async fn start_cluster(&mut self, first: &InitialFiles) -> Result<()> {
        eprintln!("creating hosts");
        self.program.call(&["down"]).await?;
        let step = "first start";
        let start = Instant::now();
        let folder = self.root.as_std_path();
        let hosts = self
            .site
            .hosts
            .iter()
            .map(|(name, own)| host_argument(name, own));
        let hosts: Vec<String> = hosts.collect();
        self.program.up(&[], folder, &hosts).await?;
        let client = host_argument(CLIENT_HOST, &self.site.client);
        self.program.up(&["--bare"], folder, &[client]).await?;
        let event = "the hosts are running";
        self.results.record_event(step, event, start, SETUP_TIMEOUT);

        eprintln!("starting the members");
        let start = Instant::now();
        let timeout = self.options.bounds.up;
        match first {
            InitialFiles::Current(today) => {
                self.roll_out(today).await?;
                self.check_components().await;
            }
            InitialFiles::Older(older) => self.start_older(older).await?,
        }
        for (host, project) in &self.projects {
            let what = format!("{host} is ready");
            wait::until(&what, timeout, INTERVAL, async || {
                project.ensure_all_ready().await
            })
            .await?;
        }
        let event = "every service is ready";
        self.results.record_event(step, event, start, timeout);
        let left = timeout.saturating_sub(start.elapsed());
        self.wait_healthy(left, None).await?;
        let event = "every member has joined and is up to date";
        self.results.record_event(step, event, start, timeout);
        let title = "each host starts from its own folder";
        self.results.check("", title, Ok(()));
        let left = timeout.saturating_sub(start.elapsed());
        self.await_vip_holder(left, None).await.map(drop)
    }

    /// Reads the services of each host from its compose file, below this folder.
    async fn open_projects(&mut self, hosts: &Utf8Path) -> Result<()> {
        for host in self.site.hosts.keys() {
            let folder = hosts.join(host).into_std_path_buf();
            let mut project = Project::open(
                self.program.docker(host),
                self.plan.identity().project(),
                vec![folder.join(COMPOSE_FILE)],
                folder.join(".env"),
                &self.clients.groups,
            )
            .await?;
            for SkippedService { service, image } in project.skip_unavailable_images().await? {
                let known = self.projects.get(host);
                if known.is_none_or(|known| known.has_service(&service)) {
                    let why = format!("image {image} is not available");
                    self.results.record_skip(&service, &why);
                }
            }
            self.projects.insert(host.clone(), project);
        }
        Ok(())
    }

    /// Does what a host's system does when it boots: loads the packet filter and the kernel settings, and starts its own services.
    async fn boot(&self, host: &str) -> Result<()> {
        let services = self.plan.host_services.iter();
        let services = services.filter(|service| service.member.host.as_str() == host);
        let units = services.map(|service| format!(" && systemctl start {}", service.unit));
        let units: String = units.collect();
        let line = format!("ssh {host} 'systemctl start nftables && sysctl --system{units}'");
        self.shell.run_command(&line).await.map(drop)
    }

    /// Uses every service once: data services from a host, the edge from outside through the virtual address.
    async fn exercise(&mut self) -> Result<()> {
        eprintln!("using every service once");
        for (service_index, service) in self.services.iter().enumerate() {
            let agent_config = match service {
                Service::Https(_) => self.client_agent_config(),
                Service::Postgres(_)
                | Service::RedisCluster(_)
                | Service::JetStream(_)
                | Service::Etcd(_) => self.first_agent_config(None)?,
            };
            let steps: Vec<(String, Option<String>)> =
                remote::request_once(&agent_config, &AgentRequest::Exercise(service_index)).await?;
            for (title, fault) in steps {
                let outcome = fault.map_or(Ok(()), |why| Err(anyhow!(why)));
                self.results.check(service.component(), &title, outcome);
            }
        }
        Ok(())
    }

    /// Opens a lane for each path to each service, from every host and from outside.
    async fn open_lanes(&mut self) -> Result<()> {
        let agent_configs = self.site.hosts.keys().map(|host| self.agent_config(host));
        for agent_config in agent_configs
            .chain([self.client_agent_config()])
            .collect::<Vec<_>>()
        {
            let listed: Vec<ListedLane> =
                remote::request_once(&agent_config, &AgentRequest::Lanes).await?;
            for listed in listed {
                if listed.key.ends_with(RECONNECTING_SUFFIX) && self.options.partial.is_none() {
                    continue;
                }
                let service_index = listed.place;
                let lane_spec = LaneSpec {
                    key: listed.key.clone(),
                    title: format!("{}: {}", agent_config.host, listed.title),
                    address: None,
                    writer: Writer::Remote(RemoteLane {
                        agent_config: agent_config.clone(),
                        listed,
                        agent: None,
                    }),
                };
                let mut lane = Lane::new(lane_spec, service_index);
                if self.options.partial.is_some() {
                    // They write for most of an hour.
                    lane.interval = Duration::from_millis(500);
                }
                lane.agent_config = Some(agent_config.clone());
                self.lanes.push(lane);
            }
        }
        Ok(())
    }

    /// Waits until every member of every service has joined and is up to date, without asking `down_host`.
    async fn wait_healthy(&self, timeout: Duration, down_host: Option<&str>) -> Result<()> {
        let start = Instant::now();
        let agent_config = self.first_agent_config(down_host)?;
        for (service_index, service) in self.services.iter().enumerate() {
            let component = service.component();
            let what = format!("{component}: every member has joined and is up to date");
            let left = timeout.saturating_sub(start.elapsed());
            wait::until(&what, left, INTERVAL, async || match service {
                Service::Postgres(_) | Service::Etcd(_) => {
                    service.check_healthy(&DockerHosts(&self.projects)).await
                }
                Service::RedisCluster(_) | Service::JetStream(_) => {
                    remote::request_once(&agent_config, &AgentRequest::Whole(service_index)).await
                }
                Service::Https(_) => Ok(()),
            })
            .await?;
        }
        Ok(())
    }

    /// The roles that a host currently has, such as `leader of pg`.
    async fn roles(&self, host: &str) -> Result<Vec<String>> {
        let agent_config = self.first_agent_config(None)?;
        let mut roles = Vec::new();
        for (service_index, service) in self.services.iter().enumerate() {
            let victim = self.leader(&agent_config, service_index, service).await?;
            let is_on_this_host = |victim: &Victim| self.is_on_host(host, victim);
            roles.extend(victim.filter(is_on_this_host).map(|victim| victim.role));
        }
        Ok(roles)
    }

    /// The current leader of a service.
    async fn leader(
        &self,
        agent_config: &AgentConfig,
        service_index: usize,
        service: &Service,
    ) -> Result<Option<Victim>> {
        Ok(match service {
            Service::Postgres(_) | Service::Etcd(_) => {
                service.leader(&DockerHosts(&self.projects)).await?
            }
            Service::RedisCluster(_) | Service::JetStream(_) => {
                remote::request_once(agent_config, &AgentRequest::Leader(service_index)).await?
            }
            Service::Https(_) => None,
        })
    }

    /// Whether a member runs on a host.
    fn is_on_host(&self, host: &str, victim: &Victim) -> bool {
        let project = self.projects.get(host);
        project.is_some_and(|project| project.has_service(&victim.service))
    }

    /// The hosts that have the virtual address, except `down_host`.
    async fn vip_holders(&self, down_host: Option<&str>) -> Result<Vec<String>> {
        let mut holders = Vec::new();
        let hosts = self.site.hosts.keys();
        for host in hosts.filter(|host| Some(host.as_str()) != down_host) {
            let addresses = ["ip", "-o", "-4", "addr", "show"];
            let printed = self.program.exec(host, &addresses).await?;
            let mut addresses = self.virtual_addresses.iter();
            if addresses.any(|address| has_address(&printed, *address)) {
                holders.push(host.clone());
            }
        }
        Ok(holders)
    }

    /// Waits until exactly one host has the virtual address, and returns its name.
    async fn await_vip_holder(
        &self,
        timeout: Duration,
        down_host: Option<&str>,
    ) -> Result<Option<String>> {
        if self.virtual_addresses.is_empty() {
            return Ok(None);
        }
        let mut holder = None;
        let what = "one host has the virtual address";
        wait::until(what, timeout, INTERVAL / 5, async || {
            let holders = self.vip_holders(down_host).await?;
            ensure!(holders.len() == 1, "it is on {} hosts", holders.len());
            holder = holders.into_iter().next();
            Ok(())
        })
        .await?;
        Ok(holder)
    }

    /// An agent on the first host that is not `down_host`.
    fn first_agent_config(&self, down_host: Option<&str>) -> Result<AgentConfig> {
        let mut hosts = self.site.hosts.keys();
        let host = hosts.find(|host| Some(host.as_str()) != down_host);
        host.map(|host| self.agent_config(host))
            .context("there is only one host")
    }

    fn agent_config(&self, host: &str) -> AgentConfig {
        let addresses = self.site.hosts.get(host).map(Vec::as_slice);
        self.build_agent_config(host, addresses.unwrap_or_default(), None)
    }

    fn client_agent_config(&self) -> AgentConfig {
        let through = self.virtual_addresses.first();
        let mut agent_config = self.build_agent_config(CLIENT_HOST, &self.site.client, through);
        agent_config.argv.push("--outside".to_owned());
        agent_config
    }

    fn build_agent_config(
        &self,
        host: &str,
        addresses: &[IpAddr],
        through: Option<&IpAddr>,
    ) -> AgentConfig {
        let folder = &self.folder;
        let path = |name: &str| folder.join(name).into_string();
        let mut args = vec![path(AGENT_BINARY), ON_HOST_ARG.to_owned()];
        let mut push_option = |name: &str, value: String| args.extend([format!("--{name}"), value]);
        push_option("host", host.to_owned());
        addresses
            .iter()
            .for_each(|address| push_option("own", address.to_string()));
        through
            .iter()
            .for_each(|address| push_option("through", address.to_string()));
        push_option("cluster", self.cluster.clone());
        push_option("clients", path("clients.json"));
        push_option("env-file", path(".env"));
        AgentConfig {
            program: self.program.clone(),
            host: host.to_owned(),
            argv: args,
        }
    }
}

/// Whether `ip -o addr` lists an address.
fn has_address(printed: &str, address: IpAddr) -> bool {
    let wanted = format!("{address}/");
    let mut words = printed.split_whitespace();
    words.any(|word| word.starts_with(&wanted))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_not_taken_for_a_longer_one() {
        let printed = "2: eth0    inet 10.0.0.11/24 scope global eth0\n2: eth0    inet 10.0.0.100/24 scope global";
        assert!(has_address(printed, "10.0.0.100".parse().unwrap()));
        assert!(!has_address(printed, "10.0.0.10".parse().unwrap()));
    }
}
