//! A route `/api/` also takes `/api`, its bare path. Nginx would otherwise redirect that itself.
//!
//! Such a request is routed as `/api/`, so that every denial and access rule for that applies, and gets its own path back last.

use super::VirtualHost;
use crate::product::common::http::balancer;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::Route;
use crate::product::nginx::location::Location;
use crate::product::nginx::parsed::statements;

/// `None` also if a `location` of the author's has that path, or if an internal redirect could reach what clients must not.
pub(super) fn for_route<'r>(host: &VirtualHost, route: &'r Route) -> Option<&'r str> {
    let bare = balancer::bare_path(route, host.routes.iter())?;
    let is_internal = |statement: &Statement<'_>| {
        let mut all = statement.flattened().into_iter();
        all.any(|one| one.name() == "internal")
    };
    let interferes = |statement: &Statement<'_>| {
        Location::parse(statement).is_some_and(|location| {
            location.path == bare
                || (location.is_pattern() || location.path == route.path.as_str())
                    && is_internal(statement)
        })
    };
    let is_taken = statements(&host.directives).iter().any(interferes)
        || statements(&route.directives).iter().any(is_internal);
    (!is_taken).then_some(bare)
}
