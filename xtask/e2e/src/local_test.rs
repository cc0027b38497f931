//! The steps of a run on this machine: start from nothing, use every service, kill and restart members one after the other, stop,
//! start again, and count the results.
//!
//! In: a compiled cluster, and [`Options`]. Out: progress on standard error, tables and the count on standard output, and whether every
//! check passed. This module knows services only through [`crate::service`].

mod alerts;
mod failover;
mod observability;
mod round;
pub(crate) mod smoke;

use std::collections::BTreeSet;
use std::num::ParseIntError;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use camino::Utf8PathBuf;
use clap::Parser;
use lurus_commands::tool::{Arguments, Files};
use lurus_spec::Compiled;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::local::Local;

use self::round::{Round, Rounds};
use crate::arguments::parse_trailing_args;
use crate::cache::Cache;
use crate::compose::{Docker, Project, SkippedService, Volumes};
use crate::contract::Clients;
use crate::env_file::EnvFile;
use crate::files::read;
use crate::images;
use crate::interrupt::interruptible;
use crate::lane::{self, Lane};
use crate::lock::Lock;
use crate::log_store::LogStore;
use crate::monitoring::Monitoring;
use crate::results::Results;
use crate::service::{self, FailureMode, Service};
use crate::tls::ClusterCa;
use crate::wait::{self, INTERVAL};

/// Starts a new local cluster, kills its members one at a time under load, and checks that no acknowledged write is lost.
///
/// Exits with 0 if every check passed, and with 1 if a check failed or the run could not start.
#[derive(Clone, Parser)]
#[command(
    name = "cargo xtask e2e CLUSTER --",
    version,
    after_help = "Examples:\n  cargo xtask e2e minimal -- --keep --bound-up 600"
)]
pub struct Options {
    /// A further compose file, which overrides those before it
    #[arg(long, value_name = "FILE")]
    pub compose: Vec<PathBuf>,
    /// The cluster's connection data [default: clients.json beside its compose file]
    #[arg(long, value_name = "FILE")]
    clients: Option<PathBuf>,
    /// Only start the cluster, wait until every service is ready, and use each service once
    #[arg(long)]
    pub only_up: bool,
    /// Run only the losses whose title contains this text, such as `leaders` or `one haproxy`, and test no alerts
    #[arg(long, value_name = "TEXT", conflicts_with = "only_up")]
    lose: Vec<String>,
    /// A service without metrics, because its substitute image has none; counted as left out
    #[arg(long, value_name = "SERVICE")]
    unseen: Vec<String>,
    /// A host name and a path at which the edge forwards to a WebSocket server; tested through each member of the edge
    #[arg(long, value_name = "HOST/PATH")]
    pub upgrade: Vec<String>,
    #[command(flatten)]
    bounds: Limits,
    /// Keep the project running at the end, for inspection
    #[arg(long)]
    pub keep: bool,
}

// The time limits of a run. The comments of the fields are the help of the command line.
#[derive(Clone, Copy, clap::Args)]
pub struct Limits {
    /// Time limit until every service is ready
    #[arg(long = "bound-up", value_name = "SECONDS", default_value = "300")]
    #[arg(value_parser = seconds)]
    pub up: Duration,
    /// Longest pause of PostgreSQL when its leader is lost
    #[arg(long = "bound-postgres", value_name = "SECONDS", default_value = "60")]
    #[arg(value_parser = seconds)]
    pub postgres: Duration,
    /// Longest pause of Redis when a master is lost
    #[arg(long = "bound-redis", value_name = "SECONDS", default_value = "30")]
    #[arg(value_parser = seconds)]
    pub redis: Duration,
    /// Longest pause of NATS when the stream's leader is lost
    #[arg(long = "bound-nats", value_name = "SECONDS", default_value = "30")]
    #[arg(value_parser = seconds)]
    pub nats: Duration,
    /// Longest time in which requests from outside fail when a member of the edge, or of an answering service, is lost. Health
    /// checks run every 5 s, with 1 s to connect
    #[arg(long = "bound-edge", value_name = "SECONDS", default_value = "7")]
    #[arg(value_parser = seconds)]
    pub edge: Duration,
    /// Longest pause of a service that did not lose its leader, also when etcd lost its leader
    #[arg(long = "bound-others", value_name = "SECONDS", default_value = "15")]
    #[arg(value_parser = seconds)]
    pub others: Duration,
    /// Time limit until a restarted member has rejoined and is up to date
    #[arg(long = "bound-rejoin", value_name = "SECONDS", default_value = "180")]
    #[arg(value_parser = seconds)]
    pub rejoin: Duration,
}

fn seconds(text: &str) -> Result<Duration, ParseIntError> {
    text.parse().map(Duration::from_secs)
}

/// The name under which the clients of this machine store their writes.
const CLIENT_NAME: &str = "e2e";

