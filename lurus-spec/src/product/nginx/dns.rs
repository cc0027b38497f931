//! Where the DNS records of the edge's names have to point. Advice never names a private address.

use std::net::IpAddr;

use crate::component::{Lowering, name_of};
use crate::localization::format_list;
use crate::model::public::is_public;
use crate::plan::PlatformService;
use crate::product::nginx::Nginx;

/// The addresses at which the edge can be asked, public ones where the inventory has them.
pub(super) fn addresses(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<IpAddr> {
    let name = &nginx.meta.name.value;
    let floating = Vec::from_iter(
        lowering
            .floating_addresses(name)
            .iter()
            .map(|ip| IpAddr::from(ip.addr())),
    );
    let mut of_hosts = Vec::new();
    for member in lowering.members(name) {
        match &lowering.site.inventory.public_addresses(&member.host)[..] {
            named @ [_, ..] if lowering.site.is_production() => {
                of_hosts.extend(named.iter().map(|one| one.ip))
            }
            _ => of_hosts.push(member.address.addr().into()),
        }
    }
    let has_public = |all: &[IpAddr]| all.iter().copied().any(is_public);
    match floating.is_empty() || !has_public(&floating) && has_public(&of_hosts) {
        true => of_hosts,
        false => floating,
    }
}

/// The values of the records; empty if the description does not have them.
pub(super) fn records(nginx: &Nginx, lowering: &Lowering<'_>) -> Vec<IpAddr> {
    let mut records = addresses(nginx, lowering);
    records.retain(|ip| is_public(*ip) && !is_behind_balancer(nginx, lowering));
    records
}

/// What follows "point".
pub(super) fn advice(nginx: &Nginx, lowering: &Lowering<'_>) -> String {
    if is_behind_balancer(nginx, lowering) {
        return "its DNS records to the load balancer or CDN in front of the edge".to_owned();
    }
    let (ipv4, ipv6): (Vec<_>, Vec<_>) = records(nginx, lowering)
        .into_iter()
        .partition(IpAddr::is_ipv4);
    let kinds = [("A", ipv4), ("AAAA", ipv6)]
        .into_iter()
        .filter(|(_, all)| !all.is_empty());
    match &Vec::from_iter(
        kinds.map(|(kind, all)| format!("its {kind} records to {}", format_list(all))),
    )[..]
    {
        [] => "its A records to the public addresses that lead to the edge".to_owned(),
        kinds => kinds.join(", "),
    }
}

fn is_behind_balancer(nginx: &Nginx, lowering: &Lowering<'_>) -> bool {
    let components = lowering.site.description.components.iter();
    let virtual_ips =
        components.filter(|one| one.platform_service() == Some(PlatformService::VirtualAddress));
    let mut declared = virtual_ips.filter_map(|one| {
        lowering
            .declarations()
            .find(|(name, _)| *name == name_of(one.as_ref()))
    });
    // That of a provider has no members.
    let is_external = declared.any(|(_, one)| {
        one.groups.is_empty()
            && one
                .ingress
                .iter()
                .all(|open| open.group == nginx.meta.name.value)
    });
    is_external || !nginx.proxies.is_empty()
}
