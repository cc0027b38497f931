//! Types the operator's commands while clients write, and checks the cluster after each change.
//!
//! Out: progress on standard error, the longest pauses of writes on standard output, and whether every check passed. This module does not
//! know what a stage changes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use camino::Utf8Path;
use lurus_commands::tool::Files;
use lurus_e2e::application::sorted;
use lurus_e2e::book::{RunbookStep, procedure};
use lurus_e2e::compose::{Engine, Inside as _, Project, Volumes};
use lurus_e2e::contract::Clients;
use lurus_e2e::drill::{Bounds, INTERVAL, interruptible, read};
use lurus_e2e::lock::Lock;
use lurus_e2e::score::{Score, show};
use lurus_e2e::service::Service;
use lurus_e2e::{images, patience};
use lurus_spec::plan::{Act, Instruction, Kind, Plan, Platform as _};
use lurus_spec::targets::hosts::quoted;
use lurus_spec::targets::local::Local;
use serde::Deserialize;

use super::shell::OperatorShell;
use super::writers::Writers;
use super::{CLUSTER, STAGES, Shape, cluster};
use crate::scheme::missing;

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
pub(super) struct Trial {
    /// The plans of the stages whose images are available.
    plans: Vec<Plan>,
    /// The folder with the Compose files.
    folder: PathBuf,
    shell: OperatorShell,
    /// The project of the current files.
    project: Project,
    /// When the current change began.
    begun: Instant,
    pub(super) writers: Writers,
    pub(super) bounds: Bounds,
    pub(super) score: Score,
}

/// A line of `status --message-format json`.
#[derive(Debug, PartialEq, Deserialize)]
struct Finding {
    kind: String,
    #[serde(rename = "says")]
    message: String,
    /// The commands that end it.
    #[serde(rename = "type")]
    advice: Vec<String>,
}

impl Finding {
    /// Members that are only not ready may just need time.
    fn is_drift(&self) -> bool {
        self.kind == "differs"
    }

    /// The member or the component that it is about.
    fn subject(&self) -> &str {
        self.message.split([' ', ':']).next().unwrap_or_default()
    }

    /// If `status` has asked a replica, its message ends with a command for the primary.
    fn advice_for_primary(&self) -> Option<String> {
        let command = &self.message[self.message.find("psql -d ")?..];
        let component = self.subject();
        Some(format!(
            "cargo xtask exec {CLUSTER} {component} --on local -- {command}"
        ))
    }
}

/// Runs the test and prints the result. It fails only when the run cannot start. Later errors are reported as failed checks.
pub(crate) async fn run(files: &Files, options: Options) -> Result<bool> {
    let directory = tempfile::Builder::new().prefix("lurus-e2e-").tempdir()?;
    let root = Utf8Path::from_path(directory.path()).context("its name is not UTF-8")?;
    let plans = prepare(files, root)?;
    let Some(first) = plans.first() else {
        return Ok(true);
    };
    let _alone = Lock::take(&Engine::here().identity().await?)?;
    let shell = OperatorShell::new(root.into())?;
    let folder = directory.path().join(format!("generated/{CLUSTER}/local"));
    let mut trial = Trial {
        project: generate(&shell, first, &folder).await?,
        writers: Writers::new(folder.clone(), CLUSTER),
        plans,
        folder,
        shell,
        begun: Instant::now(),
        bounds: options.bounds,
        score: Score::default(),
    };
    if let Err(why) = interruptible(trial.run()).await {
        trial.score.abort(&why);
        trial.explain().await;
    }
    trial.score.print(&trial.writers.into_lanes());
    trial.score.conclude(&trial.project, options.keep).await
}

/// Builds the images of the stages, up to the first that lacks one. Returns their plans.
fn prepare(files: &Files, root: &Utf8Path) -> Result<Vec<Plan>> {
    let mut plans = Vec::new();
    for (index, shape) in STAGES.iter().enumerate() {
        let compiled = files.compile(&cluster(shape))?;
        if let Some(image) = missing(&compiled, None) {
            eprintln!("left out: the stages from {index} on ({image} is not available here)");
            break;
        }
        let folder = root.join(format!("stage-{index}"));
        files.at(folder).write(&compiled)?;
        plans.push(compiled.plans[Local.name()].clone());
    }
    images::build(root)?;
    Ok(plans)
}

