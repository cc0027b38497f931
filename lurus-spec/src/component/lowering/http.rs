//! Follows requests from the public names through all proxies, also those that the target replaces with its own edge.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{EndpointRef, HttpSite, Lowering};
use crate::literal::{DomainName, Name};
use crate::plan::{DeniedPath, ServedDetails, sorted_unique};

impl Lowering<'_> {
    /// The headers with which an application is probed: those that it gets from its edge. Empty for other components.
    pub(crate) fn probe_headers(&self, component: &Name) -> BTreeMap<String, String> {
        let own = self.http.get(component).filter(|own| own.is_application);
        let host = own.and_then(|own| own.probe_host.as_ref().or(self.public_names.get(component)));
        let headers = host.map(|host| [("Host", host.as_str()), ("X-Forwarded-Proto", "https")]);
        let headers = headers.into_iter().flatten();
        headers
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }

    /// The paths that a site refuses: those that it or a proxy behind it denies, and, at a public name, those of metrics.
    pub(crate) fn denied_paths(&self, site: &HttpSite) -> Vec<DeniedPath> {
        let ends = self
            .final_endpoints(site)
            .into_iter()
            .filter(|_| site.name.is_some());
        let groups = ends.filter_map(|endpoint| Some(self.endpoint(endpoint)?.group()?.0));
        let groups = BTreeSet::from_iter(groups).into_iter();
        let metrics = groups.filter_map(|group| self.metrics.get(group)).flatten();
        let public = metrics.filter(|metrics| {
            // A route with this very path publishes them on purpose.
            let is_meant = site.prefix_routes().any(|route| route.path == metrics.path);
            let answering = self.destinations(site, metrics.path).into_iter();
            let mut groups = answering.filter_map(|endpoint| self.endpoint(endpoint)?.group());
            !is_meant && groups.any(|group| group == (&metrics.group, &metrics.port))
        });
        let public = public.map(|metrics| metrics.path.trim_end_matches('/').to_owned());
        let own = site.denied_prefixes.iter().cloned().map(DeniedPath::Prefix);
        let behind = site.prefix_routes().flat_map(|route| {
            let next_proxy = self.proxy_site(&route.to).into_iter();
            let denied = next_proxy.flat_map(|proxy| self.denied_paths(proxy));
            denied.filter_map(|(DeniedPath::Exact(path) | DeniedPath::Prefix(path))| {
                let path = if route.path.starts_with(&path) {
                    route.path.clone()
                } else {
                    path
                };
                (site.route(&path)?.to == route.to).then_some(DeniedPath::Prefix(path))
            })
        });
        sorted_unique(public.map(DeniedPath::Exact).chain(own).chain(behind))
    }

    /// The details of every public name.
    pub(crate) fn served_details(&self) -> BTreeMap<DomainName, ServedDetails> {
        let mut proxies = BTreeMap::new();
        for proxy in self.http.values() {
            for name in proxy.sites.iter().filter_map(|site| site.name.as_ref()) {
                proxies.entry(name).or_insert(proxy);
            }
        }
        let each = self.public_sites().map(|(name, site)| {
            let assets = site.routes.iter().filter(|route| route.assets);
            let proxy = proxies[name];
            let details = ServedDetails {
                compresses: proxy.compresses,
                acme: proxy.acme.clone(),
                denied_paths: self.denied_paths(site),
                assets: assets.map(|route| route.origin.clone()).collect(),
                proxy_only_settings: site.proxy_only_settings.clone(),
            };
            (name.clone(), details)
        });
        each.collect()
    }

    /// The first public name that leads to each component.
    pub(super) fn first_public_names(&self) -> BTreeMap<Name, DomainName> {
        let mut names = BTreeMap::new();
        for (name, site) in self.public_sites() {
            for end in self.final_endpoints(site) {
                let first = names.entry(end.component.clone());
                first.or_insert_with(|| name.clone());
            }
        }
        names
    }

    fn public_sites(&self) -> impl Iterator<Item = (&DomainName, &HttpSite)> {
        let sites = self.http.values().flat_map(|http| &http.sites);
        sites.filter_map(|site| Some((site.name.as_ref()?, site)))
    }

    /// The routes behind an endpoint, if it belongs to a proxy. The checks refuse proxies that form a circle.
    fn proxy_site(&self, endpoint: &EndpointRef) -> Option<&HttpSite> {
        let mut sites = self.http.get(&endpoint.component)?.sites.iter();
        sites.find(|site| site.name.is_none())
    }

    /// The endpoints at which the routes of a site end, behind all proxies.
    fn final_endpoints<'s>(&'s self, site: &'s HttpSite) -> Vec<&'s EndpointRef> {
        let routes = site.routes.iter();
        let each = routes.flat_map(|route| match self.proxy_site(&route.to) {
            Some(proxy) => self.final_endpoints(proxy),
            None => vec![&route.to],
        });
        each.collect()
    }

    /// The endpoints that may answer a request.
    fn destinations<'s>(&'s self, site: &'s HttpSite, path: &str) -> Vec<&'s EndpointRef> {
        let routes = site.candidates(path).into_iter();
        let each = routes.flat_map(|route| match self.proxy_site(&route.to) {
            Some(proxy) => self.destinations(proxy, path),
            None => vec![&route.to],
        });
        each.collect()
    }
}
