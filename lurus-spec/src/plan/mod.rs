//! The plan: which programs run on which hosts, independent of any target's file format.
//!
//! In: the workloads that components produce. Out: a [`Plan`] that a target renders. It knows no product: a workload is
//! a program with files, ports and volumes. It knows no target: an address is a symbol, or comes from the target.
//!
//! # What a plan means
//!
//! A **workload** is a group of equal **members**: each member has the same image, command, environment and files.
//! Every value that differs between members is a [`Symbol`], which the target fills. So a target can write one object
//! for the whole group, or one file per member.
//!
//! A member runs on exactly one host and listens on exactly one network of that host. On a host, each combination of
//! address and port belongs to one member.
//!
//! Some programs listen on a fixed port that no setting can change. Where members normally share the network of their
//! host, such a program runs **inside** its own network. Others connect to the member's port, which forwards to the
//! program's port.
//!
//! A member **of its host** reports on that host, for example how full its disks are. It stays on its host and on the
//! host's own network, even where other members can move. When the host is lost, it is not moved elsewhere.
//!
//! The kind of a workload says when it runs. A [`Kind::Service`] runs until it is stopped, and
//! restarts when it crashes or the host boots. A [`Kind::Task`] runs to completion and is retried
//! when it fails; running it again at any time gives the same result. A [`Kind::Scheduled`] runs to
//! completion at the times of its [`Schedule`], not when it is added, changed or restarted. It runs
//! only once at a time in the whole cluster. Missed runs are caught up. Failed runs are not
//! retried, because it is unknown how far they got.
//!
//! No member waits for another long-running workload: each retries automatically, so hosts may boot
//! in any order. `needs` sets the order in the runbook and of rollouts; it is not a start
//! condition.
//!
//! A **file** belongs to one directory, which is mounted read-only as a whole at one path. Each file, command, variable
//! and volume states the cost of changing it ([`Cost`]). Commands, variables and mounts are part of the container, so
//! changing them costs at least [`Cost::Recreate`].
//!
//! A **volume** is identified by its name. Only [`Workload::volume`] derives that name, from the cluster, the member
//! and the volume name, so a rename is always visible.
//!
//! A **flow** allows members of one workload to open connections to a port of another. Firewalls, network policies and
//! access lists are generated from flows alone: connections without a flow are not allowed.
//!
//! Members have no kernel capabilities and cannot gain privileges, unless their [`Container`] says so.
//! Settings of the member's network, in [`Workload::kernel`], can allow more: to listen on port 443, a program needs a
//! network in which that port is not privileged, not a capability.
//!
//! A **host service** is a program that runs on the host itself, outside every container, such as the one that moves an
//! address between hosts. Targets that do not set up their hosts have no host services.
//!
//! **Unmet** settings are those that the target does not support. Each is a finding, unless the description accepts it.
//!
//! **Provided** files come from the operator, such as certificates with their keys. The plan contains their names,
//! never their content.
//!
//! Members that use **TLS** among themselves get the cluster's CA certificate, and servers also get
//! their own certificate and key. These are provided files too, but `cargo xtask secrets` creates
//! them.
//!
//! A **secret** appears only in variables, never in a generated file or a command. Files that need a secret refer to its
//! variable.

pub(crate) mod ambiguous_paths;
pub mod automation;
mod body;
pub mod client_access;
mod client_probe;
pub mod condition;
mod console;
mod container;
mod contract;
pub mod cost;
pub mod data_secrets;
mod delegated;
mod details;
mod draining;
mod drift_check;
mod edge;
pub mod expected;
mod fallback_proxies;
mod flow;
pub(crate) mod forwarding;
mod gate;
mod host_service;
mod http;
mod index;
pub mod internal;
mod login;
mod member;
pub mod member_list;
mod migration;
mod operation;
mod order;
mod platform;
mod platform_service;
mod provided_files;
pub mod recovery_server;
pub mod removal_guard;
mod resizing;
mod role;
mod rotation;
pub(crate) mod runbook;
pub(crate) mod runbook_line;
mod schedule;
mod scrape;
mod stored_peers;
pub mod temporary_login;
mod text;
mod tls;
mod unsupported;
mod workload;

