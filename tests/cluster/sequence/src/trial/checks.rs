//! The checks that follow every step, whatever it did.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;

use anyhow::{Result, ensure};

use super::{Scenario, Snapshot};
use crate::light;
use crate::machines::{Facts, Host, differences};
use crate::one_server;
use crate::output::{Outcome, is_preparation, names, subcommand_of};
use crate::requests::{Kind, Request, now, recovery_window};
use crate::site::{ROLLOUT, STATUS, eventually};
use crate::step::Operation;

/// The seconds in which a host has lost its power, and by which a replica may lag.
const POWER_CUT_SECONDS: f64 = 5.0;
/// chrony cannot reload this file.
const CHRONY_FILE: &str = "file /etc/chrony/conf.d/60-lurus-shop.conf";

impl Scenario<'_> {
    /// Notes each check that fails, and returns the figures of the step.
    pub(super) fn check(&mut self, has_recovered: bool) -> Result<String> {
        let (end, timeout) = (now(), if has_recovered { 60.0 } else { 10.0 });
        self.record_check("members", eventually(timeout, || self.check_member_lists()));
        if has_recovered {
            self.take_snapshot()?;
            let checks: [(_, fn(&Self) -> _); _] = [
                ("rollout", Self::check_nothing_pending),
                ("compose", Self::check_no_compose_drift),
                ("restarts", Self::check_restarts),
                ("description", Self::check_matches_description),
                ("secrets", Self::check_rotated_secrets),
                ("outside", Self::check_external_access),
                ("logs", Self::check_logs_retained),
                ("operation", Self::check_effect),
            ];
            let scenario = &*self;
            let results = thread::scope(|scope| {
                let running =
                    checks.map(|(name, check)| (name, scope.spawn(move || check(scenario))));
                running.map(|(name, check)| (name, check.join().expect("no check panics")))
            });
            for (name, result) in results {
                self.record_check(name, result);
            }
        }
        if self.commands.last().is_none_or(Outcome::succeeded) {
            let retired = self.retire_hosts();
            self.record_check("former hosts", retired);
        }
        self.record_check(
            "requests",
            eventually(timeout, || self.clients.check_served_since(end)),
        );
        let requests = self.clients.stop()?;
        self.record_check("requests", self.check_failures_expected(&requests));
        self.record_check("pause", self.check_failover_claim(&requests));
        self.record_check("lock", self.check_migration_yielded(&requests));
        let writes = self.check_no_lost_writes(&requests);
        self.record_check("writes", writes);
        self.record_check("documents", self.check_documents_intact());
        if self.site.description.hosts.len() == 1
            && matches!(self.step.operation, Operation::Move { .. })
        {
            one_server::print_downtime(self.site, &requests)?;
        }

        let failed = requests.iter().filter(|request| request.error.is_some());
        let writes = requests
            .iter()
            .filter(|request| request.is_acknowledged_write());
        let slowest = writes
            .map(|write| write.ended - write.began)
            .fold(0.0, f64::max);
        let is_whole = |one: &&Request| one.kind == Kind::LongStream && one.error.is_none();
        let long = match requests.iter().filter(is_whole).count() {
            0 => String::new(),
            count => format!("; {count} whole streams of two minutes"),
        };
        Ok(format!(
            "commands: {}; {} of {} requests failed; slowest write {slowest:.1} s{long}",
            self.commands.len(),
            failed.count(),
            requests.len()
        ))
    }

    fn check_no_lost_writes(&mut self, requests: &[Request]) -> Result<()> {
        let discarded = self.discarded_window();
        for write in requests.iter().filter(|one| one.is_acknowledged_write()) {
            if !discarded.as_ref().is_some_and(|time| write.overlaps(time)) {
                self.site.acknowledged.insert(write.id.clone());
            }
        }
        if self.site.description.is_light {
            // A message that a stopped consumer had taken is delivered again after 30 s.
            let lost = eventually(60.0, || self.check_redis_losses(requests))?;
            let keys = self.site.acknowledged.len() * 2 - self.site.lost_keys.len();
            println!(
                "Redis has lost {} of {keys} keys, and NATS no message",
                lost.len()
            );
            self.site.lost_keys.extend(lost);
            return Ok(());
        }
        let rows = self.site.sql("TABLE ledger")?;
        let rows = BTreeSet::from_iter(rows.lines());
        let lost = self
            .site
            .acknowledged
            .iter()
            .filter(|id| !rows.contains(id.as_str()));
        ensure_none("acknowledged writes are lost", lost)?;

        let first_stage = self.stages.first().map_or(0.0, |(time, _)| *time);
        let undone = discarded.map_or(0.0..0.0, |time| time.start..first_stage);
        let undone = requests
            .iter()
            .filter(|one| undone.contains(&one.began) && undone.contains(&one.ended));
        let kept = undone
            .map(|one| &one.id)
            .filter(|id| rows.contains(id.as_str()));
        ensure_none(
            "writes from after the target of the restore are there",
            kept,
        )
    }

    /// The application reads each document with its author, its key and its file.
    fn check_documents_intact(&self) -> Result<()> {
        let site = &self.site;
        if site.description.is_light {
            return Ok(());
        }
        let read = ["inside", "web-1", "python3", "/ledger.py", "documents"];
        let mut states = eventually(30.0, || {
            site.machines.facts(site.description.hosts[0], &read)
        })?;
        for id in site.acknowledged.iter().filter(|id| id.starts_with("New-")) {
            states
                .entry(id.clone())
                .or_insert_with(|| "it is missing".to_owned());
        }
        states.retain(|_, state| state.as_str() != "intact");
        ensure_none(
            "the application cannot read these",
            states.iter().map(|(id, state)| format!("{id}: {state}")),
        )
    }

    /// Fails unless all that is missing are keys that a dying master had not passed on, or those of a shard without any copy.
    fn check_redis_losses(&self, requests: &[Request]) -> Result<Vec<String>> {
        let is_unreplicated = |one: &&Request| {
            let mut disruptions = self.disruption_times.iter();
            disruptions
                .any(|time| one.overlaps(&(time - POWER_CUT_SECONDS..time + POWER_CUT_SECONDS)))
        };
        let unreplicated = requests.iter().filter(is_unreplicated);
        let unreplicated = BTreeSet::from_iter(unreplicated.map(|one| one.id.as_str()));
        let missing = light::missing_writes(self.site)?;
        let mut unexcused = missing.clone();
        unexcused.retain(|line| match line.split_once(':') {
            Some(("message", _)) | None => true,
            Some((_, id)) => !unreplicated.contains(id),
        });
        if matches!(self.step.operation, Operation::Survive { .. })
            && light::are_in_one_shard(&unexcused)
        {
            unexcused.retain(|line| line.starts_with("message:"));
        }
        ensure_none("acknowledged writes are lost", unexcused)?;
        Ok(missing)
    }

    /// From the target of a restore to the end of the stage that replaces the data.
    fn discarded_window(&self) -> Option<std::ops::Range<f64>> {
        let is_announced = |command: &Outcome| command.text.contains("what was written");
        let target = self
            .intent
            .restore_target
            .filter(|_| self.commands.iter().any(is_announced))?;
        let is_later = |title: &str| {
            title.contains("start the restored")
                || title.contains("start the services")
                || title.contains("restart")
        };
        let later = self.stages.iter().find(|(_, title)| is_later(title));
        let ended = self.announced_failures.last().map(|(_, time)| time.end);
        Some(target..later.map(|(time, _)| *time).or(ended)?)
    }

    fn check_failures_expected(&self, requests: &[Request]) -> Result<()> {
        let explained = self
            .disruption_times
            .iter()
            .map(|time| recovery_window(requests, *time));
        let explained = Vec::from_iter(explained.chain(self.boot_windows.iter().cloned()));
        // The gateway gives Redis 2 s. Such a request has passed every proxy.
        let is_own_timeout = |error: &str| {
            self.step.operation == Operation::Starve
                && error.starts_with("500 Internal Server Error: TimeoutError")
        };
        let mut failures = BTreeMap::<String, usize>::new();
        for request in requests {
            let mut announced = self.announced_failures.iter();
            if let Some(error) = &request.error
                && !is_own_timeout(error)
                && !explained.iter().any(|time| request.overlaps(time))
                && !announced
                    .any(|(kinds, time)| kinds.contains(&request.kind) && request.overlaps(time))
            {
                let stage = self.stages.iter().rfind(|(time, _)| *time < request.ended);
                let stage = stage.map_or("the beginning", |(_, title)| title);
                let cause = format!("{:?} after \"{stage}\": {error}", request.kind);
                *failures.entry(cause).or_default() += 1;
            }
        }
        let total: usize = failures.values().sum();
        ensure_none(
            &format!("{total} failed that no plan announced and no disturbance explains"),
            failures
                .iter()
                .map(|(cause, count)| format!("{count} {cause}")),
        )
    }

    pub(super) fn check_nothing_changed(&mut self, before: &Snapshot) -> Result<()> {
        let mut changes = Vec::new();
        for (host, facts) in self.take_snapshot()? {
            let keys = differences(&before[&host], &facts);
            changes.extend(keys.iter().map(|key| format!("{host}: {key}")));
        }
        let edited = self.site.run_ok("git status --porcelain")?;
        changes.extend(edited.lines().map(str::to_owned));
        ensure_none("a refused command has changed something", changes)
    }

    /// After a killed command, nobody may take the cluster for finished, or roll out over half a restore or rotation.
    pub(super) fn check_interruption_reported(&self, killed: &Outcome) -> Result<()> {
        let is_restore = subcommand_of(&killed.command_line) == Some("restore");
        let mut stages = killed.stages().filter(|stage| stage.number > 0);
        let has_begun = stages.any(|stage| !(is_restore && is_preparation(stage.title)));
        let line = match subcommand_of(&killed.command_line) {
            Some("restore") => &format!("{ROLLOUT} --anyway=outage,unhealthy-member"),
            Some("rotate") if !killed.command_line.contains(" --c") => ROLLOUT,
            Some("rollout" | "reboot") => STATUS,
            _ => return Ok(()),
        };
        let outcome = self.site.run_read_only(line)?;
        let is_known = !outcome.succeeded() && outcome.text.contains("unfinished");
        ensure!(is_known || !has_begun, "`{line}` says:\n{}", outcome.text);
        Ok(())
    }

    fn check_nothing_pending(&self) -> Result<()> {
        let plan = self.site.run_ok("cargo xtask rollout shop --plan")?;
        ensure!(plan.contains("nothing to do"), "it has more to do:\n{plan}");
        Ok(())
    }

    fn check_no_compose_drift(&self) -> Result<()> {
        let mut members = Vec::new();
        for host in self.site.description.all_hosts() {
            let outdated = self.site.machines.facts(host, &["outdated_for_compose"])?;
            members.extend(outdated.into_keys());
        }
        ensure_none("`docker compose up -d` would recreate these", members)
    }

    /// Asks the stores themselves, because `status` may count only containers.
    pub(super) fn check_member_lists(&self) -> Result<()> {
        let (site, host) = (&self.site, self.site.primary_host()?);
        let (function, described) = if site.description.is_light {
            ("light_member_lists", light::described_members(site)?)
        } else {
            let members = ["etcd", "pg"].map(|component| site.description.members(component));
            let up = |(member, host): (String, Host)| {
                (format!("{member} at {}", host.address()), "up".into())
            };
            (
                "member_lists",
                Facts::from_iter(members.concat().into_iter().map(up)),
            )
        };
        let number = (site.host_index("primary")? + 1).to_string();
        let mut listed = site.machines.facts(host, &[function, &number])?;
        if site.description.is_light {
            listed.extend(light::nats_servers(site)?);
        }
        let problems = differences(&described, &listed).into_iter().map(|member| {
            let state = listed.get(member).map_or("not listed", String::as_str);
            format!("{member}: {state}")
        });
        ensure_none(
            "the stores' member lists differ from the description",
            problems,
        )
    }

    /// Without a change of the files, the command's own stages or their outages have to name what restarts.
    fn check_restarts(&self) -> Result<()> {
        let [before, .., after] = self.snapshots.as_slice() else {
            return Ok(());
        };
        let titles = self.stages.iter().map(|(_, title)| title);
        let actions =
            titles.filter(|title| !title.starts_with("wait") && !title.starts_with("check"));
        let lines = self.commands.iter().flat_map(|one| one.text.lines());
        let outages = lines.filter_map(|line| line.trim_start().strip_prefix("outage: "));
        let announced = actions.map(String::as_str).chain(outages);
        let in_stages = announced.flat_map(names).collect();
        let named = self.intent.named_by_diff.as_ref().unwrap_or(&in_stages);
        let mut unexpected = Vec::new();
        for (host, facts) in before {
            if self.fault.was_injected && !self.is_only_blocked()
                || self.intent.hosts.contains(host)
            {
                continue;
            }
            for key in differences(facts, &after[host]) {
                if let Some(member) = key.strip_prefix("member ") {
                    let component = member.rsplit_once('-').map_or(member, |(name, _)| name);
                    let is_restored =
                        self.intent.restore_target.is_some() && named.contains(component);
                    if !named.contains(member) && !is_restored {
                        unexpected.push(member.to_owned());
                    }
                } else if key == "boot"
                    || key == "chrony" && facts.get(CHRONY_FILE) == after[host].get(CHRONY_FILE)
                {
                    unexpected.push(format!("{key} of {host}"));
                }
            }
        }
        ensure_none("these have restarted unannounced", unexpected)
    }

    /// Turns off the hosts that are no longer described. They may have neither members nor secrets.
    fn retire_hosts(&mut self) -> Result<()> {
        let mut leftovers = Vec::new();
        for host in self.site.machines.running.clone() {
            if !self.site.description.all_hosts().contains(&host) {
                for key in self.site.machines.facts(host, &["snapshot"])?.keys() {
                    if key.starts_with("member ") || key.ends_with(".env") || key.ends_with(".key")
                    {
                        leftovers.push(format!("{host}: {key}"));
                    }
                }
                self.site.machines.power_off(host)?;
            }
        }
        ensure_none("something is left", leftovers)
    }
}

/// Fails with the first of these, if there are any.
pub(crate) fn ensure_none(
    what: &str,
    items: impl IntoIterator<Item = impl ToString>,
) -> Result<()> {
    const MAX_LISTED: usize = 12;
    let mut items = Vec::from_iter(items.into_iter().map(|item| item.to_string()));
    if items.len() > MAX_LISTED {
        let more = items.split_off(MAX_LISTED).len();
        items.push(format!("and {more} more"));
    }
    ensure!(items.is_empty(), "{what}:\n    {}", items.join("\n    "));
    Ok(())
}
