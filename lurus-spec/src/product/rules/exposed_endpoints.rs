//! Finds the endpoints of built-in products that an edge publishes without a login.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Component, Declaration, EndpointRef, Http, Rule, View, name_of};
use crate::literal::Name;
use crate::model::Described as _;
use crate::product::BUILT_IN;
use crate::product::grafana::Grafana;
use crate::product::rules::published_sites::PublishedSite;
use crate::report::Report;

pub(super) const RULES: &[Rule] = &[EXPOSED];

const EXPOSED: Rule = Rule {
    code: "L0707",
    ensures: "Ensure no route publishes an endpoint without a login, such as that of Prometheus.",
    explain: r#"Prometheus and the status pages of other products ask for no password, because only the cluster can reach them.
Through an edge, anybody can, and one expensive query stops all monitoring.

Give the name a login, with `VirtualHost::new("metrics.example.com").basic_auth("team")`. Or remove the route, and use `cargo xtask tunnel`.
An allow list or an `auth_request` counts too, and so does `.open_to(…)` on an edge that is not behind a CDN or a load balancer.
To publish the endpoint to everybody, write `.public()` on its route."#,
    source: "Prometheus, security model: whoever reaches the HTTP endpoint can read all series, and run any query",
    check: Check::Described(check_exposed),
};

type Components<'v> = BTreeMap<&'v Name, (&'v dyn Component, &'v Declaration, Http)>;

fn check_exposed(view: &View<'_>, report: &mut Report) {
    let all = view.declared.iter().map(|(component, declaration)| {
        (
            name_of(*component),
            (*component, &**declaration, component.http_role()),
        )
    });
    let all: Components<'_> = all.collect();
    let mut reported = BTreeSet::new();
    for one in PublishedSite::all(view)
        .iter()
        .filter(|one| !one.is_private)
    {
        let Some(name) = &one.site.name else {
            continue;
        };
        for (route, access) in one.routes() {
            if route.is_public || access.has_login_or_list() {
                continue;
            }
            let found = unauthenticated_product(&all, &route.to, &mut BTreeSet::new());
            let Some(found) = found.filter(|_| reported.insert(route.origin.clone())) else {
                continue;
            };
            let login = match one.proxy.kind() {
                "nginx" if route.pattern.is_some() => {
                    "add `.basic_auth(\"team\")` to its virtual host"
                }
                "nginx" => "add `.basic_auth(\"team\")` to its route",
                _ => "serve it by an `Nginx` with `.basic_auth(\"team\")`",
            };
            report.push(
                EXPOSED
                    .error(format!(
                        "`{found}` is published to everybody, by a route without a login"
                    ))
                    .primary(
                        route.origin.clone(),
                        format!("reaches it at {name}{}", route.path),
                    )
                    .help(format!(
                        "{login}, or remove the route and use `cargo xtask tunnel`; if it is for everybody, add `.public()` to the route"
                    )),
            );
        }
    }
}

/// The first product without a login that answers requests to an endpoint, through any proxies.
fn unauthenticated_product<'v>(
    all: &'v Components<'_>,
    to: &'v EndpointRef,
    seen: &mut BTreeSet<&'v EndpointRef>,
) -> Option<&'v Name> {
    let (component, declaration, http) = all.get(&to.component).filter(|_| seen.insert(to))?;
    let endpoint = declaration.endpoint(&to.endpoint)?;
    let onward = endpoint
        .forwarded_routes
        .iter()
        .map(|onward_route| &onward_route.to);
    let onward: Vec<&EndpointRef> = onward.chain(&endpoint.backend).collect();
    if !onward.is_empty() {
        return onward
            .into_iter()
            .find_map(|to| unauthenticated_product(all, to, seen));
    }
    // Applications and the team's own components may have a login that the description does not know.
    let kind = component.kind();
    let is_known = BUILT_IN.iter().any(|product| product.manual.kind == kind);
    let has_login = http.is_application || kind == Grafana::KIND || endpoint.login.is_some();
    (is_known && !has_login && endpoint.protocol == "http").then_some(&to.component)
}
