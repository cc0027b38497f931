//! What a component declares about itself before anything is lowered.
//!
//! In: a component's settings and the inventory. Out: groups of members, endpoints, needs, secrets
//! and survival rules. The checks, the fault tolerance analysis, the network flows and the start
//! order are computed from them.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::monitoring::{
    CustomQuery, CustomRule, CustomRules, Dashboard, Metrics, Observer, RuleGroup,
};
use crate::component::{
    Account, Cluster, Component, Data, Edge, EdgeOptions, Endpoint, EndpointRef,
    OutboundConnection, name_of,
};
use crate::literal::{DomainName, Name, Port, SecretName, Size};
use crate::localization::Words;
use crate::model::{Encryption, Host, HostRef, Identity, Inventory, Meta, NetworkRef, Prefix};
use crate::plan::{FloatingIp, Ingress, Platform, PlatformService, PortName, Probe};
use crate::report::Origin;

/// The parts of the cluster that a component can see while it declares itself.
#[derive(Clone, Copy, Debug)]
pub struct Site<'a> {
    /// The cluster's name on its machines. Components build the names that they use there from it, and these names must
    /// not change.
    pub cluster: &'a Name,
    /// The cluster's name in its repository.
    pub folder: &'a Name,
    pub(crate) prefix: &'a Prefix,
    /// Networks, hosts, images.
    pub inventory: &'a Inventory,
    /// The default network, for components that do not name one.
    pub network: Option<NetworkRef>,
    /// Whether a quorum of one is allowed.
    pub development: bool,
    /// True when something collects metrics. Without a collector, exporters only waste memory.
    pub monitored: bool,
    /// True when a component exports the results that are written to files on hosts, such as the
    /// result of a task.
    pub exports_host_metrics: bool,
    /// The description, for questions about other components.
    pub(crate) description: &'a Cluster,
    /// The target platform when the view is of one target; `None` when it is of the cluster as described.
    pub(crate) platform: Option<TargetView<'a>>,
}

/// The target for which the view of a cluster is made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TargetView<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) platform: &'a dyn Platform,
}

/// The parts of a component.
#[derive(Clone, Debug, Default)]
pub struct Declaration {
    /// Name of its default image in the inventory, used when the author does not name one.
    pub image: Option<&'static str>,
    /// Groups of members.
    pub groups: Vec<Group>,
    /// The endpoints that it offers.
    pub endpoints: Vec<Endpoint>,
    /// The endpoints that it connects to. It cannot work without them, except for those in `optional`. They open the firewall, and
    /// decide the start order.
    pub needs: Vec<Need>,
    /// The endpoints in `needs` that it can work without. Endpoints that only optional
    /// [values](Component::values) refer to are added automatically.
    pub optional: BTreeSet<EndpointRef>,
    /// Endpoints of other components that it proxies.
    pub fronts: Vec<Front>,
    /// The names that it serves to users, for components that stand between users and services.
    pub edge: Option<Edge>,
    /// The names of `edge` that also match every subdomain.
    pub wildcard_names: BTreeSet<DomainName>,
    /// How it treats clients, if it stands between users and services.
    pub edge_options: EdgeOptions,
    /// Its own users at other components, for logging in there.
    pub accounts: Vec<Account>,
    /// Endpoints of other components whose addresses its programs look up only once, at start. The members behind them
    /// keep their addresses.
    pub pins: Vec<EndpointRef>,
    /// Virtual IP addresses, which move between hosts with the member that serves them.
    pub floating_addresses: Vec<FloatingIp>,
    /// Connections into the component from outside the cluster.
    pub ingress: Vec<Ingress>,
    /// Connections to addresses outside the cluster, besides the endpoints in `needs`.
    pub calls: Vec<OutboundConnection>,
    /// Where its metrics can be scraped.
    pub metrics: Vec<Metrics>,
    /// Recording rules and alerts over its metrics.
    pub rule_groups: Vec<RuleGroup>,
    /// Rule files that the team wrote, over the metrics of any component.
    pub custom_rules: Vec<CustomRules>,
    /// Dashboard panels over its metrics.
    pub dashboards: Vec<Dashboard>,
    /// Queries of dashboards that the team supplied, over the metrics of any component.
    pub custom_queries: Vec<CustomQuery>,
    /// Its groups that connect to other components to observe them.
    pub observers: Vec<Observer>,
    /// Secrets that belong to it. `cargo xtask secrets` creates them.
    pub secrets: Vec<SecretDeclaration>,
    /// Those of its secrets whose values come from outside, such as from a mail provider, and where to get each. Their
    /// values may be any line of text. All other secrets are generated, from letters and digits.
    pub given: BTreeMap<SecretName, Words>,
    /// Those of its secrets whose values its programs store in their data at the first start, such as the passwords of
    /// database roles. The data keeps such a value when the secret changes.
    pub data_secrets: BTreeSet<SecretName>,
    /// Those of its secrets with which an application may encrypt stored data. Such a key rotates only when it is named, its old
    /// value is kept, and the restore of a site requires it.
    pub keys: BTreeSet<SecretName>,
    /// When it still serves: all of these conditions must hold. If the list is empty, every serving group needs one
    /// live member.
    pub survival: Vec<Survival>,
    /// Advice for a condition whose fault tolerance is not raised by more members: "write
    /// `.replicas(3)` on the stream". Keyed by the condition's English name. Under the name of an endpoint, it says
    /// how another host gets a member that serves it.
    pub remedies: BTreeMap<String, String>,
    /// Its TLS support. It is filled from [`Component::speaks`] and [`Cluster::without_tls`].
    pub speaks: Speaks,
    /// Whether its members present a client certificate to the stores in `needs` that use TLS. They get one from
    /// [`Lowering::certified`](crate::component::Lowering::certified) or
    /// [`Tls::client_with_certificate`](crate::plan::Tls::client_with_certificate).
    pub presents_certificate: bool,
}

