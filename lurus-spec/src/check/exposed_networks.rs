//! Checks of networks that outsiders could reach: unencrypted traffic on them, and members that
//! listen on public addresses.

use std::collections::BTreeMap;

use crate::check::plaintext::{Kind, PlaintextConnection, plaintext_connections};
use crate::check::{MAX_LISTED, containing_range, find_endpoint};
use crate::component::{Check, Rule, Transport, View, backticked, label_origins, name_of};
use crate::literal::{Cidr, Ip, Name};
use crate::localization::format_list;
use crate::model::public::NON_PUBLIC_RANGES;
use crate::model::{Network, NetworkRef};
use crate::plan::ExternalClients;
use crate::report::{Origin, Report};

pub(super) const PLAINTEXT_RULE: Rule = Rule {
    code: "L0702",
    ensures: "Ensure unencrypted traffic between hosts stays on networks that are declared private.",
    explain: r"Between hosts, everyone on the same network or along the path can read plaintext traffic, passwords
included: a neighbour in a shared cloud network, a switch, a tunnel that is not encrypted. On a single host, other
machines cannot.

By default, the traffic to every store and between its members is encrypted. If the description turns that off, remove the call:
`cargo xtask rollout` turns TLS on without downtime. Some traffic stays unencrypted: requests from the edge to services
and between services, most metrics, alerts, and that of components `without_tls`.

If only the hosts of this cluster and the people who run them are on the network, and the links between its parts are
encrypted or your own, declare it on the cluster: `.trusts(networks::LAN)`. Otherwise put the members on a private network
(`.network(…)`), such as a VPC of their own or WireGuard between the hosts, or place the two sides on one host.

The same holds for a store that `.open_to(…)` opens to public addresses.",
    source: "PostgreSQL 16, libpq: sslmode; Redis, security: network; NIST SP 800-52r2, section 1",
    check: Check::Described(check_plaintext),
};

pub(super) const PUBLIC_LISTENER_RULE: Rule = Rule {
    code: "L0703",
    ensures: "Ensure only members that serve outside users listen on public addresses.",
    explain: r"When a database, a metrics store or an admin page listens on a public address, one mistake in the firewall
exposes it to everyone: a rule that is flushed during troubleshooting, or Docker publishing ports ahead of the firewall
rules. Such addresses are scanned all the time, and open services are taken over within hours.

Give the hosts an address on a private network and let the component listen there, with `.network(…)`: addresses of
10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16 and 100.64.0.0/10 cannot be reached from outside. If the range only looks
public and is not routed anywhere, declare that on the cluster, with `.trusts_public(networks::…)`. Components that serve users, such as
Nginx, may listen on public addresses.",
    source: "RFC 1918; RFC 6598; CIS Docker Benchmark 5.14: bind incoming traffic to a specific host interface",
    check: Check::Described(check_public_listeners),
};

pub(super) const TRUSTED_NETWORK_RULE: Rule = Rule {
    code: "L0708",
    ensures: "Ensure a network with public addresses is not trusted like a private one.",
    explain: r"The edge passes requests to services in plaintext, with their cookies and passwords, and metrics travel in the same way.
`.trusts(…)` allows that on a private network. Between public addresses, everybody on the path can read and change this traffic.

Put the hosts on their provider's private network, or join them with WireGuard: the manual's page Rented servers has the steps.
Do so even with one host, which can then get others without a change of its address. If the range is your own and its packets never
leave your network, write `.trusts_public(…)` in place of `.trusts(…)`.",
    source: "RFC 1918; RFC 6598",
    check: Check::Described(check_trusted_networks),
};

const ENCRYPT_HELP: &str = "remove the call that turns encryption off, and `cargo xtask rollout` turns it on while clients write";

fn check_plaintext(view: &View<'_>, report: &mut Report) {
    // A platform uses its own network, not the networks of the description.
    if view.site.platform.is_some() {
        return;
    }
    // A rollout to TLS passes through the plaintext that already runs.
    if view.cluster.is_variant {
        return;
    }
    check_open_plaintext(view, report);
    for (network, connection) in plaintext_connections(&view.by_component, &view.site) {
        let open = view.site.inventory.network(network);
        let Some(network) = open.filter(|_| !view.trusts(network)) else {
            continue;
        };
        let title = format!(
            "network {} carries unencrypted traffic between hosts",
            network.name
        );
        let not_private = "this network is not declared private";
        let finding = PLAINTEXT_RULE
            .error(title)
            .secondary(network.origin.clone(), not_private);
        let connections = connection.iter().take(MAX_LISTED).map(|connection| {
            let (from, to) = (connection.from, connection.to);
            let what = match connection.kind {
                Kind::Login => format!("`{from}` logs in to `{to}` on another host"),
                Kind::Query => format!("`{from}` connects to `{to}` on another host"),
                Kind::Consensus => format!("members of `{from}` connect to each other"),
                Kind::Scrape => format!("`{from}` scrapes `{to}`"),
            };
            (connection.origin, format!("{what} without encryption"))
        });
        let mut finding = label_origins(finding, connections);
        if let Some(more @ 1..) = connection.len().checked_sub(MAX_LISTED) {
            finding = finding.note(format!("{more} more connections over it are unencrypted"));
        }
        let unavoidable = connection.iter().filter(|connection| !connection.avoidable);
        let mut unavoidable: Vec<String> = unavoidable
            .map(|PlaintextConnection { kind, from, to, .. }| match kind {
                Kind::Login | Kind::Query => format!("`{from}` to `{to}`"),
                Kind::Consensus => format!("`{from}` among its members"),
                Kind::Scrape => format!("the metrics that `{from}` scrapes"),
            })
            .collect();
        unavoidable.dedup();
        if !unavoidable.is_empty() {
            finding = finding.note(format!(
                "these cannot be encrypted: {}",
                format_list(unavoidable)
            ));
        }
        let trusts = match public_range(network) {
            Some(_) => for_public(network),
            None => format!(
                "add `.trusts({})` after `Cluster::new(…)` if only hosts of this cluster are on it",
                handle(network)
            ),
        };
        report.push(finding.help(
            match connection.iter().any(|connection| connection.avoidable) {
                true => format!("{ENCRYPT_HELP}; or {trusts}"),
                false => trusts,
            },
        ));
    }
}

