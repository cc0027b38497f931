//! Rules about directives that change where requests go, or who may send them.

use std::collections::BTreeSet;

use super::CustomDirective;
use crate::component::{Check, RoutePattern, Rule, View};
use crate::guarantees::AddressRange;
use crate::guarantees::warning::STATED_NOTE;
use crate::plan::DeniedPath;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::location::{Location, has_custom_upstream, passed_path};
use crate::product::nginx::parsed::statements;
use crate::product::nginx::policy;
use crate::product::nginx::routes::{GuardedRoute, Routes};
use crate::product::nginx::{Nginx, VirtualHost};
use crate::report::{Diagnostic, Report};

pub(in crate::product::nginx) const SHADOWED_ROUTE: Rule = Rule {
    code: "L1258",
    ensures: "Warn if an Nginx directive takes requests away from a route, or from ACME.",
    explain: r#"Nginx handles a request in one `location`, and each route is one. A `location` of your own inherits nothing from the route
whose requests it takes: neither its service, nor its timeout, nor its directives. Write the directive on a route instead:

    .with(Route::new("/login", web.http()).directive("limit_req zone=logins burst=5;"))

For a regular expression, write `Route::matching(r"^/rooms/[^/]+/send$", worker.http())`.

A `location` that answers some paths itself, such as `location = /robots.txt { return 204; }`, is fine."#,
    source: "ngx_http_core_module: location; seen with nginx 1.30",
    check: Check::Described(check_shadowed_routes),
};

pub(in crate::product::nginx) const BYPASS: Rule = Rule {
    code: "L1259",
    ensures: "Ensure a route that leaves a guard behind says so, and warn if an Nginx directive gets past one.",
    explain: r#"A route inherits the password, the allow list and the `auth_request` of the shorter ones. It cannot inherit other restrictions, such as
`limit_except`, and a list of its own replaces the inherited one. To open a path, such as a webhook, say so on its route:

    .with(Route::new("/admin/hooks/", web.http()).public())

`.deny(…)` also holds inside a `location` of your own, unless that names a denied path. It cannot hold for a path that is
rewritten on its way to the service. A `return` answers before Nginx asks for the password. A block with an `allow` or a `deny` inherits none
of the others. The regular expression of a `location` wins over every route, and has none of its directives: if it passes on a guarded path, it needs access rules of its own.
A `proxy_cache_key` without the host serves one site's pages on another.

If a directive's exception is intended, accept its warning with a reason. Each route below a guarded one then has to say `.public()`, or repeat the guard."#,
    source: "Nginx, development guide: phases; ngx_http_access_module; seen with nginx 1.30",
    check: Check::Described(check_bypasses),
};

const ACME_CHALLENGE_PATH: &str = "/.well-known/acme-challenge/";

fn check_shadowed_routes(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        for block in CustomDirective::all(nginx) {
            let mut warn = |title: String, help: &str| {
                report.push(
                    SHADOWED_ROUTE
                        .warning(title)
                        .primary(block.origin.clone(), "takes these requests")
                        .help(help),
                );
            };
            let Some(host) = block.host else {
                if let Some(name) = shadowed_name(&block) {
                    let help = "write its directives on the `VirtualHost`";
                    warn(format!("this `server` replaces the one for {name}"), help);
                }
                continue;
            };
            if !host.routes.is_empty() && answers_everything(&block) {
                let name = block.statement.name();
                warn(
                    format!("with this `{name}`, no request reaches the service"),
                    "remove it; `.deny(…)`, `.redirects_to(…)` and `.maintenance(…)` answer in place of a service",
                );
            }
            for statement in block.statement.flattened() {
                if let Some((title, help)) = shadowed_by_location(nginx, host, &statement) {
                    warn(title, &help);
                }
            }
        }
    }
}

/// The name of a virtual host that a `server` of the author's has too.
fn shadowed_name<'a>(directive_block: &CustomDirective<'a>) -> Option<&'a str> {
    let statement = &directive_block.statement;
    let block = statement.block.filter(|_| statement.name() == "server")?;
    let hosts = directive_block.hosts();
    Statement::parse(block)
        .into_iter()
        .filter(|child| child.name() == "server_name")
        .flat_map(|child| child.words)
        .find(|name| hosts.iter().any(|host| host.name.as_str() == *name))
}

