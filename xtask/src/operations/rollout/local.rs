//! Starts, changes and stops a generated cluster on the local Docker.

mod settle;
mod states;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use camino::Utf8Path;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::compose::{ComposeFile, Container, not_ready_reasons};
use lurus_spec::targets::encryption::{clients_before_authentication, container_states_command};
use lurus_spec::targets::local::Local;

use super::passes::{DeployTarget, PassGoal, Passes};
use crate::backend::advice::{Advisor, oom_line};
use crate::backend::checks::health_check;
use crate::backend::docker::{LocalProject, containers, last_health_output, last_lines};
use crate::backend::drain;
use crate::backend::runtime::{LocalRuntime, Runtime as _};
use crate::backend::shell::Shell;
use crate::observe::hosts::Observed;
use crate::observe::journal;
use crate::observe::{Observer, Query, Topic};
use crate::planner::encryption::Pass;
use crate::planner::local::{CHECK_TIMING, START_TIMEOUT, Up};
use crate::repo::description::{self, Description, Warnings, clusters};
use crate::repo::workspace::Workspace;
use crate::run::lock::HostLock;
use crate::run::{Consent, Runner};
use crate::safety::local::{scale_out, versions};
use crate::safety::{CheckedPlan, Exception, Waivers, deploy_refusals, primaries, removal};
use crate::secrets::{self, MissingPolicy, Scope, ScratchCopy};
use crate::system::arp_table;
use crate::system::outcome::{Failure, Verdict, refuse};
use crate::system::ports;
use crate::system::status_line::StatusLine;
use crate::system::target::On;
use crate::system::terminal::{ERROR, SUCCESS, WARNING, eprint, pluralize, print};

/// How a cluster is started.
pub(crate) struct Options {
    /// How many seconds to wait for a member, and for all of them at the end.
    pub(crate) timeout: u64,
    /// Whether images with a Dockerfile are built again.
    pub(crate) build: bool,
    /// Whether all changed members are recreated together.
    pub(crate) recreates_together: bool,
    /// Whether the steps are only shown.
    pub(crate) is_dry_run: bool,
    /// Whether the operator leaves the migrations out.
    pub(crate) skips_migrations: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            timeout: START_TIMEOUT,
            build: false,
            recreates_together: false,
            is_dry_run: false,
            skips_migrations: false,
        }
    }
}

pub(crate) fn up(
    workspace: &Workspace,
    cluster: &str,
    options: &Options,
) -> Result<Verdict, Failure> {
    let begin = Instant::now();
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden)?;
    On::Local.announce(cluster);
    description.ensure_fresh(workspace)?;
    let project = LocalProject::open(workspace, cluster)?;
    let mut secrets = BTreeMap::new();
    for compiled in &description.compiled {
        let keep =
            |at: &Workspace| secrets::reconcile(at, compiled, Scope::Local, MissingPolicy::Report);
        if options.is_dry_run {
            // Compose compares absolute paths, so the plan itself cannot be made in the copy.
            let scratch = ScratchCopy::of(workspace, compiled)?;
            keep(&scratch.workspace)?;
            scratch.ensure_equal(workspace, compiled, Local.name())?;
            continue;
        }
        let stored_secrets = keep(workspace)?;
        if let Some(missing) = stored_secrets.missing(workspace) {
            return Err(Failure::Machine(format!(
                "{missing}; if you only want to try the cluster, enter any text"
            )));
        }
        secrets.extend(stored_secrets.values);
    }
    let Some(plan) = description.compiled[0].plans.get(Local.name()) else {
        return Err(Failure::Usage(format!(
            "{cluster} is not described for local"
        )));
    };
    let mut shell = Shell::new(&workspace.root, plan);
    let marks = Observer::new(
        plan,
        On::Local,
        &shell.in_folder(workspace.generated_parent()),
    )
    .observe(&[]);
    Waivers::from(Exception::Up).ensure_waived(deploy_refusals(plan, On::Local, &marks))?;
    project.ensure_ports_free()?;
    shell.prelude += &format!("time_limit={}\n", options.timeout);
    let target = Docker {
        cluster,
        options,
        shell: &shell,
        secrets,
    };
    let passes = states::encryption_passes(workspace, &project, plan)?;
    let passes = Passes::plan(&target, On::Local, workspace, &description, passes)?;
    let lock = HostLock::new(plan, &shell, Vec::new(), "up");
    let consent = Consent::new(options.is_dry_run, true);
    let runner = Runner::new(lock, &consent);
    passes.run(&runner)?;
    if options.is_dry_run {
        print("after these steps, Compose starts or recreates all other services\n")?;
        return Ok(Verdict::Success);
    }
    let offset = ports::offset(&workspace.generated.join(cluster), plan)?;
    let settle = settle::PostStartChecks {
        workspace,
        compiled: &description.compiled[0],
        plan,
        shell: shell.in_folder(workspace.generated_parent()),
        timeout: options.timeout,
        secrets: target.secrets(),
        findings: None,
    };
    settle.run(&runner)?;
    print(&format!(
        "{SUCCESS}up:{SUCCESS:#} {cluster}, {} ready after {} s\n{}",
        pluralize(project.files()?.started_services().count(), "service"),
        begin.elapsed().as_secs(),
        settle::addresses(plan, offset)
    ))?;
    Ok(Verdict::Success)
}

