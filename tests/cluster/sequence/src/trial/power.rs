//! Hosts that lose power one after the other, while nobody types a command.

use anyhow::{Context as _, Result};

use super::Scenario;
use crate::requests::now;
use crate::site::{STATUS, eventually};

/// Roles return only once their members have been in sync for a while.
const MAX_FAILBACK: f64 = 600.0;

impl Scenario<'_> {
    pub(super) fn cut_power(&mut self) -> Result<()> {
        self.fault.was_injected = true;
        for host in self.intent.hosts.clone() {
            println!("!! {host} loses power");
            self.disruption_times.push(now());
            self.site.machines.power_off(host)?;
            self.host_losses.push(now());
            self.wait_for_clients()?;
            let began = now();
            self.site.machines.power_on(host)?;
            eventually(MAX_FAILBACK, || self.members_are_ready())?;
            self.boot_windows.push(began..now());
            eventually(MAX_FAILBACK, || self.site.run_ok(STATUS))
                .context("the cluster does not heal by itself")?;
            println!("!! healed {:.0} s after the boot", now() - began);
        }
        Ok(())
    }
}
