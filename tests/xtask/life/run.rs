//! The test of a cluster that changes while clients write to it: contents, settings, secrets, more and fewer members, a major version.
//!
//! In: the stages of the cluster. Out: progress on standard error, a table of changes on standard output, and whether every check
//! passed. In each stage the description is another one. This module types what an operator types then, and goes
//! on when `cargo xtask status` finds no difference. It does not know what a stage changes.

mod rollout;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, bail};
use camino::Utf8Path;
use lurus_commands::tool::Files;
use lurus_e2e::book;
use lurus_e2e::compose::{Engine, Inside as _, Project, Volumes};
use lurus_e2e::contract::Clients;
use lurus_e2e::drill::{Bounds, interruptible, read};
use lurus_e2e::lock::Lock;
use lurus_e2e::score::{Score, show};
use lurus_e2e::service::Service;
use lurus_spec::plan::Plan;
use tokio::task::JoinHandle;

use self::rollout::steady;
use super::course::{Course, OperatorAction, Revision, asked, hosts, shows, steps};
use super::record::Row;
use super::shell::OperatorShell;
use super::state::Difference;
use super::writers::Writers;
use super::{STAGES, record, state};

// What to test. The comments of the fields are the help of the command line.
#[derive(clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    bounds: Bounds,
    /// Keep the project running at the end, for inspection
    #[arg(long)]
    keep: bool,
}

/// The state of a run.
struct Trial {
    course: Course,
    shell: OperatorShell,
    /// The project of the current files.
    project: Project,
    writers: Writers,
    bounds: Bounds,
    score: Score,
    rows: Vec<Row>,
}

/// A change of secrets that goes on while other steps are done. It ends with the run.
struct Rotation(JoinHandle<Result<String>>);

impl Drop for Rotation {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The time between two looks at the state of the cluster.
const OFTEN: Duration = Duration::from_secs(2);

/// Runs the test and prints the result. It fails only when the run cannot start. Later errors are reported as failed checks.
pub(crate) async fn run(files: &Files, options: Options) -> Result<bool> {
    let directory = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    let root = Utf8Path::from_path(directory.path()).context("its name is not UTF-8")?;
    let Some(course) = Course::new(files, root, STAGES)? else {
        return Ok(true);
    };
    let _alone = Lock::take(&Engine::here().identity().await?)?;
    let shell = OperatorShell::new(&course)?;
    shell.types("cargo xtask gen").await?;
    let secrets = format!("cargo xtask secrets {}", course.cluster);
    shell.types(&secrets).await?;
    let mut trial = Trial {
        project: open(&course).await?,
        writers: Writers::new(course.folder.clone(), &course.cluster),
        course,
        shell,
        bounds: options.bounds,
        score: Score::default(),
        rows: Vec::new(),
    };
    if let Err(why) = interruptible(trial.run()).await {
        trial.score.abort(&why);
        trial.explain().await;
    }
    let Trial {
        project,
        writers,
        mut score,
        rows,
        ..
    } = trial;
    score.print(&writers.into_lanes());
    println!("{}", record::printed(&rows));
    score.conclude(&project, options.keep).await
}

/// The project of the files that are there now.
async fn open(course: &Course) -> Result<Project> {
    let clients = read(&course.folder.join("clients.json"))?;
    let clients = Clients::parse(&clients, &course.cluster)?;
    let files = vec![course.folder.join("docker-compose.distributed.yml")];
    let (name, secrets) = (course.project.clone(), course.folder.join(".env"));
    let mut project = Project::open_beside_others(name, files, secrets, &clients.groups).await?;
    project.check_when_asked()?;
    Ok(project)
}

impl Trial {
    async fn run(&mut self) -> Result<()> {
        let stages = std::mem::take(&mut self.course.stages);
        for (number, (stage, plan)) in stages.iter().enumerate() {
            self.shell.stage = number;
            let outcome = match number {
                0 => self.come_up(stage, plan).await,
                _ => self.change(stage, plan).await,
            };
            outcome
                .with_context(|| format!("this change did not come to its end: {}", stage.title))?;
        }
        self.writers.end().await?;
        let bound = self.bounds.rejoin;
        self.writers.judge(&mut self.score, bound).await
    }

    /// Starts the cluster, uses every service once, and lets clients write from now on.
    async fn come_up(&mut self, stage: &Revision, plan: &Plan) -> Result<()> {
        eprintln!("{}", stage.title);
        self.project.down(Volumes::Delete).await?;
        let (start, bound) = (Instant::now(), self.bounds.up);
        let (cluster, seconds) = (&self.course.cluster, bound.as_secs());
        let up = format!("cargo xtask up {cluster} --timeout {seconds}");
        self.shell.types(&up).await?;
        let services = self.writers.place.services("e2e")?;
        self.wait_whole(&steady(&services), &all(plan)).await?;
        let event = "every member has joined";
        self.score.happened(stage.title, event, start, bound);
        for service in &services {
            let steps = service.exercise().await;
            self.score.check_all(service.component(), steps);
        }
        self.writers.take_over().await
    }

