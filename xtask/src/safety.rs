//! Decides whether a member may stop or start. Planners propose stages, and [`check`] takes them through these:
//!
//! - the [`State`] has the health of each member, and the holds on the hosts;
//! - the [`rules`] answer each stop and start with typed [refusals](Refusal), which only a named [waiver](Waivers) overrides;
//! - the [`gates`] put a component's own check before each stop;
//! - the replay, below, applies the [`Effect`]s of the steps, and finds outages and lost data.
//!
//! Before anything is planned, the [`admission`] of a rollout, of a [`rotation`] or of a [`procedure`] refuses what the observation shows.
//!
//! A command may end after any step, so the rules have to hold after each. Of steps that run together, all stop before any starts.

pub(crate) mod admission;
pub(crate) mod exposure;
mod gates;
pub(crate) mod hosts;
pub(crate) mod kubernetes;
pub(crate) mod local;
mod lost_stores;
pub(crate) mod members;
mod prediction;
pub(crate) mod primaries;
pub(crate) mod procedure;
pub(crate) mod removal;
pub(crate) mod rotation;
mod rules;
mod state;
mod survival;
#[cfg(test)]
mod tests;
mod user_impact;
mod verdict;
mod waivers;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::gates::{cluster_health_gate, health_gate};
pub(crate) use self::rules::deploy_refusals;
pub(crate) use self::state::{Holds, State};
use self::survival::Requirement;
pub(crate) use self::user_impact::user_impact;
pub(crate) use self::verdict::{CheckedPlan, check};
pub(crate) use self::waivers::{Exception, Refusal, Risk, Waivers};
use crate::step::{Effect, EffectKind, Instance, Stage};

/// By the names of the groups.
pub(crate) type Cluster = BTreeMap<String, Group>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Group {
    /// The names of its described members.
    pub(crate) described: BTreeSet<String>,
    pub(crate) has_volumes: bool,
    /// Whether each member has all of the data.
    pub(crate) is_replicated: bool,
    pub(crate) can_switch_over: bool,
    /// Whether it is an application, which load balancers can do without one instance at a time.
    pub(crate) is_application: bool,
    /// The members that stand in for each other, if not all do.
    pub(crate) shards: Vec<BTreeSet<String>>,
    /// The members that are meant to lead, and take the lead back.
    pub(crate) preferred_primaries: BTreeSet<String>,
    pub(crate) running: BTreeSet<Instance>,
    pub(crate) ready: BTreeSet<Instance>,
    /// Those that run, and have not said whether they serve.
    pub(crate) readiness_unknown: BTreeSet<Instance>,
    /// Those that may lead. It has none of a shard whose primary was not asked.
    pub(crate) primaries: BTreeSet<Instance>,
    pub(crate) with_data: BTreeSet<Instance>,
    /// Empty unless the store's own list of its members was read.
    pub(crate) voters: BTreeSet<Instance>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    /// Nothing lets such a plan run.
    DataLoss,
    /// The group has enough members to avoid it, so the operator has to accept it.
    Outage,
    /// It is announced.
    UnavoidableOutage,
}

#[derive(Debug)]
pub(crate) struct Violation {
    /// The index of its stage.
    pub(crate) stage: usize,
    pub(crate) group: String,
    pub(crate) harm: Harm,
    pub(crate) text: String,
}