/// Finds stores without TLS that are opened to public addresses. A private range is taken for a VPN.
fn check_open_plaintext(view: &View<'_>, report: &mut Report) {
    const VPN_HELP: &str = "let these clients connect through a VPN, and write its private range";
    let declared = view.by_name();
    let mut names = declared.keys();
    let is_avoidable = names.any(|name| {
        let state = view.cluster.encryption_at(name);
        state.is_some_and(|state| !state.clients_use_tls())
    });
    let trusted = view.cluster.trusted_networks.iter();
    let trusted = trusted.filter_map(|set| view.site.inventory.network(set.value));
    let mut private: Vec<Cidr> = trusted.flat_map(Network::ranges).collect();
    private.extend(NON_PUBLIC_RANGES);
    private.push(Cidr::containing(Ip::new(127, 0, 0, 0), 8));
    for (component, declaration) in &view.declared {
        let own = declaration
            .endpoints
            .first()
            .filter(|_| declaration.edge.is_none());
        let fronted = declaration.fronts.iter().map(|front| &front.endpoint);
        let passed = own
            .filter(|own| own.protocol == "tcp")
            .and_then(|own| own.backend.as_ref());
        let further = fronted
            .chain(passed)
            .filter_map(|to| find_endpoint(&declared, to));
        let mut reached = own
            .into_iter()
            .filter(|own| own.protocol != "tcp")
            .chain(further);
        let is_plain = reached.any(|endpoint| {
            let has_login = endpoint.login.is_some() || endpoint.backend.is_some();
            has_login && endpoint.transport == Transport::Plaintext
        });
        // `L0114` reports a store that is open to everybody.
        let networks = component.meta().open_to.iter();
        let networks = networks.filter(|set| is_plain && set.value.prefix() > 0);
        for set in networks.filter(|set| containing_range(&private, &set.value).is_none()) {
            let name = name_of(*component);
            report.push(
                PLAINTEXT_RULE
                    .error(format!(
                        "clients in {} reach `{name}` without encryption",
                        set.value
                    ))
                    .primary(set.origin.clone(), "a public address range")
                    .help(match is_avoidable {
                        true => format!("{ENCRYPT_HELP}; or {VPN_HELP}"),
                        false => VPN_HELP.to_owned(),
                    }),
            );
        }
    }
}

fn check_public_listeners(view: &View<'_>, report: &mut Report) {
    let networks = view.site.inventory.networks().iter();
    let open: BTreeMap<&str, &Network> = networks
        .filter(|network| public_range(network).is_some())
        .map(|network| (network.name.as_str(), network))
        .collect();
    if open.is_empty() {
        return;
    }
    let mut listening: BTreeMap<NetworkRef, BTreeMap<&Name, &Origin>> = BTreeMap::new();
    for (component, declaration) in &view.declared {
        let mut ingress = declaration.ingress.iter();
        let serves = ingress.any(|opening| opening.from == ExternalClients::Anyone)
            || !declaration.edge_options.access.open_to.is_empty();
        let members = declaration.groups.iter().flat_map(|group| &group.members);
        for member in members.filter(|member| !serves && !member.ports.is_empty()) {
            let network = member
                .network
                .filter(|network| open.contains_key(network.name()) && !view.trusts(*network));
            if let Some(network) = network {
                let on = listening.entry(network).or_default();
                on.entry(name_of(*component)).or_insert(&member.origin);
            }
        }
    }
    for (network, components) in listening {
        let network = open[network.name()];
        let finding = PUBLIC_LISTENER_RULE.error(format!(
            "{} can be reached from the internet, on network {}",
            backticked(components.keys()),
            network.name
        ));
        let places = components
            .into_iter()
            .take(MAX_LISTED)
            .map(|(name, origin)| {
                let text = format!("`{name}` listens here but serves no outside users");
                (origin, text)
            });
        report.push(
            label_origins(finding, places)
                .secondary(
                    network.cidr_origin.clone(),
                    format!("{} is a public address range", network.cidr),
                )
                .help(format!(
                    "move it to a private network of its hosts, with `.network(…)`; if this range is not reached from the internet, write `.trusts_public({})`",
                    handle(network)
                )),
        );
    }
}

