//! The controllers that keep the pods of a group running, and how many pods may be unavailable.
//!
//! In: a workload. Out: its Deployment, StatefulSet, DaemonSet, Job or CronJob, and its PodDisruptionBudget. If the first
//! member of a group has other settings than the rest, the group has two controllers: all pods of one template have equal
//! settings.

use crate::file_tree::digest;
use crate::literal::Duration;
use crate::plan::{Kind, Plan, TaskRuns, Workload};
use crate::targets::k3s::address::{is_deployment, pod};
use crate::targets::k3s::deployment::deployment;
use crate::targets::k3s::fields::{int, whole_seconds};
use crate::targets::k3s::metadata::{head, labels, named_of_group, of_group, selected, selector};
use crate::targets::k3s::part::{PART, PodSet};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::storage::claimed;
use crate::yaml::{Node, map, seq};

pub(super) fn controller(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    match (&workload.kind, template.part) {
        (Kind::Task { .. }, _) => job(plan, template),
        (Kind::Scheduled(runs), _) => cron_job(plan, template, runs),
        (Kind::Service, _) if workload.is_of_hosts() => daemon_set(plan, template),
        (Kind::Service, _) if is_deployment(plan, workload) => deployment(plan, template),
        (Kind::Service, PodSet::First) => first(plan, template),
        (Kind::Service, PodSet::All | PodSet::Others) => stateful_set(plan, template),
    }
}

/// The selector of the pods of one template. Kubernetes does not allow a change of it.
fn chosen(plan: &Plan, template: &Template<'_>) -> Node {
    let labels = selected(plan, &template.workload.name)
        .with_some(plan.identity().mark(PART), template.part.label());
    map([("matchLabels", labels)])
}

fn stateful_set(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    let claims = workload.volumes.iter().map(|volume| {
        let spec = claimed(plan, volume);
        head("v1", "PersistentVolumeClaim", map([("name", volume.name)])).with("spec", spec)
    });
    let members = template.part.members(workload);
    let first = members.first().map_or(1, |member| member.index);
    let settles = workload.settles.as_secs();
    let spec = map([("serviceName", Node::str(workload.name.as_str()))])
        .with("replicas", int(members.len() as u64))
        .with_some("minReadySeconds", (settles > 0).then(|| int(settles)))
        // Members are numbered from 1, as in the description.
        .with("ordinals", map([("start", first)]))
        // Members do not wait for each other to be ready: a quorum needs most of them running.
        .with("podManagementPolicy", "Parallel")
        .with("selector", chosen(plan, template))
        .with("template", template.node())
        .with_filled("volumeClaimTemplates", seq(claims));
    of_group("apps/v1", "StatefulSet", plan, workload).with("spec", spec)
}

/// A Deployment for the first member of a group. Its pod is named as a StatefulSet would name it, so that others find it. A
/// second StatefulSet would need another name, and its pod could not have the member's name.
fn first(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    let name = template.part.members(workload).first();
    let name = name.map_or_default(|member| pod(workload, member));
    let spec = map([("replicas", Node::Int(1))])
        // `Recreate` stops the old pod before the new one starts: two must never run at the same time.
        .with("strategy", map([("type", "Recreate")]))
        .with("selector", chosen(plan, template))
        .with("template", template.node());
    named_of_group("apps/v1", "Deployment", plan, workload, &name).with("spec", spec)
}

fn daemon_set(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    let spec = map([("selector", chosen(plan, template))]).with("template", template.node());
    of_group("apps/v1", "DaemonSet", plan, workload).with("spec", spec)
}

/// A Job cannot be changed, only recreated, so its name contains a digest of its template. A finished Job is kept: if it were
/// deleted, the manifests would differ from the cluster, and the Job would run again.
fn job(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    let template = template.node();
    let digest = digest(template.to_yaml().as_bytes());
    let name = format!("{}-{}", workload.name, &digest[..8]);
    let spec = map([
        // The wait between retries doubles, up to six minutes: the members that it works on may take long to start.
        ("backoffLimit", Node::Int(20)),
        ("template", template),
    ]);
    named_of_group("batch/v1", "Job", plan, workload, &name).with("spec", spec)
}

/// How late a run may begin if it could not start on time. After that it is skipped.
const STARTING_DEADLINE: Duration = Duration::minutes(60);

/// The CronJob of a scheduled task. It may be changed: the next run uses the change.
fn cron_job(plan: &Plan, template: &Template<'_>, runs: &TaskRuns) -> Node {
    let schedule = &runs.schedule;
    let workload = template.workload;
    let job = map([
        // A failed run is not retried, because it is unknown how far it came.
        ("backoffLimit", Node::Int(0)),
        ("activeDeadlineSeconds", whole_seconds(runs.timeout)),
        ("template", template.node()),
    ]);
    let labels = map([("labels", labels(plan, workload))]);
    let job = map([("metadata", labels), ("spec", job)]);
    let late = schedule.shortest_pause().min(STARTING_DEADLINE);
    let spec = map([
        ("schedule", Node::str(schedule.cron())),
        ("timeZone", Node::str(schedule.zone())),
        ("concurrencyPolicy", Node::str("Forbid")),
        ("startingDeadlineSeconds", whole_seconds(late)),
        ("successfulJobsHistoryLimit", Node::Int(3)),
        ("failedJobsHistoryLimit", Node::Int(3)),
        ("jobTemplate", job),
    ]);
    of_group("batch/v1", "CronJob", plan, workload).with("spec", spec)
}

/// Allows the eviction of one member at a time. `None` if that would stop the group's work, because its hosts could then never
/// be drained. Also `None` for per-host agents: they stay on a host while it is drained.
pub(super) fn budget(plan: &Plan, workload: &Workload) -> Option<Node> {
    let declared = plan.declared.get(&workload.name)?;
    (declared.spare > 0 && !workload.is_of_hosts()).then(|| {
        let spec = map([("maxUnavailable", 1)])
            // A member that is not ready does not prevent the draining of its host.
            .with("unhealthyPodEvictionPolicy", "AlwaysAllow")
            .with("selector", selector(plan, &workload.name));
        of_group("policy/v1", "PodDisruptionBudget", plan, workload).with("spec", spec)
    })
}
