//! The loss of all hosts but one. No cluster survives it, so `status` has to lead the way back.

use anyhow::{Context as _, Result, ensure};

use super::{MAX_COMMANDS, SETTLING, Scenario};
use crate::light;
use crate::output::verb;
use crate::requests::{Kind, now};
use crate::site::{ROLLOUT, STATUS, eventually};

/// Redis Cluster, NATS and Consul.
const LIGHT_STORES: usize = 3;

impl Scenario<'_> {
    pub(super) fn lose_majority(&mut self) -> Result<()> {
        let (lost, began) = (self.intent.hosts.clone(), now());
        self.fault.has_struck = true;
        for &host in &lost {
            self.site.machines.power_off(host)?;
        }
        let max = if self.site.description.is_light {
            LIGHT_STORES
        } else {
            MAX_COMMANDS - 1
        };
        while let Some(line) = eventually(SETTLING, || self.needed_procedure())? {
            ensure!(
                self.commands.len() < max,
                "`{line}` would be more than one command for each store"
            );
            ensure!(self.type_line(&line)?.succeeded(), "`{line}` has failed");
        }
        self.site.machines.install(&lost)?;
        ensure!(
            self.type_line(ROLLOUT)?.succeeded(),
            "the rollout onto the new hosts has failed"
        );
        self.announced.push((&Kind::ALL, began..now()));
        light::remove_app_streams(self.site, self.step)?;
        ensure!(self.advised_by_status()?.is_none(), "`status` advises more");
        Ok(())
    }

    /// `None` once the survivor is a primary or the three light stores have recovered, and `status` names no procedure.
    fn needed_procedure(&self) -> Result<Option<String>> {
        let status = self.site.read(STATUS)?;
        let Some(line) = status
            .advice()
            .into_iter()
            .find(|line| verb(line) == Some("run"))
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
