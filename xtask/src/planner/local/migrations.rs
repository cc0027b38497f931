//! The stages of migrations on the local Docker. Compose would start everything at once, so their stores are started first.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Plan, Workload};
use lurus_spec::targets::compose::ServiceKind;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::local::Local;

use super::CHECK_TIMING;
use crate::backend::checks::health_check;
use crate::backend::runtime::{States, wait_ready};
use crate::planner::migration::{self, Migrations};
use crate::step::{Action, Stage};

/// Whether a member is as described, and healthy or done.
fn is_up_to_date(states: &States, member: &Member) -> bool {
    let state = states.get(member.name.as_str());
    state.is_none_or(|state| state.problem.is_none() && !state.is_outdated)
}

pub(super) fn pending_migrations<'p>(
    plan: &'p Plan,
    states: &States,
    is_skipped: bool,
) -> Migrations<'p> {
    Migrations::find_pending(plan, |workload| {
        !is_skipped
            && !workload
                .members
                .iter()
                .any(|one| is_up_to_date(states, one))
    })
}

/// Starts what a migration needs, and runs it. `file` is the compose file of the whole cluster.
pub(super) fn stages(plan: &Plan, file: &str, states: &States, workload: &Workload) -> [Stage; 2] {
    let stores = plan.migration_prerequisites(workload).into_iter();
    let members = stores.flat_map(|own| own.members.iter().map(move |member| (own, member)));
    let members: Vec<(&Workload, &Member)> = members
        .filter(|(_, member)| !is_up_to_date(states, member))
        .collect();
    let names = |are_tasks: bool| -> Vec<&str> {
        let members = members.iter();
        let own = members.filter(|(own, _)| matches!(own.kind, Kind::Task { .. }) == are_tasks);
        own.map(|(_, member)| member.name.as_str()).collect()
    };
    let (servers, tasks) = (names(false), names(true));
    let up = ["docker", "compose", "-f", file, "up", "-d", "--no-deps"];
    let up = (!members.is_empty()).then(|| shell_line(&[&up[..], &servers, &tasks].concat()));
    let started = members.iter().filter(|(_, member)| {
        let state = states.get(member.name.as_str());
        state.is_some_and(|state| state.problem.is_some())
    });
    let started: BTreeSet<&Name> = started.map(|(own, _)| &own.component).collect();
    let checks = started.into_iter();
    let checks = checks.flat_map(|component| health_check(&Local, plan, component, CHECK_TIMING));
    let lines = up
        .into_iter()
        .chain(wait_ready(plan, "", &servers, &[ServiceKind::Server]))
        .chain(wait_ready(plan, "", &tasks, &[ServiceKind::Task]))
        .chain(checks);
    let mut run = migration::guard_commands(&Local, plan, workload);
    let migrate = Local::migration_command(file, workload);
    run.push(migration::with_diagnostics(
        &Local,
        plan,
        workload,
        migrate,
        |_| true,
    ));
    [
        Stage::single_step(
            Action::StartForMigration(workload.name.to_string()),
            lines.collect(),
        ),
        migration::stage(workload, run),
    ]
}
