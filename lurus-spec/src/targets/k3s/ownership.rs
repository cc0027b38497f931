//! The labels by which tools find and prune the objects of a cluster, and the annotations that keep them from pruning data.

use serde_json::json;

use crate::plan::Plan;
use crate::targets::k3s::address::{host_namespace, namespace};
use crate::targets::k3s::metadata::set_metadata;
use crate::targets::k3s::{middleware, state};
use crate::targets::migration::MIGRATION;
use crate::template;
use crate::yaml::Node;

/// The kinds whose deletion takes data, or the way to it.
const DATA_KINDS: [&str; 4] = [
    "Namespace",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "StorageClass",
];

pub(super) const NEVER_PRUNED: [(&str, &str); 3] = [
    // Otherwise the application is out of sync for as long as the object stays.
    ("argocd.argoproj.io/compare-options", "IgnoreExtraneous"),
    (
        "argocd.argoproj.io/sync-options",
        "Prune=false,Delete=false",
    ),
    ("kustomize.toolkit.fluxcd.io/prune", "disabled"),
];

pub(super) const PRUNE: &str = "prune.sh";

fn labels(plan: &Plan) -> [(&str, &str); 2] {
    [
        ("app.kubernetes.io/instance", plan.cluster.as_str()),
        (
            "app.kubernetes.io/managed-by",
            plan.identity().label_prefix(),
        ),
    ]
}

pub(super) fn prune_script(plan: &Plan) -> String {
    let selector = labels(plan).map(|(key, value)| format!("{key}={value}"));
    let namespaces = [namespace(plan.identity()), host_namespace(plan.identity())];
    let values = json!({
        "kinds": state::KINDS,
        "edge_kinds": middleware::KINDS,
        "spaces": namespaces.join(" "),
        "selector": selector.join(","),
        "migration": plan.identity().kubernetes_label(MIGRATION),
    });
    template::render(PRUNE, include_str!("prune.sh.hbs"), &values)
}

pub(super) fn add_ownership_labels(plan: &Plan, object: &mut Node) {
    set_metadata(object, "labels", &labels(plan));
    if matches!(object.get("kind"), Some(Node::Str(kind)) if DATA_KINDS.contains(&kind.as_str())) {
        set_metadata(object, "annotations", &NEVER_PRUNED);
    }
}
