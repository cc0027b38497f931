//! The interface of a component: one product in the cluster, such as Redis or NATS.
//!
//! The author's settings come in. The component first returns a [`Declaration`]; once the declarations of all
//! components can be read, it returns workloads for the plan. A component knows other components only through their
//! references and declarations, and it knows no target.
//!
//! # Adding a component
//!
//! 1. A folder in `product/` (or a module of your own `spec/`) with `mod.rs` (the struct with `#[derive(Component)]`, its
//!    docs, `declare`), `check.rs` (its rules), `lower.rs`, one `*.hbs` per line format, and `tests.rs`.
//! 2. For a built-in component, a line in [`BUILT_IN`](crate::product::BUILT_IN).
//! 3. Use it in `spec/`, then run `cargo xtask gen`.

mod changed_default;
mod cluster;
mod data;
mod declarations;
mod declare;
pub(crate) mod discarded;
mod edge;
mod endpoint;
mod entry_point;
mod external;
mod failover_time;
mod http;
mod leftover;
mod lowering;
mod path_pattern;
mod pinned_members;
pub mod pushed_images;
mod recovery_objectives;
mod rule;
mod value;
mod view;

pub mod monitoring;

use std::any::Any;
use std::fmt;

use crate::literal::Name;
use crate::localization::Words;
use crate::model::{ChangeCosts, Inventory, Refused, Settings, Upgrade};
use crate::plan::{
    ClientAccess, Details, DriftCheck, EncryptionState, HostService, PlatformService, Procedure,
    Rotation, Workload,
};

pub use changed_default::ChangedDefault;
pub use cluster::Cluster;
pub use data::{Copied, Copier, Data, Files, Means, WalArchiveGroup};
pub use declarations::Declarations;
pub(crate) use declare::TASK_MEMORY;
pub use declare::{
    Declaration, Front, Group, GroupMember, GroupPort, Need, Quorum, ScaleOut, SecretDeclaration,
    Site, Speaks, Survival, place, place_by_host, place_sidecars, place_task,
};
pub(crate) use declare::{TargetView, place_on};
pub use edge::{Edge, EdgeOptions, ServedName};
pub use endpoint::{
    Account, Endpoint, EndpointRef, ForwardedRoute, Login, Privilege, Reach, ServedBy, Transport,
};
pub(crate) use entry_point::{EntryPoint, ProxyChoice, entry_points};
pub use external::{OutboundConnection, Whereabouts};
pub(crate) use failover_time::{FailoverTime, Promotion, format_seconds};
pub use http::Http;
pub(crate) use http::{HttpRoute, HttpSite};
pub use leftover::Leftover;
pub(crate) use leftover::NamedValue;
pub(crate) use lowering::{Client, image_of, is_at_least_version};
pub use lowering::{Lowering, Peer, ResolvedEndpoint};
pub(crate) use path_pattern::PathPattern;
pub use path_pattern::RoutePattern;
pub use recovery_objectives::Promise;
pub use rule::{Check, Rule};
pub(crate) use rule::{backticked, did_you_mean, label_origins};
pub(crate) use value::{FreeText, TextLocation, optional_endpoints};
pub use value::{IntoValue, Own, Part, Value};
pub use view::{Checked, View};
pub(crate) use view::{declaration_of, name_of};

/// A part of a cluster: one product, its members and the endpoints that it offers. It is `Sync` because targets are
/// compiled in parallel and all of them read it.
///
/// Only [`declare`](Component::declare) and [`lower`](Component::lower) are required. The compiler calls `speaks`, `collects` and
/// `backs_up` of all components first, and then `declare`. It checks the description. For each target, it then calls the methods that
/// take a [`Lowering`], and checks the plan.
pub trait Component: Settings + Any + fmt::Debug + Sync {
    /// Returns the members, endpoints and needs of the component. It sees the inventory and its own settings, but not
    /// other components.
    ///
    /// It is called again for each target whose platform it asks about.
    fn declare(&self, site: &Site<'_>) -> Declaration;

    /// The rules of this component. The compiler knows those of the built-in ones.
    fn rules(&self) -> &'static [Rule] {
        &[]
    }

