//! Checks that a PgBouncer in session mode has a server connection for each connection that services keep open.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Component as _, EndpointRef, Part, Rule, View, name_of};
use crate::product::pgbouncer;
use crate::product::service::Service;
use crate::report::Report;

pub(super) fn check(rule: &Rule, view: &View<'_>, report: &mut Report) {
    for pooler in pgbouncer::session_pools(view) {
        // Without an instance on its host, a client uses all of them.
        let mut demands: BTreeMap<_, (u64, Vec<_>)> = BTreeMap::new();
        for (service, declaration) in view.all::<Service>() {
            let mut pools = service.pools.iter();
            let Some(pool) = pools.find(|pool| pool.value.endpoint == pooler.endpoint) else {
                continue;
            };
            let Some(database) = only_database(service, &pooler.endpoint) else {
                continue;
            };
            let groups = declaration.group(name_of(service)).into_iter();
            for member in groups.flat_map(|group| &group.members) {
                let host = pooler.hosts.contains(&member.host).then_some(member.host);
                let (sum, pools) = demands.entry((database, host)).or_default();
                *sum += u64::from(pool.value.connections);
                pools.push((name_of(service), pool));
            }
        }
        let mut reported = BTreeSet::new();
        for ((database, host), (sum, mut pools)) in demands {
            let instances = host.map_or(pooler.hosts.len() as u64, |_| 1);
            let served = u64::from(pooler.clients) * instances;
            if sum <= served || !reported.insert(database) {
                continue;
            }
            let (name, option) = (&pooler.endpoint.component, pooler.option);
            let place = host.map_or_default(|host| format!(" on {host}"));
            let mut finding = rule.error(format!(
                "pools{place} open {sum} connections to `{database}`, but `{name}` serves {served} at a time"
            ));
            pools.dedup_by_key(|(_, pool)| &pool.origin);
            for (service, pool) in pools {
                let each = pool.value.connections;
                let label = format!("{each} from each instance of `{service}`");
                finding = finding.primary(pool.origin.clone(), label);
            }
            let label = "in session mode, further clients wait until one disconnects";
            report.push(finding.secondary(pooler.origin.clone(), label).help(format!(
                "lower these pools to {served} in all, raise `.{option}(…)` of `{name}`, or pool by transaction with `.session_mode(false)`"
            )));
        }
    }
}

/// `None` if the service names several, because its pool may then be divided in any way.
fn only_database<'s>(service: &'s Service, pooler: &EndpointRef) -> Option<&'s str> {
    let parts = service.values().into_iter().flat_map(|value| value.parts());
    let names = parts.filter_map(|part| {
        let Part::ResourceName { endpoint, name, .. } = part else {
            return None;
        };
        (endpoint == pooler).then_some(name.as_str())
    });
    let names = BTreeSet::from_iter(names);
    names.first().copied().filter(|_| names.len() == 1)
}