use std::collections::{BTreeMap, BTreeSet};

use self::automation::Automation;
use self::client_access::{ClientRoute, UnreachableStore};
use self::condition::Condition;
use self::data_secrets::DataSecrets;
use self::temporary_login::TemporaryLogin;
use crate::guarantees::Fact;
use crate::literal::{Cidr, DomainName, HostName, Literal, Name, SecretName, Size};
use crate::localization::Words;
use crate::model::{
    Encryption, Identity, Inventory, KeyFormat, Prefix, RegistryLogin, SettingRecord,
};
use crate::report::Origin;
use crate::yaml::Node;

pub use body::{Body, Tree};
pub(crate) use client_probe::ClientProbe;
pub use console::Console;
pub use container::*;
pub use contract::{JoinMethod, Membership, MembershipContract, Transfer};
pub use cost::{Cost, KeyCost, Steps};
pub(crate) use delegated::PlatformDelegation;
pub use details::Details;
pub use draining::Draining;
pub use drift_check::DriftCheck;
pub use edge::{Access, Destination, Edge, Route, ServedName};
pub(crate) use fallback_proxies::FallbackProxies;
pub use flow::{Egress, EgressNetwork, ExternalClients, ExternalServer, Flow, Ingress};
pub use gate::{Gate, GatedStep};
pub use host_service::{FloatingIp, HostFile, HostService, KernelSetting};
pub use http::SiteRoute;
pub(crate) use http::{Acme, DeniedPath, ServedDetails};
pub use index::Index;
pub use internal::Issuer;
pub(crate) use internal::{DerivedValue, WorkloadInternals};
pub use member::{Member, MemberPort};
pub(crate) use migration::order_after_migrations;
pub use migration::{Migration, MigrationGuard};
pub use operation::{Instruction, MemberAction, Procedure, ProcedureKind};
pub use order::StartStep;
pub(crate) use order::{order, order_after_volume_owners};
pub use platform::Platform;
pub use platform_service::PlatformService;
pub use provided_files::{Content, ProvidedFiles};
pub use resizing::{MemberSteps, ResizeLimit, Resizing};
pub use role::{Election, Elections, Role, RoleHolder};
pub use rotation::{Rotation, RotationStep};
pub(crate) use runbook::quote_for_runbook;
pub use runbook::runbook;
pub use schedule::{CronField, Schedule, TaskRuns};
pub(crate) use schedule::{EXIT_STATUS_SERIES, task_metrics_dir};
pub(crate) use schedule::{UTC, similar_time_zone, time_zones};
pub use scrape::{Scrape, ScrapeSubject};
pub use stored_peers::StoredPeers;
pub use text::{Piece, PortName, SecretEncoding, Symbol, SymbolSubject, Text};
pub(crate) use text::{has_token_characters, tree_placeholders};
pub use tls::{EncryptionState, Handshake, MemberCommand, OutputLookup, ServerCertificate, Tls};
pub use unsupported::{OptionUse, Unsupported};
pub use workload::{
    Ask, Build, ConfigDir, ConfigFile, CpuFeatures, Health, HostDir, HostPath, Kind, Probe,
    Resources, SharedVolume, Stop, Volume, Workload,
};
pub(crate) use workload::{MAX_LOG_FILE_SIZE, MAX_LOG_FILES, MAX_OPEN_FILES};