fn answers_everything(block: &CustomDirective<'_>) -> bool {
    let statement = &block.statement;
    match statement.name() {
        "return" => true,
        "try_files" => block.route.is_some(),
        "rewrite" => {
            let pattern = statement.word(1);
            is_redirect(statement)
                && pattern.chars().all(|c| "^/(.*)$".contains(c))
                && pattern != "^/$"
        }
        _ => false,
    }
}

fn is_redirect(rewrite: &Statement<'_>) -> bool {
    matches!(rewrite.word(3), "permanent" | "redirect") || rewrite.word(2).contains("://")
}

/// The title and the help of a finding.
fn shadowed_by_location(
    nginx: &Nginx,
    host: &VirtualHost,
    statement: &Statement<'_>,
) -> Option<(String, String)> {
    let location = Location::parse_public(statement)?;
    if !nginx.acme.is_empty() && location.path.starts_with(ACME_CHALLENGE_PATH) {
        let title = "this `location` takes ACME challenges";
        return Some((title.into(), "remove it: `.acme(…)` answers them".into()));
    }
    let paths = || host.prefix_routes().map(|route| route.path.as_str());
    if let Some(path) = paths().find(|path| location.covers(path)) {
        return Some((
            format!("this `location` takes all requests of the route {path}"),
            "write its statements on that route, with `Route::new(…).directive(…)`".into(),
        ));
    }
    if !location.is_pattern() && !paths().any(|path| location.path.starts_with(path)) {
        return None;
    }
    let children = statement.children();
    let title = if !location.has_handler() {
        "this `location` takes requests from a route, and sends them nowhere"
    } else if children
        .iter()
        .any(|child| passed_path(nginx, child).is_some())
    {
        "this `location` takes requests from a route, without its timeout and directives"
    } else {
        return None;
    };
    let kept: Vec<&str> = children
        .iter()
        .filter(|child| !matches!(child.name(), "proxy_pass" | "root" | "alias" | "try_files"))
        .map(|child| child.text)
        .collect();
    let path = location.path;
    let route = match location.is_pattern() {
        true => format!("Route::matching({:?}, …)", as_route_pattern(&location)),
        false => format!("Route::new({path:?}, …)"),
    };
    let help = match kept.join(" ").as_str() {
        "" if location.is_pattern() => format!("write `.with({route})` instead"),
        "" => format!("write `.route({path:?}, …)` instead"),
        kept => format!("write `.with({route}.directive({kept:?}))` instead"),
    };
    Some((title.into(), help))
}

/// The regular expression of a route that takes the same requests.
fn as_route_pattern(location: &Location<'_>) -> String {
    let flags = if location.modifier == "~*" {
        "(?i)"
    } else {
        ""
    };
    let location_path = location.path;
    let candidates = [
        format!("{flags}{location_path}"),
        format!("{flags}^.*(?:{location_path})"),
    ];
    let mut valid = candidates.into_iter();
    let valid = valid.find(|text| text.parse::<RoutePattern>().is_ok());
    valid.unwrap_or_else(|| "^/…".to_owned())
}

