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
use self::change::{Change, GeneratedCluster, changed, upgraded};
use self::fault::Fault;
use self::injection::Failure;
use self::runbook::SshShell;
use self::site::{CLIENT, Site, named};
use self::subset::ComponentSubset;
use crate::arguments::{ON_HOST, rest};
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
use crate::service::postgres::RECONNECTING;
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
const COMPOSE: &str = "docker-compose.yml";

/// The folder of the files that the operator provides.
const PROVIDED: &str = "provided";

/// Runs the test and prints the result. It fails only when the run cannot start. Later errors are reported as failed checks.
pub(crate) async fn run(files: &Files, compiled: &Compiled, arguments: &Arguments) -> Result<bool> {
    let options: Options = rest(arguments);
    let plan = compiled.plans.get(Hosts.name());
    let plan = plan.with_context(|| format!("{} is not compiled for hosts", compiled.name))?;
    let part = ComponentSubset::new(plan, &arguments.only)?;
    let site = Site::new(plan, &part)?;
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
        let from = from.join(compiled.known_as()).join(Hosts.name());
        let older = root.join("older");
        let change = upgraded(today, plan, &from, &older)?;
        (InitialFiles::Older(older), Some(change))
    } else if options.partial.is_none() && part.has(files.change().component) {
        let change = changed(&today, compiled, plan, &root.join("changed"))?;
        (InitialFiles::Today(today), change)
    } else {
        (InitialFiles::Today(today), None)
    };
    part.cut(&root, &folder)?;
    images::build(&root)?;

    let clients = Clients::parse(
        &read(folder.join("clients.json").as_ref())?,
        compiled.known_as(),
    )?;
    clients.ensure_not_empty()?;
    // The agents on the hosts run this same program. This link leads to it even if cargo has replaced its file in the meantime.
    std::fs::copy("/proc/self/exe", folder.join(AGENT)).context("cannot copy this program")?;
    let secrets = EnvFile::parse(&read(folder.join(".env").as_ref())?)?;
    let mut field = HostsTest {
        services: service::services(&clients, &secrets, folder.as_ref(), OBSERVER)?,
        shell: SshShell::new(root.join(TOOLS), &program).await?,
        program: Provisioner(program.clone()),
        unseen: options.unseen.iter().cloned().collect(),
        virtual_addresses: clients.floating.values().flatten().copied().collect(),
        cluster: compiled.known_as().to_owned(),
        described: described()?,
        files: files.at(root.join("today/generated")),
        plan: plan.clone(),
        part,
        folder,
        options,
        clients,
        site,
        root,
        projects: BTreeMap::new(),
        lanes: Vec::new(),
        roles: Vec::new(),
        score: Results::default(),
    };
    let outcome = interruptible(field.run(first, change)).await;
    if let Err(why) = outcome {
        field.score.abort(&why);
    }
    field
        .score
        .print(field.lanes.iter().filter_map(Lane::writes));
    if !field.score.failed.is_empty() {
        for (host, project) in &field.projects {
            eprintln!("{host}:");
            project.autopsy(&[]).await;
        }
    }
    if field.options.keep {
        let program = program.display();
        eprintln!("the hosts keep running: `{program} down` removes them");
    } else {
        eprintln!("removing the hosts and their disks");
        if let Err(why) = field.program.call(&["down"]).await {
            field.score.abort(&why);
        }
    }
    field.score.has_passed()
}

/// The name of the driver itself as a writer. It does not write.
const OBSERVER: &str = "driver";

/// The folder with tools for the runbook's commands.
const TOOLS: &str = "tools";

/// The name of this program in the folder that the hosts can read.
const AGENT: &str = "lurus-e2e";

/// The time limit for setting up a host.
const SET_UP: Duration = Duration::from_secs(60);

/// What the hosts start with.
#[expect(clippy::large_enum_variant, reason = "there is only one")]
enum InitialFiles {
    Today(GeneratedCluster),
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
    part: ComponentSubset,
    /// The folder that the hosts can read.
    root: Utf8PathBuf,
    /// The folder in it with what clients know.
    folder: Utf8PathBuf,
    options: Options,
    /// Services whose ports the test does not check.
    unseen: BTreeSet<String>,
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
    score: Results,
}

/// The engines of all hosts, to run a command in a container on any host.
struct DockerHosts<'a>(&'a BTreeMap<String, Project>);

