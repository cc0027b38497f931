//! The ports and the memory that K3S leaves free on a host.
//!
//! In: a plan. Out: the memory that the kubelet reserves on a host, and findings if members need ports or memory that are not
//! free.

use crate::component::{Check, Rule};
use crate::literal::{HostName, Port, Size};
use crate::model::Host;
use crate::plan::{Plan, Platform as _, Workload};
use crate::report::Report;
use crate::targets::k3s::K3s;
use crate::targets::k3s::fields::bytes;
use crate::targets::k3s::topology::{API_PORT, DATASTORE_PORTS, KUBELET_PORT, Nodes};

pub(super) const PORTS_RULE: Rule = Rule {
    code: "L0940",
    ensures: "Ensure members that use their host's network do not listen on a port of K3S.",
    explain: "\
Pods have their own addresses, and may use any port. Per-host agents, such as an exporter of host metrics, use the network of
their host, as K3S does. K3S listens on 6443, 2379 and 2380 on servers. On every host it listens on 10250, and on some ports
between 6444 and 10259 of the loopback interface. If two programs want the same port, the second one to start exits at once.

Set another port on the component.",
    source: "https://docs.k3s.io/installation/requirements: inbound rules; kubelet, kube-proxy, kube-controller-manager and \
             kube-scheduler: their ports",
    check: Check::Planned(check_ports),
};

pub(super) const MEMORY_RULE: Rule = Rule {
    code: "L0941",
    ensures: "Ensure each host has enough memory for the limits of its members, for K3S and for the system.",
    explain: "\
Kubernetes puts a pod on a host only if its memory fits into the part that is free for pods, which is less than the host has. K3S
itself needs 2 GiB on a server, including the store of the cluster, and 512 MiB on an agent. The system needs a tenth of the
host's memory, and at least 1 GiB. Each pod requests as much memory as its limit, so that no pod is killed because of a
neighbour. A pod that fits on no host waits forever.

Lower a limit with `.memory(…)`, move a component to another host, or write the larger memory of the host in `spec/*.toml`.",
    source: "https://docs.k3s.io/reference/resource-profiling; Kubernetes: reserve compute resources for system daemons",
    check: Check::Planned(check_memory),
};

/// The memory that K3S needs on a server, including the store of the cluster.
const SERVER_MEMORY: Size = Size::gib(2);
/// The memory that K3S needs on an agent.
const AGENT_MEMORY: Size = Size::mib(512);

/// Ports of K3S and of the parts of Kubernetes in it, on servers or agents.
const K3S_PORTS: [Port; 12] = [
    DATASTORE_PORTS[0],
    DATASTORE_PORTS[1],
    // The metrics of the store that the servers share.
    Port::constant(2381),
    API_PORT,
    Port::constant(6444),
    Port::constant(10248),
    Port::constant(10249),
    KUBELET_PORT,
    Port::constant(10256),
    Port::constant(10257),
    Port::constant(10258),
    Port::constant(10259),
];

/// The memory that the kubelet reserves on its host. The kernel has taken its part of the system's memory before the kubelet
/// counts.
pub(super) fn kubelet_reserved(nodes: &Nodes<'_>, host: &Host) -> [String; 2] {
    let system = Size::mib(host.system_memory().bytes() / 2 / Size::mib(1).bytes());
    [
        format!("kube-reserved=memory={}", bytes(k3s_memory(nodes, host))),
        format!("system-reserved=memory={}", bytes(system)),
    ]
}

/// The memory that K3S needs on a host.
fn k3s_memory(nodes: &Nodes<'_>, host: &Host) -> Size {
    if nodes.is_server(host) {
        SERVER_MEMORY
    } else {
        AGENT_MEMORY
    }
}

fn check_ports(plan: &Plan, report: &mut Report) {
    let target = K3s.name();
    for workload in plan.workloads.iter().filter(|group| group.is_per_host()) {
        // All of its members listen on the same ports.
        let first = workload.members.iter().take(1);
        let ports = first.flat_map(|first| &first.ports);
        for port in ports.filter(|port| K3S_PORTS.contains(&port.port)) {
            let (name, number) = (&workload.name, port.port);
            let title = format!("`{name}` listens on port {number}, which `{target}` uses itself");
            let at = format!("port `{}` is on the network of its hosts", port.name);
            let finding = PORTS_RULE.error(title).primary(port.origin.clone(), at);
            report.push(finding.help("set another port on the component"));
        }
    }
}

/// The sum of the memory limits of a host's members.
fn total_memory_limits(plan: &Plan, host: &HostName) -> Size {
    let members = plan.members().filter(|(_, member)| member.host == *host);
    members.fold(Size::of_bytes(0), |sum, (workload, _)| {
        sum.saturating_add(workload.resources.memory)
    })
}

/// Whether each host of a group has the memory for one more of its pods.
pub(super) fn can_fit_extra_pod(plan: &Plan, workload: &Workload) -> bool {
    let Some(nodes) = Nodes::of(plan) else {
        return false;
    };
    let has_member = |host: &Host| workload.members.iter().any(|one| one.host == host.name);
    let mut hosts = nodes.all().filter(|(host, _)| has_member(host));
    hosts.all(|(host, _)| {
        let used_memory = total_memory_limits(plan, &host.name)
            .saturating_add(k3s_memory(&nodes, host))
            .saturating_add(host.system_memory());
        used_memory.saturating_add(workload.resources.memory) <= host.memory
    })
}

fn check_memory(plan: &Plan, report: &mut Report) {
    let Some(nodes) = Nodes::of(plan) else {
        return;
    };
    for (host, _) in nodes.all() {
        let members = total_memory_limits(plan, &host.name);
        let (reserved, system) = (k3s_memory(&nodes, host), host.system_memory());
        let needed = members.saturating_add(reserved).saturating_add(system);
        if needed <= host.memory {
            continue;
        }
        let (name, target) = (&host.name, K3s.name());
        let missing = needed.saturating_sub(host.memory).rounded();
        let (members, system) = (members.in_whole_mib(), system.in_whole_mib());
        let title = format!("{name} needs {missing} more memory on `{target}`");
        let at = format!("{name} has {}", host.memory);
        report.push(
            MEMORY_RULE
                .error(title)
                .primary(host.memory_origin.clone(), at)
                .note(format!(
                    "the memory limits of its members add up to {members}, K3S needs {reserved}, and the system needs {system}"
                ))
                .help("lower a limit with `.memory(…)`, or move a component to another host"),
        );
    }
}
