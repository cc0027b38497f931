//! The order of the components' turns, where it depends on what runs.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Plan, Steps};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::Hosts;

use super::Planner;
use super::change::Change;
use crate::changes::phases::{Update, UpdateStep};
use crate::changes::proxies::{checks_other_components, reload_proxies_first};
use crate::observe::hosts::Observed;

impl Planner<'_> {
    /// Reorders the turns that `diff` would print, and adds those for certificates and settings.
    pub(super) fn reorder_batches<'p>(&'p self, observed: &Observed, change: &mut Change<'p>) {
        let (plan, mut turns) = (self.plan, take(&mut change.work.batches));
        if self.pass.is_downgrade() {
            order_clients_first(&mut turns);
        }
        let shrinks = !self.removal_stages(change).is_empty()
            || change.lists.iter().any(|list| !list.is_empty());
        let mut servers = plan
            .members()
            .filter(|(group, _)| group.kind == Kind::Service);
        if shrinks && servers.all(|(_, one)| observed.is_running(one)) {
            order_monitoring_first(plan, &mut turns);
        }
        // A certificate has the name of a new balancer before clients use that one.
        let reloads = take(&mut change.reloads).into_iter();
        let reloads = reloads.map(|(name, lines)| UpdateStep::running(name, Update::Reload, lines));
        turns.splice(..0, reloads);
        let departures = &change.departures;
        // An interrupted run may have stopped all members of a former host.
        let has_gap = departures.leaves_members_missing()
            || !observed.former_hosts.is_empty() && departures.late.is_empty();
        if has_gap {
            let transferred = departures.early.iter();
            let transferred =
                transferred.filter(|one| one.transfers_volumes && !one.is_on_former_host);
            let transferred = transferred.map(|one| &one.workload.component);
            move_reloads_first(
                &mut turns,
                &Vec::from_iter(transferred.filter(|name| checks_other_components(plan, name))),
            );
        }
        reload_proxies_first(
            plan,
            &self.compiled.record,
            change.previous_records(),
            &mut turns,
        );
        add_settings(
            &mut turns,
            settings_commands(plan, &change.settings, |one| observed.is_running(one)),
        );
        // A member that is left alone takes no writes while its settings still ask for a standby.
        let leaving = departures.early.iter();
        let leaving = leaving.filter(|one| one.is_spare_replica());
        let groups = leaving.map(|one| one.workload);
        let alone = groups.filter(|group| group.members.len() == 1);
        for component in BTreeSet::from_iter(alone.map(|group| &group.component)) {
            let first = turns.iter().position(|batch| batch.component == component);
            if let Some(at) = first.filter(|at| turns[*at].update == Update::Configure) {
                change.work.before_departures.push(turns.remove(at));
            }
        }
        if has_gap && !departures.orphaned.is_empty() {
            let last_reload = turns
                .iter()
                .rposition(|batch| batch.update == Update::Reload);
            let end = last_reload.map_or(0, |at| at + 1);
            change.work.announcements.extend(turns.drain(..end));
            change.work.fenced = take(&mut change.work.firewalls_to_close);
        }
        change.work.batches = turns;
    }
}

/// Lets running members learn the new addresses before anything restarts: a switchover may choose a member that has moved.
///
/// The `transferred` components start next. Replicas that are cloned while the backup repository is down lack the WAL that the primary
/// still has to archive, and a switchover to one of them would leave a gap.
fn move_reloads_first(batches: &mut [UpdateStep<'_>], transferred: &[&Name]) {
    batches.sort_by_key(|batch| match batch.update {
        Update::Reload => 0,
        Update::Restart if transferred.contains(&batch.component) => 1,
        Update::Restart | Update::Exchange | Update::Configure => 2,
    });
}

/// Adds the commands that change settings of a whole component: before its first turn, and after its last one.
fn add_settings<'p>(
    batches: &mut Vec<UpdateStep<'p>>,
    settings: BTreeMap<&'p Name, [BTreeSet<String>; 2]>,
) {
    for (component, [first, last]) in settings {
        let is_own = |batch: &UpdateStep<'_>| batch.component == component;
        let end = batches.iter().rposition(is_own).map(|at| at + 1);
        for (at, lines) in [(end, last), (batches.iter().position(is_own), first)] {
            if let Some(at) = at.filter(|_| !lines.is_empty()) {
                batches.insert(
                    at,
                    UpdateStep::running(component, Update::Configure, Vec::from_iter(lines)),
                );
            }
        }
    }
}

