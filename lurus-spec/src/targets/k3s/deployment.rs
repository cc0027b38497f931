//! Applications without state, as Deployments. A StatefulSet would wait for the pod of a lost node before it goes on with a release.
//!
//! Their pods have generated names. For commands, the member `web-1` is the oldest pod, and `web-2` the next.

use serde_json::Value;

use crate::plan::Plan;
use crate::targets::k3s::address::{is_deployment, pod_name};
use crate::targets::k3s::fields::{MEMBER_LABEL, int};
use crate::targets::k3s::host_reserves;
use crate::targets::k3s::metadata::{group_head, selector};
use crate::targets::k3s::pod::Template;
use crate::yaml::{Node, map};

pub(super) fn deployment(plan: &Plan, template: &Template<'_>) -> Node {
    let workload = template.workload;
    // On full hosts, an old pod has to make room.
    let unavailable = u64::from(!host_reserves::can_fit_extra_pod(plan, workload));
    let pace = map([("maxSurge", int(1)), ("maxUnavailable", int(unavailable))]);
    // The first new pod also waits for the migrations.
    let awaited = plan
        .migrations()
        .filter(|(migrating_workload, _)| workload.awaits_migration_of(migrating_workload));
    let migrations: u64 = awaited.map(|(_, migration)| migration.seconds()).sum();
    let start = workload.start_timeout.map_or(0, |time| time.as_secs());
    let spec = map([("replicas", int(workload.members.len() as u64))])
        .with("progressDeadlineSeconds", int(start.max(900) + migrations))
        .with(
            "strategy",
            map([("type", "RollingUpdate")]).with("rollingUpdate", pace),
        )
        .with("selector", selector(plan, &workload.name))
        .with("template", template.node());
    group_head("apps/v1", "Deployment", plan, workload).with("spec", spec)
}

/// Labels the listed pods of Deployments with their members, in the order in which `instance.sh` counts them.
pub fn number_pods(plan: &Plan, listed: &mut [Value]) {
    let label = plan.identity().kubernetes_label(MEMBER_LABEL);
    for group in plan
        .workloads
        .iter()
        .filter(|workload| is_deployment(plan, workload))
    {
        let mut pods = Vec::from_iter(listed.iter_mut().filter(|object| {
            object["kind"] == "Pod"
                && object["metadata"]["labels"]["app.kubernetes.io/name"] == group.name.as_str()
                && object["metadata"]["deletionTimestamp"].is_null()
                && !matches!(
                    object["status"]["phase"].as_str(),
                    Some("Failed" | "Succeeded")
                )
        }));
        pods.sort_by_cached_key(|workload| {
            ["creationTimestamp", "name"].map(|key| workload["metadata"][key].to_string())
        });
        for (workload, member) in pods.into_iter().zip(&group.members) {
            workload["metadata"]["labels"][&label] = pod_name(group, member).into();
        }
    }
}
