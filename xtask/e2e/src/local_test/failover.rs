//! Runs one round: kills members while clients write, restarts them, and reads all acknowledged writes back.
//!
//! In: a [`Round`]. Out: checks and measured times. This module only knows of a round what the round says about itself.

use std::collections::BTreeSet;
use std::slice::from_ref;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use futures_util::future::try_join_all;
use lurus_spec::targets::compose::ComposeService;

use super::LocalTest;
use super::round::{KilledMember, Round};
use crate::lane::{self, Lane};
use crate::results::format_duration;
use crate::service::{Service, Victim};
use crate::wait::{self, INTERVAL};

/// The times of the events in a round.
struct Timeline {
    /// The kill command was sent.
    kill_sent_at: Instant,
    /// The members were dead. Requests that started earlier may fail with the member that answers them.
    dead_at: Instant,
    /// The first killed member was started again.
    restarted_at: Instant,
    ended_at: Instant,
}

impl LocalTest {
    /// Kills the members of a round while clients write, restarts them, and reads everything back.
    pub(super) async fn run_round(&mut self, round: &Round) -> Result<()> {
        self.wait_healthy(self.limits.rejoin).await?;
        let losses = round.members_to_kill(&self.services, &self.project).await?;
        if losses.is_empty() {
            return Ok(());
        }
        let fault = round.title();
        eprintln!("{fault}");
        for KilledMember { victim, .. } in &losses {
            eprintln!("  killing {} ({})", victim.service, victim.role);
        }

        lane::start(&mut self.lanes, "the fault", self.limits.others).await?;
        let kill_sent_at = Instant::now();
        let dead_at = self.kill(&losses, &fault).await?;
        tokio::time::sleep(round.downtime()).await;
        let restarted_at = Instant::now();
        self.restart_victims(&losses, &fault).await?;
        lane::stop(&mut self.lanes).await?;
        let timeline = Timeline {
            kill_sent_at,
            dead_at,
            restarted_at,
            ended_at: Instant::now(),
        };
        self.check_pauses(round, &losses, &timeline);
        self.check_requests(round, &losses, &timeline);
        self.read_back(&format!("after: {fault}")).await;
        Ok(())
    }

    /// Kills the victims and waits until other members have taken over. Returns the time at which the victims were dead.
    async fn kill(&mut self, losses: &[KilledMember], fault: &str) -> Result<Instant> {
        let (project, victims) = (&self.project, losses.iter());
        let killed = victims.map(async |loss| project.kill(from_ref(&loss.victim.service)).await);
        try_join_all(killed).await?;
        // Members answer writes until they are dead, so only a write that started later shows that another member took over.
        let dead = Instant::now();
        for KilledMember {
            victim,
            service_index,
        } in losses
        {
            let Some(service_index) = *service_index else {
                continue;
            };
            if victim.lanes.is_empty() {
                continue;
            }
            let bound = self.pause_limit(service_index);
            let component = self.services[service_index].component();
            let what = format!("{component} works without {}", victim.service);
            let over = wait::until(&what, bound, INTERVAL / 5, async || {
                self.check_takeover(service_index, victim, dead).await
            })
            .await;
            let title = format!(
                "{component}: within {} s another member takes over from {} ({fault})",
                bound.as_secs(),
                victim.service
            );
            self.results.check(component, &title, over);
        }
        Ok(dead)
    }

    /// Restarts the victims and waits until they have rejoined and all writes are acknowledged again.
    async fn restart_victims(&mut self, losses: &[KilledMember], fault: &str) -> Result<()> {
        let start = Instant::now();
        let bound = self.limits.rejoin;
        let (project, victims) = (&self.project, losses.iter());
        let started = victims.map(async |loss| project.start(&loss.victim.service).await);
        try_join_all(started).await?;
        for KilledMember { victim, .. } in losses {
            let service = &victim.service;
            let left = bound.saturating_sub(start.elapsed());
            let what = format!("{service} is healthy again");
            let healthy = async || self.project.ensure_ready(service).await;
            let healthy = wait::until(&what, left, INTERVAL, healthy).await;
            let title = format!("{service} ({}) is healthy again ({fault})", victim.role);
            let group = self.project.layout().group(service);
            self.results.check(group, &title, healthy);
            self.results.record_event(fault, &what, start, bound);
        }
        let health = self
            .wait_healthy(bound.saturating_sub(start.elapsed()))
            .await;
        let title = format!("every member has rejoined and is up to date ({fault})");
        self.results.check("", &title, health);

        let (repaired, bound) = (Instant::now(), self.limits.others);
        lane::check_recovery(&self.lanes, repaired, bound, &mut self.results, fault).await;
        Ok(())
    }

    /// Whether another member has the role of the victim, and each client that depends on this role got an answer since `dead`.
    async fn check_takeover(&self, place: usize, victim: &Victim, dead: Instant) -> Result<()> {
        let lanes = self.lanes.iter().filter(|lane| lane.service == place);
        let mut dependent = lanes.filter(|lane| victim.lanes.contains(&lane.key));
        dependent
            .try_for_each(|lane| lane.ensure_ledger(|ledger| ledger.has_answer_since(dead)))?;
        let successor = self.services[place].leader(&self.project).await?;
        ensure!(
            successor.is_none_or(|successor| successor.service != victim.service),
            "{} is still {}",
            victim.service,
            victim.role
        );
        Ok(())
    }

