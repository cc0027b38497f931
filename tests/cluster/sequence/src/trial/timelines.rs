//! PostgreSQL members that restart without waiting for replication, as when Docker is upgraded on one host after the other.

use std::collections::BTreeSet;
use std::thread::{self, sleep};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};

use super::{SETTLE_SECONDS, Scenario, effects};
use crate::machines::Host;
use crate::requests::now;
use crate::site::{STATUS, eventually};

type Member = (String, Host);

/// The time for an election without the short-lived primary. If it alone may have the last commit, the others rightly wait for it.
const ELECTION_TIME: Duration = Duration::from_secs(12);

#[derive(Clone, Copy, PartialEq)]
enum Round {
    /// The third member may receive some of the new timeline.
    Race,
    /// It receives none.
    Missed,
    /// Nor does Patroni's store keep its number.
    Forgotten,
}

impl Scenario<'_> {
    pub(super) fn restart_rapidly(&mut self, rounds: u32) -> Result<()> {
        self.fault.was_injected = true;
        let (began, mut taken, mut has_skipped) = (now(), BTreeSet::new(), false);
        for number in 1..=rounds {
            let short = match number % 4 {
                0 => self.restart_all(Round::Race)?,
                2 => self.restart_unrecorded()?,
                _ => self.restart_all(Round::Missed)?,
            };
            let timeline = self.wait_until_healed()?;
            let history = self.site.sql(&format!(
                "SELECT pg_read_file('pg_wal/{timeline:08X}.history')"
            ))?;
            let is_skipped = !history
                .lines()
                .any(|line| line.starts_with(&format!("{short}\t")));
            let policy = if is_skipped { "skipped" } else { "continued" };
            println!("!! round {number}: timeline {short} was {policy} by {timeline}");
            has_skipped |= is_skipped;
            ensure!(
                taken.insert(short) && taken.insert(timeline),
                "a timeline was taken twice"
            );
        }
        self.boot_windows.push(began..now());
        ensure!(
            has_skipped,
            "no member that had missed a timeline was promoted"
        );
        eventually(SETTLE_SECONDS, || self.site.run_ok(STATUS)).map(drop)
    }

    pub(super) fn take_timeline_twice(&mut self) -> Result<()> {
        const ATTEMPTS: usize = 4;
        self.fault.was_injected = true;
        let began = now();
        for _ in 0..ATTEMPTS {
            let short = self.restart_all(Round::Forgotten)?;
            if eventually(SETTLE_SECONDS, || effects::timeline(self.site))? != short {
                self.wait_until_healed()?;
                continue;
            }
            eventually(SETTLE_SECONDS, || {
                let status = self.site.run_read_only(STATUS)?.text;
                ensure!(
                    status.contains("cannot archive WAL"),
                    "`status` says:\n{status}"
                );
                Ok(())
            })?;
            self.recover_by_advice(None)?;
            self.boot_windows.push(began..now());
            return Ok(());
        }
        bail!("no timeline was taken twice in {ATTEMPTS} attempts")
    }

    /// Returns the timeline.
    fn wait_until_healed(&self) -> Result<u32> {
        eventually(SETTLE_SECONDS, || self.check_member_lists())
            .context("the replicas do not heal")?;
        let healed = now();
        eventually(SETTLE_SECONDS, || self.clients.check_served_since(healed))?;
        effects::timeline(self.site)
    }

    /// Stops the primary, and both others as soon as one is promoted. That one starts last. Returns its timeline.
    fn restart_all(&self, round: Round) -> Result<u32> {
        let (machines, first) = (&self.site.machines, self.site.primary()?);
        let mut standbys = self.site.description.members("pg");
        standbys.retain(|member| *member != first);
        let [one, other] = &standbys[..] else {
            bail!("this needs three members");
        };
        if round != Round::Race {
            machines.exec(one.1, &["block_replication", &other.1.address()])?;
            machines.exec(other.1, &["block_replication", &one.1.address()])?;
        }
        let (second, timeline) = self.stop_all(&first, [one, other])?;
        self.run_on_each("allow_replication", &[one, other])?;
        if round == Round::Forgotten {
            self.run_on_each(
                "forget_timeline",
                &[&self.site.description.members("etcd")[0]],
            )?;
        }
        let third = if second == one { other } else { one };
        self.run_on_each("start_member", &[&first, third])?;
        sleep(ELECTION_TIME);
        self.run_on_each("start_member", &[second])?;
        Ok(timeline)
    }

    /// Leaves the members as if they had stopped after a new primary's first commits, and before Patroni recorded that primary. The
    /// former one starts first. Returns the timeline of those commits.
    fn restart_unrecorded(&self) -> Result<u32> {
        let first = self.site.primary()?;
        let etcd = &self.site.description.members("etcd")[0];
        self.run_on_each("save_records", &[etcd])?;
        self.run_on_each("stop_member", &[&first])?;
        eventually(SETTLE_SECONDS, || {
            let state = "SELECT sync_state FROM pg_stat_replication";
            ensure!(self.site.sql(state)? == "quorum", "no standby confirms");
            Ok(())
        })?;
        let promoted = now();
        eventually(SETTLE_SECONDS, || self.clients.check_served_since(promoted))?;
        let (second, timeline) = (self.site.primary()?, effects::timeline(self.site)?);
        let mut others = self.site.description.members("pg");
        others.retain(|member| *member != first && *member != second);
        let third = others.first().context("this needs three members")?;
        self.run_on_each("kill_member", &[&second, third])?;
        self.run_on_each("restore_records", &[etcd])?;
        self.run_on_each("start_member", &[&first])?;
        eventually(SETTLE_SECONDS, || self.run_on_each("holds_lock", &[&first]))?;
        self.run_on_each("start_member", &[third])?;
        sleep(ELECTION_TIME);
        self.run_on_each("start_member", &[&second])?;
        Ok(timeline)
    }

    /// Returns the standby that was promoted in between, and its timeline.
    fn stop_all<'m>(
        &self,
        primary: &Member,
        standbys: [&'m Member; 2],
    ) -> Result<(&'m Member, u32)> {
        let machines = &self.site.machines;
        thread::scope(|scope| {
            let [one, other] = standbys;
            let watches = [(one, other), (other, one)].map(|(own, peer)| {
                scope.spawn(move || -> Result<_> {
                    let digits = machines.exec(own.1, &["stop_once_promoted", &own.0])?;
                    if digits.is_empty() {
                        return Ok(None);
                    }
                    machines.exec(peer.1, &["stop_member", &peer.0])?;
                    Ok(Some((own, u32::from_str_radix(&digits, 16)?)))
                })
            });
            self.run_on_each("stop_member", &[primary])?;
            let [one, other] = watches.map(|watch| watch.join().expect("no watch panics"));
            one?.or(other?).context("no standby was promoted")
        })
    }

    /// Calls a function of `host.sh` for all these members at once.
    fn run_on_each(&self, function: &str, members: &[&Member]) -> Result<()> {
        let machines = &self.site.machines;
        thread::scope(|scope| {
            let calls = members
                .iter()
                .map(|(name, host)| scope.spawn(move || machines.exec(*host, &[function, name])));
            let mut calls = Vec::from_iter(calls).into_iter();
            calls.try_for_each(|call| call.join().expect("no call panics").map(drop))
        })
    }
}
