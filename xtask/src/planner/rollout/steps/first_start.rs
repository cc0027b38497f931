//! The first start of a cluster, in which components that do not need one another start together.

use std::collections::BTreeMap;

use lurus_spec::literal::Name;
use lurus_spec::plan::StartStep;

use super::Builder;
use crate::changes::phases::UpdateStep;
use crate::step::{Action, Stage, Step};

/// How many components start together. sshd allows ten sessions on a connection.
const MAX_PARALLEL_STARTS: usize = 6;

impl Builder<'_> {
    /// Whether no member exists anywhere, so that no client can notice a start.
    pub(in crate::planner::rollout) fn is_first_start(&self) -> bool {
        self.plan.members().all(|(_, member)| {
            let facts = self.hosts.get(member.host.as_str());
            facts.is_some_and(|facts| facts.containers.is_empty())
        })
    }

    /// Does these starts, each after those of the components that it needs.
    pub(super) fn start_together(&mut self, starts: &[UpdateStep<'_>]) {
        let install = self.hosts.keys().filter_map(|host| {
            Some(Step::new(
                Action::InstallFiles(host.to_string()),
                vec![self.runtime.install(host)?],
            ))
        });
        let install = Stage::of(install.collect());
        self.stages.push(install);
        let mut waves = dependency_waves(&self.plan.order);
        for wave in &mut waves {
            wave.retain(|name| starts.iter().any(|start| start.component == *name));
        }
        for wave in waves
            .iter()
            .flat_map(|wave| wave.chunks(MAX_PARALLEL_STARTS))
        {
            for component in wave {
                self.migrate(component);
                self.seed_certificates(component);
            }
            let (before, mut merged) = (self.stages.len(), Vec::<Stage>::new());
            for component in wave {
                for start in starts.iter().filter(|start| start.component == *component) {
                    self.add_batch(start);
                }
                let component_stages = self
                    .stages
                    .drain(before..)
                    .filter(|stage| !stage.is_empty());
                for (at, stage) in component_stages.enumerate() {
                    match merged.get_mut(at) {
                        Some(shared) => shared.merge(stage),
                        None => merged.push(stage),
                    }
                }
            }
            self.stages.extend(merged);
        }
    }
}

/// The components in groups that need only earlier groups. One that watches others needs all that are before it and do not.
fn dependency_waves(order: &[StartStep]) -> Vec<Vec<&Name>> {
    let mut depths: Vec<usize> = Vec::new();
    let mut waves: BTreeMap<usize, Vec<&Name>> = BTreeMap::new();
    for step in order {
        let needed = order.iter().zip(&depths).filter(|(earlier, _)| {
            step.after.contains(&earlier.component) || step.watches && !earlier.watches
        });
        let depth = needed.map(|(_, depth)| depth + 1).max().unwrap_or(0);
        depths.push(depth);
        waves.entry(depth).or_default().push(&step.component);
    }
    waves.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_component_starts_as_soon_as_what_it_needs_has_started() {
        let order = [
            "etcd",
            "pg etcd",
            "cache",
            "web pg cache",
            "mail cache",
            "monitor",
        ]
        .map(|line| {
            let mut names = line.split(' ').map(|name| name.parse().unwrap());
            StartStep {
                component: names.next().unwrap(),
                after: names.collect(),
                watches: line == "monitor",
            }
        });
        let waves = dependency_waves(&order)
            .into_iter()
            .map(|wave| Vec::from_iter(wave.into_iter().map(Name::as_str)).join(" "));
        assert_eq!(
            Vec::from_iter(waves),
            ["etcd cache", "pg mail", "web", "monitor"]
        );
    }
}
