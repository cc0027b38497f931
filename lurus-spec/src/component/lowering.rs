//! The information that a component can use while it is lowered: all declarations, and answers from the target.
//!
//! In: checked declarations and a target. Out: members, images and workloads for the component to complete. The modules
//! below add addresses and network flows. This module knows neither products nor file formats.

mod address;
mod delegated;
mod edge;
mod flow;
mod http;
mod names;
mod tls;

use std::collections::{BTreeMap, BTreeSet};

use crate::component::monitoring::{CustomRule, Metrics, unmatched_rules};
use crate::component::{
    Account, Declaration, Declarations, Group, Http, Need, Site, entry_points, name_of,
};
use crate::literal::{AbsPath, DomainName, Image, Name, Port};
use crate::localization::Words;
use crate::model::Meta;
use crate::plan::data_secrets::DataSecrets;
use crate::plan::{
    ClientAccess, Elections, Flow, Member, MemberPort, Platform, PortName, Resources, Symbol,
    Workload, task_metrics_dir,
};
use crate::yaml::{Node, map, seq};

pub(crate) use address::{Entry, resolve};
pub use address::{Peer, ResolvedEndpoint};
pub(crate) use flow::flows_of;
pub(super) use names::NamedServer;

/// Everything that a component can use while it is lowered for one target.
#[derive(Debug)]
pub struct Lowering<'a> {
    /// Cluster name and inventory.
    pub site: Site<'a>,
    platform: &'a dyn Platform,
    declarations: &'a Declarations,
    members: BTreeMap<Name, Vec<Member>>,
    flows: Vec<Flow>,
    /// Indices into `flows` by the group that accepts the connections, so that each access list finds its own quickly.
    inbound_flows: BTreeMap<Name, Vec<usize>>,
    /// Groups whose addresses a client looks up only once.
    stable_address_groups: BTreeSet<&'a Name>,
    /// Of every described component, whether this target runs it or not.
    http: BTreeMap<&'a Name, Http>,
    /// The first public name that leads to each component.
    public_names: BTreeMap<Name, DomainName>,
    /// By the group that has them.
    needs: BTreeMap<&'a Name, Vec<&'a Need>>,
    /// By the group that serves them.
    metrics: BTreeMap<&'a Name, Vec<&'a Metrics>>,
    /// Empty while components are asked for their rotations, from which it follows.
    pub(crate) data_secrets: DataSecrets,
}

/// A member that uses a store.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Client<'a> {
    pub(crate) name: &'a Name,
    pub(crate) is_scheduled: bool,
}

impl<'a> Lowering<'a> {
    pub(crate) fn new(
        site: Site<'a>,
        platform: &'a dyn Platform,
        declarations: &'a Declarations,
    ) -> Self {
        let members = declarations
            .values()
            .flat_map(|declaration| &declaration.groups)
            .map(|group| {
                let mut members = members_of(group, &site);
                if platform.has_member_network() {
                    share_ports(&mut members);
                }
                if !platform.shares_addresses() {
                    use_container_ports(&mut members, &group.container_ports);
                }
                (group.name.clone(), members)
            })
            .collect();
        let flows = flows_of(declarations);
        let mut inbound_flows: BTreeMap<Name, Vec<usize>> = BTreeMap::new();
        for (index, flow) in flows.iter().enumerate() {
            inbound_flows
                .entry(flow.to.clone())
                .or_default()
                .push(index);
        }
        let stable_address_groups = declarations
            .values()
            .flat_map(|declaration| &declaration.pins)
            // Addresses that the platform provides are stable anyway.
            .flat_map(|endpoint| entry_points(declarations, endpoint))
            .map(|entry_point| &entry_point.group.name)
            .collect();
        let described = site.description.components.iter();
        let http = described.map(|component| (name_of(component.as_ref()), component.http_role()));
        let mut needs: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut metrics: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for declaration in declarations.values() {
            for need in &declaration.needs {
                needs.entry(&need.group).or_default().push(need);
            }
            for served in &declaration.metrics {
                metrics.entry(&served.group).or_default().push(served);
            }
        }
        let mut lowering = Self {
            http: http.collect(),
            public_names: BTreeMap::new(),
            needs,
            metrics,
            site,
            platform,
            declarations,
            members,
            flows,
            inbound_flows,
            stable_address_groups,
            data_secrets: DataSecrets::default(),
        };
        lowering.public_names = lowering.first_public_names();
        lowering
    }

