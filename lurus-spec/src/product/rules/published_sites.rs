//! The sites of all proxies, with whom each route admits: what the rules about guards read.

use std::any::Any;

use crate::component::{Component, Declaration, EndpointRef, HttpRoute, HttpSite, View, name_of};
use crate::product::nginx::{Nginx, RouteAccess};

pub(super) struct PublishedSite<'v> {
    pub(super) proxy: &'v dyn Component,
    pub(super) site: HttpSite,
    /// In the order of the site's routes.
    access: Vec<Vec<RouteAccess>>,
    /// Whether the firewall admits only some networks to it, and no CDN.
    pub(super) is_private: bool,
}

impl<'v> PublishedSite<'v> {
    pub(super) fn all(view: &'v View<'_>) -> Vec<Self> {
        let mut all = Vec::new();
        for (proxy, declaration) in &view.declared {
            let nginx = (*proxy as &dyn Any).downcast_ref::<Nginx>();
            let mut guarded = nginx.into_iter().flat_map(Nginx::route_access);
            for site in proxy.http_role().sites {
                let open = site
                    .routes
                    .iter()
                    .map(|one| vec![RouteAccess::unguarded(one.is_public)]);
                all.push(Self {
                    proxy: *proxy,
                    access: guarded.next().unwrap_or_else(|| open.collect()),
                    site,
                    is_private: is_private(declaration),
                });
            }
        }
        all
    }

    /// A route by regular expression comes once for each route whose requests it may take.
    pub(super) fn routes(&self) -> impl Iterator<Item = (&HttpRoute, &RouteAccess)> {
        let routes = self.site.routes.iter().zip(&self.access);
        routes.flat_map(|(route, all)| all.iter().map(move |access| (route, access)))
    }

    /// The route that gets a request, unless a regular expression takes it.
    pub(super) fn route(&self, path: &str) -> Option<(&HttpRoute, &RouteAccess)> {
        let routes = self.routes().filter(|(route, _)| route.pattern.is_none());
        let matching = routes.filter(|(route, _)| path.starts_with(&route.path));
        matching.max_by_key(|(route, _)| route.path.len())
    }

    /// That route, and those whose regular expression may take requests under this path from it.
    pub(super) fn candidate_routes(&self, path: &str) -> Vec<(&HttpRoute, &RouteAccess)> {
        let by_prefix = self.route(path);
        let prefix = by_prefix.map_or("", |(route, _)| &route.path);
        let patterns = self.routes().filter(|(route, access)| {
            access.prefix_route == prefix
                && route.pattern.as_ref().is_some_and(|it| it.overlaps(path))
        });
        by_prefix.into_iter().chain(patterns).collect()
    }

    pub(super) fn denies(&self, path: &str) -> bool {
        let mut denied = self.site.denied_prefixes.iter();
        denied.any(|path_prefix| has_prefix(path, path_prefix))
    }

    /// Whether it serves the requests that other proxies send to an endpoint.
    pub(super) fn is_behind(&self, endpoint: &EndpointRef) -> bool {
        self.site.name.is_none() && *name_of(self.proxy) == endpoint.component
    }
}

/// Whether a path begins so for a router that ignores case.
pub(super) fn has_prefix(path: &str, path_prefix: &str) -> bool {
    let own = path.get(..path_prefix.len());
    own.is_some_and(|own| own.eq_ignore_ascii_case(path_prefix))
}

fn is_private(edge: &Declaration) -> bool {
    let access = &edge.edge_options.access;
    !access.open_to.is_empty()
        && access.proxies.is_empty()
        && access.open_to.iter().all(|network| network.prefix() > 0)
}
