//! Rules about protections that do not protect.

use super::location::{Location, passed_path};
use super::routing::BYPASS;
use super::{Written, statements};
use crate::component::{Check, Rule, View};
use crate::guarantees::Addresses;
use crate::guarantees::warning::STATED;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::policy::{self, Guarded, Policy, Routes, USERS};
use crate::product::nginx::{Nginx, VirtualHost};
use crate::report::{Diagnostic, Report};

pub(in crate::product::nginx) const EFFECTIVE: Rule = Rule {
    code: "L1262",
    ensures: "Ensure an allow list or a password of Nginx restricts somebody, and warn if it admits nobody.",
    explain: r#"The first `allow` or `deny` that matches a client decides, and a client that none matches gets in. So a list ends with `deny all;`:

    .directive("allow 192.0.2.0/24; deny all;")

The container has no password file of yours, and `auth_basic` without a file asks for nothing. Write `.basic_auth("team")` on the virtual host
or on the route: its password is generated. To refuse a path to everybody, write `.deny(…)` on the virtual host."#,
    source: "ngx_http_access_module, ngx_http_auth_basic_module; seen with nginx 1.30",
    check: Check::Described(effective),
};

const LOGIN: &str = "remove the `auth_basic` directives, and write `.basic_auth(\"team\")` on the route or on the virtual host";

fn effective(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let mut last_list = None;
        for written in Written::all(nginx) {
            let block = std::ptr::from_ref(written.block());
            let found = match written.statement.words[..] {
                ["allow" | "deny", _] if last_list.replace(block) != Some(block) => {
                    of_list(&written)
                }
                ["auth_basic_user_file", file] if !has_file(nginx, file) => {
                    let title =
                        format!("the edge has no password file {file}, so every login fails");
                    Some(EFFECTIVE.warning(title).note(STATED).help(LOGIN))
                }
                ["auth_basic", realm] if realm != "off" => {
                    let lacks_file = |policy: &Policy| {
                        policy.asks_for_password && policy.password_file.is_none()
                    };
                    let title = "`auth_basic` without a password file admits every client";
                    policies(&written)
                        .iter()
                        .any(lacks_file)
                        .then(|| EFFECTIVE.error(title).help(LOGIN))
                }
                _ => None,
            };
            let origin = written.origin.clone();
            report.extend(found.map(|one| one.primary(origin, "does not do what it seems to")));
        }
    }
}

fn has_file(nginx: &Nginx, file: &str) -> bool {
    let user = file.strip_prefix(USERS);
    nginx
        .logins()
        .keys()
        .any(|known| Some(known.as_str()) == user)
}

/// The rules of the routes to which a statement may apply.
fn policies(written: &Written<'_>) -> Vec<Policy> {
    let of_host = |host: &VirtualHost| {
        let routes = Routes::of(written.nginx, host);
        let own = written.route.map_or(&host.routes[..], std::slice::from_ref);
        Vec::from_iter(own.iter().flat_map(|route| routes.policies(route)))
    };
    written.hosts().into_iter().flat_map(of_host).collect()
}

/// The finding for the list that begins with a statement.
fn of_list(written: &Written<'_>) -> Option<Diagnostic> {
    let list = policy::list(&statements(written.block()));
    let mut policies = policies(written);
    policies.retain(|policy| {
        policy.list == list && (!policy.satisfies_any || policy.logins().is_empty())
    });
    let clients = policies.first()?.clients();
    let mut without_list = policies.swap_remove(0);
    without_list.list.clear();
    if clients.is_empty() {
        let help = "write each `allow` before `deny all;`; to refuse a path to everybody, write `.deny(…)` on the virtual host";
        let finding = EFFECTIVE.warning("this allow list refuses every client");
        Some(finding.note(STATED).help(help))
    } else if list != [(true, Addresses::ANYONE)]
        && without_list
            .clients()
            .iter()
            .all(|all| all.are_among(&clients))
    {
        let help = "end it with `deny all;`, and write each `deny` before the `allow` that would match its clients";
        Some(
            EFFECTIVE
                .error("this allow list admits every client")
                .help(help),
        )
    } else {
        None
    }
}

