//! The steps of a recovery test: fill every store, back it up while clients write, type each restore although the stores run, drop a table and
//! damage a database and `restore` them, stop the repository for shorter and for longer than WAL can be queued, kill a primary in the
//! middle of its backup, delete everything on a host, restore into more shards, run every restore test, move the backups into a bucket, and
//! at last delete every volume and restore the site by hand, as the runbook says: `restore --site` needs hosts.
//!
//! In: a description. Out: progress on standard error, tables of times and of each store on standard output, and whether every check
//! passed. This module does not know how backups are made.

mod archive;
mod bucket;
mod changes;
mod claims;
mod command;
mod data_age;
mod database;
mod fault;
mod fill;
mod host;
mod metrics;
mod refusal;
mod setup;
mod shards;
mod site;
mod wal_queue;

use std::path::PathBuf;
use std::slice::from_ref;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result, ensure};
use camino::Utf8Path;
use lurus_commands::tool::Files;
use lurus_e2e::compose::{ContainerExec as _, Docker, Project, SkippedService, Volumes};
use lurus_e2e::contract::{self, Clients};
use lurus_e2e::env_file::EnvFile;
use lurus_e2e::files::read;
use lurus_e2e::interrupt::interruptible;
use lurus_e2e::lane::{self, Lane};
use lurus_e2e::local_test::Limits;
use lurus_e2e::lock::Lock;
use lurus_e2e::log_store::LogStore;
use lurus_e2e::results::Results;
use lurus_e2e::runbook::RunbookStep;
use lurus_e2e::service::{self, FailureMode, Service};
use lurus_e2e::shell::{COMMAND_TIMEOUT, LocalShell, substitute_words};
use lurus_e2e::table::table;
use lurus_e2e::tls::ClusterCa;
use lurus_e2e::wait::{self, INTERVAL};
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::local::Local;

use self::archive::Database;
use self::claims::{Claims, Store};
use self::command::RestoreCommand;
use self::data_age::{Span, WriteProgress};
use self::metrics::Metrics;
use self::setup::prepare;

#[derive(clap::Args)]
pub(crate) struct Options {
    /// A cluster of the example
    cluster: String,
    #[command(flatten)]
    bounds: Limits,
    /// Keep the project running at the end, for inspection
    #[arg(long)]
    keep: bool,
}

pub(crate) use self::command::run_as_xtask;

/// The program that keeps the backups, where each of their tasks finds it.
const BACKUP_PROGRAM: &str = "/var/lib/postgresql/data/program/backups.py";

/// The time limit until a repository that has just started answers.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// The name under which the clients store their writes.
const WRITER: &str = "e2e";

/// The state of a run.
struct RecoveryTest {
    project: Project,
    name: String,
    /// The file that describes its services.
    compose: PathBuf,
    claims: Claims,
    shell: LocalShell,
    restore: RestoreCommand,
    services: Vec<Service>,
    databases: Vec<Database>,
    redis: Vec<contract::RedisCluster>,
    secrets: EnvFile,
    logs: Vec<LogStore>,
    lanes: Vec<Lane>,
    write_progress: WriteProgress,
    bounds: Limits,
    score: Results,
    /// The only service whose data is left when the site is lost. It is not needed if the backups are in a bucket.
    survivor: Option<String>,
    /// When the first copy of each store in the bucket was made.
    first_backup_times: Vec<Span>,
    /// What came back at the end: for each store the claims, what was seen, and the size of its backups.
    restore_results: Vec<[String; 6]>,
}

