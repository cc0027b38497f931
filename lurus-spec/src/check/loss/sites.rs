//! What a claim means for each site: the claimed failures during which its exceptions take the site down.

use std::collections::{BTreeMap, BTreeSet};

use super::topology::{Condition, Domain, Topology};
use crate::component::{Declarations, HttpRoute, HttpSite, Site, name_of};
use crate::literal::{DomainName, Name};
use crate::localization::format_list;
use crate::model::Loss;
use crate::plan::SiteRoute;

/// One claim, for one domain name of an edge.
pub(crate) struct SiteClaim<'a> {
    pub(crate) edge: &'a Name,
    pub(crate) site: DomainName,
    pub(crate) claim: &'a Loss,
    /// The smallest failures first.
    pub(crate) outages: Vec<SiteOutage<'a>>,
}

/// A failure that a claim covers, and that stops a site or one of its routes.
pub(crate) struct SiteOutage<'a> {
    /// The hosts or zones that fail together.
    pub(crate) lost_domains: Vec<Domain<'a>>,
    /// `None` if all routes stop.
    route: Option<String>,
    /// The excepted components that the failure itself stops, and that the requests need.
    pub(crate) causes: BTreeSet<&'a Name>,
}

impl SiteOutage<'_> {
    /// What follows "is down": `for /media/ while node-1 is`.
    pub(crate) fn condition_text(&self) -> String {
        let lost = self.lost_domains.iter().map(|domain| match domain {
            Domain::Host(host) => (*host).to_owned(),
            Domain::Zone(zone) => format!("zone {zone}"),
        });
        let verb = if self.lost_domains.len() == 1 {
            "is"
        } else {
            "are"
        };
        let route = self.route.as_ref();
        let part = route.map_or_default(|route| format!("for {route} "));
        format!("{part}while {} {verb}", format_list(lost))
    }
}

/// An edge, one of its domain names, and the routes of that.
type PublicSite<'a> = (&'a Name, DomainName, Vec<HttpRoute>);

/// The sites that have routes, and the proxies behind the edges.
fn sites_and_proxies<'a>(site: &Site<'a>) -> (Vec<PublicSite<'a>>, BTreeMap<&'a Name, HttpSite>) {
    let (mut public, mut proxies) = (Vec::new(), BTreeMap::new());
    for component in &site.description.components {
        let name = name_of(component.as_ref());
        for served in component.http_role().sites {
            match served.name.clone() {
                Some(_) if served.routes.is_empty() => {}
                Some(domain) => public.push((name, domain, served.routes)),
                None => drop(proxies.insert(name, served)),
            }
        }
    }
    (public, proxies)
}

/// The routes of each domain name, with the components that their requests reach.
pub(crate) fn site_routes(site: &Site<'_>) -> BTreeMap<DomainName, Vec<SiteRoute>> {
    let (public, proxies) = sites_and_proxies(site);
    let mut all: BTreeMap<DomainName, Vec<SiteRoute>> = BTreeMap::new();
    for (edge, domain, routes) in public {
        all.entry(domain)
            .or_default()
            .extend(routes.iter().map(|route| {
                let mut path = RequestPath::default();
                path.follow_route(route, &proxies);
                SiteRoute {
                    paths: route.paths().to_owned(),
                    proxies: path.proxies.into_iter().chain([edge]).cloned().collect(),
                    servers: path.servers.into_iter().cloned().collect(),
                }
            }));
    }
    all
}

pub(crate) fn site_claims<'a>(
    site: &Site<'a>,
    declarations: &'a Declarations,
) -> Vec<SiteClaim<'a>> {
    let cluster = site.description;
    let claims = cluster.survives.iter().map(|claim| &claim.value);
    let claims = Vec::from_iter(claims.filter(|claim| claim.count > 0));
    let (public, proxies) = sites_and_proxies(site);
    if claims.is_empty() || public.is_empty() {
        return Vec::new();
    }
    let topology = Topology::of(site, declarations);
    let failures = Vec::from_iter(claims.iter().map(|claim| failures(&topology, claim)));
    let stopped = failures
        .iter()
        .flatten()
        .flat_map(|one| &one.stopped_components);
    let dependents = BTreeSet::from_iter(stopped.copied()).into_iter();
    let dependents = BTreeMap::from_iter(dependents.map(|name| (name, topology.dependents(name))));

    let mut all = Vec::new();
    for (edge, domain, routes) in public {
        let addresses = dependents.keys().copied().filter(|name| {
            let mut floating = declarations[*name].floating_addresses.iter();
            floating.any(|address| address.group == *edge)
        });
        let entry_components = BTreeSet::from_iter(addresses.chain([edge]));
        let routes = Vec::from_iter(routes.iter().map(|route| {
            let mut path = RequestPath::default();
            path.follow_route(route, &proxies);
            let needed = dependents.iter().filter(|(name, dependents)| {
                let needs_it = |server: &&Name| server == *name || dependents.contains(*server);
                entry_components.contains(**name)
                    || path.proxies.contains(**name)
                    || path.servers.iter().any(needs_it)
            });
            let needed = BTreeSet::from_iter(needed.map(|(name, _)| *name));
            (route.paths(), needed)
        }));
        for (&claim, failures) in claims.iter().zip(&failures) {
            all.push(SiteClaim {
                edge,
                site: domain.clone(),
                claim,
                outages: outages(&routes, failures),
            });
        }
    }
    all
}

