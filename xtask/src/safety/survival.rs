//! Holds a plan to the conditions that components declare for `survives(…)`.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::condition::Condition;
use lurus_spec::plan::{Plan, Workload};

use super::{Cluster, Group, Harm};
use crate::step::{Effect, EffectKind, Instance};

/// A condition, with the group and the host of each member that it counts.
pub(crate) struct Requirement<'p> {
    condition: &'p Condition,
    members: BTreeMap<&'p str, (&'p str, &'p str)>,
}

/// The conditions that the replay has to count. It knows better in two cases: a store's own list names its voters while it grows or
/// shrinks, and "any member of the group" needs one that is ready, described or not.
pub(crate) fn requirements<'p>(plan: &'p Plan, cluster: &Cluster) -> Vec<Requirement<'p>> {
    let places = BTreeMap::from_iter(plan.members().map(|(group, member)| {
        let place = (group.name.as_str(), member.host.as_str());
        (member.name.as_str(), place)
    }));
    let counted = plan.survival_conditions.iter().filter_map(|condition| {
        let mut members = BTreeMap::new();
        for name in &condition.of {
            members.insert(name.as_str(), *places.get(name.as_str())?);
        }
        let groups = BTreeSet::from_iter(members.values().map(|(group, _)| *group));
        for name in &groups {
            let group = cluster.get(*name)?;
            let is_whole_group = groups.len() == 1 && members.len() == group.described.len();
            if !group.voters.is_empty() || is_whole_group && condition.minimum == 1 {
                return None;
            }
        }
        Some(Requirement { condition, members })
    });
    counted.collect()
}

/// The parts of a group of which its component needs one member each.
pub(super) fn shards(plan: &Plan, group: &Workload) -> Vec<BTreeSet<String>> {
    let members = BTreeSet::from_iter(group.members.iter().map(|one| &one.name));
    let parts = plan.survival_conditions.iter().filter(|one| {
        let is_part = one.of.iter().all(|name| members.contains(name));
        one.minimum == 1 && is_part && one.of.len() < members.len()
    });
    let names = |part: &Condition| part.of.iter().map(ToString::to_string).collect();
    let parts = Vec::from_iter(parts.map(names));
    // A single part is a primary that nothing replaces.
    if parts.len() > 1 { parts } else { Vec::new() }
}

impl Requirement<'_> {
    /// The outage that this effect would begin.
    pub(super) fn outage_caused_by(
        &self,
        cluster: &Cluster,
        stopped_primaries: &BTreeSet<&str>,
        Effect {
            group,
            instance,
            kind,
        }: &Effect,
    ) -> Option<(Harm, String)> {
        let own = cluster.get(group)?;
        if *kind != EffectKind::Stop || !own.running.contains(instance) {
            return None;
        }
        let count = |without| match self.is_about_primaries(own) {
            true => self.primaries(own, stopped_primaries, without),
            false => self.running(cluster, without),
        };
        let Condition {
            component,
            what,
            minimum,
            ..
        } = self.condition;
        let remaining = count(Some(instance));
        if remaining >= *minimum || count(None) < *minimum {
            return None;
        }
        let place = self.members.get(instance.member.as_str());
        let host = place.map_or(instance.host.as_str(), |(_, host)| host);
        let elsewhere = self.members.values().filter(|(_, other)| *other != host);
        let harm = if elsewhere.count() >= *minimum {
            Harm::Outage
        } else {
            Harm::UnavoidableOutage
        };
        let needs = format!("{what} ({minimum} of {})", self.members.len());
        let text =
            format!("outage: {component} needs {needs}, and has {remaining} without {instance}");
        Some((harm, text))
    }

    /// A condition on the members that are meant to lead shards is met by whichever members lead them now.
    fn is_about_primaries(&self, group: &Group) -> bool {
        let mut members = self.members.keys();
        !group.shards.is_empty() && members.all(|name| group.preferred_primaries.contains(*name))
    }

    /// A shard whose primary was not asked has one as long as a member runs.
    fn primaries(
        &self,
        group: &Group,
        stopped: &BTreeSet<&str>,
        without: Option<&Instance>,
    ) -> usize {
        let stopping = without.filter(|one| group.primaries.contains(one));
        let led = self.members.keys().filter(|name| {
            let is_own = |other: &str| group.is_in_shard_of(name, other);
            let mut running = group.running.iter().filter(|one| Some(*one) != without);
            let fails_over = stopped.iter().any(|other| is_own(other))
                || stopping.is_some_and(|one| is_own(&one.member));
            !fails_over && running.any(|one| is_own(&one.member))
        });
        led.count()
    }

    fn running(&self, cluster: &Cluster, without: Option<&Instance>) -> usize {
        let running = self.members.iter().filter(|(name, (group, _))| {
            // During a move, a member runs on another host than its described one.
            let mut all = cluster[*group].running.iter();
            all.any(|one| one.member == **name && Some(one) != without)
        });
        running.count()
    }
}
