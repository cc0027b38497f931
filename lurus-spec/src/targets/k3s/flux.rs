//! The manifests in two parts for Flux, which applies claims after StatefulSets: one Kustomization can depend on another.
//!
//! They name files above their own folders. Flux allows that, and the tools that do not allow it apply claims first anyway.

use crate::yaml::{Node, map, seq};

/// The manifests that have to exist before any workload.
const PREREQUISITE_MANIFESTS: [&str; 2] = ["namespace.yaml", "storage.yaml"];

/// The kustomization of each part, by its path.
pub(super) fn part_kustomizations(manifests: &[String]) -> [(&'static str, Node); 2] {
    let (first, rest): (Vec<_>, Vec<_>) =
        (manifests.iter()).partition(|path| PREREQUISITE_MANIFESTS.contains(&path.as_str()));
    let above =
        |paths: Vec<&String>| kustomization(paths.iter().map(|path| format!("../../{path}")));
    [
        ("flux/storage/kustomization.yaml", above(first)),
        ("flux/workloads/kustomization.yaml", above(rest)),
    ]
}

pub(super) fn kustomization(resources: impl IntoIterator<Item = String>) -> Node {
    let version = "kustomize.config.k8s.io/v1beta1";
    map([("apiVersion", version), ("kind", "Kustomization")]).with("resources", seq(resources))
}
