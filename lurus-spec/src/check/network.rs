//! Checks of networks, the addresses of hosts on them, and the networks that components listen on.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::check::{MAX_LISTED, containing_range, find_endpoint, group_by_shared_key};
use crate::component::{Check, Declaration, Reach, Rule, View, backticked, label_origins, name_of};
use crate::literal::{Cidr, Ip, Name};
use crate::localization::format_list;
use crate::model::public::is_public;
use crate::model::{Address, Host, HostRef, Network, NetworkRef, Setting};
use crate::plan::ExternalClients;
use crate::report::{Diagnostic, Origin, Report, nearest};

pub(super) const ADDRESSES_RULE: Rule = Rule {
    code: "L0103",
    ensures: "Ensure every address lies in its network and is not the network, broadcast or gateway address.",
    explain: r"A host with an address outside its network cannot be reached: its neighbours send the packets for it to
their router. The first address of a network identifies the network and the last one is its broadcast address, so
neither can belong to a host. A host with the router's address cuts off every other host from other networks. A
container with that address does not start (`Address already in use`).

Write an unused address in the network. If the network's `cidr` or `gateway` is wrong instead, correct that. A network
without a router needs no `gateway`. Further ranges of a network go into its `routed`, and the public address of a
hosted server into `public` of that host.",
    source: "RFC 950; RFC 3021 for networks of two addresses; Docker Engine refuses a container on the gateway's address",
    check: Check::Described(check_addresses),
};

pub(super) const UNIQUE_ADDRESS_RULE: Rule = Rule {
    code: "L0104",
    ensures: "Ensure every address is used once, and no host has two addresses on one network.",
    explain: r"When two machines have the same address, traffic goes to whichever answered ARP last: connections break
intermittently, although both machines seem healthy. A second address on one network would be ignored, because a member
listens on one address per network.

Give each host one address of its own on each network.",
    source: "RFC 5227 (address conflicts)",
    check: Check::Described(check_unique_addresses),
};

pub(super) const OVERLAP_RULE: Rule = Rule {
    code: "L0105",
    ensures: "Ensure networks do not overlap.",
    explain: r"When an address lies in two networks, there are two routes to it, and a host takes the first one that it
finds.

Give each network its own address range. Any private range works, including those of 172.16.0.0/12 and 192.168.0.0/16
from which Docker allocates container networks: on a cluster's hosts, Docker gets a different range, which `L0910`
checks.",
    source: "RFC 1812, 5.2.4.3: of several routes to an address the most specific one is taken",
    check: Check::Described(check_overlap),
};

pub(super) const LISTEN_NETWORK_RULE: Rule = Rule {
    code: "L0106",
    ensures: "Ensure every component has a network, and each of its hosts has an address on it.",
    explain: r"A member listens only on the address that its host has on the component's network. Peers and clients connect to that
address. The network is the component's own (`.network(…)`) or the cluster's (`Cluster::network`). If the inventory has only one network, that is the default.

Set a network, give the host an address on it in `spec/*.toml`, or place the component on hosts that have one.",
    source: "the meaning of a member in a plan: it listens on exactly one network of its host",
    check: Check::Described(check_listen_networks),
};

pub(super) const HANDLES_RULE: Rule = Rule {
    code: "L0107",
    ensures: "Ensure every host and network that a description uses belongs to the cluster's own inventory.",
    explain: r"Each site has its own hosts: `inventory::minimal::hosts::NODE_1` is a host of the site `minimal`. rustc knows that a
handle exists, but not whether it belongs to the site that the cluster was created with. A handle of another site has
no address here.

Use the handles from the module of the site that was passed to `Cluster::new`.",
    source: "the meaning of an inventory: one site",
    check: Check::Described(check_handles),
};

pub(super) const OPERATORS_RULE: Rule = Rule {
    code: "L0108",
    ensures: "Ensure operator networks are valid source ranges, so that the firewall does not lock operators out.",
    explain: r"If `.operators(…)` names networks, the firewall of every host accepts SSH from these networks only. Packets from other
machines never come from 127.0.0.0/8, 0.0.0.0/8, 169.254.0.0/16 or the addresses from 224.0.0.0 upwards. After such a
firewall is loaded, operators cannot log in again.

Name the network in which the operators or their jump host really are. Without `.operators(…)`, SSH stays open to
everyone.",
    source: "RFC 6890 (special-purpose addresses), RFC 5771 (multicast)",
    check: Check::Described(check_operators),
};

