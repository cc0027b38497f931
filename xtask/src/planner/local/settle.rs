//! The last stages of `up`: healthy containers do not yet mean that replicas stream, that the edge serves, or that there is a backup.

use lurus_spec::plan::{Kind, MemberAction, Plan};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::local::Local;

use super::{CHECK_TIMING, START_TIMEOUT};
use crate::backend::checks::health_check;
use crate::backend::runtime::{FIRST_MIN_UPTIME, LocalRuntime};
use crate::observe::drift::Finding;
use crate::step::{Action, Stage, Step};

/// The stages that wait until each component passes its own check and serves its clients. Monitoring is left out: its check is about
/// the others.
pub(crate) fn checks(plan: &Plan, timeout: Option<u64>) -> Vec<Stage> {
    let runtime = LocalRuntime::new(plan);
    let start_steps = plan.order.iter().filter(|start_step| !start_step.watches);
    let stages = start_steps.map(|start_step| {
        let mut lines = health_check(&Local, plan, &start_step.component, CHECK_TIMING);
        let members = plan.members();
        let component_members =
            members.filter(|(workload, _)| workload.component == start_step.component);
        lines.extend(
            component_members
                .filter_map(|(workload, member)| runtime.wait_serving(workload, member, timeout)),
        );
        Step::new(Action::Healthy(start_step.component.to_string()), lines).into_stage()
    });
    let stages = stages.chain([watch_unchecked_services(plan, timeout)]);
    stages.filter(|stage| !stage.is_empty()).collect()
}

/// Watches the services that nothing asks. Docker restarts one that dies at its start, so a single look often finds it running.
fn watch_unchecked_services(plan: &Plan, timeout: Option<u64>) -> Stage {
    let (runtime, project) = (LocalRuntime::new(plan), plan.identity().project());
    let [limit, uptime] =
        [timeout.unwrap_or(START_TIMEOUT), FIRST_MIN_UPTIME].map(|seconds| seconds.to_string());
    let steps = plan.workloads.iter().filter_map(|workload| {
        let member = workload.members.first()?;
        let is_service = workload.connections.is_some() && workload.kind == Kind::Service;
        let is_asked =
            workload.health.is_some() || runtime.wait_serving(workload, member, timeout).is_some();
        let line = shell_line(&[
            "has_stayed_up",
            &limit,
            &project,
            "",
            member.name.as_str(),
            &uptime,
        ]);
        (is_service && !is_asked)
            .then(|| Step::new(Action::KeepsRunning(member.name.to_string()), vec![line]))
    });
    Stage::of(steps.collect())
}

/// The scheduled tasks whose first run `status` misses, because `local` has no scheduler.
pub(crate) fn missing_first_runs(plan: &Plan, findings: &[Finding]) -> Vec<Stage> {
    let stages = plan.workloads.iter().filter_map(|task| {
        let missed = task.before_first_run.as_ref()?;
        let message = format!("{}: {missed}", task.component);
        findings.iter().find(|finding| finding.message == message)?;
        let line = Local.command(plan, task.members.first()?, &MemberAction::Rerun)?;
        Some(Stage::single_step(
            Action::RunTask(task.name.to_string(), missed.to_string()),
            vec![line],
        ))
    });
    stages.collect()
}