/// Runs the test and prints the result. It fails only when the run cannot start. Later errors are reported as failed checks.
pub(crate) async fn run(files: &Files, options: &Options) -> Result<bool> {
    let directory = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    let root = Utf8Path::from_path(directory.path()).context("its name is not UTF-8")?;
    let (compiled, claims) = prepare(files, &options.cluster, root)?;
    let folder = root.join("generated").join(compiled.name.as_str());
    let folder = folder.join(Local.name()).into_std_path_buf();
    let compose = folder.join("docker-compose.distributed.yml");
    let env_file = folder.join(".env");
    let name = compiled.plans[Local.name()].identity().project();
    let contract = read(&folder.join("clients.json"))?;
    let mut clients = Clients::parse(&contract, compiled.deployed_name())?;
    // The edge is not started, and what is not copied would be lost at the end.
    clients.https.clear();
    clients
        .postgres
        .retain(|client| claims.has_store(&client.component));
    clients
        .redis_cluster
        .retain(|client| claims.has_store(&client.component));
    clients
        .jetstream
        .retain(|client| claims.has_store(&client.component));
    clients
        .clickhouse
        .retain(|client| claims.has_store(&client.component));
    let secrets = EnvFile::parse(&read(&env_file)?)?;
    let _alone = Lock::acquire(&Docker::local().engine_id().await?)?;
    let mut project = Project::open_on_shared_engine(
        name.clone(),
        vec![compose.clone()],
        env_file,
        &clients.groups,
    )
    .await?;
    project.check_on_demand()?;
    let logs = clients.clickhouse.iter();
    let logs = logs.map(|entry| LogStore::new(entry, &secrets, &ClusterCa::new(&folder)));
    let mut trial = RecoveryTest {
        project,
        name,
        compose,
        shell: LocalShell(claims.directory.clone()),
        restore: RestoreCommand {
            program: std::env::current_exe()?,
            generated: root.join("generated").into(),
            cluster: compiled.name.to_string(),
        },
        survivor: Some(claims.repository.clone()),
        claims,
        services: service::services(&clients, &secrets, &folder, WRITER)?,
        databases: clients.postgres.iter().cloned().map(Database).collect(),
        logs: logs.collect::<Result<_>>()?,
        redis: clients.redis_cluster,
        secrets,
        lanes: Vec::new(),
        write_progress: WriteProgress::default(),
        bounds: options.bounds,
        score: Results::default(),
        first_backup_times: Vec::new(),
        restore_results: Vec::new(),
    };
    if let Err(why) = interruptible(trial.run()).await {
        trial.score.abort(&why);
    }
    trial.print();
    if !trial.score.failed.is_empty() {
        trial
            .project
            .print_diagnostics(from_ref(&trial.claims.repository))
            .await;
    }
    trial.score.finish(&trial.project, options.keep).await
}

