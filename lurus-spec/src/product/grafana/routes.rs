//! Rules about the routes that lead to Grafana.

use std::collections::BTreeSet;

use crate::component::{Check, EndpointRef, HttpSite, Rule, View};
use crate::model::Described as _;
use crate::product::grafana::Grafana;
use crate::report::Report;

pub(super) const STICKY_SESSIONS: Rule = Rule {
    code: "L1123",
    ensures: "Warn of a route that spreads a user's requests over several Grafana instances.",
    explain: r#"Each instance keeps its users and sessions in its own database. A user who has logged in at one instance is unknown to
the others, and is sent back to the login page.

Run one instance: alerts do not depend on it. Or keep each client at one instance, with
`Route::new("/", grafana.pages()).sticky()`. All instances have `admin` and the provisioned dashboards; other users and
their dashboards exist only where they were created."#,
    source: "Grafana, high availability: instances have to share a database, which also holds the sessions",
    check: Check::Described(check_sticky_sessions),
};

pub(super) const SUB_PATH: Rule = Rule {
    code: "L1124",
    ensures: "Warn of a route that serves Grafana under a sub-path.",
    explain: r#"Grafana builds its links and redirects from its root URL, whose path is `/`. Behind a route such as `/grafana/`, the
browser asks for `/login` and `/public/…`, which do not lead to Grafana.

Give it a domain name of its own: `VirtualHost::new("grafana.example.com").route("/", grafana.pages())`.
A route that publishes only its HTTP API, below `/api/`, gets no warning."#,
    source: "Grafana, configuration: root_url and serve_from_sub_path",
    check: Check::Described(check_sub_path),
};

fn check_sticky_sessions(view: &View<'_>, report: &mut Report) {
    for (grafana, own_declaration) in view.all::<Grafana>() {
        if own_declaration
            .groups
            .iter()
            .all(|group| group.members.len() < 2)
        {
            continue;
        }
        let pages = grafana.reference().pages();
        for (proxy, declaration) in &view.declared {
            if declaration.edge_options.sticky.contains(&pages) {
                continue;
            }
            let sites = proxy.http_role().sites.into_iter();
            let mut routes = sites.flat_map(|site| site.routes);
            let Some(route) = routes.find(|route| route.to == pages) else {
                continue;
            };
            let title = format!("the instances of `{}` do not share logins", pages.component);
            let constructor = if route.pattern.is_some() {
                "matching"
            } else {
                "new"
            };
            let help = format!(
                "write `Route::{constructor}({:?}, …).sticky()`, or run one instance",
                route.paths()
            );
            let why = "sends a user's requests to any of them";
            report.push(
                STICKY_SESSIONS
                    .warning(title)
                    .primary(route.origin, why)
                    .help(help),
            );
        }
    }
}

fn check_sub_path(view: &View<'_>, report: &mut Report) {
    for (grafana, _) in view.all::<Grafana>() {
        let pages = grafana.reference().pages();
        let serves =
            |site: &HttpSite, path: &str| destination(view, site, path) == Some(pages.clone());
        let components = view.declared.iter();
        let sites = components.flat_map(|(proxy, _)| proxy.http_role().sites);
        let mut reported = BTreeSet::new();
        for site in sites.filter(|site| !serves(site, "/")) {
            for route in &site.routes {
                let path = &route.path;
                let is_api = path.split('/').nth(1) == Some("api");
                if is_api || !serves(&site, path) || !reported.insert(route.origin.clone()) {
                    continue;
                }
                let title = format!("`{}` does not work under a sub-path", pages.component);
                let why = format!("its root URL is `/`, so its links lead out of `{path}`");
                let finding = SUB_PATH.warning(title).primary(route.origin.clone(), why);
                report.push(finding.help("give it a domain name of its own, and route `/` to it"));
            }
        }
    }
}

/// The endpoint that answers a request to a site, behind any further proxies.
fn destination(view: &View<'_>, site: &HttpSite, path: &str) -> Option<EndpointRef> {
    let declarations = view.by_name();
    let (mut to, mut visited) = (&site.route(path)?.to, BTreeSet::new());
    while visited.insert(to) {
        let endpoint = declarations.get(&to.component)?.endpoint(&to.endpoint)?;
        let onward_routes = endpoint.forwarded_routes.iter();
        let matching = onward_routes.filter(|route| path.starts_with(&route.path));
        match matching.max_by_key(|route| route.path.len()) {
            Some(route) => to = &route.to,
            None => return Some(to.clone()),
        }
    }
    None
}
