//! The last stages of `up`: healthy containers do not yet mean that replicas stream, that the edge serves, or that there is a backup.

use lurus_spec::plan::{Act, Kind, Plan};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::quoted;
use lurus_spec::targets::local::Local;

use super::{TIMEOUT, WHEN};
use crate::backend::checks::health_check;
use crate::backend::runtime::{FIRST_UPTIME, OnLocal};
use crate::observe::drift::Finding;
use crate::step::{Action, Stage, Step};

/// The stages that wait until each component passes its own check and serves its clients. Monitoring is left out: its check is about
/// the others.
pub(crate) fn checks(plan: &Plan, timeout: Option<u64>) -> Vec<Stage> {
    let runtime = OnLocal::new(plan);
    let turns = plan.order.iter().filter(|turn| !turn.watches);
    let stages = turns.map(|turn| {
        let mut lines = health_check(&Local, plan, &turn.component, WHEN);
        let members = plan.members();
        let own = members.filter(|(workload, _)| workload.component == turn.component);
        lines.extend(
            own.filter_map(|(workload, member)| runtime.serving(workload, member, timeout)),
        );
        Step::new(Action::Healthy(turn.component.to_string()), lines).alone()
    });
    let stages = stages.chain([unchecked_services(plan, timeout)]);
    stages.filter(|stage| !stage.is_empty()).collect()
}

/// Watches the services that nothing asks. Docker restarts one that dies at its start, so a single look often finds it running.
fn unchecked_services(plan: &Plan, timeout: Option<u64>) -> Stage {
    let (runtime, project) = (OnLocal::new(plan), plan.identity().project());
    let [limit, uptime] =
        [timeout.unwrap_or(TIMEOUT), FIRST_UPTIME].map(|seconds| seconds.to_string());
    let steps = plan.workloads.iter().filter_map(|workload| {
        let member = workload.members.first()?;
        let is_service = workload.connections.is_some() && workload.kind == Kind::Service;
        let is_asked =
            workload.health.is_some() || runtime.serving(workload, member, timeout).is_some();
        let line = quoted(&[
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
pub(crate) fn first_runs(plan: &Plan, findings: &[Finding]) -> Vec<Stage> {
    let stages = plan.workloads.iter().filter_map(|task| {
        let missed = task.before_first_run.as_ref()?;
        let says = format!("{}: {missed}", task.component);
        findings.iter().find(|finding| finding.says == says)?;
        let line = Local.command(plan, task.members.first()?, &Act::Repeat)?;
        Some(Stage::alone(
            Action::RunTask(task.name.to_string(), missed.to_string()),
            vec![line],
        ))
    });
    stages.collect()
}
