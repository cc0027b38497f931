//! Runs one round: kills members while clients write, restarts them, and reads all acknowledged writes back.
//!
//! In: a [`Round`]. Out: checks and measured times. This module only knows of a round what the round says about itself.

use std::collections::BTreeSet;
use std::slice::from_ref;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use futures_util::future::try_join_all;
use lurus_spec::targets::compose::ComposeService;

use super::Drill;
use super::round::{Loss, Round};
use crate::lane::{self, Lane};
use crate::results::show;
use crate::service::{Service, Victim};
use crate::wait::{self, INTERVAL};

/// The times of the events in a round.
struct Course {
    /// The kill command was sent.
    killed: Instant,
    /// The members were dead. Requests that started earlier may fail with the member that answers them.
    dead: Instant,
    /// The first killed member was started again.
    started: Instant,
    ended: Instant,
}

impl Drill {
    /// Kills the members of a round while clients write, restarts them, and reads everything back.
    pub(super) async fn lose(&mut self, round: &Round) -> Result<()> {
        self.wait_whole(self.bounds.rejoin).await?;
        let losses = round.losses(&self.services, &self.project).await?;
        if losses.is_empty() {
            return Ok(());
        }
        let fault = round.title();
        eprintln!("{fault}");
        for Loss { victim, .. } in &losses {
            eprintln!("  killing {} ({})", victim.service, victim.role);
        }

        lane::start(&mut self.lanes, "the fault", self.bounds.others).await?;
        let killed = Instant::now();
        let dead = self.kill(&losses, &fault).await?;
        tokio::time::sleep(round.away()).await;
        let started = Instant::now();
        self.mend(&losses, &fault).await?;
        lane::stop(&mut self.lanes).await?;
        let course = Course {
            killed,
            dead,
            started,
            ended: Instant::now(),
        };
        self.judge_pauses(round, &losses, &course);
        self.judge_requests(round, &losses, &course);
        self.read_back(&format!("after: {fault}")).await;
        Ok(())
    }

    /// Kills the victims and waits until other members have taken over. Returns the time at which the victims were dead.
    async fn kill(&mut self, losses: &[Loss], fault: &str) -> Result<Instant> {
        let (project, victims) = (&self.project, losses.iter());
        let killed = victims.map(async |loss| project.kill(from_ref(&loss.victim.service)).await);
        try_join_all(killed).await?;
        // Members answer writes until they are dead, so only a write that started later shows that another member took over.
        let dead = Instant::now();
        for Loss { victim, place } in losses {
            let Some(place) = *place else { continue };
            if victim.lanes.is_empty() {
                continue;
            }
            let bound = self.bound(place);
            let component = self.services[place].component();
            let what = format!("{component} works without {}", victim.service);
            let over = wait::until(&what, bound, INTERVAL / 5, async || {
                self.taken_over(place, victim, dead).await
            })
            .await;
            let title = format!(
                "{component}: within {} s another member takes over from {} ({fault})",
                bound.as_secs(),
                victim.service
            );
            self.score.check(component, &title, over);
        }
        Ok(dead)
    }

    /// Restarts the victims and waits until they have rejoined and all writes are acknowledged again.
    async fn mend(&mut self, losses: &[Loss], fault: &str) -> Result<()> {
        let start = Instant::now();
        let bound = self.bounds.rejoin;
        let (project, victims) = (&self.project, losses.iter());
        let started = victims.map(async |loss| project.start(&loss.victim.service).await);
        try_join_all(started).await?;
        for Loss { victim, .. } in losses {
            let service = &victim.service;
            let left = bound.saturating_sub(start.elapsed());
            let what = format!("{service} is healthy again");
            let healthy = async || self.project.ready(service).await;
            let healthy = wait::until(&what, left, INTERVAL, healthy).await;
            let title = format!("{service} ({}) is healthy again ({fault})", victim.role);
            let group = self.project.layout().group(service);
            self.score.check(group, &title, healthy);
            self.score.happened(fault, &what, start, bound);
        }
        let whole = self.wait_whole(bound.saturating_sub(start.elapsed())).await;
        let title = format!("every member has rejoined and is up to date ({fault})");
        self.score.check("", &title, whole);

        let (mended, bound) = (Instant::now(), self.bounds.others);
        lane::recover(&self.lanes, mended, bound, &mut self.score, fault).await;
        Ok(())
    }

