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

pub(crate) use self::checks::none;
use self::disturbance::Fault;
use self::lock::Blocker;
use crate::clients::NOT_IN_DNS;
use crate::description::Description;
use crate::intent::Intent;
use crate::light;
use crate::machines::{Facts, Host};
use crate::one_server;
use crate::operation;
use crate::output::{Outcome, verb};
use crate::requests::{Clients, Kind, MAX_FAILOVER, now};
use crate::site::{ROLLOUT, STATUS, Site, eventually};
use crate::step::{Disturbance, Moment, Operation, Step};

/// The commands that may follow a disturbance. `status` and edits do not count.
const MAX_COMMANDS: usize = 3;
/// The seconds that a cluster may take to become healthy by itself.
const SETTLING: f64 = 180.0;

type Snapshot = BTreeMap<Host, Facts>;

struct Scenario<'a> {
    site: &'a mut Site,
    step: &'a Step,
    clients: Clients,
    before: Before,
    intent: Intent,
    fault: Fault,
    blocker: Blocker,
    /// When something has happened to the cluster that clients may notice.
    shocks: Vec<f64>,
    /// When a single host has lost its power, which is what the cluster claims to survive.
    host_losses: Vec<f64>,
    /// From the return of a host, or the first of several restarts, until the members are healthy.
    booting: Vec<Range<f64>>,
    /// The failures that a plan has announced.
    announced: Vec<(&'static [Kind], Range<f64>)>,
    /// The commands that were meant to change something, and when each of their stages began.
    commands: Vec<Outcome>,
    stages: Vec<(f64, String)>,
    /// The hosts at the beginning, before each command, and at the end.
    snapshots: Vec<Snapshot>,
    is_reverted: bool,
    findings: Vec<String>,
}

struct Before {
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
    let mut trial = Scenario {
        clients: Clients::start(&site.machines, &in_dns, has_long_streams)?,
        before: Before {
            time: now(),
            description: site.description.clone(),
            secrets: site.secrets()?,
            timeline: effects::timeline(site)?,
        },
        fault: Fault::aim(site, step)?,
        blocker: Blocker::default(),
        site,
        step,
        intent: Intent::default(),
        shocks: Vec::new(),
        host_losses: Vec::new(),
        booting: Vec::new(),
        announced: Vec::new(),
        commands: Vec::new(),
        stages: Vec::new(),
        snapshots: Vec::new(),
        is_reverted: false,
        findings: Vec::new(),
    };
    let result = trial.operate();
    fs_err::write(trial.site.machines.path(NOT_IN_DNS), "")?;
    let got_out = result.is_ok();
    trial.note("advice", result);
    let summary = trial.check(got_out)?;
    ensure!(trial.findings.is_empty(), "{}", trial.findings.join("\n"));
    if step.operation.is_edit() && !trial.is_reverted {
        trial.site.previous = Some(trial.before.description);
    }
    if trial.site.first_state.is_none() && !trial.site.description.is_light {
        trial.site.first_state = Some((
            now(),
            trial.site.sql("SELECT count(*) FROM ledger")?.parse()?,
        ));
    }
    Ok(summary)
}

