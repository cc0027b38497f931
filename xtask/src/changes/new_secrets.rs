//! The Secrets that changed manifests need for the first time. No manifest has them, so somebody has to apply them before the merge.

use std::collections::BTreeSet;

use lurus_spec::targets::k3s::parse_objects;
use serde_json::Value;

use crate::repo::sync::{Comparison, FileDiff};

/// A line about a cluster that has run on Kubernetes; `None` if it needs nothing new.
pub(super) fn new_secrets_line(
    cluster: &str,
    diffs: &[&FileDiff],
    comparison: &Comparison,
) -> Option<String> {
    let folder = format!("{cluster}/k3s/");
    let mut new = BTreeSet::new();
    for diff in diffs {
        let path = diff.path.as_str();
        if path.starts_with(&folder) && path.ends_with(".yaml") {
            new.extend(
                &used_secrets(diff.after.as_deref()) - &used_secrets(diff.before.as_deref()),
            );
        }
    }
    let earlier = comparison.old_text(&format!("{folder}kustomization.yaml"))?;
    for path in earlier.lines().filter_map(|line| line.strip_prefix("  - ")) {
        if !new.is_empty() && !path.starts_with("configmaps/") {
            new = &new - &used_secrets(comparison.old_text(&format!("{folder}{path}")).as_deref());
        }
    }
    (!new.is_empty()).then(|| {
        format!(
            "{cluster}: {}. Pods wait until the output of `cargo xtask secrets {cluster} --yaml` is applied; `rollout` does that itself",
            Vec::from_iter(new).join(", ")
        )
    })
}

/// The Secrets that the pods of a manifest mount or pull with, and the keys that they read.
fn used_secrets(manifest: Option<&str>) -> BTreeSet<String> {
    let objects = manifest.and_then(|text| parse_objects(text).ok().flatten());
    let objects = objects.unwrap_or_default();
    let (mut found, mut left) = (BTreeSet::new(), Vec::from_iter(objects.values()));
    while let Some(value) = left.pop() {
        let names = [
            &value["secret"]["secretName"],
            &value["secretKeyRef"]["key"],
            &value["imagePullSecrets"][0]["name"],
        ];
        found.extend(
            names
                .into_iter()
                .filter_map(Value::as_str)
                .map(str::to_owned),
        );
        left.extend(value.as_array().into_iter().flatten());
        left.extend(value.as_object().into_iter().flat_map(|map| map.values()));
    }
    found
}