/// The Docker of this machine.
struct Docker<'a> {
    cluster: &'a str,
    options: &'a Options,
    shell: &'a Shell<'a>,
    /// The secrets.
    secrets: BTreeMap<String, String>,
}

impl Docker<'_> {
    fn observe<'a>(
        &self,
        runtime: &'a LocalRuntime<'a>,
        compose_file: &'a Utf8Path,
        files: &Arc<ComposeFile>,
        pass: &'a Pass,
    ) -> Result<Up<'a>, Failure> {
        let (plan, shell) = (runtime.plan(), self.shell);
        let observer =
            Observer::new(plan, On::Local, shell).with_compose_file(compose_file.as_str());
        let mut observed = observer.observe(&[Topic::Containers]);
        for facts in observed.hosts.values_mut() {
            facts.described_services = Arc::clone(files);
        }
        let states = observed.all_states(plan);
        let mut up = Up {
            runtime,
            compose_file,
            pass,
            at_once: self.options.recreates_together,
            skips_migrations: self.options.skips_migrations,
            states: states.map_err(|why| Failure::Machine(why.concat()))?,
            leaders: BTreeSet::new(),
            alerts: None,
            failing_components: BTreeSet::new(),
        };
        let restarts = up.restarts().concat();
        if restarts.is_empty() {
            return Ok(up);
        }
        let restarted_members = || restarts.iter().map(|one| (one.workload, one.member));
        let mut questions = Query::roles(restarted_members());
        // The alerts of members that are down begin to fire one by one.
        if up.states.values().all(|state| state.problem.is_none()) && !pass.switches_clients() {
            questions.extend(Query::alerts(plan, |_| true));
        }
        observer.query(&mut observed, &questions);
        // A member that does not answer may need this very change.
        up.leaders =
            primaries::primaries_among(&observed, plan, On::Local, true, restarted_members())?;
        up.alerts = observed.alerts;
        for component in BTreeSet::from_iter(restarts.iter().map(|one| &one.workload.component)) {
            let fails = |line: &String| shell.query(&format!("time_limit=0\n{line}")).is_err();
            if !up.is_monitor(component)
                && health_check(&Local, plan, component, CHECK_TIMING)
                    .iter()
                    .any(fails)
            {
                up.failing_components.insert(component.clone());
            }
        }
        Ok(up)
    }
}