/// Everything that a target needs to write a cluster's files.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The cluster's name on its hosts. All names there begin with it, and its data is found by it.
    pub cluster: Name,
    /// The cluster's name in the repository: the name of its folder, also used in commands.
    pub folder: Name,
    /// The prefix of the name on hosts, where other names exist too.
    pub prefix: Prefix,
    /// Networks and hosts.
    pub inventory: Inventory,
    /// The size of each host's journal, if members log to it.
    pub journal_size: Option<Size>,
    /// The storage class from which a platform takes volumes, if the description names one.
    pub storage_class: Option<Name>,
    pub(crate) delegated: PlatformDelegation,
    pub(crate) fallback_proxies: FallbackProxies,
    /// The network from which each member gets its own address; `None` if members use the addresses of their hosts.
    /// With own addresses, ports of different members never conflict.
    pub member_network: Option<Cidr>,
    /// Whether members listen at the addresses of their hosts, so that two of one host cannot have one port.
    pub shares_addresses: bool,
    /// The endpoints with metrics, by job.
    pub scrapes: Vec<Scrape>,
    /// Where external metrics collectors connect from, by the platform's name for it; `None` if there are no such
    /// collectors.
    pub collectors: Option<Name>,
    /// Workloads, sorted by name.
    pub workloads: Vec<Workload>,
    /// The declaration of each group. Each workload matches the declaration of its group.
    pub declared_groups: BTreeMap<Name, DeclaredGroup>,
    /// Programs of the hosts themselves, sorted by the names of their members.
    pub host_services: Vec<HostService>,
    /// Addresses that move between hosts, sorted. They are listed even if the platform moves them.
    pub floating_ips: Vec<FloatingIp>,
    /// Connections between workloads, sorted.
    pub flows: Vec<Flow>,
    /// Connections from outside the cluster, sorted.
    pub ingress: Vec<Ingress>,
    /// Networks from which operators reach hosts and published ports, sorted; empty if unknown.
    pub operators: Vec<Cidr>,
    /// Routes that the target serves to users in place of omitted components, sorted by component.
    pub edges: Vec<Edge>,
    /// Connections to addresses outside the cluster, sorted.
    pub egress: Vec<Egress>,
    /// Connections to the outside for which only the destination network is known.
    pub egress_networks: Vec<EgressNetwork>,
    /// Secrets, sorted by name.
    pub secrets: Vec<Secret>,
    /// Logins to private registries. Their passwords are among the secrets.
    pub registry_logins: Vec<RegistryLogin>,
    /// The settings of each component, for `diff` and the runbook.
    pub settings: BTreeMap<Name, Vec<SettingRecord>>,
    /// Settings that the target does not support, and components that the description omits there, sorted by the
    /// missing feature.
    pub unsupported: Vec<Unsupported>,
    /// How programs outside the cluster reach it, one entry per offered protocol of a component.
    pub client_access: Vec<ClientAccess>,
    /// The components whose connections are also written as files, for programs outside the cluster.
    pub connection_files: BTreeSet<Name>,
    /// Every component in start and change order: dependencies first.
    pub order: Vec<StartStep>,
    /// For each application and each proxy between applications, the components without which its requests fail.
    pub calls: BTreeMap<Name, BTreeSet<Name>>,
    /// The routes of each domain name.
    pub site_routes: BTreeMap<DomainName, Vec<SiteRoute>>,
    /// The operating procedures of each component, with the addresses of this plan.
    pub operations: BTreeMap<Name, Vec<Procedure>>,
    /// How to detect drift in each running component.
    pub drift_checks: BTreeMap<Name, Vec<DriftCheck>>,
    /// The components whose own metrics have [`DriftCheck::SERIES`], so that their hosts need not ask them.
    pub drift_exporters: BTreeSet<Name>,
    /// How secrets of a running cluster are rotated. Whatever reads a secret that is not here is
    /// recreated with the new one.
    pub rotations: BTreeMap<SecretName, Rotation>,
    /// How far each component that can serve TLS does so.
    pub encryption_states: BTreeMap<Name, EncryptionState>,
    /// Components that are not deployed because the platform provides their function.
    pub platform_provided: BTreeMap<Name, PlatformService>,
    /// What each component needs in order to serve.
    pub survival_conditions: Vec<Condition>,
    /// The secrets that operators have to keep outside the cluster.
    pub data_secrets: DataSecrets,
    /// The login that clients can use while a password is rotated.
    pub temporary_logins: BTreeMap<SecretName, TemporaryLogin>,
    /// The stores to which no client can connect.
    pub unreachable_stores: Vec<UnreachableStore>,
    /// By the names of the components.
    pub(crate) automations: BTreeMap<Name, Vec<Automation>>,
    /// What hosts try every 30 seconds, and when `status` asks.
    pub(crate) probes: Vec<ClientProbe>,
    /// By the names of the edges.
    pub(crate) served_details: BTreeMap<DomainName, ServedDetails>,
    /// The guarantees that only their components know.
    pub(crate) facts: Vec<Fact>,
    pub(crate) client_routes: Vec<ClientRoute>,
    /// The component, the option and the value of each setting on which data depends, defaults included.
    pub(crate) data_settings: Vec<(Name, &'static str, String)>,
    /// The names that [`Details::workload_mut`] got, and that no workload has.
    pub(crate) unknown_workloads: BTreeMap<Name, Origin>,
}

