//! Checks of the things that components refer to: endpoints of others, images, secrets, and their own parts.

mod address_list;
mod complete_address;
mod cycle;
mod image;
mod self_reference;
mod single_host;

use std::collections::BTreeSet;

use crate::check::{find_endpoint, group_by_shared_key};
use crate::component::{
    Check, Component, EndpointRef, Reach, Rule, Value, View, backticked, label_origins, name_of,
};
use crate::literal::SecretName;
use crate::plan::PlatformService;
use crate::report::{Origin, Report, nearest};

pub(super) use address_list::ADDRESS_LIST_RULE;
pub(super) use complete_address::COMPLETE_ADDRESS_RULE;
pub(super) use cycle::NO_CYCLE_RULE;
pub(super) use image::IMAGES_RULE;
pub(super) use self_reference::SELF_REFERENCE_RULE;
pub(super) use single_host::SINGLE_HOST_RULE;

pub(super) const NEEDS_RULE: Rule = Rule {
    code: "L0401",
    ensures: "Ensure every endpoint that a component needs or proxies exists in the cluster.",
    explain: r"`redis.addresses()` is a reference to an endpoint of the component `redis`. The reference is a value, so it can be
stored and passed to a component of another cluster, or of a cluster to which `redis` was never added. Then there is
nothing to connect to: the program would start with an empty list of addresses.

Add the component with `cluster.add(…)` and use the reference that this call returns.",
    source: "the meaning of a need: a component cannot work without it",
    check: Check::Described(check_needs),
};

pub(super) const NAMED_RESOURCE_RULE: Rule = Rule {
    code: "L0410",
    ensures: "Ensure everything that a value refers to by name, such as a database, exists.",
    explain: r#"`pg.primary().dsn("orders")` names a database. When the cluster is first created, only the roles and databases in the
description are created. If `orders` is not among them, the program starts, connects, and is refused with `database
"orders" does not exist`, on every instance at once.

Create it where the others are created, with `.database("orders")`, or use the name of an existing one."#,
    source: "PostgreSQL, libpq connection strings: the database must exist",
    check: Check::Described(check_named_resources),
};

pub(super) const LOAD_BALANCER_RULE: Rule = Rule {
    code: "L0402",
    ensures: "Ensure every needed endpoint that is reached by role has a load balancer in front of it.",
    explain: r"An endpoint such as the primary of a replicated database moves from member to member. A client that knows
only the members does not know which one has the role now, so half of its writes fail after a failover. Clients have to
connect to a load balancer that asks the members which of them has the role.

Add a load balancer for the endpoint, such as `HaProxy`.",
    source: "Patroni, REST API: health checks by role are meant for a load balancer",
    check: Check::Described(check_load_balancers),
};

pub(super) const UNIQUE_SECRETS_RULE: Rule = Rule {
    code: "L0405",
    ensures: "Ensure every secret is declared once.",
    explain: r"A secret is identified by its name, and its declaration says what it is for. Two declarations of one name would share
a value by accident: anyone who may read one secret may read the other, and a new value for one breaks the other.

Give the cluster's secret, or one of the two components, another name.",
    source: "OWASP, Secrets Management Cheat Sheet: one secret for one purpose",
    check: Check::Described(check_unique_secrets),
};

/// Every endpoint that a component needs or stands in front of, with the component and the place that says so.
pub(super) fn required_endpoints<'v>(
    view: &'v View<'_>,
) -> impl Iterator<Item = (&'v dyn Component, &'v EndpointRef, &'v Origin)> {
    view.declared.iter().flat_map(|(component, declaration)| {
        let needs = declaration
            .needs
            .iter()
            .map(move |need| (*component, &need.endpoint, &need.origin));
        let fronts = declaration
            .fronts
            .iter()
            .map(move |front| (*component, &front.endpoint, &component.meta().name.origin));
        needs.chain(fronts)
    })
}

fn check_named_resources(view: &View<'_>, report: &mut Report) {
    let mut reported = BTreeSet::new();
    let by_name = view.by_name();
    for (component, _) in &view.declared {
        for (endpoint, wanted, origin) in component
            .values()
            .into_iter()
            .flat_map(Value::resource_names)
        {
            let offered = find_endpoint(&by_name, endpoint);
            let offered = offered.and_then(|found| match &found.backend {
                None => Some(found),
                Some(behind) => find_endpoint(&by_name, behind),
            });
            // `L0401` reports endpoints that do not exist.
            let Some(offered) = offered else { continue };
            let known = || offered.resource_names.iter().map(String::as_str);
            if offered.allows_other_names || known().any(|name| name == wanted) {
                continue;
            }
            // Components may share a value.
            if !reported.insert((origin, endpoint, wanted)) {
                continue;
            }
            let (name, other) = (name_of(*component), &endpoint.component);
            let title = format!("`{name}` needs `{wanted}`, which `{other}` does not have");
            let has = format!("`{other}` has {}", list_or_none(known()));
            let help = match nearest(wanted, known()) {
                Some(meant) => format!("write `{meant}`"),
                None => format!("add it where `{other}` is described, or use an existing name"),
            };
            let finding = NAMED_RESOURCE_RULE
                .error(title)
                .primary(origin.clone(), has);
            report.push(finding.help(help));
        }
    }
}

