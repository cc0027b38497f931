//! The input of the rules: a described cluster together with the declarations of its components.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use crate::component::{
    Cluster, Component, Declaration, Declarations, Endpoint, EndpointRef, Group, GroupMember, Site,
    TargetView, optional_endpoints,
};
use crate::literal::Name;
use crate::model::{Loss, Meta, NetworkRef, Setting};
use crate::plan::{ExternalClients, Ingress, Platform, PortName};
use crate::promql::{ParseError, Query};
use crate::report::Report;

/// A described cluster together with the declarations of its components.
#[derive(Debug)]
pub struct View<'a> {
    /// The description.
    pub cluster: &'a Cluster,
    /// The parts of the cluster that components can see.
    pub site: Site<'a>,
    /// Declarations, in the order of `cluster.components`.
    pub declared: Vec<(&'a dyn Component, Arc<Declaration>)>,
    /// Every PromQL expression, parsed once for all rules, in the order of `declared`.
    pub(crate) queries: OnceLock<Vec<Result<Query, ParseError>>>,
    /// The same by component. If two have the same name, the first one counts.
    pub(crate) by_component: Declarations,
    /// Indices into `declared`, by component.
    positions: BTreeMap<&'a Name, usize>,
}

/// A cluster whose description passed every check.
#[derive(Debug)]
pub struct Checked<'a> {
    /// The description.
    pub cluster: &'a Cluster,
    /// The parts of the cluster that components can see.
    pub site: Site<'a>,
    /// The components in the order of the description, without those that are left out on the target.
    pub components: Vec<&'a dyn Component>,
    /// Declarations by component.
    pub declarations: Declarations,
    /// Warnings.
    pub warnings: Report,
}

impl<'a> View<'a> {
    /// The whole cluster, as described.
    pub(crate) fn new(cluster: &'a Cluster) -> Self {
        Self::of(cluster, None)
    }

    /// The cluster without the components that are left out on a target.
    pub(crate) fn for_target(cluster: &'a Cluster, platform: &'a dyn Platform) -> Self {
        Self::of(cluster, Some(platform))
    }

    /// Whether a component was given a text for this option that its type refused. `L0102` reports it, and what is missing because of
    /// it is not another mistake.
    pub(crate) fn has_refused(&self, component: &Name, option: &str) -> bool {
        let found = self.component(component);
        let refused = found.map_or_default(|found| found.refused());
        refused.iter().any(|refused| refused.option == option)
    }

    fn of(cluster: &'a Cluster, platform: Option<&'a dyn Platform>) -> Self {
        let components = cluster.components_on(platform);
        let named = cluster.network.as_ref().map(|network| network.value);
        let site = Site {
            cluster: &cluster.known_as().value,
            folder: &cluster.name.value,
            prefix: cluster.identity().prefix,
            inventory: &cluster.inventory,
            network: named.or(cluster.inventory.only_network()),
            development: cluster.development,
            monitored: !cluster.monitors.is_empty()
                || components
                    .iter()
                    .any(|component| component.collects_metrics()),
            exports_host_metrics: components
                .iter()
                .any(|component| component.exports_task_metrics()),
            description: cluster,
            platform: platform.map(|platform| TargetView { cluster, platform }),
        };
        let numbered = components.iter().enumerate().rev();
        let positions = numbered.map(|(at, one)| (name_of(*one), at)).collect();
        let declared: Vec<_> = components
            .into_iter()
            .map(|component| (component, Arc::new(declaration_of(component, &site))))
            .collect();
        let named = declared.iter().rev();
        let named = named.map(|(component, own)| (name_of(*component).clone(), Arc::clone(own)));
        Self {
            cluster,
            site,
            by_component: named.collect(),
            declared,
            queries: OnceLock::new(),
            positions,
        }
    }

