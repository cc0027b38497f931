//! Controls one compose project through the `docker` command line.
//!
//! In: the files and the name of the project. Out: its services and their state. This module does not know any product, and only
//! touches containers of its own project.

mod health;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use lurus_spec::targets::compose::{Container, ServiceKind, not_ready_reasons};
use tokio::process::Command;

pub use self::health::DISABLED_INTERVAL;
use self::health::HealthChecks;
use crate::layout::Layout;
use crate::process;
use crate::wait;

/// A project that this run may create and destroy.
pub struct Project {
    docker: Docker,
    name: String,
    files: Vec<PathBuf>,
    env_file: PathBuf,
    layout: Layout,
    skipped: BTreeSet<String>,
    /// Set if the run checks the health of members itself, instead of the engine.
    health_checks: Option<HealthChecks>,
}

/// A Docker engine: the command line that comes before the arguments of `docker`.
#[derive(Debug, Clone)]
pub struct Docker(Vec<String>);

/// Runs commands in the container of a service.
#[expect(async_fn_in_trait, reason = "every caller waits for the answer itself")]
pub trait ContainerExec {
    /// Runs a command inside `service` and returns what it printed.
    async fn exec(&self, service: &str, command: &[String]) -> Result<String>;
}

/// A service that is not started because an image is not available.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SkippedService {
    pub service: String,
    /// The missing image: its own, or that of a service that it depends on.
    pub image: String,
}

/// The prefix of every project name that this driver touches, because it deletes the project's volumes.
const PROJECT_PREFIX: &str = "lurus-e2e";

/// The time limit for a query to the engine.
const QUERY_TIMEOUT: Duration = Duration::from_secs(30);

/// The time limit for pulling an image.
const PULL_TIMEOUT: Duration = Duration::from_secs(120);

/// The time limit for `down`: the longest stop grace period in use is two minutes.
const DOWN_TIMEOUT: Duration = Duration::from_secs(300);

/// What `down` does with volumes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Volumes {
    /// Keeps them, so that `up` finds the data again.
    Keep,
    /// Deletes them.
    Delete,
}

impl Project {
    /// Opens the project `name` of these files on the engine of this machine, which other projects use too. Its name must begin
    /// with `lurus-e2e`, and no other such project may have containers there. `groups` has the services of each group.
    pub async fn open_on_shared_engine(
        name: String,
        files: Vec<PathBuf>,
        env_file: PathBuf,
        groups: &BTreeMap<String, Vec<String>>,
    ) -> Result<Self> {
        ensure_test_project(&name)?;
        let engine = Docker::local();
        let list =
            Container::list_args_with_format(None, "{{.Label \"com.docker.compose.project\"}}");
        let list: Vec<&str> = list.iter().map(String::as_str).collect();
        ensure_only_project(&name, &engine.docker(&list, QUERY_TIMEOUT).await?)?;
        Self::open(engine, name, files, env_file, groups).await
    }

    /// Opens the project `name` of these files on an engine that no other project uses.
    pub async fn open(
        docker: Docker,
        name: String,
        files: Vec<PathBuf>,
        env_file: PathBuf,
        groups: &BTreeMap<String, Vec<String>>,
    ) -> Result<Self> {
        let mut project = Self {
            docker,
            name,
            files,
            env_file,
            layout: Layout::default(),
            skipped: BTreeSet::new(),
            health_checks: None,
        };
        let config = ["config", "--format", "json"];
        let config = project.compose(&config, QUERY_TIMEOUT).await?;
        project.layout = Layout::parse(&config, groups)?;
        Ok(project)
    }