    /// Whether another member has the role of the victim, and each client that depends on this role got an answer since `dead`.
    async fn taken_over(&self, place: usize, victim: &Victim, dead: Instant) -> Result<()> {
        let own = self.lanes.iter().filter(|lane| lane.service == place);
        let mut dependent = own.filter(|lane| victim.lanes.contains(&lane.key));
        dependent.try_for_each(|lane| lane.must(|ledger| ledger.answers_since(dead)))?;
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
    fn judge_pauses(&mut self, round: &Round, losses: &[Loss], course: &Course) {
        let fault = round.title();
        let keeping = self.services.iter().enumerate();
        for (place, service) in keeping.filter(|(_, service)| service.keeps()) {
            let leads = |loss: &Loss| loss.place == Some(place) && !loss.victim.lanes.is_empty();
            let bound = match losses.iter().any(leads) {
                true => self.bound(place),
                false => self.bounds.others,
            };
            let lanes = self.standing(place, losses);
            let during = (course.killed, course.ended);
            let Some((pause, outcome)) = lane::longest_pause(lanes, during, bound) else {
                continue;
            };
            let (component, limit) = (service.component(), show(bound));
            let title = format!("{component}: no pause longer than {limit} ({fault})");
            self.score.check(component, &title, outcome);
            let event = format!("longest pause of {component}");
            self.score.measure(&fault, &event, pause, bound);
        }
    }

    /// Compares how long requests from outside failed with the limit, after the loss and after the return.
    fn judge_requests(&mut self, round: &Round, losses: &[Loss], course: &Course) {
        let fault = round.title();
        let bound = round.edge_bound(&self.bounds);
        for (place, service) in self.services.iter().enumerate() {
            if !matches!(service, Service::Https(_)) {
                continue;
            }
            let component = service.component();
            for (what, from, over, to) in [
                ("the loss", course.killed, course.dead, course.started),
                ("the return", course.started, course.started, course.ended),
            ] {
                let (mut failed, mut window, mut error) = (0, Duration::ZERO, None);
                for lane in self.standing(place, losses) {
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
                let (late, limit, why) = (show(window), show(bound), error.unwrap_or_default());
                let outcome = match window <= bound {
                    true => Ok(()),
                    false => Err(anyhow!(
                        "{failed} requests failed; the last one started {late} after it: {why}"
                    )),
                };
                let title = format!(
                    "{component}: no request fails that starts more than {limit} after {what} ({fault})"
                );
                self.score.check(component, &title, outcome);
                let event = match failed {
                    0 => format!("no request failed after {what}"),
                    _ => format!("{failed} requests failed after {what}, for"),
                };
                self.score.measure(&fault, &event, window, bound);
            }
        }
    }

    /// The lanes of a service that do not connect through a lost member. A client that knows only one address is cut off with it.
    fn standing<'a>(&'a self, place: usize, losses: &'a [Loss]) -> impl Iterator<Item = &'a Lane> {
        let lost = losses.iter().filter(|loss| loss.place.is_none());
        let lost: BTreeSet<&str> = lost.map(|loss| loss.victim.service.as_str()).collect();
        let lanes = self.lanes.iter().filter(move |lane| lane.service == place);
        lanes.filter(move |lane| {
            let door = self.door(lane);
            !door.is_some_and(|door| self.is_cut_off(place, door, &lost))
        })
    }

    /// Whether the connection through `door` is lost: the door itself, or a member on the same host that a door to data uses.
    fn is_cut_off(&self, place: usize, door: &str, lost: &BTreeSet<&str>) -> bool {
        let layout = self.project.layout();
        let host = |name: &str| layout.service(name).map(ComposeService::host);
        let uses = |name: &str| {
            let flows = self.clients.flows.get(layout.group(door));
            flows.is_some_and(|groups| groups.contains(layout.group(name)))
        };
        let is_beside = |name: &&str| host(name) == host(door) && uses(name);
        lost.contains(door) || (self.services[place].keeps() && lost.iter().any(is_beside))
    }

    /// How long service `place` may pause when it loses its leader.
    fn bound(&self, place: usize) -> Duration {
        match &self.services[place] {
            Service::Postgres(_) => self.bounds.postgres,
            Service::RedisCluster(_) => self.bounds.redis,
            Service::JetStream(_) => self.bounds.nats,
            Service::Etcd(_) => self.bounds.others,
            Service::Https(_) => self.bounds.edge,
        }
    }
}
