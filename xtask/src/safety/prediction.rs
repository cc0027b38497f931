//! What the replay expects of each stage. The sequence test compares that with real hosts.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::{CheckedPlan, replay};
use crate::step::{Effect, EffectKind};

/// The groups that the checker follows, after a stage. Members are named as in `pg-1 on node-1`.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Prediction {
    /// Whether each member runs.
    running: BTreeMap<String, bool>,
    /// The members that the stage stops, and those that it starts.
    stops: BTreeSet<String>,
    starts: BTreeSet<String>,
    /// The primaries from before the plan that cannot lead now.
    demoted: BTreeSet<String>,
    /// By the names of the groups whose lists were read.
    voters: BTreeMap<String, BTreeSet<String>>,
}

impl CheckedPlan {
    /// `number` counts the stages from 1.
    pub(crate) fn prediction(&self, number: usize) -> Prediction {
        let (mut cluster, mut predicted) = (self.cluster_before.clone(), Prediction::default());
        replay(&mut cluster, &[], &self.stages()[..number]);
        for Effect {
            group,
            instance,
            kind,
        } in self.stages()[number - 1].effects()
        {
            if kind == EffectKind::Stop && cluster.contains_key(&group) {
                predicted.running.insert(instance.to_string(), false);
                predicted.stops.insert(instance.to_string());
            } else if kind == EffectKind::Start {
                predicted.starts.insert(instance.to_string());
            }
        }
        for (name, group) in &cluster {
            let running = group.running.iter().map(|one| (one.to_string(), true));
            predicted.running.extend(running);
            let previous = self.cluster_before[name]
                .primaries
                .difference(&group.primaries);
            let demoted = previous.filter(|one| {
                let mut peers = group.peers(one).into_iter();
                !group.preferred_primaries.contains(&one.member)
                    && peers.any(|peer| group.primaries.contains(&peer))
            });
            predicted.demoted.extend(demoted.map(ToString::to_string));
            if !group.voters.is_empty() {
                let voters = group.voters.iter().map(ToString::to_string);
                predicted.voters.insert(name.clone(), voters.collect());
            }
        }
        predicted
    }
}