/// Writes the files and secrets of the current stage, and returns their project.
async fn generate(shell: &OperatorShell, plan: &Plan, folder: &Path) -> Result<Project> {
    let line = format!("cargo xtask gen; cargo xtask secrets {CLUSTER}");
    shell.types(&line).await?;
    let clients = Clients::parse(&read(&folder.join("clients.json"))?, CLUSTER)?;
    let files = vec![folder.join("docker-compose.distributed.yml")];
    let (name, secrets) = (plan.identity().project(), folder.join(".env"));
    Project::open_beside_others(name, files, secrets, &clients.groups).await
}

impl Trial {
    async fn run(&mut self) -> Result<()> {
        self.project.down(Volumes::Delete).await?;
        self.up().await?;
        for service in self.writers.place.services("e2e")? {
            let steps = service.exercise().await;
            self.score.check_all(service.component(), steps);
        }
        self.writers.take_over().await?;
        self.change_everything().await?;
        self.writers.end().await?;
        let bound = self.bounds.rejoin;
        self.writers.judge(&mut self.score, bound).await
    }

    fn plan(&self) -> &Plan {
        &self.plans[self.shell.stage]
    }

    pub(super) fn has_images(&self, shape: &Shape) -> bool {
        STAGES[..self.plans.len()].contains(shape)
    }

    /// Edits the description, and generates its files.
    pub(super) async fn describe(&mut self, shape: &Shape) -> Result<()> {
        let stage = STAGES.iter().position(|stage| stage == shape);
        self.shell.stage = stage.context("it is not among the stages")?;
        let diff = self.shell.output("cargo xtask diff --summary").await?;
        eprint!("{}", diff.everything());
        ensure!(!diff.succeeded, "`diff` finds no change");
        self.project = generate(&self.shell, self.plan(), &self.folder).await?;
        let found = self.status().await?;
        let drift = found.iter().filter(|finding| finding.is_drift());
        let outdated: BTreeSet<&str> = drift.map(Finding::subject).collect();
        for (workload, member) in self.plans[self.shell.stage].members() {
            let name = member.name.as_str();
            if workload.kind == Kind::Service && outdated.contains(name) {
                let title = format!("{name} sees its new files while it runs");
                let outcome = self.sees_files(name).await;
                self.score.check("", &title, outcome);
            }
        }
        Ok(())
    }

    /// Checks that a running member has the current text of each file in the folders that are mounted into it.
    async fn sees_files(&self, member: &str) -> Result<()> {
        let service = self.project.layout().service(member);
        let mounts = service.map(|service| service.mounts()).unwrap_or_default();
        for mount in mounts {
            let folder = Path::new(mount.from);
            if !folder.is_absolute() || !folder.is_dir() {
                continue;
            }
            let (mut words, mut here) = (vec!["cat".to_owned()], String::new());
            for file in sorted(folder)?.iter().filter(|file| file.is_file()) {
                let name = file.file_name().unwrap_or_default();
                words.push(Path::new(mount.to).join(name).display().to_string());
                here += &read(file)?;
            }
            let there = self.project.exec(member, &words).await?;
            ensure!(there == here, "it has other files in {}", mount.to);
        }
        Ok(())
    }

    pub(super) async fn up(&mut self) -> Result<()> {
        let seconds = self.bounds.up.as_secs();
        let line = format!("cargo xtask up {CLUSTER} --timeout {seconds}");
        self.types(&line).await?;
        self.wait_joined().await
    }

    /// Rotates the secrets of these components.
    pub(super) async fn rotate(&mut self, owners: &[&str]) -> Result<()> {
        let secrets = self.plan().secrets.iter();
        let secrets = secrets.filter(|secret| owners.contains(&secret.owner.as_str()));
        let names = secrets.map(|secret| secret.name.env_name().to_string());
        let names = names.collect::<Vec<_>>().join(" ");
        let line = format!("cargo xtask secrets rotate {CLUSTER} {names} --yes");
        self.types(&line).await
    }

    /// Runs a statement as the superuser, in the database to which the clients write.
    pub(super) async fn sql(&mut self, statement: &str, answer: &str) -> Result<()> {
        let psql = quoted(&["psql", "-XAt", "--dbname=orders", "--command", statement]);
        self.in_a_member("pg", &psql, answer).await
    }

    /// Runs a script in the members of a group, until one of them prints this text.
    pub(super) async fn in_a_member(
        &mut self,
        group: &str,
        script: &str,
        text: &str,
    ) -> Result<()> {
        let act = Act::Run(["sh", "-c", script].map(str::to_owned).into());
        let mut step = Instruction::say("In one of the members:").expect(format!("…{text}…"));
        for (workload, member) in self.plan().members() {
            if workload.name.as_str() == group {
                step = step.and(&member.name, act.clone());
            }
        }
        self.does(&step).await
    }

