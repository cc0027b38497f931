//! Members that join or leave a group which keeps a list of them in its data.
//!
//! In: the group's membership, and the members that hosts had. Out: steps. This module must not depend on any product.

use std::collections::BTreeMap;

use lurus_spec::literal::Name;
use lurus_spec::plan::{JoinMethod, Member, MemberAction, Plan, Workload};
use lurus_spec::settings::Record;
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::empty_members;
use crate::planner::encryption::order_command;
use crate::step::{Action, Instance, Stage, Step, Subject, leader_check};
use crate::system::remote::Root;

/// The lines that let a member without data into a group that runs, before its first ordinary start. They start over if they are
/// repeated: a mark tells what an interrupted try has written from data that has to be kept.
pub(crate) fn join_commands(
    plan: &Plan,
    member: &Member,
    joining: &JoinMethod,
) -> Option<Vec<String>> {
    let (host, state) = (&member.host, Hosts::state_folder(plan));
    let mark = format!(
        "{state}/{}",
        empty_members::joining_mark(member.name.as_str())
    );
    let order = |order| order_command(&Hosts, plan, order);
    let first = Hosts.command(
        plan,
        member,
        &MemberAction::RunOneOff(joining.first.clone()),
    )?;
    let project = plan.identity().project();
    let names = [&project, member.host.as_str(), member.name.as_str()];
    let once = |args: &[&str]| shell_line(&[&["once"], &names[..], args].concat());
    Some(vec![
        Root(host.as_str()).run(&["touch", &mark]),
        once(&[]),
        order(&joining.forget),
        Hosts.command(plan, member, &MemberAction::EraseVolumes)?,
        order(&joining.admit),
        once(&[&joining.joined_marker, &first]),
        Root(host.as_str()).run(&["rm", &mark]),
    ])
}

/// The stages that take members out of their groups, the last one first, while all of them still run. `before` counts the members
/// that a group has.
pub(crate) fn removal_stages(
    target: &dyn Target,
    plan: &Plan,
    before: impl Fn(&Workload) -> usize,
) -> Vec<Stage> {
    let all = plan.workloads.iter().flat_map(|workload| {
        let removed = workload.members.len() + 1..=before(workload);
        removed.rev().filter_map(move |number| {
            let name: Name = format!("{}-{number}", workload.name).parse().ok()?;
            let order = workload.membership.removal_command(&name)?;
            let member = Subject::new(workload, Instance::new(name.as_str(), ""));
            Some(Stage::of(vec![Step::new(
                Action::Forget(member, workload.component.to_string()),
                vec![order_command(target, plan, &order)],
            )]))
        })
    });
    all.collect()
}

/// Whether a standalone server gets peers that form a cluster without it. Its component cannot be healthy before it has restarted.
pub(crate) fn becomes_a_cluster(group: &Workload, members_before: usize) -> bool {
    let contract = &group.membership;
    let admits_none = contract.remove.is_some() && contract.admit.is_empty();
    admits_none && group.switchover.is_none() && members_before == 1 && group.members.len() > 1
}

/// By component, the stage that switches over from members that leave: load balancers forget them before they stop.
pub(crate) fn switchover_stages<'r>(
    plan: &Plan,
    earlier: impl Iterator<Item = &'r Record> + Clone,
    runs: impl Fn(&Member) -> bool,
) -> BTreeMap<Name, Stage> {
    let groups = plan
        .workloads
        .iter()
        .filter(|group| group.name == group.component);
    let stages = groups.filter_map(|group| {
        let args = group.switchover.as_ref()?;
        let largest = earlier.clone().max_by_key(|one| one.member_count(group))?;
        // A sharded component has more hosts than this group has members.
        let mut leaving = largest.removed_members(group);
        leaving.retain(|removed| {
            let mut members = plan.members();
            !members.any(|(own, one)| own.component == group.component && one.host == removed.host)
        });
        let lines = leaving.into_iter().filter(&runs).filter_map(|member| {
            let leads = leader_check(&Hosts, plan, group, &member)?;
            let switchover = Hosts.query_command(plan, &member, args)?;
            Some(shell_line(&[
                "if_primary",
                member.name.as_str(),
                &leads,
                &switchover,
            ]))
        });
        let lines: Vec<String> = lines.collect();
        // One of them may pass the lead to another.
        let lines = vec![lines.clone(); lines.len()].concat();
        Some((
            group.name.clone(),
            Stage::single_step(Action::SwitchFromLeaving(group.name.to_string()), lines),
        ))
    });
    stages.filter(|(_, stage)| !stage.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hosts_of_other_shards_do_not_leave() {
        use lurus_spec::prelude::{Citus, Cluster, Etcd};
        use sample::inventory::minimal::{self, hosts, networks};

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
                .workers(2)
                .replicas(1)
                .database("app"),
        );
        let compiled = lurus_spec::compile(&cluster).unwrap();
        let plan = &compiled.plans["hosts"];
        let coordinator = plan.workload(&"pg".parse().unwrap()).unwrap();
        assert_eq!(compiled.record.removed_members(coordinator).len(), 1);
        assert!(switchover_stages(plan, [&compiled.record].into_iter(), |_| true).is_empty());
    }

    #[test]
    fn a_member_that_leaves_gives_up_the_lead_unless_its_host_is_dead() {
        let compiled = crate::fixture::minimal();
        let before = Record::parse(
            "component pg on = \"node-1, node-2, node-3, old\"\nhost old address = \"10.0.1.99 on data\"",
        );
        let stages = |runs: bool| {
            switchover_stages(&compiled.plans["hosts"], [&before].into_iter(), |_| runs)
        };
        let (_, stage) = stages(true).pop_first().unwrap();
        let line = &stage.steps[0].lines[0];
        assert!(line.starts_with("if_primary pg-4 "), "{line}");
        assert!(
            line.contains("ssh old ") && line.contains("10.0.1.99:8008"),
            "{line}"
        );
        assert!(stages(false).is_empty());
    }
}
