//! Checks that a value with one host stands for one address.

use crate::component::{Check, Component, EndpointRef, Part, ProxyChoice, Rule, View, name_of};
use crate::localization::format_list;
use crate::report::Report;

pub(in crate::check) const SINGLE_HOST_RULE: Rule = Rule {
    code: "L0419",
    ensures: "Ensure a component that takes a host and a port apart reaches the endpoint at a single address.",
    explain: r"`pg.primary().host()` is one host. A client that has a load balancer on its own host uses that one, and does not depend on any other
host. A client without one has to know all of them: with only the first, it would fail with that host, although `survives(…)` says otherwise.

Run the load balancer on each host of the client. Clients of NATS and Redis Cluster have to know every server, so pass them the list,
such as `nats.servers()`, and the login apart.",
    source: "the meaning of the claim `survives(…)`",
    check: Check::Described(check_single_host),
};

fn check_single_host(view: &View<'_>, report: &mut Report) {
    for (component, declaration) in &view.declared {
        let needs = declaration.needs.iter();
        for need in needs.filter(|need| splits_address(*component, &need.endpoint)) {
            let client = declaration.group(&need.group);
            let connection_path = ProxyChoice::of(&view.by_component, client, &need.endpoint)
                .filter(ProxyChoice::is_list);
            let (servers, help) = match connection_path {
                None | Some(ProxyChoice::Colocated(_)) => continue,
                Some(ProxyChoice::Each(entry_point)) => (
                    entry_point.group,
                    "pass all addresses, such as `.servers()`, and the login apart".to_owned(),
                ),
                Some(ProxyChoice::Remote {
                    entry_point,
                    unserved_hosts,
                    nearest,
                }) => {
                    let hosts = format_list(unserved_hosts.iter().map(|host| host.name()));
                    (
                        entry_point.group,
                        format!("run `{}` on {hosts} too", nearest.group.name),
                    )
                }
            };
            let (name, store) = (name_of(*component), &need.endpoint.component);
            let (count, group) = (servers.members.len(), &servers.name);
            let why = format!("it has to know all {count} members of `{group}`");
            report.push(
                SINGLE_HOST_RULE
                    .error(format!(
                        "`{name}` has no single host and port for `{store}`"
                    ))
                    .primary(need.origin.clone(), why)
                    .help(help),
            );
        }
    }
}

/// Whether a value of the client has only the host or only the port of an endpoint.
pub(super) fn splits_address(client: &dyn Component, wanted: &EndpointRef) -> bool {
    let mut parts = client.values().into_iter().flat_map(|value| value.parts());
    parts.any(|part| matches!(part, Part::Host(of) | Part::Port(of) if of == wanted))
}
