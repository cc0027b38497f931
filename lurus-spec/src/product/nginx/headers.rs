//! The generated statements that set headers, and those of a route's guards.

use crate::model::Setting;
use crate::product::common::http::literals::escape_quoted;
use crate::product::nginx::access::Proxies;
use crate::product::nginx::policy::{PASSWORD_DIR, Policy};
use crate::product::nginx::{Nginx, Route, VirtualHost};

/// A service would take the edge's login for one of its own.
pub(super) const STRIP_AUTHORIZATION: &str = "proxy_set_header Authorization \"\";";

pub(super) fn edge_headers(proxies: &Proxies) -> Vec<String> {
    let upgrade = ["Upgrade $allowed_upgrade", "Connection $connection_upgrade"];
    proxies
        .forwarded_headers()
        .into_iter()
        .chain(upgrade.map(str::to_owned))
        .map(|header| format!("proxy_set_header {header};"))
        .collect()
}

/// The statements that keep a visitor's claims from the services of a module, `proxy` or `grpc`. A directive may set such a header.
pub(super) fn strip_untrusted(nginx: &Nginx, proxies: &Proxies, module: &str) -> Vec<String> {
    let headers = proxies.untrusted_headers(nginx).into_iter();
    headers
        .map(|header| format!("{module}_set_header {header};"))
        .collect()
}

/// The same as [`edge_headers`] for gRPC.
pub(super) fn grpc_headers(proxies: &Proxies) -> Vec<String> {
    let headers = proxies.forwarded_headers().into_iter();
    headers
        .map(|header| format!("grpc_set_header {header};"))
        .collect()
}

pub(super) fn host_headers(nginx: &Nginx, host: &VirtualHost) -> Vec<String> {
    let added = |name: &str, value: &str| format!("add_header {name} \"{value}\" always;");
    let mut lines = Vec::new();
    if let Some(hsts) = &nginx.hsts {
        let value = format!("max-age={}", hsts.value.as_secs());
        lines.push(added("Strict-Transport-Security", &value));
    }
    for Setting { value: header, .. } in &host.headers {
        let (name, value) = header;
        lines.push(format!("proxy_hide_header {name};"));
        lines.push(added(name.as_str(), &escape_quoted(value.as_str())));
    }
    if host.login.is_some() {
        lines.push(STRIP_AUTHORIZATION.to_owned());
    }
    lines
}

pub(super) fn maintenance_headers() -> [String; 2] {
    ["Retry-After 300", "Cache-Control no-store"]
        .map(|header| format!("add_header {header} always;"))
}

/// The statements of a route's own `.basic_auth(…)`.
pub(super) fn basic_auth_statements(host: &VirtualHost, route: &Route) -> Vec<String> {
    let lines = route.login.iter().flat_map(|user| {
        [
            format!("auth_basic \"{}\";", host.name),
            format!("auth_basic_user_file {PASSWORD_DIR}{};", user.value),
        ]
    });
    lines.collect()
}

/// `guards` are the statements that give it the rules `policy`, beside its own.
pub(super) fn route_statements(
    host: &VirtualHost,
    route: &Route,
    guards: &[String],
    policy: &Policy,
) -> Vec<String> {
    let mut lines = [guards, &basic_auth_statements(host, route)[..]].concat();
    if policy.required_password_file().is_some() {
        if route.is_grpc() {
            lines.push(STRIP_AUTHORIZATION.replace("proxy", "grpc"));
        } else if host.login.is_none() || route.login.is_some() {
            lines.push(STRIP_AUTHORIZATION.to_owned());
        }
    }
    lines
}