pub(super) const OPEN_TO_RULE: Rule = Rule {
    code: "L0114",
    ensures: "Ensure a component is opened to a network only if it has clients, and the network is a valid source range.",
    explain: r#"`.open_to("10.9.0.0/16")` lets people and programs outside the cluster connect to the port that clients of
a component use. A component without such a port, such as a task, has nothing to open. Packets from other machines never
come from 127.0.0.0/8, 0.0.0.0/8, 169.254.0.0/16 or the addresses from 224.0.0.0 upwards.

Name the network of the clients, on the component that they connect to. For PostgreSQL that is usually `HaProxy` or
`PgBouncer`, because they route to the current primary. `"0.0.0.0/0"` makes a public TCP service, such as mail or MQTT. On a
store it gets a warning: scanners find such a port within hours."#,
    source: "the meaning of an endpoint; RFC 6890 (special-purpose addresses), RFC 5771 (multicast)",
    check: Check::Described(check_open_to),
};

/// Addresses that packets from other machines never come from (RFC 6890, RFC 5771).
const INVALID_SOURCE_RANGES: [Cidr; 4] = [
    Cidr::containing(Ip::new(0, 0, 0, 0), 8),
    Cidr::containing(Ip::new(127, 0, 0, 0), 8),
    Cidr::containing(Ip::new(169, 254, 0, 0), 16),
    Cidr::containing(Ip::new(224, 0, 0, 0), 3),
];

fn check_operators(view: &View<'_>, report: &mut Report) {
    for Setting { value, origin } in &view.cluster.operators {
        if let Some(invalid_range) = containing_range(&INVALID_SOURCE_RANGES, value) {
            report.push(
                OPERATORS_RULE
                    .error(format!("operators cannot connect from {value}"))
                    .primary(
                        origin.clone(),
                        format!("packets from other machines never come from {invalid_range}"),
                    )
                    .note("the firewall would accept SSH from there only, and logins from other machines would fail")
                    .help("name the network in which operators or their jump host are, such as `cidr!(\"10.9.0.0/24\")`"),
            );
        }
    }
}

fn check_open_to(view: &View<'_>, report: &mut Report) {
    for (component, declaration) in &view.declared {
        let name = name_of(*component);
        for Setting { value, origin } in &component.meta().open_to {
            let from = ExternalClients::Network(*value);
            if !declaration
                .ingress
                .iter()
                .any(|opening| opening.from == from)
            {
                report.push(
                    OPEN_TO_RULE
                        .error(format!("`{name}` has no port that clients use"))
                        .primary(origin.clone(), "this opens nothing")
                        .help(
                            "remove the call, or write it on the component that clients connect to",
                        ),
                );
            }
            if value.prefix() == 0 && is_store(view, declaration) {
                report.push(
                    OPEN_TO_RULE
                        .warning(format!("`{name}` is open to the whole internet"))
                        .primary(origin.clone(), "everyone can connect and try to log in")
                        .help("name the network of its clients, such as `\"10.9.0.0/24\"`"),
                );
            }
            if let Some(invalid_range) = containing_range(&INVALID_SOURCE_RANGES, value) {
                let why = format!("packets from other machines never come from {invalid_range}");
                report.push(
                    OPEN_TO_RULE
                        .error(format!("no client of `{name}` connects from {value}"))
                        .primary(origin.clone(), why)
                        .help(
                            "name the network in which the clients are, such as `\"10.9.0.0/24\"`",
                        ),
                );
            }
        }
    }
}

