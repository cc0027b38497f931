//! Runs the partial failures while clients write, and prints what each one has cost and who was told.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use clap::ValueEnum as _;

use super::HostsTest;
use super::fault::Fault;
use super::injection::{Failure, Injection};
use crate::lane::{self, Lane};
use crate::remote::{Agent, AgentRequest};
use crate::results::format_duration;
use crate::service::Service;
use crate::service::postgres::RECONNECTING_SUFFIX;
use crate::table::table;
use crate::wait::{self, INTERVAL};

/// When `status` is asked: before a failover has removed the cause.
const STATUS_DELAY: Duration = Duration::from_secs(3);

/// Alerts about the one machine that all hosts share, and about its lack of internet.
const OF_THE_TEST: [&str; 5] = [
    "HostClock",
    "HostCpuBusy",
    "HostMemoryLow",
    "AlertmanagerNotificationsFailing",
    "EtcdWalFsyncSlow",
];

impl HostsTest {
    pub(super) async fn run_partial_failures(&mut self, failures: &[Failure]) -> Result<()> {
        let mut inbox = Agent::start(&self.client_agent_config())?;
        let (mut rows, mut outcome) = (Vec::new(), Ok(()));
        for failure in failures {
            match self.run_partial_failure(*failure, &mut inbox).await {
                Ok(row) => rows.extend(row),
                Err(why) => {
                    outcome = Err(why);
                    break;
                }
            }
        }
        let heading = [
            "failure",
            "notifications",
            "status names it",
            "longest pause",
            "for new connections",
            "writes lost",
            "failed requests",
        ];
        println!("{}", table(4, heading, &rows));
        outcome
    }

    async fn run_partial_failure(
        &mut self,
        failure: Failure,
        inbox: &mut Agent,
    ) -> Result<Option<[String; 7]>> {
        let step = failure
            .to_possible_value()
            .map_or_default(|value| value.get_name().to_owned());
        let Some(injection) = self.injection(failure).await? else {
            self.results
                .record_skip(&step, "the cluster has nothing that it applies to");
            return Ok(None);
        };
        let (bounds, host) = (self.options.bounds, injection.host.as_str());
        eprintln!("{step} on {host}");
        for host in self.site.hosts.keys() {
            self.call(
                host,
                &format!(
                    "run_checks /etc/{}/record-readiness",
                    self.plan.identity().project()
                ),
            )
            .await?;
        }
        lane::start(&mut self.lanes, "the failure", bounds.rejoin).await?;
        inbox
            .request::<Vec<String>>(&AgentRequest::Notifications)
            .await??;
        let (lost_before, begin) = (self.lost_writes(), Instant::now());
        self.inject(&injection).await?;
        tokio::time::sleep(STATUS_DELAY).await;
        let causes = tokio::task::block_in_place(|| {
            self.files
                .status_causes(&self.described, self.shell.tools())
        })?;
        let is_named = causes.iter().any(|says| says.contains(&injection.cause));
        tokio::time::sleep(
            Duration::from_secs(self.options.lasting).saturating_sub(begin.elapsed()),
        )
        .await;
        let during = (begin, Instant::now());
        self.repair(&injection, &step).await?;
        lane::stop(&mut self.lanes).await?;
        // At both ends of a cut, clients cannot reach a master on the other end, and the majority sees no reason to replace it.
        let affected = if failure == Failure::CutLink {
            Vec::from_iter(injection.calls.iter().map(|(end, _)| end.as_str()))
        } else {
            vec![host]
        };
        // No failover helps a primary that is only slow.
        if failure != Failure::PacketLoss {
            self.check_pauses(&affected, &step, &[("on the other hosts", during)]);
        }
        self.read_back(&step).await;
        self.restore_roles(&step).await?;

        let mut sent: Vec<String> = inbox.request(&AgentRequest::Notifications).await??;
        sent.retain(|name| !OF_THE_TEST.iter().any(|start| name.starts_with(start)));
        if failure == Failure::LostHost {
            let few = if sent.len() <= 2 {
                Ok(())
            } else {
                Err(anyhow!(sent.join(", ")))
            };
            self.results
                .check("", "a lost host sends at most two notifications", few);
        }
        let lanes = self
            .lanes
            .iter()
            .filter(|lane| !affected.iter().any(|host| lane.is_on_host(host)));
        let (requests, writes): (Vec<&Lane>, Vec<&Lane>) =
            lanes.partition(|lane| matches!(self.services[lane.service], Service::Https(_)));
        let (reconnecting, writes): (Vec<&Lane>, Vec<&Lane>) = writes
            .into_iter()
            .partition(|lane| lane.key.ends_with(RECONNECTING_SUFFIX));
        let refused = reconnecting
            .iter()
            .map(|lane| lane.ledger().longest_pause(during.0, during.1));
        let pauses = writes.iter().map(|lane| {
            (
                lane.ledger().longest_pause(during.0, during.1),
                self.services[lane.service].component(),
            )
        });
        let row = [
            step,
            format!("{} {}", sent.len(), sent.join(", ")),
            if is_named { "yes" } else { "no" }.to_owned(),
            pauses
                .max()
                .map(|(pause, store)| format!("{} ({store})", format_duration(pause)))
                .unwrap_or_default(),
            refused.max().map_or_default(format_duration),
            self.lost_writes().saturating_sub(lost_before).to_string(),
            requests
                .iter()
                .map(|lane| lane.ledger().failures(during.0, during.1).0)
                .sum::<usize>()
                .to_string(),
        ];
        eprintln!("  {}", row.join(" | "));
        Ok(Some(row))
    }

    async fn inject(&self, injection: &Injection) -> Result<()> {
        if injection.calls.is_empty() {
            return self.program.call(&["kill", &injection.host]).await;
        }
        for (host, [begin, _]) in &injection.calls {
            self.call(host, begin).await?;
        }
        Ok(())
    }

    async fn repair(&mut self, injection: &Injection, step: &str) -> Result<()> {
        if injection.calls.is_empty() {
            return self
                .restore_host(&injection.host, Fault::Killed, step)
                .await;
        }
        for (host, [_, end]) in &injection.calls {
            self.call(host, end).await?;
        }
        let (bound, repaired) = (self.options.bounds.rejoin, Instant::now());
        self.wait_healthy(bound, None).await?;
        let what = format!("all writes and requests succeed again ({step})");
        wait::until(&what, bound, INTERVAL, async || {
            lane::ensure_recovered(&self.lanes, repaired)
        })
        .await
        .map(drop)
    }

    async fn call(&self, host: &str, call: &str) -> Result<()> {
        let script = format!("{}{call}", include_str!("partial.sh"));
        self.program
            .exec(host, &["sh", "-c", &script])
            .await
            .map(drop)
    }

    /// The acknowledged writes that were missing when they were last read back.
    fn lost_writes(&self) -> usize {
        self.lanes
            .iter()
            .filter_map(|lane| Some(lane.ledger().last_audit.as_ref()?.lost.len()))
            .sum()
    }
}
