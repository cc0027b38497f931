//! Stores that have run, and whose data is on no host that answers. A rollout would give their clients an empty store.

use std::collections::BTreeSet;

use lurus_spec::plan::Workload;
use lurus_spec::settings::resized::recorded_values;
use lurus_spec::settings::{NAME, Record, Subject};

use super::admission::Admission;
use crate::observe::departures::Departures;
use crate::observe::hosts::Observed;
use crate::observe::scale_out::scaling_stores;

impl<'a> Admission<'a> {
    pub(super) fn lost_stores(
        &self,
        observed: &Observed,
        departures: &Departures<'_>,
    ) -> Vec<String> {
        let mut found = BTreeSet::new();
        for (group, is_lost) in self.groups_without_data(observed, departures) {
            let mut absent = BTreeSet::from_iter(group.members.iter().map(|one| one.host.as_str()));
            absent.retain(|host| !observed.hosts.contains_key(*host));
            let absent = Vec::from_iter(absent).join(" and ");
            // No flag overrides this: a host that returned with the data would form a second store.
            if !absent.is_empty() {
                found.insert(format!(
                    "{} would start empty, because no host that answers has its data: \
                     bring {absent} back, or replace what is lost for good, and roll out again",
                    group.component
                ));
            } else if is_lost && !self.starts_empty {
                found.insert(format!(
                    "{} would start empty, although it has been deployed before: \
                     bring back a host with its data, or {}",
                    group.component,
                    self.recovery_advice(group, observed)
                ));
            }
        }
        found.into_iter().collect()
    }

    /// The stores that start empty, and whose operator is told to restore them next.
    pub(crate) fn stores_to_restore(&self, observed: &Observed) -> BTreeSet<&'a str> {
        let departures = Departures::of(self.plan, self.record, observed);
        let groups = self.groups_without_data(observed, &departures).into_iter();
        let lost = groups.filter(|(group, is_lost)| *is_lost && self.has_backups(group));
        let lost = lost.filter(|_| has_volumes(observed));
        lost.map(|(group, _)| group.component.as_str()).collect()
    }

    /// The groups that have had data, which no host has that answers. Each comes with whether that is a loss.
    fn groups_without_data(
        &self,
        observed: &Observed,
        departures: &Departures<'_>,
    ) -> Vec<(&'a Workload, bool)> {
        let grown = scaling_stores(self.plan, self.record, observed);
        let groups = self.plan.workloads.iter();
        let empty = groups
            .filter(|group| !group.volumes.is_empty() && self.would_start_empty(group, observed));
        let found = empty.filter_map(|group| {
            let is_growing = grown.iter().any(|other| other.name == group.name);
            let mut orphans = departures.orphaned.iter();
            let is_orphaned = orphans.any(|(other, ..)| other.name == group.name);
            // A store without a primary, such as a single Redis, starts empty when its host is replaced.
            let is_lost = group.leads.is_some()
                && (is_growing || is_orphaned || was_deployed(group, observed));
            (is_lost || is_growing).then_some((group, is_lost))
        });
        found.collect()
    }

    fn has_backups(&self, group: &Workload) -> bool {
        let mut procedures = self.plan.automations();
        procedures.any(|(_, own)| own.verb == "restore" && own.subject == group.component.as_str())
    }

    /// A new group of a component that has data, such as a worker of Citus, is meant to be empty.
    fn would_start_empty(&self, group: &Workload, observed: &Observed) -> bool {
        let mut hosts = group.members.iter().map(|one| one.host.as_str());
        let mut members = self.plan.members().filter(|(other, _)| {
            other.name == group.name || other.component == group.component && other.leads.is_some()
        });
        hosts.any(|host| observed.hosts.contains_key(host))
            && !members.any(|(group, one)| {
                let mut machines = observed.machines();
                observed.is_established(one)
                    || machines.any(|(_, facts)| facts.has_volumes(group, one))
            })
    }

    fn recovery_advice(&self, group: &Workload, observed: &Observed) -> String {
        let (cluster, store) = (&self.plan.folder, group.component.as_str());
        if !self.has_backups(group) {
            "add `--start-empty`; it has no backups".to_owned()
        } else if !has_volumes(observed) {
            format!("run `cargo xtask restore {cluster} --site`")
        } else {
            format!("add `--start-empty`, and then run `cargo xtask restore {cluster} {store}`")
        }
    }
}

fn has_volumes(observed: &Observed) -> bool {
    observed.hosts.values().any(|host| !host.volumes.is_empty())
}

/// Whether a rollout that included it has finished on any host.
fn was_deployed(group: &Workload, observed: &Observed) -> bool {
    let hosts = observed.machines().map(|(_, facts)| facts);
    let hosts =
        hosts.filter(|facts| !facts.containers.is_empty() && !facts.marks.contains("first"));
    let settings = BTreeSet::from_iter(hosts.filter_map(|facts| facts.running_files.get(NAME)));
    settings.into_iter().any(|text| {
        let record = Record::parse(text);
        record.member_count(group) > 0
            && recorded_values(&record, &Subject::Cluster, "disposable").is_empty()
    })
}
