//! A lane: a task that writes one number after the other to a service, with a ledger of the answers. The functions are
//! what every test does with its lanes: start them, wait for answers, measure pauses, stop them, and read everything back.
//!
//! In: a [`Writer`] of a service. Out: its [`Ledger`], and what it says about pauses and lost writes. This module does not know
//! protocols or faults.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::ledger::{Ledger, sample};
use crate::remote::{self, AgentConfig, AgentRequest};
use crate::results::{Results, format_duration};
use crate::service::{LaneSpec, Service, Writer};
use crate::wait::{self, INTERVAL};

/// A writer with its ledger.
pub struct Lane {
    /// The name of its target in messages, such as `pg through 127.0.0.1:5000`.
    pub title: String,
    /// The index of its service in the list of services.
    pub service: usize,
    /// The key of the lane in its service. The numbers are read back by it.
    pub key: String,
    /// The only address that it uses; `None` if its client knows several and chooses one.
    pub address: Option<SocketAddr>,
    /// The agent on the host of its client, if the client does not run in this process.
    pub agent_config: Option<AgentConfig>,
    /// The time between two writes.
    pub interval: Duration,
    ledger: Arc<Mutex<Ledger>>,
    state: WriterState,
}

enum WriterState {
    Idle(Box<Writer>),
    Running {
        stop: watch::Sender<bool>,
        task: JoinHandle<Box<Writer>>,
    },
    Lost,
}

/// How long clients write before a fault and after its repair.
const STEADY_PERIOD: Duration = Duration::from_secs(3);

/// The time limit for one write.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

impl Lane {
    /// A lane that is not writing yet. `service_index` is the index of its service in the list of services.
    pub fn new(lane_spec: LaneSpec, service_index: usize) -> Self {
        Self {
            title: lane_spec.title,
            service: service_index,
            key: lane_spec.key,
            address: lane_spec.address,
            agent_config: None,
            interval: lane_spec.writer.interval(),
            ledger: Arc::default(),
            state: WriterState::Idle(Box::new(lane_spec.writer)),
        }
    }

    /// The same lane with a quarter of the writes, for a test in which it writes for many minutes. At full pace, the writes are half of
    /// what a small cluster has to do.
    #[must_use]
    pub fn with_reduced_rate(mut self) -> Self {
        self.interval *= 4;
        self
    }

    /// The writes and answers so far.
    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        lock(&self.ledger)
    }

    /// Whether its client runs on this host.
    pub fn is_on_host(&self, host: &str) -> bool {
        self.agent_config
            .as_ref()
            .is_some_and(|agent_config| agent_config.host == host)
    }

    /// Fails with the last error of its client if the ledger does not have the expected answer.
    pub fn ensure_ledger(&self, have_answer: impl Fn(&Ledger) -> bool) -> Result<()> {
        let ledger = self.ledger();
        let (title, last) = (&self.title, ledger.last_error().unwrap_or("none"));
        ensure!(
            have_answer(&ledger),
            "{title} gets no answer; last error: {last}"
        );
        Ok(())
    }

    /// The row of its writes in the table of results, if they were read back.
    pub fn results_row(&self) -> Option<[String; 7]> {
        let ledger = self.ledger();
        let audit = ledger.last_audit.as_ref()?;
        Some([
            self.title.clone(),
            audit.attempts.to_string(),
            audit.acknowledged.to_string(),
            audit.lost.len().to_string(),
            audit.duplicates.len().to_string(),
            audit.unacknowledged.to_string(),
            audit.gaps.to_string(),
        ])
    }

    /// The numbers that are found when they are read back on the host of its client.
    async fn read_back_numbers(&self, service: &Service) -> Result<Vec<u64>> {
        let (service_index, key, last) = (self.service, self.key.clone(), self.ledger().attempts());
        match &self.agent_config {
            Some(agent_config) => {
                remote::request_once(
                    agent_config,
                    &AgentRequest::ReadBack {
                        place: service_index,
                        key,
                        last,
                    },
                )
                .await
            }
            None => service.read_back(&key, last).await,
        }
    }

    /// Compares the writes with those that were found, adds errors to `faults`, and returns the number of acknowledged writes.
    fn audit(&self, found: &[u64], faults: &mut Vec<String>) -> usize {
        let mut ledger = self.ledger();
        let audit = ledger.audit(found);
        for (numbers, what) in [
            (&audit.lost, "lost"),
            (&audit.foreign, "found but never written"),
        ] {
            if !numbers.is_empty() {
                let (title, count, sample) = (&self.title, numbers.len(), sample(numbers));
                faults.push(format!("{title}: {count} {what}: {sample}"));
            }
        }
        let acknowledged = audit.acknowledged;
        ledger.last_audit = Some(audit);
        acknowledged
    }

    /// Starts to write one number after the other.
    pub fn start(&mut self) {
        self.state = match std::mem::replace(&mut self.state, WriterState::Lost) {
            WriterState::Idle(writer) => {
                let (stop, stopped) = watch::channel(false);
                WriterState::Running {
                    stop,
                    task: tokio::spawn(write(
                        writer,
                        self.interval,
                        Arc::clone(&self.ledger),
                        stopped,
                    )),
                }
            }
            running @ (WriterState::Running { .. } | WriterState::Lost) => running,
        };
    }

    /// Stops after the current write. Fails when the writer's task panicked.
    pub async fn stop(&mut self) -> Result<()> {
        self.state = match std::mem::replace(&mut self.state, WriterState::Lost) {
            WriterState::Running { stop, task } => {
                stop.send_replace(true);
                WriterState::Idle(
                    task.await
                        .with_context(|| format!("the client for {} crashed", self.title))?,
                )
            }
            resting @ (WriterState::Idle(_) | WriterState::Lost) => resting,
        };
        Ok(())
    }
}