    /// The name of the target, for members that must not meet those of another one.
    pub fn target(&self) -> &'static str {
        self.platform.name()
    }

    /// False on a target for development. The site knows that only for components that declare something else there.
    pub(crate) fn is_production(&self) -> bool {
        self.platform.is_production()
    }

    /// Whether members run on the described hosts with no platform above them, so that a rollout lets empty ones join.
    pub(crate) fn is_on_hosts(&self) -> bool {
        // The site knows its target only if a component differs there.
        let services = self.platform.platform_services();
        self.platform.is_production() && !services.contains(&crate::plan::PlatformService::Election)
    }

    /// Whether the target has a feature.
    pub(crate) fn has_feature(&self, feature: crate::model::TargetFeature) -> bool {
        self.platform.has(feature)
    }

    /// The file in which operators find the values of this target's secrets, from the root of the repository.
    pub(crate) fn secrets_file(&self) -> String {
        format!(
            "generated/{}/{}",
            self.site.folder,
            self.platform.secrets_file()
        )
    }

    /// The members of a group, in the order of their index.
    pub fn members(&self, group: &Name) -> &[Member] {
        self.members.get(group).map_or(&[], Vec::as_slice)
    }

    /// What the members of a group connect to.
    pub(crate) fn needs(&self, group: &Name) -> &[&'a Need] {
        self.needs.get(group).map_or(&[], Vec::as_slice)
    }

    /// Every component with its declaration, by name.
    pub(crate) fn declarations(&self) -> impl Iterator<Item = (&'a Name, &'a Declaration)> {
        let all = self.declarations.iter();
        all.map(|(component, declaration)| (component, &**declaration))
    }

    /// The members of other components that may hold a store's data in memory, also behind a proxy.
    /// Proxies keep no data, and a restore needs the backups, so those are left out.
    pub(crate) fn clients(&self, store: &Name) -> Vec<Client<'_>> {
        let is_of_store = |needed: &super::EndpointRef| {
            let backend_of = |front: &super::EndpointRef| self.endpoint(front)?.backend.clone();
            // The store, or one or two proxies and then the store.
            let mut path = std::iter::successors(Some(needed.clone()), backend_of).take(3);
            path.any(|endpoint| endpoint.component == *store)
        };
        let described = self.site.description.components.iter();
        let backups = described.filter(|item| !item.backs_up().is_empty());
        let backups = BTreeSet::from_iter(backups.map(|item| name_of(item.as_ref())));
        let mut clients = Vec::new();
        for (other, declared) in self.declarations() {
            let mut endpoints = declared.endpoints.iter();
            let is_proxy =
                !declared.fronts.is_empty() || endpoints.any(|item| item.backend.is_some());
            if is_proxy || other == store {
                continue;
            }
            let groups = declared.groups.iter();
            for group in groups.filter(|group| group.scheduled || !group.task) {
                let mut needs = declared.needs.iter();
                if needs.any(|need| need.group == group.name && is_of_store(&need.endpoint))
                    && !backups.contains(other)
                {
                    clients.extend(self.members(&group.name).iter().map(|member| Client {
                        name: &member.name,
                        is_scheduled: group.scheduled,
                    }));
                }
            }
        }
        clients
    }

    /// The rules in the team's files that read series which do not exist on this target.
    pub(crate) fn unmatched_rules(&self) -> Vec<(&'a CustomRule, usize)> {
        unmatched_rules(&self.site, self.declarations)
    }

    /// The declaration of a component.
    pub(crate) fn declaration(&self, component: &Name) -> Option<&'a Declaration> {
        self.declarations
            .get(component)
            .map(|declaration| &**declaration)
    }

    /// The users that other components need at this one.
    pub(crate) fn accounts(&self, component: &Name) -> Vec<&'a Account> {
        self.declarations
            .values()
            .flat_map(|declaration| &declaration.accounts)
            .filter(|account| &account.at == component)
            .collect()
    }

    /// A service for one group of the component. It is read-only, has ten seconds to stop, and has no files, variables,
    /// volumes or published ports. Set anything else with `Workload { command, ..lowering.workload(…) }`.
    ///
    /// # Panics
    /// When the inventory has no image for it. The checks report that earlier.
    pub fn workload(
        &self,
        meta: &Meta,
        group: &Name,
        summary: impl Into<Words>,
        resources: Resources,
    ) -> Workload {
        let component = &meta.name.value;
        let declared = self
            .declarations
            .get(component)
            .and_then(|declaration| declaration.group(group));
        let image = match declared.and_then(|group| group.image) {
            Some(custom_image) => self.pinned_image(custom_image),
            None => self.image(meta),
        };
        Workload {
            stack: meta.stack(),
            summary: summary.into(),
            members: self.members(group).to_vec(),
            tls: self.client_tls(component, group),
            token: self.token(group).cloned(),
            readiness: declared.and_then(|group| group.readiness.clone()),
            stable_address: self.stable_address_groups.contains(group),
            roles: self.roles(component, group),
            internal_ports: declared
                .filter(|_| self.platform.shares_addresses())
                .map_or_default(|group| group.container_ports.clone()),
            ..Workload::new(group, component, image, resources)
        }
    }

    /// The folder on each host with the metrics that its scheduled tasks and the host itself write to files; `None` if the
    /// target does not set up hosts.
    pub(crate) fn task_metrics_dir(&self) -> Option<AbsPath> {
        let is_on_hosts = self.platform.sets_up_hosts();
        is_on_hosts.then(|| task_metrics_dir(self.site.identity()))
    }

    /// The settings that members need to elect a leader through the platform; `None` if the platform does not support
    /// elections.
    pub(crate) fn elections(&self) -> Option<Elections> {
        self.platform.elections(self.site.identity())
    }

    /// How programs outside the cluster reach each member of a group, at a published port.
    pub(crate) fn client_access(
        &self,
        meta: &Meta,
        protocol: &'static str,
        group: &Name,
        port: &PortName,
    ) -> ClientAccess {
        let component = meta.name.value.clone();
        let members = self.members(group).iter().map(|member| {
            let address = Symbol::Outside(member.name.clone(), port.clone());
            map([
                ("service", member.name.to_string()),
                ("address", address.token()),
            ])
        });
        ClientAccess {
            entry: map([
                ("component", Node::str(component.as_str())),
                ("members", seq(members)),
            ]),
            component,
            protocol,
        }
    }

    /// An image by its name in the inventory.
    ///
    /// # Panics
    /// When the inventory has no such image. The checks report that earlier, for every image that a declaration names.
    pub(crate) fn pinned_image(&self, image: &str) -> Image {
        let pin = self.site.inventory.image(image);
        pin.expect("the images of a checked declaration are pinned")
            .image
            .clone()
    }

    /// The image of a component.
    ///
    /// # Panics
    /// When the inventory has no such image. The checks report that earlier.
    pub fn image(&self, meta: &Meta) -> Image {
        image_of(&self.site, meta, self.declaration(&meta.name.value))
            .expect("a checked component has an image")
            .clone()
    }
}

