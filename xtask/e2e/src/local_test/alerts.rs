//! Tests alerts: causes each one, waits until Alertmanager has it, removes the cause, and waits until the alert ends. A cause
//! that has to last long stays while other rounds run that it does not affect.
//!
//! In: the monitoring of the cluster, and the causes that services know. Out: checks and measured times. This module does not
//! know what an alert is about.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use futures_util::future::join_all;

use super::LocalTest;
use super::round::Round;
use crate::compose::ContainerExec as _;
use crate::monitoring::{AlertState, Monitoring};
use crate::service::{AlertCase, Cause};
use crate::wait::{self, INTERVAL};

/// Time limit until Prometheus sees every instance and has evaluated every rule. This is a few of its intervals, including the
/// slow start of some instances.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(120);

/// Time limit from a cause until its alert appears, without the time that the rule waits: exporter, scrape, evaluation, and
/// delivery to Alertmanager.
const ALERT_TIMEOUT: Duration = Duration::from_secs(120);

/// Conditions that have to last longer than this stay while other rounds run.
const LONG_CONDITION: Duration = Duration::from_secs(120);

/// Time limit until an alert ends after its cause is removed.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(180);

/// The interval between two queries for an alert. Prometheus itself scrapes only every few seconds.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// An alert that the test waits for.
pub(super) struct ExpectedAlert {
    alert: AlertCase,
    /// How long its condition must hold before it fires.
    pending_for: Duration,
    /// When the test created its cause.
    caused_at: Instant,
}

impl ExpectedAlert {
    /// The time limit from the cause until Alertmanager has the alert.
    fn timeout(&self) -> Duration {
        self.pending_for + self.alert.onset_delay + ALERT_TIMEOUT
    }

    /// Waits until Alertmanager has the alert. Returns the time since the cause.
    async fn wait_firing(&self, monitoring: &Monitoring) -> (Result<()>, Duration) {
        let what = format!("{} fires", self.alert.alert);
        let left = self.timeout().saturating_sub(self.caused_at.elapsed());
        let fired = wait::until(&what, left, POLL_INTERVAL, async || {
            let state = monitoring.state(self.alert.alert).await?;
            ensure!(state == AlertState::Received, "the alert is {state:?}");
            Ok(())
        });
        (fired.await, self.caused_at.elapsed())
    }
}

impl LocalTest {
    /// Causes all alerts that the test can cause, at the same time. Returns the alerts that take long; their causes stay.
    pub(super) async fn trigger_alerts(&mut self) -> Result<Vec<ExpectedAlert>> {
        let Some(monitoring) = self.monitoring.take() else {
            return Ok(Vec::new());
        };
        eprintln!("alerts");
        let outcome = self.expected_alerts(&monitoring).await;
        self.monitoring = Some(monitoring);
        outcome
    }

    /// Runs rounds that the remaining causes do not affect, waits for the alerts of these causes, and removes them.
    pub(super) async fn run_rounds_awaiting_alerts(
        &mut self,
        pending_alerts: Vec<ExpectedAlert>,
        rounds: &[Round],
    ) -> Result<()> {
        let monitoring = self.monitoring.take();
        let alert_waits = async {
            let Some(monitoring) = &monitoring else {
                return Ok(Vec::new());
            };
            let alert_waits = pending_alerts
                .iter()
                .map(|expected| expected.wait_firing(monitoring));
            Ok(join_all(alert_waits).await)
        };
        let run_rounds = async {
            for round in rounds {
                self.run_round(round).await?;
            }
            anyhow::Ok(())
        };
        let (fired, ()) = futures_util::future::try_join(alert_waits, run_rounds).await?;
        if let Some(monitoring) = &monitoring
            && !pending_alerts.is_empty()
        {
            eprintln!("alerts that take longer");
            self.record_alerts(&pending_alerts, fired);
            self.resolve_alerts(monitoring, &pending_alerts).await?;
        }
        self.monitoring = monitoring;
        Ok(())
    }

    /// Checks the targets, rules and panels. Returns the alerts, with the time for which each condition must hold.
    pub(super) async fn check_collection(
        &mut self,
        monitoring: &Monitoring,
    ) -> BTreeMap<String, Duration> {
        for service in &self.unmonitored_services {
            let what = format!("metrics of {service}");
            self.results
                .record_skip(&what, "excluded on the command line");
        }
        let start = Instant::now();
        let mut seen = 0;
        let what = "Prometheus sees every instance";
        let outcome = wait::until(what, SCRAPE_TIMEOUT, INTERVAL, async || {
            let is_away = |name: &str| {
                !self.project.has_service(name) || self.unmonitored_services.contains(name)
            };
            seen = monitoring.count_targets(is_away).await?;
            Ok(())
        })
        .await;
        let title = format!("monitoring: Prometheus sees all {seen} instances");
        self.results.check("", &title, outcome);
        self.results
            .record_event("alerts", what, start, SCRAPE_TIMEOUT);

        let mut rules = BTreeMap::new();
        let left = SCRAPE_TIMEOUT.saturating_sub(start.elapsed());
        let what = "Prometheus evaluates every rule";
        let outcome = wait::until(what, left, INTERVAL, async || {
            rules = monitoring.rules().await?;
            Ok(())
        })
        .await;
        let title = format!(
            "monitoring: Prometheus evaluates every rule, including {} alerts",
            rules.len()
        );
        self.results.check("", &title, outcome);
        self.check_panel_values(monitoring).await;
        rules
    }

