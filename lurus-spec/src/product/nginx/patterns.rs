//! Routes by regular expression: their `location` blocks, and the rule about their guards.
//!
//! In Nginx, a regular expression wins over every prefix, and has none of its guards. So such a route gets one `location` for each set of
//! guards that its requests would have had without it. It has no guard of its own: the edge can refuse the other spellings of a prefix,
//! but not those of an expression.

use std::collections::BTreeSet;

use super::location::Location;
use super::parsed::statements;
use super::policy::{as_fact, may_restrict};
use super::routes::{GUARD_DIRECTIVES, GuardedRoute, Overlap, Routes, overlaps};
use super::{Nginx, Route, VirtualHost};
use crate::component::{Check, PathPattern, Rule, View};
use crate::product::common::http::nginx_syntax::Statement;
use crate::report::{Diagnostic, Report};

/// What follows the word `location` for each block of a route, with the statements of that block. `lines` gives those of an overlap.
pub(super) fn location_blocks(
    nginx: &Nginx,
    routes: &Routes<'_>,
    route: &Route,
    pattern: &PathPattern,
    lines: impl Fn(&Overlap<'_, '_>) -> Vec<String>,
) -> Vec<(String, Vec<String>)> {
    let each = overlaps(routes, route).into_iter();
    let mut all = Vec::from_iter(each.map(|one| (one.prefix(), lines(&one))));
    if all.iter().all(|(_, lines)| *lines == all[0].1) {
        all = vec![("", all.swap_remove(0).1)];
    }
    // Another service may answer anything with 200, which would let everybody in.
    let subrequest_paths = subrequests(nginx, routes.host).into_iter();
    let subrequest_paths = subrequest_paths.filter(|path| pattern.overlaps(path));
    let except = String::from_iter(
        subrequest_paths.map(|path| format!("(?!{}$)", regex_syntax::escape(path))),
    );
    let mut blocks = Vec::new();
    for (at, (prefix, lines)) in all.iter().enumerate() {
        let enclosing = all[at + 1..]
            .iter()
            .find(|(other, _)| prefix.starts_with(other));
        if enclosing.is_some_and(|(_, same)| same == lines) {
            continue;
        }
        let below = match prefix.len() {
            0 | 1 => String::new(),
            _ => format!("(?={})", prefix.replace('.', "[.]")),
        };
        let expression = match below + &except {
            conditions if conditions.is_empty() => pattern.text.to_string(),
            conditions => format!("^{conditions}(?:{})", pattern.text),
        };
        let quoted = expression.replace('\\', r"\\").replace('"', "\\\"");
        blocks.push((format!("~ \"{quoted}\""), lines.clone()));
    }
    blocks
}

/// The author's statements in and around a virtual host, at any depth.
fn custom_statements<'a>(
    nginx: &'a Nginx,
    host: &'a VirtualHost,
) -> impl Iterator<Item = Statement<'a>> {
    let of_routes = host.routes.iter().map(|route| &route.directives);
    let blocks = [&nginx.directives, &host.directives]
        .into_iter()
        .chain(of_routes);
    blocks
        .flat_map(|block| statements(block))
        .flat_map(|one| one.flattened())
}

/// The paths that `auth_request` asks.
fn subrequests<'a>(nginx: &'a Nginx, host: &'a VirtualHost) -> BTreeSet<&'a str> {
    let auth_requests = custom_statements(nginx, host).filter(|one| one.name() == "auth_request");
    auth_requests
        .map(|one| one.word(1))
        .filter(|path| *path != "off")
        .collect()
}

pub(super) const PATTERN_GUARDS: Rule = Rule {
    code: "L1286",
    ensures: "Ensure a route by regular expression has the guards of the paths that it takes, and none of its own.",
    explain: r#"A regular expression chooses the service, and the prefixes decide who gets in. Each request keeps the password, the allow list and the
`auth_request` of the route that would have got it otherwise.

The expression cannot have a guard of its own. `/REPORTS/1`, `/reports;a/1` and `/reports/1.json` do not match `^/reports/\d+$`, so they would reach
a service without the guard, and many routers read them as the guarded path. The edge refuses such spellings of a prefix, so guard that:

    .with(Route::new("/reports/", web.http()).basic_auth("team"))
    .with(Route::matching(r"^/reports/\d+$", worker.http()))

For the same reason, its `.public()` lifts no guard. It only keeps open what a `.public()` route by prefix has opened.

Other restrictions, such as `limit_except`, are not inherited: repeat them on the route. A `location` of your own that restricts clients needs
`^~`, so that it wins over the expression. Lurus compares only the literal beginnings of an expression with these paths."#,
    source: "ngx_http_core_module: location; seen with nginx 1.30",
    check: Check::Described(check_pattern_guards),
};

