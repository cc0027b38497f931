//! Finds the stores to which no client can connect.

use std::collections::BTreeSet;

use crate::component::{Checked, Declaration};
use crate::literal::Name;
use crate::plan::client_access::Unreachable;

pub(super) fn unreachable(checked: &Checked<'_>) -> Vec<Unreachable> {
    let components = checked.cluster.components.iter();
    let backups = components.filter(|component| !component.backs_up().is_empty());
    let backups = BTreeSet::from_iter(backups.map(|component| &component.meta().name.value));
    let declared = || {
        let all = checked.declarations.iter();
        all.filter(|(name, _)| !backups.contains(name))
    };

    let mut reached = BTreeSet::new();
    let open = declared().filter(|(_, own)| !own.ingress.is_empty());
    let mut next = Vec::from_iter(open.map(|(name, _)| name));
    for (name, client) in declared().filter(|(name, own)| behind(name, own).is_empty()) {
        let needed = client.needs.iter().map(|need| &need.endpoint.component);
        next.extend(needed.filter(|other| *other != name));
    }
    while let Some(name) = next.pop() {
        if reached.insert(name) {
            let own = checked.declarations.get(name);
            next.extend(own.into_iter().flat_map(|own| behind(name, own)));
        }
    }

    let stores = declared().filter(|(name, own)| {
        let mut endpoints = own.endpoints.iter();
        let has_login = endpoints.any(|one| one.login.is_some() && one.group().is_some());
        has_login && behind(name, own).is_empty() && !reached.contains(name)
    });
    let found = stores.map(|(store, _)| {
        let proxy = declared().find(|(name, own)| behind(name, own).contains(&store));
        Unreachable {
            store: store.clone(),
            entrance: proxy.map_or(store, |(name, _)| name).clone(),
        }
    });
    found.collect()
}

/// The other components to which a proxy forwards its clients.
fn behind<'d>(name: &Name, own: &'d Declaration) -> Vec<&'d Name> {
    let fronted = own.fronts.iter().map(|front| &front.endpoint);
    let balanced = own.endpoints.iter().filter_map(|one| one.behind.as_ref());
    let all = fronted.chain(balanced).map(|endpoint| &endpoint.component);
    all.filter(|other| *other != name).collect()
}
