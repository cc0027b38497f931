//! What applications have to do themselves, so that a claimed failover time holds for them.

use std::collections::{BTreeMap, BTreeSet};

use super::timed_claims;
use crate::check::address_lists::unexpected_lists;
use crate::component::{Component, Declarations, EndpointRef, Group, ProxyChoice, Site, name_of};
use crate::literal::Name;
use crate::localization::Words;
use crate::product::rules::failover::failover_pause;

/// A client that has to notice a silent server itself, because no proxy closes its connections.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClientCondition<'a> {
    pub(crate) client: &'a Name,
    pub(crate) server: &'a Name,
    /// What it has to set: `a timeout for each request`.
    pub(crate) setting: Words,
}

/// The conditions of all components that have a claimed time, by client.
pub(crate) fn client_conditions<'a>(
    site: &Site<'a>,
    declarations: &'a Declarations,
) -> BTreeSet<ClientCondition<'a>> {
    let components: BTreeMap<&Name, &dyn Component> = site
        .description
        .components
        .iter()
        .map(|component| (name_of(component.as_ref()), component.as_ref()))
        .collect();
    let mut conditions = BTreeSet::new();
    for (client, declaration) in declarations {
        let values = components[client].values().into_iter();
        let referenced_endpoints: BTreeSet<&EndpointRef> = values
            .flat_map(|value| value.addressed_endpoints())
            .collect();
        let needs = declaration.needs.iter();
        for need in needs.filter(|need| referenced_endpoints.contains(&need.endpoint)) {
            let group = declaration.group(&need.group);
            let Some(connection_path) = ProxyChoice::of(declarations, group, &need.endpoint) else {
                continue;
            };
            let server = &need.endpoint.component;
            let is_optional = declaration.optional.contains(&need.endpoint);
            let claims = |hosts| timed_claims(site, declarations, client, &hosts);
            let waits = match &connection_path {
                ProxyChoice::Each(to) => {
                    (is_optional || connection_path.is_list())
                        && !claims(to.group.hosts()).is_empty()
                }
                ProxyChoice::Remote { entry_point, .. } => {
                    is_optional && !claims(entry_point.group.hosts()).is_empty()
                }
                // The member on its own host is there. But if the claim leaves it out, it may wait for one on any host.
                ProxyChoice::Colocated(_) => {
                    let groups = declarations.values().flat_map(|declared| &declared.groups);
                    is_optional
                        && claims(groups.flat_map(Group::hosts).collect())
                            .iter()
                            .any(|claim| claim.loss.except.contains(server))
                }
            };
            if waits {
                let pause = components
                    .get(server)
                    .and_then(|it| failover_pause(*it, site));
                let setting = pause.and_then(|pause| pause.client_setting);
                let usual = || Words::new("a timeout for each request", "每个请求的超时");
                conditions.insert(ClientCondition {
                    client,
                    server,
                    setting: setting.unwrap_or_else(usual),
                });
            }
        }
    }
    conditions
}

/// The components that some client reaches by a list, directly or through a proxy. Such a client has to leave a silent member itself.
pub(crate) fn reached_by_lists<'a>(
    site: &Site<'_>,
    declarations: &'a Declarations,
) -> BTreeSet<&'a Name> {
    let clients = site.description.components.iter();
    let lists = clients.flat_map(|client| unexpected_lists(declarations, client.as_ref()));
    let servers = lists.flat_map(|list| {
        let wanted = &list.need.endpoint;
        let endpoint = declarations[&wanted.component].endpoint(&wanted.endpoint);
        let backend = endpoint.and_then(|endpoint| endpoint.backend.as_ref());
        [wanted].into_iter().chain(backend)
    });
    servers.map(|endpoint| &endpoint.component).collect()
}
