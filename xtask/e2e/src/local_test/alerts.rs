//! Tests alerts: causes each one, waits until Alertmanager has it, removes the cause, and waits until the alert ends. A cause
//! that has to last long stays while other rounds run that it does not affect.
//!
//! In: the monitoring of the cluster, and the causes that services know. Out: checks and measured times. This module does not
//! know what an alert is about.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use futures_util::future::join_all;

use super::Drill;
use super::round::Round;
use crate::compose::Inside as _;
use crate::monitoring::{AlertState, Watch};
use crate::service::{Alarm, Cause};
use crate::wait::{self, INTERVAL};

/// Time limit until Prometheus sees every instance and has evaluated every rule. This is a few of its intervals, including the
/// slow start of some instances.
const SEEN: Duration = Duration::from_secs(120);

/// Time limit from a cause until its alert appears, without the time that the rule waits: exporter, scrape, evaluation, and
/// delivery to Alertmanager.
const NOTICED: Duration = Duration::from_secs(120);

/// Conditions that have to last longer than this stay while other rounds run.
const KEPT_UP: Duration = Duration::from_secs(120);

/// Time limit until an alert ends after its cause is removed.
const ENDED: Duration = Duration::from_secs(180);

/// The interval between two queries for an alert. Prometheus itself scrapes only every few seconds.
pub(super) const OFTEN: Duration = Duration::from_secs(2);

/// An alert that the test waits for.
pub(super) struct Expected {
    alarm: Alarm,
    /// How long its condition must hold before it fires.
    held: Duration,
    /// When the test created its cause.
    begun: Instant,
}

impl Expected {
    /// The time limit from the cause until Alertmanager has the alert.
    fn bound(&self) -> Duration {
        self.held + self.alarm.builds_up + NOTICED
    }

    /// Waits until Alertmanager has the alert. Returns the time since the cause.
    async fn comes(&self, watch: &Watch) -> (Result<()>, Duration) {
        let what = format!("{} fires", self.alarm.alert);
        let left = self.bound().saturating_sub(self.begun.elapsed());
        let came = wait::until(&what, left, OFTEN, async || {
            let state = watch.state(self.alarm.alert).await?;
            ensure!(state == AlertState::Received, "the alert is {state:?}");
            Ok(())
        });
        (came.await, self.begun.elapsed())
    }
}

impl Drill {
    /// Causes all alerts that the test can cause, at the same time. Returns the alerts that take long; their causes stay.
    pub(super) async fn alarms(&mut self) -> Result<Vec<Expected>> {
        let Some(watch) = self.watch.take() else {
            return Ok(Vec::new());
        };
        eprintln!("alerts");
        let outcome = self.watched(&watch).await;
        self.watch = Some(watch);
        outcome
    }

    /// Runs rounds that the remaining causes do not affect, waits for the alerts of these causes, and removes them.
    pub(super) async fn meanwhile(
        &mut self,
        standing: Vec<Expected>,
        rounds: &[Round],
    ) -> Result<()> {
        let watch = self.watch.take();
        let coming = async {
            let Some(watch) = &watch else {
                return Ok(Vec::new());
            };
            let coming = standing.iter().map(|expected| expected.comes(watch));
            Ok(join_all(coming).await)
        };
        let going = async {
            for round in rounds {
                self.lose(round).await?;
            }
            anyhow::Ok(())
        };
        let (came, ()) = futures_util::future::try_join(coming, going).await?;
        if let Some(watch) = &watch
            && !standing.is_empty()
        {
            eprintln!("alerts that take longer");
            self.told(&standing, came);
            self.end(watch, &standing).await?;
        }
        self.watch = watch;
        Ok(())
    }

    /// Checks the targets, rules and panels. Returns the alerts, with the time for which each condition must hold.
    pub(super) async fn check_collection(&mut self, watch: &Watch) -> BTreeMap<String, Duration> {
        for service in &self.unseen {
            let what = format!("metrics of {service}");
            self.score.leave_out(&what, "excluded on the command line");
        }
        let start = Instant::now();
        let mut seen = 0;
        let what = "Prometheus sees every instance";
        let outcome = wait::until(what, SEEN, INTERVAL, async || {
            let is_away = |name: &str| !self.project.has(name) || self.unseen.contains(name);
            seen = watch.seen(is_away).await?;
            Ok(())
        })
        .await;
        let title = format!("monitoring: Prometheus sees all {seen} instances");
        self.score.check("", &title, outcome);
        self.score.happened("alerts", what, start, SEEN);

        let mut rules = BTreeMap::new();
        let left = SEEN.saturating_sub(start.elapsed());
        let what = "Prometheus evaluates every rule";
        let outcome = wait::until(what, left, INTERVAL, async || {
            rules = watch.rules().await?;
            Ok(())
        })
        .await;
        let title = format!(
            "monitoring: Prometheus evaluates every rule, including {} alerts",
            rules.len()
        );
        self.score.check("", &title, outcome);
        self.values(watch).await;
        rules
    }

