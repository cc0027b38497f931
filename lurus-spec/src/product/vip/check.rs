//! Rules for virtual IP addresses.

use std::collections::BTreeMap;

use crate::component::{Check, Rule, View, label_origins};
use crate::literal::Ip;
use crate::localization::format_list;
use crate::model::{HostRef, Network, Settings as _};
use crate::product::nginx::Nginx;
use crate::product::vip::Vip;
use crate::product::vip::lower::MAX_HOSTS;
use crate::report::{Origin, Report};

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[ADDRESS, ROUTER, EDGE, INTERFACE, HOLDER, CLOUD];

const ADDRESS: Rule = Rule {
    code: "L1240",
    ensures: "Ensure a virtual IP address is in its network and is not used by anything else.",
    explain: r"The host that takes over the address announces it on its network. A neighbour sends ARP requests for the address only if it belongs to
that network, so an address outside of the network cannot be reached. If a host or the router already has the address, two
machines answer for it, and users reach the one that answered last.

Choose an unused address of the network (`Cluster::network`, or `.network(…)` of the address). If a provider's load balancer
has the address, write `.external()`.",
    source: "RFC 5798, section 8.1; RFC 5227",
    check: Check::Described(check_addresses),
};

const ROUTER: Rule = Rule {
    code: "L1241",
    ensures: "Ensure each host runs one VRRP router, router IDs are unique in a network and from 1 to 255, and there are enough priorities for all hosts.",
    explain: r"VRRP routers that share an address recognise each other by a one-byte router ID. If two addresses on one network have the
same ID, their routers look like one router to each other. Each side takes the other's advertisements for those of
a peer, and an address ends up on two hosts or on none.

A host runs one router, with one configuration file and one address. Give each address its own hosts and its own ID
(`.router(…)`). Priorities are computed from the order of the hosts, and each host has a different one.",
    source: "RFC 5798, section 5.2.3 (virtual router identifier), section 5.2.4 (priority)",
    check: Check::Described(check_routers),
};

const EDGE: Rule = Rule {
    code: "L1242",
    ensures: "Ensure a virtual IP address has an edge on each of its hosts.",
    explain: r#"The address moves only to a host whose edge is healthy. On a host without an edge the check always fails, and the host never
takes the address: it looks like a standby, but is not one. An edge on another network does not listen on the address.

Place both on the same hosts and the same network:

    let edge = cluster.add(Nginx::new("nginx").on(APP)…);
    cluster.add(Vip::new("vip", ip!("10.0.0.100")).on(APP).leads_to(&edge)…);"#,
    source: "keepalived.conf(5), track_script: a script that fails puts the instance into the state FAULT",
    check: Check::Described(check_edges),
};

const INTERFACE: Rule = Rule {
    code: "L1243",
    ensures: "Ensure a virtual IP address names the network interface that carries it.",
    explain: r#"The inventory knows the addresses of hosts, but not the names of their network interfaces. keepalived refuses its
configuration file without the name of an existing interface, and cannot put an address on the loopback interface.

Find the name with `ip -brief address` on each host, and write `.interface("eth0")`. If the name differs between hosts, give
the interface the same name on all of them (systemd.link(5))."#,
    source: "keepalived.conf(5): interface; observed with keepalived 2.3.3",
    check: Check::Described(check_interfaces),
};

const HOLDER: Rule = Rule {
    code: "L1248",
    ensures: "Ensure the settings of a virtual IP address fit the way it is provided, by hosts of the cluster or by a provider.",
    explain: r"A virtual IP address is held either by hosts of the cluster, with VRRP failover, or by a provider's load
balancer (`.external()`). Hosts, their network interface and their router ID are settings of the first kind. Networks
from which a load balancer checks the edge are a setting of the second kind. On the other kind these settings would do
nothing, but readers would believe that they work.

Leave the setting out, or add or remove `.external()`.",
    source: "the meaning of a setting",
    check: Check::Described(check_holders),
};