/// The TLS support of a component's programs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Speaks {
    /// None: they get plaintext addresses, and cannot use a store that requires encryption.
    Plain,
    /// They connect with TLS where their addresses say so, and serve without it.
    #[default]
    TlsAsClient,
    /// They also serve TLS, according to [`Site::encryption`].
    ///
    /// Members and clients of two adjacent states must work together. The component has to:
    ///
    /// - open the ports of its state, and list them in [`Group::tls_ports`] and [`Group::twin_ports`];
    /// - send each client to the right port, with [`Endpoint::with_tls_port`];
    /// - give its members certificates, with [`Lowering::certified`](crate::component::Lowering::certified);
    /// - use TLS between its members once [`Encryption::clients_use_tls`] is true, because the checks and the runbook rely on that;
    /// - implement [`Component::encryption_steps`], if running members have to be reconfigured before a step, can list their plaintext
    ///   clients, or require client certificates.
    Tls,
}

/// A group of equal members.
#[derive(Clone, Debug)]
pub struct Group {
    /// Unique in the cluster.
    pub name: Name,
    /// Its members, in order.
    pub members: Vec<GroupMember>,
    /// Set when the members vote: a majority of them must be alive.
    pub quorum: Option<Quorum>,
    /// Ports on which the members of the group reach each other.
    pub peer_ports: Vec<PortName>,
    /// TLS-only ports. Probes and scrapes of these use HTTPS.
    pub tls_ports: Vec<PortName>,
    /// Each plaintext port and its TLS counterpart, while both are open. A client that may reach
    /// one may reach the other, so that clients in the neighbouring encryption state can connect.
    pub twin_ports: Vec<[PortName; 2]>,
    /// Ports that listen for datagrams (UDP) besides connections (TCP).
    pub udp_ports: Vec<PortName>,
    /// The secret that its HTTP clients have to send as the user name of basic authentication, with an empty password.
    pub token: Option<SecretName>,
    /// Ports on which its programs always listen, regardless of their configuration. Clients still connect to the ports
    /// of the members.
    pub container_ports: BTreeMap<PortName, Port>,
    /// True for a task, which runs to completion instead of serving.
    pub task: bool,
    /// True for a task that runs on a schedule instead of once.
    pub scheduled: bool,
    /// True when its members acknowledge a write only after fsync. A slow disk then makes a slow
    /// member.
    pub flushes: bool,
    /// How to check over the network that a member serves; `None` when no port answers.
    pub readiness: Option<Probe>,
    /// Name of its image in the inventory, when it differs from the component's image.
    pub image: Option<&'static str>,
    /// True when its members run directly on their hosts, outside any container.
    pub on_host: bool,
    /// True for per-host agents such as node-exporter: one per host, never moved to another.
    pub is_per_host: bool,
    /// How to give the group more members, for advice in findings.
    pub scale_out: ScaleOut,
    /// True when other members must address its members by a name with a dot in it, on every
    /// target. Some programs, such as Erlang, treat names without a dot differently. IP addresses
    /// have dots anyway; on `local`, members are otherwise addressed by a single word.
    pub full_names: bool,
}

