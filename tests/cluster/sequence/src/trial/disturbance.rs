//! Causes a disturbance, and ends it.

use std::collections::VecDeque;
use std::process::Child;

use anyhow::{Result, ensure};
use fs_err as fs;

use super::Scenario;
use super::terminal::interrupt;
use crate::clients::NOT_IN_DNS_FILE;
use crate::machines::Host;
use crate::requests::now;
use crate::site::{ROLLOUT, Site, eventually};
use crate::step::{Disturbance, Step, Trigger};

/// The hosts that a disturbance hits, each with the number of its members.
type Victims = Vec<(usize, Host)>;

#[derive(Default)]
pub(super) struct Fault {
    /// The disturbances that are still to come.
    pending: VecDeque<(Disturbance, Trigger, Victims)>,
    /// Those that have struck, and have not ended.
    active: Vec<(Disturbance, Victims)>,
    pub(super) was_injected: bool,
    /// The stage at which one has last struck.
    pub(super) stage: usize,
    /// Whether one has struck the latest command.
    pub(super) has_hit_command: bool,
    pub(super) has_dead_host: bool,
}

impl Fault {
    /// `primary` and `standby` mean the roles at the beginning of the step.
    pub(super) fn select_victims(site: &Site, step: &Step) -> Result<Self> {
        use Disturbance::{
            EtcdRemoved, Frozen, HostLost, HostReturns, IdleTransaction, Killed, LostAnswer,
            OtherClone, Reverted, Unready,
        };
        let mut fault = Self::default();
        for (disturbance, moment) in step.disturbances.iter().cloned() {
            let hosts = match &disturbance {
                HostReturns { host }
                | HostLost { host }
                | Frozen { host }
                | EtcdRemoved { host } => std::slice::from_ref(host),
                Unready { hosts } => hosts,
                IdleTransaction | Killed | LostAnswer | OtherClone | Reverted => &[],
            };
            let mut victims = Vec::new();
            for host in hosts {
                let place = site.host_index(host)?;
                victims.push((place + 1, site.description.hosts[place]));
            }
            fault.pending.push_back((disturbance, moment, victims));
        }
        Ok(fault)
    }

    pub(super) fn next_trigger(&self) -> Option<&Trigger> {
        self.pending.front().map(|(_, moment, _)| moment)
    }

    /// Whether the next disturbance has to wait for another command. One may outlive a lost answer.
    pub(super) fn ends_command(&self) -> bool {
        self.has_hit_command && !matches!(self.active.last(), Some((Disturbance::LostAnswer, _)))
    }

    /// Whether a command may be waiting for the end of a disturbance.
    pub(super) fn is_persistent(&self) -> bool {
        self.active.iter().any(|(what, victims)| {
            !victims.is_empty() && !matches!(what, Disturbance::EtcdRemoved { .. })
        })
    }

    /// Goes on to the disturbance after the next one.
    pub(super) fn advance(&mut self) {
        self.pending.pop_front();
    }
}

