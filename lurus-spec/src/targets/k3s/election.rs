//! Members that elect a leader with Kubernetes objects, and Services that route to the member with a role.
//!
//! In: the roles and the election of a workload. Out: the election settings of such members, their Services, and exactly the
//! rights that an election needs. The lock is an object of kind Endpoints. The member that holds it writes its own address into
//! it, so clients are routed away from a lost member in the same step in which another takes its place. Such an object exists only
//! as long as a Service has the same name.

use crate::model::Identity;
use crate::plan::{Election, Elections, Member, Plan, Role, RoleHolder, Workload};
use crate::targets::k3s::address::{namespace, pod_name, role_service};
use crate::targets::k3s::metadata::{
    POD_NAME_LABEL, group_head, head_in_namespace, named_group_head, selector_labels,
};
use crate::yaml::{Node, map, seq};

/// The label by which members of one election find each other.
pub(super) const SCOPE_LABEL: &str = "scope";

/// The label with the current role of a member.
pub(super) const ROLE_LABEL: &str = "role";

const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";

/// The namespace in which Kubernetes keeps the addresses of its own API, in the object [`API`].
const API_NAMESPACE: &str = "default";
const API: &str = "kubernetes";

/// The settings that tell members where their election takes place.
pub(super) fn election_settings(identity: Identity<'_>) -> Elections {
    Elections {
        store: API,
        namespace: namespace(identity),
        scope_label: identity.kubernetes_label(SCOPE_LABEL),
        role_label: identity.kubernetes_label(ROLE_LABEL),
        labels: vec![(INSTANCE_LABEL, identity.cluster.to_string())],
    }
}

/// The names of all Services of the roles and the election of a workload.
pub(super) fn service_names(workload: &Workload) -> Vec<String> {
    let roles = workload.roles.iter();
    let records = workload.election.iter().flat_map(|election| {
        // The lock needs its Service even if no role follows the lock.
        let led = workload
            .roles
            .iter()
            .any(|role| role.holder == RoleHolder::Lock(election.lock.clone()));
        let lock = (!led).then_some(&election.lock);
        election.records.iter().chain(lock)
    });
    roles
        .map(|role| role_service(&workload.name, role))
        .chain(records.cloned())
        .collect()
}

/// The Services of the roles and the election of a workload.
pub(super) fn services(plan: &Plan, workload: &Workload) -> Vec<Node> {
    let roles = workload.roles.iter();
    let mut specs: Vec<(String, Node)> = roles
        .map(|role| {
            (
                role_service(&workload.name, role),
                role_service_spec(plan, workload, role),
            )
        })
        .collect();
    for name in service_names(workload) {
        if !specs.iter().any(|(known, _)| *known == name) {
            specs.push((name, map([("clusterIP", "None")])));
        }
    }
    let service = |(name, spec): (String, Node)| {
        named_group_head("v1", "Service", plan, workload, &name).with("spec", spec)
    };
    specs.into_iter().map(service).collect()
}

/// The ports of a role's Service, and the selector of its pods.
fn role_service_spec(plan: &Plan, workload: &Workload, role: &Role) -> Node {
    let first = workload.members.first();
    let number = first.and_then(|member| member.port(&role.port));
    let number = number.map_or(Node::Null, Node::from);
    let ports = |target: Node| {
        let port = map([("name", role.port.as_ref())]).with("port", number.clone());
        seq([port.with("targetPort", target)])
    };
    let members = selector_labels(plan, &workload.name);
    let selector = match &role.holder {
        // No selector: the member that holds the lock writes its own address.
        RoleHolder::Lock(_) => return map([("ports", ports(number.clone()))]),
        RoleHolder::Fixed(name) => {
            let holder = workload.members.iter().find(|member| &member.name == name);
            members.with_some(
                POD_NAME_LABEL,
                holder.map(|member| pod_name(workload, member)),
            )
        }
        RoleHolder::Followers(word) => {
            members.with(plan.identity().kubernetes_label(ROLE_LABEL), *word)
        }
        RoleHolder::All => members,
    };
    let target = Node::str(role.port.as_ref());
    map([("selector", selector)]).with("ports", ports(target))
}

/// The labels that members of an election carry besides those of their group.
pub(super) fn election_labels(
    identity: Identity<'_>,
    election: &Election,
) -> impl Iterator<Item = (String, String)> {
    let extra_labels = election.labels.iter();
    std::iter::once((
        identity.kubernetes_label(SCOPE_LABEL),
        election.scope.clone(),
    ))
    .chain(extra_labels.map(|(key, value)| ((*key).to_owned(), value.clone())))
}

/// The rights of the members of an election: to see each other and the objects of the election, to change these objects, and to
/// label their own pods. They may also read the addresses of the API, so that they know all of its servers when one is lost.
pub(super) fn rbac(plan: &Plan, workload: &Workload, election: &Election) -> Vec<Node> {
    let space = namespace(plan.identity());
    let rule = |resource: &str, names: Vec<String>, verbs: &[&str]| {
        map([("apiGroups", seq([""])), ("resources", seq([resource]))])
            .with_non_empty("resourceNames", seq(names))
            .with("verbs", seq(verbs.iter().copied()))
    };
    let election_objects = std::iter::once(&election.lock).chain(&election.records);
    let election_objects: Vec<String> = election_objects.cloned().collect();
    let pods = workload.members.iter();
    let pods: Vec<String> = pods
        .map(|member: &Member| pod_name(workload, member))
        .collect();
    let other_workload = seq([
        // Kubernetes cannot limit `create`, `list` and `watch` to objects with certain names.
        rule("endpoints", Vec::new(), &["create", "list", "watch"]),
        rule("endpoints", election_objects, &["get", "patch"]),
        rule("pods", Vec::new(), &["list", "watch"]),
        rule("pods", pods, &["patch"]),
    ]);
    let api = seq([rule("endpoints", vec![API.to_owned()], &["get"])]);
    let group = workload.name.as_str();
    let qualified_name = format!("{space}-{group}");
    let version = "rbac.authorization.k8s.io/v1";
    let bound = |object: Node, role: &str| {
        let role =
            map([("apiGroup", "rbac.authorization.k8s.io"), ("kind", "Role")]).with("name", role);
        let account =
            map([("kind", "ServiceAccount"), ("name", group)]).with("namespace", space.as_str());
        object
            .with("roleRef", role)
            .with("subjects", seq([account]))
    };
    let beside_api = |kind: &str| {
        head_in_namespace(
            version,
            kind,
            API_NAMESPACE,
            plan,
            workload,
            &qualified_name,
        )
    };
    let binding = group_head(version, "RoleBinding", plan, workload);
    vec![
        group_head(version, "Role", plan, workload).with("rules", other_workload),
        bound(binding, group),
        beside_api("Role").with("rules", api),
        bound(beside_api("RoleBinding"), &qualified_name),
    ]
}
