//! Members that join or leave a group which keeps a list of them in its data.
//!
//! In: the group's membership, and the members that hosts had. Out: steps. This module must not depend on any product.

use lurus_spec::ir::Plan;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Act, Joining, Member, Workload};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::{Hosts, quoted};

use super::encryption::ordered_line;
use super::outage;
use crate::deploy::stage::{Stage, Step, StepKind};

/// The lines that let a member without data into a group that runs, before its first ordinary start. They start over if they are
/// repeated: a mark tells what an interrupted try has written from data that has to be kept.
pub(super) fn joins(plan: &Plan, member: &Member, joining: &Joining) -> Option<Vec<String>> {
    let (host, state) = (&member.host, Hosts::state_folder(plan));
    let mark = format!("{state}/{}", outage::joining(member.name.as_str()));
    let order = |order| ordered_line(&Hosts, plan, order);
    let first = Hosts.command(plan, member, &Act::Instead(joining.first.clone()))?;
    let project = plan.identity().project();
    let names = [&project, member.host.as_str(), member.name.as_str()];
    let once = |words: &[&str]| quoted(&[&["once"], &names[..], words].concat());
    Some(vec![
        format!("ssh {host} sudo touch {mark}"),
        once(&[]),
        order(&joining.forget),
        Hosts.command(plan, member, &Act::Erase)?,
        order(&joining.admit),
        once(&[&joining.until, &first]),
        format!("ssh {host} sudo rm {mark}"),
    ])
}

/// The stages that take members out of their groups, the last one first, while all of them still run. `before` counts the members
/// that a group has.
pub(super) fn leaves(
    target: &dyn Target,
    plan: &Plan,
    before: impl Fn(&Workload) -> usize,
) -> Vec<Stage> {
    let all = plan.workloads.iter().flat_map(|workload| {
        let gone = workload.members.len() + 1..=before(workload);
        gone.rev().filter_map(move |number| {
            let name: Name = format!("{}-{number}", workload.name).parse().ok()?;
            let order = workload.membership.as_ref()?.leaving(&name);
            Some(Stage::of(vec![Step::new(
                StepKind::Removal,
                format!("{name} leaves {}", workload.component),
                vec![ordered_line(target, plan, &order)],
            )]))
        })
    });
    all.collect()
}
