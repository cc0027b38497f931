//! The loss of all hosts but one. No cluster survives it, so `status` has to lead the way back.

use anyhow::{Context as _, Result, ensure};

use super::{MAX_COMMANDS, SETTLE_SECONDS, Scenario};
use crate::light;
use crate::output::subcommand_of;
use crate::requests::{Kind, now};
use crate::site::{ROLLOUT, STATUS, eventually};

/// Redis Cluster, NATS and Consul.
const LIGHT_STORES: usize = 3;

impl Scenario<'_> {
    pub(super) fn lose_majority(&mut self) -> Result<()> {
        let (lost, began) = (self.intent.hosts.clone(), now());
        self.fault.was_injected = true;
        for &host in &lost {
            self.site.machines.power_off(host)?;
        }
        let max = if self.site.description.is_light {
            LIGHT_STORES
        } else {
            MAX_COMMANDS - 1
        };
        while let Some(line) = eventually(SETTLE_SECONDS, || self.needed_procedure())? {
            ensure!(
                self.commands.len() < max,
                "`{line}` would be more than one command for each store"
            );
            ensure!(self.run_command(&line)?.succeeded(), "`{line}` has failed");
        }
        self.site.machines.install(&lost)?;
        ensure!(
            self.run_command(ROLLOUT)?.succeeded(),
            "the rollout onto the new hosts has failed"
        );
        self.announced_failures.push((&Kind::ALL, began..now()));
        light::remove_app_streams(self.site, self.step)?;
        ensure!(self.status_advice()?.is_none(), "`status` advises more");
        Ok(())
    }

    /// `None` once the survivor is a primary or the three light stores have recovered, and `status` names no procedure.
    fn needed_procedure(&self) -> Result<Option<String>> {
        let status = self.site.run_read_only(STATUS)?;
        let Some(line) = status
            .advised_commands()
            .into_iter()
            .find(|line| subcommand_of(line) == Some("run"))
        else {
            if self.site.description.is_light {
                // Each store needs a moment to notice.
                ensure!(self.commands.len() == LIGHT_STORES, "{}", status.text);
                return Ok(None);
            }
            return self.site.primary().map(|_| None).context(status.text);
        };
        println!("$ {STATUS}\n{}", status.text);
        Ok(Some(line))
    }
}