    /// Checks the health of members when the run needs the result, not at the interval in the files. This way checks do not slow
    /// down members under load.
    pub fn check_on_demand(&mut self) -> Result<()> {
        let health_checks = HealthChecks::new(&self.layout)?;
        self.files.push(health_checks.overlay.path().to_owned());
        self.health_checks = Some(health_checks);
        Ok(())
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// The services that the files describe.
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Leaves out the services whose image is not on the engine and cannot be pulled, and the services that depend on them.
    pub async fn skip_unavailable_images(&mut self) -> Result<BTreeSet<SkippedService>> {
        let services = self.layout.services();
        let pulled = services.filter(|(_, service)| !service.is_built());
        let images: BTreeSet<&str> = pulled.map(|(_, service)| service.image()).collect();
        let engine = &self.docker;
        let tried = images.into_iter().map(|image| async move {
            let inspect = ["image", "inspect", "--format", "{{.Id}}", image];
            if engine.docker(&inspect, QUERY_TIMEOUT).await.is_ok() {
                return None;
            }
            eprintln!("  pulling {image}");
            let pulled = engine
                .docker(&["pull", "--quiet", image], PULL_TIMEOUT)
                .await;
            pulled.is_err().then(|| image.to_owned())
        });
        let missing = futures_util::future::join_all(tried).await;
        let mut skipped = BTreeSet::new();
        for image in missing.into_iter().flatten() {
            let services = self.layout.services();
            let roots = services.filter(|(_, service)| service.image() == image);
            let roots = roots.map(|(name, _)| name.to_owned()).collect();
            for service in self.layout.with_dependents(&roots) {
                if self.skipped.insert(service.clone()) {
                    let image = image.clone();
                    skipped.insert(SkippedService { service, image });
                }
            }
        }
        Ok(skipped)
    }

    /// Leaves out these services too.
    pub(crate) fn skip_services(&mut self, services: BTreeSet<String>) {
        self.skipped.extend(services);
    }

    /// The services that are left out.
    pub fn skipped_services(&self) -> &BTreeSet<String> {
        &self.skipped
    }

    /// Whether no service is left out.
    pub fn is_complete(&self) -> bool {
        self.skipped.is_empty()
    }

    /// Whether the project has this service and it is not left out.
    pub fn has_service(&self, service: &str) -> bool {
        self.layout.service(service).is_some() && !self.skipped.contains(service)
    }

    /// Starts every service and waits until each server is healthy and each task has exited with 0.
    pub async fn up(&self, time_limit: Duration) -> Result<()> {
        let start = Instant::now();
        let kinds = self.kinds();
        // Without names, Compose would itself wait for the members, and not say which ones are missing.
        let named: Vec<&str> = kinds.keys().map(String::as_str).collect();
        let arguments = [&["up", "--detach", "--quiet-pull"], named.as_slice()].concat();
        self.compose(&arguments, time_limit).await?;
        let mut preview_text = String::new();
        let left = time_limit.saturating_sub(start.elapsed());
        wait::until("up", left, Duration::from_secs(2), async || {
            let outcome = self.ensure_none_waiting(&kinds).await;
            if let Err(waiting) = &outcome {
                let waiting = format!("{waiting:#}");
                if waiting != preview_text {
                    eprintln!("  {:5.1} s  {waiting}", start.elapsed().as_secs_f64());
                    preview_text = waiting;
                }
            }
            outcome
        })
        .await
    }

    /// Stops and removes every container and network of the project.
    ///
    /// Docker 20 sometimes reports that a network is in use although it has no containers, until the engine is restarted
    /// (moby/moby#43286). This is printed but is not an error, because `up` can use the existing network.
    pub async fn down(&self, volumes: Volumes) -> Result<()> {
        let arguments: &[&str] = match volumes {
            Volumes::Keep => &["down", "--remove-orphans"],
            // The data is deleted anyway, so services get no time to save it.
            Volumes::Delete => &["down", "--remove-orphans", "--volumes", "--timeout", "1"],
        };
        let Err(why) = self.compose(arguments, DOWN_TIMEOUT).await else {
            return match volumes {
                Volumes::Keep => Ok(()),
                Volumes::Delete => self.delete_volumes().await,
            };
        };
        let is_of_network = format!("{why:#}").contains("has active endpoints");
        if is_of_network && self.containers().await?.is_empty() {
            eprintln!(
                "  Docker reports an unused network as in use until it is restarted: {why:#}"
            );
            return Ok(());
        }
        Err(why)
    }

    /// Deletes the volumes of members that the files no longer name. A new member of the same name would start with their data.
    async fn delete_volumes(&self) -> Result<()> {
        let project_filter = format!("label=com.docker.compose.project={}", self.name);
        let list = ["volume", "ls", "--quiet", "--filter", &project_filter];
        let left = self.docker.docker(&list, QUERY_TIMEOUT).await?;
        let mut remove = vec!["volume", "rm", "--force"];
        remove.extend(left.lines());
        if remove.len() > 3 {
            self.docker.docker(&remove, DOWN_TIMEOUT).await?;
        }
        Ok(())
    }

    /// Kills the main processes of services with SIGKILL at the same moment, and returns when they are gone. With seconds in
    /// between, other members would take over from the first one before the second one is gone.
    pub async fn kill(&self, services: &[String]) -> Result<()> {
        let mut ids = Vec::new();
        for service in services {
            ids.push(self.container_id(service).await?);
        }
        let names = services.join(" and ");
        let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
        if let Some(health_checks) = &self.health_checks {
            health_checks.forget(&ids);
        }
        let kill = [&["kill", "--signal", "KILL"], &ids[..]].concat();
        let killed = self.docker.docker(&kill, QUERY_TIMEOUT).await;
        killed.with_context(|| format!("{names} cannot be killed"))?;
        let what = format!("{names}: gone");
        let inspect = [&["inspect", "--format", "{{.State.Running}}"], &ids[..]].concat();
        wait::until(
            &what,
            QUERY_TIMEOUT,
            Duration::from_millis(100),
            async || {
                let running = self.docker.docker(&inspect, QUERY_TIMEOUT).await?;
                ensure!(!running.contains("true"), "still running after SIGKILL");
                Ok(())
            },
        )
        .await
    }

    /// Starts the killed `service` again. Fails if it is already running: then something else started it, and the test did not
    /// test this fault.
    pub async fn start(&self, service: &str) -> Result<()> {
        let mut containers = self.containers().await?;
        containers.retain(|container| container.service == service);
        ensure!(
            containers
                .iter()
                .all(|candidate| candidate.state != "running"),
            "{service} was killed, but something restarted it before the test did"
        );
        let id = self.container_id(service).await?;
        let started = self.docker.docker(&["start", &id], QUERY_TIMEOUT).await;
        started.with_context(|| format!("{service} cannot be started again"))?;
        Ok(())
    }

    /// Whether every service is ready. The error names those that are not.
    pub async fn ensure_all_ready(&self) -> Result<()> {
        self.ensure_none_waiting(&self.kinds()).await
    }

    /// Whether `service` is ready. The error says why not.
    pub async fn ensure_ready(&self, service: &str) -> Result<()> {
        let mut only = self.kinds();
        only.retain(|name, _| name == service);
        self.ensure_none_waiting(&only).await
    }

    /// Prints why services are not ready, and the last log lines of these services and of `suspects`.
    pub async fn print_diagnostics(&self, suspects: &[String]) {
        let Ok(mut containers) = self.containers().await else {
            return;
        };
        // Without its own checks, the engine says of every container that it is starting.
        if let Some(health_checks) = &self.health_checks {
            health_checks.run(&self.docker, &mut containers).await;
        }
        for (service, kind) in self.kinds() {
            for container in containers
                .iter()
                .filter(|candidate| candidate.service == service)
            {
                if let Some(reason) = container.not_ready_reason(kind) {
                    eprintln!("  {service} is not ready: {reason}");
                    self.print_container_diagnostics(container).await;
                }
            }
        }
        for container in containers {
            if suspects.contains(&container.service) {
                self.print_logs(&container).await;
            }
        }
    }

    /// Prints the last health check and the last log lines of a container that is not ready.
    async fn print_container_diagnostics(&self, container: &Container) {
        if self.health_checks.is_some()
            && container.health == "starting"
            && let Err(why) = health::check(&self.docker, &container.id).await
        {
            eprintln!("    health check: {why:#}");
        }
        let format = "{{if .State.Health}}{{range .State.Health.Log}}{{.Output}}{{end}}{{end}}";
        let inspect = ["inspect", "--format", format, &container.id];
        if let Ok(output) = self.docker.docker(&inspect, QUERY_TIMEOUT).await
            && let Some(last) = output.lines().rfind(|line| !line.trim().is_empty())
        {
            eprintln!("    last health check: {}", last.trim());
        }
        self.print_logs(container).await;
    }

    /// Fails with the services that are not ready.
    async fn ensure_none_waiting(&self, kinds: &BTreeMap<String, ServiceKind>) -> Result<()> {
        let mut containers = self.containers().await?;
        containers.retain(|container| kinds.contains_key(&container.service));
        if let Some(health_checks) = &self.health_checks {
            health_checks.run(&self.docker, &mut containers).await;
        }
        let services = kinds.iter().map(|(name, kind)| (name.as_str(), *kind));
        let missing = not_ready_reasons(services, &containers);
        ensure!(missing.is_empty(), progress_summary(kinds.len(), &missing));
        Ok(())
    }

    /// The id of the only container of `service`.
    async fn container_id(&self, service: &str) -> Result<String> {
        let containers = self.containers().await?.into_iter();
        let mut service_containers = containers.filter(|container| container.service == service);
        match (service_containers.next(), service_containers.next()) {
            (Some(container), None) => Ok(container.id),
            (Some(_), Some(_)) => {
                bail!("service {service} has several containers, but the test expects one")
            }
            (None, _) => bail!(
                "service {service} of the contract has no container in project {}",
                self.name
            ),
        }
    }

    async fn containers(&self) -> Result<Vec<Container>> {
        let list = Container::list_args(&self.name);
        let list: Vec<&str> = list.iter().map(String::as_str).collect();
        let text = self.docker.docker(&list, QUERY_TIMEOUT).await?;
        Container::parse(&text).context("cannot read the output of `docker ps`")
    }

    /// The kind of each service that is started.
    fn kinds(&self) -> BTreeMap<String, ServiceKind> {
        let services = self.layout.services();
        let started = services.filter(|(name, _)| !self.skipped.contains(*name));
        let kinds = started.map(|(name, service)| (name.to_owned(), service.kind()));
        kinds.collect()
    }

    /// Runs `docker compose` with the files of the project.
    async fn compose(&self, command: &[&str], time_limit: Duration) -> Result<String> {
        let files = self.files.iter();
        let files = files.map(|file| format!("--file={}", file.display()));
        let mut files: Vec<String> = files.collect();
        files.push(format!("--env-file={}", self.env_file.display()));
        let mut arguments = vec!["compose", "--project-name", &self.name];
        arguments.extend(files.iter().map(String::as_str));
        arguments.extend(command);
        let command_name = format!("docker compose {}", command[0]);
        process::run(&command_name, self.docker.command(&arguments), time_limit).await
    }

    /// Prints the last log lines of a container.
    async fn print_logs(&self, container: &Container) {
        eprintln!("    last lines of {}:", container.service);
        let logs = self.docker.command(&container.log_args());
        if let Ok(output) = process::output("docker logs", "docker", logs, QUERY_TIMEOUT).await {
            let out = String::from_utf8_lossy(&output.stdout);
            let errors = String::from_utf8_lossy(&output.stderr);
            for line in Container::sort_log_lines(&out, &errors) {
                eprintln!("      {line}");
            }
        }
    }
}

impl ContainerExec for Project {
    async fn exec(&self, service: &str, command: &[String]) -> Result<String> {
        let id = self.container_id(service).await?;
        let mut arguments = vec!["exec", id.as_str()];
        arguments.extend(command.iter().map(String::as_str));
        let printed = self.docker.docker(&arguments, QUERY_TIMEOUT).await;
        printed.with_context(|| format!("inside {service}"))
    }
}

impl Docker {
    /// The engine of this machine.
    pub fn local() -> Self {
        Self(vec!["docker".to_owned()])
    }

