//! Routes for a component that is left out because its target routes users itself.
//!
//! In: the declared edge, and the declarations of all components that are left out. Out: routes to groups that exist on
//! the target. A component that only forwards requests and is left out too is skipped: the route goes directly to the
//! endpoint behind it.

use super::{Entry, resolve};
use crate::component::{Declarations, Edge, EndpointRef, ForwardedRoute, Lowering, ServedName};
use crate::literal::Name;
use crate::plan::{self, Destination, Route};
use crate::report::Origin;

impl Lowering<'_> {
    /// Converts an edge for the plan. `absent` has the declarations of all components that the target replaces.
    pub(crate) fn edge(
        &self,
        component: &Name,
        origin: &Origin,
        edge: &Edge,
        absent: &Declarations,
    ) -> plan::Edge {
        let declaration = absent.get(component);
        let group = declaration.and_then(|declaration| declaration.group(&edge.group));
        let hosts = group.map_or_default(|group| group.hosts());
        let hosts = hosts.iter().filter_map(|host| self.site.host(*host));
        let options = declaration.map(|declaration| &declaration.edge_options);
        let served = |name: &ServedName| plan::ServedName {
            name: name.name.clone(),
            includes_subdomains: declaration
                .is_some_and(|item| item.wildcard_names.contains(&name.name)),
            certificate: name.certificate.clone(),
            routes: self.routes(name, absent),
            redirect: options.and_then(|item| item.redirects.get(&name.name).cloned()),
            origin: name.origin.clone(),
        };
        plan::Edge {
            component: component.clone(),
            hosts: hosts.map(|host| host.name.clone()).collect(),
            http: edge.http,
            https: edge.https,
            names: edge.names.iter().map(served).collect(),
            max_attempts: edge.tries,
            drain: edge.drain,
            hsts: edge.hsts,
            access: options.map_or_default(|item| item.access.clone()),
            origin: origin.clone(),
        }
    }

    fn routes(&self, name: &ServedName, absent: &Declarations) -> Vec<Route> {
        let edge_routes: Vec<PrefixRoute<'_>> = name.routes.iter().map(PrefixRoute::of).collect();
        let is_sticky = |to: &EndpointRef| {
            let mut all = absent.values();
            all.any(|declaration| declaration.edge_options.sticky.contains(to))
        };
        let routes = bypass_absent_proxies(edge_routes, absent)
            .into_iter()
            .map(|route| Route {
                to: match route.to {
                    Some(endpoint) => match resolve(self.declarations, endpoint) {
                        Some(Entry::Group { group, port }) => Destination::Group {
                            group: group.clone(),
                            port: port.clone(),
                        },
                        Some(Entry::External(remote)) => Destination::External(remote.clone()),
                        // Any member can serve users, so a route cannot lead to a role.
                        Some(Entry::Role { .. }) | None => {
                            Destination::Unrouted(endpoint.component.clone())
                        }
                    },
                    None => Destination::Unrouted(route.source_route.to.component.clone()),
                },
                sticky: route.to.is_some_and(is_sticky),
                path: route.path.to_owned(),
                idle_timeout: route.source_route.idle_timeout.value,
                origin: route.source_route.origin.clone(),
            });
        routes.collect()
    }
}

/// Requests whose path has this prefix, and where they go.
#[derive(Clone, Copy, Debug)]
struct PrefixRoute<'a> {
    path: &'a str,
    /// `None` if the component that should forward these requests has no route for them.
    to: Option<&'a EndpointRef>,
    /// The route at the edge that it comes from.
    source_route: &'a ForwardedRoute,
}

impl<'a> PrefixRoute<'a> {
    fn of(source_route: &'a ForwardedRoute) -> Self {
        Self {
            path: &source_route.path,
            to: Some(&source_route.to),
            source_route,
        }
    }
}

/// Replaces routes to forwarding components that are absent with routes to the endpoints behind them. The longest
/// matching path still wins, and each request still reaches the same endpoint.
fn bypass_absent_proxies<'a>(
    mut ways: Vec<PrefixRoute<'a>>,
    absent: &'a Declarations,
) -> Vec<PrefixRoute<'a>> {
    let forwarded_routes_of = |route: &PrefixRoute<'a>| -> Option<&'a [ForwardedRoute]> {
        let to = route.to?;
        let endpoint = absent.get(&to.component)?.endpoint(&to.endpoint)?;
        (!endpoint.forwarded_routes.is_empty()).then_some(endpoint.forwarded_routes.as_slice())
    };
    // The checks reject needs that form a circle, so each round comes closer to the end.
    while let Some(place) = ways
        .iter()
        .position(|route| forwarded_routes_of(route).is_some())
    {
        let route = ways.remove(place);
        let onward_routes = forwarded_routes_of(&route).unwrap_or_default();
        // Requests that another route of the name matches first never arrive here.
        let is_taken = |path: &str| {
            ways.iter()
                .any(|other| other.path.len() > route.path.len() && path.starts_with(other.path))
        };
        let whole = onward_routes
            .iter()
            .filter(|next| route.path.starts_with(&next.path))
            .max_by_key(|next| next.path.len());
        let parts = onward_routes.iter().filter(|next| {
            next.path.len() > route.path.len()
                && next.path.starts_with(route.path)
                && !is_taken(&next.path)
        });
        let mut replaced = vec![PrefixRoute {
            to: whole.map(|next| &next.to),
            ..route
        }];
        replaced.extend(parts.map(|next| PrefixRoute {
            path: &next.path,
            to: Some(&next.to),
            source_route: route.source_route,
        }));
        ways.splice(place..place, replaced);
    }
    let answered = |route: &&PrefixRoute<'a>| route.to.is_some();
    let falls = |route: &&PrefixRoute<'a>| {
        let mut others = ways.iter().filter(answered);
        // Without this route, a shorter one would match its requests.
        others.all(|other| !route.path.starts_with(other.path))
            && ways.iter().any(|route| route.to.is_some())
    };
    ways.iter()
        .filter(|route| answered(route) || !falls(route))
        .copied()
        .collect()
}
