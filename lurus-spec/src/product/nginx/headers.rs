//! The generated statements that set headers, and those of a route's guards.

use crate::model::Setting;
use crate::product::common::http::literals::escaped;
use crate::product::nginx::access::Proxies;
use crate::product::nginx::policy::{Policy, USERS};
use crate::product::nginx::{Nginx, Route, VirtualHost};

/// A service would take the edge's login for one of its own.
pub(super) const NO_LOGIN: &str = "proxy_set_header Authorization \"\";";

pub(super) fn of_edge(proxies: &Proxies) -> Vec<String> {
    let upgrade = ["Upgrade $allowed_upgrade", "Connection $connection_upgrade"];
    proxies
        .forwarded()
        .into_iter()
        .chain(upgrade.map(str::to_owned))
        .map(|header| format!("proxy_set_header {header};"))
        .collect()
}

/// The statements that keep a visitor's claims from the services of a module, `proxy` or `grpc`. A directive may set such a header.
pub(super) fn untrusted(nginx: &Nginx, proxies: &Proxies, module: &str) -> Vec<String> {
    let headers = proxies.untrusted(nginx).into_iter();
    headers
        .map(|header| format!("{module}_set_header {header};"))
        .collect()
}

/// The same as [`of_edge`] for gRPC.
pub(super) fn of_grpc(proxies: &Proxies) -> Vec<String> {
    let headers = proxies.forwarded().into_iter();
    headers
        .map(|header| format!("grpc_set_header {header};"))
        .collect()
}

pub(super) fn of_host(nginx: &Nginx, host: &VirtualHost) -> Vec<String> {
    let added = |name: &str, value: &str| format!("add_header {name} \"{value}\" always;");
    let mut lines = Vec::new();
    if let Some(hsts) = &nginx.hsts {
        let value = format!("max-age={}", hsts.value.as_secs());
        lines.push(added("Strict-Transport-Security", &value));
    }
    for Setting { value: header, .. } in &host.headers {
        let (name, value) = header;
        lines.push(format!("proxy_hide_header {name};"));
        lines.push(added(name.as_str(), &escaped(value.as_str())));
    }
    if host.login.is_some() {
        lines.push(NO_LOGIN.to_owned());
    }
    lines
}

pub(super) fn of_maintenance_page() -> [String; 2] {
    ["Retry-After 300", "Cache-Control no-store"]
        .map(|header| format!("add_header {header} always;"))
}

/// The statements of a route's own `.basic_auth(…)`.
pub(super) fn login(host: &VirtualHost, route: &Route) -> Vec<String> {
    let lines = route.login.iter().flat_map(|user| {
        [
            format!("auth_basic \"{}\";", host.name),
            format!("auth_basic_user_file {USERS}{};", user.value),
        ]
    });
    lines.collect()
}

/// `guards` are the statements that give it the rules `policy`, beside its own.
pub(super) fn of_route(
    host: &VirtualHost,
    route: &Route,
    guards: &[String],
    policy: &Policy,
) -> Vec<String> {
    let mut lines = [guards, &login(host, route)[..]].concat();
    if policy.password().is_some() {
        if route.is_grpc() {
            lines.push(NO_LOGIN.replace("proxy", "grpc"));
        } else if host.login.is_none() || route.login.is_some() {
            lines.push(NO_LOGIN.to_owned());
        }
    }
    lines
}