const CLOUD: Rule = Rule {
    code: "L1264",
    ensures: "Ensure hosts hold a virtual IP address only on a network that lets it move.",
    explain: r#"A host announces a virtual IP address by ARP. The network of a cloud ignores that, and delivers packets only to the addresses that the provider
has assigned. The address then looks healthy on the hosts, but no client reaches it.

An AWS instance type is an error. `public_nat` is a warning, because a router of your own may translate it too: then write
`cluster.accept("L1264", "…")`. At Alibaba Cloud, assign the address to the hosts as an HaVip.

In a cloud, put the provider's load balancer in front of the edge, and describe it with `.external()`. Or remove the `Vip`, and point DNS to every edge host."#,
    source: "Amazon VPC User Guide: private IP addresses are assigned to network interfaces; Alibaba Cloud VPC: HaVip",
    check: Check::Described(check_clouds),
};

fn check_clouds(view: &View<'_>, report: &mut Report) {
    for vip in floating_vips(view) {
        let (name, placed) = (&vip.meta.name.value, vip.meta.hosts());
        let hosts = || placed.iter().filter_map(|host| view.site.host(*host));
        let at_aws = hosts().find_map(|host| {
            // The inventory knows only the types of AWS and of Alibaba Cloud.
            let kind = host.instance.as_ref()?.as_str();
            let title = format!("clients cannot reach the virtual IP address of `{name}` at AWS");
            (!kind.starts_with("ecs.")).then(|| {
                let place = host.memory_origin.clone();
                (
                    CLOUD.error(title),
                    place,
                    format!("{} is an EC2 instance", host.name),
                )
            })
        });
        let behind_nat = || {
            hosts().find_map(|host| {
                let public = host.public_nat.as_ref()?;
                let title =
                    format!("clients cannot reach the virtual IP address of `{name}` in a cloud");
                let why = format!("{} is behind NAT, as in a cloud", host.name);
                Some((CLOUD.warning(title), public.origin.clone(), why))
            })
        };
        if let Some((finding, place, why)) = at_aws.or_else(behind_nat) {
            report.push(
                finding
                    .primary(vip.address.origin.clone(), "moves by ARP, which a cloud ignores")
                    .secondary(place, why)
                    .help("describe the provider's load balancer with `.external()`, or remove the `Vip` and point DNS to every edge host"),
            );
        }
    }
}

/// Virtual IP addresses that are held by hosts of this cluster.
fn floating_vips<'v>(view: &'v View<'_>) -> impl Iterator<Item = &'v Vip> {
    view.all::<Vip>()
        .map(|(vip, _)| vip)
        .filter(|vip| !vip.is_external())
}

fn network<'v>(view: &'v View<'_>, vip: &Vip) -> Option<&'v Network> {
    let network = view.site.network_of(&vip.meta)?;
    view.site.inventory.network(network)
}

