//! Finds members that join or leave a group whose other members have data. Input: the earlier description, the new plan, and
//! where both keep their data. Output: the steps for these members. This module must not depend on any product.

use std::collections::BTreeMap;

use lurus_spec::Compiled;
use lurus_spec::plan::{Cost, Plan, Steps, Workload};
use lurus_spec::settings::resized::recorded_values;
use lurus_spec::settings::{NAME, Record, Subject};
use lurus_spec::targets::PersistentVolumes;

use super::effect::{Line, cost_line, join_ranges};
use super::relocated::relocations;
use crate::repo::description::Description;
use crate::repo::sync::Comparison;

/// The earlier settings of each cluster that was described before, with the cluster as it is described now.
pub(super) type PreviousSettings<'d> = BTreeMap<&'d str, (Record, &'d Compiled)>;

pub(super) fn previous_settings<'d>(
    description: &'d Description,
    comparison: &Comparison,
) -> PreviousSettings<'d> {
    let all = description.compiled.iter().filter_map(|compiled| {
        let before = comparison.old_text(&format!("{}/{NAME}", compiled.name))?;
        Some((compiled.name.as_str(), (Record::parse(&before), compiled)))
    });
    all.collect()
}

/// The steps for members that are new or gone. Volumes of members whose component says how they leave are taken out of `before`:
/// they may stay behind. `on_hosts` has today's settings if the plan is that of `hosts`, where a rollout follows the contracts.
pub(super) fn resize_steps(
    record: &Record,
    on_hosts: Option<&Record>,
    plan: &Plan,
    before: &mut PersistentVolumes,
    after: &PersistentVolumes,
) -> Vec<Line> {
    let mut steps: BTreeMap<(Cost, &str), Vec<String>> = BTreeMap::new();
    for workload in &plan.workloads {
        let name = |number: usize| format!("{}-{number}", workload.name);
        let new = volume_numbers(workload, after, before);
        let is_automatic = on_hosts.is_some() && workload.membership.is_automatic();
        let by_rollout = |cost| match (cost, is_automatic) {
            (Cost::Procedure(steps), true) => Cost::Steps(Steps::rolling_restart(steps)),
            (other, _) => other,
        };
        // Where all of them are new, they do not join anybody.
        if (1..workload.members.len()).contains(&new.len())
            && let Some(cost) = record.join_steps(workload).map(by_rollout)
            && !on_hosts.is_some_and(|now| are_replacements(plan, record, now, workload))
        {
            let cost = first_peers(record, plan, workload).unwrap_or(cost);
            let of_cost = steps.entry((cost, " (new)")).or_default();
            of_cost.extend(new.values().copied().map(name));
        }
        for (volume, number) in volume_numbers(workload, before, after) {
            if let Some(cost) = record.removal_cost(workload, number).map(by_rollout) {
                before.volumes.remove(&volume);
                let of_cost = steps.entry((cost, " (no longer described)")).or_default();
                of_cost.push(name(number));
            }
        }
    }
    steps.retain(|_, members| !members.is_empty());
    let lines = steps.into_iter();
    lines
        .map(|((cost, because), members)| cost_line(&cost, &join_ranges(&members), because))
        .collect()
}

/// Whether the members that a host lacks take the places of others: the host is empty, or they move.
fn are_replacements(plan: &Plan, before: &Record, now: &Record, group: &Workload) -> bool {
    let component = Subject::Component(group.component.to_string());
    let (changes, moved) = (before.changes(now), relocations(plan, before, now));
    changes.iter().all(|change| change.subject != component)
        || moved.iter().any(|one| one.workload.name == group.name)
}

/// A cluster without failover is meant to get a majority of new members at once. On Docker, `rollout` joins them and `up` refuses them.
fn first_peers(record: &Record, plan: &Plan, workload: &Workload) -> Option<Cost> {
    workload.membership.list.as_ref()?;
    let was_alone = !recorded_values(record, &Subject::Cluster, "without_failover").is_empty();
    let expected = "on hosts, `rollout` joins one member at a time; started together by Compose, they would form a second, empty cluster";
    (was_alone && plan.member_network.is_none())
        .then(|| Cost::Steps(Steps::rolling_restart(expected.into())))
}

/// The volumes that only these files have, each with the number of the member of a workload that owns it, where that member is not
/// in the others either.
fn volume_numbers(
    workload: &Workload,
    these: &PersistentVolumes,
    others: &PersistentVolumes,
) -> BTreeMap<String, usize> {
    let volumes = these.volumes.iter();
    let only_here = volumes.filter(|(volume, _)| !others.volumes.contains_key(*volume));
    let owned = only_here.filter_map(|(volume, users)| {
        let mut users = users.iter().filter(|user| !others.members.contains(*user));
        let number = users.find_map(|user| member_number(workload, user))?;
        Some((volume.clone(), number))
    });
    owned.collect()
}