impl ContainerExec for DockerHosts<'_> {
    async fn exec(&self, service: &str, command: &[String]) -> Result<String> {
        let project = self.0.values().find(|project| project.has(service));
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
        let post = self.first_post(None)?;
        for place in 0..self.services.len() {
            let roles = remote::request_once(&post, &AgentRequest::Roles(place)).await?;
            self.roles.push(roles);
        }
        if let Some(change) = change {
            self.make(&change).await?;
            self.scan_ports().await?;
        }
        if let Some(named) = self.options.partial.clone() {
            return self
                .fail_in_parts(if named.is_empty() {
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
                self.lose(&host, fault).await?;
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
        let hosts = self.site.hosts.iter().map(|(name, own)| named(name, own));
        let hosts: Vec<String> = hosts.collect();
        self.program.up(&[], folder, &hosts).await?;
        let client = named(CLIENT, &self.site.client);
        self.program.up(&["--bare"], folder, &[client]).await?;
        let event = "the hosts are running";
        self.score.record_event(step, event, start, SET_UP);

        eprintln!("starting the members");
        let start = Instant::now();
        let bound = self.options.bounds.up;
        match first {
            InitialFiles::Today(today) => {
                self.roll_out(today).await?;
                self.check_components().await;
            }
            InitialFiles::Older(older) => self.start_older(older).await?,
        }
        for (host, project) in &self.projects {
            let what = format!("{host} is ready");
            wait::until(&what, bound, INTERVAL, async || project.all_ready().await).await?;
        }
        let event = "every service is ready";
        self.score.record_event(step, event, start, bound);
        let left = bound.saturating_sub(start.elapsed());
        self.wait_healthy(left, None).await?;
        let event = "every member has joined and is up to date";
        self.score.record_event(step, event, start, bound);
        let title = "each host starts from its own folder";
        self.score.check("", title, Ok(()));
        let left = bound.saturating_sub(start.elapsed());
        self.await_holder(left, None).await.map(drop)
    }

    /// Reads the services of each host from its compose file, below this folder.
    async fn open_projects(&mut self, hosts: &Utf8Path) -> Result<()> {
        for host in self.site.hosts.keys() {
            let folder = hosts.join(host).into_std_path_buf();
            let mut project = Project::open(
                self.program.docker(host),
                self.plan.identity().project(),
                vec![folder.join(COMPOSE)],
                folder.join(".env"),
                &self.clients.groups,
            )
            .await?;
            for SkippedService { service, image } in project.skip_unavailable_images().await? {
                let known = self.projects.get(host);
                if known.is_none_or(|known| known.has(&service)) {
                    let why = format!("image {image} is not available");
                    self.score.leave_out(&service, &why);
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
        self.shell.types(&line).await.map(drop)
    }

    /// Uses every service once: data services from a host, the edge from outside through the virtual address.
    async fn exercise(&mut self) -> Result<()> {
        eprintln!("using every service once");
        for (place, service) in self.services.iter().enumerate() {
            let post = match service {
                Service::Https(_) => self.client_post(),
                Service::Postgres(_)
                | Service::RedisCluster(_)
                | Service::JetStream(_)
                | Service::Etcd(_) => self.first_post(None)?,
            };
            let steps: Vec<(String, Option<String>)> =
                remote::request_once(&post, &AgentRequest::Exercise(place)).await?;
            for (title, fault) in steps {
                let outcome = fault.map_or(Ok(()), |why| Err(anyhow!(why)));
                self.score.check(service.component(), &title, outcome);
            }
        }
        Ok(())
    }

    /// Opens a lane for each path to each service, from every host and from outside.
    async fn open_lanes(&mut self) -> Result<()> {
        let posts = self.site.hosts.keys().map(|host| self.post(host));
        for post in posts.chain([self.client_post()]).collect::<Vec<_>>() {
            let listed: Vec<ListedLane> = remote::request_once(&post, &AgentRequest::Lanes).await?;
            for listed in listed {
                if listed.key.ends_with(RECONNECTING) && self.options.partial.is_none() {
                    continue;
                }
                let place = listed.place;
                let offer = LaneSpec {
                    key: listed.key.clone(),
                    title: format!("{}: {}", post.host, listed.title),
                    address: None,
                    writer: Writer::Remote(RemoteLane {
                        post: post.clone(),
                        listed,
                        agent: None,
                    }),
                };
                let mut lane = Lane::new(offer, place);
                if self.options.partial.is_some() {
                    // They write for most of an hour.
                    lane.interval = Duration::from_millis(500);
                }
                lane.post = Some(post.clone());
                self.lanes.push(lane);
            }
        }
        Ok(())
    }

    /// Waits until every member of every service has joined and is up to date, without asking `away`.
    async fn wait_healthy(&self, bound: Duration, away: Option<&str>) -> Result<()> {
        let start = Instant::now();
        let post = self.first_post(away)?;
        for (place, service) in self.services.iter().enumerate() {
            let component = service.component();
            let what = format!("{component}: every member has joined and is up to date");
            let left = bound.saturating_sub(start.elapsed());
            wait::until(&what, left, INTERVAL, async || match service {
                Service::Postgres(_) | Service::Etcd(_) => {
                    service.check_healthy(&DockerHosts(&self.projects)).await
                }
                Service::RedisCluster(_) | Service::JetStream(_) => {
                    remote::request_once(&post, &AgentRequest::Whole(place)).await
                }
                Service::Https(_) => Ok(()),
            })
            .await?;
        }
        Ok(())
    }

    /// The roles that a host currently has, such as `leader of pg`.
    async fn roles(&self, host: &str) -> Result<Vec<String>> {
        let post = self.first_post(None)?;
        let mut roles = Vec::new();
        for (place, service) in self.services.iter().enumerate() {
            let victim = self.leader(&post, place, service).await?;
            let here = |victim: &Victim| self.is_on(host, victim);
            roles.extend(victim.filter(here).map(|victim| victim.role));
        }
        Ok(roles)
    }

    /// The current leader of a service.
    async fn leader(
        &self,
        post: &AgentConfig,
        place: usize,
        service: &Service,
    ) -> Result<Option<Victim>> {
        Ok(match service {
            Service::Postgres(_) | Service::Etcd(_) => {
                service.leader(&DockerHosts(&self.projects)).await?
            }
            Service::RedisCluster(_) | Service::JetStream(_) => {
                remote::request_once(post, &AgentRequest::Leader(place)).await?
            }
            Service::Https(_) => None,
        })
    }

    /// Whether a member runs on a host.
    fn is_on(&self, host: &str, victim: &Victim) -> bool {
        let project = self.projects.get(host);
        project.is_some_and(|project| project.has(&victim.service))
    }

    /// The hosts that have the virtual address, except `away`.
    async fn holders(&self, away: Option<&str>) -> Result<Vec<String>> {
        let mut holders = Vec::new();
        let hosts = self.site.hosts.keys();
        for host in hosts.filter(|host| Some(host.as_str()) != away) {
            let addresses = ["ip", "-o", "-4", "addr", "show"];
            let printed = self.program.exec(host, &addresses).await?;
            let mut addresses = self.virtual_addresses.iter();
            if addresses.any(|address| has(&printed, *address)) {
                holders.push(host.clone());
            }
        }
        Ok(holders)
    }

    /// Waits until exactly one host has the virtual address, and returns its name.
    async fn await_holder(&self, bound: Duration, away: Option<&str>) -> Result<Option<String>> {
        if self.virtual_addresses.is_empty() {
            return Ok(None);
        }
        let mut holder = None;
        let what = "one host has the virtual address";
        wait::until(what, bound, INTERVAL / 5, async || {
            let holders = self.holders(away).await?;
            ensure!(holders.len() == 1, "it is on {} hosts", holders.len());
            holder = holders.into_iter().next();
            Ok(())
        })
        .await?;
        Ok(holder)
    }

    /// An agent on the first host that is not `away`.
    fn first_post(&self, away: Option<&str>) -> Result<AgentConfig> {
        let mut hosts = self.site.hosts.keys();
        let host = hosts.find(|host| Some(host.as_str()) != away);
        host.map(|host| self.post(host))
            .context("there is only one host")
    }

    fn post(&self, host: &str) -> AgentConfig {
        let addresses = self.site.hosts.get(host).map(Vec::as_slice);
        self.post_of(host, addresses.unwrap_or_default(), None)
    }

    fn client_post(&self) -> AgentConfig {
        let through = self.virtual_addresses.first();
        let mut post = self.post_of(CLIENT, &self.site.client, through);
        post.argv.push("--outside".to_owned());
        post
    }

    fn post_of(&self, host: &str, addresses: &[IpAddr], through: Option<&IpAddr>) -> AgentConfig {
        let folder = &self.folder;
        let path = |name: &str| folder.join(name).into_string();
        let mut args = vec![path(AGENT), ON_HOST.to_owned()];
        let mut say = |name: &str, value: String| args.extend([format!("--{name}"), value]);
        say("host", host.to_owned());
        addresses
            .iter()
            .for_each(|address| say("own", address.to_string()));
        through
            .iter()
            .for_each(|address| say("through", address.to_string()));
        say("cluster", self.cluster.clone());
        say("clients", path("clients.json"));
        say("env-file", path(".env"));
        AgentConfig {
            program: self.program.clone(),
            host: host.to_owned(),
            argv: args,
        }
    }
}

/// Whether `ip -o addr` lists an address.
fn has(printed: &str, address: IpAddr) -> bool {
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
        assert!(has(printed, "10.0.0.100".parse().unwrap()));
        assert!(!has(printed, "10.0.0.10".parse().unwrap()));
    }
}