    /// The largest version step allowed for each of its images, where other versions cannot read the data on disk.
    ///
    /// `diff` and `gen` read it when a pin changes. Without it, any other version costs only a new container.
    fn upgrades(&self) -> &'static [Upgrade] {
        &[]
    }

    /// Computes what a change of one of its settings costs, where that depends on the old and the
    /// new value, or on the pinned images.
    ///
    /// `diff` and `gen` call it when the option changes. Without it, the `cost` of the option applies.
    fn change_costs(&self, _inventory: &Inventory) -> ChangeCosts {
        |_, _, _| None
    }

    /// The options whose defaults a release of Lurus has changed, as far as that changes what this component does.
    ///
    /// `diff` shows each one that the description does not set, if the cluster's files are older than the change.
    fn changed_defaults(&self, _cluster: &Cluster) -> Vec<ChangedDefault> {
        Vec::new()
    }

    /// What its programs keep when an option no longer names it, such as streams and users, for `cargo xtask diff`.
    fn leftovers(&self) -> &'static [Leftover] {
        &[]
    }

    /// True if it reads [`Site::is_production`]. It is then declared again for each target that is for development.
    fn differs_in_development(&self) -> bool {
        false
    }

    /// True for a component that collects metrics from others. Without any such component, no exporters run.
    fn collects_metrics(&self) -> bool {
        false
    }

    /// True when its metrics include the results that tasks write to files on their hosts, in
    /// [`task_metrics_dir`](crate::plan::task_metrics_dir).
    fn exports_task_metrics(&self) -> bool {
        false
    }

    /// The service that this component provides, if some platforms provide it themselves. On those platforms the
    /// component is left out, unless [`Cluster::keep`](crate::component::Cluster::keep) keeps it.
    fn platform_service(&self) -> Option<PlatformService> {
        None
    }

    /// The TLS support of its programs.
    ///
    /// A client declares nothing: from `Encryption::Accepted` on, each [`Value`] has the address, the scheme and the options for TLS,
    /// and the members find the CA certificate at [`Tls::AUTHORITY`](crate::plan::Tls::AUTHORITY). They restart when that file is
    /// replaced, unless [`Workload::tls`] is [`Tls::client`](crate::plan::Tls::client) with a lower cost. For a configuration file,
    /// [`Lowering::transport`] tells whether a connection uses TLS.
    ///
    /// [`Speaks::Tls`] lists what a server has to do.
    fn speaks(&self) -> Speaks {
        Speaks::TlsAsClient
    }

    /// True for a store without passwords, to which anybody can write unless it requires TLS. It then requires TLS whatever
    /// [`Cluster::encryption`] says.
    fn is_open_without_tls(&self) -> bool {
        false
    }

    /// The store whose writers control this component, because it runs commands that it finds there. Such a store may not be open.
    fn control_store(&self) -> Option<&Name> {
        None
    }

    /// Texts that setters rejected because they do not parse: those of the component itself, and those of values that
    /// have their own setters.
    ///
    /// The default is enough unless the value of an option has setters of its own, and is not among [`values`](Component::values).
    fn refused(&self) -> Vec<&Refused> {
        let value_refusals = self.values().into_iter().flat_map(Value::refused);
        self.meta().refused.iter().chain(value_refusals).collect()
    }

    /// The values that the author gave this component. The checks verify that everything they ask
    /// for by name exists. An endpoint that only [optional](Value::optional) values refer to may
    /// fail without stopping the component.
    ///
    /// If a value is missing here, nothing checks that its database exists, and text that it has rejected is not reported.
    fn values(&self) -> Vec<&Value> {
        Vec::new()
    }

    /// What happens to its data when its volumes are lost; `None` if it has no volumes, or if it
    /// does not say: its volumes then cannot be backed up, and need `.may_be_lost("why")`.
    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        None
    }

    /// What can be restored selectively, such as `streams`, if its backup program also accepts
    /// `restore PATTERN`, which restores missing items that match into a live store. `None` if only
    /// a full restore is possible.
    fn partial_restore_unit(&self) -> Option<Words> {
        None
    }

    /// If it is the proxy of this component: how long it takes to close the connections to a silent member.
    #[doc(hidden)]
    fn proxy_delay(&self, _component: &Name) -> Option<crate::literal::Duration> {
        None
    }

    /// The components whose data it backs up.
    fn backs_up(&self) -> Vec<&Name> {
        Vec::new()
    }

    /// The RPO and RTO that it achieves for one of the components that it [backs
    /// up](Component::backs_up). [`Promise`] says how to compute both. `None` if it does not back
    /// up this component.
    ///
    /// The claim [`Cluster::recovers`](crate::component::Cluster::recovers) is checked against it.
    fn recovery_objectives(&self, _site: &Site<'_>, _store: &Name) -> Option<Promise> {
        None
    }

    /// The same for a restore from its off-site copy, if it has one besides the backups on its hosts. Recovery claims are checked against
    /// this if one failure can take both the data and those hosts. Stores are still configured by [`Component::recovery_objectives`].
    fn offsite_objectives(&self, _site: &Site<'_>, _store: &Name) -> Option<Promise> {
        None
    }

    /// True if its description claims that the backups survive an intruder on the hosts. Recovery claims are then always checked against
    /// [`Component::offsite_objectives`].
    fn claims_intrusion_survival(&self) -> bool {
        false
    }

    /// Sets of its groups of which only one works at a time on a host, while the others wait for a lock in at most 32 MiB each.
    /// The host needs memory for only the largest limit of each set.
    fn exclusive_groups(&self, _site: &Site<'_>) -> Vec<Vec<Name>> {
        Vec::new()
    }

    /// Only for built-in components: the routes of a proxy, or the probes of an application.
    fn http_role(&self) -> Http {
        Http::default()
    }

    /// The workloads to run. Called only after every check of the description has passed.
    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload>;

    /// Adds guarantees and automated procedures to the plan, and changes its workloads. It runs after the [`lower`](Component::lower) of
    /// all components.
    fn lower_details(&self, _lowering: &Lowering<'_>, _details: &mut Details) {}

    /// The services that run directly on the hosts.
    fn host_services(&self, _lowering: &Lowering<'_>) -> Vec<HostService> {
        Vec::new()
    }

    /// How programs outside the cluster connect to it, for `clients.json`.
    fn client_access(&self, _lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        Vec::new()
    }

    /// What operators do with it while it runs: the runbook chapters about health checks, failures,
    /// switchover and failback, in both languages.
    ///
    /// Write them for someone on call at night who has never read them before:
    ///
    /// - A [`ProcedureKind::Check`] for the whole component, and a [`ProcedureKind::Failure`] for each kind of member or
    ///   role whose loss is felt differently, volumes included. Where a role can be moved, a
    ///   [`ProcedureKind::Switchover`]; where a failure leaves roles on the wrong hosts, a [`ProcedureKind::FailBack`].
    /// - `explains` says what happens automatically, how long that takes with the settings of this cluster, and what is
    ///   lost meanwhile. Take numbers from the settings, never from memory.
    /// - Commands name members and addresses of this cluster, from [`Lowering::members`] and [`Lowering::peers`], so that
    ///   they can be pasted. Run each command on the real program first; `expect` is the output that it printed. Write values
    ///   that only a running cluster knows as a word in capitals.
    /// - Describe one member of each kind, so that a cluster of a thousand hosts does not get a
    ///   longer runbook.
    ///
    /// [`ProcedureKind::Check`]: crate::plan::ProcedureKind::Check
    /// [`ProcedureKind::Failure`]: crate::plan::ProcedureKind::Failure
    /// [`ProcedureKind::Switchover`]: crate::plan::ProcedureKind::Switchover
    /// [`ProcedureKind::FailBack`]: crate::plan::ProcedureKind::FailBack
    fn operations(&self, _lowering: &Lowering<'_>) -> Vec<Procedure> {
        Vec::new()
    }

    /// How to detect drift, for `cargo xtask status`: whatever people can change by hand while it
    /// runs, such as roles, streams and settings. Files, images and containers are compared without
    /// its help.
    fn drift_checks(&self, _lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        Vec::new()
    }

    /// What it takes to reach its state of encryption while it runs, for a component that [speaks](Component::speaks)
    /// [`Speaks::Tls`]. [`EncryptionState::state`] is filled in afterwards.
    ///
    /// With the default, each step is only a rolling restart, and plaintext clients are not detected.
    fn encryption_steps(&self, _lowering: &Lowering<'_>) -> EncryptionState {
        EncryptionState::default()
    }

    /// How its secrets are rotated while it runs, for `cargo xtask secrets rotate`. For a secret
    /// that is not listed, every member that reads it is recreated: first those of this component,
    /// then all others.
    fn rotations(&self, _lowering: &Lowering<'_>) -> Vec<Rotation> {
        Vec::new()
    }
}

