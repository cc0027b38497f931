//! Finds the clients that expect one address of a component, and get a list.

use crate::component::{
    Component, Declaration, Declarations, EndpointRef, Entrance, Need, Reach, Way, name_of,
};
use crate::model::HostRef;

/// A need for which a client gets several addresses, although it expects one.
pub(crate) struct UnexpectedList<'a> {
    pub(crate) need: &'a Need,
    /// The group whose addresses it gets.
    pub(super) entrance: Entrance<'a>,
    pub(super) unserved: Vec<HostRef>,
    pub(super) nearest: Entrance<'a>,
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
        let way = Way::of(declarations, declaration.group(&need.group), &need.endpoint)?;
        let is_list = way.is_list();
        let Way::Distant {
            entrance,
            unserved,
            nearest,
        } = way
        else {
            return None;
        };
        let is_unexpected =
            is_list && expects_one(declarations, client, declaration, &need.endpoint);
        is_unexpected.then(|| UnexpectedList {
            need,
            entrance,
            unserved: Vec::from_iter(unserved),
            nearest,
        })
    });
    lists.collect()
}

/// A value is for a program that Lurus does not know. Other clients choose among the members themselves, unless a proxy is there
/// to do that for them.
fn expects_one(
    declarations: &Declarations,
    client: &dyn Component,
    declaration: &Declaration,
    wanted: &EndpointRef,
) -> bool {
    let mut values = client.values();
    values.retain(|value| value.endpoints().any(|own| own == wanted));
    if !values.is_empty() {
        let mut addresses = values.iter().flat_map(|value| value.leads_to());
        return addresses.any(|own| own == wanted);
    }
    let has_routes = !client.http_role().sites.is_empty();
    let mut endpoints = declaration.endpoints.iter();
    let balances = endpoints.any(|own| own.passes_on() == Some(wanted));
    is_proxied(declarations, wanted) && !has_routes && !balances
}

pub(super) fn is_proxied(declarations: &Declarations, wanted: &EndpointRef) -> bool {
    let endpoint = declarations[&wanted.component].endpoint(&wanted.endpoint);
    endpoint.is_some_and(|it| it.reach == Reach::Role || it.behind.is_some())
}
