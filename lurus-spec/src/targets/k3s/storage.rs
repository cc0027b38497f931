//! Volumes: directories of hosts, each reserved for one member.
//!
//! In: the volumes of a plan. Out: a storage class, and for each volume a PersistentVolume on the host that the description
//! names, which only the claim of its member can have. So a member with data always runs where its data is, which is also the
//! host that the checks of failures assume. With `.storage_class(…)` there are only claims, which name that host to the provisioner.
//!
//! A StatefulSet's claim template cannot change, and names no node. So with a storage class, an admission policy refuses the claims that
//! a StatefulSet makes from its template, and Flux gets the manifests in two parts (`flux.rs`).

use crate::literal::{Name, Size};
use crate::plan::{Kind, Member, Plan, Volume, Workload};
use crate::targets::k3s::address::{configured_storage_class, namespace, pod_name};
use crate::targets::k3s::fields::{bytes, host_selector};
use crate::targets::k3s::metadata::object_head;
use crate::yaml::{Node, map, seq};

/// The annotation that tells a provisioner for which node to create a volume.
pub(super) const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// The class of K3S. It ignores the size of a claim, and refuses a change of it.
const LOCAL_PATH_CLASS: &str = "local-path";

/// The size of a claim whose size cannot change, and has no effect.
const NOMINAL_SIZE: Size = Size::gib(1);

fn class(plan: &Plan) -> String {
    configured_storage_class(plan).map_or_else(|| namespace(plan.identity()), Name::to_string)
}

/// The `spec` of a StatefulSet's claim template, which cannot change. With a storage class, [`admission_policy`] refuses its claims.
pub(super) fn claim_template_spec(plan: &Plan, volume: &Volume) -> Node {
    claim_spec(
        plan,
        configured_storage_class(plan).map_or(volume.size, |_| NOMINAL_SIZE),
    )
}

/// It includes the defaults that the API server would add, so that a comparison finds no difference.
fn claim_spec(plan: &Plan, size: Size) -> Node {
    let storage = map([("storage", bytes(size))]);
    map([("accessModes", seq(["ReadWriteOnce"]))])
        .with("storageClassName", class(plan))
        .with("volumeMode", "Filesystem")
        .with("resources", map([("requests", storage)]))
}

fn claim(plan: &Plan, workload: &Workload, member: &Member, volume: &Volume) -> Node {
    let metadata = map([(
        "name",
        format!("{}-{}", volume.name, pod_name(workload, member)),
    )])
    .with("namespace", namespace(plan.identity()))
    .with("annotations", map([(SELECTED_NODE, member.host.as_str())]))
    // A class usually deletes the data with its claim, and `kubectl apply --prune` honours no annotation.
    .with(
        "finalizers",
        seq([plan.identity().kubernetes_label("keep-data")]),
    );
    let size = if class(plan) == LOCAL_PATH_CLASS {
        NOMINAL_SIZE
    } else {
        volume.size
    };
    object_head("v1", "PersistentVolumeClaim", metadata).with("spec", claim_spec(plan, size))
}