/// Generates the code that every component needs. A component is a struct with this derive and an `impl Component`.
///
/// ```
/// use lurus_spec::component::Component;
/// use lurus_spec::literal::{DomainName, Name, Port, Size};
/// use lurus_spec::model::{Described, HostRef, Meta, Setting, Settings};
/// use lurus_spec::report::Origin;
///
/// /// Memcached servers that know nothing of each other.
/// #[derive(Component, Clone, Debug)]
/// #[component(kind = "memcached")]
/// pub struct Memcached {
///     meta: Meta,
///     /// Port for clients.
///     #[option(default_value = "11211", cost = "recreate")]
///     port: Option<Setting<Port>>,
///     /// Most clients at a time.
///     #[option(default_value = "1024", cost = "recreate", plain)]
///     clients: Option<Setting<u32>>,
/// }
///
/// /// A web server that keeps its sessions in memcached.
/// #[derive(Component, Clone, Debug)]
/// #[component(kind = "web")]
/// pub struct Web {
///     meta: Meta,
///     /// Where sessions are kept.
///     #[option(required, cost = "restart", plain)]
///     sessions: Setting<MemcachedRef>,
///     /// A name by which browsers find it.
///     #[option(each = "domain", cost = "reload")]
///     domains: Vec<Setting<DomainName>>,
///     /// A header of every answer.
///     #[option(each = "header", cost = "reload", manual)]
///     headers: Vec<Setting<String>>,
/// }
///
/// // `manual`: this setter takes two values, so its author writes it. The derive generates the other setters.
/// impl Web {
///     /// Adds a header to every answer.
///     #[track_caller]
///     #[must_use]
///     pub fn header(mut self, name: &str, value: &str) -> Self {
///         let origin = Origin::caller();
///         self.headers.push(Setting::new(format!("{name}: {value}"), origin));
///         self
///     }
/// }
///
/// // Only the component itself sees the effective value: the author's setting, or the default in the manual.
/// impl Memcached {
///     fn clients_of_a_server(&self) -> u32 {
///         self.clients_or_default().value
///     }
/// }
///
/// // The reference has its own type. Add methods here for the questions that other components may ask.
/// impl MemcachedRef {
///     /// The name of the secret that clients show.
///     pub fn secret(&self) -> String {
///         format!("{}-password", self.name())
///     }
/// }
///
/// const NODE_1: HostRef = HostRef::new("node-1");
/// const NODE_2: HostRef = HostRef::new("node-2");
///
/// let sessions = Memcached::new("sessions").on([NODE_1, NODE_2]).clients(512);
/// assert_eq!(sessions.reference().secret(), "sessions-password");
/// assert_eq!(sessions.clients_of_a_server(), 512);
/// assert_eq!(Memcached::new("others").clients_of_a_server(), 1024);
///
/// let web = Web::new("web", sessions.reference())
///     .domain("example.com")
///     .domain("www.example.com")
///     .header("X-Frame-Options", "DENY")
///     .memory("a lot");
///
/// // Everything that the author set, as data with its place.
/// let said: Vec<_> = web.settings().into_iter().map(|set| (set.option, set.value)).collect();
/// let expected = [
///     ("sessions", "sessions"),
///     ("domain", "example.com"),
///     ("domain", "www.example.com"),
///     ("header", "X-Frame-Options: DENY"),
/// ];
/// assert_eq!(said, expected.map(|(option, value)| (option, value.to_string())));
///
/// // A text that its type rejects does not cause a panic: the checks report it with all other findings.
/// assert_eq!(web.meta().refused[0].option, "memory");
///
/// // The manual is the doc comments.
/// assert_eq!(Memcached::DOC, "Memcached servers that know nothing of each other.");
/// assert_eq!(Memcached::OPTIONS[0].doc, "Port for clients.");
/// assert_eq!(Memcached::OPTIONS[0].default, Some("11211"));
/// ```
pub use lurus_macros::Component;
pub use lurus_macros::manual;