    /// Compares the longest pause of each service with writes with its limit.
    fn check_pauses(&mut self, round: &Round, losses: &[KilledMember], timeline: &Timeline) {
        let fault = round.title();
        let durable_services = self.services.iter().enumerate();
        for (place, service) in durable_services.filter(|(_, service)| service.is_durable()) {
            let leads = |loss: &KilledMember| {
                loss.service_index == Some(place) && !loss.victim.lanes.is_empty()
            };
            let bound = match losses.iter().any(leads) {
                true => self.pause_limit(place),
                false => self.limits.others,
            };
            let lanes = self.unaffected_lanes(place, losses);
            let during = (timeline.kill_sent_at, timeline.ended_at);
            let Some((pause, outcome)) = lane::longest_pause(lanes, during, bound) else {
                continue;
            };
            let (component, limit) = (service.component(), format_duration(bound));
            let title = format!("{component}: no pause longer than {limit} ({fault})");
            self.results.check(component, &title, outcome);
            let event = format!("longest pause of {component}");
            self.results.record_duration(&fault, &event, pause, bound);
        }
    }

    /// Compares how long requests from outside failed with the limit, after the loss and after the return.
    fn check_requests(&mut self, round: &Round, losses: &[KilledMember], timeline: &Timeline) {
        let fault = round.title();
        let bound = round.edge_outage_limit(&self.limits);
        for (place, service) in self.services.iter().enumerate() {
            if !matches!(service, Service::Https(_)) {
                continue;
            }
            let component = service.component();
            for (what, from, over, to) in [
                (
                    "the loss",
                    timeline.kill_sent_at,
                    timeline.dead_at,
                    timeline.restarted_at,
                ),
                (
                    "the return",
                    timeline.restarted_at,
                    timeline.restarted_at,
                    timeline.ended_at,
                ),
            ] {
                let (mut failed, mut window, mut error) = (0, Duration::ZERO, None);
                for lane in self.unaffected_lanes(place, losses) {
                    let ledger = lane.ledger();
                    let (times, last) = ledger.failures(from, to);
                    failed += times;
                    let Some((last, why)) = last else { continue };
                    let last = last.saturating_duration_since(over);
                    if last >= window {
                        window = last;
                        error = Some(format!("{}: {why}", lane.title));
                    }
                }
                let (late, limit, why) = (
                    format_duration(window),
                    format_duration(bound),
                    error.unwrap_or_default(),
                );
                let outcome = match window <= bound {
                    true => Ok(()),
                    false => Err(anyhow!(
                        "{failed} requests failed; the last one started {late} after it: {why}"
                    )),
                };
                let title = format!(
                    "{component}: no request fails that starts more than {limit} after {what} ({fault})"
                );
                self.results.check(component, &title, outcome);
                let event = match failed {
                    0 => format!("no request failed after {what}"),
                    _ => format!("{failed} requests failed after {what}, for"),
                };
                self.results.record_duration(&fault, &event, window, bound);
            }
        }
    }

    /// The lanes of a service that do not connect through a lost member. A client that knows only one address is cut off with it.
    fn unaffected_lanes<'a>(
        &'a self,
        place: usize,
        losses: &'a [KilledMember],
    ) -> impl Iterator<Item = &'a Lane> {
        let lost = losses.iter().filter(|loss| loss.service_index.is_none());
        let lost: BTreeSet<&str> = lost.map(|loss| loss.victim.service.as_str()).collect();
        let lanes = self.lanes.iter().filter(move |lane| lane.service == place);
        lanes.filter(move |lane| {
            let entry_point = self.entry_service(lane);
            !entry_point.is_some_and(|entry_point| self.is_cut_off(place, entry_point, &lost))
        })
    }

    /// Whether the connection through `entry_service` is lost: the door itself, or a member on the same host that a door to data uses.
    fn is_cut_off(&self, place: usize, entry_point: &str, lost: &BTreeSet<&str>) -> bool {
        let layout = self.project.layout();
        let host = |name: &str| layout.service(name).map(ComposeService::host);
        let uses = |name: &str| {
            let flows = self.clients.flows.get(layout.group(entry_point));
            flows.is_some_and(|groups| groups.contains(layout.group(name)))
        };
        let is_beside = |name: &&str| host(name) == host(entry_point) && uses(name);
        lost.contains(entry_point)
            || (self.services[place].is_durable() && lost.iter().any(is_beside))
    }

    /// How long service `place` may pause when it loses its leader.
    fn pause_limit(&self, place: usize) -> Duration {
        match &self.services[place] {
            Service::Postgres(_) => self.limits.postgres,
            Service::RedisCluster(_) => self.limits.redis,
            Service::JetStream(_) => self.limits.nats,
            Service::Etcd(_) => self.limits.others,
            Service::Https(_) => self.limits.edge,
        }
    }
}