    async fn watched(&mut self, watch: &Watch) -> Result<Vec<Expected>> {
        let rules = self.check_collection(watch).await;
        let mut all = Vec::new();
        for service in &self.services {
            let Some(alarm) = service.alarm(&self.project).await? else {
                continue;
            };
            let Some(held) = rules.get(alarm.alert) else {
                let missing = Err(anyhow!("Prometheus has no rule with this name"));
                let title = format!("{} fires ({})", alarm.alert, alarm.cause);
                self.score.check(service.component(), &title, missing);
                continue;
            };
            all.push(Expected {
                alarm,
                held: *held,
                begun: Instant::now(),
            });
        }
        self.provoke(watch, all).await
    }

    async fn provoke(&mut self, watch: &Watch, mut all: Vec<Expected>) -> Result<Vec<Expected>> {
        for Expected { alarm, .. } in &all {
            let state = watch.state(alarm.alert).await?;
            let silent = match state == AlertState::Silent {
                true => Ok(()),
                false => Err(anyhow!("the alert is {state:?} before the test causes it")),
            };
            let title = format!("{} does not fire while the cluster works", alarm.alert);
            self.score.check("", &title, silent);
        }
        for lane in self.lanes.iter_mut().filter(|lane| lane.door.is_some()) {
            lane.start();
        }
        for expected in &mut all {
            let stands = match expected.held > KEPT_UP {
                true => "; this lasts during the next losses",
                false => "",
            };
            eprintln!("  {}{stands}", expected.alarm.cause);
            expected.begun = Instant::now();
            self.make(&expected.alarm.cause).await?;
        }
        let (standing, short): (Vec<_>, Vec<_>) = all
            .into_iter()
            .partition(|expected| expected.held > KEPT_UP);
        let came = join_all(short.iter().map(|expected| expected.comes(watch))).await;
        self.told(&short, came);
        self.end(watch, &short).await?;
        Ok(standing)
    }

    /// Records which alerts Alertmanager received, and when.
    fn told(&mut self, all: &[Expected], came: Vec<(Result<()>, Duration)>) {
        for (expected, (came, after)) in all.iter().zip(came) {
            let Alarm { alert, cause, .. } = &expected.alarm;
            let title = format!("Alertmanager receives {alert} ({cause})");
            self.score.check("", &title, came);
            let event = format!("Alertmanager receives {alert}");
            let bound = expected.bound();
            self.score.measure("alerts", &event, after, bound);
        }
    }

    /// Removes the causes, and waits until the alerts have ended and every member has rejoined.
    async fn end(&mut self, watch: &Watch, all: &[Expected]) -> Result<()> {
        let gone = Instant::now();
        for Expected { alarm, .. } in all {
            self.undo(&alarm.cause).await?;
        }
        for lane in &mut self.lanes {
            lane.stop().await?;
        }
        let ending = all.iter().map(async |Expected { alarm, .. }| {
            let what = format!("{} ends", alarm.alert);
            let left = ENDED.saturating_sub(gone.elapsed());
            let ended = wait::until(&what, left, OFTEN, async || {
                let state = watch.state(alarm.alert).await?;
                ensure!(state == AlertState::Silent, "the alert is {state:?}");
                Ok(())
            });
            (ended.await, gone.elapsed())
        });
        for (Expected { alarm, .. }, (ended, after)) in all.iter().zip(join_all(ending).await) {
            let title = format!("{} ends after its cause is removed", alarm.alert);
            self.score.check("", &title, ended);
            let event = format!("{} has ended", alarm.alert);
            self.score.measure("alerts", &event, after, ENDED);
        }
        self.wait_whole(self.bounds.rejoin).await?;
        let of: Vec<&str> = all.iter().map(|expected| expected.alarm.alert).collect();
        self.read_back(&format!("after {}", of.join(", "))).await;
        Ok(())
    }

    async fn make(&self, cause: &Cause) -> Result<()> {
        match cause {
            Cause::Stopped(services) => self.project.kill(services).await,
            Cause::Said {
                service, command, ..
            } => self.project.exec(service, command).await.map(drop),
        }
    }

    async fn undo(&self, cause: &Cause) -> Result<()> {
        match cause {
            Cause::Stopped(services) => {
                for service in services {
                    self.project.start(service).await?;
                }
                Ok(())
            }
            Cause::Said { service, undo, .. } => self.project.exec(service, undo).await.map(drop),
        }
    }
}
