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
pub(super) fn is_inside(workload: &Workload) -> bool {
    !workload.inside.is_empty()
}

/// The interface of the network on each host. Its name may have 15 characters, so it contains a digest of the project's name.
pub(super) fn interface(plan: &Plan) -> String {
    let project = plan.identity().project();
    format!("{NETWORK}-{}", &digest(project.as_bytes())[..8])
}

/// How the members of a workload are connected to the network.
pub(super) fn connection(workload: &Workload, member: &Member) -> Node {
    let ports = member.ports.iter().flat_map(|port| {
        let outside = Symbol::OwnPort(port.name.clone()).token();
        let inside = workload.inside.get(&port.name).map(ToString::to_string);
        let inside = inside.unwrap_or_else(|| outside.clone());
        let lead = format!("{}:{outside}:{inside}", Symbol::OwnIp);
        let datagrams = port.datagrams.then(|| format!("{lead}/udp"));
        [lead].into_iter().chain(datagrams)
    });
    map([("networks", seq([NETWORK])), ("ports", seq(ports))])
}

/// The network, for a project with members in it.
pub(super) fn network(plan: &Plan) -> Node {
    let options = map([("com.docker.network.bridge.name", interface(plan))]);
    map([(NETWORK, map([("driver_opts", options)]))])
}