async fn write(
    mut writer: Box<Writer>,
    pace: Duration,
    ledger: Arc<Mutex<Ledger>>,
    stopped: watch::Receiver<bool>,
) -> Box<Writer> {
    while !*stopped.borrow() {
        let id = lock(&ledger).next_id();
        let started = Instant::now();
        let answer = tokio::time::timeout(WRITE_TIMEOUT, writer.write(id)).await;
        match answer {
            Ok(Ok(answer)) => lock(&ledger).record_answer(id, started, answer),
            Ok(Err(error)) => lock(&ledger).record_failure(started, format!("{error:#}")),
            Err(_) => {
                let why = format!("no answer within {} s", WRITE_TIMEOUT.as_secs());
                lock(&ledger).record_failure(started, why);
            }
        }
        tokio::time::sleep(pace).await;
    }
    writer
}

/// Starts all lanes, and waits until every client has got answers for a while.
pub async fn start(lanes: &mut [Lane], before: &str, bound: Duration) -> Result<()> {
    let begin = Instant::now();
    lanes.iter_mut().for_each(Lane::start);
    let what = format!("every client gets answers before {before}");
    wait::until(&what, bound, INTERVAL, async || {
        ensure_recovered(lanes, begin)
    })
    .await?;
    tokio::time::sleep(STEADY_PERIOD).await;
    Ok(())
}

/// Whether each client got an answer since `since` that is as good as the best one before.
pub fn ensure_recovered(lanes: &[Lane], since: Instant) -> Result<()> {
    let mut lanes = lanes.iter();
    lanes.try_for_each(|lane| lane.ensure_ledger(|ledger| ledger.has_recovered_since(since)))
}

/// Checks that after `since` every client gets acknowledgements again.
pub async fn check_recovery(
    lanes: &[Lane],
    since: Instant,
    bound: Duration,
    results: &mut Results,
    fault: &str,
) {
    let what = "every client gets acknowledgements again";
    let outcome = wait::until(what, bound, INTERVAL, async || {
        ensure_recovered(lanes, since)
    })
    .await;
    let title = format!("all writes and requests succeed again ({fault})");
    results.check("", &title, outcome);
}

/// Stops all lanes after they have written for a while.
pub async fn stop(lanes: &mut [Lane]) -> Result<()> {
    tokio::time::sleep(STEADY_PERIOD).await;
    for lane in lanes {
        lane.stop().await?;
    }
    Ok(())
}

/// The longest time in which one of these clients got no answer, and an error if it is longer than `bound`.
pub fn longest_pause<'a>(
    lanes: impl Iterator<Item = &'a Lane>,
    (from, to): (Instant, Instant),
    bound: Duration,
) -> Option<(Duration, Result<()>)> {
    let pauses = lanes.map(|lane| (lane.ledger().longest_pause(from, to), lane));
    let (pause, lane) = pauses.max_by_key(|(pause, _)| *pause)?;
    if pause <= bound {
        return Some((pause, Ok(())));
    }
    let (ledger, title, silent) = (lane.ledger(), &lane.title, format_duration(pause));
    let last = ledger.last_error().unwrap_or("none");
    let why = anyhow!("{title} got no answer for {silent}; last error: {last}");
    Some((pause, Err(why)))
}

/// Reads back every write that was acknowledged so far.
pub async fn read_back(
    lanes: &[Lane],
    services: &[Service],
    bound: Duration,
    results: &mut Results,
    when: &str,
) {
    let durable_services = services.iter().enumerate();
    for (service_index, service) in durable_services.filter(|(_, service)| service.is_durable()) {
        let (mut acknowledged, mut faults) = (0, Vec::new());
        for lane in lanes.iter().filter(|lane| lane.service == service_index) {
            let what = format!("reading back {}", lane.title);
            let mut found = Vec::new();
            let read = wait::until(&what, bound, INTERVAL, async || {
                found = lane.read_back_numbers(service).await?;
                Ok(())
            });
            match read.await {
                Ok(()) => acknowledged += lane.audit(&found, &mut faults),
                Err(error) => faults.push(format!("{error:#}")),
            }
        }
        let component = service.component();
        let title = format!("{component}: all {acknowledged} acknowledged writes are found {when}");
        let outcome = match faults.is_empty() {
            true => Ok(()),
            false => Err(anyhow!(faults.join("; "))),
        };
        results.check(component, &title, outcome);
    }
}

/// A ledger is consistent even if its writer panicked between two entries.
fn lock(ledger: &Mutex<Ledger>) -> MutexGuard<'_, Ledger> {
    ledger.lock().unwrap_or_else(PoisonError::into_inner)
}
