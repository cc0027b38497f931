//! The first run of a new scheduled task whose result `status` expects. Otherwise a new store would have no backup for hours.

use lurus_spec::plan::{Kind, MemberAction, Plan, Workload};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use crate::observe::hosts::Observed;
use crate::step::{Action, Stage, Step};

/// Adds them before the last stage, so that a first rollout which fails there resumes with them.
pub(crate) fn add_first_runs(plan: &Plan, observed: &Observed, stages: &mut Vec<Stage>) {
    let Some(last) = stages.pop() else { return };
    let is_resumed = observed
        .hosts
        .values()
        .any(|facts| facts.marks.contains("first"));
    let is_started = |task: &Workload| {
        let mut started = stages.iter().flat_map(|stage| &stage.restarts);
        started.any(|name| task.members.iter().any(|member| member.name == *name))
    };
    let pending_tasks = plan
        .workloads
        .iter()
        .filter(|task| is_resumed || is_started(task));
    let runs = Vec::from_iter(pending_tasks.filter_map(|task| first_run(plan, task)));
    stages.extend(runs);
    stages.push(last);
}

/// It asks first: beside older backups, that of a store which is still empty would become the one to restore.
fn first_run(plan: &Plan, task: &Workload) -> Option<Stage> {
    let missed = task
        .before_first_run
        .as_ref()
        .filter(|_| !task.has_automatic_first_run)?;
    let Kind::Scheduled(runs) = &task.kind else {
        return None;
    };
    let comparison = plan.drift_checks.get(&task.component)?.first()?;
    let (_, asked) = plan.member(comparison.members.first()?)?;
    let compare = Hosts.command(plan, asked, &MemberAction::Run(comparison.command.clone()))?;
    let run = Hosts.command(plan, task.members.first()?, &MemberAction::Rerun)?;
    let step = Step::new(
        Action::FirstRun(task.name.to_string(), missed.to_string()),
        vec![shell_line(&["if_prints", missed, &compare, &run])],
    );
    Some(step.with_extra_time(runs.timeout.as_secs()).into_stage())
}
