//! Changes to the order of `diff` that depend on what runs.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::ir::Plan;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Steps, Workload};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::Hosts;

use crate::changes::{Action, Round};

/// Lets running members learn the new addresses before anything restarts: a switchover may choose a member that has moved. With
/// `fences`, the firewalls shut the old addresses out then, in case a host that seems dead is only cut off.
///
/// The `carried` components start next. Replicas that are cloned while the backup repository is down lack the WAL that the primary
/// still has to archive, and a switchover to one of them would leave a gap.
pub(crate) fn reloads_first(actions: &mut [Action<'_>], fences: bool, carried: &[&Name]) {
    actions.sort_by_key(|action| match action {
        Action::OpenFirewall(_) | Action::System { .. } | Action::Move(_) => 0,
        Action::Reload(..) => 1,
        Action::CloseFirewall(_) if fences => 2,
        Action::Start(component, ..) if carried.contains(component) => 3,
        Action::Start(..)
        | Action::Exchange(..)
        | Action::Configure(..)
        | Action::CloseFirewall(_) => 4,
    });
}

/// Lets the proxies of a growing store learn its new members before these start: a switchover or a failover may choose one.
/// The monitoring keeps its place, because it would report them as down.
pub(crate) fn proxies_first(plan: &Plan, store: &Workload, actions: &mut [Action<'_>]) {
    let flows = plan.flows.iter().filter(|flow| flow.to == store.name);
    let clients = flows.filter_map(|flow| plan.workload(&flow.from));
    let mut proxies = BTreeSet::from_iter(clients.map(|client| &client.component));
    proxies.retain(|name| **name != store.component && !watches(plan, name));
    let start = actions.iter().position(|action| {
        matches!(action, Action::Start(name, ..) | Action::Exchange(name, ..) if **name == store.component)
    });
    if let Some(start) = start {
        actions[start..].sort_by_key(
            |action| !matches!(action, Action::Reload(name, _) if proxies.contains(name)),
        );
    }
}

fn watches(plan: &Plan, component: &Name) -> bool {
    plan.order
        .iter()
        .any(|turn| turn.watches && turn.component == *component)
}

/// Adds the commands that change settings of a whole component: before its first action, and after its last one.
pub(crate) fn with_settings<'p>(
    mut actions: Vec<Action<'p>>,
    settings: BTreeMap<&'p Name, [BTreeSet<String>; 2]>,
) -> Vec<Action<'p>> {
    for (component, [first, last]) in settings {
        let is_own = |action: &Action<'_>| action.component() == Some(component);
        let end = actions.iter().rposition(is_own).map(|at| at + 1);
        for (at, lines) in [(end, last), (actions.iter().position(is_own), first)] {
            if let Some(at) = at.filter(|_| !lines.is_empty()) {
                actions.insert(
                    at,
                    Action::Configure(component, lines.into_iter().collect()),
                );
            }
        }
    }
    actions
}

/// Gives a component with new members a start, in which they join, even if all of them take the places of others.
pub(crate) fn start_after_exchange(actions: &mut Vec<Action<'_>>, has_new: impl Fn(&Name) -> bool) {
    for at in (0..actions.len()).rev() {
        if let Action::Exchange(component, ..) = actions[at]
            && has_new(component)
            && !actions
                .iter()
                .any(|one| matches!(one, Action::Start(own, ..) if *own == component))
        {
            let round = Round {
                component: component.to_string(),
                hosts: Vec::new(),
            };
            actions.insert(at + 1, Action::Start(component, round, false));
        }
    }
}

/// Turns the order of the components around. What is done to whole hosts keeps its place before and after them.
pub(crate) fn clients_first(actions: &mut [Action<'_>]) {
    for run in actions.split_mut(|action| action.component().is_none()) {
        run.reverse();
        for own in run.chunk_by_mut(|one, next| one.component() == next.component()) {
            own.reverse();
        }
    }
}

/// Lets the monitoring forget the members that have left before their alerts can stop the rollout.
pub(crate) fn monitoring_first(plan: &Plan, actions: &mut [Action<'_>]) {
    for run in actions.split_mut(|action| action.component().is_none()) {
        run.sort_by_key(|action| !matches!(action, Action::Reload(name, _) if watches(plan, name)));
    }
}

/// For each component, the commands that change settings for all of its members, before these restart and after. One running member
/// gets them.
pub(crate) fn settings<'p>(
    plan: &'p Plan,
    steps: &BTreeMap<String, BTreeSet<Steps>>,
    runs: impl Fn(&Member) -> bool,
) -> BTreeMap<&'p Name, [BTreeSet<String>; 2]> {
    let parts: [fn(&Steps) -> Option<&String>; 2] =
        [|steps| steps.first.as_ref(), |steps| steps.last.as_ref()];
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

    #[test]
    fn on_the_way_down_clients_change_before_their_servers() {
        let [pg, pool]: [Name; 2] = ["pg", "pool"].map(|name| name.parse().unwrap());
        let tell = |component, line: &str| Action::Reload(component, vec![line.to_owned()]);
        let filters = || {
            [
                Action::OpenFirewall(Vec::new()),
                Action::CloseFirewall(Vec::new()),
            ]
        };
        let [open, close] = filters();
        let mut actions = [
            open,
            tell(&pg, "a"),
            tell(&pg, "b"),
            tell(&pool, "c"),
            close,
        ];
        clients_first(&mut actions);
        let [open, close] = filters();
        assert_eq!(
            actions,
            [
                open,
                tell(&pool, "c"),
                tell(&pg, "a"),
                tell(&pg, "b"),
                close
            ]
        );
    }

    #[test]
    fn the_monitoring_forgets_members_before_the_others_change() {
        let compiled = crate::fixture::minimal();
        let [pg, prometheus]: [Name; 2] = ["pg", "prometheus"].map(|name| name.parse().unwrap());
        let reload = |component| Action::Reload(component, Vec::new());
        let mut actions = [&pg, &prometheus].map(reload);
        monitoring_first(&compiled.plans["hosts"], &mut actions);
        assert_eq!(actions, [&prometheus, &pg].map(reload));
    }

    #[test]
    fn the_last_command_of_a_setting_comes_after_all_restarts() {
        let pg: Name = "pg".parse().unwrap();
        let tell = |line: &str| Action::Reload(&pg, vec![line.to_owned()]);
        let set = |line: &str| Action::Configure(&pg, vec![line.to_owned()]);
        let lines = ["first", "last"].map(|line| [line.to_owned()].into());
        let actions = with_settings(vec![tell("a"), tell("b")], [(&pg, lines)].into());
        assert_eq!(actions, [set("first"), tell("a"), tell("b"), set("last")]);
    }

    #[test]
    fn one_running_member_gets_every_changed_setting() {
        let compiled = crate::fixture::minimal();
        let set = |command: &str| Steps {
            first: Some(command.to_owned()),
            ..Steps::renewed("all".into())
        };
        let steps = ["pg-1", "pg-2", "pg-3"].map(|member| {
            let steps = [set("set ttl"), set("set max_connections")];
            (member.to_owned(), BTreeSet::from(steps))
        });
        let plan = &compiled.plans["hosts"];
        let runs = |member: &Member| member.name.as_str() != "pg-1";
        let lines = settings(plan, &steps.into(), runs);
        let [first, last] = &lines[&"pg".parse::<Name>().unwrap()];
        assert_eq!((first.len(), last.len()), (2, 0), "{first:?}");
        assert!(
            first.iter().all(|line| line.contains(" pg-2 ")),
            "{first:?}"
        );
    }
}
