//! Causes a disturbance, and ends it.

use std::process::Child;

use anyhow::{Result, ensure};
use fs_err as fs;

use super::Trial;
use super::terminal::interrupt;
use crate::machines::Host;
use crate::requests::now;
use crate::site::{ROLLOUT, Site, eventually};
use crate::step::{Disturbance, Moment, Step};

#[derive(Default)]
pub(super) struct Fault {
    /// The hosts that it hits, each with the number of its members.
    victims: Vec<(usize, Host)>,
    pub(super) has_struck: bool,
    /// The stage at which it has last struck.
    pub(super) stage: usize,
    /// Whether a command may be waiting for its end.
    pub(super) is_lasting: bool,
    pub(super) has_dead_host: bool,
}

impl Fault {
    /// `primary` and `standby` mean the roles at the beginning of the step.
    pub(super) fn aim(site: &Site, step: &Step) -> Result<Self> {
        use Disturbance::{EtcdRemoved, Frozen, HostLost, HostReturns, Unready};
        let hosts = match step.disturbance.as_ref().map(|(what, _)| what) {
            Some(
                HostReturns { host } | HostLost { host } | Frozen { host } | EtcdRemoved { host },
            ) => std::slice::from_ref(host),
            Some(Unready { hosts }) => hosts,
            _ => &[],
        };
        let mut fault = Self::default();
        for host in hosts {
            let place = site.place(host)?;
            fault
                .victims
                .push((place + 1, site.description.hosts[place]));
        }
        Ok(fault)
    }
}

impl Trial<'_> {
    pub(super) fn strikes_at(&self, moment: &Moment) -> bool {
        matches!(&self.step.disturbance, Some((_, when)) if when == moment)
    }

    pub(super) fn is_disturbed_by(&self, disturbance: &Disturbance) -> bool {
        matches!(&self.step.disturbance, Some((what, _)) if what == disturbance)
    }

    pub(super) fn strike(&mut self, command: Option<&mut Child>) -> Result<()> {
        let Some((disturbance, _)) = &self.step.disturbance else {
            return Ok(());
        };
        println!("!! {disturbance:?} {:?}", self.fault.victims);
        self.fault.has_struck = true;
        let (machines, victims) = (&mut self.site.machines, &self.fault.victims);
        if !victims.is_empty() {
            self.shocks.push(now());
        }
        match disturbance {
            Disturbance::Killed | Disturbance::OtherClone => command.map_or(Ok(()), Child::kill)?,
            Disturbance::Reverted => command.map_or(Ok(()), |child| interrupt(child))?,
            Disturbance::LostAnswer => {
                fs::create_dir_all(machines.path("drops"))?;
                fs::write(machines.path("drops/next"), "")?;
            }
            Disturbance::HostReturns { .. } | Disturbance::HostLost { .. } => {
                machines.power_off(victims[0].1)?;
                (self.fault.is_lasting, self.fault.has_dead_host) = (true, true);
            }
            Disturbance::Frozen { .. } => {
                self.on_victims("freeze")?;
                self.fault.is_lasting = true;
            }
            Disturbance::Unready { .. } => {
                self.on_victims("sicken")?;
                self.fault.is_lasting = true;
            }
            Disturbance::EtcdRemoved { .. } => self.on_victims("leave_etcd")?,
        }
        Ok(())
    }

    /// "Fix the cause." Returns the command that the manual then asks for, if any.
    pub(super) fn heal(&mut self) -> Result<Option<String>> {
        let struck = self.step.disturbance.as_ref();
        let Some((disturbance, _)) = struck.filter(|_| self.fault.has_struck) else {
            return Ok(None);
        };
        let mut next = None;
        match disturbance {
            Disturbance::Killed | Disturbance::Reverted | Disturbance::EtcdRemoved { .. } => {}
            Disturbance::OtherClone => self.site.change_clone()?,
            Disturbance::LostAnswer => fs::remove_dir_all(self.site.machines.path("drops"))?,
            Disturbance::HostReturns { .. } => {
                self.site.machines.power_on(self.fault.victims[0].1)?;
            }
            Disturbance::HostLost { .. }
                if !self
                    .site
                    .description
                    .hosts
                    .contains(&self.fault.victims[0].1) => {}
            Disturbance::HostLost { .. } => {
                self.site.machines.install(&[self.fault.victims[0].1])?;
                next = Some(ROLLOUT.to_owned());
            }
            Disturbance::Frozen { .. } => self.on_victims("thaw")?,
            Disturbance::Unready { .. } => self.on_victims("cure")?,
        }
        if std::mem::take(&mut self.fault.is_lasting) {
            println!("!! healed");
            // An unfinished operation may keep members unhealthy: then the commands have to say what helps.
            eventually(60.0, || self.members_are_ready()).ok();
        }
        Ok(next)
    }

    fn on_victims(&self, function: &str) -> Result<()> {
        for (number, host) in &self.fault.victims {
            self.site
                .machines
                .ask(*host, &[function, &number.to_string()])?;
        }
        Ok(())
    }

    fn members_are_ready(&self) -> Result<()> {
        for &host in &self.site.machines.running {
            ensure!(self.site.machines.ask(host, &["unready"])?.is_empty());
        }
        self.site.primary().map(drop)
    }
}
