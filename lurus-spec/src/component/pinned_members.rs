//! Keeps members on their former hosts, in the description of one pass of a move.

use super::{Cluster, Declaration};
use crate::literal::Name;

pub(super) fn apply(declaration: &mut Declaration, component: &Name, cluster: &Cluster) {
    let Some(pinned_hosts) = cluster.pinned_members.get(component) else {
        return;
    };
    let mut taken = Vec::new();
    for group in &mut declaration.groups {
        for member in &mut group.members {
            if let Some(&host) = pinned_hosts.get(&member.name) {
                member.host = host;
                let ports = member.ports.iter();
                taken.extend(
                    ports.map(|candidate| (group.name.clone(), host, candidate.port.clone())),
                );
            }
        }
    }
    // A member that takes over the ports of a held one, as an agent does from a server, comes in a later pass.
    for group in &mut declaration.groups {
        group.members.retain(|member| {
            !taken.iter().any(|(owner, host, port)| {
                *owner != group.name
                    && *host == member.host
                    && member.ports.iter().any(|candidate| candidate.port == *port)
            })
        });
    }
}