/// The policy that keeps a StatefulSet from making a missing claim from its template, which has neither the size nor the node. The pod
/// then waits for the described claim, whichever is applied first.
fn admission_policy(plan: &Plan) -> [Node; 2] {
    let (version, space) = (
        "admissionregistration.k8s.io/v1",
        namespace(plan.identity()),
    );
    let name = format!("{space}.claims");
    let rule = map([
        ("apiGroups", ""),
        ("apiVersions", "v1"),
        ("operations", "CREATE"),
        ("resources", "persistentvolumeclaims"),
    ]
    .map(|(key, one)| (key, seq([one]))))
    .with("scope", "Namespaced");
    let labelled = |key: &'static str, value: &str| map([("matchLabels", map([(key, value)]))]);
    let claims = map([("matchPolicy", "Equivalent")])
        .with(
            "namespaceSelector",
            labelled("kubernetes.io/metadata.name", &space),
        )
        .with(
            "objectSelector",
            labelled("app.kubernetes.io/instance", plan.cluster.as_str()),
        )
        .with("resourceRules", seq([rule]));
    // `prune.sh` leaves this policy, so it ignores the classes of later descriptions.
    let expression = format!(
        "object.spec.?storageClassName.orValue('') != '{}' || object.metadata.?annotations['{SELECTED_NODE}'].hasValue()",
        class(plan)
    );
    let message = format!(
        "this claim names no node: apply generated/{}/k3s/storage.yaml",
        plan.folder
    );
    let check = map([("expression", expression), ("message", message)]);
    let policy = map([("failurePolicy", "Fail")])
        .with("matchConstraints", claims)
        .with("validations", seq([check]));
    let binding = map([("policyName", name.as_str())]).with("validationActions", seq(["Deny"]));
    [
        ("ValidatingAdmissionPolicy", policy),
        ("ValidatingAdmissionPolicyBinding", binding),
    ]
    .map(|(kind, spec)| {
        object_head(version, kind, map([("name", name.as_str())])).with("spec", spec)
    })
}

/// The directory on each host in which every volume has its folder.
pub(super) fn volumes_root(plan: &Plan) -> String {
    format!(
        "/var/lib/{}/{}",
        plan.identity().label_prefix(),
        plan.cluster
    )
}

/// The folder of a volume on the host of its member.
pub(super) fn folder(plan: &Plan, member: &Member, volume: &Volume) -> String {
    format!(
        "{}/{}",
        volumes_root(plan),
        Workload::volume(member, volume)
    )
}

/// Every volume of a plan, with its member.
pub(super) fn all_volumes(plan: &Plan) -> impl Iterator<Item = (&Workload, &Member, &Volume)> {
    let workloads = plan.workloads.iter();
    let services = workloads.filter(|workload| workload.kind == Kind::Service);
    services.flat_map(|workload| {
        workload.members.iter().flat_map(move |member| {
            let volumes = workload.volumes.iter();
            volumes.map(move |volume| (workload, member, volume))
        })
    })
}

/// The claims and their policy, or the storage class and the volumes; empty if no member has data.
pub(super) fn objects(plan: &Plan) -> Vec<Node> {
    if configured_storage_class(plan).is_some() {
        let claims = all_volumes(plan)
            .map(|(workload, member, volume)| claim(plan, workload, member, volume));
        let policy = all_volumes(plan).next().map(|_| admission_policy(plan));
        return policy.into_iter().flatten().chain(claims).collect();
    }
    let volumes: Vec<Node> = all_volumes(plan)
        .map(|(workload, member, volume)| persistent_volume(plan, workload, member, volume))
        .collect();
    if volumes.is_empty() {
        return volumes;
    }
    let name = map([("name", class(plan))]);
    let class = object_head("storage.k8s.io/v1", "StorageClass", name)
        .with("provisioner", "kubernetes.io/no-provisioner")
        .with("reclaimPolicy", "Retain")
        .with("volumeBindingMode", "WaitForFirstConsumer");
    std::iter::once(class).chain(volumes).collect()
}

fn persistent_volume(plan: &Plan, workload: &Workload, member: &Member, volume: &Volume) -> Node {
    let name = format!("{}-{}", class(plan), Workload::volume(member, volume));
    let claim = format!("{}-{}", volume.name, pod_name(workload, member));
    let claim = map([("apiVersion", "v1"), ("kind", "PersistentVolumeClaim")])
        .with("namespace", namespace(plan.identity()))
        .with("name", claim);
    let host_terms = host_selector([member.host.as_str()]);
    let spec = map([("capacity", map([("storage", bytes(volume.size))]))])
        .with("accessModes", seq(["ReadWriteOnce"]))
        .with("persistentVolumeReclaimPolicy", "Retain")
        .with("storageClassName", class(plan))
        .with("claimRef", claim)
        .with("local", map([("path", folder(plan, member, volume))]))
        .with("nodeAffinity", map([("required", host_terms)]));
    object_head("v1", "PersistentVolume", map([("name", name)])).with("spec", spec)
}
