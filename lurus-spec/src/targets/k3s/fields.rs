//! Fields and values that pods share with other objects.

use std::collections::BTreeSet;

use crate::literal::{Duration, Name, Size};
use crate::plan::{MemberPort, PortName, Workload};
use crate::targets::numbers::format_byte_size;
use crate::yaml::{Node, map, seq};

/// The Secret with the values of all secrets.
pub(super) const SECRETS: &str = "variables";

/// The name of the Secret with a certificate that the operator provides.
pub(super) fn certificate_secret_name(name: &Name) -> String {
    format!("certificate-{name}")
}

/// The share of a processor that a member has when its host is busy. Kubernetes places no pod on a host whose processors are
/// promised already, so the numbers are small: what counts is their proportion.
pub(super) const CPU_REQUEST: &str = "10m";

/// What a container gets: all of its memory, and at least this share of a processor.
pub(super) fn resources(memory: Size, processor: &str) -> Node {
    let memory = bytes(memory);
    let requests = map([("cpu", processor), ("memory", memory.as_str())]);
    map([
        ("requests", requests),
        ("limits", map([("memory", memory)])),
    ])
}

/// The rights of a container, as the namespace demands them.
pub(super) fn restricted_security_context(
    read_only: bool,
    added: impl IntoIterator<Item = &'static str>,
) -> Node {
    map([
        ("allowPrivilegeEscalation", Node::Bool(false)),
        ("readOnlyRootFilesystem", Node::Bool(read_only)),
        (
            "capabilities",
            map([("drop", seq(["ALL"]))]).with_non_empty("add", seq(added)),
        ),
    ])
}

/// The label of the pod of a member that no StatefulSet names.
pub(super) const MEMBER_LABEL: &str = "member";

/// The field of a pod that names its host.
pub(super) const HOST_FIELD: &str = "spec.nodeName";

/// The label that names the host of a node.
pub(super) const HOST_LABEL: &str = "kubernetes.io/hostname";

/// The label that names the zone of a node.
pub(super) const ZONE_LABEL: &str = "topology.kubernetes.io/zone";

/// The name of the UDP port that belongs to a TCP port.
pub(super) fn udp_port_name(port: &str) -> String {
    format!("{port}-udp")
}

/// The ports of each pod of a workload, with their names and with the protocol where it is not TCP.
pub(super) fn pod_ports(
    workload: &Workload,
) -> impl Iterator<Item = (&MemberPort, String, Option<&'static str>)> {
    let first = workload.members.first().into_iter();
    first.flat_map(|member| &member.ports).flat_map(|port| {
        let udp = port.has_udp.then(|| udp_port_name(&port.name));
        let udp = udp.map(|name| (port, name, Some("UDP")));
        [(port, port.name.to_string(), None)].into_iter().chain(udp)
    })
}

/// The user and the group that a workload runs as, if their numbers are known.
pub(super) fn run_as_ids(workload: &Workload) -> Option<(u32, u32)> {
    let written = workload.user.as_ref().and_then(|user| {
        let (user, group) = user.split_once(':').unwrap_or((user, user));
        Some((user.parse().ok()?, group.parse().ok()?))
    });
    written.or(workload.unprivileged_user)
}

/// A node selector of these hosts.
pub(super) fn host_selector<'h>(hosts: impl IntoIterator<Item = &'h str>) -> Node {
    let hosts = map([("key", HOST_LABEL), ("operator", "In")]).with("values", seq(hosts));
    let hosts = map([("matchExpressions", seq([hosts]))]);
    map([("nodeSelectorTerms", seq([hosts]))])
}

pub(super) fn int(number: u64) -> Node {
    Node::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

/// Seconds, rounded up.
pub(super) fn whole_seconds(duration: Duration) -> Node {
    int(duration.as_millis().div_ceil(1000))
}

/// A size as Kubernetes reads it.
pub(super) fn bytes(size: Size) -> String {
    format_byte_size(size, ["Gi", "Mi", "Ki", ""])
}

/// The ports that a Service of a group has: all, or only these.
pub(super) fn service_ports(workload: &Workload, wanted: Option<&BTreeSet<&PortName>>) -> Node {
    let is_wanted = |name: &PortName| wanted.is_none_or(|names| names.contains(name));
    let sockets = pod_ports(workload).filter(|(port, ..)| is_wanted(&port.name));
    seq(sockets.map(|(port, name, protocol)| {
        map([("name", name.as_str())])
            .with("port", port.port)
            .with("targetPort", name)
            .with_some("protocol", protocol)
    }))
}
