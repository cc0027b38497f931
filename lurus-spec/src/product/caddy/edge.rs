//! Caddy as the edge: its redirects, and the rule about the options that only an edge has.

use std::collections::BTreeMap;
use std::fmt;

use crate::component::{Check, Declaration, Rule, View, image_of, is_at_least_version};
use crate::literal::DomainName;
use crate::model::Setting;
use crate::product::caddy::Caddy;
use crate::product::common::http::edge::check_redirect_loop;
use crate::product::nginx::Nginx;
use crate::report::Report;

/// A domain name that redirects every request to another.
#[derive(Clone, Debug)]
pub(super) struct Redirect {
    pub(super) from: DomainName,
    pub(super) to: Setting<DomainName>,
}

impl fmt::Display for Redirect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.from, self.to.value)
    }
}

/// The first release that reads `X-Forwarded-For` from the right, and so ignores what a client wrote into it.
const TRUSTED_PROXIES_SINCE: [u64; 2] = [2, 8];
/// The first release that is known to drop request headers with an underscore.
const DROPS_UNDERSCORES_SINCE: [u64; 3] = [2, 11, 4];

pub(super) const EDGE_OPTIONS: Rule = Rule {
    code: "L1251",
    ensures: "Ensure proxies in front, redirects, gRPC and headers with underscores work with this Caddy.",
    explain: r#"`.behind(…)`, `.proxy_protocol()`, `.redirect(…)` and routes to a port named `grpc` are for a Caddy that is the
edge itself, with `.domain(…)`. Behind Nginx, set them on Nginx, and route gRPC from there directly to the service.

`.behind(…)` needs Caddy 2.8 or later, and with `.open_to(…)` the firewall has to admit the proxies. A name is either
served or redirected, and a redirect has to end. Current releases of Caddy drop request headers with an underscore in
their name, even if Nginx passes them on. Only Nginx has `Route::matching(…)`, and routes with `.assets()`, `.basic_auth(…)` or `.directive(…)`."#,
    source: "Caddy, global options: trusted_proxies_strict, listener_wrappers; seen with Caddy 2.6.2 and 2.11.4",
    check: Check::Described(check_edge_options),
};

fn check_edge_options(view: &View<'_>, report: &mut Report) {
    for (caddy, declaration) in view.all::<Caddy>() {
        if caddy.domains.is_empty() {
            not_an_edge(caddy, view, report);
        } else {
            caddy.access_options().check(&EDGE_OPTIONS, report);
            check_redirects(caddy, report);
        }
        check_release(caddy, declaration, view, report);
        for directive in caddy.routes().flat_map(|route| &route.directives) {
            report.push(
                EDGE_OPTIONS
                    .error("Caddy takes no Nginx directive")
                    .primary(directive.origin.clone(), "would have no effect")
                    .help("move it to a route of an Nginx"),
            );
        }
        for login in caddy.routes().flat_map(|route| &route.login) {
            report.push(
                EDGE_OPTIONS
                    .error("Caddy asks for no password")
                    .primary(login.origin.clone(), "would have no effect")
                    .help("move it to a route of an Nginx"),
            );
        }
        for route in caddy.routes().filter(|route| !route.is_prefix()) {
            report.push(
                EDGE_OPTIONS
                    .error("Caddy has no routes by regular expression")
                    .primary(route.origin.clone(), "has a regular expression")
                    .help("move it to an Nginx, or write a `Route::new(…)` for each prefix"),
            );
        }
        for route in caddy.routes().filter(|route| route.assets) {
            report.push(
                EDGE_OPTIONS
                    .error("Caddy cannot ask other instances for an asset")
                    .primary(route.origin.clone(), "has `.assets()`")
                    .help("move `.assets()` to a route of an Nginx, straight to the service"),
            );
        }
    }
}

fn not_an_edge(caddy: &Caddy, view: &View<'_>, report: &mut Report) {
    let name = &caddy.meta.name.value;
    if view.has_refused(name, "domain") {
        return;
    }
    let grpc = caddy.routes().find(|route| route.is_grpc());
    let used = [
        ("`.behind(…)`", caddy.proxies.first().map(|set| &set.origin)),
        (
            "`.proxy_protocol()`",
            caddy.proxy_protocol.as_ref().map(|set| &set.origin),
        ),
        (
            "`.redirect(…)`",
            caddy.redirects.first().map(|set| &set.origin),
        ),
        ("a gRPC route", grpc.map(|route| &route.origin)),
    ];
    for (what, origin) in used {
        report.extend(origin.map(|origin| {
            EDGE_OPTIONS
                .error(format!(
                    "{what} is for an edge, but `{name}` has no domain name"
                ))
                .primary(origin.clone(), "would have no effect")
                .help("move it to the Nginx in front, or make Caddy the edge with `.domain(…)`")
        }));
    }
}

fn check_redirects(caddy: &Caddy, report: &mut Report) {
    let domains = caddy.domains.iter();
    let mut served: BTreeMap<_, _> = domains.map(|set| (&set.value, &set.origin)).collect();
    let next = |name: &DomainName| {
        let found = caddy.redirects.iter().find(|set| set.value.from == *name)?;
        Some((&found.value.from, &found.value.to.value))
    };
    for Setting { value, origin } in &caddy.redirects {
        match served.insert(&value.from, origin) {
            Some(first) => report.push(
                EDGE_OPTIONS
                    .error(format!("`{}` serves {} twice", caddy.meta.name.value, value.from))
                    .primary(origin.clone(), "redirected here")
                    .secondary(first.clone(), "already served here")
                    .help("remove one of them: `.redirect(…)` needs no `.domain(…)` for its first name"),
            ),
            None => check_redirect_loop(&EDGE_OPTIONS, &value.from, &value.to, next, report),
        }
    }
}

fn check_release(caddy: &Caddy, declaration: &Declaration, view: &View<'_>, report: &mut Report) {
    let name = &caddy.meta.name.value;
    let Some(image) = image_of(&view.site, &caddy.meta, Some(declaration)) else {
        return;
    };
    if let Some(set) = caddy.proxies.first()
        && !is_at_least_version(image, &TRUSTED_PROXIES_SINCE)
    {
        report.push(
            EDGE_OPTIONS
                .error(format!("`{name}` needs Caddy 2.8 or later behind a proxy"))
                .primary(
                    set.origin.clone(),
                    format!("{image} cannot find the client's address"),
                )
                .help("pin a newer release as `caddy` in `spec/images.toml`"),
        );
    }
    for (nginx, _) in view.all::<Nginx>() {
        if let Some(origin) = nginx.passes_underscores()
            && let Some(route) = nginx.routes().find(|route| route.to.component == *name)
            && is_at_least_version(image, &DROPS_UNDERSCORES_SINCE)
        {
            report.push(
                EDGE_OPTIONS
                    .warning(format!("`{name}` drops request headers with underscores"))
                    .primary(origin.clone(), "passes them on")
                    .secondary(route.origin.clone(), format!("leads to `{name}`"))
                    .help("route the paths that need such headers directly to their service"),
            );
        }
    }
}
