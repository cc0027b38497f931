//! Hosts that a command leaves out with `--without`.
//!
//! The other hosts keep a mark if a rotation went on without one. It lets a rollout replace that host's secrets,
//! which would otherwise count as newer than those of the clone.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Plan, Workload};
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::hosts::holds::Hold;

use crate::system::outcome::Failure;
use crate::system::target::On;

/// The beginning of its name in the folder of state.
pub(crate) const PREFIX: &str = Hold::Rotation.marker_name();

pub(crate) fn mark(host: &str) -> String {
    format!("{PREFIX}{host}")
}

pub(crate) fn path(plan: &Plan, host: &str) -> String {
    format!("{}/{}", Hosts::state_folder(plan), mark(host))
}

/// The advice for a command that has failed because of these hosts.
pub(crate) fn workaround(hosts: &[&str]) -> String {
    format!(
        "if {} is down or empty, add `--without {}` to go on with the other hosts; a later rollout catches up",
        hosts.join(" or "),
        hosts.join(" --without ")
    )
}

/// Refuses names for `--without` that are no hosts.
pub(crate) fn ensure_hosts(plan: &Plan, on: On, without: &[String]) -> Result<(), Failure> {
    let hosts = BTreeSet::from_iter(plan.members().map(|(_, member)| member.host.as_str()));
    let why = match without.iter().find(|host| !hosts.contains(host.as_str())) {
        _ if without.is_empty() => return Ok(()),
        _ if on != On::Hosts => "`--without` works only with `--on hosts`".to_owned(),
        Some(other) => format!(
            "`--without {other}`: the hosts of {} are {}",
            plan.folder,
            Vec::from_iter(hosts).join(", ")
        ),
        None if hosts
            .iter()
            .all(|host| without.iter().any(|down| down == host)) =>
        {
            "`--without` leaves no host".to_owned()
        }
        None => return Ok(()),
    };
    Err(Failure::Usage(why))
}

/// How many members of a group are on the hosts that are left out.
pub(crate) fn count_missing_members(workload: &Workload, without: &[String]) -> usize {
    let members = workload.members.iter();
    let missing = members.filter(|member| without.iter().any(|host| host == member.host.as_str()));
    missing.count()
}

/// Whether the check of a component can pass while hosts are left out. It may look at what the component connects to.
pub(crate) fn can_be_checked(plan: &Plan, without: &[String], component: &Name) -> bool {
    let component_groups = || {
        let groups = plan.workloads.iter();
        groups.filter(|workload| &workload.component == component)
    };
    let is_complete = |workload: &Workload| count_missing_members(workload, without) == 0;
    let has_data = component_groups().any(|workload| !workload.volumes.is_empty());
    let mut start_steps = plan.order.iter();
    let watches =
        start_steps.any(|start_step| &start_step.component == component && start_step.watches);
    without.is_empty() || (has_data && !watches && component_groups().all(is_complete))
}