impl DeployTarget for Docker<'_> {
    fn plan(&self, goal: PassGoal<'_>, _has_begun: bool) -> Result<CheckedPlan, Failure> {
        let (workspace, description, pass) = (goal.workspace, goal.description, goal.pass);
        let (cluster, options, shell) = (self.cluster, self.options, self.shell);
        let project = LocalProject::open(workspace, cluster)?;
        let files = Arc::new(project.files()?);
        arp_table::warn(files.started_services().count());
        if !options.is_dry_run {
            let built = match options.build {
                true => project.build()?,
                false => project.build_missing()?,
            };
            if !built.success() {
                return Err(project.compose_failure(workspace, "build"));
            }
        }
        let plan = &description.compiled[0].plans[Local.name()];
        scale_out::check(plan, &project.run_shell("docker volume ls --quiet")?.stdout)?;
        let running = project
            .run_shell(&versions::list_images_command(plan))?
            .stdout;
        versions::check(&description.compiled[0], plan, &running)?;
        let present = containers(&files)?;
        let present = present.iter().map(|one| one.service.as_str()).collect();
        let mut answers = Observed::default();
        Observer::new(plan, On::Local, shell)
            .query(&mut answers, &removal::queries(plan, &present));
        refuse(removal::refusals(plan, &present, &answers))?;
        let running = match pass.is_downgrade() {
            true => String::new(),
            false => {
                project
                    .run_shell(&container_states_command(plan.identity()))?
                    .stdout
            }
        };
        let plan = &clients_before_authentication(plan, &running);
        let runtime = &LocalRuntime::with_file(plan, project.file.as_str());
        let up = self.observe(runtime, &project.file, &files, pass)?;
        for warning in up.warnings() {
            eprint(&format!("{WARNING}warning:{WARNING:#} {warning}\n"));
        }
        let interrupted = up.interrupted_members().join(", ");
        if options.is_dry_run && !interrupted.is_empty() {
            print(&format!(
                "outage: Compose recreates {interrupted} without a rolling restart\n"
            ))?;
        }
        up.plan()
    }

    fn secrets(&self) -> Vec<String> {
        self.secrets.values().cloned().collect()
    }

    fn advice(&self) -> String {
        format!(
            "later steps have not run: fix the cause, and run `cargo xtask up {}` again. \
             If members wait for each other, or a switchover cannot succeed, \
             `--at-once` recreates them together",
            self.cluster
        )
    }

    /// Compose starts or recreates all other services.
    fn finish(&self, goal: PassGoal<'_>) -> Result<(), Failure> {
        let (workspace, description) = (goal.workspace, goal.description);
        let (cluster, values) = (self.cluster, &self.secrets);
        let project = LocalProject::open(workspace, cluster)?;
        let files = project.files()?;
        let all = files.started_services().count();
        let bound = Duration::from_secs(self.options.timeout);
        let advisor = description.compiled[0]
            .plans
            .get(Local.name())
            .map(Advisor::of);
        if !project.up(&files)?.success() || !project.recreate_replaced(&files)?.success() {
            print_failures(&files, &containers(&files)?, values, advisor.as_ref());
            return Err(project.compose_failure(workspace, "up"));
        }
        let start = Instant::now();
        let mut progress = Progress::new(all);
        loop {
            let containers = containers(&files)?;
            let waiting = unready_reasons(&files, &containers).into_iter();
            let waiting: Vec<String> = waiting
                .map(|(name, why)| format!("{name} ({why})"))
                .collect();
            progress.show(all - waiting.len(), &waiting);
            if waiting.is_empty() {
                drop(progress);
                return undrain(workspace, description);
            }
            if start.elapsed() >= bound {
                drop(progress);
                print_failures(&files, &containers, values, advisor.as_ref());
                return Err(Failure::Machine(format!(
                    "{cluster} is not up after {} s: {} not ready; it keeps running, and `cargo xtask status {cluster} --on local` shows its state",
                    bound.as_secs(),
                    pluralize(waiting.len(), "service")
                )));
            }
            thread::sleep(Duration::from_secs(1));
        }
    }
}

pub(crate) fn down(
    workspace: &Workspace,
    cluster: &str,
    volumes: bool,
) -> Result<Verdict, Failure> {
    clusters(workspace, Some(cluster))?;
    On::Local.announce(cluster);
    let project = LocalProject::open(workspace, cluster)?;
    states::save_states(workspace, &project, cluster, volumes)?;
    let status = project.down(volumes.then_some("--volumes"))?;
    if volumes {
        project.remove_unused_volumes()?;
    }
    if !status.success() {
        return Err(project.compose_failure(workspace, "down"));
    }
    let state = journal::local_folder(workspace.generated_parent(), cluster);
    for file in [journal::JOURNAL_FILE, journal::ABANDONED_FILE].map(|name| state.join(name)) {
        if volumes && file.exists() {
            fs_err::remove_file(file)?;
        }
    }
    print(&format!("{SUCCESS}down:{SUCCESS:#} {cluster}\n"))?;
    Ok(Verdict::Success)
}