impl Scenario<'_> {
    fn note(&mut self, check: &str, result: Result<()>) {
        if let Err(why) = result {
            self.findings.push(format!("  FAIL {check}: {why:#}"));
        }
    }

    fn operate(&mut self) -> Result<()> {
        self.snapshot()?;
        eventually(SETTLING, || self.clients.served_since(self.before.time))?;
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
            return self.restart_hastily(rounds);
        }
        if self.step.operation == Operation::TimelineTwice {
            return self.take_timeline_twice();
        }
        if self.step.operation == Operation::Starve {
            self.strain("start_busy_loops", "stop_busy_loops")?;
        } else if self.step.operation == Operation::StopDocker {
            self.strain("stop_docker", "start_docker")?;
        }
        if matches!(self.step.operation, Operation::Replace { .. }) {
            self.shocks.push(now());
            self.site.machines.install(&self.intent.hosts)?;
        }
        if self.strikes_at(&Moment::Start) {
            self.strike(None)?;
        }
        self.wait_for_clients()?;
        let first = match self.intent.line.clone() {
            Some(line) => Some(self.type_until_undisturbed(&line)?),
            None => None,
        };
        let is_bad = self.step.operation == Operation::BadRelease;
        let has_succeeded = first.as_ref().is_none_or(Outcome::succeeded);
        ensure!(!(is_bad && has_succeeded), "a bad release was rolled out");
        if is_bad && self.step.disturbances.is_empty() {
            let again = self.type_line(ROLLOUT)?;
            ensure!(!again.succeeded(), "a bad release passed the second time");
        }
        if self.strikes_at(&Moment::End) {
            self.strike(None)?;
        }
        if !self.fault.has_struck && !is_bad && !has_succeeded {
            bail!("the command failed, although nothing had disturbed it");
        }
        self.get_out(first.filter(|outcome| !outcome.succeeded()))?;
        // A bad release ends before most of its stages.
        ensure!(
            self.fault.next_moment().is_none() || is_bad && self.step.disturbances.len() == 1,
            "the moment of a disturbance never came"
        );
        Ok(())
    }

    /// The cluster has to survive a disturbance without anybody's help.
    fn wait_for_clients(&self) -> Result<()> {
        let Some(&time) = self.shocks.last() else {
            return Ok(());
        };
        let calm = eventually(MAX_FAILOVER, || self.clients.settled_since(time));
        calm.context("the cluster does not survive the disturbance")
    }

    /// Ends the disturbance, and types what is advised until the operation is done and `status` is clean.
    fn get_out(&mut self, mut failed: Option<Outcome>) -> Result<()> {
        let limit = self.commands.len() + MAX_COMMANDS;
        let is_bad = self.step.operation == Operation::BadRelease;
        // A new host takes a while, and the change may be urgent.
        let advice = failed.iter().flat_map(Outcome::advice);
        let without = advice.into_iter().find(|line| line.contains("--without"));
        if let Some(line) = without.filter(|_| self.fault.has_dead_host && !is_bad) {
            self.type_line(&line)?;
            failed = None;
        }
        let mut goal = self.intent.line.clone();
        let is_done = |last: &Outcome| {
            last.succeeded()
                && !(last.line.contains("--without") && verb(&last.line) == Some("rollout"))
        };
        goal.take_if(|_| self.commands.last().is_some_and(is_done));
        let mut next = self.heal()?;
        let was_stopped =
            self.fault.has_hit_command || failed.as_ref().is_some_and(Outcome::is_refusal);
        let goes_on = was_stopped && self.fault.next_moment().is_some();
        let is_regretted = is_bad || self.is_disturbed_by(&Disturbance::Reverted);
        if is_regretted && !goes_on && !self.is_reverted {
            self.site.describe(self.before.description.clone())?;
            self.is_reverted = true;
            (goal, next) = (Some(ROLLOUT.to_owned()), Some(ROLLOUT.to_owned()));
        }
        let mut refused = BTreeSet::new();
        let mut is_tidy = false;
        loop {
            if next.is_none() {
                next = match &failed {
                    Some(outcome) => Some(self.advised(outcome, goal.as_ref(), &refused)?),
                    None => goal.clone(),
                };
            }
            if next.is_none() {
                if !std::mem::replace(&mut is_tidy, true) {
                    self.heal()?;
                    operation::tidy(self.site, &self.step.operation)?;
                    light::remove_app_streams(self.site, self.step)?;
                }
                next = self.advised_by_status()?;
            }
            let Some(line) = next.take() else {
                return Ok(());
            };
            if self.commands.len() == limit {
                bail!("{MAX_COMMANDS} commands did not get out; the next would be `{line}`");
            }
            let outcome = self.type_line(&line)?;
            if self.fault.has_hit_command {
                return self.get_out(Some(outcome).filter(|outcome| !outcome.succeeded()));
            }
            if outcome.is_refusal() {
                refused.insert(line.clone());
            } else {
                refused.clear();
                // It may have waited for the end of an earlier disturbance.
                if !outcome.succeeded() {
                    self.heal()?;
                }
            }
            goal.take_if(|goal| outcome.succeeded() && verb(goal) == verb(&line));
            failed = Some(outcome).filter(|outcome| !outcome.succeeded());
        }
    }

    /// The first advice of a failed command, or else of `status`. The manual says that an interrupted command is repeated.
    fn advised(
        &self,
        failed: &Outcome,
        goal: Option<&String>,
        refused: &BTreeSet<String>,
    ) -> Result<String> {
        let is_open = |line: &String| !refused.contains(line) && !line.contains("--without");
        let mut advice = failed.advice().into_iter().chain(goal.cloned());
        if let Some(line) = advice.find(is_open) {
            return Ok(line);
        }
        let status = self.site.read(STATUS)?;
        let line = status.advice().into_iter().find(is_open);
        line.with_context(|| format!("all that is advised has been refused:\n{}", status.text))
    }

    /// `None` once `status` is clean. Its advice is followed only after a disturbance, and only if it is given twice or for something unfinished.
    fn advised_by_status(&self) -> Result<Option<String>> {
        let mut earlier = None;
        eventually(SETTLING, || {
            let status = self.site.read(STATUS)?;
            if status.succeeded() {
                return Ok(None);
            }
            println!("$ {STATUS}\n{}", status.text);
            // Timers follow the clock, so a backup may have fallen into the disturbance.
            if self.fault.has_struck {
                for line in status.backups_to_repeat() {
                    println!("$ {line}");
                    self.site.run_ok(&line)?;
                }
            }
            let advice = status.advice().into_iter().next();
            let is_unfinished = status.text.contains("\nunfinished: ");
            if self.fault.has_struck && advice.is_some() && (is_unfinished || advice == earlier) {
                return Ok(advice);
            }
            earlier = advice;
            bail!("`status` is not clean")
        })
    }

    fn snapshot(&mut self) -> Result<Snapshot> {
        let (machines, mut snapshot) = (&self.site.machines, Snapshot::new());
        for &host in &machines.running {
            // A killed command may have left the host rebooting.
            let facts = eventually(SETTLING, || machines.facts(host, &["snapshot"]))?;
            snapshot.insert(host, facts);
        }
        self.snapshots.push(snapshot.clone());
        Ok(snapshot)
    }
}