    async fn expected_alerts(&mut self, monitoring: &Monitoring) -> Result<Vec<ExpectedAlert>> {
        let rules = self.check_collection(monitoring).await;
        let mut all = Vec::new();
        for service in &self.services {
            let Some(alert) = service.alert_case(&self.project).await? else {
                continue;
            };
            let Some(pending_for) = rules.get(alert.alert) else {
                let missing = Err(anyhow!("Prometheus has no rule with this name"));
                let title = format!("{} fires ({})", alert.alert, alert.cause);
                self.results.check(service.component(), &title, missing);
                continue;
            };
            all.push(ExpectedAlert {
                alert,
                pending_for: *pending_for,
                caused_at: Instant::now(),
            });
        }
        self.inject_causes(monitoring, all).await
    }

    async fn inject_causes(
        &mut self,
        monitoring: &Monitoring,
        mut all: Vec<ExpectedAlert>,
    ) -> Result<Vec<ExpectedAlert>> {
        for ExpectedAlert { alert, .. } in &all {
            let state = monitoring.state(alert.alert).await?;
            let silent = match state == AlertState::Silent {
                true => Ok(()),
                false => Err(anyhow!("the alert is {state:?} before the test causes it")),
            };
            let title = format!("{} does not fire while the cluster works", alert.alert);
            self.results.check("", &title, silent);
        }
        for lane in self.lanes.iter_mut().filter(|lane| lane.address.is_some()) {
            lane.start();
        }
        for expected in &mut all {
            let stands = match expected.pending_for > LONG_CONDITION {
                true => "; this lasts during the next losses",
                false => "",
            };
            eprintln!("  {}{stands}", expected.alert.cause);
            expected.caused_at = Instant::now();
            self.apply_cause(&expected.alert.cause).await?;
        }
        let (pending_alerts, short): (Vec<_>, Vec<_>) = all
            .into_iter()
            .partition(|expected| expected.pending_for > LONG_CONDITION);
        let fired = join_all(
            short
                .iter()
                .map(|expected| expected.wait_firing(monitoring)),
        )
        .await;
        self.record_alerts(&short, fired);
        self.resolve_alerts(monitoring, &short).await?;
        Ok(pending_alerts)
    }

    /// Records which alerts Alertmanager received, and when.
    fn record_alerts(&mut self, all: &[ExpectedAlert], fired: Vec<(Result<()>, Duration)>) {
        for (expected, (fired, after)) in all.iter().zip(fired) {
            let AlertCase { alert, cause, .. } = &expected.alert;
            let title = format!("Alertmanager receives {alert} ({cause})");
            self.results.check("", &title, fired);
            let event = format!("Alertmanager receives {alert}");
            let bound = expected.timeout();
            self.results.record_duration("alerts", &event, after, bound);
        }
    }

    /// Removes the causes, and waits until the alerts have ended and every member has rejoined.
    async fn resolve_alerts(
        &mut self,
        monitoring: &Monitoring,
        all: &[ExpectedAlert],
    ) -> Result<()> {
        let removed = Instant::now();
        for ExpectedAlert { alert, .. } in all {
            self.undo_cause(&alert.cause).await?;
        }
        for lane in &mut self.lanes {
            lane.stop().await?;
        }
        let resolve_waits = all.iter().map(async |ExpectedAlert { alert, .. }| {
            let what = format!("{} ends", alert.alert);
            let left = RESOLVE_TIMEOUT.saturating_sub(removed.elapsed());
            let ended = wait::until(&what, left, POLL_INTERVAL, async || {
                let state = monitoring.state(alert.alert).await?;
                ensure!(state == AlertState::Silent, "the alert is {state:?}");
                Ok(())
            });
            (ended.await, removed.elapsed())
        });
        for (ExpectedAlert { alert, .. }, (ended, after)) in
            all.iter().zip(join_all(resolve_waits).await)
        {
            let title = format!("{} ends after its cause is removed", alert.alert);
            self.results.check("", &title, ended);
            let event = format!("{} has ended", alert.alert);
            self.results
                .record_duration("alerts", &event, after, RESOLVE_TIMEOUT);
        }
        self.wait_healthy(self.limits.rejoin).await?;
        let of: Vec<&str> = all.iter().map(|expected| expected.alert.alert).collect();
        self.read_back(&format!("after {}", of.join(", "))).await;
        Ok(())
    }

    async fn apply_cause(&self, cause: &Cause) -> Result<()> {
        match cause {
            Cause::Stopped(services) => self.project.kill(services).await,
            Cause::Command {
                service, command, ..
            } => self.project.exec(service, command).await.map(drop),
        }
    }

    async fn undo_cause(&self, cause: &Cause) -> Result<()> {
        match cause {
            Cause::Stopped(services) => {
                for service in services {
                    self.project.start(service).await?;
                }
                Ok(())
            }
            Cause::Command { service, undo, .. } => {
                self.project.exec(service, undo).await.map(drop)
            }
        }
    }
}