/// How a group gets more members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScaleOut {
    /// Place it on more hosts.
    WithHosts,
    /// The author must describe it differently. The text is the advice: "use a `RedisCluster`".
    With(&'static str),
    /// It cannot: the group always has exactly one member. Findings then do not suggest more hosts.
    Never,
}

/// For members that vote: a majority of them must be alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// What the cluster loses without a majority, as text for a finding.
    pub of: &'static str,
}

/// A member as declared.
#[derive(Clone, Debug)]
pub struct GroupMember {
    /// Unique in the cluster: `redis-3`.
    pub name: Name,
    /// From 1.
    pub index: u32,
    /// The host on which it is placed.
    pub host: HostRef,
    /// The network on which it listens; `None` when neither the component nor the cluster names one.
    pub network: Option<NetworkRef>,
    /// Its ports.
    pub ports: Vec<GroupPort>,
    /// Its memory limit.
    pub memory: Size,
    /// Where the memory limit was set; the place of the component if it was not set.
    pub memory_origin: Origin,
    /// The member that this one replicates. The two must not share a host.
    pub replica_of: Option<Name>,
    /// Where its placement was written.
    pub origin: Origin,
}

/// A port as declared.
#[derive(Clone, Debug)]
pub struct GroupPort {
    /// Its name in the group.
    pub name: PortName,
    /// Its number, or the reason why a derived number is not valid.
    pub port: Result<Port, String>,
    /// Where it was set; the place of the component if it was not set.
    pub origin: Origin,
}

/// An endpoint that a component cannot work without, unless it is listed in [`Declaration::optional`].
#[derive(Clone, Debug)]
pub struct Need {
    /// The group that opens the connections.
    pub group: Name,
    /// What it connects to.
    pub endpoint: EndpointRef,
    /// Where the need was written.
    pub origin: Origin,
}

/// A component that proxies an endpoint that is reached by role. Clients of that endpoint connect
/// to the component instead.
#[derive(Clone, Debug)]
pub struct Front {
    /// The endpoint behind the component.
    pub endpoint: EndpointRef,
    /// The group that stands in front.
    pub group: Name,
    /// The port that serves the endpoint behind.
    pub port: PortName,
}

/// A secret that belongs to a component.
#[derive(Clone, Debug)]
pub struct SecretDeclaration {
    /// Its name, unique in the cluster.
    pub name: SecretName,
    /// What it is for.
    pub purpose: Words,
    /// Where the secret was declared.
    pub origin: Origin,
}

/// A condition for a component to serve: at least this many of these members are alive.
#[derive(Clone, Debug)]
pub struct Survival {
    /// The name of what is counted, for findings and the runbook: `a majority of etcd members`.
    pub what: Words,
    /// The members that are counted.
    pub of: Vec<Name>,
    /// How many of them must be alive.
    pub minimum: usize,
}

impl Survival {
    /// At least one of these members.
    pub fn any(what: impl Into<Words>, of: impl IntoIterator<Item = Name>) -> Self {
        Self {
            what: what.into(),
            of: of.into_iter().collect(),
            minimum: 1,
        }
    }

    /// More than half of these members.
    pub fn majority(what: impl Into<Words>, of: impl IntoIterator<Item = Name>) -> Self {
        let of: Vec<Name> = of.into_iter().collect();
        let minimum = of.len() / 2 + 1;
        Self {
            what: what.into(),
            of,
            minimum,
        }
    }
}

impl SecretDeclaration {
    /// A secret of a component, called `<component>-<suffix>`.
    pub fn new(meta: &Meta, suffix: &str, purpose: impl Into<Words>) -> Self {
        Self {
            name: meta.secret(suffix),
            purpose: purpose.into(),
            origin: meta.name.origin.clone(),
        }
    }
}

