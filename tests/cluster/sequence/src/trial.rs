//! One step: its command, the way out of its disturbance by the printed advice alone, and the checks.

mod checks;
mod disturbance;
mod effects;
mod lock;
mod majority;
mod overload;
mod pause;
mod power;
mod prediction;
mod rebuild;
mod rented;
mod stops;
mod terminal;
mod timelines;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Context as _, Result, bail, ensure};

pub(crate) use self::checks::ensure_none;
use self::disturbance::Fault;
use self::lock::Blocker;
use crate::clients::NOT_IN_DNS_FILE;
use crate::description::Description;
use crate::intent::Intent;
use crate::light;
use crate::machines::{Facts, Host};
use crate::one_server;
use crate::operation;
use crate::output::{Outcome, subcommand_of};
use crate::requests::{Clients, Kind, MAX_FAILOVER, now};
use crate::site::{ROLLOUT, STATUS, Site, eventually};
use crate::step::{Disturbance, Operation, Step, Trigger};

/// The commands that may follow a disturbance. `status` and edits do not count.
const MAX_COMMANDS: usize = 3;
/// The seconds that a cluster may take to become healthy by itself.
const SETTLE_SECONDS: f64 = 180.0;

type Snapshot = BTreeMap<Host, Facts>;

struct Scenario<'a> {
    site: &'a mut Site,
    step: &'a Step,
    clients: Clients,
    initial_state: InitialState,
    intent: Intent,
    fault: Fault,
    blocker: Blocker,
    /// When something has happened to the cluster that clients may notice.
    disruption_times: Vec<f64>,
    /// When a single host has lost its power, which is what the cluster claims to survive.
    host_losses: Vec<f64>,
    /// From the return of a host, or the first of several restarts, until the members are healthy.
    boot_windows: Vec<Range<f64>>,
    /// The failures that a plan has announced.
    announced_failures: Vec<(&'static [Kind], Range<f64>)>,
    /// The commands that were meant to change something, and when each of their stages began.
    commands: Vec<Outcome>,
    stages: Vec<(f64, String)>,
    /// The hosts at the beginning, before each command, and at the end.
    snapshots: Vec<Snapshot>,
    is_reverted: bool,
    findings: Vec<String>,
}

struct InitialState {
    time: f64,
    description: Description,
    secrets: Facts,
    timeline: u32,
}

/// Returns a summary, or fails with every check that does not hold.
pub(crate) fn run(site: &mut Site, step: &Step) -> Result<String> {
    if step.operation.is_start() {
        println!("$ {ROLLOUT}");
        ensure!(
            site.shell(ROLLOUT).status()?.success(),
            "`{ROLLOUT}` failed"
        );
    } else if step.operation == Operation::Rebuild {
        rebuild::run(site)?;
    } else if step.operation == Operation::Debian {
        crate::debian::create_table(site)?;
    } else if step.operation == Operation::Destroy {
        one_server::destroy(site)?;
    } else if let Operation::Fill { megabytes } = step.operation {
        one_server::fill(site, megabytes)?;
    }
    let mut in_dns = site.description.clone();
    if in_dns.hosts.len() == 1 && matches!(step.operation, Operation::Move { .. }) {
        in_dns.hosts.push(site.machines.next_host());
    }
    // Each restart of an instance waits for them. `light.txt` has the one rotation that takes that time.
    let changes_hosts = matches!(
        step.operation,
        Operation::Move { .. } | Operation::Separate | Operation::Grow | Operation::Shrink
    );
    let is_quick_rotation = matches!(step.operation, Operation::Rotate { .. })
        && !site.description.has_released_template;
    let has_long_streams = site.description.is_light && !changes_hosts && !is_quick_rotation;
    let mut scenario = Scenario {
        clients: Clients::start(&site.machines, &in_dns, has_long_streams)?,
        initial_state: InitialState {
            time: now(),
            description: site.description.clone(),
            secrets: site.secrets()?,
            timeline: effects::timeline(site)?,
        },
        fault: Fault::select_victims(site, step)?,
        blocker: Blocker::default(),
        site,
        step,
        intent: Intent::default(),
        disruption_times: Vec::new(),
        host_losses: Vec::new(),
        boot_windows: Vec::new(),
        announced_failures: Vec::new(),
        commands: Vec::new(),
        stages: Vec::new(),
        snapshots: Vec::new(),
        is_reverted: false,
        findings: Vec::new(),
    };
    let result = scenario.run_operation();
    fs_err::write(scenario.site.machines.path(NOT_IN_DNS_FILE), "")?;
    let has_recovered = result.is_ok();
    scenario.record_check("advice", result);
    let summary = scenario.check(has_recovered)?;
    ensure!(
        scenario.findings.is_empty(),
        "{}",
        scenario.findings.join("\n")
    );
    if step.operation.is_edit() && !scenario.is_reverted {
        scenario.site.previous = Some(scenario.initial_state.description);
    }
    if scenario.site.first_state.is_none() && !scenario.site.description.is_light {
        scenario.site.first_state = Some((
            now(),
            scenario.site.sql("SELECT count(*) FROM ledger")?.parse()?,
        ));
    }
    Ok(summary)
}

