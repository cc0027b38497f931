//! The guards that a route inherits from the shorter ones, as statements of its `location`. Nginx's own blocks inherit only from the site.
//!
//! Only restrictions are handed down. A route that opens a path opens no longer route.

use super::parsed::statements;
use super::policy::{self, Policy};
use super::{Route, VirtualHost};
use crate::component::EndpointRef;

/// What a route hands down.
#[derive(Clone, Debug, Default)]
pub(super) struct Guards<'a> {
    access_list: Vec<&'a str>,
    pub(super) has_closed_list: bool,
    password_file: Option<String>,
    /// The path that `auth_request` asks, and the service that it guards.
    auth_request: Option<(&'a str, &'a EndpointRef)>,
    satisfy: Option<&'a str>,
}

impl<'a> Guards<'a> {
    /// With those of a route, which has the rules `policy`.
    pub(super) fn with_route(
        mut self,
        route: &'a Route,
        policy: &Policy,
        is_in_closed_list: bool,
    ) -> Self {
        let route_statements = statements(&route.directives);
        let last = |name: &str| route_statements.iter().rfind(|one| one.name() == name);
        let list = policy::access_entries(&route_statements);
        let restricts = list.iter().any(|(allows, _)| !allows)
            && (policy::denies_by_default(&list) || !is_in_closed_list);
        if restricts {
            let entries = route_statements
                .iter()
                .filter(|one| is_access_entry(one.name()));
            self.access_list = entries.map(|one| one.text).collect();
            self.has_closed_list = policy::denies_by_default(&list);
        }
        let sets_password = route.login.is_some()
            || last("auth_basic").is_some()
            || last("auth_basic_user_file").is_some();
        let password = policy.required_password_file().filter(|_| sets_password);
        if let Some(file) = password {
            self.password_file = Some(file.to_owned());
        }
        let auth_path = last("auth_request").map(|one| one.word(1));
        let auth_path = auth_path.filter(|path| *path != "off");
        if let Some(path) = auth_path {
            self.auth_request = Some((path, &route.to));
        }
        if restricts || password.is_some() || auth_path.is_some() {
            self.satisfy = last("satisfy").map(|one| one.text);
        }
        self
    }

    /// The statements for a longer route, without those that it has itself.
    pub(super) fn for_route(&self, host: &VirtualHost, route: &Route) -> Vec<String> {
        let route_statements = statements(&route.directives);
        let has = |name: &str| route_statements.iter().any(|one| one.name() == name);
        let has_list = route_statements
            .iter()
            .any(|one| is_access_entry(one.name()));
        let mut lines = Vec::new();
        if !has_list {
            lines.extend(self.access_list.iter().map(ToString::to_string));
        }
        if let Some(file) = self.password_file.as_ref()
            && route.login.is_none()
        {
            if !has("auth_basic") {
                lines.push(format!("auth_basic \"{}\";", host.name));
            }
            if !has("auth_basic_user_file") {
                lines.push(format!("auth_basic_user_file {file};"));
            }
        }
        // The service that checks logins also has the login page.
        let checks_logins = |(subrequest_path, guarded): &(&str, &EndpointRef)| {
            let routes = host.prefix_routes();
            let matching = routes.filter(|one| subrequest_path.starts_with(one.path.as_str()));
            let matched_route = matching.max_by_key(|one| one.path.as_str().len());
            route.is_prefix()
                && route.to != **guarded
                && matched_route.is_some_and(|one| one.path == route.path)
        };
        if let Some((subrequest_path, _)) = self.auth_request.filter(|one| !checks_logins(one))
            && !has("auth_request")
        {
            lines.push(format!("auth_request {subrequest_path};"));
        }
        // With `satisfy any`, the inherited guards would be ways around its own.
        let has_own = has_list
            || route.login.is_some()
            || ["auth_basic", "auth_request", "satisfy"]
                .into_iter()
                .any(has);
        lines.extend(self.satisfy.filter(|_| !has_own).map(str::to_owned));
        lines
    }
}

/// The statements by which a public route leaves the guards of its site behind.
pub(super) fn guard_removal_statements(site: &Policy, route: &Route) -> Vec<String> {
    let route_statements = statements(&route.directives);
    let lacks = |name: &str| route_statements.iter().all(|one| one.name() != name);
    let lines = [
        (
            !site.access_list.is_empty() && lacks("allow") && lacks("deny"),
            "allow all;",
        ),
        (
            site.requires_password && route.login.is_none() && lacks("auth_basic"),
            "auth_basic off;",
        ),
        (
            site.auth_request.is_some() && lacks("auth_request"),
            "auth_request off;",
        ),
        (site.satisfies_any && lacks("satisfy"), "satisfy all;"),
    ];
    let needed = lines.into_iter().filter(|(is_needed, _)| *is_needed);
    needed.map(|(_, line)| line.to_owned()).collect()
}

fn is_access_entry(name: &str) -> bool {
    matches!(name, "allow" | "deny")
}