    /// Goes to the next stage.
    async fn change(&mut self, stage: &Revision, plan: &Plan) -> Result<()> {
        eprintln!("\n{}", stage.title);
        let begun = Instant::now();
        let before = self.writers.place.services("look")?;
        let cluster = self.course.cluster.clone();
        let diff = format!("cargo xtask diff --cluster {cluster} --summary");
        let diff = self.shell.output(&diff).await?;
        eprint!("{}", diff.everything());
        let order = state::order(&cluster, &diff.out);
        let mut row = Row {
            title: stage.title.to_owned(),
            said: state::steps_at(&format!("{cluster}/local"), &diff.out),
            ..Row::default()
        };
        if !diff.succeeded {
            for line in ["gen --cluster", "secrets"] {
                let line = format!("cargo xtask {line} {cluster}");
                self.shell.types(&line).await?;
            }
            self.project = open(&self.course).await?;
        }
        let mut rotation = None;
        for step in stage.steps {
            match step {
                OperatorAction::Apply => {
                    self.finish(rotation.take(), &mut row).await?;
                    self.apply(plan, &before, &order, &mut row).await?;
                }
                OperatorAction::Rotate(owners) => {
                    self.finish(rotation.take(), &mut row).await?;
                    rotation = Some(self.rotate(plan, owners));
                }
                OperatorAction::Run {
                    component,
                    command,
                    last,
                    prints,
                } => {
                    let words = [*command, &[*last]].concat();
                    self.does(&asked(plan, component, &words, prints)).await?;
                }
                OperatorAction::Named(texts) => self.names(texts, &mut row).await?,
                OperatorAction::Follow {
                    component,
                    procedure,
                } => {
                    let steps = steps(plan, component, procedure, |_| true)?;
                    row.happened.extend(self.follow(&steps).await?);
                    let steps = steps.len();
                    row.happened.push(format!("{steps} steps of the runbook"));
                }
                OperatorAction::Upgrade {
                    component,
                    procedure,
                } => {
                    let steps = steps(plan, component, procedure, shows)?;
                    self.writers.begin_passing().await?;
                    row.happened.extend(self.follow(&steps).await?);
                }
                OperatorAction::Return {
                    component,
                    procedure,
                } => {
                    let steps = steps(plan, component, procedure, shows)?;
                    let bound = self.bounds.rejoin;
                    self.writers.end_passing(&mut self.score, bound).await?;
                    row.happened.extend(self.follow(&steps).await?);
                    self.writers.take_over().await?;
                }
            }
        }
        self.finish(rotation, &mut row).await?;
        self.wait_as_described(&mut row).await?;
        let after = self.writers.place.services("look")?;
        self.wait_whole(&steady(&after), &all(plan)).await?;
        let took = show(begun.elapsed());
        row.happened.push(format!("all is as described, {took}"));
        self.judge_pauses(begun, &mut row);
        self.rows.push(row);
        Ok(())
    }

    /// Begins to change secrets. The next steps go on meanwhile.
    fn rotate(&self, plan: &Plan, owners: &[&str]) -> Rotation {
        let secrets = plan.secrets.iter();
        let secrets = secrets.filter(|secret| owners.contains(&secret.owner.as_str()));
        let names = secrets.map(|secret| secret.name.env_name().to_string());
        let names: Vec<String> = names.collect();
        let (cluster, names) = (&self.course.cluster, names.join(" "));
        let line = format!("cargo xtask secrets rotate {cluster} {names} --yes");
        let shell = self.shell.clone();
        Rotation(tokio::spawn(async move { shell.insists(&line).await }))
    }

    /// Waits until a change of secrets has ended, if one goes on.
    async fn finish(&mut self, rotation: Option<Rotation>, row: &mut Row) -> Result<()> {
        let Some(mut rotation) = rotation else {
            return Ok(());
        };
        let printed = self.writers.during(&mut rotation.0).await??;
        let changed = printed.lines().filter(|line| line.starts_with("changed: "));
        row.happened.extend(changed.map(str::to_owned));
        Ok(())
    }

    /// Checks that `status` names these differences.
    async fn names(&mut self, texts: &[&str], row: &mut Row) -> Result<()> {
        let found = self.status().await?;
        for text in texts {
            let mut says = found.iter().map(|found| found.says.as_str());
            let outcome = match says.find(|says| says.contains(text)) {
                Some(says) => {
                    row.happened.push(format!("status named: {says}"));
                    Ok(())
                }
                None => Err(anyhow!("it found {found:?}")),
            };
            let title = format!("status names what somebody changed: {text}");
            self.score.check("", &title, outcome);
        }
        Ok(())
    }

