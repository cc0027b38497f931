//! The end of `up`: waits for the checks of all components, and runs the first backups.

use std::thread;
use std::time::{Duration, Instant};

use lurus_spec::Compiled;
use lurus_spec::plan::{Plan, PortName};
use lurus_spec::targets::local::Local;

use crate::backend::shell::Shell;
use crate::observe::Observer;
use crate::observe::drift::{self, Finding, Kind};
use crate::planner::local::START_TIMEOUT;
use crate::planner::local::settle::{checks, missing_first_runs};
use crate::repo::workspace::Workspace;
use crate::run::{Operation, Phase, Runner, StepFailure};
use crate::safety::{CheckedPlan, check};
use crate::step::Stage;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

/// The phase after the checks.
const FIRST_RUNS_PHASE: usize = 1;

pub(super) struct PostStartChecks<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) compiled: &'a Compiled,
    pub(super) plan: &'a Plan,
    /// In the folder with `generated`.
    pub(super) shell: Shell<'a>,
    pub(super) timeout: u64,
    pub(super) secrets: Vec<String>,
    /// What `status` reports, unless a step has run since.
    pub(super) findings: Option<Vec<Finding>>,
}

impl PostStartChecks<'_> {
    /// Drift that only a person can end is a warning.
    pub(super) fn run(mut self, runner: &Runner<'_>) -> Result<(), Failure> {
        let checks = checks(
            self.plan,
            (self.timeout != START_TIMEOUT).then_some(self.timeout),
        );
        let phases = [self.check_stages(checks)?, CheckedPlan::default()].map(|plan| Phase {
            needs_lock: false,
            folder: Some(self.shell.folder.to_owned()),
            ..Phase::of(plan)
        });
        runner.run(&phases, &mut self)?;
        let findings = self.findings.take().map_or_else(|| self.status(), Ok)?;
        if !findings.is_empty() {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} {} runs, but `status` reports this:\n{}",
                self.plan.folder,
                drift::text(&findings)
            ));
        }
        Ok(())
    }

    /// No member stops in these stages.
    fn check_stages(&self, stages: Vec<Stage>) -> Result<CheckedPlan, Failure> {
        check(
            self.plan,
            On::Local,
            Default::default(),
            stages,
            Default::default(),
        )
    }

    fn status(&self) -> Result<Vec<Finding>, Failure> {
        let (workspace, compiled, plan) = (self.workspace, self.compiled, self.plan);
        let start = Instant::now();
        loop {
            let (mut observed, found) = drift::find(workspace, compiled, On::Local, &self.shell)?;
            let observer = Observer::new(plan, On::Local, &self.shell);
            let product_urls = drift::products::compare(&observer, &mut observed, &found.running);
            let findings = [found.unreachable, found.findings, product_urls].concat();
            let is_late = start.elapsed().as_secs() >= self.timeout;
            if is_late || findings.iter().all(|one| one.kind != Kind::Unknown) {
                return Ok(findings);
            }
            eprint("waiting until every component answers `status`\n");
            thread::sleep(Duration::from_secs(5));
        }
    }
}

impl Operation for PostStartChecks<'_> {
    fn begin(&mut self, phase: usize) -> Result<Option<CheckedPlan>, Failure> {
        if phase != FIRST_RUNS_PHASE {
            return Ok(None);
        }
        let findings = self.status()?;
        let pending_runs = missing_first_runs(self.plan, &findings);
        self.findings = pending_runs.is_empty().then_some(findings);
        self.check_stages(pending_runs).map(Some)
    }

    fn secrets(&self, _phase: usize) -> Vec<String> {
        self.secrets.clone()
    }

    fn on_stage_failure(
        &mut self,
        phase: usize,
        _: &Stage,
        _: &StepFailure,
        failure: Failure,
    ) -> Result<(), Failure> {
        // A task that fails has printed why, and the cluster is usable without it.
        if phase == FIRST_RUNS_PHASE {
            return Ok(());
        }
        let cluster = &self.plan.folder;
        Err(failure.with_advice(&format!(
            "{cluster} keeps running; if it only needs longer, run `cargo xtask up {cluster}` again"
        )))
    }
}

/// The URLs of the sites, and the published ports of the first member of each group.
pub(super) fn addresses(plan: &Plan, offset: u16) -> String {
    let published = Local::published_ports(plan);
    let (mut sites, mut ports) = (String::new(), String::new());
    for workload in &plan.workloads {
        let Some(first) = workload.members.first() else {
            continue;
        };
        let number = |port: &PortName| {
            Some(published.get(&(first.name.clone(), port.clone()))?.get() + offset)
        };
        for (site, port) in &workload.sites {
            let Some(number) = number(port) else { continue };
            let path = workload.site_paths.get(site);
            let (site, path) = (site.replace('*', "www"), path.map_or("/", String::as_str));
            let url = format!("https://{site}:{number}{path}").replace(":443/", "/");
            sites +=
                &format!("  {url}  curl --insecure --resolve {site}:{number}:127.0.0.1 {url}\n");
        }
        let published_ports = workload.published.iter();
        let published_ports =
            published_ports.filter_map(|port| Some(format!("{port} 127.0.0.1:{}", number(port)?)));
        let published_ports: Vec<String> = published_ports.collect();
        if !published_ports.is_empty() {
            ports += &format!("  {}: {}\n", first.name, published_ports.join(", "));
        }
    }
    sites + &ports + &crate::system::ports::offset_note(offset, "clients.json and the runbook")
}
