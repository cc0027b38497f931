//! The sites of all proxies, with whom each route admits: what the rules about guards read.

use std::any::Any;

use crate::component::{Component, Declaration, EndpointRef, HttpRoute, HttpSite, View, name_of};
use crate::product::nginx::{Nginx, RouteAccess};

pub(super) struct Published<'v> {
    pub(super) proxy: &'v dyn Component,
    pub(super) site: HttpSite,
    /// In the order of the site's routes.
    access: Vec<RouteAccess>,
    /// Whether the firewall admits only some networks to it, and no CDN.
    pub(super) is_private: bool,
}

impl<'v> Published<'v> {
    pub(super) fn all(view: &'v View<'_>) -> Vec<Self> {
        let mut all = Vec::new();
        for (proxy, declaration) in &view.declared {
            let nginx = (*proxy as &dyn Any).downcast_ref::<Nginx>();
            let mut guarded = nginx.into_iter().flat_map(Nginx::route_access);
            for site in proxy.http_role().sites {
                let open = site
                    .routes
                    .iter()
                    .map(|one| RouteAccess::open(one.is_public));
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

    pub(super) fn routes(&self) -> impl Iterator<Item = (&HttpRoute, &RouteAccess)> {
        self.site.routes.iter().zip(&self.access)
    }

    /// The route that gets a request.
    pub(super) fn route(&self, path: &str) -> Option<(&HttpRoute, &RouteAccess)> {
        let routes = self.routes();
        let matching = routes.filter(|(route, _)| path.starts_with(&route.path));
        matching.max_by_key(|(route, _)| route.path.len())
    }

    pub(super) fn denies(&self, path: &str) -> bool {
        let mut denied = self.site.denied.iter();
        denied.any(|beginning| begins(path, beginning))
    }

    /// Whether it serves the requests that other proxies send to an endpoint.
    pub(super) fn is_behind(&self, endpoint: &EndpointRef) -> bool {
        self.site.name.is_none() && *name_of(self.proxy) == endpoint.component
    }
}

/// Whether a path begins so for a router that ignores case.
pub(super) fn begins(path: &str, beginning: &str) -> bool {
    let own = path.get(..beginning.len());
    own.is_some_and(|own| own.eq_ignore_ascii_case(beginning))
}

fn is_private(edge: &Declaration) -> bool {
    let access = &edge.edge_options.access;
    !access.open_to.is_empty()
        && access.proxies.is_empty()
        && access.open_to.iter().all(|network| network.prefix() > 0)
}
