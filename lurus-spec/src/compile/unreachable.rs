//! Finds the stores to which no client can connect.

use std::collections::BTreeSet;

use crate::component::{Checked, Declaration};
use crate::literal::Name;
use crate::plan::client_access::UnreachableStore;

pub(super) fn unreachable(checked: &Checked<'_>) -> Vec<UnreachableStore> {
    let components = checked.cluster.components.iter();
    let backups = components.filter(|component| !component.backs_up().is_empty());
    let backups = BTreeSet::from_iter(backups.map(|component| &component.meta().name.value));
    let declared = || {
        let all = checked.declarations.iter();
        all.filter(|(name, _)| !backups.contains(name))
    };

    let mut reached = BTreeSet::new();
    let open = declared().filter(|(_, declaration)| !declaration.ingress.is_empty());
    let mut next = Vec::from_iter(open.map(|(name, _)| name));
    for (name, client) in
        declared().filter(|(name, declaration)| proxy_backends(name, declaration).is_empty())
    {
        let needed = client.needs.iter().map(|need| &need.endpoint.component);
        next.extend(needed.filter(|other| *other != name));
    }
    while let Some(name) = next.pop() {
        if reached.insert(name) {
            let declaration = checked.declarations.get(name);
            next.extend(
                declaration
                    .into_iter()
                    .flat_map(|declaration| proxy_backends(name, declaration)),
            );
        }
    }

    let stores = declared().filter(|(name, declaration)| {
        let mut endpoints = declaration.endpoints.iter();
        let has_login = endpoints.any(|one| one.login.is_some() && one.group().is_some());
        has_login && proxy_backends(name, declaration).is_empty() && !reached.contains(name)
    });
    let found = stores.map(|(store, _)| {
        let proxy = declared()
            .find(|(name, declaration)| proxy_backends(name, declaration).contains(&store));
        UnreachableStore {
            store: store.clone(),
            entry_point: proxy.map_or(store, |(name, _)| name).clone(),
        }
    });
    found.collect()
}

/// The other components to which a proxy forwards its clients.
fn proxy_backends<'d>(name: &Name, declaration: &'d Declaration) -> Vec<&'d Name> {
    let fronted = declaration.fronts.iter().map(|front| &front.endpoint);
    let balanced = declaration
        .endpoints
        .iter()
        .filter_map(|one| one.backend.as_ref());
    let all = fronted.chain(balanced).map(|endpoint| &endpoint.component);
    all.filter(|other| *other != name).collect()
}