impl RecoveryTest {
    async fn run(&mut self) -> Result<()> {
        self.start_cluster().await?;
        self.fill_stores().await?;
        self.receive_changes().await?;
        self.run_store_tasks("first backups", |store| store.backup_command.as_str())
            .await;
        self.restore_by_mistake().await;
        for database in self.databases.clone() {
            if self
                .claims
                .store(&database.0.component)?
                .has_partial_restore
            {
                self.drop_table(&database).await?;
                self.damage_database(&database).await?;
            } else {
                let what = "a dropped table and a damaged database";
                self.score
                    .record_skip(what, "it is restored only as a whole");
            }
            self.restore_too_early(&database).await?;
            self.stop_repository_temporarily(&database).await?;
            self.overflow_wal_queue(&database).await?;
            if database.has_auto_failover() {
                self.interrupt_backup(&database).await?;
            }
        }
        self.lose_host().await?;
        let when = match self.claims.host {
            Some(_) => "after the loss of a host",
            None => "after all faults",
        };
        self.audit_writes(when).await?;
        self.change_shards().await;
        lane::start(&mut self.lanes, "the restore tests", self.bounds.others).await?;
        let started_at = SystemTime::now().duration_since(UNIX_EPOCH)?;
        let rivals = self.contention_count().await?;
        self.run_store_tasks("restore tests", |store| store.r#try.as_str())
            .await;
        self.check_no_contention(rivals).await;
        self.check_restore_tests(started_at).await?;
        self.move_to_bucket().await?;
        self.lose_everything().await
    }

    /// Starts the cluster, uses every service once, and lets clients write from now on.
    async fn start_cluster(&mut self) -> Result<()> {
        for SkippedService { service, image } in self.project.skip_unavailable_images().await? {
            let why = format!("image {image} is not available");
            self.score.record_skip(&service, &why);
        }
        let step = "first start";
        eprintln!("{step}");
        self.project.down(Volumes::Delete).await?;
        let (start, bound) = (Instant::now(), self.bounds.up);
        self.project.up(bound).await?;
        self.wait_healthy(bound.saturating_sub(start.elapsed()))
            .await?;
        self.score
            .record_event(step, "every member has joined", start, bound);
        for (place, service) in self.services.iter().enumerate() {
            let component = service.component();
            self.score.check_all(component, service.exercise().await);
            let offers = service.lanes(FailureMode::Killed).await;
            let offers = offers.with_context(|| format!("cannot write to {component}"))?;
            let lanes = offers.into_iter().map(|offer| Lane::new(offer, place));
            self.lanes.extend(lanes.map(Lane::with_reduced_rate));
        }
        for store in &self.logs {
            let steps = store
                .exercise(|service| self.project.has_service(service))
                .await;
            self.score.check_all(&store.entry.component, steps);
        }
        lane::start(&mut self.lanes, "the first backups", self.bounds.others).await
    }

    /// Reads back everything that clients wrote. They stop for this.
    async fn audit_writes(&mut self, when: &str) -> Result<()> {
        lane::stop(&mut self.lanes).await?;
        let (services, bound) = (&self.services, self.bounds.others);
        lane::read_back(&self.lanes, services, bound, &mut self.score, when).await;
        Ok(())
    }

    /// Runs a task of each store, which its schedule would run otherwise. Returns when each of them ran.
    async fn run_store_tasks(&mut self, step: &str, task: fn(&Store) -> &str) -> Vec<Span> {
        eprintln!("{step}");
        let mut spans = Vec::new();
        for store in &self.claims.stores {
            let (component, start) = (&store.component, Instant::now());
            let work = self.shell.run_command(task(store));
            let outcome = self.write_progress.track_during(&self.lanes, work).await;
            let title = format!("{component}: {step}");
            self.score.check(component, &title, outcome.map(drop));
            self.score
                .record_event(step, component, start, COMMAND_TIMEOUT);
            spans.push((start, Instant::now()));
        }
        spans
    }

    /// Compares what the drills report with the claims.
    async fn check_restore_tests(&mut self, started_at: Duration) -> Result<()> {
        let metrics = self.metrics().await?;
        for store in &self.claims.stores {
            let component = &store.component;
            let held = || -> Result<()> {
                let seconds = |name: &str| metrics.seconds(name, component);
                let proven = seconds("backup_last_proven_restore_timestamp_seconds")?;
                ensure!(
                    proven >= started_at,
                    "the metrics are of an older restore test"
                );
                let lost = seconds("backup_restore_lost_seconds")?;
                store.check_within_claim(lost, seconds("backup_restore_duration_seconds")?)
            };
            let title = format!("{component}: its restore test meets the claim");
            self.score.check(component, &title, held());
        }
        Ok(())
    }

    /// Types the manual steps of a procedure. `lost` are the members whose ID a command may need.
    async fn follow_procedure(&self, steps: &[RunbookStep], lost: &[String]) -> Result<()> {
        let mut member_id = String::new();
        for (number, step) in (1..).zip(steps) {
            eprintln!("  {number}. {}", step.description);
            let mut step = step.clone();
            // The output depends on which members have returned so far.
            step.expect = None;
            step.lines
                .retain(|line| !self.project.skipped_services().contains(&line.member));
            let followed = step.execute(async |line| {
                let command_line = substitute_words(&line.command, &[("MEMBER_ID", &member_id)]);
                let printed = match line.member == self.claims.repository {
                    true => self.retry_command(&command_line).await?,
                    false => self.shell.run_command(&command_line).await?,
                };
                if let Some(id) = host::member_id(lost, &printed) {
                    id.clone_into(&mut member_id);
                }
                Ok(printed)
            });
            followed.await?;
        }
        Ok(())
    }

    /// Types a command until it succeeds.
    async fn retry_command(&self, line: &str) -> Result<String> {
        let mut printed = String::new();
        wait::until(line, READY_TIMEOUT, INTERVAL * 2, async || {
            printed = self.shell.run_command(line).await?;
            Ok(())
        })
        .await?;
        Ok(printed)
    }

    /// Checks that clients could write all the time since `start`.
    fn check_pause(&mut self, step: &str, start: Instant) {
        let (window, bound) = ((start, Instant::now()), self.bounds.others);
        if let Some((pause, outcome)) = lane::longest_pause(self.lanes.iter(), window, bound) {
            let title = format!("writes go on ({step})");
            self.score.check("", &title, outcome);
            let event = "longest pause of writes";
            self.score.record_duration(step, event, pause, bound);
        }
    }

    /// Ends the current segment of the log, and waits until it is in the archive.
    async fn wait_archived(&self, database: &Database, primary: &str) -> Result<()> {
        let segment = database.switch_wal(&self.project, primary).await?;
        let sent = async || {
            database
                .has_archived(&self.project, primary, &segment)
                .await
        };
        let what = "the archive has everything";
        let sent = wait::until(what, self.bounds.rejoin, INTERVAL, sent);
        self.write_progress.track_during(&self.lanes, sent).await
    }

    /// The moments of a store that can be had.
    async fn restore_points(&self, component: &str) -> Result<String> {
        let ask = ["python3", BACKUP_PROGRAM, "moments", component];
        self.query_repository(&ask).await
    }

    async fn metrics(&self) -> Result<Metrics> {
        let ask = [
            "curl",
            "--silent",
            "--show-error",
            "--fail",
            &self.claims.metrics_address,
        ];
        self.query_repository(&ask).await.map(Metrics)
    }

    async fn query_repository(&self, args: &[&str]) -> Result<String> {
        let args: Vec<String> = args.iter().map(|&word| word.to_owned()).collect();
        self.project.exec(&self.claims.repository, &args).await
    }

    /// The service that is the primary of a database now.
    async fn primary(&self, database: &Database) -> Result<String> {
        let mut services = self.services.iter();
        let service = services.find(|service| service.component() == database.0.component);
        let service = service.context("the database is not tested")?;
        let primary = service.leader(&self.project).await?;
        primary
            .map(|primary| primary.service)
            .context("there is no primary")
    }

    /// Waits until every member of every service has joined and is up to date.
    async fn wait_healthy(&self, bound: Duration) -> Result<()> {
        let start = Instant::now();
        for service in &self.services {
            let what = format!("{}: every member has joined", service.component());
            let remaining = bound.saturating_sub(start.elapsed());
            let is_healthy = async || service.check_healthy(&self.project).await;
            let is_healthy = wait::until(&what, remaining, INTERVAL, is_healthy);
            self.write_progress
                .track_during(&self.lanes, is_healthy)
                .await?;
        }
        Ok(())
    }

    /// Lets clients write for a while.
    async fn let_clients_write(&self, time: Duration) {
        self.write_progress
            .track_during(&self.lanes, tokio::time::sleep(time))
            .await;
    }

    fn print(&self) {
        self.score
            .print(self.lanes.iter().filter_map(Lane::results_row));
        if !self.restore_results.is_empty() {
            let heading = [
                "store",
                "loss claimed",
                "loss seen",
                "time claimed",
                "time seen",
                "size of backups",
            ];
            println!("{}", table(1, heading, &self.restore_results));
        }
    }
}
