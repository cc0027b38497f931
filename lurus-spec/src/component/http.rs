//! How HTTP requests travel through a cluster, as its proxies and applications describe it.

use crate::component::{EndpointRef, PathPattern};
use crate::literal::DomainName;
use crate::plan::Acme;
use crate::report::Origin;

/// The part that a component has in serving HTTP.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Http {
    /// What it serves as a proxy.
    pub(crate) sites: Vec<HttpSite>,
    /// Whether its probes have to look like the requests of users: frameworks refuse other host names, and plain HTTP.
    pub(crate) is_application: bool,
    /// The `Host` header of its probes, if the description sets one.
    pub(crate) probe_host: Option<DomainName>,
    /// Whether its instances have neither data nor an identity, and one more may run for a while.
    pub(crate) is_stateless: bool,
    /// Whether it compresses text for its sites.
    pub(crate) compresses: bool,
    pub(crate) acme: Option<Acme>,
}

/// The routes of one name.
#[derive(Clone, Debug)]
pub(crate) struct HttpSite {
    /// `None` for the requests of other components.
    pub(crate) name: Option<DomainName>,
    pub(crate) routes: Vec<HttpRoute>,
    /// The beginnings of the paths that it refuses.
    pub(crate) denied_prefixes: Vec<String>,
    /// Whether it asks for a password.
    pub(crate) has_login: bool,
    /// The settings that only the proxy itself can honour, by their options.
    pub(crate) proxy_only_settings: Vec<(&'static str, Origin)>,
}

#[derive(Clone, Debug)]
pub(crate) struct HttpRoute {
    /// The beginning of all its paths.
    pub(crate) path: String,
    /// With this, it takes only the paths that match, and wins over every route without one.
    pub(crate) pattern: Option<PathPattern>,
    pub(crate) to: EndpointRef,
    pub(crate) assets: bool,
    pub(crate) is_public: bool,
    pub(crate) origin: Origin,
}

impl HttpRoute {
    /// Its prefix or its regular expression.
    pub(crate) fn paths(&self) -> &str {
        let pattern = self.pattern.as_ref();
        pattern.map_or(&self.path, |pattern| pattern.text.as_str())
    }
}

impl HttpSite {
    pub(crate) fn prefix_routes(&self) -> impl Iterator<Item = &HttpRoute> {
        self.routes.iter().filter(|route| route.pattern.is_none())
    }

    /// The route that gets a request, unless a regular expression takes it.
    pub(crate) fn route(&self, path: &str) -> Option<&HttpRoute> {
        let routes = self.prefix_routes();
        let matching = routes.filter(|route| path.starts_with(&route.path));
        matching.max_by_key(|route| route.path.len())
    }

    /// That route, and those whose regular expression may take the request.
    pub(crate) fn candidates(&self, path: &str) -> Vec<&HttpRoute> {
        let overlaps =
            |route: &&HttpRoute| route.pattern.as_ref().is_some_and(|it| it.overlaps(path));
        let patterns = self.routes.iter().filter(overlaps);
        self.route(path).into_iter().chain(patterns).collect()
    }
}
