//! The script with which an operator stops one member of a StatefulSet, or runs something in its place.
//!
//! In: a plan. Out: the script, and the lines that call it. Kubernetes itself has no such actions: it replaces each pod that ends.

use serde::Serialize;

use crate::plan::Plan;
use crate::targets::k3s::address::{self, is_deployment, namespace};
use crate::targets::k3s::storage;
use crate::targets::k3s::symbols::POD_NAME_VARIABLE;
use crate::targets::shell;
use crate::template;

/// Its path in the folder of the target.
pub(super) const PATH: &str = "member.sh";

/// What tells Kubernetes that a host is off, so that it gives up the pods there.
pub(super) const OUT_OF_SERVICE_TAINT: &str = "node.kubernetes.io/out-of-service:NoExecute";

/// The script for the pods of Deployments.
pub(super) const INSTANCE_SCRIPT: &str = "instance.sh";

pub(super) const TEMPLATE: &str = include_str!("member.sh.hbs");

/// Values for `member.sh.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Script {
    space: String,
    /// The directory on each host in which every volume has its folder.
    folder: String,
    /// What tells Kubernetes that a host is off.
    taint: &'static str,
    /// What keeps a pod that has ended.
    mark: String,
    /// The variable with the name of the member.
    variable: String,
    /// The image that empties the volumes of a storage class; empty if they are folders of hosts.
    eraser: String,
}

/// The scripts that a plan needs, by their paths.
pub(super) fn scripts(plan: &Plan) -> Vec<(&'static str, String)> {
    let identity = plan.identity();
    let script = Script {
        space: namespace(identity),
        folder: storage::volumes_root(plan),
        taint: OUT_OF_SERVICE_TAINT,
        mark: identity.kubernetes_label("stopped"),
        variable: format!("{}{POD_NAME_VARIABLE}", identity.reserved_env_prefix()),
        eraser: address::configured_storage_class(plan)
            .map_or_default(|_| super::task_wrapper::shell_image(plan).to_string()),
    };
    let mut templates = vec![(PATH, TEMPLATE)];
    if plan
        .workloads
        .iter()
        .any(|workload| is_deployment(plan, workload))
    {
        templates.push((INSTANCE_SCRIPT, include_str!("instance.sh.hbs")));
    }
    let scripts = templates.into_iter();
    scripts
        .map(|(path, text)| (path, template::render(path, text, &script)))
        .collect()
}

/// The line that does this to a pod.
pub(super) fn pod_command(plan: &Plan, action: &str, pod: &str, args: &[String]) -> String {
    line(plan, PATH, action, pod, args)
}

/// The same for a member of a Deployment.
pub(super) fn instance_command(plan: &Plan, action: &str, member: &str, args: &[String]) -> String {
    line(plan, INSTANCE_SCRIPT, action, member, args)
}

fn line(plan: &Plan, path: &str, action: &str, pod: &str, args: &[String]) -> String {
    let script = format!("generated/{}/k3s/{path}", plan.folder);
    let call = ["sh", &script, action, pod].into_iter();
    shell::line(call.chain(args.iter().map(String::as_str)))
}
