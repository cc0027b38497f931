//! The rolling restart: turns "these members restart, for this reason" into stages, on every target.
//!
//! Members that are down start first, together. The others restart a few at a time, unready ones first and the primary last, after a
//! switchover. A member that load balancers route to is drained while it restarts. The [checker](crate::safety) adds what has to
//! hold before each batch.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Workload};

use crate::backend::crashes;
use crate::backend::members::RestartSteps;
use crate::backend::runtime::{Readiness, Runtime};
use crate::safety::{Risk, Waivers};
use crate::step::{Action, LeaderWatch, Restart, Stage, Subject};

/// A rolling restart of one component.
#[derive(Clone, Copy)]
pub(crate) struct RollingRestart<'a> {
    pub(crate) runtime: &'a dyn Runtime,
    pub(crate) component: &'a Name,
    /// The primaries and leaders.
    pub(crate) leaders: &'a BTreeSet<String>,
    pub(crate) waivers: Waivers,
}

/// Members of one host that restart together.
type RestartUnit<'p> = Vec<Restart<'p>>;

impl RollingRestart<'_> {
    /// The stages in which these members restart.
    pub(crate) fn stages(&self, members: &[Restart<'_>]) -> Vec<Stage> {
        let (down, mut running) = split_into_units(members);
        // They may wait for one another.
        let mut stages = vec![self.batch(&down)];
        running.sort_by_cached_key(|(slot, unit)| self.rank(*slot, unit));
        let ranks =
            running.chunk_by(|one, next| self.rank(one.0, &one.1) == self.rank(next.0, &next.1));
        let max_unavailable = self.max_unavailable();
        let mut done = Vec::new();
        for (at, batch) in ranks
            .flat_map(|same| same.chunks(max_unavailable))
            .enumerate()
        {
            let batch: Vec<RestartUnit<'_>> = batch.iter().map(|(_, unit)| unit.clone()).collect();
            stages.push(self.batch(&batch));
            done.extend(batch.concat());
            stages.push(self.crash_check_stage(&done, at == 0));
        }
        stages.retain(|stage| !stage.is_empty());
        stages
    }

    /// The stage that fails if an instance has crashed since its release, and then rolls all of them back, one at a time.
    pub(crate) fn crash_check_stage(&self, released: &[Restart<'_>], is_first: bool) -> Stage {
        let checks = released
            .iter()
            .filter_map(|one| crashes::check(self.runtime, one, is_first));
        let undo = released
            .iter()
            .filter_map(|one| self.backend().roll_back(one));
        let undo = undo.reduce(|mut all, next| {
            let members = released.iter().filter(|one| one.is_release());
            let members = members.map(|one| Subject::of(one.workload, one.member));
            all.action = Action::RollBackAll(self.component.to_string(), members.collect());
            all.lines.extend(next.lines);
            all.with_extra_time(next.deadline.as_secs())
        });
        Stage {
            undo: Vec::from_iter(undo),
            ..Stage::of(checks.collect())
        }
    }

    fn backend(&self) -> RestartSteps<'_> {
        RestartSteps {
            runtime: self.runtime,
            leaders: self.leaders,
            may_fail_switchover: self.waivers.covers(Risk::FailedSwitchover),
        }
    }

    fn batch(&self, units: &[RestartUnit<'_>]) -> Stage {
        let (target, plan) = (self.runtime.target(), self.runtime.plan());
        let all = || units.iter().flatten();
        let has_leader = all().any(|one| self.backend().is_leader(one));
        let watch = LeaderWatch::of(target, plan, self.component, has_leader);
        let switches = all().any(|one| one.is_serving() && one.workload.switchover.is_some());
        let waiver = failed_switchover_note(self.waivers, self.component).filter(|_| switches);
        Stage {
            notes: Vec::from_iter(waiver),
            leader_watch: watch.filter(|_| all().any(Restart::is_serving)),
            restarts: all().map(|one| one.member.name.clone()).collect(),
            ..self.backend().stage(units)
        }
    }

    /// Units restart in the order of their ranks, and only those of one rank at the same time: never in two zones, nor twice on a host.
    fn rank(
        &self,
        slot: usize,
        unit: &[Restart<'_>],
    ) -> (bool, Option<Readiness>, bool, Option<&Name>, usize) {
        let plan = self.runtime.plan();
        // Checks run in the first member, and its old container may have no client certificate for the new ones.
        let store = plan.encryption_states.get(self.component);
        let checker = self.groups().find_map(|group| group.members.first());
        let checker = checker.filter(|_| store.is_some_and(|store| store.authenticates_clients));
        let is_checker = checker.is_some_and(|checker| checker.host == unit[0].member.host);
        let mut hosts = plan.inventory.hosts().iter();
        let host = hosts.find(|host| host.name == unit[0].member.host);
        let leads = unit.iter().any(|one| self.backend().is_leader(one));
        let readiness = unit.iter().map(|one| self.runtime.readiness(one.name()));
        (
            leads,
            // The ready ones serve meanwhile.
            readiness.min(),
            !is_checker,
            host.and_then(|host| host.zone.as_ref()),
            slot,
        )
    }

    /// How many hosts may be without the component at the same time: one if members have data, else as many as it can spare.
    fn max_unavailable(&self) -> usize {
        if self.groups().any(|group| !group.volumes.is_empty()) {
            return 1;
        }
        let declared = &self.runtime.plan().declared_groups;
        let spare = self.groups().filter_map(|group| declared.get(&group.name));
        let spare = spare
            .map(|declared| declared.tolerated_failures)
            .max()
            .unwrap_or(1);
        // The others have to carry the load.
        let members = self.groups().map(|group| group.members.len()).max();
        spare.min(members.unwrap_or(1).div_ceil(4)).max(1)
    }

    fn groups(&self) -> impl Iterator<Item = &Workload> {
        let workloads = self.runtime.plan().workloads.iter();
        workloads.filter(|workload| &workload.component == self.component)
    }
}

/// The note of a plan that goes on after a failed switchover.
pub(crate) fn failed_switchover_note(waivers: Waivers, component: &Name) -> Option<String> {
    let fact = format!("the primary of {component} stops even if no other member takes over");
    waivers.waiver_note(Risk::FailedSwitchover, &fact)
}

/// Sorts members into the units that only start, and the others, each with its number on its host. No unit has two running members of one
/// group.
fn split_into_units<'p>(
    members: &[Restart<'p>],
) -> (Vec<RestartUnit<'p>>, Vec<(usize, RestartUnit<'p>)>) {
    let mut hosts: Vec<Vec<RestartUnit<'p>>> = Vec::new();
    let mut positions: BTreeMap<&str, usize> = BTreeMap::new();
    for one in members {
        let position = *positions.entry(one.host()).or_insert(hosts.len());
        if position == hosts.len() {
            hosts.push(Vec::new());
        }
        let is_rival = |other: &Restart<'_>| {
            one.is_running && other.is_running && other.workload.name == one.workload.name
        };
        let units = &mut hosts[position];
        match units.iter_mut().find(|unit| !unit.iter().any(is_rival)) {
            Some(unit) => unit.push(*one),
            None => units.push(vec![*one]),
        }
    }
    let is_down = |units: &Vec<RestartUnit<'_>>| units.iter().flatten().all(|one| !one.is_running);
    let (down, running): (Vec<_>, Vec<_>) = hosts.into_iter().partition(is_down);
    let running = running.into_iter();
    let mut running = Vec::from_iter(running.flat_map(|units| units.into_iter().enumerate()));
    let mut down = down.concat();
    // No peer may stop before a member with data is back, so that one cannot wait for the turn of its host.
    for (_, unit) in &mut running {
        let is_missed = |one: &mut Restart<'_>| {
            let group = one.workload;
            !one.is_running && group.kind == Kind::Service && !group.volumes.is_empty()
        };
        let missed = Vec::from_iter(unit.extract_if(.., is_missed));
        down.extend((!missed.is_empty()).then_some(missed));
    }
    running.retain(|(_, unit)| !unit.is_empty());
    (down, running)
}