/// True when an image has this release or a newer one. A tag without a number, such as `latest`, counts as new.
pub(crate) fn is_at_least_version(image: &Image, release: &[u64]) -> bool {
    let version = image.version();
    version.is_empty() || version.as_slice() >= release
}

/// The image of a component: the one that its author chose, or the product's default in the inventory.
pub(crate) fn image_of<'a>(
    site: &Site<'a>,
    meta: &Meta,
    declaration: Option<&Declaration>,
) -> Option<&'a Image> {
    match &meta.image {
        Some(set) => site.inventory.image(set.value.name()),
        None => site.inventory.image(declaration?.image?),
    }
    .map(|pin| &pin.image)
}

/// Gives all members the port numbers of the first member.
fn share_ports(members: &mut [Member]) {
    let Some((first, others)) = members.split_first_mut() else {
        return;
    };
    for port in others.iter_mut().flat_map(|member| &mut member.ports) {
        if let Some(number) = first.port(&port.name) {
            port.port = number;
        }
    }
}

/// Replaces the ports of members with the ports on which their programs always listen.
fn use_container_ports(members: &mut [Member], inside: &BTreeMap<PortName, Port>) {
    for port in members.iter_mut().flat_map(|member| &mut member.ports) {
        if let Some(number) = inside.get(&port.name) {
            port.port = *number;
        }
    }
}

fn members_of(group: &Group, site: &Site<'_>) -> Vec<Member> {
    group
        .members
        .iter()
        .filter_map(|member| {
            let host = site.host(member.host)?;
            let network = site.inventory.network(member.network?)?.name.clone();
            Some(Member {
                name: member.name.clone(),
                index: member.index,
                host: host.name.clone(),
                address: host.address_on(&network)?.ip,
                network,
                is_host_bound: group.is_per_host,
                full_name: group.full_names,
                ports: member
                    .ports
                    .iter()
                    .filter_map(|port| {
                        Some(MemberPort {
                            name: port.name.clone(),
                            port: *port.port.as_ref().ok()?,
                            has_udp: group.udp_ports.contains(&port.name),
                            origin: port.origin.clone(),
                        })
                    })
                    .collect(),
                origin: member.origin.clone(),
            })
        })
        .collect()
}
