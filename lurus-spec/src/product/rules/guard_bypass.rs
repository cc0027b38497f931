//! Finds the routes that lead to a service's guarded path without its guard.

use std::collections::BTreeSet;

use crate::component::{Check, EndpointRef, HttpRoute, Rule, View, name_of};
use crate::product::nginx::RouteAccess;
use crate::product::rules::published_sites::{PublishedSite, has_prefix};
use crate::report::{Diagnostic, Report};

pub(super) const RULES: &[Rule] = &[SECOND_NAME];

const SECOND_NAME: Rule = Rule {
    code: "L1263",
    ensures: "Ensure no second name leads to a guarded path of a service without a guard.",
    explain: r#"A service usually answers the same under all of its names. If `/admin/` has a password on `shop.example.com`, and
`www.shop.example.com` routes `/` to the same service, `/admin/` is open there. The same holds for an allow list, `auth_request` and `.deny(…)`.

Give the second name a route for that path with a guard of its own, deny the path there, or redirect the name:

    VirtualHost::new("www.shop.example.com").redirects_to("shop.example.com")

If the service tells the names apart, say that the path is open: `.with(Route::new("/admin/", web.http()).public())`.
A guard on a virtual host that routes `/` to the service protects that name only."#,
    source: "ngx_http_auth_basic_module: a guard applies to its own block; seen with nginx 1.30",
    check: Check::Described(check_second_name),
};

/// A path that one site keeps from some clients, or from all.
struct Guard<'a> {
    site: &'a PublishedSite<'a>,
    path: &'a str,
    /// `None` if it is denied.
    route: Option<(&'a HttpRoute, &'a RouteAccess)>,
}

fn check_second_name(view: &View<'_>, report: &mut Report) {
    let sites = PublishedSite::all(view);
    let inner = Vec::from_iter(sites.iter().filter(|one| one.site.name.is_none()));
    // Nothing changes between two of these.
    let mut paths: BTreeSet<&str> = BTreeSet::new();
    for one in &sites {
        paths.extend(one.site.routes.iter().map(|route| route.path.as_str()));
    }
    let mut reported = BTreeSet::new();
    for guard in sites.iter().flat_map(|site| guards(site, &inner)) {
        let below = paths
            .iter()
            .copied()
            .filter(|path| has_prefix(path, guard.path));
        for path in std::iter::once(guard.path).chain(below) {
            let guarded = format!("{}{}", guard.path, &path[guard.path.len()..]);
            let services = guard.services(&guarded, &inner);
            if services.is_empty() {
                continue;
            }
            for (at, other) in sites.iter().enumerate() {
                let is_same = std::ptr::eq(other, guard.site) && guarded == path;
                let is_internal =
                    other.is_private && name_of(other.proxy) != name_of(guard.site.proxy);
                if is_same || is_internal || other.site.name.is_none() || other.denies(path) {
                    continue;
                }
                for (route, access) in other.candidate_routes(path) {
                    if let Some(service) = backend_endpoint(&route.to, path, &inner)
                        && services.contains(&service)
                        && !guard.is_enforced_by(route, access)
                        && reported.insert((at, route.paths(), guard.path))
                    {
                        report.push(guard.finding(other, route, path, service));
                    }
                }
            }
        }
    }
}

fn guards<'a>(site: &'a PublishedSite<'a>, inner: &[&'a PublishedSite<'a>]) -> Vec<Guard<'a>> {
    let has_whole_service = |route: &HttpRoute| {
        let service = backend_endpoint(&route.to, &route.path, inner);
        let root = site.route("/");
        root.is_some_and(|(root, _)| {
            root.to == route.to || backend_endpoint(&root.to, "/", inner) == service
        })
    };
    let guarded = site.routes().filter(|(route, access)| {
        access.is_guarded() && !(access.is_site_wide && has_whole_service(route))
    });
    let guarded = guarded.map(|both| (path_prefix(both.0, both.1), Some(both)));
    let denied = site
        .site
        .denied_prefixes
        .iter()
        .map(|path| (path.as_str(), None));
    let all = guarded.chain(denied);
    all.map(|(path, route)| Guard { site, path, route })
        .collect()
}

/// The beginning of the paths to which these rules of a route apply.
fn path_prefix<'a>(route: &'a HttpRoute, access: &'a RouteAccess) -> &'a str {
    std::cmp::max_by_key(&route.path, &access.prefix_route, |path| path.len())
}

/// The endpoint that answers a request behind any further proxies; `None` if one of them refuses it.
fn backend_endpoint<'a>(
    mut to: &'a EndpointRef,
    path: &str,
    inner: &[&'a PublishedSite<'a>],
) -> Option<&'a EndpointRef> {
    // Another rule reports proxies that form a circle.
    for _ in 0..=inner.len() {
        match inner.iter().find(|proxy| proxy.is_behind(to)) {
            Some(proxy) if proxy.denies(path) => return None,
            Some(proxy) => to = &proxy.route(path)?.0.to,
            None => return Some(to),
        }
    }
    None
}

impl<'a> Guard<'a> {
    /// The services whose path this guards; none if a longer route decides about it.
    fn services(&self, path: &str, inner: &[&'a PublishedSite<'a>]) -> Vec<&'a EndpointRef> {
        let routes = self.site.candidate_routes(path).into_iter();
        let own = routes
            .filter(|(_, access)| self.route.is_none_or(|(_, own)| std::ptr::eq(own, *access)));
        own.filter_map(|(route, _)| backend_endpoint(&route.to, path, inner))
            .collect()
    }

    fn is_enforced_by(&self, route: &HttpRoute, access: &RouteAccess) -> bool {
        let is_about_it = has_prefix(&format!("{}/", path_prefix(route, access)), self.path);
        (is_about_it && access.is_explicit)
            || match self.route {
                Some((_, own)) => own.admits_all_of(access),
                None => access.has_login_or_list(),
            }
    }

    fn finding(
        &self,
        other: &PublishedSite<'_>,
        route: &HttpRoute,
        path: &str,
        service: &EndpointRef,
    ) -> Diagnostic {
        let name = |one: &PublishedSite<'_>| match &one.site.name {
            Some(name) => name.to_string(),
            None => format!("`{}`", name_of(one.proxy)),
        };
        let (first, second, service) = (name(self.site), name(other), &service.component);
        let finding = SECOND_NAME
            .error(format!(
                "{second} leads to {path} of `{service}` without its guard"
            ))
            .primary(route.origin.clone(), format!("also takes {path}"));
        let finding = match self.route {
            Some((own, _)) => {
                finding.secondary(own.origin.clone(), format!("guards it on {first}"))
            }
            None => finding.note(format!("{first} denies {}", self.path)),
        };
        let with_slash = format!("{path}/");
        let close = match path {
            _ if other.routes().any(|(one, _)| one.path == with_slash) => {
                format!("write {with_slash} on {first} too, so that both mean the same paths")
            }
            "/" => "guard this route too".to_owned(),
            _ => format!(
                "add `.deny({path:?})` or `.redirects_to(…)` to {second}, or a guarded route for that path"
            ),
        };
        finding.help(format!(
            "{close}; if it is open on purpose, write `Route::new({path:?}, …).public()` there"
        ))
    }
}