/// Turns the order of the components around.
fn order_clients_first(batches: &mut [UpdateStep<'_>]) {
    batches.reverse();
    for own in batches.chunk_by_mut(|one, next| one.component == next.component) {
        own.reverse();
    }
}

/// Lets the monitoring forget the members that have left before their alerts can stop the rollout.
fn order_monitoring_first(plan: &Plan, batches: &mut [UpdateStep<'_>]) {
    batches.sort_by_key(|batch| {
        batch.update != Update::Reload || !checks_other_components(plan, batch.component)
    });
}

/// For each component, the commands that change settings for all of its members, before these restart and after. One running member
/// gets them.
fn settings_commands<'p>(
    plan: &'p Plan,
    steps: &BTreeMap<String, BTreeSet<Steps>>,
    runs: impl Fn(&Member) -> bool,
) -> BTreeMap<&'p Name, [BTreeSet<String>; 2]> {
    let parts: [fn(&Steps) -> Option<&String>; 2] = [
        |steps| steps.first.as_ref(),
        |steps| steps.post_command.as_ref(),
    ];
    let mut lines = BTreeMap::new();
    for (workload, member) in plan.members().filter(|(_, member)| runs(member)) {
        if let Some(own) = steps.get(member.name.as_str()) {
            lines.entry(&workload.component).or_insert_with(|| {
                parts.map(|part| {
                    let commands = own.iter().filter_map(part);
                    let lines = commands.filter_map(|how| Hosts.reload(plan, member, how));
                    lines.collect()
                })
            });
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exec_update<'p>(component: &'p Name, line: &str) -> UpdateStep<'p> {
        UpdateStep::running(component, Update::Reload, vec![line.to_owned()])
    }

    #[test]
    fn on_the_way_down_clients_change_before_their_servers() {
        let [pg, pool]: [Name; 2] = ["pg", "pool"].map(|name| name.parse().unwrap());
        let mut batches = [
            exec_update(&pg, "a"),
            exec_update(&pg, "b"),
            exec_update(&pool, "c"),
        ];
        order_clients_first(&mut batches);
        assert_eq!(
            batches,
            [
                exec_update(&pool, "c"),
                exec_update(&pg, "a"),
                exec_update(&pg, "b")
            ]
        );
    }

    #[test]
    fn the_monitoring_forgets_members_before_the_others_change() {
        let compiled = crate::fixture::minimal();
        let [pg, prometheus]: [Name; 2] = ["pg", "prometheus"].map(|name| name.parse().unwrap());
        let mut batches = [exec_update(&pg, ""), exec_update(&prometheus, "")];
        order_monitoring_first(&compiled.plans["hosts"], &mut batches);
        assert_eq!(
            batches,
            [exec_update(&prometheus, ""), exec_update(&pg, "")]
        );
    }

    #[test]
    fn the_last_command_of_a_setting_comes_after_all_restarts() {
        let pg: Name = "pg".parse().unwrap();
        let set = |line: &str| UpdateStep::running(&pg, Update::Configure, vec![line.to_owned()]);
        let lines = ["first", "last"].map(|line| [line.to_owned()].into());
        let mut batches = vec![exec_update(&pg, "a"), exec_update(&pg, "b")];
        add_settings(&mut batches, [(&pg, lines)].into());
        assert_eq!(
            batches,
            [
                set("first"),
                exec_update(&pg, "a"),
                exec_update(&pg, "b"),
                set("last")
            ]
        );
    }

    #[test]
    fn one_running_member_gets_every_changed_setting() {
        let compiled = crate::fixture::minimal();
        let set = |command: &str| Steps {
            first: Some(command.to_owned()),
            ..Steps::rolling_restart("all".into())
        };
        let steps = ["pg-1", "pg-2", "pg-3"].map(|member| {
            let steps = [set("set ttl"), set("set max_connections")];
            (member.to_owned(), BTreeSet::from(steps))
        });
        let plan = &compiled.plans["hosts"];
        let runs = |member: &Member| member.name.as_str() != "pg-1";
        let lines = settings_commands(plan, &steps.into(), runs);
        let [first, last] = &lines[&"pg".parse::<Name>().unwrap()];
        assert_eq!((first.len(), last.len()), (2, 0), "{first:?}");
        assert!(
            first.iter().all(|line| line.contains(" pg-2 ")),
            "{first:?}"
        );
    }
}
