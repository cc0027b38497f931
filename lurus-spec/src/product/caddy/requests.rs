//! What Caddy keeps from the services: other spellings of paths, and what visitors claim about themselves.

use serde::Serialize;

use crate::plan::DeniedPath;
use crate::plan::ambiguous_paths::{AmbiguousPaths, RejectedRequests};
use crate::plan::forwarding::{DROPPED_HEADERS, PROXY_HEADERS};
use crate::product::caddy::Caddy;

/// The request headers that a site block removes.
#[derive(Debug, Default, Serialize)]
pub(super) struct StrippedHeaders {
    /// From every request.
    pub(super) never: Vec<&'static str>,
    /// The networks that may send the others, joined by spaces; empty if there are none.
    pub(super) trusted: String,
    pub(super) others: Vec<&'static str>,
}

impl StrippedHeaders {
    /// For a block without trusted proxies. The edge in these networks has done the same, and may have set some itself.
    pub(super) fn behind_edge(trusted: String) -> Self {
        Self {
            never: Vec::new(),
            trusted,
            others: DROPPED_HEADERS.into_iter().chain(PROXY_HEADERS).collect(),
        }
    }

    pub(super) fn behind_proxies(caddy: &Caddy) -> Self {
        // A TCP load balancer passes on the client's own headers.
        if caddy.proxy_protocol.is_some() {
            return Self::behind_edge(String::new());
        }
        Self {
            never: DROPPED_HEADERS.to_vec(),
            trusted: caddy.access_options().networks().join(" "),
            others: PROXY_HEADERS.to_vec(),
        }
    }
}

pub(super) fn rejected_requests(caddy: &Caddy, denied: &[DeniedPath]) -> Vec<RejectedRequests> {
    let mut spellings = AmbiguousPaths::of(caddy.routes().map(|route| route.path.as_str()));
    for path in denied {
        spellings.add_denied_path(path);
    }
    let site = caddy.site(None);
    for route in caddy.routes() {
        let path = route.path.as_str();
        let parent_route = site.route(&path[..path.len() - 1]);
        if route.public {
            spellings.add_open_route(path);
        } else if parent_route.is_none_or(|parent_route| parent_route.to != route.to) {
            spellings.add_nested_service(path);
        }
    }
    spellings.refusals()
}