/// A few names as a part of a sentence, or that there are none.
fn list_or_none<'n>(names: impl Iterator<Item = &'n str>) -> String {
    match backticked(names) {
        none if none.is_empty() => "nothing".to_owned(),
        names => names,
    }
}

fn check_needs(view: &View<'_>, report: &mut Report) {
    let by_name = view.by_name();
    for (component, wanted, origin) in required_endpoints(view) {
        let (name, cluster) = (name_of(component), view.site.folder);
        let (other, endpoint) = (&wanted.component, &wanted.endpoint);
        let (title, label, help) = match by_name.get(other) {
            // `L0906` checks needs of components that are left to a platform.
            None if view.site.platform_provided(other).is_some() => continue,
            None => {
                let known = by_name.keys().map(|known| known.as_str());
                let help = match nearest(other.as_str(), known) {
                    Some(meant) => {
                        format!("use the reference that `cluster.add(…)` returned for `{meant}`")
                    }
                    None => format!("add `{other}` to this cluster with `cluster.add(…)`"),
                };
                (
                    format!("`{name}` needs `{other}`, which is not in cluster `{cluster}`"),
                    format!("needs `{endpoint}` of `{other}`"),
                    help,
                )
            }
            Some(declaration) if declaration.endpoint(endpoint).is_none() => {
                let offered = declaration.endpoints.iter().map(|endpoint| &*endpoint.name);
                (
                    format!("`{name}` needs `{endpoint}` of `{other}`, which has no such endpoint"),
                    format!("`{other}` offers {}", list_or_none(offered)),
                    "use an endpoint for which the component's reference has a method".to_owned(),
                )
            }
            Some(_) => continue,
        };
        let finding = NEEDS_RULE.error(title).primary(origin.clone(), label);
        report.push(finding.help(help));
    }
}

fn check_load_balancers(view: &View<'_>, report: &mut Report) {
    let by_name = view.by_name();
    let fronts = view.fronts();
    for (component, declaration) in &view.declared {
        for need in &declaration.needs {
            let wanted = &need.endpoint;
            let by_role = find_endpoint(&by_name, wanted)
                .is_some_and(|endpoint| endpoint.reach == Reach::Role);
            // `L0908` checks roles that clients reach through a platform.
            if by_role
                && !fronts.contains(wanted)
                && !view.site.platform_provides(PlatformService::Balancing)
            {
                let (other, endpoint) = (&wanted.component, &wanted.endpoint);
                let label_text = format!("`{}` needs it", name_of(*component));
                report.push(
                    LOAD_BALANCER_RULE
                        .error(format!("`{endpoint}` of `{other}` has no load balancer in front of it"))
                        .primary(need.origin.clone(), label_text)
                        .note("one member at a time has this role, and only the members know which one it is")
                        .help(format!("add a `HaProxy` if there is none, and give it `{other}` with `.postgres(…)` or `.redis(…, PORT)`")),
                );
            }
        }
    }
}

fn check_unique_secrets(view: &View<'_>, report: &mut Report) {
    // Two components with the same name declare every secret twice; `L0101` reports the name.
    if view.by_name().len() < view.declared.len() {
        return;
    }
    let mut owners: Vec<(&SecretName, (&Origin, String))> = Vec::new();
    for secret in &view.cluster.secrets {
        let text = "declared by the cluster".to_owned();
        owners.push((&secret.value, (&secret.origin, text)));
    }
    for login in &view.cluster.logins {
        let text = format!("declared for the login to {}", login.value.registry);
        owners.push((&login.value.password, (&login.origin, text)));
    }
    for (component, declaration) in &view.declared {
        for secret in &declaration.secrets {
            let name = name_of(*component);
            let text = format!("declared by `{name}`, for {}", secret.purpose);
            owners.push((&secret.name, (&secret.origin, text)));
        }
    }
    for (name, owners) in group_by_shared_key(owners) {
        let finding = UNIQUE_SECRETS_RULE.error(format!(
            "secret `{name}` is declared {} times",
            owners.len()
        ));
        report.push(label_origins(finding, owners).help("give one of them another name"));
    }
}