    /// Follows a procedure of the runbook. Returns the durations that it has printed.
    async fn follow(&mut self, steps: &[book::RunbookStep]) -> Result<Vec<String>> {
        let mut shown = Vec::new();
        for step in steps {
            shown.extend(self.does(step).await?);
        }
        Ok(shown)
    }

    async fn does(&mut self, step: &book::RunbookStep) -> Result<Vec<String>> {
        eprintln!("  {}", step.says);
        self.writers.during(self.shell.does(step)).await
    }

    async fn types(&mut self, line: &str) -> Result<String> {
        self.writers.during(self.shell.types(line)).await
    }

    /// What `cargo xtask status` finds.
    async fn status(&mut self) -> Result<Vec<Difference>> {
        let cluster = &self.course.cluster;
        let line = format!("cargo xtask status {cluster} --message-format json");
        let printed = self.writers.during(self.shell.output(&line)).await?;
        let found = Difference::parse(&printed.out)?;
        if found.is_empty() {
            printed.must_succeed(&line)?;
        }
        Ok(found)
    }

    /// Waits until `status` finds no difference. What stays is ended by the command that it proposes.
    async fn wait_as_described(&mut self, row: &mut Row) -> Result<()> {
        let start = Instant::now();
        let mut before: Vec<Difference> = Vec::new();
        loop {
            let found = self.status().await?;
            if found.is_empty() {
                return Ok(());
            }
            let stays = found.iter().filter(|one| one.differs());
            let stays = stays.filter(|one| before.contains(one));
            let lines: BTreeSet<&str> = stays
                .clone()
                .flat_map(|one| one.types.iter().map(String::as_str))
                .collect();
            for line in lines {
                self.types(line).await?;
                row.happened.push(format!("typed as status says: {line}"));
            }
            for one in stays {
                if let Some(command) = one.elsewhere() {
                    self.types_in_primary(one.about(), command).await?;
                    row.happened
                        .push(format!("typed as status says: {command}"));
                }
            }
            if start.elapsed() > self.bounds.up {
                let says: Vec<&str> = found.iter().map(|one| one.says.as_str()).collect();
                bail!("`cargo xtask status` still finds:\n{}", says.join("\n"));
            }
            before = found;
            self.writers.during(tokio::time::sleep(OFTEN)).await;
        }
    }

    /// Runs a command for a shell in the member that leads a component.
    async fn types_in_primary(&self, component: &str, command: &str) -> Result<()> {
        let services = self.writers.place.services("look")?;
        let mut own = services.iter();
        let own = own.find(|service| service.component() == component);
        let own = own.with_context(|| format!("{component} is not tested"))?;
        let leader = own.leader(&self.project).await?;
        let leader = leader.context("it has no leader")?.service;
        eprintln!("    in {leader}: {command}");
        let words = ["sh", "-c", command].map(str::to_owned);
        self.project.exec(&leader, &words).await.map(drop)
    }

    /// Checks that clients could write nearly all the time since `begun`.
    fn judge_pauses(&mut self, begun: Instant, row: &mut Row) {
        let bounds = self.bounds;
        for (service, pause) in self.writers.pauses(begun) {
            let bound = match service {
                Service::Postgres(_) => bounds.postgres,
                Service::RedisCluster(_) => bounds.redis,
                Service::JetStream(_) => bounds.nats,
                Service::Etcd(_) | Service::Https(_) => bounds.others,
            };
            let (component, pause_is) = (service.component(), show(pause));
            let title = format!("{component}: writes go on ({})", row.title);
            let outcome = match pause <= bound {
                true => Ok(()),
                false => Err(anyhow!("there were none for {pause_is}")),
            };
            self.score.check(component, &title, outcome);
            row.pauses.push(format!("{component} {pause_is}"));
        }
    }

    /// Prints what is known when the run cannot go on.
    async fn explain(&self) {
        let line = format!("cargo xtask status {}", self.course.cluster);
        if let Ok(printed) = self.shell.output(&line).await {
            eprintln!("{}", printed.everything());
        }
        let suspects = &self.score.suspects;
        let services = self.writers.place.services("look").unwrap_or_default();
        let services = services.iter();
        let services = services.filter(|service| suspects.contains(service.component()));
        let members: Vec<String> = services.flat_map(Service::members).collect();
        self.project.autopsy(&members).await;
    }
}

/// The members that run all the time.
fn all(plan: &Plan) -> Vec<&str> {
    hosts(plan).into_values().flatten().collect()
}