impl Scenario<'_> {
    fn record_check(&mut self, check: &str, result: Result<()>) {
        if let Err(why) = result {
            self.findings.push(format!("  FAIL {check}: {why:#}"));
        }
    }

    fn run_operation(&mut self) -> Result<()> {
        self.take_snapshot()?;
        eventually(SETTLE_SECONDS, || {
            self.clients.check_served_since(self.initial_state.time)
        })?;
        light::create_app_streams(self.site, self.step)?;
        self.intent = operation::prepare(self.site, &self.step.operation)?;
        if let Operation::Survive { .. } = self.step.operation {
            return self.lose_majority();
        }
        if self.step.operation == Operation::StoppedMajority {
            return self.stop_majority();
        }
        if self.step.operation == Operation::EarlyStop {
            return self.stop_replica_early();
        }
        if let Operation::PowerCuts { .. } = self.step.operation {
            return self.cut_power();
        }
        if let Operation::HastyRestarts { rounds } = self.step.operation {
            return self.restart_rapidly(rounds);
        }
        if self.step.operation == Operation::TimelineTwice {
            return self.take_timeline_twice();
        }
        if self.step.operation == Operation::Starve {
            self.apply_overload("start_busy_loops", "stop_busy_loops")?;
        } else if self.step.operation == Operation::StopDocker {
            self.apply_overload("stop_docker", "start_docker")?;
        }
        if matches!(self.step.operation, Operation::Replace { .. }) {
            self.disruption_times.push(now());
            self.site.machines.install(&self.intent.hosts)?;
        }
        if self.is_next_trigger(&Trigger::Start) {
            self.inject_disturbance(None)?;
        }
        self.wait_for_clients()?;
        let first = match self.intent.command_line.clone() {
            Some(line) => Some(self.run_until_undisturbed(&line)?),
            None => None,
        };
        let is_bad = self.step.operation == Operation::BadRelease;
        let has_succeeded = first.as_ref().is_none_or(Outcome::succeeded);
        ensure!(!(is_bad && has_succeeded), "a bad release was rolled out");
        if is_bad && self.step.disturbances.is_empty() {
            let again = self.run_command(ROLLOUT)?;
            ensure!(!again.succeeded(), "a bad release passed the second time");
        }
        if self.is_next_trigger(&Trigger::End) {
            self.inject_disturbance(None)?;
        }
        if !self.fault.was_injected && !is_bad && !has_succeeded {
            bail!("the command failed, although nothing had disturbed it");
        }
        self.recover_by_advice(first.filter(|outcome| !outcome.succeeded()))?;
        // A bad release ends before most of its stages.
        ensure!(
            self.fault.next_trigger().is_none() || is_bad && self.step.disturbances.len() == 1,
            "the moment of a disturbance never came"
        );
        Ok(())
    }

    /// The cluster has to survive a disturbance without anybody's help.
    fn wait_for_clients(&self) -> Result<()> {
        let Some(&time) = self.disruption_times.last() else {
            return Ok(());
        };
        let settled = eventually(MAX_FAILOVER, || self.clients.check_settled_since(time));
        settled.context("the cluster does not survive the disturbance")
    }

    /// Ends the disturbance, and types what is advised until the operation is done and `status` is clean.
    fn recover_by_advice(&mut self, mut failed: Option<Outcome>) -> Result<()> {
        let limit = self.commands.len() + MAX_COMMANDS;
        let is_bad = self.step.operation == Operation::BadRelease;
        // A new host takes a while, and the change may be urgent.
        let advice = failed.iter().flat_map(Outcome::advised_commands);
        let without = advice.into_iter().find(|line| line.contains("--without"));
        if let Some(line) = without.filter(|_| self.fault.has_dead_host && !is_bad) {
            self.run_command(&line)?;
            failed = None;
        }
        let mut goal = self.intent.command_line.clone();
        let is_done = |last: &Outcome| {
            last.succeeded()
                && !(last.command_line.contains("--without")
                    && subcommand_of(&last.command_line) == Some("rollout"))
        };
        goal.take_if(|_| self.commands.last().is_some_and(is_done));
        let mut next = self.clear_disturbance()?;
        let was_stopped =
            self.fault.has_hit_command || failed.as_ref().is_some_and(Outcome::is_refusal);
        let has_next_disturbance = was_stopped && self.fault.next_trigger().is_some();
        let is_regretted = is_bad || self.is_disturbed_by(&Disturbance::Reverted);
        if is_regretted && !has_next_disturbance && !self.is_reverted {
            self.site
                .commit_description(self.initial_state.description.clone())?;
            self.is_reverted = true;
            (goal, next) = (Some(ROLLOUT.to_owned()), Some(ROLLOUT.to_owned()));
        }
        let mut refused = BTreeSet::new();
        let mut is_tidy = false;
        loop {
            if next.is_none() {
                next = match &failed {
                    Some(outcome) => Some(self.next_advice(outcome, goal.as_ref(), &refused)?),
                    None => goal.clone(),
                };
            }
            if next.is_none() {
                if !std::mem::replace(&mut is_tidy, true) {
                    self.clear_disturbance()?;
                    operation::drop_swap_leftovers(self.site, &self.step.operation)?;
                    light::remove_app_streams(self.site, self.step)?;
                }
                next = self.status_advice()?;
            }
            let Some(line) = next.take() else {
                return Ok(());
            };
            if self.commands.len() == limit {
                bail!("{MAX_COMMANDS} commands did not get out; the next would be `{line}`");
            }
            let outcome = self.run_command(&line)?;
            if self.fault.has_hit_command {
                return self
                    .recover_by_advice(Some(outcome).filter(|outcome| !outcome.succeeded()));
            }
            if outcome.is_refusal() {
                refused.insert(line.clone());
            } else {
                refused.clear();
                // It may have waited for the end of an earlier disturbance.
                if !outcome.succeeded() {
                    self.clear_disturbance()?;
                }
            }
            goal.take_if(|goal| outcome.succeeded() && subcommand_of(goal) == subcommand_of(&line));
            failed = Some(outcome).filter(|outcome| !outcome.succeeded());
        }
    }

    /// The first advice of a failed command, or else of `status`. The manual says that an interrupted command is repeated.
    fn next_advice(
        &self,
        failed: &Outcome,
        goal: Option<&String>,
        refused: &BTreeSet<String>,
    ) -> Result<String> {
        let is_open = |line: &String| !refused.contains(line) && !line.contains("--without");
        let mut advice = failed.advised_commands().into_iter().chain(goal.cloned());
        if let Some(line) = advice.find(is_open) {
            return Ok(line);
        }
        let status = self.site.run_read_only(STATUS)?;
        let line = status.advised_commands().into_iter().find(is_open);
        line.with_context(|| format!("all that is advised has been refused:\n{}", status.text))
    }

    /// `None` once `status` is clean. Its advice is followed only after a disturbance, and only if it is given twice or for something unfinished.
    fn status_advice(&self) -> Result<Option<String>> {
        let mut earlier = None;
        eventually(SETTLE_SECONDS, || {
            let status = self.site.run_read_only(STATUS)?;
            if status.succeeded() {
                return Ok(None);
            }
            println!("$ {STATUS}\n{}", status.text);
            // Timers follow the clock, so a backup may have fallen into the disturbance.
            if self.fault.was_injected {
                for line in status.backups_to_repeat() {
                    println!("$ {line}");
                    self.site.run_ok(&line)?;
                }
            }
            let advice = status.advised_commands().into_iter().next();
            let is_unfinished = status.text.contains("\nunfinished: ");
            if self.fault.was_injected && advice.is_some() && (is_unfinished || advice == earlier) {
                return Ok(advice);
            }
            earlier = advice;
            bail!("`status` is not clean")
        })
    }

    fn take_snapshot(&mut self) -> Result<Snapshot> {
        let (machines, mut snapshot) = (&self.site.machines, Snapshot::new());
        for &host in &machines.running {
            // A killed command may have left the host rebooting.
            let facts = eventually(SETTLE_SECONDS, || machines.facts(host, &["snapshot"]))?;
            snapshot.insert(host, facts);
        }
        self.snapshots.push(snapshot.clone());
        Ok(snapshot)
    }
}
