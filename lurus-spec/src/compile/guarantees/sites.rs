//! What an edge publishes under each domain name.

use super::DeployedComponent;
use crate::component::HttpSite;
use crate::guarantees::{DENIED_PREFIX, Fact, Kind, PASSWORD_FACT, Writer, format_source};
use crate::plan::DeniedPath;

pub(super) fn add_facts(
    edge: &DeployedComponent<'_>,
    all: &[DeployedComponent<'_>],
    facts: &mut Vec<Fact>,
) {
    let declaration = edge.declaration;
    let mut writer = Writer::new(facts, edge.name, Kind::Reach);
    for proxy in &declaration.edge_options.access.proxies {
        writer.allows(&format!(
            "forwarded addresses from {}",
            format_source(*proxy)
        ));
    }
    if let Some(time) = declaration.edge.as_ref().and_then(|edge| edge.hsts) {
        writer.ensures(&format!("HSTS >= {time}"));
    }
    for site in &edge.component.http_role().sites {
        let Some(name) = site.name.as_ref().filter(|_| !site.routes.is_empty()) else {
            continue;
        };
        let mut writer = Writer::new(facts, format!("{}/{name}", edge.name), Kind::Reach);
        writer.ensures("HTTPS");
        if site.has_login {
            writer.ensures(PASSWORD_FACT);
        }
        if declaration.wildcard_names.contains(name) {
            writer.allows("all subdomains");
        }
        // Two edges may serve one name, of which the details have only one.
        for path in &site.denied_prefixes {
            writer.ensures(&format!("{DENIED_PREFIX}{path}"));
        }
        let served = edge.plan.served_details.get(name);
        for denied in served.into_iter().flat_map(|served| &served.denied_paths) {
            match denied {
                DeniedPath::Prefix(path) => writer.ensures(&format!("{DENIED_PREFIX}{path}")),
                // These are metrics, which come and go with their service.
                DeniedPath::Exact(path) => writer.notes(&format!("denied requests for {path}")),
            }
        }
        add_route_facts(site, "/", all, &mut writer);
        for route in site.routes.iter().filter(|route| route.pattern.is_some()) {
            let pattern = route.paths();
            writer.allows(&format!("requests to {} matching {pattern}", route.to));
            if route.is_public {
                writer.allows(&format!("public requests matching {pattern}"));
            }
            let server = all.iter().find(|one| *one.name == route.to.component);
            let sites = server
                .into_iter()
                .flat_map(|one| one.component.http_role().sites);
            for proxy in sites.filter(|site| site.name.is_none()) {
                add_route_facts(&proxy, &route.path, all, &mut writer);
            }
        }
    }
}

/// Follows the requests under a path through the cluster's own proxies, which the checks keep free of cycles.
fn add_route_facts(
    site: &HttpSite,
    path_prefix: &str,
    all: &[DeployedComponent<'_>],
    writer: &mut Writer<'_>,
) {
    let whole = site.route(path_prefix).map(|route| (path_prefix, route));
    let parts = site
        .prefix_routes()
        .map(|route| (route.path.as_str(), route));
    let parts = parts.filter(|(path, _)| *path != path_prefix && path.starts_with(path_prefix));
    for (path, route) in parts.chain(whole) {
        let Some(server) = all.iter().find(|one| *one.name == route.to.component) else {
            continue;
        };
        let role = server.component.http_role();
        match role.sites.iter().find(|site| site.name.is_none()) {
            Some(proxy) => add_route_facts(proxy, path, all, writer),
            None => writer.allows(&format!("requests to {} under {path}", route.to)),
        }
        let mut metrics = server.declaration.metrics.iter();
        if metrics.any(|metrics| metrics.path == path) {
            writer.allows(&format!("reading the metrics of {}", server.name));
        }
    }
}