fn check_bypasses(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    let denied_by = |host: &VirtualHost| -> Vec<DeniedPath> {
        let metrics = host
            .routes
            .iter()
            .filter_map(|route| declared.get(&route.to.component))
            .flat_map(|declaration| &declaration.metrics)
            .map(|metrics| DeniedPath::Exact(metrics.path.to_owned()));
        let own = host
            .denied
            .iter()
            .map(|path| DeniedPath::Prefix(path.value.to_string()));
        own.chain(metrics).collect()
    };
    for (nginx, _) in view.all::<Nginx>() {
        let opening = opening_entries(nginx);
        for block in CustomDirective::all(nginx) {
            let has_login = block.hosts().iter().any(|host| host.login.is_some())
                || block.route.is_some_and(|route| route.login.is_some());
            let denied = block.host.map_or_default(denied_by);
            // On a route, this says in Nginx's words what `.public()` says.
            if block.route.is_some() && block.statement.words == ["auth_basic", "off"] {
                continue;
            }
            for statement in block.statement.flattened() {
                if statement.name() == "proxy_cache_key" && !has_host(statement.word(1)) {
                    report.push(
                        BYPASS
                            .error("this `proxy_cache_key` lacks the host")
                            .primary(block.origin.clone(), "sites would get each other's pages")
                            .help("begin it with `$scheme$host`, or remove it"),
                    );
                }
                if let Some(finding) = unguarded_directive(&block, &statement) {
                    report.push(finding);
                    continue;
                }
                let (what, help) = if has_login && skips_password(&statement) {
                    ("gets past the password", "remove it")
                } else if has_login && forwards_password(nginx, &statement) {
                    (
                        "sends the site's password to another server",
                        "add `proxy_set_header Authorization '';` to it",
                    )
                } else if statement.name() == "set_real_ip_from"
                    && statement.word(1).ends_with("/0")
                {
                    (
                        "lets any client choose its address",
                        "name only your proxies, with `.behind(…)`",
                    )
                } else if skips_route_guards(&block, &statement) {
                    (
                        "may get past the access rules or the rate limit of a route",
                        "write routes in its place",
                    )
                } else if reaches(nginx, &statement, &denied) {
                    ("gets past a denied path", "remove it")
                } else if opening.contains(&statement.text.as_ptr()) {
                    (
                        "gets past the allow list around it",
                        "repeat that list after it, with its `deny all;`",
                    )
                } else {
                    continue;
                };
                let mut finding = BYPASS
                    .warning(format!("this `{}` {what}", statement.name()))
                    .primary(block.origin.clone(), "makes an exception")
                    .help(format!(
                        "{help}; if it is intended, write `cluster.accept(\"L1259\", \"why\")`"
                    ));
                let is_evaluated = matches!(
                    block.statement.name(),
                    "allow" | "auth_basic" | "deny" | "satisfy"
                );
                if is_evaluated {
                    finding = finding.note(STATED_NOTE);
                }
                report.push(finding);
            }
        }
        let mut accepted = view.cluster.accepted.iter().chain(&nginx.meta.accepted);
        let is_accepted = accepted.any(|one| one.code == BYPASS.code);
        for host in &nginx.virtual_hosts {
            report.extend(unprotected_routes(nginx, &host.value, is_accepted));
        }
    }
}

fn has_host(key: &str) -> bool {
    let mut variables = key.split('$').skip(1).map(|rest| {
        let rest = rest.trim_start_matches('{');
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        &rest[..end.unwrap_or(rest.len())]
    });
    variables.any(|name| matches!(name, "host" | "http_host"))
}

fn skips_password(statement: &Statement<'_>) -> bool {
    match statement.words[..] {
        ["auth_basic", "off"] | ["satisfy", "any"] | ["return", "200", _] => true,
        ["error_page", ..] => statement.words.contains(&"401"),
        _ => false,
    }
}

/// A block for another server that sets one request header inherits none, not even the one that removes the password.
fn forwards_password(nginx: &Nginx, block: &Statement<'_>) -> bool {
    let mut headers = block.children();
    headers.retain(|child| child.name() == "proxy_set_header");
    let sets_login = |header: &Statement<'_>| header.word(1).eq_ignore_ascii_case("authorization");
    has_custom_upstream(nginx, block) && !headers.is_empty() && !headers.iter().any(sets_login)
}

/// Whether a `location` beside the routes may pass on requests of one that restricts its clients.
fn skips_route_guards(block: &CustomDirective<'_>, statement: &Statement<'_>) -> bool {
    const GUARD_DIRECTIVES: [&str; 5] = [
        "auth_basic",
        "auth_request",
        "deny",
        "limit_conn",
        "limit_req",
    ];
    let (Some(host), None, Some(location)) =
        (block.host, block.route, Location::parse_public(statement))
    else {
        return false;
    };
    let is_guarded = host
        .routes
        .iter()
        .filter(|route| location.is_pattern() || location.path.starts_with(route.path.as_str()))
        .any(|route| {
            let mut own = statements(&route.directives).into_iter();
            route.login.is_some() || own.any(|own| GUARD_DIRECTIVES.contains(&own.name()))
        });
    is_guarded
        && statement
            .children()
            .iter()
            .any(|child| child.name().ends_with("_pass"))
}

