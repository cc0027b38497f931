//! The generated statements that set headers, and those of a route's password.

use crate::model::Setting;
use crate::product::http_text::escaped;
use crate::product::nginx::access::Proxies;
use crate::product::nginx::policy::USERS;
use crate::product::nginx::{Nginx, Route, VirtualHost};

/// A service would take the edge's login for one of its own.
const NO_LOGIN: &str = "Authorization \"\"";

pub(super) fn of_edge(proxies: &Proxies) -> Vec<String> {
    let upgrade = ["Upgrade $http_upgrade", "Connection $connection_upgrade"];
    proxies
        .forwarded()
        .into_iter()
        .chain(upgrade.map(str::to_owned))
        .map(|header| format!("proxy_set_header {header};"))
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
        lines.push(format!("proxy_set_header {NO_LOGIN};"));
    }
    lines
}

pub(super) fn of_maintenance_page() -> [String; 2] {
    ["Retry-After 300", "Cache-Control no-store"]
        .map(|header| format!("add_header {header} always;"))
}

pub(super) fn of_route(proxies: &Proxies, host: &VirtualHost, route: &Route) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(user) = &route.login {
        lines.push(format!("auth_basic \"{}\";", host.name));
        lines.push(format!("auth_basic_user_file {USERS}{};", user.value));
        lines.push(format!("proxy_set_header {NO_LOGIN};"));
    }
    if route.is_grpc() {
        let login = route.login.as_ref().or(host.login.as_ref());
        let headers = proxies
            .forwarded()
            .into_iter()
            .chain(login.map(|_| NO_LOGIN.to_owned()));
        lines.extend(headers.map(|header| format!("grpc_set_header {header};")));
    }
    lines
}