    /// Follows some manual steps of a procedure of the runbook.
    pub(super) async fn follow(
        &mut self,
        component: &str,
        id: &str,
        is_taken: fn(&Instruction) -> bool,
    ) -> Result<()> {
        let found = procedure(self.plan(), component, id);
        let mut steps = found.map(|found| found.steps.clone()).unwrap_or_default();
        steps.retain(is_taken);
        ensure!(!steps.is_empty(), "{component} has no steps for `{id}`");
        for step in &steps {
            self.does(step).await?;
        }
        Ok(())
    }

    async fn does(&mut self, step: &Instruction) -> Result<()> {
        let step = RunbookStep::new(&Local, self.plan(), step);
        eprintln!("  {}", step.says);
        let printed = self.writers.during(self.shell.does(&step)).await?;
        eprint!("{printed}");
        Ok(())
    }

    async fn types(&mut self, line: &str) -> Result<()> {
        let printed = self.writers.during(self.shell.output(line)).await?;
        eprint!("{}", printed.everything());
        printed.must_succeed(line).map(drop)
    }

    async fn status(&mut self) -> Result<Vec<Finding>> {
        let line = format!("cargo xtask status {CLUSTER} --message-format json");
        let printed = self.writers.during(self.shell.output(&line)).await?;
        let found = serde_json::Deserializer::from_str(&printed.out).into_iter();
        let found: Result<Vec<Finding>, _> = found.collect();
        let found = found.with_context(|| format!("`status` printed `{}`", printed.out))?;
        if found.is_empty() {
            printed.must_succeed(&line)?;
        }
        Ok(found)
    }

    pub(super) async fn status_reports(&mut self, texts: &[&str]) -> Result<()> {
        let found = self.status().await?;
        for text in texts {
            let finding = found.iter().find(|finding| finding.message.contains(text));
            let outcome = finding.with_context(|| format!("it found {found:?}"));
            let title = format!("status reports what somebody changed: {text}");
            self.score.check("", &title, outcome.map(drop));
        }
        Ok(())
    }

    /// Ends a change: the cluster has to be as described, and clients must have written nearly all the time.
    pub(super) async fn settle(&mut self, change: &str) -> Result<()> {
        self.follow_advice().await?;
        self.wait_joined().await?;
        for (service, pause) in self.writers.pauses(self.begun) {
            let bound = match service {
                Service::Postgres(_) => self.bounds.postgres,
                Service::RedisCluster(_) => self.bounds.redis,
                Service::JetStream(_) => self.bounds.nats,
                Service::Etcd(_) | Service::Https(_) => self.bounds.others,
            };
            let component = service.component();
            let outcome = match pause <= bound {
                true => Ok(()),
                false => Err(anyhow!("there were none for {}", show(pause))),
            };
            let title = format!("{component}: writes go on ({change})");
            self.score.check(component, &title, outcome);
            let event = format!("longest pause of {component}");
            self.score.measure(change, &event, pause, bound);
        }
        self.begun = Instant::now();
        Ok(())
    }

    /// Waits until `status` finds nothing. Drift that it reports twice is ended with the commands that it proposes.
    async fn follow_advice(&mut self) -> Result<()> {
        let start = Instant::now();
        let mut before = Vec::new();
        loop {
            let found = self.status().await?;
            if found.is_empty() {
                return Ok(());
            }
            let is_in_time = start.elapsed() <= self.bounds.up;
            ensure!(is_in_time, "`status` still finds {found:#?}");
            let mut lines = BTreeSet::new();
            for finding in &found {
                if finding.is_drift() && before.contains(finding) {
                    lines.extend(finding.advice.clone());
                    lines.extend(finding.advice_for_primary());
                }
            }
            for line in lines {
                self.types(&line).await?;
            }
            before = found;
            let pause = tokio::time::sleep(Duration::from_secs(2));
            self.writers.during(pause).await;
        }
    }

    /// Asks the stores themselves whether they have all their members.
    async fn wait_joined(&mut self) -> Result<()> {
        for store in self.writers.place.services("look")? {
            // An emptied shard is not a complete one: `status` knows whether that is right.
            if matches!(store, Service::RedisCluster(_)) && STAGES[self.shell.stage].emptied > 0 {
                continue;
            }
            let what = format!("{}: every member has joined", store.component());
            let joined = async || store.whole(&self.project).await;
            let joined = patience::until(&what, self.bounds.rejoin, INTERVAL, joined);
            self.writers.during(joined).await?;
        }
        Ok(())
    }

    /// Prints what is known when the run cannot go on.
    async fn explain(&self) {
        let line = format!("cargo xtask status {CLUSTER}");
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