    /// The checked cluster. Call it only after every rule has run.
    pub(crate) fn checked(&self, warnings: Report) -> Checked<'a> {
        let declared = self.declared.iter();
        Checked {
            cluster: self.cluster,
            site: self.site,
            components: declared.map(|(component, _)| *component).collect(),
            declarations: self.by_component.clone(),
            warnings,
        }
    }

    /// All declarations, in the order of the components.
    pub(crate) fn declarations(&self) -> impl Iterator<Item = &Declaration> + Clone {
        self.declared.iter().map(|(_, declaration)| &**declaration)
    }

    /// Every component of one type, with its declaration.
    pub fn all<C: Component>(&self) -> impl Iterator<Item = (&'a C, &Declaration)> {
        self.declared.iter().filter_map(|(component, declaration)| {
            let component: &'a dyn Any = *component;
            component
                .downcast_ref::<C>()
                .map(|component| (component, &**declaration))
        })
    }

    /// Every group, with its component.
    pub fn groups(&self) -> impl Iterator<Item = (&'a dyn Component, &Group)> {
        self.declared.iter().flat_map(|(component, declaration)| {
            declaration.groups.iter().map(|group| (*component, group))
        })
    }

    /// Every member, with its component and its group.
    pub fn members(&self) -> impl Iterator<Item = (&'a dyn Component, &Group, &GroupMember)> {
        self.groups().flat_map(|(component, group)| {
            group
                .members
                .iter()
                .map(move |member| (component, group, member))
        })
    }

    /// The first component with this name.
    pub(crate) fn component(&self, name: &Name) -> Option<&'a dyn Component> {
        Some(self.declared[*self.positions.get(name)?].0)
    }

    /// The declaration of the first component with this name.
    pub(crate) fn declaration(&self, component: &Name) -> Option<&Declaration> {
        Some(&*self.declared[*self.positions.get(component)?].1)
    }

    /// Declarations by component. If two components have the same name, the first one is used.
    pub(crate) fn by_name(&self) -> BTreeMap<&'a Name, &Declaration> {
        let mut by_name = BTreeMap::new();
        for (component, declaration) in &self.declared {
            by_name.entry(name_of(*component)).or_insert(&**declaration);
        }
        by_name
    }

    /// A claim that a component survives some loss.
    pub(crate) fn survival_claim(&self, component: &Name) -> Option<&'a Setting<Loss>> {
        let mut claims = self.cluster.survives.iter();
        claims.find(|claim| claim.value.count > 0 && !claim.value.except.contains(component))
    }

    /// True when the description treats a network as private.
    pub(crate) fn trusts(&self, network: NetworkRef) -> bool {
        let mut trusted = self.cluster.trusted_networks.iter();
        trusted.any(|set| set.value == network)
    }

    /// The endpoints that have a component in front of them.
    pub(crate) fn fronts(&self) -> BTreeSet<&EndpointRef> {
        let declarations = self.declared.iter().map(|(_, declaration)| declaration);
        declarations
            .flat_map(|declaration| &declaration.fronts)
            .map(|front| &front.endpoint)
            .collect()
    }
}

pub(crate) fn name_of(component: &dyn Component) -> &Name {
    &component.meta().name.value
}

/// A component's declaration, including the endpoints that only its optional values lead to.
pub(crate) fn declaration_of(component: &dyn Component, site: &Site<'_>) -> Declaration {
    let mut declaration = component.declare(site);
    super::pinned_members::apply(&mut declaration, name_of(component), site.description);
    declaration.speaks = site.description.tls_support(component);
    let optional = optional_endpoints(&component.values());
    declaration.optional.extend(optional.into_iter().cloned());
    let opened = open_to_ingress(component.meta(), &declaration);
    declaration.ingress.extend(opened);
    declaration
}

/// Connections from the networks that the author opened a component to, on the ports that its clients use: those that it offers in
/// place of others, or else its first endpoint and all others that speak the same.
fn open_to_ingress(meta: &Meta, declaration: &Declaration) -> Vec<Ingress> {
    let offered = declaration.endpoints.first().map(|first| first.protocol);
    let endpoints = declaration.endpoints.iter();
    // An agent is for the clients on its host.
    let is_agent = |own: &Endpoint| own.backend.iter().any(|it| it.component == meta.name.value);
    let own =
        endpoints.filter(|endpoint| Some(endpoint.protocol) == offered && !is_agent(endpoint));
    let fronts = declaration.fronts.iter();
    let plain = own.clone();
    let plain = plain.filter_map(|own| Some((own.group()?.0, own.plaintext_port.as_ref()?)));
    let ports: BTreeSet<(&Name, &PortName)> = own
        .filter_map(Endpoint::group)
        .chain(plain)
        .chain(fronts.map(|front| (&front.group, &front.port)))
        .collect();
    let edge_networks = &declaration.edge_options.access.open_to;
    let networks = meta.open_to.iter();
    let networks = networks.filter(|set| !edge_networks.contains(&set.value));
    let each = networks.flat_map(|set| {
        ports.iter().map(|(group, port)| Ingress {
            group: (*group).clone(),
            port: (*port).clone(),
            from: ExternalClients::Network(set.value),
        })
    });
    each.collect()
}
