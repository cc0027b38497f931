//! The names of a cluster's hosts in `/etc/hosts`.
//!
//! In a small cluster, each host's script has the list, so that its folder is all that a host needs. In a large one, these copies would
//! grow with the square of the hosts, so there is one file for all of them.

use std::fmt::Write as _;

use crate::file_tree::{File, header};
use crate::plan::Plan;
use crate::targets::hosts::Hosts;
use crate::targets::hosts::machine::Machines;

/// The name of the shared file in the folder of the target. A host's name has no dot.
pub(super) const FILE_NAME: &str = "names.txt";

/// A site with more hosts has the shared file.
const MAX_INLINE_HOSTS: usize = 50;

pub(super) fn uses_shared_file(plan: &Plan) -> bool {
    plan.inventory.hosts().len() > MAX_INLINE_HOSTS
}

pub(super) fn file(plan: &Plan, lines: &str) -> File {
    File::text(format!("# {}\n{lines}", header(&plan.cluster)))
}

/// The end of the command that passes the shared file to a host's script; `None` if there is no such file.
pub(super) fn arguments(plan: &Plan) -> Option<String> {
    uses_shared_file(plan).then(|| format!("names < generated/{}/hosts/{FILE_NAME}", plan.folder))
}

impl Hosts {
    /// The command that updates a host's `/etc/hosts`; `None` if its set-up does that.
    pub fn update_etc_hosts(plan: &Plan, host: &str) -> Option<String> {
        Some(Hosts::run_rollout_step(plan, host, &arguments(plan)?))
    }
}

/// The names of all hosts, for `/etc/hosts`.
pub(super) fn etc_hosts_lines(plan: &Plan, machines: &Machines<'_>) -> String {
    let mut out = String::new();
    for host in machines.keys() {
        let Some(host) = plan.inventory.host_named(host) else {
            continue;
        };
        let networks = plan.inventory.networks().iter();
        let addresses = networks.filter_map(|network| host.address_on(&network.name));
        for (number, address) in addresses.enumerate() {
            let name = format!("{}-{}", host.name, address.network);
            let _ = match number {
                0 => writeln!(out, "{} {} {name}", address.ip, host.name),
                _ => writeln!(out, "{} {name}", address.ip),
            };
        }
    }
    out
}