    /// Another engine. `args` is the command that runs `docker` there.
    pub fn via_command(args: impl IntoIterator<Item = String>) -> Self {
        Self(args.into_iter().chain(["docker".to_owned()]).collect())
    }

    /// Its ID, which is the same for all users of the engine.
    pub async fn engine_id(&self) -> Result<String> {
        let id = self
            .docker(&["info", "--format", "{{.ID}}"], QUERY_TIMEOUT)
            .await?;
        Ok(id.trim().to_owned())
    }

    /// Runs `docker` and returns its standard output.
    async fn docker(&self, arguments: &[&str], time_limit: Duration) -> Result<String> {
        let command_name = format!("docker {}", arguments[0]);
        process::run(&command_name, self.command(arguments), time_limit).await
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.0[0]);
        command.args(&self.0[1..]).args(arguments);
        command
    }
}

/// `3 of 5 ready; starting: redis-1 redis-2`
fn progress_summary(all: usize, missing: &BTreeMap<&str, String>) -> String {
    let mut by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (service, why) in missing {
        by_reason.entry(why).or_default().push(service);
    }
    let groups = by_reason.into_iter();
    let groups = groups.map(|(why, services)| format!("{why}: {}", services.join(" ")));
    let (ready, groups) = (all - missing.len(), groups.collect::<Vec<_>>().join("; "));
    format!("{ready} of {all} ready; {groups}")
}

/// Refuses names of other projects, because the project is deleted with its volumes.
fn ensure_test_project(name: &str) -> Result<()> {
    ensure!(
        name.starts_with(PROJECT_PREFIX),
        "the test deletes project `{name}` with its volumes: give --project a name that begins with {PROJECT_PREFIX}"
    );
    Ok(())
}

/// Refuses to start if another project of this driver has containers, because both use the same ports and networks. `others` has
/// the project of each container on the engine, one per line.
fn ensure_only_project(name: &str, others: &str) -> Result<()> {
    let mut others = others.lines();
    match others.find(|other| other.starts_with(PROJECT_PREFIX) && *other != name) {
        None => Ok(()),
        Some(other) => bail!(
            "project {other} has containers on this Docker host and uses the same ports and networks: delete it with `docker compose -p {other} down -v`"
        ),
    }
}

#[cfg(test)]
mod tests;