impl<'a> Site<'a> {
    /// The names that identify the cluster on shared machines and platforms.
    pub fn identity(&self) -> Identity<'a> {
        Identity {
            prefix: self.prefix,
            cluster: self.cluster,
        }
    }

    /// The network on which a component listens.
    pub fn network_of(&self, meta: &Meta) -> Option<NetworkRef> {
        let custom_network = meta.network.as_ref().map(|network| network.value);
        custom_network.or(self.network)
    }

    /// How far a component serves TLS: [`Encryption::Off`] for one that cannot.
    pub fn encryption(&self, component: &Name) -> Encryption {
        self.description
            .encryption_at(component)
            .unwrap_or(Encryption::Off)
    }

    /// Whether any component serves TLS with certificates from the cluster's CA.
    pub(crate) fn has_certificates(&self) -> bool {
        let mut all = self.components().into_iter();
        all.any(|component| self.encryption(name_of(component)).is_served())
    }

    /// The component that keeps backups of this one.
    pub(crate) fn backed_up_by(&self, component: &Name) -> Option<&'a Name> {
        let components = self.components().into_iter();
        let keeps = |other: &&dyn Component| other.backs_up().contains(&component);
        components.filter(keeps).map(name_of).next()
    }

    /// What happens to the data of a component; `None` if there is no such component, or if it says
    /// nothing.
    pub(crate) fn data_of(&self, component: &Name) -> Option<Data> {
        let mut components = self.components().into_iter();
        components
            .find(|other| name_of(*other) == component)?
            .data(self)
    }

    pub(crate) fn components(&self) -> Vec<&'a dyn Component> {
        let platform = self.platform.map(|target| target.platform);
        self.description.components_on(platform)
    }

    /// The service that the platform provides in place of this component, if the component is left out. Whatever needs
    /// the component must then use the platform's service.
    pub(crate) fn platform_provided(&self, component: &Name) -> Option<PlatformService> {
        let TargetView { cluster, platform } = self.platform?;
        let mut all = cluster.components.iter();
        let component = all.find(|other| &other.meta().name.value == component)?;
        cluster.delegated_to(platform, component.as_ref())
    }

    /// True when the platform provides this service itself.
    pub fn platform_provides(&self, service: PlatformService) -> bool {
        self.platform
            .is_some_and(|on| on.platform.platform_services().contains(&service))
    }

    /// False on a target for development, for a component that [differs there](Component::differs_in_development).
    pub(crate) fn is_production(&self) -> bool {
        self.platform.is_none_or(|on| on.platform.is_production())
    }

    /// Whether a provisioner creates the volumes on this target.
    pub(crate) fn has_storage_class(&self) -> bool {
        let provisions = self.platform.is_some_and(|on| on.platform.moves_members());
        provisions && self.description.storage_class.is_some()
    }

    /// The host behind a handle; `None` when the handle belongs to another site.
    pub fn host(&self, host: HostRef) -> Option<&'a Host> {
        self.inventory.host(host)
    }
}

/// Places one member on each host of a component, all with the same ports. This is the right placement for most
/// products.
///
/// Members are named `<component>-<n>`. If that name is too long, the member gets the component's name and a check
/// reports it.
pub fn place(
    meta: &Meta,
    site: &Site<'_>,
    memory: Size,
    ports: &[(PortName, Port, Origin)],
) -> Vec<GroupMember> {
    let hosts = meta.hosts().iter().copied();
    place_on(meta, site, &meta.name.value, hosts, memory, ports)
}

/// Places one member of a second group on each of the given hosts, such as an exporter beside each member that it
/// queries. The memory limit that the author sets on the component does not apply to these members.
///
/// Members are named `<group>-<n>`, as in [`place`].
pub fn place_sidecars(
    meta: &Meta,
    site: &Site<'_>,
    group: &Name,
    hosts: impl IntoIterator<Item = HostRef>,
    memory: Size,
    ports: &[(PortName, Port, Origin)],
) -> Vec<GroupMember> {
    let mut members = place_on(meta, site, group, hosts, memory, ports);
    for member in &mut members {
        (member.memory, member.memory_origin) = (memory, meta.name.origin.clone());
    }
    members
}

