//! Finds the clients that expect one address of a component, and get a list.

use crate::component::{
    Component, Declaration, Declarations, EndpointRef, EntryPoint, Need, ProxyChoice, Reach,
    name_of,
};
use crate::model::HostRef;

/// A need for which a client gets several addresses, although it expects one.
pub(crate) struct UnexpectedList<'a> {
    pub(crate) need: &'a Need,
    /// The group whose addresses it gets.
    pub(super) entry_point: EntryPoint<'a>,
    pub(super) unserved_hosts: Vec<HostRef>,
    pub(super) nearest: EntryPoint<'a>,
}

/// The lists that one component gets.
pub(crate) fn unexpected_lists<'a>(
    declarations: &'a Declarations,
    client: &dyn Component,
) -> Vec<UnexpectedList<'a>> {
    let Some(declaration) = declarations.get(name_of(client)) else {
        return Vec::new();
    };
    let lists = declaration.needs.iter().filter_map(|need| {
        let connection_path =
            ProxyChoice::of(declarations, declaration.group(&need.group), &need.endpoint)?;
        let is_list = connection_path.is_list();
        let ProxyChoice::Remote {
            entry_point,
            unserved_hosts,
            nearest,
        } = connection_path
        else {
            return None;
        };
        let is_unexpected =
            is_list && expects_single_address(declarations, client, declaration, &need.endpoint);
        is_unexpected.then(|| UnexpectedList {
            need,
            entry_point,
            unserved_hosts: Vec::from_iter(unserved_hosts),
            nearest,
        })
    });
    lists.collect()
}

/// A value is for a program that Lurus does not know. Other clients choose among the members themselves, unless a proxy is there
/// to do that for them.
fn expects_single_address(
    declarations: &Declarations,
    client: &dyn Component,
    declaration: &Declaration,
    wanted: &EndpointRef,
) -> bool {
    let mut values = client.values();
    values.retain(|value| value.endpoints().any(|endpoint| endpoint == wanted));
    if !values.is_empty() {
        let mut addresses = values.iter().flat_map(|value| value.addressed_endpoints());
        return addresses.any(|endpoint| endpoint == wanted);
    }
    let has_routes = !client.http_role().sites.is_empty();
    let mut endpoints = declaration.endpoints.iter();
    let balances = endpoints.any(|endpoint| endpoint.passthrough_backend() == Some(wanted));
    is_proxied(declarations, wanted) && !has_routes && !balances
}

pub(super) fn is_proxied(declarations: &Declarations, wanted: &EndpointRef) -> bool {
    let endpoint = declarations[&wanted.component].endpoint(&wanted.endpoint);
    endpoint.is_some_and(|it| it.reach == Reach::Role || it.backend.is_some())
}