/// `routes` has the paths of each route, and the components without which it fails.
fn outages<'a>(
    routes: &[(&str, BTreeSet<&'a Name>)],
    failures: &[Failure<'a>],
) -> Vec<SiteOutage<'a>> {
    let mut outages: Vec<SiteOutage<'a>> = Vec::new();
    for Failure {
        lost_domains,
        stopped_components,
    } in failures
    {
        let route_outages = routes.iter().map(|(paths, needed)| SiteOutage {
            lost_domains: lost_domains.clone(),
            route: Some((*paths).to_owned()),
            causes: needed & stopped_components,
        });
        let mut route_outages =
            Vec::from_iter(route_outages.filter(|outage| !outage.causes.is_empty()));
        if route_outages.len() == routes.len() {
            route_outages = vec![SiteOutage {
                lost_domains: lost_domains.clone(),
                route: None,
                causes: route_outages
                    .into_iter()
                    .flat_map(|one| one.causes)
                    .collect(),
            }];
        }
        // What is down with one host is no news with a second.
        route_outages.retain(|outage| {
            !outages.iter().any(|smaller| {
                (smaller.route.is_none() || smaller.route == outage.route)
                    && smaller
                        .lost_domains
                        .iter()
                        .all(|domain| lost_domains.contains(domain))
            })
        });
        outages.extend(route_outages);
    }
    outages
}

/// Hosts or zones that fail together, and the excepted components that lose too many members with them.
struct Failure<'a> {
    lost_domains: Vec<Domain<'a>>,
    stopped_components: BTreeSet<&'a Name>,
}

/// The smallest first. It has every single host or zone, but of their combinations only one for each condition: all would be too many.
fn failures<'a>(topology: &Topology<'a>, claim: &Loss) -> Vec<Failure<'a>> {
    let kind = claim.domain;
    let excepted = topology
        .components()
        .filter(|name| claim.except.contains(*name));
    let conditions =
        excepted.flat_map(|name| topology.conditions(name).iter().map(move |one| (name, one)));
    let conditions = Vec::from_iter(conditions);
    let combinations = conditions.iter().filter_map(|(_, condition)| {
        let shares = topology.minimal_cut_set(condition, kind)?;
        let mut lost = Vec::from_iter(shares.iter().map(|share| share.domain));
        lost.sort();
        (2..=claim.count).contains(&lost.len()).then_some(lost)
    });
    let combinations = BTreeSet::from_iter(combinations);
    let single = topology.domains(kind).into_iter().map(|one| vec![one]);
    let mut losses = Vec::from_iter(single.chain(combinations));
    if let Some(zone) = &claim.named_domain {
        losses.retain(|lost| lost[..] == [Domain::Zone(zone.as_str())]);
    }
    losses.sort_by_key(Vec::len);
    let failures = losses.into_iter().filter_map(|lost| {
        let breaks = |condition: &Condition<'a>| {
            let members = condition.members.iter();
            let survivors =
                members.filter(|member| !lost.contains(&topology.domain_of(member, kind)));
            survivors.count() < condition.minimum
        };
        let violated = conditions.iter().filter(|(_, one)| breaks(one));
        let stopped_components = BTreeSet::from_iter(violated.map(|(name, _)| *name));
        (!stopped_components.is_empty()).then_some(Failure {
            lost_domains: lost,
            stopped_components,
        })
    });
    failures.collect()
}

/// Where the requests of a route go behind the edge.
#[derive(Default)]
struct RequestPath<'r> {
    /// The cluster's own proxies. Of what such a proxy needs, only the routes that these requests can take count.
    proxies: BTreeSet<&'r Name>,
    servers: BTreeSet<&'r Name>,
}

impl<'r> RequestPath<'r> {
    fn follow_route(&mut self, route: &'r HttpRoute, proxies: &'r BTreeMap<&Name, HttpSite>) {
        let mut next = vec![(route.path.as_str(), &route.to.component)];
        let mut seen = BTreeSet::new();
        while let Some((path_prefix, server)) = next.pop() {
            let Some(proxy) = proxies.get(server) else {
                self.servers.insert(server);
                continue;
            };
            if !seen.insert((path_prefix, server)) {
                continue;
            }
            self.proxies.insert(server);
            let whole = proxy
                .candidates(path_prefix)
                .into_iter()
                .map(|one| (path_prefix, one));
            let parts = proxy.prefix_routes().map(|one| (one.path.as_str(), one));
            let parts = parts.filter(|(path, _)| path.starts_with(path_prefix));
            next.extend(
                whole
                    .chain(parts)
                    .map(|(path, one)| (path, &one.to.component)),
            );
        }
    }
}
