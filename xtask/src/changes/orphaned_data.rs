//! Finds data that would be left behind. Input: the changed files of a place, and the earlier description. Output: the steps for
//! members that come or go, and a danger for all other data that would no longer be found. This module must not depend on any
//! product.

use lurus_spec::Compiled;
use lurus_spec::plan::{Plan, Workload};
use lurus_spec::product::rules::dangers::{is_disposable, is_fully_replicated};
use lurus_spec::settings::resized::recorded_values;
use lurus_spec::settings::{Record, Subject};
use lurus_spec::targets::{PersistentVolumes, Target};

use super::effect::{Line, Severity};
use super::relocated::{is_rebuilt, is_routine, relocations};
use super::resized::{member_number, resize_steps};
use crate::repo::sync::FileDiff;
use lurus_spec::plan::{Cost, Platform as _, Steps};
use lurus_spec::targets::hosts::Hosts;

/// The steps for members that a rollout moves away from this place. Their volumes are taken out of `before`.
fn move_steps(
    plan: &Plan,
    record: &Record,
    now: &Record,
    before: &mut PersistentVolumes,
    after: &PersistentVolumes,
) -> Vec<Line> {
    if before
        .volumes
        .keys()
        .all(|volume| after.volumes.contains_key(volume))
    {
        return Vec::new();
    }
    let all = relocations(plan, record, now);
    let elsewhere = plan
        .members()
        .filter(|(_, one)| !after.members.contains(one.name.as_str()));
    let lines = elsewhere.filter_map(|(group, member)| {
        let volumes = group.volumes.iter();
        let removed = volumes
            .map(|volume| Workload::volume(member, volume))
            .filter(|volume| {
                before.volumes.contains_key(volume) && !after.volumes.contains_key(volume)
            });
        let removed = Vec::from_iter(removed);
        if removed.is_empty() || !is_routine(plan, record, group, &all) {
            return None;
        }
        before.volumes.retain(|volume, _| !removed.contains(volume));
        let how = match is_rebuilt(plan, group) {
            true => {
                "it stops here, and gets its data from the other members; \
                 if this host is dead, what no living member has is lost"
            }
            false => "its volumes are copied while it runs, and it is down for the last changes",
        };
        let cost = Cost::Steps(Steps::rolling_restart(how.into()));
        let because = format!(" (moves to {})", member.host);
        Some(super::effect::cost_line(
            &cost,
            member.name.as_str(),
            &because,
        ))
    });
    lines.collect()
}

/// Whether nothing is lost with the volumes of a member of the earlier description.
fn is_dispensable(plan: &Plan, record: &Record, member: &str) -> bool {
    record.subjects().any(|subject| {
        let Subject::Component(name) = subject else {
            return false;
        };
        let kind = recorded_values(record, subject, "").concat();
        let is_surplus = |group: &Workload| {
            group.name.as_str() == name
                && member_number(group, member).is_some_and(|number| number > group.members.len())
        };
        is_disposable(&kind, name, member)
            || is_fully_replicated(&kind) && plan.workloads.iter().any(is_surplus)
    })
}

