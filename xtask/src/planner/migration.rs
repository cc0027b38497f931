//! When the migrations of a release run: each once, before the first component that has its image changes.

use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::shell_line;

use crate::step::{Action, Stage, Step};

/// The migrations that have not had their turn.
#[derive(Debug)]
pub(crate) struct Migrations<'p> {
    plan: &'p Plan,
    pending: Vec<&'p Workload>,
}

impl<'p> Migrations<'p> {
    /// Those of the workloads of which no instance runs the new release. One that does was started after the migration.
    pub(crate) fn find_pending(plan: &'p Plan, is_new: impl Fn(&Workload) -> bool) -> Self {
        let all = plan.migrations().map(|(workload, _)| workload);
        let pending = all.filter(|workload| is_new(workload)).collect();
        Self { plan, pending }
    }

    /// Takes those that a component has to wait for.
    pub(crate) fn take_required_by(&mut self, component: &Name) -> Vec<&'p Workload> {
        let workloads = &self.plan.workloads;
        let is_awaited = |migrating: &mut &Workload| {
            let mut own = workloads.iter().filter(|own| own.component == *component);
            own.any(|own| own.awaits_migration_of(migrating))
        };
        self.pending.extract_if(.., is_awaited).collect()
    }
}

/// The lines that fail while a store refuses the migration of a workload, or cannot be asked.
pub(crate) fn guard_commands(
    target: &dyn Target,
    plan: &Plan,
    migrating: &Workload,
) -> Vec<String> {
    let lines = plan.workloads.iter().flat_map(|store| {
        let guards = store.migration_guards.iter();
        let guards = guards.filter(|guard| guard.clients.contains(&migrating.component));
        guards.map(move |guard| {
            let members = store.members.iter();
            let probes =
                members.filter_map(|member| target.query_command(plan, member, &guard.command));
            probes.collect::<Vec<_>>().join(" || ")
        })
    });
    lines.collect()
}

/// The line that runs a migration by `run`. If that fails, the members of its stores that are `is_there` tell what has blocked it.
pub(crate) fn with_diagnostics(
    target: &dyn Target,
    plan: &Plan,
    migrating: &Workload,
    run: String,
    is_there: impl Fn(&Member) -> bool,
) -> String {
    let mut probe_script = String::new();
    for (store, command) in plan.migration_diagnoses(migrating) {
        let members = store.members.iter().filter(|member| is_there(member));
        let lines =
            Vec::from_iter(members.filter_map(|one| target.query_command(plan, one, command)));
        let args = ["any_of"]
            .into_iter()
            .chain(lines.iter().map(String::as_str));
        probe_script += &shell_line(&Vec::from_iter(args));
        probe_script += " || true; ";
    }
    match probe_script.is_empty() {
        true => run,
        false => format!("{run} || {{ failed=$?; {probe_script}(exit $failed); }}"),
    }
}

/// The stage of a migration. Its lines wait for the stores, and then run it.
pub(crate) fn stage(workload: &Workload, lines: Vec<String>) -> Stage {
    let name = &workload.name;
    let timeout = workload
        .migration
        .as_ref()
        .map_or(0, |migration| migration.timeout.as_secs());
    let mut stage = Step::new(Action::Migrate(name.to_string()), lines)
        .with_extra_time(timeout)
        .into_stage();
    stage.notes.push(format!(
        "the migration of {name} is never undone: the previous release has to work with the new schema"
    ));
    stage
}