impl Plan {
    /// The procedures that commands run, each with its component.
    pub fn automations(&self) -> impl Iterator<Item = (&Name, &Automation)> {
        let all = self.automations.iter();
        all.flat_map(|(component, component_items)| {
            component_items.iter().map(move |one| (component, one))
        })
    }

    /// Whether the cluster obtains the certificate with this name itself.
    pub fn is_issued(&self, certificate: &str) -> bool {
        let issuers = self
            .workloads
            .iter()
            .flat_map(|workload| &workload.internal.issuer);
        let mut issued = issuers.flat_map(|issuer| &issuer.certificates);
        issued.any(|name| name.as_str() == certificate)
    }

    /// The names that identify the cluster.
    pub fn identity(&self) -> Identity<'_> {
        Identity {
            prefix: &self.prefix,
            cluster: &self.cluster,
        }
    }

    /// The workload of this name.
    pub fn workload(&self, name: &Name) -> Option<&Workload> {
        self.workloads
            .iter()
            .find(|workload| &workload.name == name)
    }

    /// The ports on which the members of a workload also listen at the public addresses of their hosts.
    pub(crate) fn public_ports(&self, workload: &Workload) -> BTreeSet<&PortName> {
        let files = workload.all_config().flat_map(|dir| &dir.files);
        let mut symbols = files.flat_map(|file| file.body.placeholders());
        let openings = self
            .ingress
            .iter()
            .filter(|opening| opening.group == workload.name);
        let open = openings.filter(|opening| {
            opening.from == ExternalClients::Anyone || workload.published.contains(&opening.port)
        });
        let mut ports: BTreeSet<&PortName> = open.map(|opening| &opening.port).collect();
        if !ports.is_empty()
            && !workload.binds_all_addresses
            && !symbols.any(|symbol| matches!(symbol, Symbol::IfPublic(..)))
        {
            ports.clear();
        }
        ports
    }

    /// How far a component serves TLS.
    pub fn encryption(&self, component: &Name) -> Encryption {
        let encrypted = self.encryption_states.get(component);
        encrypted.map_or(Encryption::Off, |encrypted| encrypted.state)
    }

    /// Every member, with its workload.
    pub fn members(&self) -> impl Iterator<Item = (&Workload, &Member)> {
        self.workloads.iter().flat_map(|workload| {
            let members = workload.members.iter();
            members.map(move |member| (workload, member))
        })
    }

    /// The workload and member of this member name.
    pub fn member(&self, name: &Name) -> Option<(&Workload, &Member)> {
        self.members().find(|(_, member)| &member.name == name)
    }

    /// The member on the same host that owns a volume, with its workload.
    pub fn owner(&self, member: &Member, shared: &SharedVolume) -> Option<(&Workload, &Member)> {
        let workload = self.workload(&shared.group)?;
        let mut members = workload.members.iter();
        let owner = members.find(|owner| owner.host == member.host)?;
        Some((workload, owner))
    }

    /// The name of a volume that a member shares with its owner; `None` if no member on the host has it.
    pub(crate) fn shared_volume(&self, member: &Member, shared: &SharedVolume) -> Option<String> {
        let (workload, owner) = self.owner(member, shared)?;
        let mut volumes = workload.volumes.iter();
        let volume = volumes.find(|volume| volume.name == shared.name)?;
        Some(Workload::volume(owner, volume))
    }

    /// The members of a component's workloads on each host that has any, in the order of the plan.
    pub fn members_by_host(&self, component: &Name) -> Vec<(&HostName, Vec<&Member>)> {
        let workloads = self.workloads.iter();
        let workloads = workloads.filter(|workload| &workload.component == component);
        let mut placed: Vec<(&HostName, Vec<&Member>)> = Vec::new();
        let mut positions = BTreeMap::new();
        for member in workloads.flat_map(|workload| &workload.members) {
            let position = *positions.entry(&member.host).or_insert(placed.len());
            match placed.get_mut(position) {
                Some((_, members)) => members.push(member),
                None => placed.push((&member.host, vec![member])),
            }
        }
        placed
    }
}

