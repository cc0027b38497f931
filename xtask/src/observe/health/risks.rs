//! The hosts whose failure would stop a component now, although it is described to survive that.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::condition::Condition;
use lurus_spec::plan::{Member, Workload};

use super::HealthReport;
use crate::observe::drift::abbreviate;

/// Whether a condition names the intended primaries of a group's shards. Others may have those roles now, which the store reports itself.
fn counts_primaries(condition: &Condition, members: &[(&Workload, &Member)]) -> bool {
    let is_part = |group: &Workload| group.leads.is_some() && members.len() < group.members.len();
    condition.minimum > 1 && members.iter().all(|(group, _)| is_part(group))
}

impl HealthReport<'_> {
    /// A sentence for each such host.
    pub(super) fn risks(&self) -> Vec<String> {
        let places = BTreeMap::from_iter(self.plan.members().map(|both| (&both.1.name, both)));
        let mut reasons: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for condition in &self.plan.survival_conditions {
            let Condition {
                component,
                what,
                of,
                minimum,
                ..
            } = condition;
            let described = Vec::from_iter(of.iter().filter_map(|name| places.get(name).copied()));
            if counts_primaries(condition, &described) {
                continue;
            }
            let mut counted = described.clone();
            counted.retain(|(group, one)| self.is_serving(group, one.name.as_str()));
            // It has stopped already, which other findings say.
            if counted.len() < *minimum {
                continue;
            }
            for host in BTreeSet::from_iter(counted.iter().map(|(_, one)| one.host.as_str())) {
                let survives = |members: &[(&Workload, &Member)]| {
                    members
                        .iter()
                        .filter(|(_, one)| one.host.as_str() != host)
                        .count()
                        >= *minimum
                };
                if survives(&described) && !survives(&counted) {
                    reasons
                        .entry(host)
                        .or_default()
                        .push(format!("{component} needs {what}"));
                }
            }
        }
        let sentences = reasons
            .iter()
            .map(|(host, all)| format!("{host} must not fail now: {}", abbreviate(all)));
        sentences.collect()
    }
}
