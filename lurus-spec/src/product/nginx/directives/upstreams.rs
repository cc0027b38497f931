//! Finds directives that pass requests to an upstream that the configuration does not have.

use std::collections::BTreeSet;

use super::CustomDirective;
use crate::component::{Check, EndpointRef, Rule, View};
use crate::literal::Name;
use crate::localization::format_list;
use crate::product::nginx::Nginx;
use crate::product::nginx::location::{asset_upstream, upstream, upstream_of};
use crate::product::nginx::parsed::statements;
use crate::report::Report;

pub(in crate::product::nginx) const UPSTREAM_EXISTS: Rule = Rule {
    code: "L1287",
    ensures: "Ensure an Nginx directive names only upstreams that exist.",
    explain: r#"Only a route creates an upstream such as `worker.http`, opens the firewall to its service, and has it drained in a release.
Nginx looks any other name up in the DNS, and does not start if that fails. Write a route in place of the directive:

    .with(Route::matching(r"^/rooms/[^/]+/send$", worker.http()))

For a server outside the cluster, write its address, its full domain name or its name with a port, or declare an `upstream` of your own."#,
    source: "ngx_http_proxy_module: proxy_pass; seen with nginx 1.30: host not found in upstream",
    check: Check::Described(check_upstreams_exist),
};

fn check_upstreams_exist(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    let is_of_component = |name: &str| {
        let mut labels = name.split('.');
        let component = labels
            .next()
            .and_then(|name| declared.get(&name.parse::<Name>().ok()?));
        let endpoint = labels.next().unwrap_or_default();
        component.is_some_and(|component| component.endpoint(endpoint).is_some())
    };
    for (nginx, _) in view.all::<Nginx>() {
        let known = upstream_names(nginx, |to| {
            let endpoint = declared
                .get(&to.component)
                .and_then(|declaration| declaration.endpoint(&to.endpoint));
            let onward = endpoint
                .into_iter()
                .flat_map(|endpoint| &endpoint.forwarded_routes);
            onward.map(|onward_route| onward_route.to.clone()).collect()
        });
        for block in CustomDirective::all(nginx) {
            for statement in block.statement.flattened() {
                let Some(server) = pass_target(statement.name(), statement.word(1)) else {
                    continue;
                };
                let name = server.split(':').next().unwrap_or(server);
                let mut hosts = view.cluster.inventory.hosts().iter();
                let is_upstream = match name.rsplit_once('.') {
                    // `shop.example.com` may be a domain although `shop` is a component, but these are no top-level domains.
                    Some((_, last)) => {
                        matches!(last, "http" | "grpc" | "assets") || is_of_component(name)
                    }
                    None => {
                        name == server
                            && name != "localhost"
                            && hosts.all(|host| host.name.as_str() != name)
                    }
                };
                if !is_upstream || known.contains(&server.to_ascii_lowercase()) {
                    continue;
                }
                let help = "write a route in its place, with `Route::new(…)` or `Route::matching(…)`; for a server outside the cluster, write its full name";
                report.push(
                    UPSTREAM_EXISTS
                        .error(format!(
                            "`{}` has no upstream `{server}`",
                            nginx.meta.name.value
                        ))
                        .primary(block.origin.clone(), "Nginx would not start with this")
                        .note(format!("its upstreams are {}", format_list(&known)))
                        .help(help),
                );
            }
        }
    }
}

/// The name and port to which a directive passes requests, unless a variable chooses them.
fn pass_target<'a>(directive: &str, address: &'a str) -> Option<&'a str> {
    const PASS_MODULES: [&str; 6] = ["fastcgi", "grpc", "memcached", "proxy", "scgi", "uwsgi"];
    let module = directive.strip_suffix("_pass")?;
    let rest = address.split_once("://").map_or(address, |(_, rest)| rest);
    let rest = rest.trim_suffix("$request_uri");
    let server = rest.split(['/', '?']).next()?;
    (PASS_MODULES.contains(&module) && !server.is_empty() && !server.contains(['$', '[']))
        .then_some(server)
}

/// The generated upstreams and the author's. `onward` gives the services to which an endpoint forwards requests.
fn upstream_names(
    nginx: &Nginx,
    onward: impl Fn(&EndpointRef) -> BTreeSet<EndpointRef>,
) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for route in nginx.routes() {
        names.insert(upstream(&route.to));
        names.extend(route.assets.then(|| asset_upstream(&route.to)));
        let services = onward(&route.to);
        if services.len() > 1 {
            names.extend(
                services
                    .iter()
                    .map(|service| upstream_of(&route.to, service)),
            );
        }
    }
    let custom_upstreams = statements(&nginx.directives).into_iter();
    let custom_upstreams = custom_upstreams.filter(|statement| statement.name() == "upstream");
    names.extend(custom_upstreams.map(|statement| statement.word(1).to_ascii_lowercase()));
    names
}
