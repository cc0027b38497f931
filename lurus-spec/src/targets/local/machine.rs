//! What a cluster needs of the machine that runs it: ports and address ranges.
//!
//! The generated files are the same on every machine, and Compose cannot add. So each published port is a variable, which the `.env`
//! beside the Compose files sets if this machine has an offset.

use std::collections::BTreeSet;

use crate::file_tree::{File, header};
use crate::plan::Plan;
use crate::targets::local::address::Addresses;

/// The script that looks for taken ports and ranges.
pub const CHECK_MACHINE: &str = "check-machine.sh";

/// The setting that moves all published ports. It is in the file with the local secrets, which every repository ignores.
pub const PORT_OFFSET: &str = "LOCAL_PORT_OFFSET";

/// Followed by the number of a published port, the variable with its number on this machine.
pub const PORT_PREFIX: &str = "LOCAL_PORT_";

pub(super) fn script(plan: &Plan, addresses: &Addresses) -> File {
    let mut needs = String::new();
    let mut networks = BTreeSet::new();
    for (_, member) in plan.members() {
        networks.insert(&member.network);
        for port in &member.ports {
            let key = (member.name.clone(), port.name.clone());
            let Some(number) = addresses.published.get(&key) else {
                continue;
            };
            for protocol in ["tcp"].into_iter().chain(port.has_udp.then_some("udp")) {
                needs += &format!("port {number} {protocol} {}\n", member.name);
            }
        }
    }
    for name in networks {
        if let Some((range, _)) = plan.inventory.bridge(name) {
            let kind = plan
                .inventory
                .local_range(name)
                .map_or("production", |_| "local");
            needs += &format!("subnet {name} {range} {kind}\n");
        }
    }
    File::text(format!(
        "#!/bin/sh\n# {}\n{}check {} {} << END\n{needs}END\n",
        header(&plan.cluster),
        include_str!("check_machine.sh"),
        plan.folder,
        plan.identity().project(),
    ))
}