/// The finding for a `location` or a `rewrite` that hands a service one of its guarded paths, and says nothing about who gets in.
pub(super) fn unguarded_directive(
    written: &Written<'_>,
    statement: &Statement<'_>,
) -> Option<Diagnostic> {
    let host = written.host?;
    let (guarded, help) = match (written.route, &statement.words[..]) {
        // After `break`, Nginx chooses no route again.
        (Some(route), ["rewrite", _, target, "break"]) if !route.public => {
            let routes = Routes::of(written.nginx, host);
            // The client chooses what follows a variable.
            let chosen = target.split_once('$').map(|(beginning, _)| beginning);
            let own = routes.policies(route);
            let guarded = routes.all.iter().find(|one| {
                let path = one.route.path.as_str();
                one.route.to == route.to
                    && (target.starts_with(path) || chosen.is_some_and(|it| path.starts_with(it)))
                    && !own.iter().all(|own| one.policy.admits_all_of(own))
            });
            (
                guarded?.route,
                "end it with `last`; to keep the path open, add `.public()` to its route",
            )
        }
        (None, ["location", ..]) => {
            let (location, children) = (Location::of(statement)?, statement.children());
            let passes = |one| passed_path(written.nginx, one).is_some();
            let rules = ["allow", "auth_basic", "auth_request", "deny"];
            let has_rules = children.iter().any(|one| rules.contains(&one.name()));
            if has_rules || !children.iter().any(passes) {
                return None;
            }
            let routes = Routes::of(written.nginx, host);
            let guarded = routes.all.iter().find(|one| {
                location.may_take(one.route.path.as_str())
                    && !one.policy.admits_all_of(&routes.site)
            });
            (
                guarded?.route,
                "write a route in its place; to keep these paths open, write `auth_basic off;` in it",
            )
        }
        _ => return None,
    };
    let (name, path) = (statement.name(), &guarded.path);
    let finding = BYPASS
        .error(format!("this `{name}` gets past the guard of {path}"))
        .primary(written.origin.clone(), "passes its requests on")
        .secondary(guarded.origin.clone(), "admits fewer clients");
    Some(finding.help(help))
}

/// Finds the routes that lack a guard without saying so, and those that an inherited one would close to their clients.
pub(super) fn unprotected_routes(
    nginx: &Nginx,
    host: &VirtualHost,
    is_accepted: bool,
) -> Vec<Diagnostic> {
    let routes = Routes::of(nginx, host);
    let all = routes.all.iter().enumerate();
    let found = all
        .filter(|(_, one)| !one.route.public)
        .filter_map(|(at, one)| {
            let (path, name) = (&one.route.path, &host.name);
            let own = policy::list(&statements(&one.route.directives));
            let (title, why, other, help) = if let Some(other) = guarded_sibling(&routes, at) {
                (
                    format!("the route {path} of {name} lacks the guard of {path}/"),
                    format!("takes {path}, which many services read as {path}/"),
                    Some(other),
                    "give it the same guard",
                )
            } else if let Some(parent) =
                std::iter::successors(routes.parent(one), |it| routes.parent(it))
                    .find(|shorter| !shorter.policy.conditions.is_subset(&one.policy.conditions))
            {
                (
                    format!(
                        "the route {path} of {name} lacks a restriction of {}",
                        parent.route.path
                    ),
                    "inherits only the password, the allow list and `auth_request`".to_owned(),
                    Some(parent),
                    "give it the same `.directive(…)`",
                )
            } else if one.is_in_closed_list
                && !own.is_empty()
                && !policy::is_closed(&own)
                && own != [(true, Addresses::ANYONE)]
            {
                (
                    format!("the route {path} of {name} gets past the allow list around it"),
                    "its own list replaces that, and admits all other clients".to_owned(),
                    None,
                    "repeat that list after its own, with its `deny all;`",
                )
            } else if is_accepted && routes.is_closed_by_inheritance(one) {
                // While L1259 is accepted, the route may be a webhook that relies on inheriting nothing.
                (
                    format!(
                        "the route {path} of {name} inherits a guard, although L1259 is accepted"
                    ),
                    "clients without the credentials would be locked out".to_owned(),
                    routes.parent(one),
                    "to guard it, remove the acceptance or repeat the guard on this route",
                )
            } else {
                return None;
            };
            let mut finding = BYPASS.error(title).primary(one.route.origin.clone(), why);
            if let Some(other) = other {
                finding = finding.secondary(other.route.origin.clone(), "admits fewer clients");
            }
            Some(finding.help(format!(
                "{help}; to keep it open, write `Route::new({:?}, …).public()`",
                path.as_str()
            )))
        });
    found.collect()
}

/// The route `/admin/`, if it admits fewer clients than this route `/admin`, which takes that very path from it.
fn guarded_sibling<'r, 'a>(routes: &'r Routes<'a>, at: usize) -> Option<&'r Guarded<'a>> {
    let one = &routes.all[at];
    let with_slash = format!("{}/", one.route.path);
    let later = routes.all[at + 1..].iter();
    let mut below = later.take_while(|other| other.route.path.as_str() <= with_slash.as_str());
    let sibling = below.find(|other| other.route.path.as_str() == with_slash)?;
    (!sibling.policy.admits_all_of(&one.policy)).then_some(sibling)
}