fn check_trusted_networks(view: &View<'_>, report: &mut Report) {
    let inventory = view.site.inventory;
    for set in &view.cluster.trusted_networks {
        let is_stated = view
            .cluster
            .trusts_public
            .iter()
            .any(|stated| stated.value == set.value);
        let Some(network) = inventory.network(set.value).filter(|_| !is_stated) else {
            continue;
        };
        let Some(range) = public_range(network) else {
            continue;
        };
        report.push(
            TRUSTED_NETWORK_RULE
                .error(format!(
                    "network {} is trusted, but has public addresses",
                    network.name
                ))
                .primary(
                    set.origin.clone(),
                    "this lets requests and their cookies travel in plaintext",
                )
                .secondary(
                    network.cidr_origin.clone(),
                    format!("its range {range} is public"),
                )
                .help(for_public(network)),
        );
    }
}

fn public_range(network: &Network) -> Option<Cidr> {
    network
        .ranges()
        .find(|range| containing_range(&NON_PUBLIC_RANGES, range).is_none())
}

fn handle(network: &Network) -> String {
    format!(
        "networks::{}",
        network.name.as_str().replace('-', "_").to_ascii_uppercase()
    )
}

fn for_public(network: &Network) -> String {
    format!(
        "give the hosts addresses on the provider's private network or on WireGuard, and write their public ones as `public`; if this traffic never crosses the internet, write `.trusts_public({})`",
        handle(network)
    )
}

#[cfg(test)]
mod tests {
    use crate::component::Cluster;
    use crate::fixture::{APP, DATA, NODES, Web, cluster, codes, inventory};
    use crate::literal::Size;
    use crate::model::{Encryption, Host, HostRef, ImageRef, Inventory};
    use crate::plan::checked;
    use crate::product::redis::Redis;
    use crate::product::service::Service;

    use super::*;

    /// What is found of a cluster that trusts these networks only.
    fn codes_when_trusting(networks: &[NetworkRef], mut cluster: Cluster) -> Vec<String> {
        cluster
            .trusted_networks
            .retain(|set| networks.contains(&set.value));
        codes(&cluster)
    }

    /// A store on the first host, asked from there and from others, and pages on another network that every host asks.
    fn cluster_with_client(from: &[HostRef]) -> Cluster {
        let mut cluster = cluster();
        let cache = cluster.add(Redis::new("cache").on([NODES[0]]));
        let pages = cluster.add(Web::new("pages").on(from.iter().copied()).network(APP));
        cluster.add(
            Service::new("shop", ImageRef::new("app"))
                .on(from.iter().copied())
                .port("http", 9000)
                .env("REDIS_CONN_STRING", cache.url())
                .env("PAGES", pages.http()),
        );
        cluster
    }

    #[test]
    fn a_connection_within_a_host_needs_no_private_network() {
        assert!(codes_when_trusting(&[], cluster_with_client(&NODES[..1])).is_empty());
        // The pages of the own host are asked, and the store of another.
        assert_eq!(
            codes_when_trusting(&[], cluster_with_client(&NODES)),
            ["error L0702"]
        );
        assert!(codes_when_trusting(&[DATA], cluster_with_client(&NODES)).is_empty());
    }

    #[test]
    fn encrypted_connections_need_no_private_network() {
        let found = |state| {
            let cluster = cluster_with_client(&NODES).encryption(state);
            codes_when_trusting(&[], cluster).contains(&"error L0702".to_owned())
        };
        assert_eq!(Encryption::ALL.map(found), [true, true, false, false]);
    }

    #[test]
    fn a_rollout_to_tls_may_begin_with_plaintext() {
        let mut cluster = cluster_with_client(&NODES);
        cluster.is_variant = true;
        assert!(codes_when_trusting(&[], cluster).is_empty());
    }

    #[test]
    fn addresses_of_the_internet_are_known() {
        let on = |cidr: &str, gateway: &str, ip: &str| {
            let network = Network::new(checked("data"), checked(cidr), checked(gateway));
            let host = Host::new(checked("node-1"), 4, Size::gib(16), Size::gib(100))
                .at(checked("data"), checked(ip));
            let images = inventory().images().into();
            let mut cluster = Cluster {
                inventory: Inventory::new(vec![network], vec![host], images),
                ..cluster()
            };
            cluster.add(Redis::new("cache").on([NODES[0]]));
            codes_when_trusting(&[], cluster)
        };
        assert!(on("100.64.0.0/16", "100.64.0.1", "100.64.0.2").is_empty());
        assert!(on("172.16.9.0/24", "172.16.9.1", "172.16.9.2").is_empty());
        assert_eq!(
            on("172.32.0.0/16", "172.32.0.1", "172.32.0.2"),
            ["error L0703"]
        );
        assert_eq!(on("8.8.8.0/24", "8.8.8.1", "8.8.8.2"), ["error L0703"]);
    }
}