/// Puts back what a failed or interrupted run has left drained.
fn undrain(workspace: &Workspace, description: &Description) -> Result<(), Failure> {
    let compiled = description.compiled.iter();
    for plan in compiled.filter_map(|compiled| compiled.plans.get(Local.name())) {
        let shell = Shell::new(&workspace.root, plan);
        for line in drain::undrain_all(&Local, plan, &[]) {
            shell.query(&line).map_err(Failure::Machine)?;
        }
    }
    Ok(())
}

/// The reason why each service is not ready yet.
fn unready_reasons<'f>(
    files: &'f ComposeFile,
    containers: &[Container],
) -> BTreeMap<&'f str, String> {
    let services = files.started_services();
    let services = services.map(|(name, service)| (name.as_str(), service.kind()));
    not_ready_reasons(services, containers)
}

/// The maximum number of services in a line of progress.
const MAX_LISTED: usize = 6;

/// The first services that are not ready, and the number of the others.
fn summarize_unready(waiting: &[String]) -> String {
    let (named, rest) = waiting.split_at(waiting.len().min(MAX_LISTED));
    let more = match rest.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    named.join(", ") + &more
}

/// The maximum number of services whose failure is explained: one cause often affects many services.
const MAX_EXPLAINED: usize = 3;

/// Prints why services are not ready, with the values of secrets masked.
fn print_failures(
    files: &ComposeFile,
    containers: &[Container],
    secrets: &BTreeMap<String, String>,
    advisor: Option<&Advisor>,
) {
    let mask = |text: String| {
        secrets.iter().fold(text, |text, (name, value)| {
            text.replace(value.as_str(), &format!("<{name}>"))
        })
    };
    let mut failed_services: Vec<(&Container, String)> = containers
        .iter()
        .filter_map(|container| {
            let service = files.services.get(&container.service)?;
            Some((container, container.not_ready_reason(service.kind())?))
        })
        .collect();
    // Services that failed explain more than services that are still starting.
    failed_services.sort_by_key(|(container, how)| {
        let is_starting = ["starting", "running", "created"].contains(&how.as_str());
        (is_starting, container.service.clone())
    });
    for (container, how) in failed_services.into_iter().take(MAX_EXPLAINED) {
        eprint(&format!("{ERROR}{}:{ERROR:#} {how}\n", container.service));
        if let Some(text) = last_health_output(container) {
            eprint(&format!("  its health check says: {}\n", mask(text)));
        }
        let mut lines = last_lines(container);
        lines.extend(oom_line(&container.id));
        let log = mask(lines.join("\n"));
        if !lines.is_empty() {
            eprint("  its last log lines:\n");
        }
        for line in log.lines() {
            eprint(&format!("    {line}\n"));
        }
        if let Some(advisor) = advisor {
            eprint(&advisor.for_log(&container.service, &log));
        }
    }
}

/// On a terminal, one line that is written again for each look at the containers; otherwise a line for each change.
struct Progress {
    terminal: Option<StatusLine>,
    last_line: String,
    all: usize,
    start: Instant,
}

impl Progress {
    fn new(all: usize) -> Progress {
        Progress {
            terminal: StatusLine::new(),
            last_line: String::new(),
            all,
            start: Instant::now(),
        }
    }

    fn show(&mut self, ready: usize, waiting: &[String]) {
        let list = match waiting {
            [] => String::new(),
            _ => format!(", waiting for {}", summarize_unready(waiting)),
        };
        let line = format!("{ready} of {} ready{list}", self.all);
        if let Some(terminal) = &self.terminal {
            let seconds = self.start.elapsed().as_secs();
            terminal.show(format!("{seconds} s: {line}"));
        } else if self.last_line != line {
            eprint(&format!("{line}\n"));
            self.last_line = line;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::summarize_unready;

    #[test]
    fn a_line_of_progress_is_short() {
        let names: Vec<String> = (1..=8).map(|number| format!("a-{number}")).collect();
        assert_eq!(
            summarize_unready(&names),
            "a-1, a-2, a-3, a-4, a-5, a-6 and 2 more"
        );
        assert_eq!(summarize_unready(&names[..2]), "a-1, a-2");
    }
}
