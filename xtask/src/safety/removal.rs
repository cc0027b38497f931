//! Refuses to remove groups of members that their store still uses. No flag overrides this.

use std::collections::BTreeSet;

use lurus_spec::plan::removal_guard::RemovalGuard;
use lurus_spec::plan::{Plan, Workload};

use crate::observe::Query;
use crate::observe::facts::group_of;
use crate::observe::hosts::Observed;

const QUERY_KEY: &str = "removal";

/// The stores that would lose groups, each with the members that leave. `present` has the members that have a container now.
fn guarded_stores<'p>(
    plan: &'p Plan,
    present: &BTreeSet<&str>,
) -> Vec<(&'p Workload, &'p RemovalGuard, String)> {
    let stores = plan.workloads.iter().filter_map(|group| {
        let guard = group.internal.removal_guard.as_ref()?;
        let mut leaving = Vec::from_iter(present.iter().copied());
        leaving
            .retain(|name| name.starts_with(&guard.prefix) && group_of(plan, name, "").is_none());
        (!leaving.is_empty()).then(|| (group, guard, leaving.join(", ")))
    });
    stores.collect()
}

/// What has to be asked for [`refusals`].
pub(crate) fn queries<'p>(plan: &'p Plan, present: &BTreeSet<&str>) -> Vec<Query<'p>> {
    let mut questions = Vec::new();
    for (group, guard, _) in guarded_stores(plan, present) {
        for member in &group.members {
            questions.push(Query::new(QUERY_KEY, member, guard.command.clone()).with_retry());
        }
    }
    questions
}

pub(crate) fn refusals(plan: &Plan, present: &BTreeSet<&str>, observed: &Observed) -> Vec<String> {
    let stores = guarded_stores(plan, present).into_iter();
    let refusals = stores.filter_map(|(group, guard, leaving)| {
        let has_answered = |word: &str| {
            let mut answers = group
                .members
                .iter()
                .filter_map(|one| observed.output(QUERY_KEY, one));
            answers.any(|answer| answer.trim() == word)
        };
        let (store, advice) = (&group.name, &guard.advice);
        match (has_answered("used"), has_answered("unused")) {
            (true, _) => Some(format!(
                "{store} still uses {leaving} for its shards: {advice}"
            )),
            (false, true) => None,
            (false, false) => Some(format!(
                "no primary of {store} answers, so it is unknown whether {leaving} can be removed: \
                 start {store} first, with the former description"
            )),
        }
    });
    refusals.collect()
}

#[cfg(test)]
mod tests {
    use lurus_spec::prelude::{Citus, Cluster, Etcd};
    use sample::inventory::minimal::{self, hosts, networks};

    use super::*;

    #[test]
    fn a_group_leaves_only_if_the_primary_says_that_it_is_unused() {
        let all = [hosts::NODE_1, hosts::NODE_2, hosts::NODE_3];
        let mut cluster = Cluster::new("shop", minimal::inventory())
            .network(networks::DATA)
            .trusts(networks::DATA)
            .disposable();
        let etcd = cluster.add(Etcd::new("etcd").on(all));
        cluster.add(
            Citus::new("pg")
                .on(all)
                .etcd(&etcd)
                .workers(1)
                .database("app"),
        );
        let compiled = lurus_spec::compile(&cluster).unwrap();
        let refused = |member, answer: &str| {
            let (plan, present) = (&compiled.plans["hosts"], BTreeSet::from([member]));
            let questions = queries(plan, &present).into_iter().skip(1).take(1);
            refusals(plan, &present, &Observed::with_replies(questions, answer)).concat()
        };
        assert!(refused("pg-worker-2-1", "used\n").contains("drain pg --set workers=1 --on hosts"));
        assert!(refused("pg-worker-2-1", "\n").contains("it is unknown"));
        assert_eq!(refused("pg-worker-2-1", "unused\n"), "");
        // A replica of a group that stays.
        assert_eq!(refused("pg-worker-1-3", "used\n"), "");
    }
}
