//! Members whose program chooses its own port: they get a separate network on their host.
//!
//! In: a plan. Out: that network, and the host ports that are forwarded into it. Other members notice no difference: they reach
//! such a member at its host's address, and its connections come from that address.

use crate::file_tree::digest;
use crate::plan::{Member, Plan, Symbol, Workload};
use crate::yaml::{Node, map, seq};

/// The name of the network in the host's project.
const NETWORK: &str = "inside";

/// Whether the members of a workload use this network.
pub(super) fn uses_bridge(workload: &Workload) -> bool {
    !workload.internal_ports.is_empty()
}

/// The interface of the network on each host. Its name may have 15 characters, so it contains a digest of the project's name.
pub(super) fn interface_name(plan: &Plan) -> String {
    let project = plan.identity().project();
    format!("{NETWORK}-{}", &digest(project.as_bytes())[..8])
}

/// How the members of a workload are connected to the network.
pub(super) fn connection(workload: &Workload, member: &Member) -> Node {
    let ports = member.ports.iter().flat_map(|port| {
        let host_port = Symbol::OwnPort(port.name.clone()).token();
        let container_port = workload
            .internal_ports
            .get(&port.name)
            .map(ToString::to_string);
        let container_port = container_port.unwrap_or_else(|| host_port.clone());
        let port_mapping = format!("{}:{host_port}:{container_port}", Symbol::OwnIp);
        let datagrams = port.has_udp.then(|| format!("{port_mapping}/udp"));
        [port_mapping].into_iter().chain(datagrams)
    });
    map([("networks", seq([NETWORK])), ("ports", seq(ports))])
}

/// The network, for a project with members in it.
pub(super) fn network(plan: &Plan) -> Node {
    let options = map([("com.docker.network.bridge.name", interface_name(plan))]);
    map([(NETWORK, map([("driver_opts", options)]))])
}