/// Runs the test and prints the result. It fails only when the run cannot start. Later errors are reported as failed checks.
pub(crate) async fn run(files: &Files, compiled: &Compiled, arguments: &Arguments) -> Result<bool> {
    let options: Options = parse_trailing_args(arguments);
    let directory = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    let test_files = files.with_output_dir(Utf8PathBuf::try_from(directory.path().to_owned())?);
    let folder = test_files.write(compiled)?.join(Local.name());
    test_files.create_secrets(compiled)?;
    images::build(&folder)?;
    if options.keep {
        // Its members read these files as long as they run.
        let _ = directory.keep();
    }
    let project = format!("lurus-e2e-{}", compiled.name);
    let mut drill =
        LocalTest::open(compiled.deployed_name(), project, folder.as_ref(), options).await?;
    let outcome = interruptible(drill.test()).await;
    drill.finish(outcome).await
}

/// A run, and what it tests.
pub struct LocalTest {
    options: Options,
    /// No other run uses the engine.
    _lock: Lock,
    project: Project,
    /// The folder of the contract.
    directory: PathBuf,
    services: Vec<Service>,
    logs: Vec<LogStore>,
    caches: Vec<Cache>,
    clients: Clients,
    /// Set when it is known which services are left out.
    monitoring: Option<Monitoring>,
    secrets: EnvFile,
    /// Services without metrics, which the test does not check.
    unmonitored_services: BTreeSet<String>,
    pub limits: Limits,
    pub lanes: Vec<Lane>,
    pub results: Results,
}

impl LocalTest {
    /// Opens the project `name` of the files in `folder`, where its secrets and its connection data are too.
    pub async fn open(
        cluster: &str,
        name: String,
        folder: &Path,
        options: Options,
    ) -> Result<Self> {
        let contract = options.clients.clone();
        let contract = contract.unwrap_or_else(|| folder.join("clients.json"));
        let clients = Clients::parse(&read(&contract)?, cluster)?;
        if !options.only_up {
            clients.ensure_not_empty()?;
        }
        let directory = contract.parent().unwrap_or(Path::new("")).to_owned();
        let env_file = folder.join(".env");
        let secrets = EnvFile::parse(&read(&env_file)?)?;
        let alone = Lock::acquire(&Docker::local().engine_id().await?)?;
        let mut files = vec![folder.join("docker-compose.distributed.yml")];
        files.extend(options.compose.iter().cloned());
        let groups = &clients.groups;
        let mut project = Project::open_on_shared_engine(name, files, env_file, groups).await?;
        if !options.only_up {
            project.check_on_demand()?;
        }
        let trust = ClusterCa::new(&directory);
        let stores = clients.clickhouse.iter();
        let stores = stores.map(|entry| LogStore::new(entry, &secrets, &trust));
        let caches = clients.redis.iter().map(|entry| {
            let password = secrets.get(&entry.password_env)?.to_owned();
            let entry = entry.clone();
            Ok(Cache {
                entry,
                password,
                trust: trust.clone(),
            })
        });
        Ok(Self {
            _lock: alone,
            project,
            services: service::services(&clients, &secrets, &directory, CLIENT_NAME)?,
            directory,
            logs: stores.collect::<Result<_>>()?,
            caches: caches.collect::<Result<_>>()?,
            monitoring: None,
            secrets,
            unmonitored_services: options.unseen.iter().cloned().collect(),
            clients,
            limits: options.bounds,
            lanes: Vec::new(),
            results: Results::default(),
            options,
        })
    }

    /// Prints the result of a run, and deletes the project. Returns whether every check passed.
    pub async fn finish(mut self, outcome: Result<()>) -> Result<bool> {
        if let Err(why) = outcome {
            self.results.abort(&why);
        }
        self.results
            .print(self.lanes.iter().filter_map(Lane::results_row));
        if !self.results.failed.is_empty() {
            self.print_failure_logs().await;
        }
        self.results.finish(&self.project, self.options.keep).await
    }

    /// Starts the cluster, and uses every service once.
    pub async fn start_and_exercise(&mut self) -> Result<()> {
        self.find_images().await?;
        self.start_cluster("first start", Volumes::Delete).await?;
        self.exercise_services().await;
        Ok(())
    }

    /// Leaves out the services whose images are not available.
    async fn find_images(&mut self) -> Result<()> {
        eprintln!("checking images");
        for SkippedService { service, image } in self.project.skip_unavailable_images().await? {
            let why = format!("image {image} is not available");
            self.results.record_skip(&service, &why);
        }
        Ok(())
    }

    async fn exercise_services(&mut self) {
        eprintln!("using every service once");
        for service in &self.services {
            let component = service.component();
            self.results.check_all(component, service.exercise().await);
            for at in &self.options.upgrade {
                self.results
                    .check_all(component, service.check_websocket(at).await);
            }
        }
        for store in &self.logs {
            let steps = store
                .exercise(|service| self.project.has_service(service))
                .await;
            self.results.check_all(&store.entry.component, steps);
        }
        for cache in &self.caches {
            let component = &cache.entry.component;
            let title = format!("{component}: a key is written and read");
            self.results
                .check(component, &title, cache.exercise().await);
        }
    }

