//! A migration behind an idle transaction: it has to fail, name that session, and leave the site up.

use std::ops::Range;

use anyhow::{Context as _, Result, ensure};

use super::Scenario;
use crate::requests::{Request, now};
use crate::site::eventually;
use crate::step::Disturbance;

/// The seconds without any write that it may cost in all.
const MAX_PAUSE: f64 = 10.0;
/// Several writes a second are usual, so a longer gap between two is a stall.
const STALL_THRESHOLD: f64 = 2.0;

const SESSION: &str = "FROM pg_stat_activity WHERE application_name = 'idle-transaction'";

#[derive(Default)]
pub(super) struct Blocker {
    pid: u32,
    ended: f64,
}

impl Scenario<'_> {
    /// Whether nothing but an idle transaction disturbs the step. That excuses no restart and no failed request.
    pub(super) fn is_only_blocked(&self) -> bool {
        matches!(
            self.step.disturbances[..],
            [(Disturbance::IdleTransaction, _)]
        )
    }

    pub(super) fn leave_transaction_idle(&mut self) -> Result<()> {
        let site = &*self.site;
        let (member, host) = site.primary()?;
        site.machines.exec(host, &["idle_transaction", &member])?;
        let holder = format!(
            "SELECT pid {SESSION} AND pid IN (SELECT pid FROM pg_locks WHERE relation = 'ledger'::regclass)"
        );
        self.blocker.pid = eventually(60.0, || Ok(site.sql(&holder)?.parse::<u32>()?))?;
        Ok(())
    }

    pub(super) fn end_idle_transaction(&mut self) -> Result<()> {
        self.blocker.ended = now();
        let end = format!("SELECT pg_terminate_backend(pid, 30000) {SESSION}");
        self.site.sql(&end).map(drop)
    }

    pub(super) fn check_migration_yielded(&self, requests: &[Request]) -> Result<()> {
        if !self.is_disturbed_by(&Disturbance::IdleTransaction) {
            return Ok(());
        }
        let first = self.commands.first().context("no command has run")?;
        ensure!(!first.succeeded(), "the migration has met no lock");
        let named = format!("blocked by session {} ", self.blocker.pid);
        ensure!(first.text.contains(&named), "no line has `{named}`");
        let mut stages = self.stages.iter();
        let migration = stages.find(|(_, title)| title.contains("the migration of"));
        let (began, _) = migration.context("no migration has begun")?;
        let cost = total_stall_time(requests, *began..self.blocker.ended);
        println!("!! the blocked migration has stalled writes for {cost:.1} s");
        ensure!(cost <= MAX_PAUSE, "writes stalled for {cost:.1} s");
        Ok(())
    }
}

/// The sum of the stalls in this time.
fn total_stall_time(requests: &[Request], time: Range<f64>) -> f64 {
    let writes = requests.iter().filter(|one| one.is_acknowledged_write());
    let end_times = writes.map(|one| one.ended).filter(|end| time.contains(end));
    let mut moments = Vec::from_iter(end_times.chain([time.start, time.end]));
    moments.sort_by(f64::total_cmp);
    let gaps = moments.array_windows().map(|[one, next]| next - one);
    gaps.filter(|gap| *gap > STALL_THRESHOLD).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::requests::Kind;

    #[test]
    fn stalls_add_up_and_last_until_the_end_without_a_write() {
        let writes = [1.0, 7.0, 8.0, 14.0, 15.0].map(|ended| Request {
            kind: Kind::Kept,
            id: String::new(),
            began: 0.0,
            ended,
            error: None,
        });
        assert!(total_stall_time(&writes, 0.0..9.0) < MAX_PAUSE);
        assert!(total_stall_time(&writes, 0.0..15.5) > MAX_PAUSE);
        assert!(total_stall_time(&writes, 14.5..30.0) > MAX_PAUSE);
    }
}
