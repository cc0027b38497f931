//! What is unavailable while one host is down.

use std::collections::{BTreeMap, BTreeSet};

use super::topology::Topology;
use crate::component::Checked;
use crate::literal::Name;
use crate::model::FailureDomain;

/// For each host that a component cannot do without: those components, and the ones that need them.
pub fn outages<'a>(checked: &'a Checked<'_>) -> BTreeMap<&'a str, Vec<&'a Name>> {
    let topology = Topology::of(&checked.site, &checked.declarations);
    let mut outages: BTreeMap<&str, BTreeSet<&Name>> = BTreeMap::new();
    for component in topology.components() {
        for condition in topology.conditions(component) {
            let spare = condition.members.len().saturating_sub(condition.minimum);
            let shares = topology
                .members_by_domain(condition, FailureDomain::Host)
                .into_iter();
            for share in shares.filter(|share| share.members.len() > spare) {
                let stopped = outages.entry(share.members[0].host.name()).or_default();
                stopped.insert(component);
                stopped.extend(topology.dependents(component));
            }
        }
    }
    let outages = outages.into_iter();
    outages
        .map(|(host, stopped)| (host, Vec::from_iter(stopped)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::check;
    use crate::fixture::{NODES, cluster};
    use crate::model::ImageRef;
    use crate::product::redis::Redis;
    use crate::product::service::Service;

    #[test]
    fn a_component_is_down_with_its_only_host_and_so_are_those_that_need_it() {
        let mut cluster = cluster();
        let cache = cluster.add(Redis::new("cache").on([NODES[0]]));
        let service = |name: &'static str| Service::new(name, ImageRef::new("app")).on(NODES);
        cluster.add(service("needs").env("CACHE", cache.url()));
        cluster.add(service("copes").env("CACHE", cache.url().optional()));
        let checked = check(&cluster).unwrap();
        let outages = outages(&checked);
        assert_eq!(outages.len(), 1);
        let names = outages["node-1"].iter().map(|name| name.as_str());
        assert_eq!(Vec::from_iter(names), ["cache", "needs"]);
    }
}
