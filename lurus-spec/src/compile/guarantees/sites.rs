//! What an edge publishes under each domain name.

use super::Deployed;
use crate::component::HttpSite;
use crate::guarantees::{DENIED, Fact, Kind, PASSWORD, Writer, source};
use crate::plan::DeniedPath;

pub(super) fn add(edge: &Deployed<'_>, all: &[Deployed<'_>], facts: &mut Vec<Fact>) {
    let declaration = edge.declaration;
    let mut own = Writer::new(facts, edge.name, Kind::Reach);
    for proxy in &declaration.edge_options.access.proxies {
        own.allows(&format!("forwarded addresses from {}", source(*proxy)));
    }
    if let Some(time) = declaration.edge.as_ref().and_then(|edge| edge.hsts) {
        own.ensures(&format!("HSTS >= {time}"));
    }
    for site in &edge.component.http_role().sites {
        let Some(name) = site.name.as_ref().filter(|_| !site.routes.is_empty()) else {
            continue;
        };
        let mut own = Writer::new(facts, format!("{}/{name}", edge.name), Kind::Reach);
        own.ensures("HTTPS");
        if site.has_login {
            own.ensures(PASSWORD);
        }
        if declaration.edge_below.contains(name) {
            own.allows("all subdomains");
        }
        // Two edges may serve one name, of which the details have only one.
        for path in &site.denied {
            own.ensures(&format!("{DENIED}{path}"));
        }
        let served = edge.plan.served.get(name);
        for denied in served.into_iter().flat_map(|served| &served.denied) {
            match denied {
                DeniedPath::Prefix(path) => own.ensures(&format!("{DENIED}{path}")),
                // These are metrics, which come and go with their service.
                DeniedPath::Exact(path) => own.notes(&format!("denied requests for {path}")),
            }
        }
        routes(site, "/", all, &mut own);
        for route in site.routes.iter().filter(|route| route.pattern.is_some()) {
            let pattern = route.paths();
            own.allows(&format!("requests to {} matching {pattern}", route.to));
            if route.is_public {
                own.allows(&format!("public requests matching {pattern}"));
            }
            let server = all.iter().find(|one| *one.name == route.to.component);
            let sites = server
                .into_iter()
                .flat_map(|one| one.component.http_role().sites);
            for proxy in sites.filter(|site| site.name.is_none()) {
                routes(&proxy, &route.path, all, &mut own);
            }
        }
    }
}

/// Follows the requests under a path through the cluster's own proxies, which the checks keep free of cycles.
fn routes(site: &HttpSite, under: &str, all: &[Deployed<'_>], own: &mut Writer<'_>) {
    let whole = site.route(under).map(|route| (under, route));
    let parts = site
        .prefix_routes()
        .map(|route| (route.path.as_str(), route));
    let parts = parts.filter(|(path, _)| *path != under && path.starts_with(under));
    for (path, route) in parts.chain(whole) {
        let Some(server) = all.iter().find(|one| *one.name == route.to.component) else {
            continue;
        };
        let role = server.component.http_role();
        match role.sites.iter().find(|site| site.name.is_none()) {
            Some(proxy) => routes(proxy, path, all, own),
            None => own.allows(&format!("requests to {} under {path}", route.to)),
        }
        let mut metrics = server.declaration.metrics.iter();
        if metrics.any(|metrics| metrics.path == path) {
            own.allows(&format!("reading the metrics of {}", server.name));
        }
    }
}
