//! The virtual IP address that users connect to. It routes to a healthy edge.
//!
//! On your own network, keepalived gives the address to one host at a time (VRRP, RFC 5798). Clouds that drop VRRP
//! provide the address themselves: the provider's load balancer holds it, and no files are generated for it.

mod check;
mod lower;
mod monitoring;
mod operations;

#[cfg(test)]
mod tests;

use crate::component::{
    Component, Declaration, FailoverTime, Group, Lowering, Need, Site, Survival, place,
};
use crate::literal::{Cidr, Duration, Ip, LiteralError, Size, literal};
use crate::localization::Words;
use crate::model::{Meta, Setting};
use crate::plan::{
    ExternalClients, FloatingIp, HostService, Ingress, PlatformService, Procedure, Workload,
};
use crate::product::nginx::NginxRef;
use crate::report::Origin;

pub(crate) use check::RULES;

literal! {
    /// The name of a network interface on Linux: 1 to 15 letters, digits and `.`, `_`, `-`.
    ///
    /// Good: `eth0`, `ens3`, `bond0.100`. Bad: the empty text, `eth 0`, `eth0/1`, `-x`, and `lo`, which no other host can reach.
    ///
    /// Exists because the name is written into a configuration file without quotes.
    pub struct InterfaceName(check_interface);
}

fn check_interface(text: &str) -> Result<(), LiteralError> {
    let fits = (1..=15).contains(&text.len())
        && text != "lo"
        && text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'));
    if fits {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a network interface name",
        text,
        "write what `ip -brief address` shows on the host, such as `eth0`",
    ))
}

/// A virtual IP address in front of an edge. Either keepalived puts it on one of several hosts at a time, or a
/// provider's load balancer holds it. It runs no container, so `.image` and `.memory` have no effect, and an external one needs no `.on`.
#[derive(Component, Clone, Debug)]
#[component(kind = "vip")]
pub struct Vip {
    meta: Meta,
    /// The address.
    #[option(required, cost = "procedure", plain, call = r#"ip!("10.0.1.100")"#)]
    address: Setting<Ip>,
    /// The edge behind the address.
    #[option(
        default = "none",
        cost = "procedure",
        manual,
        call = ".leads_to(&edge)"
    )]
    leads_to: Option<Setting<NginxRef>>,
    /// The network interface that carries the address, the same on each host.
    #[option(default = "none", cost = "procedure", call = r#".interface("eth0")"#)]
    interface: Option<Setting<InterfaceName>>,
    /// The VRRP router ID, 1 to 255. Each address on a network needs a different one. If it is changed on only one
    /// host, two hosts have the address.
    #[option(default_value = "51", cost = "data-danger", plain)]
    router: Option<Setting<u32>>,
    /// Whether a provider's load balancer holds the address. It is then described here, but no files are generated for
    /// it.
    #[option(default = "no", cost = "procedure", manual, call = ".external()")]
    external: Option<Setting<bool>>,
    /// A network from which the provider's load balancer checks the health of the edge over HTTP. Without one, the load
    /// balancer checks the edge by connecting to its public ports.
    #[option(
        each = "checked_from",
        default = "none",
        cost = "reload",
        needs = "callers"
    )]
    checked_from: Vec<Setting<Cidr>>,
}

impl Vip {
    pub(in crate::product) fn failover_pause(&self) -> Option<FailoverTime> {
        (!self.is_external()).then(|| FailoverTime {
            steps: vec![(
                Duration::secs(4),
                "another host misses three advertisements, and takes the address",
            )],
            ..FailoverTime::default()
        })
    }

    /// Routes to this edge, which also listens on the address.
    #[track_caller]
    #[must_use]
    pub fn leads_to(mut self, edge: &NginxRef) -> Self {
        let new = Setting::new(edge.clone(), Origin::caller());
        let help = "add a second `Vip`, with another address";
        self.meta
            .set_once("leads_to", &mut self.leads_to, new, help);
        self
    }

    /// A provider's load balancer holds the address and sends its connections to the edge.
    #[track_caller]
    #[must_use]
    pub fn external(mut self) -> Self {
        self.external = Some(Setting::new(true, Origin::caller()));
        self
    }

    fn is_external(&self) -> bool {
        self.external.as_ref().is_some_and(|set| set.value)
    }

    /// The networks from which the provider's load balancer checks the edge.
    fn checks(&self) -> Vec<Ingress> {
        let Some(edge) = &self.leads_to else {
            return Vec::new();
        };
        let networks = self.checked_from.iter();
        networks
            .map(|network| Ingress {
                group: edge.value.name().clone(),
                port: edge.value.status().endpoint,
                from: ExternalClients::Network(network.value),
            })
            .collect()
    }
}

impl Component for Vip {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        if self.is_external() {
            return Declaration {
                ingress: self.checks(),
                ..Declaration::default()
            };
        }
        let meta = &self.meta;
        let name = &meta.name.value;
        // keepalived runs directly on the host, and takes a few MiB of the memory that is reserved for the system.
        let routers = Group {
            on_host: true,
            ..Group::new(name.clone(), place(meta, site, Size::mib(16), &[]))
        };
        let survival = Survival::any(
            Words::new(
                "one host that can hold the address",
                "任意一台可持有该地址的主机",
            ),
            routers.member_names(),
        );
        let edge = self.leads_to.iter();
        Declaration {
            needs: edge
                .clone()
                .map(|edge| Need {
                    group: name.clone(),
                    endpoint: edge.value.status(),
                    origin: edge.origin.clone(),
                })
                .collect(),
            floating_addresses: edge
                .map(|edge| FloatingIp {
                    ip: self.address.value,
                    group: edge.value.name().clone(),
                })
                .collect(),
            rule_groups: Vec::from_iter(
                site.exports_host_metrics
                    .then(|| monitoring::rules(name, self.address.value)),
            ),
            groups: vec![routers],
            survival: vec![survival],
            ..Declaration::default()
        }
    }

    fn platform_service(&self) -> Option<PlatformService> {
        Some(PlatformService::VirtualAddress)
    }

    fn lower(&self, _lowering: &Lowering<'_>) -> Vec<Workload> {
        Vec::new()
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn host_services(&self, lowering: &Lowering<'_>) -> Vec<HostService> {
        lower::host_services(self, lowering)
    }
}
