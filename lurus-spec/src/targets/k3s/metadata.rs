//! The names, namespaces, labels and selectors of objects.

use crate::literal::Name;
use crate::plan::{Plan, Workload};
use crate::targets::k3s::address::{namespace, namespace_of};
use crate::yaml::{Node, map};

/// The label that names the pod of a StatefulSet.
pub(super) const POD_NAME_LABEL: &str = "statefulset.kubernetes.io/pod-name";

/// The head of any object.
pub(super) fn object_head(version: &str, kind: &str, metadata: Node) -> Node {
    map([("apiVersion", version), ("kind", kind)]).with("metadata", metadata)
}

/// The head of an object in the cluster's namespace that belongs to no group.
pub(super) fn object(version: &str, kind: &str, plan: &Plan, name: &str) -> Node {
    let metadata = map([("name", name), ("namespace", &namespace(plan.identity()))]);
    object_head(version, kind, metadata)
}

/// The head of the object that has the name of its group.
pub(super) fn group_head(version: &str, kind: &str, plan: &Plan, workload: &Workload) -> Node {
    named_group_head(version, kind, plan, workload, workload.name.as_str())
}

/// The head of an object of a group.
pub(super) fn named_group_head(
    version: &str,
    kind: &str,
    plan: &Plan,
    workload: &Workload,
    name: &str,
) -> Node {
    let space = namespace_of(plan.identity(), workload);
    head_in_namespace(version, kind, &space, plan, workload, name)
}

/// The head of an object of a group in the given namespace.
pub(super) fn head_in_namespace(
    version: &str,
    kind: &str,
    space: &str,
    plan: &Plan,
    workload: &Workload,
    name: &str,
) -> Node {
    let metadata =
        map([("name", name), ("namespace", space)]).with("labels", labels(plan, workload));
    object_head(version, kind, metadata)
}

pub(super) fn selector(plan: &Plan, group: &Name) -> Node {
    map([("matchLabels", selector_labels(plan, group))])
}

/// The labels that select the pods of a group. Kubernetes does not allow a change of them.
pub(super) fn selector_labels(plan: &Plan, group: &Name) -> Node {
    map([
        ("app.kubernetes.io/name", group.as_str()),
        ("app.kubernetes.io/instance", plan.cluster.as_str()),
    ])
}

pub(super) fn labels(plan: &Plan, workload: &Workload) -> Node {
    selector_labels(plan, &workload.name)
        .with("app.kubernetes.io/component", workload.component.as_str())
        .with("app.kubernetes.io/part-of", workload.stack.as_str())
        .with(
            "app.kubernetes.io/managed-by",
            plan.identity().label_prefix(),
        )
}

/// Sets some of an object's `labels` or `annotations`.
pub(super) fn set_metadata(object: &mut Node, section: &str, values: &[(&str, &str)]) {
    let section = entry(entry(object, "metadata"), section);
    for (key, value) in values {
        *entry(section, key) = Node::str(*value);
    }
}

fn entry<'n>(node: &'n mut Node, key: &str) -> &'n mut Node {
    let Node::Map(entries) = node else {
        unreachable!("objects and their metadata are maps")
    };
    let known = entries.iter().position(|(known, _)| known == key);
    let at = known.unwrap_or_else(|| {
        entries.push((key.to_owned().into(), Node::empty_map()));
        entries.len() - 1
    });
    &mut entries[at].1
}
