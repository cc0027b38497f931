//! Members of the light cluster that somebody stops by hand, and starts again.

use anyhow::{Context as _, Result, ensure};

use super::{SETTLE_SECONDS, Scenario};
use crate::light;
use crate::machines::Host;
use crate::output::with_confirmation;
use crate::requests::{Kind, now};
use crate::site::{STATUS, eventually};

/// How long the first AOF is made to take.
const FIRST_AOF_MICROSECONDS: u64 = 10_000_000;

impl Scenario<'_> {
    /// The stopped members may have writes that the survivor lacks, so no recovery may discard them.
    pub(super) fn stop_majority(&mut self) -> Result<()> {
        self.check_recoveries_refuse("")?;
        let began = now();
        self.fault.was_injected = true;
        let hosts = &self.site.description.hosts[..2];
        let mut members = light::redis_members(self.site)?;
        members.retain(|(_, host)| hosts.contains(host));
        for (number, &host) in (1..).zip(hosts) {
            members.extend(["nats", "consul"].map(|store| (format!("{store}-{number}"), host)));
        }
        // A master that is asked to stop would first hand its shard to the survivor.
        self.run_on_members("kill_member", &members)?;
        let refused = eventually(SETTLE_SECONDS, || {
            self.check_recoveries_refuse("no stopped member has data")
        });
        self.run_on_members("start_member", &members)?;
        refused?;
        self.wait_for_clean_status()?;
        self.announced_failures.push((&Kind::ALL, began..now()));
        self.disruption_times.push(began);
        Ok(())
    }

    /// Redis ignores SIGTERM while it writes its first AOF, as it does after each full resynchronization.
    pub(super) fn stop_replica_early(&mut self) -> Result<()> {
        let ask = |member: &str, command: &str| {
            let line = format!("cargo xtask exec shop {member} <<<'{command}' 2>/dev/null");
            self.site.run_ok(&line)
        };
        let is_replica =
            |member: &str| ask(member, "ROLE").is_ok_and(|role| role.contains("slave"));
        let mut members = light::redis_members(self.site)?.into_iter();
        let replica = members.find(|(member, _)| is_replica(member));
        let (member, host) = replica.context("Redis has no replica")?;

        ask(&member, "CONFIG SET appendonly no")?;
        let keys: u64 = ask(&member, "DBSIZE")?.trim().parse()?;
        let delay = FIRST_AOF_MICROSECONDS / keys.max(1);
        ask(
            &member,
            &format!("CONFIG SET rdb-key-save-delay {delay} appendonly yes"),
        )?;
        let machines = &self.site.machines;
        let report = machines.exec(host, &["stop_and_report", &member])?;
        machines.exec(host, &["start_member", &member])?;
        ensure!(
            report.starts_with("0\n") && report.contains("Writing initial AOF"),
            "{member} has not ended by itself after its first AOF:\n{report}"
        );
        self.fault.was_injected = true;
        self.wait_for_clean_status()
    }

    /// Each store's recovery from the third host has to refuse, for a reason that begins with this text.
    fn check_recoveries_refuse(&self, reason: &str) -> Result<()> {
        let refusal = format!("this procedure is only for the case that {reason}");
        for store in ["redis", "nats", "consul"] {
            let line =
                with_confirmation(&format!("cargo xtask run shop quorum-recovery {store}-3"));
            let outcome = self.site.run_read_only(&line)?;
            println!("$ {line}\n{}", outcome.text);
            ensure!(
                outcome.is_refusal() && outcome.text.contains(&refusal),
                "`{line}` has not refused as it should"
            );
        }
        Ok(())
    }

    fn run_on_members(&self, function: &str, members: &[(String, Host)]) -> Result<()> {
        for (member, host) in members {
            println!("!! {function} {member}");
            self.site.machines.exec(*host, &[function, member])?;
        }
        Ok(())
    }

    fn wait_for_clean_status(&self) -> Result<()> {
        let status = eventually(2.0 * SETTLE_SECONDS, || self.site.run_ok(STATUS));
        status
            .map(drop)
            .context("the cluster does not heal by itself")
    }
}