/// The steps for members that come or go, and the data that would no longer be found, according to the target's own files.
pub(super) fn orphaned_data_steps(
    target: &dyn Target,
    diffs: &[&FileDiff],
    earlier: Option<&(Record, &Compiled)>,
) -> Vec<Line> {
    // The description leaves out the development target. `--allow-danger` for that would also allow every danger to production.
    let is_gone = earlier.is_some_and(|(_, now)| !now.plans.contains_key(target.name()));
    if is_gone && !target.is_production() {
        return Vec::new();
    }
    let kept = |text: fn(&FileDiff) -> &Option<String>| {
        let mut all = PersistentVolumes::default();
        for diff in diffs {
            let path = diff.path.as_str().splitn(3, '/').nth(2).unwrap_or_default();
            // A file that cannot be read was edited by hand; writing it again repairs it.
            let kept = text(diff)
                .as_deref()
                .map(|text| target.read_storage(path, text));
            all.extend(kept.and_then(Result::ok).unwrap_or_default());
        }
        all
    };
    let (mut before, after) = (kept(|diff| &diff.before), kept(|diff| &diff.after));
    // A member's first volume replaces none.
    let PersistentVolumes {
        members, volumes, ..
    } = &before;
    let mut stateful = members.clone();
    stateful.retain(|member| volumes.values().any(|users| users.contains(member)));
    let lines = earlier.and_then(|(record, compiled)| {
        let plan = compiled.plans.get(target.name())?;
        // Stacks of the development target share volumes, and the file of the owner may be unchanged.
        if !target.is_production() {
            for (workload, member) in plan.members() {
                let member_volumes = workload.volumes.iter();
                let member_volumes = member_volumes.map(|volume| Workload::volume(member, volume));
                for volume in member_volumes.filter(|volume| !after.volumes.contains_key(volume)) {
                    before.volumes.remove(&volume);
                }
            }
        }
        let on_hosts = (target.name() == Hosts.name()).then_some(&compiled.record);
        let mut lines = resize_steps(record, on_hosts, plan, &mut before, &after);
        if on_hosts.is_some() && !before.volumes.is_empty() {
            lines.extend(move_steps(
                plan,
                record,
                &compiled.record,
                &mut before,
                &after,
            ));
        }
        before.volumes.retain(|volume, users| {
            after.volumes.contains_key(volume)
                || users.is_empty()
                || !users.iter().all(|user| is_dispensable(plan, record, user))
        });
        Some(lines)
    });
    let mut lines = lines.unwrap_or_default();
    before.members = stateful;
    let lost = before.lost_data(&after).into_iter();
    lines.extend(lost.map(|text| Line::new(Severity::Danger, text)));
    lines
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use lurus_spec::component::Rule;
    use lurus_spec::file_tree::FileTree;
    use lurus_spec::literal::{Cidr, Name};
    use lurus_spec::localization::Words;
    use lurus_spec::model::{Identity, Inventory, TargetFeature};
    use lurus_spec::plan::Plan;
    use lurus_spec::plan::{Member, MemberAction, Platform};
    use lurus_spec::targets;

    use super::super::effect::texts;
    use super::*;
    use crate::fixture::changed_file;

    /// A target with its own format: each line of its files is a member with a volume.
    #[derive(Debug)]
    struct Units;

    impl Platform for Units {
        fn name(&self) -> &'static str {
            "units"
        }

        fn address(&self, _cluster: Identity<'_>, _group: &Name, member: &Member) -> String {
            member.address.to_string()
        }

        fn source(&self, _inventory: &Inventory, member: &Member, _network: &Name) -> Cidr {
            Cidr::containing(member.address, 32)
        }

        fn features(&self) -> &'static [TargetFeature] {
            &[]
        }
    }

    impl Target for Units {
        fn names<'p>(&self, _: &'p Plan) -> lurus_spec::targets::Names<'p> {
            lurus_spec::targets::Names::new()
        }

        fn summary(&self) -> Words {
            "units of the host's own system".into()
        }

        fn start(&self, _plan: &Plan) -> Vec<targets::RunbookStep> {
            Vec::new()
        }

        fn command(&self, _plan: &Plan, _member: &Member, _act: &MemberAction) -> Option<String> {
            None
        }

        fn secrets(&self) -> targets::SecretCopies {
            targets::SecretCopies::ComposeOnHosts
        }

        fn rules(&self) -> &'static [Rule] {
            &[]
        }

        fn render(&self, _plan: &Plan) -> FileTree {
            FileTree::default()
        }

        fn read_storage(&self, _path: &str, text: &str) -> Result<PersistentVolumes, String> {
            let mut stored = PersistentVolumes::default();
            for (member, volume) in text.lines().filter_map(|line| line.split_once(' ')) {
                stored.members.insert(member.to_owned());
                let users = BTreeSet::from([member.to_owned()]);
                stored.volumes.insert(volume.to_owned(), users);
            }
            Ok(stored)
        }
    }

    #[test]
    fn a_volume_that_a_removed_stack_shared_stays_with_its_owner() {
        let compiled = lurus_spec::compile(&crate::fixture::cluster("shop")).unwrap();
        let earlier = (compiled.record.clone(), &compiled);
        for (volume, dangers) in [("cache-1-data", 0), ("worker-1-data", 1)] {
            let stack = format!(
                "name: lurus-shop\nservices:\n  worker-1: {{image: 'a:1', volumes: ['{volume}:/data']}}\nvolumes: {{{volume}: {{}}}}\n"
            );
            let diff = changed_file(
                "shop/local/docker-compose.worker.yml",
                Some(&stack),
                None,
                None,
            );
            let lines = orphaned_data_steps(&targets::local::Local, &[&diff], Some(&earlier));
            assert_eq!(lines.len(), dangers, "{:?}", texts(&lines));
        }
    }

    #[test]
    fn a_target_of_another_format_loses_no_volume_unseen() {
        let (before, after) = ("pg-1 pg-1-data\n", "pg-1 data-of-pg-1\n");
        let diff = changed_file("shop/units/all", Some(before), Some(after), None);
        let lines = orphaned_data_steps(&Units, &[&diff], None);
        assert_eq!(
            texts(&lines),
            [
                "danger: nothing uses volume pg-1-data any more: its data stays there, unread",
                "danger: volume data-of-pg-1 of pg-1 is new and starts empty: it does not have the current data",
            ]
        );
    }
}
