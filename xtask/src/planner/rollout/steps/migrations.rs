//! The stages of migrations on hosts.

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member};
use lurus_spec::targets::compose::ServiceKind;
use lurus_spec::targets::hosts::Hosts;

use super::Builder;
use crate::backend::runtime::wait_ready;
use crate::changes::phases::UpdateStep;
use crate::planner::migration::{self, Migrations};
use crate::planner::rollout::Planner;
use crate::step::{Action, Stage};

/// The migrations of the services whose instances all start, except on hosts that are down.
pub(crate) fn pending_migrations<'p>(
    planner: &Planner<'p>,
    batches: &[UpdateStep<'_>],
) -> Migrations<'p> {
    let starts = |member: &Member| {
        let mut members = batches.iter().flat_map(UpdateStep::members);
        members.any(|(_, name)| name == member.name.as_str())
    };
    Migrations::find_pending(planner.plan, |workload| {
        let mut members = workload.members.iter();
        !planner.skips_migrations && members.all(|one| starts(one) || planner.is_skipped(one))
    })
}

impl Builder<'_> {
    /// Runs the migrations that a component waits for, each on the first host of its service.
    pub(super) fn migrate(&mut self, component: &Name) {
        let (plan, planner) = (self.plan, self.planner);
        for workload in self.migrations.take_required_by(component) {
            let Some(member) = workload.members.iter().find(|one| !planner.is_skipped(one)) else {
                continue;
            };
            // A timer reads the files of its host, and these may be the new ones since a store has changed.
            let installed = self
                .hosts
                .keys()
                .filter(|host| self.runtime.has_installed(host));
            let hold = installed.filter_map(|host| Hosts::stop_timers(plan, workload, host));
            let hold = Stage::single_step(
                Action::HoldTimers(workload.name.to_string()),
                hold.collect(),
            );
            self.stages.insert(self.preparation_stage_count, hold);

            // Tasks create databases and users.
            let stores = plan.migration_prerequisites(workload).into_iter();
            let tasks =
                stores.filter(|other_workload| matches!(other_workload.kind, Kind::Task { .. }));
            let tasks = tasks.flat_map(|task| &task.members).filter_map(|task| {
                let (host, name) = (task.host.as_str(), task.name.as_str());
                let mut started = self.started_members.get(host)?.iter();
                wait_ready(plan, host, &[name], &[ServiceKind::Task])
                    .filter(|_| started.any(|other_workload| other_workload == name))
            });
            let run = Hosts::migrate(plan, workload, member.host.as_str());
            let run = migration::with_diagnostics(&Hosts, plan, workload, run, |one| {
                !planner.is_skipped(one)
            });
            let lines = tasks.chain(migration::guard_commands(&Hosts, plan, workload));
            let stage = migration::stage(workload, lines.chain([run]).collect());
            self.stages.push(stage);
        }
    }
}
