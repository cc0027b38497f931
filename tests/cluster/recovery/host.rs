//! The loss of a host with everything on it, while clients write to the members on the others.
//!
//! In: the steps of the runbook for a new machine in its place. Out: checks that the others take over and that every member comes back,
//! and measured times.

use std::time::Instant;

use anyhow::Result;
use lurus_e2e::lane::{self, Lane};
use lurus_e2e::wait::{self, INTERVAL};

use super::RecoveryTest;
use super::claims::Host;

impl RecoveryTest {
    /// Deletes every container and every volume of a host, and brings its members back as the runbook says.
    pub(super) async fn lose_host(&mut self) -> Result<()> {
        let step = "a host is lost with everything on it";
        let Some(Host { name, steps }) = &self.claims.host else {
            self.score.record_skip(
                step,
                "its runbook has no example for a host without the backups",
            );
            return Ok(());
        };
        eprintln!("{step}: {name}");
        let lost = self.select_lost_services(|_, service| service.host() == name);
        let killed = Instant::now();
        self.project.kill(&lost.servers).await?;
        let dead = Instant::now();
        let delete = self.delete_services(&lost.all);
        self.write_progress
            .track_during(&self.lanes, delete)
            .await?;

        // Whoever only knows an address of this host is cut off.
        let layout = self.project.layout();
        let is_surviving = |lane: &&Lane| {
            let entry_point = lane.address.and_then(|address| layout.service_at(address));
            entry_point.is_none_or(|entry_point| !lost.all.iter().any(|own| own == entry_point))
        };
        let surviving_lanes: Vec<&Lane> = self.lanes.iter().filter(is_surviving).collect();
        let bound = self.bounds.postgres;
        let what = "the members on other hosts take over";
        let over = wait::until(what, bound, INTERVAL, async || {
            let mut surviving_lanes = surviving_lanes.iter();
            surviving_lanes
                .try_for_each(|lane| lane.ensure_ledger(|ledger| ledger.has_answer_since(dead)))
        });
        let over = self.write_progress.track_during(&self.lanes, over).await;
        let window = (killed, Instant::now());
        let longest = lane::longest_pause(surviving_lanes.into_iter(), window, bound);
        let title = format!("{what} from those on {name}");
        self.score.check("", &title, over);
        if let Some((pause, outcome)) = longest {
            let title = format!("writes go on ({step})");
            self.score.check("", &title, outcome);
            let event = "longest pause of writes";
            self.score.record_duration(step, event, pause, bound);
        }

        let (start, bound) = (Instant::now(), self.bounds.rejoin);
        let work = self.follow_procedure(steps, &lost.all);
        self.write_progress.track_during(&self.lanes, work).await?;
        let health = self.wait_healthy(bound).await;
        let title = format!("every member of {name} gets its data back from the others");
        self.score.check("", &title, health);
        let event = "every member has joined";
        self.score.record_event(step, event, start, bound);
        let (repaired_at, bound) = (Instant::now(), self.bounds.others);
        lane::check_recovery(&self.lanes, repaired_at, bound, &mut self.score, step).await;
        Ok(())
    }
}

/// The ID of one of these members, from the list that etcd prints: for each member its ID, its state and its name.
pub(super) fn member_id<'p>(lost: &[String], printed: &'p str) -> Option<&'p str> {
    printed.lines().find_map(|line| {
        let mut words = line.split(", ");
        let (id, name) = (words.next()?, words.nth(1)?);
        lost.iter().any(|member| member == name).then_some(id)
    })
}
