//! What only hosts with public addresses and a journal can show.

use anyhow::{Result, ensure};

use super::Scenario;
use crate::site::STATUS;
use crate::step::Operation;

impl Scenario<'_> {
    pub(super) fn check_external_access(&self) -> Result<()> {
        let site = &self.site;
        if !site.machines.is_rented {
            return Ok(());
        }
        let status = site.run_read_only(STATUS)?.text;
        let answers = status
            .lines()
            .find(|line| line.contains(" answers 200 at "))
            .unwrap_or_default();
        for &host in site.description.hosts.iter().take(3) {
            let (ipv4, ipv6) = (site.machines.ssh_address(host), host.ipv6());
            ensure!(
                answers.contains(&ipv4) && answers.contains(&ipv6),
                "`status` says:\n{status}"
            );
            let curl = |to: &str| {
                site.run_read_only(&format!("curl -sS -m 30 --noproxy '*' --cacert ../tls.crt --connect-to '::{to}:' https://shop.example.com/client"))
            };
            let response = curl(&format!("[{ipv6}]"))?.text;
            ensure!(
                response == "2001:db8::1",
                "over IPv6, the application sees {response}"
            );
            ensure!(
                !curl(&host.address())?.succeeded(),
                "the laptop reaches the private network"
            );
        }
        Ok(())
    }

    /// The container of a release that was rolled back is gone, and its log is not.
    pub(super) fn check_logs_retained(&self) -> Result<()> {
        if self.step.operation != Operation::BadRelease || self.fault.was_injected {
            return Ok(());
        }
        let log = self.site.run_ok("cargo xtask logs shop web --since 1h")?;
        let line = format!("release bad-{} starts", self.site.history.len());
        ensure!(log.contains(&line), "`{line}` is not in:\n{log}");
        let is_shown = self
            .commands
            .iter()
            .any(|command| command.text.contains(&line));
        ensure!(is_shown, "the rollout has not shown the instance's log");
        Ok(())
    }
}
