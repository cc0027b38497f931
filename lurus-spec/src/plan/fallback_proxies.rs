//! Proxies that take the place of another one.

use std::collections::BTreeMap;

use crate::literal::Name;

/// By group and port, the groups that lead to the same endpoint on hosts where that group has no member.
#[derive(Clone, Debug)]
pub(crate) struct FallbackProxies(pub(crate) BTreeMap<(Name, String), Vec<Name>>);

impl FallbackProxies {
    /// A group, and then those that stand in for it at a port.
    pub(crate) fn group_and_fallbacks<'a>(
        &'a self,
        group: &'a Name,
        port: &str,
    ) -> impl Iterator<Item = &'a Name> + Clone + use<'a> {
        let others = self.0.get(&(group.clone(), port.to_owned()));
        [group].into_iter().chain(others.into_iter().flatten())
    }
}
