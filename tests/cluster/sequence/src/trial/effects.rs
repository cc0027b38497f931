//! Checks that a step has done what it was meant to, and only once. They ask the running programs.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};

use super::{Scenario, ensure_none};
use crate::description::ENCRYPTION_KEY;
use crate::machines::Host;
use crate::output::is_preparation;
use crate::site::Site;
use crate::step::{Disturbance, Operation, Scope, Trigger};

/// It grows with each promotion in PostgreSQL.
pub(super) fn timeline(site: &Site) -> Result<u32> {
    if site.description.is_light {
        return Ok(0);
    }
    let digits = site.sql("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)")?;
    Ok(u32::from_str_radix(&digits, 16)?)
}

impl Scenario<'_> {
    pub(super) fn check_matches_description(&self) -> Result<()> {
        let (site, description) = (&self.site, &self.site.description);
        let mut problems = Vec::new();
        let mut compare = |what: &str, found: String, described: String| {
            if found != described {
                problems.push(format!("{what}: {found:?} in place of {described:?}"));
            }
        };
        for (member, host) in description.members("web") {
            let image = site.machines.exec(host, &["image_of", &member])?;
            compare(&member, image, description.application(description.release));
        }
        if description.is_light {
            return ensure_none("members do not run as described", problems);
        }
        let show = description
            .parameters()
            .map(|(name, _)| format!("SHOW {name};"));
        let values = description.parameters().map(|(_, value)| value);
        for (member, host) in description.members("pg") {
            let live = site
                .machines
                .exec(host, &["sql", &member, &show.concat()])?;
            compare(&member, live, values.join("\n"));
        }
        let memory = site.cache_settings()?.remove("redis maxmemory");
        let described = description.cache_mebibytes() << 20;
        compare("cache", memory.unwrap_or_default(), described.to_string());
        if let Some(days) = description.backup_days {
            let mut hosts = description.hosts.iter().take(3);
            let host = *hosts.next_back().context("there is no host")?;
            let kept = site.machines.exec(host, &["backup_retention"])?;
            compare("backups", kept, format!("repo1-retention-full={days}"));
        }
        let migrated = site.sql("TABLE migrations")?;
        if !migrated
            .lines()
            .any(|row| row == description.release.to_string())
        {
            problems.push("the migration has not run".to_owned());
        }
        ensure_none("members do not run as described", problems)
    }

    /// Exactly the passwords that were rotated have changed.
    pub(super) fn check_rotated_secrets(&self) -> Result<()> {
        let now = self.site.secrets()?;
        let problems = self.initial_state.secrets.iter().filter(|(name, value)| {
            let is_rotated = matches!(&self.step.operation, Operation::Rotate { what } if what == *name || what == "passwords" && *name != ENCRYPTION_KEY);
            now.get(*name).is_none_or(|new| (new != *value) != is_rotated)
        });
        ensure_none(
            "these have changed, or should have",
            problems.map(|(name, _)| name),
        )
    }

    /// Only a process from before the restore can remember a write that the restore has undone.
    fn check_no_stale_writes(&self) -> Result<()> {
        let target = self
            .intent
            .restore_target
            .context("the restore has no target")?;
        let undone = self.site.sql(&format!(
            "SELECT id FROM remembered WHERE at > to_timestamp({target}) AND id IS NOT NULL \
             EXCEPT TABLE ledger"
        ))?;
        ensure_none(
            "a process that remembers these undone writes has written to the restored data",
            undone.lines(),
        )
    }

    pub(super) fn check_effect(&self) -> Result<()> {
        let operation = &self.step.operation;
        let promotions = timeline(self.site)? - self.initial_state.timeline;
        // Stopped between two members, a command has no reason to repeat anything.
        let is_orderly = matches!(
            self.step.disturbances[..],
            [] | [(Disturbance::Killed, Trigger::Title(_))]
        );
        if let Operation::Reboot { .. } = operation {
            for &host in &self.intent.hosts {
                let boots = self.count_changes(host, "boot");
                ensure!(
                    boots == 1 || boots > 1 && !is_orderly,
                    "{host} rebooted {boots} times"
                );
            }
            ensure!(promotions <= 1 || !is_orderly, "{promotions} failovers");
        } else if let Operation::Restart { component } = operation {
            ensure_none(
                "these have not restarted",
                self.unrestarted_members(component),
            )?;
        } else if let Operation::Rotate { what } = operation {
            match what.as_str() {
                "certificates" => self.all_replaced("/tls.crt")?,
                "ca" => self.all_replaced("/ca.crt")?,
                _ if is_orderly => {
                    ensure!(promotions <= 1, "{promotions} failovers");
                    for (member, host) in self.site.description.members("pg") {
                        let restarts = self.count_changes(host, &format!("member {member}"));
                        ensure!(restarts <= 1, "{member} restarted again after the resume");
                    }
                }
                _ => {}
            }
        } else if let Operation::Restore { scope } = operation {
            let stages = self.commands.iter().flat_map(|command| command.stages());
            let numbers = stages
                .filter(|stage| !is_preparation(stage.title))
                .map(|stage| stage.number)
                .filter(|number| *number > 0);
            ensure!(
                numbers.is_sorted() || self.fault.has_dead_host,
                "a finished stage was repeated"
            );
            let kept = self.unrestarted_members("web");
            ensure!(
                kept.is_empty(),
                "{kept:?} may still cache the replaced data"
            );
            if *scope != Scope::Table {
                self.check_no_stale_writes()?;
            }
        } else if *operation == Operation::BadRelease && !self.fault.was_injected {
            let (all, kept) = (
                self.site.description.members("web"),
                self.unrestarted_members("web"),
            );
            ensure!(kept.len() + 1 >= all.len(), "it has spared only {kept:?}");
        } else if *operation == Operation::Grow && is_orderly {
            let log = self.site.run_ok("cargo xtask logs shop backups-1")?;
            ensure!(
                !log.contains(" missing"),
                "the WAL archive has a gap:\n{log}"
            );
        } else if matches!(operation, Operation::Upgrade | Operation::UpgradePlaintext)
            && let Some(written) = &self.site.description.encryption
        {
            let of_pg = if written == "off" { "off" } else { "required" };
            for (store, state) in [("etcd", "required"), ("pg", of_pg)] {
                for (member, host) in self.site.description.members(store) {
                    let found = self.site.machines.facts(host, &["encryption"])?;
                    let found = found.get(&member).map(String::as_str);
                    ensure!(found == Some(state), "{member} is {found:?}, not {state}");
                }
            }
        } else if *operation == Operation::ShorterBackups {
            let shown = "allowed danger to data: backups keep";
            ensure!(
                self.commands
                    .iter()
                    .any(|candidate| candidate.text.contains(shown)),
                "no plan has shown the danger"
            );
        } else if *operation == Operation::Switchover {
            ensure!(promotions > 0, "the primary is the same");
        } else if *operation == Operation::Backup {
            let (member, host) = self.site.primary()?;
            let newest = self.site.machines.exec(host, &["newest_backup", &member])?;
            ensure!(
                newest.parse::<f64>()? > self.initial_state.time,
                "there is no new backup"
            );
        } else if *operation == Operation::Copy {
            let copied = self
                .site
                .run_ok("cargo xtask psql shop-staging -- -Atc 'TABLE ledger'")?;
            let copied = BTreeSet::from_iter(
                copied
                    .lines()
                    .filter_map(|row| row.strip_prefix("scrubbed-")),
            );
            let rows = self.site.acknowledged.iter();
            ensure_none(
                "staging lacks scrubbed rows",
                rows.filter(|id| !copied.contains(id.as_str())),
            )?;
        }
        Ok(())
    }

    /// The members that have not restarted.
    fn unrestarted_members(&self, component: &str) -> Vec<String> {
        let mut members = self.site.description.members(component);
        members
            .retain(|(member, host)| self.count_changes(*host, &format!("member {member}")) == 0);
        members.into_iter().map(|(member, _)| member).collect()
    }

    /// How often the snapshots have seen a new value.
    fn count_changes(&self, host: Host, key: &str) -> usize {
        let values = self
            .snapshots
            .iter()
            .filter_map(|hosts| hosts.get(&host)?.get(key));
        BTreeSet::from_iter(values).len().saturating_sub(1)
    }

    fn all_replaced(&self, file: &str) -> Result<()> {
        for (&host, facts) in self.snapshots.first().context("no snapshot")? {
            let files = facts
                .keys()
                .filter(|key| key.contains("/tls.d/") && key.ends_with(file));
            ensure_none(
                &format!("{host} has kept these"),
                files.filter(|key| self.count_changes(host, key) == 0),
            )?;
        }
        Ok(())
    }
}
