//! Rules about protections that do not protect.

use super::routing::BYPASS;
use super::{Written, statements};
use crate::component::{Check, Rule, View};
use crate::guarantees::Addresses;
use crate::guarantees::warning::STATED;
use crate::product::nginx::policy::{self, Guarded, Policy, Routes, USERS};
use crate::product::nginx::{Nginx, Route, VirtualHost};
use crate::report::{Diagnostic, Report};

pub(in crate::product::nginx) const EFFECTIVE: Rule = Rule {
    code: "L1262",
    ensures: "Warn if an allow list or a password of Nginx restricts nobody, or admits nobody.",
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
                ["auth_basic_user_file", file] if !has_file(nginx, file) => Some((
                    format!("the edge has no password file {file}, so every login fails"),
                    LOGIN,
                )),
                ["auth_basic", realm] if realm != "off" => {
                    let lacks_file = |policy: &Policy| {
                        policy.asks_for_password && policy.password_file.is_none()
                    };
                    let title = "`auth_basic` without a password file admits every client";
                    policies(&written)
                        .iter()
                        .any(lacks_file)
                        .then(|| (title.to_owned(), LOGIN))
                }
                _ => None,
            };
            if let Some((title, help)) = found {
                let finding = EFFECTIVE
                    .warning(title)
                    .primary(written.origin.clone(), "does not do what it seems to");
                report.push(finding.note(STATED).help(help));
            }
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
        let site = Policy::of_site(written.nginx, host);
        let routes = written.route.map_or(&host.routes[..], std::slice::from_ref);
        Vec::from_iter(routes.iter().map(|route| site.of_route(route)))
    };
    written.hosts().into_iter().flat_map(of_host).collect()
}

/// The title and the help for the list that begins with a statement.
fn of_list(written: &Written<'_>) -> Option<(String, &'static str)> {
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
        Some(("this allow list refuses every client".to_owned(), help))
    } else if list != [(true, Addresses::ANYONE)]
        && without_list
            .clients()
            .iter()
            .all(|all| all.are_among(&clients))
    {
        let help = "end it with `deny all;`, and write each `deny` before the `allow` that would match its clients";
        Some(("this allow list admits every client".to_owned(), help))
    } else {
        None
    }
}

/// Finds the routes that take requests from a protected one, and lack its protection.
pub(super) fn unprotected_routes<'a>(
    nginx: &'a Nginx,
    host: &'a VirtualHost,
) -> Vec<(&'a Route, Diagnostic)> {
    let routes = Routes::of(nginx, host);
    let found = routes.all.iter().enumerate().filter_map(|(at, one)| {
        // `/admin` takes that very path from `/admin/`.
        let with_slash = format!("{}/", one.route.path);
        let mut below = routes.all[at + 1..].iter().take_while(|other| other.route.path.as_str() <= with_slash.as_str());
        let sibling = below.find(|other| other.route.path.as_str() == with_slash);
        let guarded = routes.parent(one).into_iter().chain(sibling).find(|other| lacks_protection(one, other))?;
        let (path, other) = (&one.route.path, &guarded.route.path);
        let finding = BYPASS
            .warning(format!("the route {path} of {} lacks the protection of {other}", host.name))
            .primary(one.route.origin.clone(), format!("takes requests from {other}, and inherits nothing from it"))
            .secondary(guarded.route.origin.clone(), "admits fewer clients")
            .note(STATED)
            .help(format!(
                "give it the same `.basic_auth(…)` and `.directive(…)` as {other}; if it is intended, write `cluster.accept(\"L1259\", \"why\")`"
            ));
        Some((one.route, finding))
    });
    found.collect()
}

fn lacks_protection(one: &Guarded<'_>, other: &Guarded<'_>) -> bool {
    let mut policy = one.policy.clone();
    // A complete list of its own says on purpose who gets in.
    let own = policy::list(&statements(&one.route.directives));
    if own
        .iter()
        .find(|(_, network)| *network == Addresses::ANYONE)
        .is_some_and(|(allows, _)| !allows)
    {
        policy.list.clone_from(&other.policy.list);
    }
    !other.policy.admits_all_of(&one.policy) && !other.policy.admits_all_of(&policy)
}