    async fn test(&mut self) -> Result<()> {
        self.start_and_exercise().await?;
        if self.options.only_up {
            return Ok(());
        }
        if !self.options.lose.is_empty() {
            return self.run_matching_rounds(&self.options.lose.clone()).await;
        }
        for service in &self.services {
            let steps = service.check_isolation().await;
            self.results.check_all(service.component(), steps);
        }
        self.open_lanes(FailureMode::Killed).await?;
        let has = |service: &str| self.project.has_service(service);
        self.monitoring = Monitoring::new(
            &self.clients,
            &self.secrets,
            has,
            self.project.skipped_services(),
        );
        self.check_catalogues().await;
        let pending_alerts = self.trigger_alerts().await?;
        let Rounds {
            request_path,
            members,
        } = self.rounds();
        self.run_rounds_awaiting_alerts(pending_alerts, &request_path)
            .await?;
        for round in &members {
            self.run_round(round).await?;
        }

        self.start_cluster("start after stop", Volumes::Keep)
            .await?;
        self.read_back("after a restart").await;
        for store in &self.logs {
            let outcome = store
                .read_back(|service| self.project.has_service(service))
                .await;
            let component = &store.entry.component;
            let title = format!("{component}: every log line is still there after a restart");
            self.results.check(component, &title, outcome);
        }
        Ok(())
    }

    /// The rounds of the run. The lanes tell which groups clients connect to.
    fn rounds(&self) -> Rounds {
        let layout = self.project.layout();
        let entry_points = self
            .lanes
            .iter()
            .filter_map(|lane| self.entry_service(lane));
        let entry_points = entry_points.map(|service| layout.group(service).to_owned());
        let entry_points: BTreeSet<String> = entry_points.collect();
        round::rounds(
            &self.services,
            &self.project,
            &self.clients.flows,
            &entry_points,
        )
    }

    /// Runs the rounds whose title contains one of the texts.
    async fn run_matching_rounds(&mut self, texts: &[String]) -> Result<()> {
        self.open_lanes(FailureMode::Killed).await?;
        let Rounds {
            request_path,
            members,
        } = self.rounds();
        let (all, mut lost) = (request_path.iter().chain(&members), 0);
        let titles: Vec<String> = all.clone().map(Round::title).collect();
        for (round, title) in all.zip(&titles) {
            if texts.iter().any(|text| title.contains(text)) {
                self.run_round(round).await?;
                lost += 1;
            }
        }
        ensure!(
            lost > 0,
            "no loss has {} in its title; the titles are: {}",
            texts.join(" or "),
            titles.join("; ")
        );
        Ok(())
    }

    /// Stops the project, starts it, and waits until every service is ready and every member has joined.
    async fn start_cluster(&mut self, title: &str, volumes: Volumes) -> Result<()> {
        eprintln!("{title}");
        self.project.down(volumes).await?;
        let (start, bound) = (Instant::now(), self.limits.up);
        self.project.up(bound).await?;
        let event = "every service is ready";
        self.results.record_event(title, event, start, bound);
        let left = bound.saturating_sub(start.elapsed());
        self.wait_healthy(left).await?;
        let event = "every member has joined and is up to date";
        self.results.record_event(title, event, start, bound);
        self.results.check("", title, Ok(()));
        Ok(())
    }

    /// Opens the clients that write to every service.
    pub async fn open_lanes(&mut self, failure_mode: FailureMode) -> Result<()> {
        for (service_index, service) in self.services.iter().enumerate() {
            let lane_specs = service.lanes(failure_mode).await;
            let lane_specs =
                lane_specs.with_context(|| format!("cannot write to {}", service.component()))?;
            let lanes = lane_specs
                .into_iter()
                .map(|lane_spec| Lane::new(lane_spec, service_index));
            self.lanes.extend(lanes);
        }
        Ok(())
    }

    /// The service that the client of a lane connects to.
    fn entry_service(&self, lane: &Lane) -> Option<&str> {
        self.project.layout().service_at(lane.address?)
    }

    /// Reads back every write that was acknowledged so far.
    pub async fn read_back(&mut self, when: &str) {
        let (services, bound) = (&self.services, self.limits.others);
        lane::read_back(&self.lanes, services, bound, &mut self.results, when).await;
    }

    /// Waits until every member of every service has joined and is up to date.
    pub async fn wait_healthy(&mut self, bound: Duration) -> Result<()> {
        let start = Instant::now();
        for service in &self.services {
            let component = service.component();
            let what = format!("{component}: every member has joined and is up to date");
            let left = bound.saturating_sub(start.elapsed());
            let is_healthy = async || service.check_healthy(&self.project).await;
            let is_healthy = wait::until(&what, left, INTERVAL, is_healthy).await;
            if is_healthy.is_err() {
                self.results.suspect_components.insert(component.to_owned());
            }
            is_healthy?;
        }
        Ok(())
    }

    /// Prints the last log lines of the services whose checks failed.
    async fn print_failure_logs(&self) {
        let suspects = &self.results.suspect_components;
        let services = self.services.iter();
        let services = services.filter(|service| suspects.contains(service.component()));
        let members: Vec<String> = services.flat_map(Service::members).collect();
        self.project.print_diagnostics(&members).await;
    }
}