/// Whether a component's client port leads to a store: its clients log in, or know all its members.
fn is_store(view: &View<'_>, declaration: &Declaration) -> bool {
    let declared = view.by_name();
    let candidate = declaration.endpoints.first();
    let candidate =
        candidate.filter(|_| declaration.edge.is_none() && declaration.fronts.is_empty());
    let fronted = declaration.fronts.iter().map(|front| &front.endpoint);
    let backend = candidate.and_then(|candidate| candidate.backend.as_ref());
    let further = fronted
        .chain(backend)
        .filter_map(|to| find_endpoint(&declared, to));
    let mut reached = candidate.into_iter().chain(further);
    reached.any(|endpoint| endpoint.login.is_some() || endpoint.reach != Reach::Any)
}

fn check_addresses(view: &View<'_>, report: &mut Report) {
    let inventory = &view.cluster.inventory;
    for network in inventory.networks() {
        if network.ranges().any(|range| range.prefix() == 0) {
            report.push(
                ADDRESSES_RULE
                    .error(format!(
                        "network {} cannot be the whole internet",
                        network.name
                    ))
                    .primary(
                        network.cidr_origin.clone(),
                        "0.0.0.0/0 contains every address",
                    )
                    .help(format!(
                        "write the range that the hosts share; {OUT_OF_RANGE_HELP}"
                    )),
            );
        }
        if let Some(why) = network
            .router()
            .and_then(|ip| invalid_address_reason(network, ip))
        {
            let finding = ADDRESSES_RULE
                .error(format!("the gateway {} {why}", network.gateway))
                .primary(network.gateway_origin.clone(), format!("the gateway {why}"))
                .help(format!(
                    "write the address of a router in {}, or leave `gateway` out",
                    network.cidr
                ));
            report.push(with_range(finding, network));
        }
    }
    let networks = inventory.networks().iter();
    let networks: BTreeMap<&Name, &Network> =
        networks.map(|network| (&network.name, network)).collect();
    for host in inventory.hosts() {
        for address in &host.addresses {
            report.extend(address_of(host, address, &networks));
        }
        for nat in host.public_addresses() {
            if nat.is_nat && !is_public(nat.ip) {
                report.push(ADDRESSES_RULE.error(format!("{} cannot be the public address of {}", nat.ip, host.name))
.primary(nat.origin, "the internet does not reach this")
.help("write the public address that the provider's console shows for the host"));
            }
        }
        if let Some(Setting { value, origin }) = &host.public
            && let Some(invalid_range) = INVALID_SOURCE_RANGES
                .iter()
                .find(|range| range.contains(*value))
        {
            report.push(
                ADDRESSES_RULE
                    .error(format!(
                        "{value} cannot be the public address of {}",
                        host.name
                    ))
                    .primary(
                        origin.clone(),
                        format!("no client can connect to {invalid_range}"),
                    )
                    .help("write the public address that `ip -4 address` shows on the host"),
            );
        }
    }
}

/// How to describe an address that is outside the range of a network.
const OUT_OF_RANGE_HELP: &str = "add a further range to the network with `routed`, or write a public address as `public` of its host";

/// The finding with the addresses of a network.
fn with_range(finding: Diagnostic, network: &Network) -> Diagnostic {
    let range = format!("its addresses are {}", network.cidr);
    finding.secondary(network.cidr_origin.clone(), range)
}

fn address_of(
    host: &Host,
    address: &Address,
    networks: &BTreeMap<&Name, &Network>,
) -> Option<Diagnostic> {
    let (name, ip, on) = (&host.name, address.ip, &address.network);
    let Some(network) = networks.get(on) else {
        let known = networks.keys().map(|known| known.as_str());
        let declare = format!("declare the network `{on}`");
        let help = match nearest(on.as_str(), known) {
            Some(meant) => format!("write `{meant}`, or {declare}"),
            None => declare,
        };
        return Some(
            ADDRESSES_RULE
                .error(format!("{name} has address {ip} on unknown network {on}"))
                .primary(address.origin.clone(), "this network is not declared")
                .help(help),
        );
    };
    let finding = |why: String, or: &str| {
        ADDRESSES_RULE
            .error(format!("address {ip} of {name} {why}"))
            .primary(address.origin.clone(), why)
            .help(format!("write an unused address of {}{or}", network.cidr))
    };
    if let Some(why) = invalid_address_reason(network, ip) {
        let or = match network.local_subnet(ip) {
            Some(_) => String::new(),
            None => format!(", {OUT_OF_RANGE_HELP}"),
        };
        return Some(with_range(finding(why, &or), network));
    }
    (network.router() == Some(ip)).then(|| {
        let or = ", or leave `gateway` out if the network has no router";
        finding(format!("is the gateway of network {on}"), or)
            .secondary(network.gateway_origin.clone(), "the address of the router")
    })
}

