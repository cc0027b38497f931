//! Which claimed times bind a component: its own, and those of the components that wait for it.

use std::collections::BTreeSet;

use crate::component::{Declarations, EndpointRef, Site};
use crate::literal::{Duration, Name};
use crate::model::{HostRef, Loss, Setting};

/// A claim with a time, which a pause of a component would break.
#[derive(Debug)]
pub(crate) struct TimedClaim<'a> {
    pub(crate) loss: &'a Loss,
    pub(crate) time: &'a Setting<Duration>,
    /// If the claim leaves the component out, those that it covers and that wait for the component.
    pub(crate) waiting_clients: Vec<&'a Name>,
}

/// The claims that bind a component, and whose failures can take one of these hosts. The shortest time comes first.
pub(crate) fn timed_claims<'a>(
    site: &Site<'a>,
    declarations: &'a Declarations,
    component: &Name,
    hosts: &BTreeSet<HostRef>,
) -> Vec<TimedClaim<'a>> {
    let mut claims = Vec::new();
    for claim in &site.description.survives {
        let loss = &claim.value;
        let time = loss.within.as_ref();
        let Some(time) = time.filter(|_| loss.max_lost(hosts, site.inventory) > 0) else {
            continue;
        };
        let is_excepted = loss.except.contains(component);
        let waiting = declarations.keys().filter(|other| {
            is_excepted
                && !loss.except.contains(*other)
                && waits_for(declarations, other, component)
        });
        let waiting: Vec<&Name> = waiting.collect();
        if !is_excepted || !waiting.is_empty() {
            claims.push(TimedClaim {
                loss,
                time,
                waiting_clients: waiting,
            });
        }
    }
    claims.sort_by_key(|claim| (claim.time.value, claim.waiting_clients.len()));
    claims
}

/// Whether requests of a client pause with a server. Behind a proxy, only the endpoint that the client uses counts.
fn waits_for(declarations: &Declarations, client: &Name, server: &Name) -> bool {
    let needs = |component: &Name| {
        let needs = declarations
            .get(component)
            .into_iter()
            .flat_map(|declaration| declaration.required_needs());
        Vec::from_iter(needs.map(|need| &need.endpoint))
    };
    let (mut due, mut seen): (Vec<&EndpointRef>, _) = (needs(client), BTreeSet::new());
    while let Some(wanted) = due.pop() {
        if wanted.component == *server {
            return true;
        }
        if seen.insert(wanted) {
            let provider = declarations.get(&wanted.component);
            let backend = provider
                .and_then(|declaration| declaration.endpoint(&wanted.endpoint)?.backend.as_ref());
            due.extend(backend.map_or_else(|| needs(&wanted.component), |backend| vec![backend]));
        }
    }
    false
}
