//! Runs one fault: disconnects or kills a whole host while clients write, brings it back, and reads all acknowledged writes back.
//!
//! In: the host and the [`Fault`]. Out: checks and measured times. The clients on a disconnected host keep writing. Writes that
//! the host acknowledges alone must also be found afterwards.

use std::time::{Duration, Instant};

use anyhow::Result;

use super::HostsTest;
use crate::lane;
use crate::remote::{self, AgentRequest};
use crate::results::format_duration;
use crate::service::Service;
use crate::wait::{self, INTERVAL};

/// The faults of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// It is disconnected: no packet reaches or leaves it.
    Disconnected,
    /// It loses power.
    Killed,
}

/// How long the host stays away after the others work without it.
const DOWNTIME: Duration = Duration::from_secs(5);

/// The time limit until another host has the virtual address: three missed advertisements, and sending one.
const VIP_FAILOVER_TIMEOUT: Duration = Duration::from_secs(10);

impl HostsTest {
    /// Disconnects or kills a host while clients write, brings it back, and reads everything back.
    pub(super) async fn fail_host(&mut self, host: &str, fault: Fault) -> Result<()> {
        let bounds = self.options.bounds;
        self.wait_healthy(bounds.rejoin, None).await?;
        let held = self.await_vip_holder(bounds.others, None).await?;
        let mut roles = self.roles(host).await?;
        let holds = held.as_deref() == Some(host);
        if holds {
            roles.push("the virtual address".to_owned());
        }
        let (verb, done) = match fault {
            Fault::Disconnected => ("cut", "disconnected"),
            Fault::Killed => ("kill", "killed"),
        };
        let step = format!("{host} {done}");
        match roles.is_empty() {
            true => eprintln!("{step}"),
            false => eprintln!("{step}, with {}", roles.join(", ")),
        }

        lane::start(&mut self.lanes, "the fault", bounds.others).await?;
        let lost = Instant::now();
        self.program.call(&[verb, host]).await?;
        let dead = Instant::now();
        if holds {
            let moved = self
                .await_vip_holder(VIP_FAILOVER_TIMEOUT, Some(host))
                .await;
            let title = format!("another host takes over the virtual address ({step})");
            self.results.check("", &title, moved.map(drop));
            let event = "the virtual address moved";
            self.results
                .record_event(&step, event, lost, VIP_FAILOVER_TIMEOUT);
        }
        let bound = bounds.postgres.max(bounds.redis).max(bounds.nats);
        // An acknowledgement is not required, because the replica that has to confirm may be on the lost host.
        let answered = async || {
            let mut others = self.lanes.iter().filter(|lane| !lane.is_on_host(host));
            others.try_for_each(|lane| lane.ensure_ledger(|ledger| ledger.has_answer_since(dead)))
        };
        let over = wait::until("the other hosts work", bound, INTERVAL / 5, answered).await;
        let title =
            format!("the other hosts work, and requests from outside get an answer ({step})");
        self.results.check("", &title, over);
        tokio::time::sleep(DOWNTIME).await;
        let back = Instant::now();
        self.restore_host(host, fault, &step).await?;
        lane::stop(&mut self.lanes).await?;
        let pauses = [
            ("while it is away", (lost, back)),
            ("when it returns", (back, Instant::now())),
        ];
        self.check_pauses(&[host], &step, &pauses);
        self.read_back(&step).await;
        self.restore_roles(&step).await
    }

    pub(super) async fn restore_host(
        &mut self,
        host: &str,
        fault: Fault,
        step: &str,
    ) -> Result<()> {
        let bound = self.options.bounds.rejoin;
        let back = Instant::now();
        match fault {
            Fault::Disconnected => self.program.call(&["heal", host]).await?,
            Fault::Killed => {
                self.program.call(&["start", host]).await?;
                self.boot(host).await?;
            }
        }
        let project = &self.projects[host];
        let what = format!("{host} is ready");
        let ready = async || project.ensure_all_ready().await;
        let ready = wait::until(&what, bound, INTERVAL, ready).await;
        let title = format!("every service of {host} is ready again ({step})");
        self.results.check("", &title, ready);
        let event = "its services are ready again";
        self.results.record_event(step, event, back, bound);
        let event = "every member has rejoined and is up to date";
        let left = bound.saturating_sub(back.elapsed());
        let health = self.wait_healthy(left, None).await;
        self.results.check("", &format!("{event} ({step})"), health);
        self.results.record_event(step, event, back, bound);
        let bound = self.options.bounds.others;
        let holder = self.await_vip_holder(bound, None).await;
        let title = format!("one host has the virtual address ({step})");
        self.results.check("", &title, holder.map(drop));

        let repaired_at = Instant::now();
        lane::check_recovery(&self.lanes, repaired_at, bound, &mut self.results, step).await;
        Ok(())
    }

    /// Moves roles back as the runbook says, because the next lost host may be the one that has collected them.
    pub(super) async fn restore_roles(&mut self, step: &str) -> Result<()> {
        let agent_config = self.first_agent_config(None)?;
        for service_index in 0..self.services.len() {
            let roles = self.roles[service_index].clone();
            if !roles.is_empty() {
                let restored: Result<()> = remote::request_once(
                    &agent_config,
                    &AgentRequest::GiveBack {
                        place: service_index,
                        roles,
                    },
                )
                .await;
                let component = self.services[service_index].component();
                let title = format!("{component}: roles are moved back ({step})");
                self.results.check(component, &title, restored);
            }
        }
        self.wait_healthy(self.options.bounds.rejoin, None).await
    }

    /// Compares the longest pause of each service with its limit, as seen from hosts other than `away`.
    pub(super) fn check_pauses(
        &mut self,
        away: &[&str],
        step: &str,
        pauses: &[(&str, (Instant, Instant))],
    ) {
        let bounds = self.options.bounds;
        for (service_index, service) in self.services.iter().enumerate() {
            let bound = match service {
                Service::Postgres(_) => bounds.postgres,
                Service::RedisCluster(_) => bounds.redis,
                Service::JetStream(_) => bounds.nats,
                // An answer needs every component, so requests fail until the last one is back.
                Service::Https(_) => bounds.postgres.max(bounds.redis).max(bounds.nats),
                Service::Etcd(_) => continue,
            };
            let (component, limit) = (service.component(), format_duration(bound));
            for (what, during) in pauses {
                let lanes = self
                    .lanes
                    .iter()
                    .filter(|lane| lane.service == service_index);
                let lanes = lanes.filter(|lane| !away.iter().any(|host| lane.is_on_host(host)));
                let Some((pause, outcome)) = lane::longest_pause(lanes, *during, bound) else {
                    continue;
                };
                let title = format!("{component}: no pause longer than {limit} {what} ({step})");
                self.results.check(component, &title, outcome);
                let event = format!("longest pause of {component} {what}");
                self.results.record_duration(step, &event, pause, bound);
            }
        }
    }

    /// Reads back all acknowledged writes of each lane, on the host of its client.
    pub(super) async fn read_back(&mut self, step: &str) {
        let (services, bound) = (&self.services, self.options.bounds.others);
        let when = format!("after: {step}");
        lane::read_back(&self.lanes, services, bound, &mut self.results, &when).await;
    }
}