fn check_addresses(view: &View<'_>, report: &mut Report) {
    let mut owners: BTreeMap<Ip, (String, &Origin)> = BTreeMap::new();
    for host in view.site.inventory.hosts() {
        for address in &host.addresses {
            let owner = format!("{} has it", host.name);
            owners.insert(address.ip, (owner, &address.origin));
        }
        if let Some(public) = &host.public {
            let owner = format!("{} has it", host.name);
            owners.insert(public.value, (owner, &public.origin));
        }
    }
    for network in view.site.inventory.networks() {
        if let Some(gateway) = network.router() {
            let router = format!("the router of {} has it", network.name);
            owners.insert(gateway, (router, &network.gateway_origin));
        }
    }
    for vip in floating_vips(view) {
        let (ip, origin) = (vip.address.value, &vip.address.origin);
        let finding =
            |why: String| ADDRESS.error(format!("{ip} of `{}` {why}", vip.meta.name.value));
        if let Some(network) = network(view, vip) {
            let range = network.local_subnet(ip);
            if range.is_none_or(|range| ip == range.network() || ip == range.broadcast()) {
                report.push(
                    finding(format!("is not a host address in network {}", network.name))
                        .primary(origin.clone(), "cannot be reached")
                        .secondary(
                            network.cidr_origin.clone(),
                            format!("the addresses of the network are {}", network.cidr),
                        )
                        .help(format!("write an unused address from {}", network.cidr)),
                );
            }
        }
        let network = network(view, vip);
        if let Some((network, range)) = network.and_then(|on| Some((on, on.local_subnet(ip)?))) {
            let hosts = vip
                .meta
                .hosts()
                .iter()
                .filter_map(|host| view.site.host(*host));
            let addresses = hosts.filter_map(|host| Some((host, host.address_on(&network.name)?)));
            let far: Vec<_> = addresses
                .filter(|(_, address)| !range.contains(address.ip))
                .collect();
            if !far.is_empty() {
                let places = far.into_iter().map(|(host, address)| {
                    (&address.origin, format!("{} is behind a router", host.name))
                });
                let finding = finding("cannot move to all of its hosts".to_owned());
                report.push(
                    label_origins(finding, places)
                        .secondary(origin.clone(), format!("this address is in {range}"))
                        .help("use a virtual IP address for each subnet, and let DNS or a load balancer choose one"),
                );
            }
        }
        if let Some((whose, place)) = owners.get(&ip) {
            report.push(
                finding("is already in use".to_owned())
                    .primary(origin.clone(), "would be on two machines")
                    .secondary((*place).clone(), whose.clone())
                    .help("write an unused address"),
            );
        }
        owners.insert(ip, (format!("`{}` has it", vip.meta.name.value), origin));
    }
}

fn check_routers(view: &View<'_>, report: &mut Report) {
    let mut known: BTreeMap<(&str, u32), &Vip> = BTreeMap::new();
    let mut vip_by_host: BTreeMap<HostRef, &Vip> = BTreeMap::new();
    for vip in floating_vips(view) {
        let name = &vip.meta.name.value;
        let (id, origin) = vip.router_or_default().into_parts();
        let mut hosts = vip.meta.hosts().iter();
        if let Some((host, other)) = hosts.find_map(|host| Some((host, *vip_by_host.get(host)?))) {
            report.push(
                ROUTER
                    .error(format!(
                        "{host} has two virtual IP addresses, `{}` and `{name}`",
                        other.meta.name.value
                    ))
                    .primary(
                        other.meta.blame(other.meta.on.as_ref()),
                        format!("`{}`", other.meta.name.value),
                    )
                    .primary(vip.meta.blame(vip.meta.on.as_ref()), format!("`{name}`"))
                    .help("place them on different hosts: a host can run only one VRRP router"),
            );
        }
        vip_by_host.extend(vip.meta.hosts().iter().map(|host| (*host, vip)));
        if !(1..=255).contains(&id) {
            report.push(
                ROUTER
                    .error(format!("`{name}` has the invalid router ID {id}"))
                    .primary(origin, "is not from 1 to 255")
                    .help("write a number from 1 to 255 that no other router of the network has"),
            );
            continue;
        }
        let Some(network) = network(view, vip) else {
            continue;
        };
        if let Some(other) = known.get(&(network.name.as_str(), id)) {
            let other_name = &other.meta.name.value;
            report.push(
                ROUTER
                    .error(format!(
                        "`{other_name}` and `{name}` have the same router ID, {id}"
                    ))
                    .primary(
                        other.meta.blame(other.router.as_ref()),
                        format!("`{other_name}`"),
                    )
                    .primary(origin, format!("`{name}`"))
                    .help(format!("write `.router({})` on `{name}`", id % 255 + 1)),
            );
        }
        known.insert((network.name.as_str(), id), vip);
        let hosts = vip.meta.hosts().len();
        if hosts > MAX_HOSTS {
            report.push(
                ROUTER
                    .error(format!("`{name}` is on {hosts} hosts, which is too many"))
                    .primary(
                        vip.meta.blame(vip.meta.on.as_ref()),
                        "each host needs a priority of its own",
                    )
                    .help(format!("place it on at most {MAX_HOSTS} hosts")),
            );
        }
    }
}

