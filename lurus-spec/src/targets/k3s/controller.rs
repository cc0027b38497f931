//! The controllers that keep the pods of a group running, and how many pods may be unavailable.
//!
//! In: a workload. Out: its Deployment, StatefulSet, DaemonSet, Job or CronJob, and its PodDisruptionBudget. If the first
//! member of a group has other settings than the rest, the group has two controllers: all pods of one template have equal
//! settings.

use crate::file_tree::digest;
use crate::literal::Duration;
use crate::plan::{Kind, Plan, TaskRuns, Workload};
use crate::targets::k3s::address::{is_deployment, pod_name};
use crate::targets::k3s::deployment::deployment;
use crate::targets::k3s::fields::{int, whole_seconds};
use crate::targets::k3s::metadata::{
    group_head, labels, named_group_head, object_head, selector, selector_labels,
};
use crate::targets::k3s::part::{PART_LABEL, PodSet};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::storage::claim_template_spec;
use crate::yaml::{Node, map, seq};

pub(super) fn controller(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    match (&workload.kind, template.pod_set) {
        (Kind::Task { .. }, _) => job(plan, template),
        (Kind::Scheduled(runs), _) => cron_job(plan, template, runs),
        (Kind::Service, _) if workload.is_per_host() => daemon_set(plan, template),
        (Kind::Service, _) if is_deployment(plan, workload) => deployment(plan, template),
        (Kind::Service, PodSet::First) => first_member_deployment(plan, template),
        (Kind::Service, PodSet::All | PodSet::Others) => stateful_set(plan, template),
    }
}

/// The selector of the pods of one template. Kubernetes does not allow a change of it.
fn template_selector(plan: &Plan, template: &Template<'_>) -> Node {
    let labels = selector_labels(plan, &template.workload.name).with_some(
        plan.identity().kubernetes_label(PART_LABEL),
        template.pod_set.label(),
    );
    map([("matchLabels", labels)])
}

fn stateful_set(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    let claims = workload.volumes.iter().map(|volume| {
        let spec = claim_template_spec(plan, volume);
        object_head("v1", "PersistentVolumeClaim", map([("name", volume.name)])).with("spec", spec)
    });
    let members = template.pod_set.members(workload);
    let first = members.first().map_or(1, |member| member.index);
    let settle_seconds = workload.settle_time.as_secs();
    let spec = map([("serviceName", Node::str(workload.name.as_str()))])
        .with("replicas", int(members.len() as u64))
        .with_some(
            "minReadySeconds",
            (settle_seconds > 0).then(|| int(settle_seconds)),
        )
        // Members are numbered from 1, as in the description.
        .with("ordinals", map([("start", first)]))
        // Members do not wait for each other to be ready: a quorum needs most of them running.
        .with("podManagementPolicy", "Parallel")
        .with("selector", template_selector(plan, template))
        .with("template", template.node())
        .with_non_empty("volumeClaimTemplates", seq(claims));
    group_head("apps/v1", "StatefulSet", plan, workload).with("spec", spec)
}

/// A Deployment for the first member of a group. Its pod is named as a StatefulSet would name it, so that others find it. A
/// second StatefulSet would need another name, and its pod could not have the member's name.
fn first_member_deployment(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    let name = template.pod_set.members(workload).first();
    let name = name.map_or_default(|member| pod_name(workload, member));
    let spec = map([("replicas", Node::Int(1))])
        // `Recreate` stops the old pod before the new one starts: two must never run at the same time.
        .with("strategy", map([("type", "Recreate")]))
        .with("selector", template_selector(plan, template))
        .with("template", template.node());
    named_group_head("apps/v1", "Deployment", plan, workload, &name).with("spec", spec)
}

fn daemon_set(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    let spec =
        map([("selector", template_selector(plan, template))]).with("template", template.node());
    group_head("apps/v1", "DaemonSet", plan, workload).with("spec", spec)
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
    named_group_head("batch/v1", "Job", plan, workload, &name).with("spec", spec)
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
    group_head("batch/v1", "CronJob", plan, workload).with("spec", spec)
}

/// Allows the eviction of one member at a time. `None` if that would stop the group's work, because its hosts could then never
/// be drained. Also `None` for per-host agents: they stay on a host while it is drained.
pub(super) fn disruption_budget(plan: &Plan, workload: &Workload) -> Option<Node> {
    let declared = plan.declared_groups.get(&workload.name)?;
    (declared.tolerated_failures > 0 && !workload.is_per_host()).then(|| {
        let spec = map([("maxUnavailable", 1)])
            // A member that is not ready does not prevent the draining of its host.
            .with("unhealthyPodEvictionPolicy", "AlwaysAllow")
            .with("selector", selector(plan, &workload.name));
        group_head("policy/v1", "PodDisruptionBudget", plan, workload).with("spec", spec)
    })
}