impl Scenario<'_> {
    pub(super) fn is_next_trigger(&self, moment: &Trigger) -> bool {
        self.fault.next_trigger() == Some(moment)
    }

    pub(super) fn is_disturbed_by(&self, disturbance: &Disturbance) -> bool {
        self.step
            .disturbances
            .iter()
            .any(|(what, _)| what == disturbance)
    }

    /// Causes the next disturbance.
    pub(super) fn inject_disturbance(&mut self, command: Option<&mut Child>) -> Result<()> {
        let Some((disturbance, moment, victims)) = self.fault.pending.front().cloned() else {
            return Ok(());
        };
        println!("!! {disturbance:?} {victims:?}");
        (self.fault.was_injected, self.fault.has_hit_command) = (true, command.is_some());
        let machines = &mut self.site.machines;
        if !victims.is_empty() {
            self.disruption_times.push(now());
        }
        match disturbance {
            Disturbance::Killed | Disturbance::OtherClone => command.map_or(Ok(()), Child::kill)?,
            Disturbance::Reverted => command.map_or(Ok(()), |child| interrupt(child))?,
            Disturbance::LostAnswer if moment == Trigger::EachStage => {
                fs::create_dir_all(machines.path("drops/kinds"))?
            }
            Disturbance::LostAnswer => {
                fs::create_dir_all(machines.path("drops"))?;
                fs::write(machines.path("drops/next"), "")?;
            }
            Disturbance::HostReturns { .. } | Disturbance::HostLost { .. } => {
                machines.power_off(victims[0].1)?;
                self.host_losses.push(now());
                self.fault.has_dead_host = true;
            }
            Disturbance::Frozen { .. } => self.run_on_victims(&victims, "freeze")?,
            Disturbance::Unready { .. } => self.run_on_victims(&victims, "sicken")?,
            Disturbance::EtcdRemoved { .. } => self.run_on_victims(&victims, "leave_etcd")?,
            Disturbance::IdleTransaction => self.leave_transaction_idle()?,
        }
        self.fault.active.push((disturbance, victims));
        if moment != Trigger::EachStage {
            self.fault.advance();
        }
        Ok(())
    }

    /// "Fix the cause" of the last command's end. Returns the command that the manual then asks for, if any.
    pub(super) fn clear_disturbance(&mut self) -> Result<Option<String>> {
        let (mut next, was_persistent) = (None, self.fault.is_persistent());
        let is_cut_short = self.fault.has_hit_command
            && self.commands.last().is_some_and(|last| !last.succeeded());
        let remaining_count = if is_cut_short {
            self.fault.active.len().saturating_sub(1)
        } else {
            0
        };
        let mut has_booted = false;
        for (disturbance, victims) in self
            .fault
            .active
            .split_off(remaining_count)
            .into_iter()
            .rev()
        {
            has_booted |= matches!(disturbance, Disturbance::HostReturns { .. });
            match disturbance {
                Disturbance::Killed | Disturbance::Reverted | Disturbance::EtcdRemoved { .. } => {}
                Disturbance::OtherClone => self.site.switch_clone()?,
                Disturbance::LostAnswer => fs::remove_dir_all(self.site.machines.path("drops"))?,
                Disturbance::HostReturns { .. } => self.revive_host(victims[0].1)?,
                Disturbance::HostLost { .. }
                    if !self.site.description.hosts.contains(&victims[0].1) => {}
                Disturbance::HostLost { .. } => {
                    self.site.machines.install(&[victims[0].1])?;
                    next = Some(ROLLOUT.to_owned());
                }
                Disturbance::Frozen { .. } => self.run_on_victims(&victims, "thaw")?,
                Disturbance::Unready { .. } => self.run_on_victims(&victims, "cure")?,
                Disturbance::IdleTransaction => {
                    self.end_idle_transaction()?;
                    next = Some(ROLLOUT.to_owned());
                }
            }
        }
        if was_persistent && !self.fault.is_persistent() {
            println!("!! healed");
            // An unfinished operation may keep members unhealthy: then the commands have to say what helps.
            let began = now();
            eventually(60.0, || self.members_are_ready()).ok();
            if has_booted {
                // Its edge sends requests to every instance, until it has checked them twice.
                self.boot_windows.push(began..now());
            }
        }
        Ok(next)
    }

    fn revive_host(&mut self, host: Host) -> Result<()> {
        let machines = &mut self.site.machines;
        if self
            .commands
            .iter()
            .any(|command| command.text.contains("keep it out of DNS"))
        {
            fs::write(machines.path(NOT_IN_DNS_FILE), machines.ssh_address(host))?;
        }
        machines.power_on(host)
    }

    fn run_on_victims(&self, victims: &Victims, function: &str) -> Result<()> {
        for (number, host) in victims {
            self.site
                .machines
                .exec(*host, &[function, &number.to_string()])?;
        }
        Ok(())
    }

    pub(super) fn members_are_ready(&self) -> Result<()> {
        for &host in &self.site.machines.running {
            ensure!(self.site.machines.exec(host, &["unready"])?.is_empty());
        }
        self.site.primary_host().map(drop)
    }
}