/// The reason why nothing on this network can have the address.
fn invalid_address_reason(network: &Network, ip: Ip) -> Option<String> {
    let name = &network.name;
    let Some(cidr) = network.local_subnet(ip) else {
        return Some(format!("is outside network {name}"));
    };
    // A network of one or two addresses has neither a network address nor a broadcast address (RFC 3021).
    let is_small = cidr.prefix() >= 31;
    if !is_small && ip == cidr.network() {
        Some(format!(
            "is the first address of network {name}, which is reserved"
        ))
    } else if !is_small && ip == cidr.broadcast() {
        Some(format!(
            "is the last address of network {name}, its broadcast address"
        ))
    } else {
        None
    }
}

fn check_unique_addresses(view: &View<'_>, report: &mut Report) {
    let hosts = || view.cluster.inventory.hosts().iter();
    for host in hosts() {
        let mut on: BTreeMap<&Name, &Address> = BTreeMap::new();
        for address in &host.addresses {
            let first = on.insert(&address.network, address);
            let Some(first) = first.filter(|first| first.ip != address.ip) else {
                continue;
            };
            let (name, network) = (&host.name, &address.network);
            let title = format!("{name} has two addresses on network {network}");
            let unused = "the second address, which would not be used";
            report.push(
                UNIQUE_ADDRESS_RULE
                    .error(title)
                    .primary(first.origin.clone(), "the first address")
                    .primary(address.origin.clone(), unused)
                    .help("remove one of them"),
            );
        }
    }
    let addresses = hosts().flat_map(|host| {
        let addresses = host.addresses.iter();
        let own = addresses.map(|address| {
            (
                IpAddr::from(address.ip.addr()),
                Some(&address.network),
                address.origin.clone(),
            )
        });
        let public = host.public_addresses().into_iter();
        let public = public.map(|public| (public.ip, None, public.origin));
        own.chain(public)
            .map(move |(ip, network, origin)| (ip, (host, network, origin)))
    });
    for (ip, owners) in group_by_shared_key(addresses) {
        let hosts = format_list(owners.iter().map(|(host, ..)| &host.name));
        let finding = UNIQUE_ADDRESS_RULE.error(format!("address {ip} is assigned to {hosts}"));
        let help = match owners.iter().any(|(_, network, _)| network.is_none()) {
            true => {
                "write as `public` an address that only this host has, and that is not among its `addresses`"
            }
            false => "give each host its own address",
        };
        let places = owners.iter().map(|(host, network, origin)| match network {
            Some(network) => (origin, format!("{} on network {network}", host.name)),
            None => (origin, format!("the public address of {}", host.name)),
        });
        report.push(label_origins(finding, places).help(help));
    }
}

fn check_overlap(view: &View<'_>, report: &mut Report) {
    let networks = view.cluster.inventory.networks();
    let range = |network: &Network| format!("{} is {}", network.name, network.cidr);
    for (index, first) in networks.iter().enumerate() {
        let others = networks[index + 1..].iter();
        let overlaps = |second: &&Network| {
            let mut ranges = first.ranges();
            ranges.any(|range| second.ranges().any(|other| range.overlaps(&other)))
        };
        for second in others.filter(overlaps) {
            let title = format!("networks {} and {} overlap", first.name, second.name);
            report.push(
                OVERLAP_RULE
                    .error(title)
                    .primary(first.cidr_origin.clone(), range(first))
                    .primary(second.cidr_origin.clone(), range(second))
                    .help("give each network its own address range"),
            );
        }
    }
}