/// Leaves `cluster` as the plan would.
pub(crate) fn replay(
    cluster: &mut Cluster,
    requirements: &[Requirement<'_>],
    stages: &[Stage],
) -> Vec<Violation> {
    replay_effects(cluster, requirements, stages.iter().map(Stage::effects))
}

fn replay_effects(
    cluster: &mut Cluster,
    requirements: &[Requirement<'_>],
    stages: impl Iterator<Item = Vec<Effect>>,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (stage, mut effects) in stages.enumerate() {
        effects.sort_by_key(|effect| matches!(effect.kind, EffectKind::Start | EffectKind::Join));
        // A failover takes longer than the steps of one stage are apart.
        let mut stopped_primaries = BTreeSet::new();
        for effect in &effects {
            let broken = requirements
                .iter()
                .filter_map(|one| one.outage_caused_by(cluster, &stopped_primaries, effect));
            let mut harms = Vec::from_iter(broken);
            if let Some(group) = cluster.get_mut(&effect.group) {
                if effect.kind == EffectKind::Stop && group.primaries.contains(&effect.instance) {
                    stopped_primaries.insert(effect.instance.member.as_str());
                }
                harms.extend(group.apply(effect));
            }
            violations.extend(harms.into_iter().map(|(harm, text)| Violation {
                stage,
                group: effect.group.clone(),
                harm,
                text,
            }));
        }
    }
    violations
}

impl Group {
    /// Whether `other` can stand in for `member`.
    pub(crate) fn is_in_shard_of(&self, member: &str, other: &str) -> bool {
        let own = self.shards.iter().find(|shard| shard.contains(member));
        own.is_none_or(|shard| shard.contains(other))
    }

    /// The other running members of its shard.
    fn peers(&self, of: &Instance) -> Vec<Instance> {
        let others = self.running.iter().filter(|one| one.member != of.member);
        let peers = others.filter(|one| self.is_in_shard_of(&of.member, &one.member));
        peers.cloned().collect()
    }

    pub(crate) fn has_quorum(&self) -> bool {
        self.voters.intersection(&self.running).count() * 2 > self.voters.len()
    }

    fn apply(
        &mut self,
        Effect {
            group,
            instance,
            kind,
        }: &Effect,
    ) -> Option<(Harm, String)> {
        let may_have_served = matches!(
            kind,
            EffectKind::Drain | EffectKind::Stop | EffectKind::Start
        ) && self.readiness_unknown.remove(instance);
        let (had_quorum, was_serving) =
            (self.has_quorum(), may_have_served || !self.ready.is_empty());
        let harm = self.change(instance, kind);
        let outage = |is_avoidable| {
            if is_avoidable {
                Harm::Outage
            } else {
                Harm::UnavoidableOutage
            }
        };
        if harm.is_some() {
            harm
        } else if had_quorum && !self.has_quorum() {
            Some((
                outage(self.voters.len() > 2),
                format!("outage: {group} has no quorum without {instance}"),
            ))
        } else if was_serving && self.ready.is_empty() {
            let is_avoidable = self.is_application
                && self.described.len() > 1
                && self.running.iter().any(|other| other != instance);
            let text = match may_have_served || !self.readiness_unknown.is_empty() {
                true => format!(
                    "outage: {instance} may be the only member of {group} that serves, and not all checks answer"
                ),
                false => format!("outage: {instance} is the only member of {group} that serves"),
            };
            Some((outage(is_avoidable), text))
        } else {
            None
        }
    }

    fn change(&mut self, to: &Instance, does: &EffectKind) -> Option<(Harm, String)> {
        let has_same_name = |other: &&Instance| other.member == to.member && other.host != to.host;
        let peers = self.peers(to);
        let has_peer = !peers.is_empty();
        match does {
            EffectKind::SwitchOver => {
                // Any of them may take over.
                if has_peer && self.primaries.remove(to) {
                    self.primaries.extend(peers);
                }
            }
            EffectKind::Drain => drop(self.ready.remove(to)),
            EffectKind::Stop => {
                self.ready.remove(to);
                self.running.remove(to);
                if self.primaries.remove(to) && self.can_switch_over && has_peer {
                    return Some((
                        Harm::Outage,
                        format!("{to} may be the primary, and stops without a switchover"),
                    ));
                }
            }
            EffectKind::Start => {
                self.running.insert(to.clone());
                self.ready.insert(to.clone());
                let has_primary = peers.iter().any(|peer| self.primaries.contains(peer));
                if has_primary && self.preferred_primaries.contains(&to.member) {
                    self.primaries.insert(to.clone());
                }
                let namesake = self
                    .running
                    .iter()
                    .find(has_same_name)
                    .filter(|_| self.has_volumes)?;
                return Some((Harm::DataLoss, format!("{to} starts while {namesake} runs")));
            }
            EffectKind::Join => drop(self.voters.insert(to.clone())),
            EffectKind::Leave => drop(self.voters.remove(to)),
            EffectKind::Forget => {
                for set in [&mut self.voters, &mut self.ready] {
                    set.retain(|one| one.member != to.member);
                }
            }
            EffectKind::CopyFrom(source) => {
                if self.running.contains(source) {
                    return Some((
                        Harm::DataLoss,
                        format!("{source} still writes while its volumes are copied"),
                    ));
                }
                self.with_data.insert(to.clone());
                if self.voters.remove(source) {
                    self.voters.insert(to.clone());
                }
            }
            EffectKind::Abandon => {
                let had_data = self.with_data.remove(to);
                let has_copy = self.with_data.iter().any(|other| {
                    has_same_name(&other) || self.is_replicated && peers.contains(other)
                });
                let is_needed = self.is_replicated || self.described.contains(&to.member);
                if had_data && is_needed && !has_copy {
                    return Some((
                        Harm::DataLoss,
                        format!("{to} has the only copy of its data, and is left behind"),
                    ));
                }
            }
        }
        None
    }
}