/// A group as its component declared it. The checks of the description use this.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredGroup {
    /// The component.
    pub component: Name,
    /// Members with the host and the memory limit of each, by name.
    pub members: BTreeMap<Name, (HostName, Size)>,
    /// How many members, in any combination, may be down at once while the component still serves.
    pub tolerated_failures: usize,
    /// Where its component was described.
    pub origin: Origin,
}

/// A secret by name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Secret {
    /// Its name.
    pub name: SecretName,
    /// Its purpose.
    pub purpose: Words,
    /// Where to get the value, if a third party such as a mail provider issues it. Such a value may be any line of text
    /// and cannot be generated. `None` if any random value will do.
    pub given: Option<Words>,
    /// The form that its value must have; `None` if any will do.
    pub form: Option<KeyFormat>,
    /// True if data stores the value at the first start, and keeps it when the secret changes.
    pub is_stored_in_data: bool,
    /// The component that declares it, or the cluster.
    pub owner: Name,
    /// Where it was declared.
    pub origin: Origin,
}

/// How programs outside the cluster reach a component.
#[derive(Clone, Debug)]
pub struct ClientAccess {
    /// The component that offers it.
    pub component: Name,
    /// The protocol, as its standard names it: `postgresql`, `redis-cluster`.
    pub protocol: &'static str,
    /// Addresses, names and secrets' variables; strings may carry tokens.
    pub entry: Node,
}

/// Each of these things once, in order.
pub(crate) fn sorted_unique<T: Ord>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    BTreeSet::from_iter(items).into_iter().collect()
}

/// Those of `wanted` that are not among `present`.
///
/// Lists of members and hosts mostly have the order of the inventory, and then one pass shows that none is missing, without sorting.
pub(crate) fn missing_from<T: Ord>(
    wanted: impl Iterator<Item = T> + Clone,
    present: impl Iterator<Item = T> + Clone,
) -> BTreeSet<T> {
    let (mut each, mut rest) = (wanted.clone(), present.clone());
    if each.all(|one| rest.any(|other| other == one)) {
        return BTreeSet::new();
    }
    let present: BTreeSet<T> = present.collect();
    wanted.filter(|one| !present.contains(one)).collect()
}

/// Parses a literal in a component's code into the type that the plan needs.
///
/// # Panics
/// If the text does not parse. That is a bug of the component, found by the first test that lowers it.
#[track_caller]
pub fn checked<T: Literal>(text: &str) -> T {
    text.parse().unwrap_or_else(|error| panic!("{error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_missing_does_not_depend_on_order_or_repetition() {
        for (wanted, present, expected) in [
            ("ac", "abc", ""),
            ("ca", "abc", ""),
            ("aa", "a", ""),
            ("abd", "abc", "d"),
            ("dbca", "bc", "ad"),
        ] {
            let found = missing_from(wanted.chars(), present.chars());
            assert_eq!(String::from_iter(found), expected, "{wanted} of {present}");
        }
    }
}
