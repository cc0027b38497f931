//! How the firewall of a running host changes while clients stay connected.
//!
//! In: a plan. Out: the command that lets in what is new beside what is old, and the one that shuts out what is old.

use crate::plan::{Plan, Platform as _};
use crate::targets::hosts::Hosts;

impl Hosts {
    /// The command that adds the rules of a host's new packet filter to those that the host has loaded. The host needs no new
    /// files for it.
    pub fn add_firewall_rules(plan: &Plan, host: &str) -> String {
        let (table, folder, hosts) = (plan.identity().project(), &plan.folder, Hosts.name());
        format!(
            "awk '$1 == \"chain\" {{ c = $2 }} / accept$/ {{ print \"insert rule inet {table}\", c, $0 }}' \"generated/{folder}/{hosts}/{host}/system/etc/nftables.conf\" | ssh {host} sudo nft -f -"
        )
    }

    /// The command that replaces the packet filter of a host with the one in its current folder.
    pub fn replace_firewall(plan: &Plan, host: &str) -> String {
        let (folder, filter) = (Hosts::folder(plan), "/etc/nftables.conf");
        format!(
            "ssh {host} 'sudo install -m 0644 {folder}/system{filter} {filter} && sudo nft -f {filter}'"
        )
    }
}