/// The number of a member, from its name: `store-3`, or `data-store-3` where the name is that of its claim.
pub(super) fn member_number(workload: &Workload, user: &str) -> Option<usize> {
    let volumes = workload.volumes.iter();
    let claims = volumes.filter_map(|volume| user.strip_prefix(volume.name)?.strip_prefix('-'));
    let mut names = claims.chain([user]);
    names.find_map(|name| {
        let number = name
            .strip_prefix(workload.name.as_str())?
            .strip_prefix('-')?;
        number.parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use lurus_spec::plan::Platform as _;
    use lurus_spec::targets::hosts::Hosts;

    use super::super::effect::texts;
    use super::*;

    /// What the volumes of these members were, or are.
    fn volumes_of(members: &[&str]) -> PersistentVolumes {
        let members = members.iter().map(|member| (*member).to_owned());
        let members: BTreeSet<String> = members.collect();
        let volume = |member: &String| (format!("{member}-data"), BTreeSet::from([member.clone()]));
        PersistentVolumes {
            volumes: members.iter().map(volume).collect(),
            members,
            ..PersistentVolumes::default()
        }
    }

    /// The steps where the earlier description of `minimal` said something else, and the volumes that are still missed.
    fn steps(
        record_values: &[(&str, &str)],
        before: &[&str],
        after: &[&str],
    ) -> (Vec<String>, usize) {
        let compiled = crate::fixture::minimal();
        let text = record_values
            .iter()
            .fold(compiled.record.to_string(), |text, (now, before)| {
                assert!(text.contains(now), "{now} is not in {text}");
                text.replace(now, before)
            });
        let (mut before, after) = (volumes_of(before), volumes_of(after));
        let plan = &compiled.plans[Hosts.name()];
        let lines = resize_steps(&Record::parse(&text), None, plan, &mut before, &after);
        // Up to the first colon: the rest is in the words of the component.
        let lines = texts(&lines).into_iter().map(|text| {
            let parts: Vec<&str> = text.splitn(3, ": ").take(2).collect();
            parts.join(": ")
        });
        (lines.collect(), before.lost_data(&after).len())
    }

    #[test]
    fn members_that_vote_leave_as_long_as_the_rest_is_a_majority() {
        let five = "etcd on = \"node-1, node-2, node-3, a, b\"";
        let record_values = [("etcd on = \"node-1, node-2, node-3\"", five)];
        let (lines, lost) = steps(&record_values, &["etcd-4", "etcd-5"], &[]);
        let expected = "procedure: etcd-4, etcd-5 (no longer described)";
        assert_eq!((lines, lost), (vec![expected.to_owned()], 0));
        let (lines, _) = steps(&record_values, &["etcd-6", "etcd-7"], &[]);
        assert_eq!(lines, ["danger: etcd-6, etcd-7 (no longer described)"]);
    }

    #[test]
    fn a_majority_does_not_join_at_once() {
        let of = |hosts: &str| {
            let before = format!("etcd on = \"{hosts}\"");
            let record_values = [("etcd on = \"node-1, node-2, node-3\"", before.as_str())];
            steps(&record_values, &[], &["etcd-3"]).0
        };
        assert_eq!(of("node-1, node-2"), ["procedure: etcd-3 (new)"]);
        assert_eq!(of("node-1"), ["danger: etcd-3 (new)"]);
        let alone = "etcd on = \"node-1\"\ncluster without_failover = \"true\"";
        let record_values = [("etcd on = \"node-1, node-2, node-3\"", alone)];
        assert_eq!(
            steps(&record_values, &[], &["etcd-3"]).0,
            ["procedure: etcd-3 (new)"]
        );
    }

    #[test]
    fn members_with_data_of_their_own_leave_once_they_gave_it_away() {
        let removed = ["redis-7", "redis-8"];
        let (lines, _) = steps(&[], &removed, &[]);
        assert_eq!(lines, ["danger: redis-7, redis-8 (no longer described)"]);
        let emptied = "redis shards = \"3\"\ncomponent redis emptied = \"1\"";
        let record_values = [("redis shards = \"3\"", emptied)];
        let (lines, lost) = steps(&record_values, &removed, &[]);
        let expected = "procedure: redis-7, redis-8 (no longer described)";
        assert_eq!((lines, lost), (vec![expected.to_owned()], 0));
    }

    #[test]
    fn a_member_on_another_host_has_left_its_data_behind() {
        let (lines, lost) = steps(&[], &["etcd-2"], &[]);
        assert_eq!((lines, lost), (Vec::new(), 1));
    }
}