fn reaches(nginx: &Nginx, statement: &Statement<'_>, denied: &[DeniedPath]) -> bool {
    if let Some(location) = Location::parse_public(statement) {
        return location.skips_denials() && denied.iter().any(|path| path.matches(location.path));
    }
    let target = match statement.name() {
        "rewrite" if !is_redirect(statement) => Some(statement.word(2)),
        _ => passed_path(nginx, statement).filter(|path| !path.is_empty()),
    };
    // The client chooses what follows this beginning.
    let Some(beginning) = target.and_then(|target| target.split('$').next()) else {
        return false;
    };
    denied.iter().any(|denied| {
        let (DeniedPath::Exact(path) | DeniedPath::Prefix(path)) = denied;
        path.starts_with(beginning) || denied.matches(beginning)
    })
}

/// Where lists of `allow` and `deny` begin that admit all other clients, inside a block whose list does not.
fn opening_entries(nginx: &Nginx) -> BTreeSet<*const u8> {
    /// Returns whether the block denies all other clients.
    fn visit(block: &[Statement<'_>], outer: bool, found: &mut BTreeSet<*const u8>) -> bool {
        let mut is_closed = outer;
        if let Some(first) = block
            .iter()
            .find(|one| matches!(one.name(), "allow" | "deny"))
        {
            is_closed = block.iter().any(|one| one.words == ["deny", "all"]);
            if outer && !is_closed {
                found.insert(first.text.as_ptr());
            }
        }
        for statement in block {
            visit(&statement.children(), is_closed, found);
        }
        is_closed
    }

    let mut found = BTreeSet::new();
    let edge = visit(&statements(&nginx.directives), false, &mut found);
    for host in &nginx.virtual_hosts {
        visit(&statements(&host.value.directives), edge, &mut found);
        // `unprotected_routes` judges the list of a route itself.
        for one in Routes::of(nginx, &host.value).all {
            let is_closed = policy::denies_by_default(&one.policy.access_list);
            for statement in statements(&one.route.directives) {
                visit(&statement.children(), is_closed, &mut found);
            }
        }
    }
    found
}

/// The finding for a `location` or a `rewrite` that hands a service one of its guarded paths, and says nothing about who gets in.
pub(super) fn unguarded_directive(
    block: &CustomDirective<'_>,
    statement: &Statement<'_>,
) -> Option<Diagnostic> {
    let host = block.host?;
    let (guarded, help) = match (block.route, &statement.words[..]) {
        // After `break`, Nginx chooses no route again.
        (Some(route), ["rewrite", _, target, "break"]) if !route.public => {
            let routes = Routes::of(block.nginx, host);
            // The client chooses what follows a variable.
            let chosen = target.split_once('$').map(|(beginning, _)| beginning);
            let route_policies = routes.policies(route);
            let guarded = routes.all.iter().find(|one| {
                let path = one.route.path.as_str();
                one.route.to == route.to
                    && (target.starts_with(path) || chosen.is_some_and(|it| path.starts_with(it)))
                    && !route_policies
                        .iter()
                        .all(|route_policies| one.policy.admits_all_of(route_policies))
            });
            (
                guarded?.route,
                "end it with `last`; to keep the path open, add `.public()` to its route",
            )
        }
        (None, ["location", ..]) => {
            let (location, children) = (Location::parse_public(statement)?, statement.children());
            let passes = |one| passed_path(block.nginx, one).is_some();
            let rules = ["allow", "auth_basic", "auth_request", "deny"];
            let has_rules = children.iter().any(|one| rules.contains(&one.name()));
            if has_rules || !children.iter().any(passes) {
                return None;
            }
            let routes = Routes::of(block.nginx, host);
            let guarded = routes.all.iter().find(|one| {
                location.may_match(one.route.path.as_str())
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
        .primary(block.origin.clone(), "passes its requests on")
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
            let own = policy::access_entries(&statements(&one.route.directives));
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
                && !policy::denies_by_default(&own)
                && own != [(true, AddressRange::ANYONE)]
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
fn guarded_sibling<'r, 'a>(routes: &'r Routes<'a>, at: usize) -> Option<&'r GuardedRoute<'a>> {
    let one = &routes.all[at];
    let with_slash = format!("{}/", one.route.path);
    let later = routes.all[at + 1..].iter();
    let mut below = later.take_while(|other| other.route.path.as_str() <= with_slash.as_str());
    let sibling = below.find(|other| other.route.path.as_str() == with_slash)?;
    (!sibling.policy.admits_all_of(&one.policy)).then_some(sibling)
}
