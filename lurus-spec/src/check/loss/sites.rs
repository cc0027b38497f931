//! What the exceptions of a claim mean for each site: the claimed failures during which it is down.

use std::collections::{BTreeMap, BTreeSet};

use super::topology::{Condition, Domain, Topology};
use crate::component::{Declarations, HttpRoute, HttpSite, Site, name_of};
use crate::literal::{DomainName, Name};
use crate::model::{FailureDomain, Loss};
use crate::words::listed;

/// A failure that a claim covers, and that stops a site or some of its routes.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SiteOutage<'a> {
    pub(crate) edge: &'a Name,
    pub(crate) site: DomainName,
    /// The hosts or zones that are lost.
    lost: Vec<Domain<'a>>,
    /// The routes that stop; empty if all do.
    routes: Vec<String>,
    /// The excepted components that the failure stops first.
    pub(crate) causes: BTreeSet<&'a Name>,
}

impl SiteOutage<'_> {
    /// `SUBJECT is down while node-1 is`, for a subject that stands for the site.
    pub(crate) fn sentence(&self, subject: &str) -> String {
        let lost = self.lost.iter().map(|domain| match domain {
            Domain::Host(host) => (*host).to_owned(),
            Domain::Zone(zone) => format!("zone {zone}"),
        });
        let verb = if self.lost.len() == 1 { "is" } else { "are" };
        let part = match &self.routes[..] {
            [] => String::new(),
            routes => format!(" for {}", listed(routes)),
        };
        format!("{subject} is down{part} while {} {verb}", listed(lost))
    }
}

/// Of the failures of several hosts or zones that stop one component, only the smallest is listed.
pub(crate) fn site_outages<'a>(
    site: &Site<'a>,
    declarations: &'a Declarations,
) -> BTreeSet<SiteOutage<'a>> {
    let claims = site.described.survives.iter().map(|claim| &claim.value);
    let claims = Vec::from_iter(claims.filter(|claim| !claim.except.is_empty()));
    if claims.is_empty() {
        return BTreeSet::new();
    }
    let topology = Topology::of(site, declarations);
    let (mut public, mut proxies) = (Vec::new(), BTreeMap::new());
    for component in &site.described.components {
        let name = name_of(component.as_ref());
        for served in component.http_role().sites {
            match served.name.clone() {
                Some(domain) => public.push((name, domain, served.routes)),
                None => drop(proxies.insert(name, served)),
            }
        }
    }
    let mut outages = BTreeSet::new();
    for claim in claims {
        let failures = failures(&topology, claim);
        for (edge, domain, routes) in &public {
            let needs = routes.iter().map(|route| {
                let mut needs = BTreeSet::from([*edge]);
                add_needs(&topology, declarations, &proxies, route, &mut needs);
                (route.paths(), needs)
            });
            let needs = Vec::from_iter(needs);
            for (lost, stopped) in &failures {
                let down =
                    Vec::from_iter(needs.iter().filter(|(_, own)| !own.is_disjoint(stopped)));
                if down.is_empty() {
                    continue;
                }
                let part = down.iter().filter(|_| down.len() < needs.len());
                let causes = down.iter().flat_map(|(_, own)| own.intersection(stopped));
                outages.insert(SiteOutage {
                    edge: *edge,
                    site: domain.clone(),
                    lost: lost.clone(),
                    routes: part.map(|(paths, _)| (*paths).to_owned()).collect(),
                    causes: causes.copied().collect(),
                });
            }
        }
    }
    outages
}

/// The failures within a claim that break a condition of an excepted component, each with those components.
fn failures<'a>(
    topology: &Topology<'a>,
    claim: &Loss,
) -> BTreeMap<Vec<Domain<'a>>, BTreeSet<&'a Name>> {
    let excepted = topology
        .components()
        .filter(|name| claim.except.contains(*name));
    let conditions =
        excepted.flat_map(|name| topology.conditions(name).iter().map(move |one| (name, one)));
    let conditions = Vec::from_iter(conditions);
    let mut losses = BTreeSet::from_iter(
        topology
            .domains(claim.domain)
            .into_iter()
            .map(|one| vec![one]),
    );
    for (_, condition) in &conditions {
        let shares = topology.smallest_break(condition, claim.domain).into_iter();
        let smallest = shares.map(|shares| Vec::from_iter(shares.iter().map(|share| share.domain)));
        losses.extend(smallest.filter(|lost| (2..=claim.count).contains(&lost.len())));
    }
    losses.retain(|lost| {
        claim
            .named
            .as_ref()
            .is_none_or(|zone| lost[..] == [Domain::Zone(zone.as_str())])
    });
    let each = losses.into_iter().filter_map(|lost| {
        let broken = conditions
            .iter()
            .filter(|(_, one)| breaks(topology, one, claim.domain, &lost));
        let stopped = BTreeSet::from_iter(broken.map(|(name, _)| *name));
        (!stopped.is_empty()).then_some((lost, stopped))
    });
    each.collect()
}

fn breaks<'a>(
    topology: &Topology<'a>,
    condition: &Condition<'a>,
    kind: FailureDomain,
    lost: &[Domain<'a>],
) -> bool {
    let members = condition.members.iter();
    let left = members.filter(|member| !lost.contains(&topology.domain_of(member, kind)));
    left.count() < condition.at_least
}

/// Adds what the requests of a route need. Of a further proxy, only the routes that they can take count.
fn add_needs<'a>(
    topology: &Topology<'a>,
    declarations: &'a Declarations,
    proxies: &BTreeMap<&Name, HttpSite>,
    route: &HttpRoute,
    needs: &mut BTreeSet<&'a Name>,
) {
    let Some((server, _)) = declarations.get_key_value(&route.to.component) else {
        return;
    };
    let Some(proxy) = proxies.get(server) else {
        return needs.extend(topology.relies_on(server));
    };
    if needs.insert(server) {
        let longer = proxy
            .routes
            .iter()
            .filter(|next| next.path.starts_with(&route.path));
        for next in longer.chain(proxy.route(&route.path)) {
            add_needs(topology, declarations, proxies, next, needs);
        }
    }
}
