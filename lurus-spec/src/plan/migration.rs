//! Migrations: a command that has to succeed before a new release of a workload starts.

use std::collections::{BTreeMap, BTreeSet};

use super::{Plan, StartStep, Text, Workload};
use crate::literal::{Duration, Name};

/// A command that runs once, with the new image and the variables of its workload, before any member changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Migration {
    /// The command, in place of the workload's own.
    pub command: Vec<Text>,
    /// The time after which it is killed, and counts as failed.
    pub timeout: Duration,
}

/// A command by which a store can refuse migrations for a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MigrationGuard {
    /// The components whose migrations it applies to.
    pub clients: Vec<Name>,
    /// It has to succeed in one of the store's members, and says why if it refuses.
    pub command: Vec<Text>,
}

impl Migration {
    /// The timeout in seconds, rounded up. No platform takes zero for a limit.
    pub(crate) fn seconds(&self) -> u64 {
        self.timeout.as_millis().div_ceil(1000).max(1)
    }
}

impl Workload {
    /// Whether its members change only after the migration of this workload: its own, or that of one with the same image.
    pub fn awaits_migration_of(&self, migrating: &Workload) -> bool {
        migrating.migration.is_some() && self.image == migrating.image
    }
}

impl Plan {
    /// The workloads that have a migration, in start order.
    pub fn migrations(&self) -> impl Iterator<Item = (&Workload, &Migration)> {
        let mut by_component = BTreeMap::<_, Vec<_>>::new();
        for workload in &self.workloads {
            if let Some(migration) = &workload.migration {
                let workloads = by_component.entry(&workload.component).or_default();
                workloads.push((workload, migration));
            }
        }
        let steps = self.order.iter();
        steps
            .filter_map(move |step| by_component.remove(&step.component))
            .flatten()
    }

    /// The components that start before this one, directly or not.
    pub(crate) fn dependencies_of(&self, component: &Name) -> BTreeSet<Name> {
        transitive_dependencies(&self.order, component)
    }

    /// The workloads that have to be ready for a migration: all that its workload needs, as far as they start before those that await it.
    pub fn migration_prerequisites(&self, migrating: &Workload) -> Vec<&Workload> {
        let needs = transitive_dependencies(&self.order, &migrating.component);
        let mut by_component = BTreeMap::<_, Vec<_>>::new();
        for workload in &self.workloads {
            if needs.contains(&workload.component) || workload.awaits_migration_of(migrating) {
                by_component
                    .entry(&workload.component)
                    .or_default()
                    .push(workload);
            }
        }
        let steps = self.order.iter();
        let started = steps.filter_map(|step| by_component.remove(&step.component));
        let earlier = started
            .flatten()
            .take_while(|workload| !workload.awaits_migration_of(migrating));
        earlier.collect()
    }

    /// The stores that may know why a migration has failed, each with the command that asks a member.
    pub fn migration_diagnoses(&self, migrating: &Workload) -> Vec<(&Workload, &[Text])> {
        let stores = self.migration_prerequisites(migrating).into_iter();
        stores
            .filter_map(|store| Some((store, store.migration_diagnosis.as_deref()?)))
            .collect()
    }
}

/// Makes each component start after the migrating ones that have its image. If a migrating one needs it, it starts after the other
/// needs of that one instead, so that the migration can run before both.
pub(crate) fn order_after_migrations(steps: &mut [StartStep], workloads: &[Workload]) {
    for migrating in workloads
        .iter()
        .filter(|workload| workload.migration.is_some())
    {
        let needs = transitive_dependencies(steps, &migrating.component);
        let waiting = workloads
            .iter()
            .filter(|other| other.awaits_migration_of(migrating));
        for component in waiting.map(|other| &other.component) {
            let earlier = match needs.contains(component) {
                true => needs.clone(),
                false => BTreeSet::from([migrating.component.clone()]),
            };
            for first in earlier {
                let is_cycle = first == *component
                    || transitive_dependencies(steps, &first).contains(component);
                let step = steps.iter_mut().find(|step| step.component == *component);
                if let Some(step) = step.filter(|step| !is_cycle && !step.after.contains(&first)) {
                    step.after.push(first);
                    step.after.sort();
                }
            }
        }
    }
}

/// Everything that starts before a component, directly or not.
pub(super) fn transitive_dependencies(steps: &[StartStep], component: &Name) -> BTreeSet<Name> {
    let mut found = BTreeSet::new();
    let mut open = vec![component];
    while let Some(next) = open.pop() {
        let component_steps = steps.iter().filter(|step| step.component == *next);
        let needs = component_steps.flat_map(|step| &step.after);
        open.extend(needs.filter(|need| found.insert((*need).clone())));
    }
    found
}
