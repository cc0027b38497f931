//! What a plan needs to know about the members that its change touches.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Kind, Member, Plan, Workload};

use super::change::Change;
use super::{Planner, certificates};
use crate::observe::alerts::Alerts;
use crate::observe::hosts::Observed;
use crate::safety::{Risk, primaries};
use crate::step::Stage;
use crate::system::outcome::Failure;
use crate::system::target::On;

pub(crate) struct Roles {
    /// The primaries among the members that stop.
    pub(crate) leaders: BTreeSet<String>,
    pub(crate) alerts: Option<Alerts>,
    /// What the set-up of each host touches that is not Lurus's, or repairs.
    pub(crate) notes: BTreeMap<String, Vec<String>>,
    /// The stage in which a healthy member tries its new certificate.
    pub(crate) canary_stage: Option<Stage>,
}

impl Planner<'_> {
    pub(super) fn roles(&self, observed: &Observed, change: &Change<'_>) -> Result<Roles, Failure> {
        let members = self.possible_primaries(observed, change);
        let is_tolerant = self.waivers.covers(Risk::UnknownPrimary);
        let leaders =
            primaries::primaries_among(observed, self.plan, On::Hosts, is_tolerant, members)
                .map_err(primaries::add_waiver_hint)?;
        primaries::ensure_primary_known(self.plan, &leaders, moving_replicas(change))?;
        primaries::ensure_primary_stays(self.plan, &leaders, sole_survivors(self.plan, change))?;
        let notes = observed.hosts.iter().map(|(host, facts)| {
            let mut notes = facts.set_up_notes.clone();
            notes.extend(
                facts
                    .drift
                    .iter()
                    .map(|what| format!("repairs drift: {what}")),
            );
            (host.clone(), notes)
        });
        let canary = || certificates::canary_stage(self.plan, observed, self.secrets);
        Ok(Roles {
            leaders,
            alerts: observed
                .alerts
                .clone()
                .filter(|_| self.watches_alerts(observed, change)),
            notes: notes.collect(),
            canary_stage: self
                .needs_certificate_canary(observed, change)
                .then(canary)
                .flatten(),
        })
    }

    /// The running members whose roles decide the order of a change.
    pub(crate) fn possible_primaries<'c>(
        &'c self,
        observed: &Observed,
        change: &'c Change<'c>,
    ) -> Vec<(&'c Workload, &'c Member)> {
        let described = self.plan.members().filter(|(group, one)| {
            change.restarted.contains(one.name.as_str())
                || moving_replicas(change).any(|(other, ..)| other.name == group.name)
                || sole_survivors(self.plan, change).any(|(other, _)| other.name == group.name)
        });
        let leaving = change
            .departures
            .early
            .iter()
            .chain(&change.departures.late);
        let all = described.chain(leaving.map(|one| (one.workload, &one.member)));
        all.filter(|(_, one)| observed.is_running(one)).collect()
    }

    /// While members are missing, their alerts begin to fire one by one.
    pub(crate) fn watches_alerts(&self, observed: &Observed, change: &Change<'_>) -> bool {
        changes_complete_cluster(observed, change)
            && self.down_hosts.is_empty()
            && !self.pass.switches_clients()
            && !self.resumes_with_a_gap(observed)
    }

    /// An interrupted rollout may have told the monitoring of members that it has not started. A release keeps its safeguard.
    fn resumes_with_a_gap(&self, observed: &Observed) -> bool {
        observed.hosts.values().any(|facts| facts.is_unfinished)
            && self.plan.members().any(|(group, one)| {
                group.kind == Kind::Service
                    && group.connections.is_none()
                    && !observed.has_container(one)
            })
    }

    /// A step of encryption changes the ports on which a certificate would be verified.
    pub(crate) fn needs_certificate_canary(
        &self,
        observed: &Observed,
        change: &Change<'_>,
    ) -> bool {
        changes_complete_cluster(observed, change) && !self.pass.changes_encryption()
    }
}

fn changes_complete_cluster(observed: &Observed, change: &Change<'_>) -> bool {
    !change.affected_hosts.is_empty()
        && observed.former_hosts.is_empty()
        && !change.departures.leaves_members_missing()
        && change.empty_members.is_empty()
        && observed
            .hosts
            .values()
            .all(|facts| !facts.has_missed_rotation)
}

/// The members that remain alone in a store whose other members still run. Such a store has no command that switches over.
fn sole_survivors<'c>(
    plan: &'c Plan,
    change: &'c Change<'c>,
) -> impl Iterator<Item = (&'c Workload, &'c Member)> {
    plan.workloads.iter().filter_map(|group| {
        let [last] = &group.members[..] else {
            return None;
        };
        let mut surplus = change.departures.surplus.iter();
        surplus
            .any(|one| one.workload.name == group.name && one.is_running && one.is_spare_replica())
            .then_some((group, last))
    })
}

/// Each with the host that it leaves. Their successors start empty, so a primary has to vouch for the data.
fn moving_replicas<'c>(
    change: &'c Change<'c>,
) -> impl Iterator<Item = (&'c Workload, &'c Member, &'c str)> {
    let alive = change
        .departures
        .early
        .iter()
        .filter(|one| one.moves_data());
    let alive = alive.map(|one| (one.workload, &one.member, one.host()));
    let dead = change.departures.orphaned.iter();
    let dead = dead.map(|(group, member, host)| (*group, *member, host.as_str()));
    alive
        .chain(dead)
        .filter(|(group, ..)| group.switchover.is_some())
}