fn check_pattern_guards(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let hosts = nginx.virtual_hosts.iter().map(|set| &set.value);
        for host in hosts.filter(|host| host.refused.is_empty()) {
            let routes = std::cell::LazyCell::new(|| Routes::of(nginx, host));
            for route in host.routes.iter().filter(|route| !route.is_prefix()) {
                let overlaps = overlaps(&routes, route);
                report.extend(restriction_finding(&routes, route, &overlaps));
                report.extend(ineffective_public_finding(route, &overlaps));
                report.extend(bypassed_location(nginx, &routes, route));
            }
        }
    }
}

/// The restrictions of a route that are no guards. A nested `location` has a rule of its own.
fn conditions(route: &Route) -> BTreeSet<String> {
    let route_statements = statements(&route.directives).into_iter();
    let route_statements =
        route_statements.filter(|one| may_restrict(one) && one.name() != "location");
    route_statements.map(|one| as_fact(&one)).collect()
}

/// The finding for a route that restricts clients more than the routes by prefix, or less.
fn restriction_finding(
    routes: &Routes<'_>,
    route: &Route,
    overlaps: &[Overlap<'_, '_>],
) -> Option<Diagnostic> {
    let route_conditions = conditions(route);
    let mut expected = BTreeSet::new();
    for from in overlaps.iter().filter_map(|one| one.prefix_route) {
        let is_opened = route.public || route.to == from.route.to;
        let enclosing =
            |it: &&GuardedRoute<'_>| it.parent.filter(|_| !is_opened).map(|at| &routes.all[at]);
        for shorter in std::iter::successors(Some(from), enclosing) {
            let other_conditions = conditions(shorter.route);
            if let Some(missing) = other_conditions.difference(&route_conditions).next() {
                let path = &shorter.route.path;
                let finding = PATTERN_GUARDS
                    .error(format!(
                        "a regular expression gets past a restriction of {path}"
                    ))
                    .primary(
                        route.origin.clone(),
                        format!("may take requests for {path}"),
                    )
                    .secondary(shorter.route.origin.clone(), format!("has the {missing}"));
                return Some(
                    finding.help("give it the same `.directive(…)`, or begin it with another path"),
                );
            }
            expected.extend(other_conditions);
        }
    }
    let has_guard = route.login.is_some()
        || statements(&route.directives)
            .iter()
            .any(|one| GUARD_DIRECTIVES.contains(&one.name()))
        || !route_conditions.is_subset(&expected);
    has_guard.then(|| {
        let prefix = match route.path.as_str() {
            "/" => {
                "the virtual host, or to a `Route::new(…)` for each prefix of its paths".to_owned()
            }
            path => format!("`Route::new({path:?}, …)`, or to a longer prefix"),
        };
        PATTERN_GUARDS
            .error("a route by regular expression cannot have access rules of its own")
            .primary(
                route.origin.clone(),
                "other spellings of its paths would get past them",
            )
            .help(format!(
                "move them to {prefix}; this route then inherits them"
            ))
    })
}

fn ineffective_public_finding(route: &Route, overlaps: &[Overlap<'_, '_>]) -> Option<Diagnostic> {
    let is_closed = |one: &Overlap<'_, '_>| {
        one.policy.has_login_or_list() && one.prefix_route.is_none_or(|from| !from.route.public)
    };
    (route.public && overlaps.iter().all(is_closed)).then(|| {
        PATTERN_GUARDS
            .error("a regular expression cannot open guarded paths")
            .primary(
                route.origin.clone(),
                "a service may read a path that matches as a guarded one",
            )
            .help("open the prefix of these paths too, with `Route::new(\"/PREFIX/\", …).public()`")
    })
}

/// The finding for a route that wins over a `location` of the author's which restricts clients.
fn bypassed_location(nginx: &Nginx, routes: &Routes<'_>, route: &Route) -> Option<Diagnostic> {
    let pattern = route.pattern.as_ref()?;
    let outermost = statements(&routes.host.directives);
    let path = custom_statements(nginx, routes.host).find_map(|statement| {
        let location = Location::parse(&statement)?;
        let is_outermost = outermost
            .iter()
            .any(|one| std::ptr::eq(one.text, statement.text));
        let loses = location.modifier.is_empty() || location.modifier == "^~" && !is_outermost;
        let is_closed = may_restrict(&statement) || statement.children().iter().any(may_restrict);
        // A longer route has taken these requests from the `location` already.
        let is_routed = |beginning: &str| {
            let mut paths = routes.all.iter().map(|one| one.route.path.as_str());
            is_outermost
                && paths.any(|path| beginning.starts_with(path) && path.len() > location.path.len())
        };
        let may_take = pattern.prefixes.iter().any(|prefix| {
            location.path.starts_with(prefix)
                || prefix.starts_with(location.path) && !is_routed(prefix)
        });
        (loses && is_closed && may_take).then_some(location.path)
    })?;
    let finding = PATTERN_GUARDS
        .error(format!("a regular expression gets past `location {path}`"))
        .primary(
            route.origin.clone(),
            format!("may take requests for {path}"),
        );
    Some(finding.help(match path {
        "/" => "remove that `location`: a path without a route gets a 404".to_owned(),
        _ => format!(
            "write `location ^~ {path}` on the virtual host, which wins over regular expressions"
        ),
    }))
}
