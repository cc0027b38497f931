//! Rules about protections that do not protect.

use super::CustomDirective;
use crate::component::{Check, Rule, View};
use crate::guarantees::AddressRange;
use crate::guarantees::warning::STATED_NOTE;
use crate::product::nginx::parsed::statements;
use crate::product::nginx::policy::{self, PASSWORD_DIR, Policy};
use crate::product::nginx::routes::Routes;
use crate::product::nginx::{Nginx, VirtualHost};
use crate::report::{Diagnostic, Report};

pub(in crate::product::nginx) const EFFECTIVE_GUARDS: Rule = Rule {
    code: "L1262",
    ensures: "Ensure an allow list or a password of Nginx restricts somebody, and warn if it admits nobody.",
    explain: r#"The first `allow` or `deny` that matches a client decides, and a client that none matches gets in. So a list ends with `deny all;`:

    .directive("allow 192.0.2.0/24; deny all;")

The container has no password file of yours, and `auth_basic` without a file asks for nothing. Write `.basic_auth("team")` on the virtual host
or on the route: its password is generated. To refuse a path to everybody, write `.deny(…)` on the virtual host."#,
    source: "ngx_http_access_module, ngx_http_auth_basic_module; seen with nginx 1.30",
    check: Check::Described(check_effective_guards),
};

const BASIC_AUTH_HELP: &str = "remove the `auth_basic` directives, and write `.basic_auth(\"team\")` on the route or on the virtual host";

fn check_effective_guards(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let mut last_list = None;
        for directive_block in CustomDirective::all(nginx) {
            let block = std::ptr::from_ref(directive_block.block());
            let found = match directive_block.statement.words[..] {
                ["allow" | "deny", _] if last_list.replace(block) != Some(block) => {
                    allow_list_finding(&directive_block)
                }
                ["auth_basic_user_file", file] if !has_password_file(nginx, file) => {
                    let title =
                        format!("the edge has no password file {file}, so every login fails");
                    Some(
                        EFFECTIVE_GUARDS
                            .warning(title)
                            .note(STATED_NOTE)
                            .help(BASIC_AUTH_HELP),
                    )
                }
                ["auth_basic", realm] if realm != "off" => {
                    let lacks_file = |policy: &Policy| {
                        policy.requires_password && policy.password_file.is_none()
                    };
                    let title = "`auth_basic` without a password file admits every client";
                    policies(&directive_block)
                        .iter()
                        .any(lacks_file)
                        .then(|| EFFECTIVE_GUARDS.error(title).help(BASIC_AUTH_HELP))
                }
                _ => None,
            };
            let origin = directive_block.origin.clone();
            report.extend(found.map(|one| one.primary(origin, "does not do what it seems to")));
        }
    }
}

fn has_password_file(nginx: &Nginx, file: &str) -> bool {
    let user = file.strip_prefix(PASSWORD_DIR);
    nginx
        .logins()
        .keys()
        .any(|known| Some(known.as_str()) == user)
}

/// The rules of the routes to which a statement may apply.
fn policies(block: &CustomDirective<'_>) -> Vec<Policy> {
    let of_host = |host: &VirtualHost| {
        let routes = Routes::of(block.nginx, host);
        let affected_routes = block.route.map_or(&host.routes[..], std::slice::from_ref);
        Vec::from_iter(
            affected_routes
                .iter()
                .flat_map(|route| routes.policies(route)),
        )
    };
    block.hosts().into_iter().flat_map(of_host).collect()
}

/// The finding for the list that begins with a statement.
fn allow_list_finding(block: &CustomDirective<'_>) -> Option<Diagnostic> {
    let list = policy::access_entries(&statements(block.block()));
    let mut policies = policies(block);
    policies.retain(|policy| {
        policy.access_list == list && (!policy.satisfies_any || policy.logins().is_empty())
    });
    let clients = policies.first()?.admitted_clients();
    let mut without_list = policies.swap_remove(0);
    without_list.access_list.clear();
    if clients.is_empty() {
        let help = "write each `allow` before `deny all;`; to refuse a path to everybody, write `.deny(…)` on the virtual host";
        let finding = EFFECTIVE_GUARDS.warning("this allow list refuses every client");
        Some(finding.note(STATED_NOTE).help(help))
    } else if list != [(true, AddressRange::ANYONE)]
        && without_list
            .admitted_clients()
            .iter()
            .all(|all| all.is_subset_of(&clients))
    {
        let help = "end it with `deny all;`, and write each `deny` before the `allow` that would match its clients";
        Some(
            EFFECTIVE_GUARDS
                .error("this allow list admits every client")
                .help(help),
        )
    } else {
        None
    }
}