fn check_listen_networks(view: &View<'_>, report: &mut Report) {
    let mut without: BTreeMap<&Name, &Origin> = BTreeMap::new();
    let mut missing: BTreeMap<(&Name, NetworkRef), (&Origin, BTreeSet<HostRef>)> = BTreeMap::new();
    for (component, _, member) in view.members() {
        let name = &component.meta().name;
        let Some(network) = member.network else {
            without.insert(&name.value, &name.origin);
            continue;
        };
        let inventory = view.site.inventory;
        // `L0107` reports handles of other sites.
        if let (Some(host), Some(network_found)) =
            (inventory.host(member.host), inventory.network(network))
            && host.address_on(&network_found.name).is_none()
        {
            let (_, hosts) = missing
                .entry((&name.value, network))
                .or_insert_with(|| (&member.origin, BTreeSet::new()));
            hosts.insert(member.host);
        }
    }
    if !without.is_empty() {
        let cluster = &view.cluster.name.origin;
        let mut finding = LISTEN_NETWORK_RULE
            .error(format!(
                "no network is set for {}",
                backticked(without.keys())
            ))
            .primary(cluster.clone(), "the cluster has no network");
        for (name, origin) in without.into_iter().take(MAX_LISTED) {
            finding = finding.secondary(origin.clone(), format!("`{name}` has no network either"));
        }
        report.push(finding.help(
            "add `.network(networks::…)` to the cluster, for all components without a network",
        ));
    }
    for ((component, network), (origin, hosts)) in missing {
        let on = format_list(&hosts);
        let title = format!("`{component}` on {on} has no address on network {network}");
        let mut finding = LISTEN_NETWORK_RULE
            .error(title)
            .primary(origin.clone(), format!("`{component}` is placed here"));
        let hosts = hosts.into_iter().take(MAX_LISTED);
        for host in hosts.filter_map(|host| view.site.host(host)) {
            finding = finding.secondary(host.origin.clone(), format!("no address on {network}"));
        }
        report.push(finding.help(format!(
            "give the host an address on {network}, or set another network with `.network(…)`"
        )));
    }
}

fn check_handles(view: &View<'_>, report: &mut Report) {
    let (cluster, inventory) = (view.cluster, view.site.inventory);
    let metas = || view.declared.iter().map(|(component, _)| component.meta());
    let networks = cluster.network.iter().chain(&cluster.trusted_networks);
    for network in networks.chain(metas().filter_map(|meta| meta.network.as_ref())) {
        if inventory.network(network.value).is_none() {
            let known = inventory.networks().iter().map(|known| known.name.as_str());
            let name = network.value.name();
            report.push(foreign_handle_finding(
                "network",
                name,
                &network.origin,
                view,
                known,
            ));
        }
    }
    let placed = metas().filter_map(|meta| meta.on.as_ref());
    let placed = placed.flat_map(|on| on.value.iter().map(move |host| (*host, &on.origin)));
    let members = view.members();
    let members = members.map(|(.., member)| (member.host, &member.origin));
    let hosts = placed.chain(members);
    let unknown = hosts.filter(|(host, _)| inventory.host(*host).is_none());
    for (host, origin) in unknown.collect::<BTreeSet<(HostRef, &Origin)>>() {
        let known = inventory.hosts().iter().map(|host| host.name.as_str());
        report.push(foreign_handle_finding(
            "host",
            host.name(),
            origin,
            view,
            known,
        ));
    }
}

fn foreign_handle_finding<'n>(
    what: &str,
    name: &str,
    origin: &Origin,
    view: &View<'_>,
    known: impl Iterator<Item = &'n str>,
) -> Diagnostic {
    let cluster = view.site.folder;
    let help = match nearest(name, known) {
        Some(meant) => format!("use the handle of {meant}"),
        None => {
            format!("use the handle of a {what} of the site that was passed to `Cluster::new`")
        }
    };
    let title = format!("{what} `{name}` does not belong to cluster `{cluster}`");
    HANDLES_RULE
        .error(title)
        .primary(origin.clone(), format!("uses {what} `{name}`"))
        .secondary(
            view.cluster.name.origin.clone(),
            format!("the cluster's inventory has no {what} with this name"),
        )
        .help(help)
}