/// Places one member on each of the given hosts and names it after its host. The member keeps its name, and so its
/// data, when other hosts are added or removed.
///
/// Members are named `<group>-<host>`, or `<group>-<n>` if that name is too long.
pub fn place_by_host(
    meta: &Meta,
    site: &Site<'_>,
    group: &Name,
    hosts: impl IntoIterator<Item = HostRef>,
    memory: Size,
    ports: &[(PortName, Port, Origin)],
) -> Vec<GroupMember> {
    let mut members = place_on(meta, site, group, hosts, memory, ports);
    for member in &mut members {
        if let Ok(name) = format!("{group}-{}", member.host.name()).parse() {
            member.name = name;
        }
    }
    members
}

/// Like [`place`], for a group with another name and on the given hosts.
pub(crate) fn place_on(
    meta: &Meta,
    site: &Site<'_>,
    stem: &Name,
    hosts: impl IntoIterator<Item = HostRef>,
    memory: Size,
    ports: &[(PortName, Port, Origin)],
) -> Vec<GroupMember> {
    let placed = meta.blame(meta.on.as_ref());
    let memory_origin = meta.blame(meta.memory.as_ref());
    (1..)
        .zip(hosts)
        .map(|(index, host)| GroupMember {
            name: stem.indexed(index).unwrap_or_else(|_| stem.clone()),
            index,
            host,
            network: site.network_of(meta),
            ports: ports
                .iter()
                .map(|(name, port, origin)| GroupPort {
                    name: name.clone(),
                    port: Ok(*port),
                    origin: origin.clone(),
                })
                .collect(),
            memory: meta.memory_or(memory),
            memory_origin: memory_origin.clone(),
            replica_of: None,
            origin: placed.clone(),
        })
        .collect()
}

/// Places the single run of a task on the component's first host.
pub fn place_task(meta: &Meta, site: &Site<'_>, task: &Name) -> Vec<GroupMember> {
    let first = meta.hosts().iter().copied().take(1);
    let mut members = place_sidecars(meta, site, task, first, TASK_MEMORY, &[]);
    for member in &mut members {
        member.name = task.clone();
    }
    members
}

/// Memory limit of a task, which needs room for a shell and a client.
pub(crate) const TASK_MEMORY: Size = Size::mib(64);

impl Group {
    /// A group whose members serve, do not vote and do not know each other. Set anything else with
    /// `Group { quorum: …, ..Group::new(…) }`.
    pub fn new(name: Name, members: Vec<GroupMember>) -> Self {
        Self {
            name,
            members,
            quorum: None,
            peer_ports: Vec::new(),
            tls_ports: Vec::new(),
            twin_ports: Vec::new(),
            udp_ports: Vec::new(),
            token: None,
            container_ports: BTreeMap::new(),
            task: false,
            scheduled: false,
            flushes: false,
            readiness: None,
            image: None,
            on_host: false,
            is_per_host: false,
            full_names: false,
            scale_out: ScaleOut::WithHosts,
        }
    }

    /// Names of all members.
    pub fn member_names(&self) -> impl Iterator<Item = Name> {
        self.members.iter().map(|member| member.name.clone())
    }

    /// The hosts that run at least one member.
    pub fn hosts(&self) -> BTreeSet<HostRef> {
        self.members.iter().map(|member| member.host).collect()
    }
}

impl Declaration {
    /// The endpoint with this name.
    pub fn endpoint(&self, name: &str) -> Option<&Endpoint> {
        self.endpoints.iter().find(|endpoint| endpoint.name == name)
    }

    /// The needs without which the component fails: all except the optional ones.
    pub(crate) fn required_needs(&self) -> impl Iterator<Item = &Need> {
        let needs = self.needs.iter();
        needs.filter(|need| !self.optional.contains(&need.endpoint))
    }

    /// The rules in all rule files that the team wrote.
    pub(crate) fn custom_rules(&self) -> impl Iterator<Item = &CustomRule> {
        let rules = self.custom_rules.iter().flat_map(CustomRules::rules);
        rules.map(|(_, rule)| rule)
    }

    /// The group with this name.
    pub fn group(&self, name: &Name) -> Option<&Group> {
        self.groups.iter().find(|group| &group.name == name)
    }
}
