//! The declarations of a cluster, with indexes for the questions that are asked once for each component.

use std::collections::{BTreeMap, btree_map};
use std::ops::Deref;
use std::sync::Arc;

use crate::component::{Declaration, EndpointRef, Front, Group};
use crate::literal::{Name, SecretName};

/// Declarations by component.
#[derive(Clone, Debug)]
pub struct Declarations {
    by_component: BTreeMap<Name, Arc<Declaration>>,
    /// The first component that declares each group.
    group_owners: BTreeMap<Name, Name>,
    /// The first component that declares each secret.
    secret_owners: BTreeMap<SecretName, Name>,
    /// The components in front of each endpoint, each with an index into its `fronts`.
    fronts: BTreeMap<EndpointRef, Vec<(Name, usize)>>,
}

impl Declarations {
    /// The component that declares a group.
    pub(crate) fn owner_of_group(&self, group: &Name) -> Option<(&Name, &Declaration)> {
        let component = self.group_owners.get(group)?;
        Some((component, &self.by_component[component]))
    }

    /// A group of any component.
    pub(crate) fn group(&self, group: &Name) -> Option<&Group> {
        self.owner_of_group(group)?.1.group(group)
    }

    /// The declaration that has a secret.
    pub(crate) fn owner_of_secret(&self, secret: &SecretName) -> Option<&Declaration> {
        Some(&self.by_component[self.secret_owners.get(secret)?])
    }

    /// The proxies in front of an endpoint, by name.
    pub(crate) fn fronts_of(
        &self,
        endpoint: &EndpointRef,
    ) -> impl Iterator<Item = (&Name, &Front)> + use<'_> {
        let found = self.fronts.get(endpoint).into_iter().flatten();
        found.map(|(proxy, index)| (proxy, &self.by_component[proxy].fronts[*index]))
    }
}

impl FromIterator<(Name, Arc<Declaration>)> for Declarations {
    fn from_iter<I: IntoIterator<Item = (Name, Arc<Declaration>)>>(all: I) -> Self {
        let by_component = BTreeMap::from_iter(all);
        let (mut group_owners, mut secret_owners) = (BTreeMap::new(), BTreeMap::new());
        let mut fronts: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (component, declaration) in &by_component {
            for group in &declaration.groups {
                let owner = group_owners.entry(group.name.clone());
                owner.or_insert_with(|| component.clone());
            }
            for secret in &declaration.secrets {
                let owner = secret_owners.entry(secret.name.clone());
                owner.or_insert_with(|| component.clone());
            }
            for (index, front) in declaration.fronts.iter().enumerate() {
                let proxies = fronts.entry(front.endpoint.clone()).or_default();
                proxies.push((component.clone(), index));
            }
        }
        Self {
            by_component,
            group_owners,
            secret_owners,
            fronts,
        }
    }
}

impl Deref for Declarations {
    type Target = BTreeMap<Name, Arc<Declaration>>;

    fn deref(&self) -> &Self::Target {
        &self.by_component
    }
}

impl<'a> IntoIterator for &'a Declarations {
    type Item = (&'a Name, &'a Arc<Declaration>);
    type IntoIter = btree_map::Iter<'a, Name, Arc<Declaration>>;

    fn into_iter(self) -> Self::IntoIter {
        self.by_component.iter()
    }
}
