//! Routes to a group that requires a token, such as Alertmanager. A request has room for one login, so the edge replaces its own.
//!
//! Where the edge asks for no login, it adds none, and the visitor has to know the token.

use std::collections::BTreeMap;

use crate::component::Lowering;
use crate::literal::{EnvName, SecretName};
use crate::plan::{Symbol, Text, checked};
use crate::product::nginx::policy::Policy;
use crate::product::nginx::routes::Routes;
use crate::product::nginx::{Nginx, Route};

const HEADER: &str = "proxy_set_header Authorization ";

/// The token that the edge sends for the visitors of a route.
fn route_token<'a>(
    route: &Route,
    policy: &Policy,
    lowering: &Lowering<'a>,
) -> Option<&'a SecretName> {
    let token = lowering.token(lowering.entry(&route.to)?.0)?;
    (!policy.logins().is_empty()).then_some(token)
}

/// The variables from which `nginx.sh` writes the files in `/tmp/tokens`.
pub(super) fn variables(nginx: &Nginx, lowering: &Lowering<'_>) -> BTreeMap<EnvName, Text> {
    let hosts = nginx.virtual_hosts.iter().map(|set| &set.value);
    let mut tokens = Vec::new();
    for host in hosts {
        let routes = Routes::of(nginx, host);
        for route in &host.routes {
            let policies = routes.policies(route);
            tokens.extend(
                policies
                    .iter()
                    .filter_map(|policy| route_token(route, policy, lowering)),
            );
        }
    }
    let variables = tokens.into_iter().map(|token| {
        let name = checked(&format!("UPSTREAM_TOKEN_{}", token.env_name()));
        (name, Symbol::Secret(token.clone()).into())
    });
    variables.collect()
}

/// The generated statements of a route, with those that send its token.
pub(super) fn with_token_header(
    mut lines: Vec<String>,
    route: &Route,
    policy: &Policy,
    lowering: &Lowering<'_>,
) -> Vec<String> {
    if let Some(token) = route_token(route, policy, lowering) {
        lines.retain(|line| !line.starts_with(HEADER));
        lines.extend([
            "set $upstream_login \"\";".to_owned(),
            // A pattern may match nothing, so `nginx -t` also passes where there are no secrets.
            format!("include /tmp/tokens/{}.*;", token.env_name()),
            format!("{HEADER}$upstream_login;"),
        ]);
    }
    lines
}
