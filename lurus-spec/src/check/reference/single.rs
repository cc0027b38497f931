//! Checks that a value with one host stands for one address.

use std::collections::BTreeSet;

use crate::check::endpoint_in;
use crate::component::{Check, EndpointRef, Group, Part, Reach, Rule, View, name_of};
use crate::model::HostRef;
use crate::report::Report;

pub(in crate::check) const SINGLE: Rule = Rule {
    code: "L0419",
    ensures: "Ensure a component that takes a host and a port apart reaches the endpoint at a single address.",
    explain: r"`pg.primary().host()` is one host. A client that has a load balancer on its own host uses that one, and does not depend on any other
host. A client without one has to know all of them: with only the first, it would fail with that host, although `survives(…)` says otherwise.

Run the load balancer on each host of the client. Clients of NATS and Redis Cluster have to know every server, so pass them the list,
such as `nats.servers()`, and the login apart.",
    source: "the meaning of the claim `survives(…)`",
    check: Check::Described(single),
};

fn single(view: &View<'_>, report: &mut Report) {
    for (component, declaration) in &view.declared {
        let values = component.values();
        let parts = values.iter().flat_map(|value| value.parts());
        let apart = parts.filter_map(|part| {
            let (Part::Host(endpoint) | Part::Port(endpoint)) = part else {
                return None;
            };
            Some(endpoint)
        });
        let apart: BTreeSet<&EndpointRef> = apart.collect();
        let needs = declaration.needs.iter();
        for need in needs.filter(|need| apart.contains(&need.endpoint)) {
            let Some((servers, reach)) = entry(view, &need.endpoint) else {
                continue;
            };
            let own = declaration.group(&need.group).map(Group::hosts);
            let (own, served) = (own.unwrap_or_default(), servers.hosts());
            let without: Option<&HostRef> = own.difference(&served).next();
            let (count, group) = (servers.members.len(), &servers.name);
            let help = match (reach, without) {
                _ if count < 2 => continue,
                (Reach::Each, _) => {
                    "pass all addresses, such as `.servers()`, and the login apart".to_owned()
                }
                (Reach::Any | Reach::Role, Some(host)) => format!("run `{group}` on {host} too"),
                (Reach::Any | Reach::Role, None) => continue,
            };
            let (name, store) = (name_of(*component), &need.endpoint.component);
            let why = format!("it has to know all {count} members of `{group}`");
            report.push(
                SINGLE
                    .error(format!(
                        "`{name}` has no single host and port for `{store}`"
                    ))
                    .primary(need.origin.clone(), why)
                    .help(help),
            );
        }
    }
}

/// The group that clients of an endpoint connect to; `None` if it is outside the cluster, or if the platform routes them.
pub(super) fn entry<'v>(view: &'v View<'_>, wanted: &EndpointRef) -> Option<(&'v Group, Reach)> {
    let by_name = view.by_name();
    let endpoint = endpoint_in(&by_name, wanted)?;
    let all = || view.declarations();
    let (group, reach) = match endpoint.reach {
        Reach::Role => {
            let mut fronts = all().flat_map(|own| &own.fronts);
            let front = fronts.find(|front| &front.endpoint == wanted)?;
            (&front.group, Reach::Any)
        }
        Reach::Each | Reach::Any => (endpoint.group()?.0, endpoint.reach),
    };
    Some((all().find_map(|own| own.group(group))?, reach))
}
