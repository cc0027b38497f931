//! The address ranges of pods and Services.
//!
//! They follow from the networks of the inventory alone. A running K3S cannot change them, so the networks of operators and
//! clients, which change more often, only get a warning.

use std::collections::BTreeSet;

use crate::component::Rule;
use crate::literal::{Cidr, Ip};
use crate::localization::Words;
use crate::model::{Inventory, Network};
use crate::plan::{ExternalClients, Plan, Platform as _};
use crate::report::{Origin, Report};
use crate::targets::k3s::K3s;

/// The addresses that K3S assigns.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ranges {
    pub(super) pods: Cidr,
    pub(super) services: Cidr,
    /// The address of the cluster's DNS server.
    pub(super) dns_address: Ip,
    /// The same with its port.
    pub(super) resolver: &'static str,
}

/// The first is the default of K3S.
const CANDIDATES: [Ranges; 3] = [
    Ranges::starting_at(10, 42, "10.43.0.10:53"),
    Ranges::starting_at(172, 20, "172.21.0.10:53"),
    Ranges::starting_at(100, 96, "100.97.0.10:53"),
];

impl Ranges {
    const fn starting_at(first: u8, second: u8, resolver: &'static str) -> Self {
        Self {
            pods: Cidr::containing(Ip::new(first, second, 0, 0), 16),
            services: Cidr::containing(Ip::new(first, second + 1, 0, 0), 16),
            dns_address: Ip::new(first, second + 1, 0, 10),
            resolver,
        }
    }

    /// The first ranges that overlap no network of the site; the default if all do, which a rule reports.
    pub(super) fn of(inventory: &Inventory) -> Self {
        let is_free = |ranges: &Self| {
            let mut taken = inventory.networks().iter().flat_map(Network::ranges);
            !taken.any(|taken| taken.overlaps(&ranges.pods) || taken.overlaps(&ranges.services))
        };
        CANDIDATES
            .into_iter()
            .find(is_free)
            .unwrap_or(CANDIDATES[0])
    }

    /// Both ranges, each with what it is for.
    pub(super) fn with_purposes(self) -> [(Cidr, &'static str); 2] {
        [(self.pods, "pods"), (self.services, "Services")]
    }
}

/// What other ranges cost a cluster that runs.
pub(super) fn cost_of_change() -> Words {
    Words::new(
        "a running K3S cannot change the ranges of pods and Services, which follow from the networks of the inventory. Undo \
         the change of the networks, or install K3S again and restore the backups",
        "运行中的 K3S 无法更改 Pod 与 Service 的地址段，它们由 IP 规划中的网络决定。请撤销对网络的修改，或重新安装 K3S 并从备份恢复",
    )
}

/// Warns of operators and clients whose addresses the hosts route into the cluster. `fallback` is any place of the description.
pub(super) fn check_caller_overlap(
    plan: &Plan,
    rule: &Rule,
    fallback: &Origin,
    report: &mut Report,
) {
    let clients = plan
        .ingress
        .iter()
        .filter_map(|opening| match opening.from {
            ExternalClients::Network(network) => Some(network),
            ExternalClients::Anyone => None,
        });
    let of_edges = plan.edges.iter().map(|edge| &edge.access);
    let of_edges = of_edges.flat_map(|access| access.open_to.iter().chain(&access.proxies));
    let callers = plan
        .operators
        .iter()
        .chain(of_edges)
        .copied()
        .chain(clients);
    let callers: BTreeSet<Cidr> = callers.filter(|network| network.prefix() > 0).collect();
    for network in callers {
        let mut ranges = Ranges::of(&plan.inventory).with_purposes().into_iter();
        let Some((k3s_range, what)) = ranges.find(|(k3s_range, _)| k3s_range.overlaps(&network))
        else {
            continue;
        };
        let text = network.to_string();
        let set = plan
            .settings
            .values()
            .flatten()
            .find(|set| set.value == text);
        let at = set.map_or(fallback, |set| &set.origin);
        report.push(
            rule.warning(format!("callers from {network} overlap the addresses of {what} on `{}`", K3s.name()))
                .primary(at.clone(), format!("hosts send their answers for {k3s_range} into the cluster"))
                .help(format!(
                    "write a smaller network; or, before K3S is installed, add `[networks.callers]` with `cidr = \"{network}\"` to the inventory, and K3S gets other ranges"
                )),
        );
    }
}
