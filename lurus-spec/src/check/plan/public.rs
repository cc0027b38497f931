//! Checks what listens on the public addresses of hosts.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::group_by_shared_key;
use crate::component::{Check, Rule, label_origins};
use crate::literal::HostName;
use crate::plan::{ExternalClients, Plan};
use crate::report::Report;

pub(super) const PUBLIC_ADDRESS_RULE: Rule = Rule {
    code: "L0116",
    ensures: "Ensure an edge listens on each public address, and only one on each of its ports.",
    explain: r#"`public = "203.0.113.7"` makes the edge on that host listen on this address too, with its ports for
users. On a host without an edge the setting does nothing, and a DNS record that points there gets no answer.
Two edges of one host may use the same port on different networks, but not on the public address: the second would not
start.

Place the edge on the host, or remove `public`. To use the address for SSH, write `ssh_address`. Give two edges
different ports or different hosts."#,
    source: "POSIX, bind(): EADDRINUSE",
    check: Check::Planned(check_public_addresses),
};

fn check_public_addresses(plan: &Plan, report: &mut Report) {
    let hosts = plan.inventory.hosts().iter();
    let mut hosts = hosts
        .map(|host| (&host.name, host.public_addresses()))
        .filter(|(_, addresses)| addresses.iter().any(|one| !one.is_nat))
        .peekable();
    if !plan.shares_addresses || hosts.peek().is_none() {
        return;
    }
    let mut listeners: BTreeMap<&HostName, Vec<_>> = BTreeMap::new();
    let mut open_to_anyone = BTreeSet::new();
    for workload in &plan.workloads {
        if plan
            .ingress
            .iter()
            .any(|open| open.group == workload.name && open.from == ExternalClients::Anyone)
        {
            open_to_anyone.extend(workload.members.iter().map(|member| &member.host));
        }
        let public = plan.public_ports(workload);
        for member in &workload.members {
            for port in member
                .ports
                .iter()
                .filter(|port| public.contains(&port.name))
            {
                let label = (
                    &port.origin,
                    format!("`{}` of `{}`", port.name, workload.name),
                );
                listeners
                    .entry(&member.host)
                    .or_default()
                    .push((port.port, label));
            }
        }
    }
    for (host, mut addresses) in hosts {
        addresses.retain(|one| !one.is_nat);
        let public = &addresses[0];
        let Some(listeners) = listeners.remove(host) else {
            report.push(
                PUBLIC_ADDRESS_RULE
                    .warning(format!("nothing listens on the public address of {host}"))
                    .primary(public.origin.clone(), "this host has no edge")
                    .help(format!(
                        "place the edge on this host, or remove `{}`; ssh uses `ssh_address`",
                        public.key()
                    )),
            );
            continue;
        };
        if let Some(ipv6) = addresses.iter().find(|one| one.ip.is_ipv6())
            && !open_to_anyone.contains(host)
        {
            report.push(PUBLIC_ADDRESS_RULE.warning(format!("the firewall admits nobody to the IPv6 address of {host}"))
.primary(ipv6.origin.clone(), "the edge is open only to some IPv4 networks")
.help("remove `public_ipv6`; a CDN or a load balancer serves IPv6 visitors itself"));
        }
        for (port, labels) in group_by_shared_key(listeners) {
            let title = format!(
                "port {port} is used {} times on the public address of {host}",
                labels.len()
            );
            report.push(
                label_origins(PUBLIC_ADDRESS_RULE.error(title), labels)
                    .secondary(public.origin.clone(), "every edge of the host listens here")
                    .help("set another port on one of them, or place it on other hosts"),
            );
        }
    }
}