fn check_edges(view: &View<'_>, report: &mut Report) {
    for (vip, _) in view.all::<Vip>() {
        let name = &vip.meta.name;
        let Some(edge) = &vip.leads_to else {
            report.push(
                EDGE.error(format!("`{}` does not route to an edge", name.value))
                    .primary(name.origin.clone(), "has no edge behind it")
                    .help("add `.leads_to(&edge)`, where `edge` is the result of `cluster.add(Nginx::new(…))`"),
            );
            continue;
        };
        let found = view
            .all::<Nginx>()
            .find(|(nginx, _)| nginx.meta().name.value == *edge.value.name());
        let Some((nginx, _)) = found else {
            // If hosts hold the address, the rule about needs already reports a missing edge.
            if vip.is_external() {
                report.push(
                    EDGE.error(format!(
                        "`{}` routes to `{}`, which is not in the cluster",
                        name.value,
                        edge.value.name()
                    ))
                    .primary(edge.origin.clone(), "has no edge behind it")
                    .help(
                        "add the edge with `cluster.add(…)`, and pass the result to `.leads_to(…)`",
                    ),
                );
            }
            continue;
        };
        if vip.is_external() {
            continue;
        }
        let meta = nginx.meta();
        if view.site.network_of(meta) != view.site.network_of(&vip.meta) {
            report.push(
                EDGE.error(format!(
                    "`{}` and `{}` are on different networks",
                    name.value, meta.name.value
                ))
                .primary(name.origin.clone(), "this address is on one network")
                .secondary(
                    meta.name.origin.clone(),
                    "the edge listens on another network",
                )
                .help("write the same `.network(…)` on both"),
            );
        }
        let hosts = vip.meta.hosts().iter().copied();
        let alone: Vec<HostRef> = hosts.filter(|host| !meta.hosts().contains(host)).collect();
        if !alone.is_empty() {
            report.push(
                EDGE.error(format!(
                    "`{}` has no `{}` on {}",
                    name.value,
                    meta.name.value,
                    format_list(&alone)
                ))
                .primary(
                    vip.meta.blame(vip.meta.on.as_ref()),
                    "hosts without an edge would never take the address",
                )
                .secondary(
                    meta.blame(meta.on.as_ref()),
                    format!("`{}` is placed here", meta.name.value),
                )
                .help("place both on the same hosts"),
            );
        }
    }
}

fn check_interfaces(view: &View<'_>, report: &mut Report) {
    for vip in floating_vips(view).filter(|vip| vip.interface.is_none()) {
        let name = &vip.meta.name;
        report.push(
            INTERFACE
                .error(format!("`{}` has no network interface", name.value))
                .primary(name.origin.clone(), "`.interface(…)` is missing")
                .help(
                    "write `.interface(\"eth0\")`; `ip -brief address` on the host shows the name",
                ),
        );
    }
}

fn check_holders(view: &View<'_>, report: &mut Report) {
    for (vip, _) in view.all::<Vip>() {
        let name = &vip.meta.name;
        let of_hosts = [
            vip.meta.on.as_ref().map(|set| ("on", &set.origin)),
            vip.interface.as_ref().map(|set| ("interface", &set.origin)),
            vip.router.as_ref().map(|set| ("router", &set.origin)),
        ];
        let checked_from = vip.checked_from.first();
        let of_provider = [checked_from.map(|set| ("checked_from", &set.origin))];
        let (idle, keeper, help) = match &vip.external {
            Some(external) if external.value => (
                of_hosts.as_slice(),
                (&external.origin, "a provider holds this address"),
                "leave `.{}` out, or remove `.external()` to let hosts hold the address",
            ),
            Some(_) | None => (
                of_provider.as_slice(),
                (&name.origin, "hosts of the cluster hold this address"),
                "leave `.{}` out, or add `.external()`",
            ),
        };
        for (setting, origin) in idle.iter().flatten() {
            let (place, says) = keeper;
            report.push(
                HOLDER
                    .error(format!("`.{setting}` of `{}` has no effect", name.value))
                    .primary((*origin).clone(), "does not apply to this kind of address")
                    .secondary(place.clone(), says)
                    .help(help.replace("{}", setting)),
            );
        }
    }
}
